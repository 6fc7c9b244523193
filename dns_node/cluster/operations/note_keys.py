"""Key names for notes.

A note holds metadata about a zone or an RRset: comments, disabled records, attributes that PowerDNS
API clients keep, or special instructions for signing a zone.  The log and the history address notes
like users' keys.  The store keeps those with `PREFIX` in the table `notes`.  Notes change in the
same transaction as the records, and an account that may change a record may change its note.
"""

import re
from collections.abc import Iterator
from functools import lru_cache
from typing import Final

from dns_node.cluster.operations.needs import SIGNING, Need, plain
from dns_node.config.views_section import VIEW_NAME
from dns_node.store.rows import KEY_OCTETS_MAX, NOTE_PREFIX, StoreSnapshot
from dns_node.store.suspension import parse_suspension_key
from dns_node.wire.names import ParseError, name_text, parse_name
from dns_node.wire.rdata import parse_type, type_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import DS

PREFIX: Final = NOTE_PREFIX
r"""Prefix of note keys.  It is followed by the zone or its view variant and, for an RRset note, by
the owner name and type.  The fields are separated by spaces; a space within a name is written
``\032``."""

AWAITED: Final = "when it is there"
"""Signing note for a zone that does not exist yet and is to be signed once it is created."""
REPLACING: Final = "also if it is signed elsewhere"
"""Signing note for a zone that arrives with external signatures, which are to be replaced."""

DELEGATIONS: Final = f"{SIGNING}delegation "
"""Prefix of the notes that mark delegations as managed. The parent and the child zone follow."""

TENURES: Final = f"{SIGNING}tenures "
"""Prefix of the notes about the successive owners of zones (`tenures`)."""

SCHEDULE: Final = f"{SIGNING}schedule "
"""Prefix of the keys that hold pending changes. As with all keys that begin with `SIGNING`, only
voters can write them."""

ACKNOWLEDGED: Final = "acknowledged:"
"""Begins the last field in the key of a note that acknowledges a finding of a zone's check."""
ACKNOWLEDGED_SINCE: Final = 9

REFUSALS: Final = "dns-node/refused/"
"""Prefix of the keys that hold the alarms about refused changes."""

_TTLS: Final = "ttls:"
_CONFLICT: Final = "conflict:"

Subject = tuple[WireName, WireName | None, int | None]
"""The subject of a note: (apex, None, None) for a zone, or (apex, owner, type) for an RRset."""


def variant_text(apex: WireName, view_name: str) -> str:
    """Return PowerDNS's name for the zone at *apex* in a view: ``example.com..office``."""
    return f"{name_text(apex)}.{view_name}" if view_name else name_text(apex)


def split_variant(text: str) -> tuple[str, str]:
    """Split the result of `variant_text` into the zone and the view ('' if there is none)."""
    zone, _, view_name = text.rpartition("..")
    is_escaped = (len(zone) - len(zone.rstrip("\\"))) % 2
    is_variant = ".." in text and not is_escaped and is_view(view_name)
    return (f"{zone}.", view_name) if is_variant else (text, "")


def is_view(name: str) -> bool:
    """Return whether a view can have this *name*."""
    return re.fullmatch(VIEW_NAME, name) is not None


@lru_cache(maxsize=64)
def zone_key(apex: WireName, view_name: str = "") -> str:
    """Return the key of the note about the zone at *apex*, or about its variant for a view.  The
    keys of its RRset notes begin with this key and a space."""
    return f"{PREFIX}{variant_text(apex, view_name)}"


def acknowledgement_key(apex: WireName, finding_id: str = "") -> str:
    """Return the key of the note that acknowledges a finding in the zone at *apex*; without
    *finding_id*, the prefix of all these keys."""
    return f"{zone_key(apex)} {ACKNOWLEDGED}{finding_id}"


def conflict_prefix(apex: WireName) -> str:
    """Return the prefix of the notes about conflicts between a zone and its files."""
    return f"{zone_key(apex)} {_CONFLICT}"


def is_conflict_key(key: str) -> bool:
    """Return whether *key* begins with a `conflict_prefix`."""
    fields = key.split(" ")
    return key.startswith(PREFIX) and len(fields) == 3 and fields[2].startswith(_CONFLICT)


