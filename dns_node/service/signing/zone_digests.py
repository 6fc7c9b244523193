"""The ZONEMD record of a zone that this cluster signs (RFC 8976).

It covers all records, so each change of the zone reads the whole zone.
"""

from collections.abc import Mapping
from itertools import chain
from typing import Final

from dns_node.dns.dnssec.signing import Signer
from dns_node.dns.zone.node_row import parse_owner_key
from dns_node.dns.zone.nsec_chain import spell_owner_like
from dns_node.dns.zone.zone_digest import digest_stored, make_digest_rrset
from dns_node.store.changed_zone import changed_rows
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import SOA, ZONEMD

NAMES_MAX: Final = 50_000
"""Maximum number of names in a zone for which a digest is computed."""

NO_DIGEST: Final = RRset(ZONEMD, 0, (bytes(6),))
"""Placeholder ZONEMD record used while the rest is signed, so that type bitmaps include it."""

SignedNodes = dict[WireName, dict[int, RRset]]


def digest_changed(
    snapshot: LmdbSnapshot, zone_id: int, apex: WireName, changed: Mapping[WireName, Node]
) -> bytes:
    """Return the SHA-384 digest of the zone stored under *zone_id*, with *changed* nodes
    applied."""
    rows = chain.from_iterable(changed_rows(snapshot, zone_id, changed))
    return digest_stored(apex, ((parse_owner_key(key[4:]), row) for key, row in rows))


def add_digest(
    snapshot: LmdbSnapshot, zone_id: int, signer: Signer, nodes: SignedNodes
) -> Mapping[WireName, Mapping[int, RRset]]:
    """Return *nodes* with a signed ZONEMD record for the resulting zone. *nodes* are the signed
    changes to the zone stored under *zone_id*, and must include the apex."""
    apex = signer.apex
    digest = digest_changed(snapshot, zone_id, apex, nodes)
    plain = make_digest_rrset(nodes[apex][SOA], digest)
    signed = spell_owner_like(plain, nodes[apex]).with_signatures(signer.sign(apex, plain, ()))
    return {**nodes, apex: {**nodes[apex], ZONEMD: signed}}
