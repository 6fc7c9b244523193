"""KV: reads and changes the key-value store."""

from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.diagnostics.utf8 import describe_invalid_utf8
from dns_node.features.key_values.actions import show_key
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.options import NAMES, bad_line
from dns_node.service.actions.results import Change, submit_change
from dns_node.service.actions.verb import Invocation, Verb, if_missing, verb
from dns_node.service.actions.words import read_words
from dns_node.service.changes.answer import Answer
from dns_node.store.rows import KEY_OCTETS_MAX, VALUE_OCTETS_MAX


@action(right=Access.BY_CHANGE)
async def change_key(call: Call) -> Answer:
    """Set or delete the key that a console line names."""
    return await submit_change(call)


@verb(
    Verb(
        "KV SET key value | GET key | DEL key",
        "read or change the key-value store",
        rank=350,
        is_write=True,
        is_collected=True,
        options=NAMES,
        places="SET|GET|DEL",
    )
)
def read_kv(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of KV: ``SET key value…``, ``GET key`` or ``DEL key``."""
    parts = text.split(None, 1)
    form, rest = parts[0].upper() if parts else "", parts[1] if len(parts) > 1 else ""
    if form == "SET":
        key, value = _read_key_value(rest)
        return Invocation(change_key, body=Change(PutKey(key, value), f"key {key}"))
    if form not in ("GET", "DEL"):
        raise bad_line("KV takes SET key value, GET key or DEL key.")
    key = check_key(read_words(rest, 1, 1, f"KV {form} key")[0])
    if form == "DEL":
        return Invocation(change_key, body=Change(DeleteKey(key), f"key {key}"))
    return Invocation(
        show_key,
        {"key": key},
        render=lambda found, call: (found.value,),
        explain=if_missing(f"there is no key {key}; KV SET {key} value makes it"),
        read_only_form="KV GET",
    )


def _read_key_value(text: str) -> tuple[str, str]:
    """Return key and value of ``key value…``; the value is the rest of the line and may hold
    blanks."""
    parts = text.split(None, 1)
    if len(parts) < 2:
        raise bad_line("KV SET needs a key and a value.")
    key, value = check_key(parts[0]), parts[1].rstrip("\r\n")
    if len(_octets(value)) > VALUE_OCTETS_MAX:
        raise bad_line(f"the value is longer than {VALUE_OCTETS_MAX} octets.")
    return key, value


def check_key(key: str) -> str:
    """Return *key* unchanged. Raises InputError if it is too long or is not valid text."""
    if len(_octets(key)) > KEY_OCTETS_MAX:
        raise bad_line(f"the key is longer than {KEY_OCTETS_MAX} octets.")
    return key


def _octets(text: str) -> bytes:
    if why := describe_invalid_utf8(text):
        raise bad_line(f"{why}.")
    return text.encode()
