"""Recognizes the records that the cluster, DHCP servers and ACME clients maintain. Exports leave
them out, and plans leave them alone. `authors` finds further ones in the history."""

import enum
import re
from typing import Final

from dns_node.cluster.operations.derived_marks import find_source, source_in
from dns_node.cluster.operations.note_keys import delegation_key, record_key
from dns_node.dns.zone.differences import HIDDEN, hidden_types
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.plans.authors import Place
from dns_node.store.rows import KEY_OCTETS_MAX, StoreSnapshot
from dns_node.wire.rdata import parse_type
from dns_node.wire.rrset import Node
from dns_node.wire.rrtypes import AAAA, ALIAS, DS, PTR, TXT, ZONEMD, A

_DHCID: Final = parse_type("DHCID")
_OF_LEASE: Final = frozenset({A, AAAA, PTR, _DHCID})
_LEASE_TEXT: Final = re.compile(rb'"(?:00|02|31)[0-9a-f]{32}')
"""The TXT record that ISC's DHCP server writes in place of DHCID; its first octet is the length."""

_CHALLENGE: Final = b"\x0f_acme-challenge"


class Maintainer(enum.Enum):
    """Who maintains a record set; the value names those records in messages."""

    DHCP = "the leases of DHCP servers"
    POOL = "the addresses of pools"
    ALIAS = "the addresses of ALIAS records"
    DELEGATION = "the DS records of managed delegations"
    DIGEST = "ZONEMD records"
    ACME = "ACME challenges"
    REVERSE = "PTR records that follow addresses"
    CLIENT = "records from DNS UPDATE and dyndns2"
    SCHEDULE = "record sets that scheduled changes will take care of"
    IGNORED = "records that a file ignores"

    @property
    def yields_to_files(self) -> bool:
        """Whether a file can state such records. It still can't remove them by lacking them."""
        return self.name in ("ACME", "REVERSE", "CLIENT", "IGNORED")


def find_maintainer(
    snapshot: StoreSnapshot, header: ZoneHeader, place: Place, stored: Node, wanted: Node
) -> Maintainer | None:
    """Return who maintains the records at *place*, or None if people do. *stored* are the RRsets at
    that name in the zone with *header*, and *wanted* are those that the name is to have."""
    apex, view, owner, rrtype = place
    if rrtype in _OF_LEASE and (_is_leased(stored) or _is_leased(wanted)):
        return Maintainer.DHCP
    if rrtype == TXT:
        if _has_lease_text(stored) or _has_lease_text(wanted):
            return Maintainer.DHCP
        return Maintainer.ACME if owner.startswith(_CHALLENGE) else None
    if view:
        is_hidden = rrtype == HIDDEN and hidden_types(stored) == {PTR}
        key = record_key(apex, owner, PTR, view) if is_hidden else None
        return Maintainer.REVERSE if key and source_in(key, snapshot.value(key)) else None
    if rrtype in (A, AAAA):
        if (pools := header.overlay(POOLS)) and snapshot.node(pools.zone_id, owner):
            return Maintainer.POOL
        return Maintainer.ALIAS if ALIAS in wanted else None
    if rrtype == PTR and find_source(snapshot, apex, owner, PTR):
        return Maintainer.REVERSE
    if rrtype == DS and len(note := delegation_key(apex, owner)) <= KEY_OCTETS_MAX:
        return None if snapshot.value(note) is None else Maintainer.DELEGATION
    return Maintainer.DIGEST if rrtype == ZONEMD else None


def _is_leased(node: Node) -> bool:
    return _DHCID in node or _has_lease_text(node)


def _has_lease_text(node: Node) -> bool:
    return TXT in node and all(map(_LEASE_TEXT.fullmatch, node[TXT].rdatas))
