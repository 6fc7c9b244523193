"""Publishes the DNSKEY records of other signers of a zone (RFC 8901 model 2)."""

from collections.abc import Iterable, Mapping
from random import Random
from typing import Final

from msgspec.structs import replace

from dns_node.cluster.operations.records import Add, Remove
from dns_node.cluster.operations.zones import PutSigned
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint, Message
from dns_node.dns.dnssec.keys import ZoneKey
from dns_node.dns.dnssec.signing import FLAGS, name_of
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.features.dnssec.delegation_steps import plan_off
from dns_node.features.dnssec.signing_plans import plan_keys, require_zone_keys
from dns_node.service.changes.validation import PendingChange, rewrite
from dns_node.service.keys.parent_ds import ParentDs
from dns_node.service.keys.zone_keys import ENDING, KEY_TTL_S, ZoneKeys
from dns_node.service.requests.request import Edits
from dns_node.service.requests.rights import authorize
from dns_node.service.signing.zone_signing import find_keys
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text
from dns_node.wire.rdata import rdata_text, type_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import CDNSKEY, CDS, DNSKEY

OTHER_KEYS_MAX: Final = 8
WARNINGS_MAX: Final = 20

KeyRecord = tuple[WireName, int, bytes]
"""The owner, type and rdata of a DNSKEY, CDS or CDNSKEY record."""


@rewrite
def edit_other_key(change: PendingChange) -> Edits:
    """Treat a forced change that only adds or removes one DNSKEY record, at the apex of a zone that
    is signed here, as ``add-key`` or ``remove-key``."""
    snapshot, edits = change.snapshot, change.edits
    if not change.options.is_forced or len(edits.operations) != 1 or edits.preconditions:
        return edits
    (edit,) = edits.operations
    if not isinstance(edit, Add | Remove) or edit.rrtype != DNSKEY:
        return edits
    apex, dnskeys = edit.owner, edit.rdatas or ()
    if len(dnskeys) != 1 or edit.zone not in (None, apex):
        return edits
    if find_keys(snapshot, apex, change.keys) is None or not _may_sign(change, edit):
        return edits
    if isinstance(edit, Add) and edit.ttl_s not in (None, KEY_TTL_S):
        what = f"its DNSKEY records always have the TTL {KEY_TTL_S}."
        raise InputError([Problem(name_text(apex), what, "Leave out the TTL.")])
    plan = plan_adding_key if isinstance(edit, Add) else plan_removing_key
    return plan(snapshot, apex, dnskeys[0], change.keys, change.now, change.rng) or Edits(())


def _may_sign(change: PendingChange, edit: Add | Remove) -> bool:
    # Rewrites run before authorization, and their errors describe the zone's keys.
    operations = (edit, PutSigned(edit.owner, ()))
    rights = authorize(change.snapshot, change.actor, operations, change.now_ms, is_forced=True)
    return not rights.problems


def plan_adding_key(
    snapshot: LmdbSnapshot,
    apex: WireName,
    dnskey: bytes,
    keys: Mapping[str, bytes],
    now: SigningTime,
    rng: Random,
) -> Edits | None:
    """Return the edits that publish another signer's *dnskey*, or None if it is published already.
    Raises InputError if the key does not fit the zone."""
    zone_keys, name = require_zone_keys(snapshot, apex, keys), name_text(apex)
    if dnskey in zone_keys.other_keys:
        return None
    if problem := _find_problem(name, zone_keys, dnskey):
        raise InputError([problem])
    changed = replace(zone_keys, other_keys=(*zone_keys.other_keys, dnskey))
    reason = f"{name} publishes a key of another signer"
    return plan_keys(snapshot, apex, changed, keys, now, reason, rng, is_whole=False)