def ttls_key(apex: WireName, view_name: str = "") -> str:
    """Return the prefix of the notes about the lowered TTLs of a zone, or of a view's records."""
    return f"{zone_key(apex, view_name)} {_TTLS}"


def is_ttls_key(key: str) -> bool:
    """Return whether *key* begins with a `ttls_key`."""
    fields = key.split(" ")
    return key.startswith(PREFIX) and len(fields) == 3 and fields[2].startswith(_TTLS)


def search_ttls_notes(snapshot: StoreSnapshot, apex: WireName) -> Iterator[tuple[str, str]]:
    """Yield key and value of the notes about the lowered TTLs of a zone and its views."""
    if snapshot.value(ttls_key(apex)) is not None:
        yield from snapshot.values(ttls_key(apex))
        yield from (row for row in snapshot.values(f"{zone_key(apex)}.") if is_ttls_key(row[0]))


def is_state_key(key: str) -> bool:
    """Return whether the note at *key* is about a zone's suspension or its lowered TTLs."""
    return is_ttls_key(key) or parse_suspension_key(key) is not None


def superseded_note(revision: int) -> str:
    """Return the signing note for a zone that was deleted in *revision*, and whose stored keys come
    from a later version that a restore has discarded. The deleted version needs these keys."""
    return f"when its deletion in revision {revision} is undone"


def signing_key(apex: WireName) -> str:
    """Return the key of the note about the signing of the zone at *apex*."""
    return f"{SIGNING}{name_text(apex)}"


def delegation_prefix(above: WireName) -> str:
    """Return the prefix of the notes about the managed delegations in the zone at *above*."""
    return f"{DELEGATIONS}{name_text(above)} "


def delegation_key(above: WireName, apex: WireName) -> str:
    """Return the key of the note about the delegation of *apex* from the zone at *above*."""
    return delegation_prefix(above) + name_text(apex)


def parse_delegation_key(key: str) -> tuple[WireName, WireName] | None:
    """Return the parent and the child zone in a `delegation_key`; None for any other key."""
    names = key.removeprefix(DELEGATIONS).split(" ") if key.startswith(DELEGATIONS) else []
    try:
        return (parse_name(names[0]), parse_name(names[1])) if len(names) == 2 else None
    except ParseError:
        return None


def record_key(apex: WireName, owner: WireName, rrtype: int, view_name: str = "") -> str | None:
    """Return the key of the note about the records of *rrtype* at *owner* in the zone *apex*; None
    if the names are too long for one."""
    key = f"{zone_key(apex, view_name)} {name_text(owner)} {type_text(rrtype)}"
    return key if len(key.encode()) <= KEY_OCTETS_MAX else None


def parse_key(key: str) -> Subject | None:
    """Return the (apex, owner, type) that the note at *key* is about; owner and type are None for a
    whole zone. Return None if *key* is not a note key."""
    fields = key.split(" ")
    if len(fields) == 3 and (fields[2].startswith((ACKNOWLEDGED, _CONFLICT)) or is_state_key(key)):
        del fields[2]
    if not key.startswith(PREFIX) or len(fields) not in (2, 4):
        return None
    try:
        apex = parse_name(split_variant(fields[1])[0])
        if len(fields) == 2:
            return apex, None, None
        return apex, parse_name(fields[2]), parse_type(fields[3])
    except ParseError:
        return None


def need_of(key: str) -> Need:
    """Return the right required to change *key* in the key-value store."""
    if zones := parse_delegation_key(key):
        return Need("update", plain(zones[0]), plain(zones[1]), DS)
    if key.startswith(REFUSALS):  # Administrators follow the advice in them.
        return Need("settings")
    if key.startswith(SCHEDULE):  # They name the account whose rights apply.
        return Need("all")
    if key.startswith(TENURES):
        return Need("accounts")
    if key.startswith(SIGNING):
        return Need("apex", key.removeprefix(SIGNING).removesuffix(".") or ".")
    subject = parse_key(key)
    if subject is None:
        return Need("keys", name=key, is_key=True)
    apex, owner, rrtype = subject
    if is_state_key(key):
        return Need("apex", plain(apex))
    return Need("update", plain(apex), None if owner is None else plain(owner), rrtype)
