"""Actions on the key-value store."""

from msgspec import Struct

from dns_node.cluster.operations.conditions import KeyIs
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.access.rules import Need
from dns_node.service.actions import messages
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.creation import only_new
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed, ChangeOptions
from dns_node.service.actions.results import make
from dns_node.service.requests.request import Edits


class Key(Struct):
    """A key of the key-value store."""

    key: str
    value: str


def _right_to_read(call: Call) -> list[Need]:
    return [Need("read", name=call.path["key"], is_key=True)]


@action("GET /v1/keys/{key}", Key, right=_right_to_read)
async def show_key(call: Call) -> Key:
    """Return the value of a key of the key-value store."""
    key = call.path["key"]
    with call.api.store.snapshot() as snapshot:
        value = snapshot.value(key)
    if value is None:
        raise ActionError.of(Code.NOT_FOUND, "There is no such key.")
    return Key(key, value)


@action(
    "PUT /v1/keys/{key}",
    Changed,
    right=Access.BY_CHANGE,
    query=ChangeOptions,
    body=messages.NewText,
    may_create=True,
    may_lag=True,
)
async def put_key(call: Call[ChangeOptions, messages.NewText]) -> Changed:
    """Set a key of the key-value store."""
    key = call.path["key"]
    operations = (PutKey(key, call.body.value),)
    if not call.is_new_only:
        return await make(call, Edits(operations), call.query)
    with only_new(call, f"The key {key[:80]}", KeyIs(key, None)) as conditions:
        return await make(call, Edits(operations, conditions), call.query)


@action("DELETE /v1/keys/{key}", Changed, right=Access.BY_CHANGE, query=ChangeOptions, may_lag=True)
async def delete_key(call: Call[ChangeOptions]) -> Changed:
    """Delete a key of the key-value store."""
    return await make(call, Edits((DeleteKey(call.path["key"]),)), call.query)
