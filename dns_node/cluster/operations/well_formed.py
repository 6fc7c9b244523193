"""Check that the values in operations are well-formed.

Interfaces compose well-formed commands, but all nodes must reject a malformed one (from a bug or
another release) identically: an exception inside apply would stop every node at the same entry.
"""

from collections.abc import Iterable
from functools import lru_cache

from dns_node.cluster.operations.wording import rrset_name
from dns_node.store.rows import STAGE_OCTETS_MAX
from dns_node.wire.embedded_names import is_well_formed
from dns_node.wire.names import end_of_name
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.spelling import is_spelling_of

RDATA_OCTETS_MAX = 65_000
TTL_S_MAX = (1 << 31) - 1
U8_MAX = 255
U16_MAX = (1 << 16) - 1
U32_MAX = (1 << 32) - 1
TEXT_OCTETS_MAX = 4096
ID_OCTETS_MAX = 255


def find_bad_row(
    rows: Iterable[tuple[WireName, RRset]], written: Iterable[tuple[WireName, RRset]]
) -> str:
    """Describe the first malformed row in *rows*, or return ''.  Record data is validated only for
    the rows in *written*, so that a command can always refer to existing rows."""
    for owner, rrset in rows:
        if not is_name(owner) or is_bad_rrset(rrset):
            return "a record is malformed"
    for owner, rrset in written:
        if has_bad_data(owner, rrset):
            return describe_bad_data(owner, rrset.rrtype)
    return ""


def describe_bad_data(owner: WireName, rrtype: int) -> str:
    """Return the error message for malformed record data."""
    return f"{rrset_name(owner, rrtype)}: the record data are malformed"


def has_bad_data(owner: WireName, rrset: RRset) -> bool:
    """Return whether *rrset* has malformed record data, or case-preserved forms that don't match
    *owner* and the data."""
    for rdata in rrset.rdatas:
        if not is_well_formed(rrset.rrtype, rdata):
            return True
    return not is_spelling_of(owner, rrset)


def is_bad_rrset(rrset: RRset) -> bool:
    """Return whether *rrset* has no records, or values out of range."""
    if not 0 < len(rrset.rdatas) <= U16_MAX or len(rrset.signatures) > U16_MAX:
        return True
    return not is_record(rrset.rrtype, rrset.ttl_s, rrset.rdatas + rrset.signatures)


def is_record(rrtype: int, ttl_s: int, rdatas: tuple[bytes, ...]) -> bool:
    """Return whether type, TTL and the sizes of the data are in range."""
    if not 0 <= rrtype <= U16_MAX or not 0 <= ttl_s <= TTL_S_MAX:
        return False
    return not rdatas or max(map(len, rdatas)) <= RDATA_OCTETS_MAX


def is_source(node: str, path: str) -> bool:
    """Return whether *node* and *path* are short enough to identify a zone file."""
    return len(node.encode()) <= ID_OCTETS_MAX and len(path.encode()) <= TEXT_OCTETS_MAX


def is_stage(stage: bytes) -> bool:
    """Return whether *stage* has a valid length for the id of a stage, the temporary storage for a
    large command or zone (`staging`)."""
    return 0 < len(stage) <= STAGE_OCTETS_MAX


def is_id(text: str) -> bool:
    """Return whether *text* is a valid name for a node, account, setting or secret."""
    return 0 < len(text.encode()) <= ID_OCTETS_MAX


@lru_cache(maxsize=2048)
def is_name(owner: WireName) -> bool:
    """Return whether *owner* is an uncompressed wire name in lower case, of at most 255 octets."""
    return 0 < end_of_name(owner) == len(owner) and owner == owner.lower()