def _find_problem(name: str, zone_keys: ZoneKeys, dnskey: bytes) -> Problem | None:
    if zone_keys.delegation == ENDING:
        return Problem(
            name,
            "is about to be unsigned.",
            Hint(f"DNSSEC {name} on cancels that.", page="Turn its signing on again first."),
        )
    if zone_keys.is_rolling and not zone_keys.is_manual:
        return Problem(name, "its key is being replaced.", Hint(f"Run DNSSEC {name} manual first."))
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
    snapshot: LmdbSnapshot,
    apex: WireName,
    dnskey: bytes,
    keys: Mapping[str, bytes],
    now: SigningTime,
    rng: Random,
) -> Edits:
    """Return the edits that withdraw another signer's *dnskey*; InputError if it is unknown."""
    zone_keys, name = require_zone_keys(snapshot, apex, keys), name_text(apex)
    if dnskey not in zone_keys.other_keys:
        what = "has no such key of another signer."
        raise InputError([Problem(name, what, Hint(f"DNSSEC {name} lists them."))])
    changed = replace(zone_keys, other_keys=tuple(k for k in zone_keys.other_keys if k != dnskey))
    reason = f"{name} withdraws a key of another signer"
    return plan_keys(snapshot, apex, changed, keys, now, reason, rng, is_whole=False)


def plan_off_if_alone(
    snapshot: LmdbReader,
    apex: WireName,
    keys: Mapping[str, bytes],
    now: SigningTime,
    parent: ParentDs,
    rng: Random,
) -> Edits | None:
    """Plan turning off DNSSEC for the zone at *apex* (see `plan_off`). Raises InputError if the
    zone has another signer."""
    zone_keys = find_keys(snapshot, apex, keys)
    if zone_keys is not None and zone_keys.other_keys:
        what = "has another signer, whose DS record the parent zone would remove too."
        hint = Hint(
            "Remove its keys first, or add force if resolvers no longer ask this cluster.",
            page="Remove its keys first.",
        )
        raise InputError([Problem(name_text(apex), what, hint)])
    return plan_off(snapshot, apex=apex, keys=keys, now=now, parent=parent, rng=rng)


def find_foreign_keys(
    snapshot: LmdbSnapshot, apex: WireName, keys: Mapping[str, bytes]
) -> list[KeyRecord]:
    """Return the key records in the zone at *apex* that this cluster's signer did not make."""
    if (zone_keys := find_keys(snapshot, apex, keys)) is not None:
        return [(apex, DNSKEY, dnskey) for dnskey in zone_keys.other_keys]
    if (header := snapshot.zone(apex)) is None:
        return []
    return [
        (owner, rrtype, rdata)
        for owner, node in snapshot.walk(header.zone_id)
        for rrtype in (DNSKEY, CDS, CDNSKEY)
        if rrtype in node
        for rdata in node[rrtype].rdatas
    ]


def warn_of_removed(
    snapshot: LmdbSnapshot, apex: WireName, before: Iterable[KeyRecord]
) -> list[Message]:
    """Return warnings about the records in *before* that the zone at *apex* no longer has."""
    if (header := snapshot.zone(apex)) is None:
        return []
    removed = []
    for owner, rrtype, rdata in before:
        node = snapshot.node(header.zone_id, owner) or {}
        if rrtype not in node or rdata not in node[rrtype].rdatas:
            removed.append((owner, rrtype, rdata))
    warnings = [_describe_removed(apex, *each) for each in removed[:WARNINGS_MAX]]
    if more := removed[WARNINGS_MAX:]:
        warnings.append(
            Message.warning(
                "more_keys_removed", "further key records removed: {count:number}", count=len(more)
            )
        )
    return warnings


def _describe_removed(apex: WireName, owner: WireName, rrtype: int, rdata: bytes) -> Message:
    name, kind, data = name_text(owner), type_text(rrtype), rdata_text(rrtype, rdata)
    if (owner, rrtype) == (apex, DNSKEY):
        hint = f"To publish it in the signed zone: DNSSEC {name} add-key {data}"
        return Message.warning("dnskey_removed", "a DNSKEY record was removed.", Hint(hint))
    return Message.warning(
        "key_record_removed",
        "the signer manages all {type:word} records, and removed {owner:found} {type:word} "
        "{data:data}",
        type=kind,
        owner=name,
        data=data,
    )
