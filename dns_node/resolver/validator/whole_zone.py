"""Verifies the integrity of a whole zone with its ZONEMD record (RFC 8976 section 4).

In a signed zone, the SOA and ZONEMD records must be signed with the zone's own keys. Signature
expiry is not checked here, because a separate alarm covers it.
"""

from collections.abc import Callable
from typing import Final

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.dnssec.keys import ZoneKey
from dns_node.dns.dnssec.nsec3 import encode_hash, find_parameters, hash_name
from dns_node.dns.dnssec.records import MalformedRdataError, parse_nsec, parse_nsec3
from dns_node.dns.zone.nodes import ZoneNodes
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.zone_digest import Rows, check_zone_digest
from dns_node.resolver.question import OwnedRRset
from dns_node.resolver.validator.signature import parse_signatures, signed_data
from dns_node.wire.names import is_wildcard, labels, name_text
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import DNSKEY, NSEC, NSEC3, SOA, ZONEMD

CHECKS_MAX: Final = 16
"""Maximum number of signature verifications for one RRset (KeyTrap)."""

FindNode = Callable[[WireName], Node | None]


def verify_zone(apex: WireName, nodes: ZoneNodes, where: str = "") -> None:
    """Raise InputError if the zone at *apex* with *nodes* fails ZONEMD verification. *where* names
    the source file for the error message."""

    if why := check_zone(apex, nodes.get, nodes.in_order):
        raise InputError([Problem(where, why, "Make a new ZONEMD record, or remove it.")])


def check_zone(apex: WireName, find_node: FindNode, walk: Callable[[], Rows]) -> str:
    """Return the reason why the zone at *apex* fails ZONEMD verification, or '' if it passes or
    does not use ZONEMD. *walk()* returns the zone's rows in canonical order."""
    apex_node = find_node(apex) or {}
    why = ""
    if is_signed(apex_node):
        why = _check_zonemd_proof(apex, apex_node, find_node)
    if not why and ZONEMD in apex_node:
        why = check_zone_digest(apex, apex_node, walk())
    return f"{name_text(apex)}: {why} (RFC 8976)." if why else ""


def _check_zonemd_proof(apex: WireName, apex_node: Node, find_node: FindNode) -> str:
    """Check the DNSSEC side of ZONEMD in a signed zone. Return an error message if the SOA or
    ZONEMD has no valid signature, or if NSEC or NSEC3 lists a ZONEMD that is missing; otherwise
    ''."""
    if ZONEMD not in apex_node:
        is_denied = not _has_proof(apex, apex_node, find_node)
        return "" if is_denied else "it was signed with a ZONEMD record, which is missing"
    keys = [ZoneKey(rdata) for rdata in apex_node[DNSKEY].rdatas] if DNSKEY in apex_node else []
    if keys and not any(key.is_usable for key in keys):
        return ""  # All keys use unsupported algorithms.
    for rrtype in (SOA, ZONEMD):
        if not _is_signed_with(keys, OwnedRRset(apex, apex_node[rrtype])):
            return f"its {type_text(rrtype)} record has no valid signature"
    return ""


def _has_proof(apex: WireName, apex_node: Node, find_node: FindNode) -> bool:
    """Return whether an NSEC or NSEC3 record says that there is a ZONEMD record."""
    try:
        if NSEC in apex_node:
            return parse_nsec(apex, apex_node[NSEC].rdatas[0]).has(ZONEMD)
        if (used := find_parameters(apex_node)) is None:
            return False
        label = b"\x20" + encode_hash(hash_name(apex, used.salt, used.iterations))
        found = (find_node(label + apex) or {}).get(NSEC3)
        return found is not None and parse_nsec3(label + apex, found.rdatas[0]).has(ZONEMD)
    except MalformedRdataError:
        return False


def _is_signed_with(keys: list[ZoneKey], owned: OwnedRRset) -> bool:
    pairs = (
        (signature, key)
        for signature in parse_signatures(owned)
        for key in keys
        if (key.tag, key.algorithm) == (signature.tag, signature.algorithm) and key.may_sign
    )
    count = len(labels(owned.owner)) - is_wildcard(owned.owner)
    return any(
        key.checks(signature.signature, signed_data(signature, owned, count))
        for (signature, key), _ in zip(pairs, range(CHECKS_MAX), strict=False)
    )
