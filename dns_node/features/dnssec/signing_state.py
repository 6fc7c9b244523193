"""Reports the DNSSEC status of a zone."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Final

from dns_node.config.schema import Settings
from dns_node.diagnostics.errors import InputError
from dns_node.dns.dnssec.signing import SigningKey, name_of, signer_of
from dns_node.dns.zone.signed import is_signed
from dns_node.features.dnssec.awaited_zones import is_awaited
from dns_node.features.dnssec.hosted_parent import (
    compute_due_ds,
    find_cut,
    find_managed_cut,
    find_obstacle,
)
from dns_node.features.dnssec.key_schedule import ScheduledRollover, schedule_of
from dns_node.features.dnssec.signing_plans import find_zone
from dns_node.features.dnssec.step_findings import NO_FINDINGS, Findings
from dns_node.features.dnssec.validity_faults import OtherKeys, check_apex
from dns_node.service.keys.delegation import describe_ending
from dns_node.service.keys.zone_keys import (
    DELETE_CDS,
    ZoneKeys,
    advise_rollover,
    describe_step,
    describe_waiting,
    ds_rdata,
    needs_operator,
    refers_only_to,
    time_text,
    waits_for_parent,
)
from dns_node.service.signing.signature_life import find_expiry_warning
from dns_node.service.signing.zone_signing import find_keys, is_ours, open_keys
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text
from dns_node.wire.rdata import rdata_text
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import CDS, DNSKEY, DS, NSEC3PARAM, SOA, ZONEMD

OTHER_KEYS: Final = (
    "It does not publish the keys that this cluster has stored for it. To use those keys, sign it "
    "afresh."
)


@dataclass(frozen=True, slots=True)
class SigningState:
    """The DNSSEC status of a zone. Times in ms are Unix times.

    - *ds*: the DS record for the parent, as text; '' unless this cluster signs the zone.
    - *is_elsewhere*: the zone was signed by another signer.
    - *step*: the pending rollover step, or ''; *since_ms*: when it began.
    - *is_waiting*: the operator has to act; *is_manual*: each step needs a command.
    - *has_digest*: the cluster maintains a ZONEMD record; *is_hashed*: the zone uses NSEC3.
    - *is_early*: the DS record must not be given to the parent before *ds_from_ms* (0 if this node
      does not know the time).
    - *is_ending*: the parent is asked to remove the DS record, and *step* describes that.
    - *warning*: a recommended change to the zone.
    - *is_awaited*: the zone is not signed yet, but will be automatically. Only voters know its
      *ds*.
    """

    ds: str = ""
    is_elsewhere: bool = False
    step: str = ""
    since_ms: int = 0
    is_waiting: bool = False
    is_manual: bool = False
    has_digest: bool = False
    is_hashed: bool = False
    is_early: bool = False
    ds_from_ms: int = 0
    is_ending: bool = False
    warning: str = ""
    is_awaited: bool = False
    dnskey: str = ""
    """The DNSKEY data, as text, of the key that *ds* refers to."""
    other_keys: tuple[str, ...] = ()
    """The DNSKEY data, as text, of other signers."""
    parent: str = ""
    """The parent zone, if the cluster maintains the DS record there."""
    may_delegate: bool = False
    """Whether the operator has to change a DS record that the cluster could maintain."""
    schedule: tuple[ScheduledRollover, ...] = ()


def describe_signing(
    snapshot: LmdbReader,
    apex: WireName,
    keys: Mapping[str, bytes],
    now_s: int,
    obstacle: str = "",
    findings: Findings = NO_FINDINGS,
) -> SigningState:
    """Return the DNSSEC status of the zone at *apex*. Only voters know the rollover step.
    *obstacle* says what has to happen before any step is taken."""
    if snapshot.zone(apex) is None and is_awaited(snapshot, apex):
        step = "the zone is not there yet; it is signed as soon as it arrives"
        return _describe_awaited(apex, open_keys(snapshot, apex, keys), step)
    header = find_zone(snapshot, apex)
    node = snapshot.node(header.zone_id, apex) or {}
    if is_awaited(snapshot, apex) and not is_ours(snapshot, apex, header, keys):
        step = "the zone has arrived, and is about to be signed; STATUS says why if that fails"
        try:
            awaited = _describe_awaited(apex, open_keys(snapshot, apex, keys), step)
        except InputError:  # An edge has no keys.
            awaited = SigningState(step=step, is_awaited=True)
        return replace(awaited, is_elsewhere=is_signed(node))
    if not is_signed(node):
        return SigningState()
    if not is_ours(snapshot, apex, header, keys) or DNSKEY not in node:
        has_other_keys = isinstance(check_apex(snapshot, apex, header, keys), OtherKeys)
        return SigningState(is_elsewhere=True, warning=OTHER_KEYS if has_other_keys else "")
    shown = SigningState(
        _ds_text(apex, _find_ds(apex, node)),
        dnskey=_find_dnskey(apex, node),
        has_digest=ZONEMD in node,
        is_hashed=NSEC3PARAM in node,
        is_early=CDS not in node,
        is_ending=_is_ending(node),
        warning=find_expiry_warning(node[SOA]),
    )
    zone_keys, now_ms = find_keys(snapshot, apex, keys), now_s * 1000
    if zone_keys is None:
        return shown
    describe = describe_ending if shown.is_ending else describe_step
    step = describe(zone_keys, now_ms, is_blocked=bool(obstacle))
    if waits_for_parent(zone_keys) and not shown.is_ending:
        step = _describe_removal(snapshot, apex, zone_keys, findings) or step
    if obstacle and (step or shown.is_early):
        step = f"{step or 'the parent zone must not get the DS record yet'}; {obstacle}"
    advice = advise_rollover(apex) if zone_keys.is_deprecated else ""
    return replace(
        shown,
        warning=" ".join(filter(None, (shown.warning, advice))),
        step=step,
        schedule=schedule_of(zone_keys),
        other_keys=tuple(rdata_text(DNSKEY, key) for key in zone_keys.other_keys),
        since_ms=zone_keys.since_ms,
        is_waiting=needs_operator(zone_keys, now_ms),
        is_manual=zone_keys.is_manual,
        ds_from_ms=zone_keys.delegation_ms if shown.is_early else 0,
    )


def _describe_removal(
    snapshot: LmdbReader, apex: WireName, zone_keys: ZoneKeys, findings: Findings
) -> str:
    """Return the step of a rollover if the parent zone has the new DS record beside others, or
    ''."""
    common, records = findings.common_ds, findings.parent_ds
    if (cut := find_cut(snapshot, apex)) and cut.ds:
        common = records = cut.ds
    kept = [*zone_keys.for_parent, *zone_keys.other_ksks]
    old = [ds for ds in sorted(records) if not any(refers_only_to(apex, [ds], [k]) for k in kept)]
    has_new = any(refers_only_to(apex, [ds], zone_keys.for_parent) for ds in common)
    if not has_new or not old:
        return ""
    listed = ", ".join(f"DS {rdata_text(DS, rdata)}" for rdata in old)
    todo = f"the parent zone has the new DS record; remove the old one there: {listed}"
    return f"YOUR TURN: {todo} (since {time_text(zone_keys.since_ms)})"


def with_hosted_parent(
    state: SigningState, snapshot: LmdbReader, apex: WireName, settings: Settings,
    keys: Mapping[str, bytes], obstacle: str,
) -> SigningState:  # fmt: skip
    """Return *state*, adapted if the parent zone is here too: the operator need not change a
    managed DS record, and is told how to get one otherwise. *obstacle* is as for
    `describe_signing`."""
    cut = find_cut(snapshot, apex)
    if cut is None or not state.ds or find_obstacle(snapshot, cut, settings, keys):
        return state
    zone_keys, above = find_keys(snapshot, apex, keys), name_text(cut.above)
    is_at_parent = zone_keys is not None and waits_for_parent(zone_keys)
    if find_managed_cut(snapshot, apex, settings, keys) is None:
        return replace(state, may_delegate=is_at_parent or not cut.ds)
    state, since = replace(state, parent=above), time_text(state.since_ms)
    if not is_at_parent:
        return state
    if stray := compute_due_ds(snapshot, cut, keys).stray:
        records = ", ".join(rdata_text(DS, rdata) for rdata in sorted(stray))
        todo = f"remove the DS records that the cluster did not add from {above}: {records}"
        return replace(state, step=f"YOUR TURN: {todo} (since {since})")
    wait = f"the cluster changes the DS record in {above}, and waits until all its servers follow"
    step = describe_waiting(wait, since, is_blocked=bool(obstacle))
    return replace(state, step=f"{step}; {obstacle}" if obstacle else step, is_waiting=False)


def _is_ending(apex_node: Node) -> bool:
    return CDS in apex_node and apex_node[CDS].rdatas == DELETE_CDS.rdatas


def _find_ds(apex: WireName, apex_node: Node) -> bytes:
    """Return the RDATA of the DS record, derived from published records because edges lack the
    keys."""
    # The keys of other signers don't sign here.
    own = set(map(signer_of, apex_node[DNSKEY].signatures))
    if CDS in apex_node and not _is_ending(apex_node):
        return max(apex_node[CDS].rdatas, key=lambda ds: ds[2:3] + ds[:2] in own)
    # The flags 257 sort last.
    dnskey = max(apex_node[DNSKEY].rdatas, key=lambda key: (name_of(key) in own, key))
    return ds_rdata(apex, SigningKey(dnskey, b""))


def _find_dnskey(apex: WireName, apex_node: Node) -> str:
    """Return the DNSKEY data for the zone's DS record, or '' if that key is not published yet."""
    ds, keys = _find_ds(apex, apex_node), apex_node[DNSKEY].rdatas
    found = (key for key in keys if ds_rdata(apex, SigningKey(key, b"")) == ds)
    return next((rdata_text(DNSKEY, key) for key in found), "")


def _describe_awaited(apex: WireName, zone_keys: ZoneKeys, step: str) -> SigningState:
    ds = _ds_text(apex, ds_rdata(apex, zone_keys.for_parent[0]))
    return SigningState(ds, step=step, is_early=True, is_awaited=True)


def _ds_text(apex: WireName, rdata: bytes) -> str:
    return f"{name_text(apex)} IN DS {rdata_text(DS, rdata)}"
