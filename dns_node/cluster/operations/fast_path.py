"""Fast path that applies common commands in the native module.

It handles changes to keys and to records of existing zones that produce no notes or errors.
`evaluate` and `apply_entry` are the reference implementation, and handle every command that the
native module declines.
"""

from collections.abc import Sequence
from functools import partial
from typing import Any, Final

import msgspec

from dns_node.cluster.operations.command import Applied, Command, Outcome
from dns_node.cluster.operations.comments import has_notes
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.settings import zone_limits
from dns_node.cluster.operations.zones import PutSigned
from dns_node.store.transaction import WriteTransaction

FAST_PATH_SCHEMAS: Final = (4, 5, 6, 7, 8, 9, 10)
"""The schemas that the native fast path implements."""

_NATIVE_OPERATIONS: Final = frozenset((PutKey, DeleteKey, Add, Remove, Replace, PutSigned))
_encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder(list[tuple[bytes, Applied]]).decode


def apply_usual(
    native: Any, transaction: WriteTransaction, index: int, commands: Sequence[Command]
) -> Sequence[tuple[bytes, Outcome]]:
    """Apply *commands* of the entry at *index* in the *native* module, stopping at the first one
    that the fast path can't handle.  Return (operation id, outcome) for each applied command; these
    are also recorded in the table `operations`."""
    meta, first = transaction.meta(), commands[0].operations
    if meta.schema not in FAST_PATH_SCHEMAS:
        return ()
    if not first or type(first[0]) not in _NATIVE_OPERATIONS:
        return ()  # Encoding an import would take time.
    found = native.apply_usual(
        map(_encode, commands), index, meta.revision, meta.operations_horizon,
        transaction.buffer.tables, transaction.buffer.get,
        partial(zone_limits, transaction), partial(has_notes, transaction),
    )  # fmt: skip
    if found is None:
        return ()
    transaction.put_composed(*found[1])
    return _decode(found[0])
