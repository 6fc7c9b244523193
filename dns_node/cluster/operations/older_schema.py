"""Encode values as the release with the first storage format (schema 1) did.

That release ignores the fields that were appended later, such as the letter case of names.  As long
as any member may run it, all members must ignore those fields too.
"""

from typing import Final

import msgspec

from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.operations.zone_files import Import
from dns_node.store.rows import AccountRow, LoginSession
from dns_node.wire.rrset import RRset

FIELDS_OF_SCHEMA_1: Final[dict[type, int]] = {
    AccountRow: 8,
    LoginSession: 2,
    RRset: 4,
    Add: 5,
    Remove: 3,
    Replace: 6,
    Import: 8,
    PutSetting: 2,
}
"""Number of fields that each of these classes had in schema 1.  All other classes are unchanged."""


def encode_for_schema_1(value: object) -> bytes:
    """Return *value* encoded as a schema 1 release would encode it."""
    return msgspec.msgpack.encode(_shortened(value))


def _shortened(value: object) -> object:
    if isinstance(value, tuple):
        return [_shortened(each) for each in value]
    if not isinstance(value, msgspec.Struct) or not value.__struct_config__.array_like:
        return value
    fields = msgspec.structs.astuple(value)[: FIELDS_OF_SCHEMA_1.get(type(value))]
    tag = value.__struct_config__.tag
    return _shortened(fields if tag is None else (tag, *fields))
