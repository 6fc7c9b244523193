"""Publishes the DNSKEY records of other signers of a zone (RFC 8901 model 2)."""

from collections.abc import Mapping
from typing import Final

from msgspec.structs import replace

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.dnssec.keys import ZoneKey
from dns_node.dns.dnssec.signing import FLAGS, name_of
from dns_node.features.dnssec.delegation_steps import plan_off
from dns_node.features.dnssec.signing_plans import plan_keys, require_zone_keys
from dns_node.service.changes.request import Edits
from dns_node.service.changes.zone_signing import find_keys
from dns_node.service.signing.parent_ds import ParentDs
from dns_node.service.signing.zone_keys import ENDING, ZoneKeys
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text
from dns_node.wire.rdata import rdata_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import DNSKEY

OTHER_KEYS_SINCE: Final = 5
OTHER_KEYS_MAX: Final = 8


def plan_adding_key(
    snapshot: LmdbReader, apex: WireName, dnskey: bytes, keys: Mapping[str, bytes], now_s: int
) -> Edits | None:
    """Return the edits that publish another signer's *dnskey*, or None if it is published already.
    Raises InputError if the key does not fit the zone."""
    zone_keys, name = require_zone_keys(snapshot, apex, keys), name_text(apex)
    if snapshot.meta().schema < OTHER_KEYS_SINCE:
        what = "can't have another signer while a member runs an old release."
        raise InputError([Problem(name, what, "Upgrade all members first.")])
    if dnskey in zone_keys.other_keys:
        return None
    if problem := _find_problem(name, zone_keys, dnskey):
        raise InputError([problem])
    changed = replace(zone_keys, other_keys=(*zone_keys.other_keys, dnskey))
    reason = f"{name} publishes a key of another signer"
    return plan_keys(snapshot, apex, changed, keys, now_s, reason, is_whole=False)


def _find_problem(name: str, zone_keys: ZoneKeys, dnskey: bytes) -> Problem | None:
    if zone_keys.delegation == ENDING:
        return Problem(name, "is about to be unsigned.", f"DNSSEC {name} on cancels that.")
    if zone_keys.is_rolling and not zone_keys.is_manual:
        return Problem(name, "its key is being replaced.", f"Run DNSSEC {name} manual first.")
    if {key.algorithm for key in zone_keys.signing} != {dnskey[3]}:
        what = "all its signers need the same algorithm (RFC 8901 section 4)."
        return Problem(name, what, "First roll one signer over to the algorithm of the other.")
    if int.from_bytes(dnskey[:2]) not in FLAGS.values() or not ZoneKey(dnskey).is_usable:
        return Problem(name, "the DNSKEY data is not a valid key with the flags 256 or 257.")
    if name_of(dnskey) in {key.name for key in zone_keys.signing}:
        return Problem(name, "is signed here with a key that has the same key tag.")
    if len(zone_keys.other_keys) >= OTHER_KEYS_MAX:
        return Problem(name, f"can have at most {OTHER_KEYS_MAX} keys of other signers.")
    return None


def plan_removing_key(
    snapshot: LmdbReader, apex: WireName, dnskey: bytes, keys: Mapping[str, bytes], now_s: int
) -> Edits:
    """Return the edits that withdraw another signer's *dnskey*; InputError if it is unknown."""
    zone_keys, name = require_zone_keys(snapshot, apex, keys), name_text(apex)
    if dnskey not in zone_keys.other_keys:
        what = "has no such key of another signer."
        raise InputError([Problem(name, what, f"DNSSEC {name} lists them.")])
    changed = replace(zone_keys, other_keys=tuple(k for k in zone_keys.other_keys if k != dnskey))
    reason = f"{name} withdraws a key of another signer"
    return plan_keys(snapshot, apex, changed, keys, now_s, reason, is_whole=False)


def plan_off_if_alone(
    snapshot: LmdbReader, apex: WireName, keys: Mapping[str, bytes], now_s: int, parent: ParentDs
) -> Edits | None:
    """Return the result of `plan_off`. Raises InputError if the zone has another signer."""
    zone_keys = find_keys(snapshot, apex, keys)
    if zone_keys is not None and zone_keys.other_keys:
        what = "has another signer, whose DS record the parent zone would remove too."
        hint = "Remove its keys first, or add force if resolvers no longer ask this cluster."
        raise InputError([Problem(name_text(apex), what, hint)])
    return plan_off(snapshot, apex=apex, keys=keys, now_s=now_s, parent=parent)


def foreign_dnskeys(snapshot: LmdbReader, apex: WireName, keys: Mapping[str, bytes]) -> set[bytes]:
    """Return the DNSKEY rdatas at *apex* that this cluster does not sign with."""
    zone_keys = find_keys(snapshot, apex, keys)
    return _dnskeys(snapshot, apex) if zone_keys is None else set(zone_keys.other_keys)


def warn_of_removed(snapshot: LmdbReader, apex: WireName, before: set[bytes]) -> list[str]:
    """Return a warning for each of the DNSKEY rdatas *before* that the zone no longer has."""
    return [
        f"warning: a DNSKEY record was removed. To publish it in the signed zone: "
        f"DNSSEC {name_text(apex)} add-key {rdata_text(DNSKEY, dnskey)}"
        for dnskey in sorted(before - _dnskeys(snapshot, apex))
    ]


def _dnskeys(snapshot: LmdbReader, apex: WireName) -> set[bytes]:
    header = snapshot.zone(apex)
    node = None if header is None else snapshot.node(header.zone_id, apex)
    return set(node[DNSKEY].rdatas) if node and DNSKEY in node else set()
