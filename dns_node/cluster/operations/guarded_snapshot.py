"""Tells damage in this node's store from bad values in a command.

Both make a read fail with the same built-in exceptions. But every node meets a bad value and must
refuse the command, whereas damage concerns only this node and must never become an outcome.
"""

import struct
from collections.abc import Callable, Iterator
from typing import Any, Final, cast

from dns_node.diagnostics.errors import StoreError
from dns_node.store import layout, rows
from dns_node.store.rows import StoreSnapshot

FAULTS: Final = (
    ArithmeticError, AssertionError, AttributeError, LookupError, TypeError, ValueError,
    struct.error,
)  # fmt: skip
"""Exceptions that pure code raises for unexpected values.  Memory and disk errors are excluded."""

_KEYS: Final[dict[str, Callable[..., bytes]]] = {
    "dead_zone": rows.compose_u32,
    "enclosing_zone": layout.compose_zone_key,
    "history": rows.compose_u64,
    "node": layout.compose_name_key,
    "node_row_octets": layout.compose_name_key,
    "predecessor": layout.compose_name_key,
    "retired_serial": layout.compose_zone_key,
    "setting": rows.compose_setting_key,
    "source": layout.compose_source_key,
    "stage": rows.compose_stage_key,
    "stage_slice": rows.compose_stage_key,
    "successor": layout.compose_name_key,
    "value": rows.compose_key,
    "walk": layout.zone_id_prefix,
    "zone": layout.compose_zone_key,
}
"""The reads whose arguments may be invalid, each with the function that builds its key."""


class UnreadableRowError(StoreError):
    """A row of this node's store can't be decoded."""

    def __init__(self, read: str):
        super().__init__(f"this node's store is damaged: a row can't be decoded ({read}).")


def guarded_snapshot(snapshot: StoreSnapshot) -> StoreSnapshot:
    """Wrap *snapshot*, so that a read raises UnreadableRowError for damaged data. It raises one of
    `FAULTS` only if its arguments make no valid key."""
    return cast(StoreSnapshot, _GuardedSnapshot(snapshot))


def _guard(name: str) -> Callable[..., Any]:
    """Return the guarded form of the read *name*."""

    def damage(arguments: tuple[Any, ...]) -> UnreadableRowError:
        if name in _KEYS:
            _KEYS[name](*arguments)  # This raises instead if the arguments are at fault.
        return UnreadableRowError(name)

    def iterate(found: Iterator[Any], arguments: tuple[Any, ...]) -> Iterator[Any]:
        try:
            yield from found
        except FAULTS as error:
            raise damage(arguments) from error

    def read(self: _GuardedSnapshot, *arguments: Any) -> Any:
        try:
            found = getattr(self.snapshot, name)(*arguments)
        except FAULTS as error:
            raise damage(arguments) from error
        return iterate(found, arguments) if hasattr(found, "__next__") else found

    return read


class _GuardedSnapshot:
    """Has a guarded form of every read of `StoreSnapshot`."""

    def __init__(self, snapshot: StoreSnapshot):
        self.snapshot = snapshot


for _name in dir(StoreSnapshot):
    if not _name.startswith("_"):
        setattr(_GuardedSnapshot, _name, _guard(_name))
