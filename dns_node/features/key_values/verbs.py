"""KV: reads and changes the key-value store."""

from typing import Annotated, Final

from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.diagnostics.utf8 import describe_invalid_utf8
from dns_node.features.key_values.actions import show_key
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.grammar import Kind, Remainder, form
from dns_node.service.actions.options import NAMES, bad_line
from dns_node.service.actions.replies import Verbatim
from dns_node.service.actions.results import Change, submit_change
from dns_node.service.actions.tokens import raw_text
from dns_node.service.actions.verb import Invocation, Topic, Verb, if_missing
from dns_node.service.reports.answer import Answer
from dns_node.store.rows import KEY_OCTETS_MAX, VALUE_OCTETS_MAX


@action(right=Access.BY_CHANGE)
async def change_key(call: Call[object, Change]) -> Answer:
    """Set or delete the key that a console line names."""
    return await submit_change(call)


def check_key(key: str) -> str:
    """Return *key* unchanged. Raises InputError if it is too long or is not valid text."""
    if len(_octets(key)) > KEY_OCTETS_MAX:
        raise bad_line(f"the key is longer than {KEY_OCTETS_MAX} octets.")
    return key


def _octets(text: str) -> bytes:
    if why := describe_invalid_utf8(text):
        raise bad_line(f"{why}.")
    return text.encode()


Key = Annotated[str, Kind("KEY", check_key, is_verbatim=True)]
Value = Annotated[str, Remainder(raw_text, is_free_text=True)]

KV: Final = Verb(
    "KV",
    "read or change the key-value store",
    "The value is the rest of the line, with its spaces and quotes.",
    rank=350,
    topic=Topic.CLUSTER,
    is_collected=True,
)


@form(KV, "get KEY", "print the value of a key", example="KV get colour")
def get_key(key: Key) -> Invocation:
    return Invocation(
        show_key,
        {"key": key},
        render=lambda found, call: (Verbatim(found.value),),
        explain=if_missing(f"there is no key {key}; KV SET {key} value makes it"),
    )


@form(KV, "set KEY VALUE", "store a value", example="KV set colour deep blue", writes=NAMES)
def set_key(key: Key, value: Value) -> Invocation:
    if len(_octets(value)) > VALUE_OCTETS_MAX:
        raise bad_line(f"the value is longer than {VALUE_OCTETS_MAX} octets.")
    return Invocation(change_key, body=Change(PutKey(key, value), f"key {key}"))


@form(KV, "remove KEY", "delete a key", example="KV remove colour", also=("del KEY",), writes=NAMES)
def remove_key(key: Key) -> Invocation:
    return Invocation(change_key, body=Change(DeleteKey(key), f"key {key}"))
