"""Plans the edits that sign and unsign a zone, roll its keys, and renew its signatures."""

from collections.abc import Mapping
from dataclasses import replace
from random import Random
from typing import Final

import msgspec

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import SecretIs, ZoneIs
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.needs import secret_name
from dns_node.cluster.operations.note_keys import REPLACING, signing_key
from dns_node.cluster.operations.overlays import PutPublished
from dns_node.cluster.operations.zone_files import Import, hand_over
from dns_node.cluster.operations.zones import PutSigned
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint
from dns_node.dns.dnssec.signing import as_published
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.owner import Secondary, is_secondary, owner_of, primary_serial
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.dnssec.awaited_zones import (
    delete_signing_request,
    has_arrived,
    is_awaited,
    plan_awaiting,
)
from dns_node.features.dnssec.hosted_parent import find_cut
from dns_node.features.dnssec.key_options import ANY_KEYS, KeyOptions, make_keys
from dns_node.service.keys.custom_keys import begin_beside
from dns_node.service.keys.delegation import (
    begin_early,
    cancel_ending,
    describe_ending,
    with_delegation,
)
from dns_node.service.keys.waits import restart_waits
from dns_node.service.keys.zone_keys import (
    ENDING,
    SECURE,
    UNKNOWN,
    ParentSet,
    ZoneKeys,
    active_keys,
    begin_rollover,
    describe_step,
    is_changing,
    next_step,
    take_over,
)
from dns_node.service.requests.request import Edits, LargeZone
from dns_node.service.signing import zone_digests
from dns_node.service.signing.former_keys import has_former_keys
from dns_node.service.signing.signature_life import lifetime_for
from dns_node.service.signing.zone_signing import (
    NAME_CHARACTERS_MAX,
    SIGNED_AT_ONCE,
    concerns_many,
    find_keys,
    is_due,
    is_ours,
    is_signed_with,
    next_soa,
    open_keys,
    put_keys,
    sign_nodes,
    unseal_keys,
)
from dns_node.store.cached_ttls import cached_ttl_s
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.reader import LmdbReader
from dns_node.wire.dnssec_codes import P256, RSASHA1
from dns_node.wire.names import labels, name_text
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import DNSKEY, NSEC3PARAM, SOA
from dns_node.wire.soa import is_later

RENEWED_MAX: Final = 500
"""Maximum number of names whose signatures are renewed in one change."""
SCANNED_MAX: Final = 20_000
"""Maximum number of names scanned for one renewal change, since other work waits for the scan."""


def find_zone(snapshot: LmdbSnapshot, apex: WireName) -> ZoneHeader:
    """Return the header of the zone at *apex*; InputError when there is none."""
    header = snapshot.zone(apex)
    if header is None:
        raise InputError(
            [
                Problem(
                    name_text(apex), "is not a zone on this server.", Hint("ZONE list shows them.")
                )
            ]
        )
    return header


def plan_signing(
    snapshot: LmdbReader,
    apex: WireName,
    wish: KeyOptions,
    keys: Mapping[str, bytes],
    now: SigningTime,
    rng: Random,
    *,
    is_forced: bool = False,
) -> Edits | None:
    """Return the edits that sign the zone at *apex* with the keys in *wish*, or else its previous
    keys, or else new ones. Returns None if the given keys sign it already.

    A zone that does not exist yet is signed once it appears. If the zone is being unsigned, that is
    cancelled. A zone that was signed elsewhere with one of the given keys is taken over
    (`zone_keys.take_over`). If it was signed with other keys, *is_forced* is required, and each
    later version of the zone is then re-signed too. Raises InputError if the zone can't be signed.
    """
    header = snapshot.zone(apex)
    published = () if header is None else _published(snapshot, apex, header)
    wish = replace(wish, given=tuple(as_published(key, published) for key in wish.given))
    if header is None:
        chosen = _choose_keys(snapshot, apex, wish, keys, rng)
        return plan_awaiting(snapshot, apex, chosen, keys, rng)
    had = find_keys(snapshot, apex, keys)
    if had is not None and had.delegation == ENDING and not wish.given and wish.fits(had):
        reason = f"{name_text(apex)} stays signed"
        kept = cancel_ending(had, cached_ttl_s(snapshot, apex, now), now.ms)
        return plan_keys(snapshot, apex, kept, keys, now, reason, rng, is_whole=False)
    given = {key.dnskey[2:] for key in wish.given}
    if had and had.delegation != ENDING and given and given <= {k.dnskey[2:] for k in had.signing}:
        return None
    if (
        had
        and not given
        and wish.fits(had)
        and (cut := find_cut(snapshot, apex))
        and cut.is_managed
    ):
        return None  # DELEGATE may have signed it.
    wish = _reusable_keys(snapshot, apex, header, keys) if wish == ANY_KEYS else wish
    _check_signable(snapshot, apex, header, keys, is_known=bool(wish.given) or is_forced)
    is_known = not {key.dnskey[2:] for key in wish.given}.isdisjoint(key[2:] for key in published)
    note: tuple[Operation, ...] = delete_signing_request(snapshot, apex)
    ttl_s = cached_ttl_s(snapshot, apex, now)
    if published and wish.given and (is_known or not is_forced):
        zone_keys = take_over(apex, wish.given, published, ttl_s, now.ms, is_forced=is_forced)
        is_hashed = NSEC3PARAM in (snapshot.node(header.zone_id, apex) or {})
        zone_keys = msgspec.structs.replace(zone_keys, is_hashed=is_hashed)
    else:
        zone_keys = _choose_keys(snapshot, apex, wish, keys, rng, published)
        if wish.denial:
            zone_keys = _with_denial(zone_keys, wish.denial)
        zone_keys = begin_early(zone_keys, ttl_s, now.ms)
        if is_signed(snapshot.node(header.zone_id, apex)):
            note = (PutKey(signing_key(apex), REPLACING),)
    reason = f"{name_text(apex)} is signed from now on"
    edits = plan_keys(snapshot, apex, zone_keys, keys, now, reason, rng)
    return replace(edits, operations=(*edits.operations, *note))


def _reusable_keys(
    snapshot: LmdbReader, apex: WireName, header: ZoneHeader, keys: Mapping[str, bytes]
) -> KeyOptions:
    """If another signer has signed the zone at *apex* with keys that this cluster still stores from
    an earlier signing, return a `KeyOptions` that reuses those keys. Otherwise return
    `ANY_KEYS`."""
    node = snapshot.node(header.zone_id, apex) or {}
    if not is_signed(node) or snapshot.secret(secret_name(apex)) is None:
        return ANY_KEYS
    had = open_keys(snapshot, apex, keys)
    return KeyOptions(given=tuple(had.signing)) if is_signed_with(node, had) else ANY_KEYS


def _choose_keys(
    snapshot: LmdbReader,
    apex: WireName,
    wish: KeyOptions,
    keys: Mapping[str, bytes],
    rng: Random,
    published: tuple[bytes, ...] = (),
) -> ZoneKeys:
    """Return the keys given in *wish*, or else the zone's previous keys, or else new ones."""
    if len(wish.given) > 1:
        what = "is not signed, so the roles of the keys can't be determined."
        raise InputError([Problem(name_text(apex), what, "Load the signed zone first.")])
    if any(key.is_deprecated for key in wish.given):
        what = "does not publish this key, and SHA-1 keys serve only to take over a signed zone."
        raise InputError([Problem(name_text(apex), what, "Load the signed zone first.")])
    is_former = has_former_keys(snapshot, apex)
    if snapshot.secret(secret_name(apex)) is not None and not wish.given and not is_former:
        had = open_keys(snapshot, apex, keys)
        if had.signing and wish.fits(had) and not any(key.is_deprecated for key in had.signing):
            unlimited = tuple(msgspec.structs.replace(key, lifetime_s=0) for key in had.keys)
            return with_delegation(
                msgspec.structs.replace(had, keys=unlimited, other_keys=()), UNKNOWN
            )
    inactive = ZoneKeys(()) if is_former else find_inactive_keys(snapshot, apex, keys)
    others = (*published, *(key.pair.dnskey for key in inactive.keys))
    roles = wish.roles(is_separate=False)
    fresh = wish.given or make_keys(wish.algorithm or P256, roles, others, rng=rng)
    return begin_beside(inactive, fresh) if inactive.keys else active_keys(fresh)


def choose_child_keys(
    snapshot: LmdbReader, apex: WireName, above: ZoneKeys, keys: Mapping[str, bytes], rng: Random
) -> ZoneKeys:
    """Return the keys for a new zone at *apex* that is split off from a zone with the keys *above*.
    Its names were signed all along, so it needs no wait, and they stay as hidden as they were."""
    chosen = with_delegation(_choose_keys(snapshot, apex, ANY_KEYS, keys, rng), SECURE)
    return msgspec.structs.replace(chosen, is_hashed=above.is_hashed, has_opt_out=above.has_opt_out)


def find_inactive_keys(snapshot: LmdbReader, apex: WireName, keys: Mapping[str, bytes]) -> ZoneKeys:
    """Return the keys of the unsigned zone at *apex* that wait to be activated; usually none."""
    name = secret_name(apex)
    found = unseal_keys(sealed, name, keys) if (sealed := snapshot.secret(name)) else None
    return ZoneKeys(()) if found is None or found.signing else found


def plan_first_keys(
    snapshot: LmdbReader,
    apex: WireName,
    zone_keys: ZoneKeys,
    keys: Mapping[str, bytes],
    now: SigningTime,
    rng: Random,
) -> Edits:
    """Return the edits that sign the unsigned zone at *apex* with exactly *zone_keys*. Raises
    InputError if the zone can't be signed."""
    header = find_zone(snapshot, apex)
    _check_signable(snapshot, apex, header, keys, is_known=False)
    zone_keys = begin_early(zone_keys, cached_ttl_s(snapshot, apex, now), now.ms)
    reason = f"{name_text(apex)} is signed from now on"
    return plan_keys(snapshot, apex, zone_keys, keys, now, reason, rng)


def plan_arrived(
    snapshot: LmdbReader, apex: WireName, keys: Mapping[str, bytes], now: SigningTime, rng: Random
) -> Edits | None:
    """Return the edits that sign a new zone whose signing was requested before it existed, or None
    for any other zone."""
    if not has_arrived(snapshot, apex):
        return None
    header = find_zone(snapshot, apex)
    if is_ours(snapshot, apex, header, keys):
        return Edits(delete_signing_request(snapshot, apex))
    signing = open_keys(snapshot, apex, keys).signing if _published(snapshot, apex, header) else ()
    return plan_signing(snapshot, apex, KeyOptions(given=tuple(signing)), keys, now, rng)


def _published(snapshot: LmdbReader, apex: WireName, header: ZoneHeader) -> tuple[bytes, ...]:
    rrset = (snapshot.node(header.zone_id, apex) or {}).get(DNSKEY)
    return () if rrset is None else rrset.rdatas


def plan_keys(
    snapshot: LmdbSnapshot,
    apex: WireName,
    zone_keys: ZoneKeys,
    keys: Mapping[str, bytes],
    now: SigningTime,
    reason: str,
    rng: Random,
    *,
    is_whole: bool = True,
    has_digest: bool | None = None,
    is_afresh: bool = False,
) -> Edits:
    """Return the edits that store *zone_keys* and sign the zone with them: the whole zone if
    *is_whole*, otherwise only its apex. *has_digest* and *is_afresh* are as in `sign_nodes`."""
    header = find_zone(snapshot, apex)
    name = secret_name(apex)
    if header.names > SIGNED_AT_ONCE and is_whole:
        return replace(_plan_large(snapshot, apex, zone_keys, now, reason), is_afresh=is_afresh)
    kept = put_keys(snapshot, apex, zone_keys, keys, rng)
    if is_whole:
        nodes = {owner: dict(node) for owner, node in snapshot.walk(header.zone_id)}
        if concerns_many(snapshot, apex, header.zone_id, zone_keys, nodes):
            return replace(_plan_large(snapshot, apex, zone_keys, now, reason), is_afresh=is_afresh)
    else:
        nodes = {apex: dict(snapshot.node(header.zone_id, apex) or {})}
    nodes[apex][SOA] = next_soa(nodes[apex][SOA], snapshot.retired_serial(apex))
    signed = sign_nodes(
        snapshot,
        apex,
        header.zone_id,
        zone_keys,
        nodes,
        now,
        has_digest=has_digest,
        is_afresh=is_afresh,
    )
    operations: tuple[Operation, ...] = (kept, signed, *keep_primary_serial(apex, header))
    conditions = (
        ZoneIs(apex, header.zone_id, header.serial),
        SecretIs(name, snapshot.secret(name)),
    )
    return Edits(operations, conditions, reason, is_afresh=is_afresh)


def _plan_large(
    snapshot: LmdbSnapshot,
    apex: WireName,
    zone_keys: ZoneKeys | None,
    now: SigningTime,
    reason: str,
) -> Edits:
    """Return the edits that sign a large zone with *zone_keys*, or unsign it if that is None."""
    header, secret = find_zone(snapshot, apex), snapshot.secret(secret_name(apex))
    planned_at_ms = None if zone_keys is None else now.ms
    large = LargeZone(
        apex, header.zone_id, header.names, zone_keys, secret, header.origin, planned_at_ms
    )
    operations: tuple[Operation, ...] = (PutSigned(apex, ()), *keep_primary_serial(apex, header))
    return Edits(operations, reason=reason, large=(large,))


def require_zone_keys(
    snapshot: LmdbSnapshot, apex: WireName, keys: Mapping[str, bytes]
) -> ZoneKeys:
    """Return the keys of the zone at *apex*. Raises InputError unless this cluster signs it."""
    header, name = find_zone(snapshot, apex), name_text(apex)
    if not is_ours(snapshot, apex, header, keys):
        raise InputError(
            [
                Problem(
                    name,
                    "is not signed here.",
                    Hint(f"DNSSEC {name} on signs it.", page="Turn on its signing first."),
                )
            ]
        )
    return open_keys(snapshot, apex, keys)


def plan_rollover(
    snapshot: LmdbReader,
    apex: WireName,
    wish: KeyOptions,
    keys: Mapping[str, bytes],
    now: SigningTime,
    rng: Random,
) -> Edits:
    """Return the edits that start a key rollover of the zone at *apex*, as specified by *wish*.
    Raises InputError if a rollover is in progress or this cluster does not sign the zone."""
    zone_keys, name = require_zone_keys(snapshot, apex, keys), name_text(apex)
    check_not_ending(apex, zone_keys, now)
    if zone_keys.is_rolling:
        what = f"its key is being replaced already: {describe_step(zone_keys, now.ms)}."
        raise InputError([Problem(name, what)])
    before = zone_keys.keys[-1].pair.algorithm
    algorithm = wish.algorithm or (P256 if zone_keys.is_deprecated else before)
    if zone_keys.other_keys and algorithm != before:
        what = "all its signers need the same algorithm."
        raise InputError([Problem(name, what, "Remove the other signer's keys first.")])
    if zone_keys.other_keys and not zone_keys.is_manual:
        what = "has another signer, which must publish the new key before the old one goes."
        raise InputError([Problem(name, what, Hint(f"Run DNSSEC {name} manual first."))])
    if wish.only and not zone_keys.is_separate:
        what = "one key signs everything."
        raise InputError([Problem(name, what, Hint(f"DNSSEC {name} roll replaces it."))])
    if wish.only and algorithm != before:
        what = "the KSK and the ZSK need the same algorithm."
        raise InputError([Problem(name, what, Hint(f"DNSSEC {name} roll replaces both."))])
    header = find_zone(snapshot, apex)
    others = (*_published(snapshot, apex, header), *(key.dnskey for key in zone_keys.signing))
    fresh = make_keys(algorithm, wish.roles(is_separate=zone_keys.is_separate), others, rng=rng)
    # The rollover replaces the start time, which is the only sign of a wait with a false date.
    zone_keys = restart_waits(zone_keys, now.ms, now.jumped_ms if now.jumped_ms <= now.ms else 0)
    rolling = begin_rollover(zone_keys, fresh, cached_ttl_s(snapshot, apex, now), now.ms)
    return plan_keys(snapshot, apex, rolling, keys, now, f"a new key for {name}", rng)


def check_not_ending(apex: WireName, zone_keys: ZoneKeys, now: SigningTime) -> None:
    if zone_keys.delegation == ENDING:
        name = name_text(apex)
        what = f"its signatures are about to be removed: {describe_ending(zone_keys, now.ms)}."
        raise InputError(
            [
                Problem(
                    name,
                    what,
                    Hint(
                        f"DNSSEC {name} on keeps them.",
                        page="Turn its signing on again to keep them.",
                    ),
                )
            ]
        )


def _with_denial(zone_keys: ZoneKeys, how: str) -> ZoneKeys:
    return msgspec.structs.replace(zone_keys, is_hashed=how != "nsec", has_opt_out=how == "opt-out")


def plan_denial(
    snapshot: LmdbReader,
    apex: WireName,
    how: str,
    keys: Mapping[str, bytes],
    now: SigningTime,
    rng: Random,
) -> Edits:
    """Return the edits that switch the zone at *apex* to the denial of existence *how*: ``nsec``,
    ``nsec3`` or ``opt-out`` (NSEC3 with opt-out). Raises InputError unless this cluster signs the
    zone."""
    changed = _with_denial(require_zone_keys(snapshot, apex, keys), how)
    if changed.is_hashed and any(key.algorithm == RSASHA1 for key in changed.signing):
        what = "algorithm 5 does not allow NSEC3 (RFC 5155 section 2)."
        raise InputError([Problem(name_text(apex), what, "Replace its keys first.")])
    text = {"nsec": "NSEC", "nsec3": "NSEC3", "opt-out": "NSEC3 and opt-out"}[how]
    reason = f"{name_text(apex)} denies names with {text} from now on"
    return plan_keys(snapshot, apex, changed, keys, now, reason, rng)


def plan_digest(
    snapshot: LmdbReader,
    apex: WireName,
    has_digest: bool,
    keys: Mapping[str, bytes],
    now: SigningTime,
    rng: Random,
) -> Edits:
    """Return the edits that add or remove the ZONEMD record of the zone at *apex*. Raises
    InputError if this cluster does not sign the zone, or it is too large for a digest."""
    zone_keys, header, name = (
        require_zone_keys(snapshot, apex, keys),
        find_zone(snapshot, apex),
        name_text(apex),
    )
    if has_digest and header.names > zone_digests.NAMES_MAX:
        what = f"has {header.names:,} names, all of which each change would have to read again; "
        what += f"zones with up to {zone_digests.NAMES_MAX:,} can have a ZONEMD record here."
        raise InputError([Problem(name, what)])
    reason = f"{name} has {'a' if has_digest else 'no'} ZONEMD record from now on"
    return plan_keys(
        snapshot, apex, zone_keys, keys, now, reason, rng, is_whole=False, has_digest=has_digest
    )


def plan_mode(
    snapshot: LmdbReader,
    apex: WireName,
    is_manual: bool,
    keys: Mapping[str, bytes],
    now: SigningTime,
    rng: Random,
) -> Edits:
    """Return the edits that make the zone's key rollovers manual or automatic. If *is_manual* is
    true, each step waits for a command from the operator."""
    changed = msgspec.structs.replace(require_zone_keys(snapshot, apex, keys), is_manual=is_manual)
    how = "when they are told to" if is_manual else "by themselves"
    reason = f"rollovers of {name_text(apex)} go on {how}"
    return plan_keys(snapshot, apex, changed, keys, now, reason, rng, is_whole=False)


def plan_step(
    snapshot: LmdbReader,
    apex: WireName,
    keys: Mapping[str, bytes],
    now: SigningTime,
    parent: ParentSet | None,
    rng: Random,
    *,
    is_ordered: bool = False,
) -> Edits | None:
    """Return the edits for the next step of the zone's rollover, or None if none is due.

    *parent* is as in `zone_keys.next_step`. In manual mode, a step that changes the zone requires
    *is_ordered*, an explicit command from the operator.
    """
    header = snapshot.zone(apex)
    if header is None or not is_ours(snapshot, apex, header, keys):
        return None
    before = open_keys(snapshot, apex, keys)
    stepped = next_step(apex, before, now.ms, parent)
    if stepped is None or (before.is_manual and not is_ordered and is_changing(before, stepped)):
        return None
    why = describe_step(stepped, now.ms) or "the rollover of its key is over"
    is_whole = stepped.signing != before.signing
    reason = f"{name_text(apex)}: {why}"
    return plan_keys(snapshot, apex, stepped, keys, now, reason, rng, is_whole=is_whole)


def plan_ordered_step(
    snapshot: LmdbReader,
    apex: WireName,
    keys: Mapping[str, bytes],
    now: SigningTime,
    parent: ParentSet | None,
    rng: Random,
) -> Edits:
    """Return the edits for a rollover step that the operator requested. Raises InputError if no
    step is due yet."""
    zone_keys, name = require_zone_keys(snapshot, apex, keys), name_text(apex)
    check_not_ending(apex, zone_keys, now)
    edits = plan_step(snapshot, apex, keys, now, parent, rng, is_ordered=True)
    if edits is None:
        why = describe_step(zone_keys, now.ms)
        what = f"the next step is not safe yet: {why}" if why else "no key is being replaced"
        raise InputError([Problem(name, f"{what}.")])
    return edits


def _check_signable(
    snapshot: LmdbReader,
    apex: WireName,
    header: ZoneHeader,
    keys: Mapping[str, bytes],
    *,
    is_known: bool,
) -> None:
    name, problems = name_text(apex), []
    if is_ours(snapshot, apex, header, keys):
        hint: str | Hint = Hint(
            f"DNSSEC {name} resign renews its signatures, and roll replaces its keys."
        )
        problems.append(Problem(name, "is signed already.", hint))
    elif is_signed(snapshot.node(header.zone_id, apex)) and not is_known:
        what = "was signed elsewhere, with another key."
        hint = (
            "Give its keys to dns-node import-keys. Or remove its DS record from the parent zone, "
            "wait for that record's TTL, and add force to replace its signatures."
        )
        if is_secondary(header):
            what = "is signed by its primary server, with another key."
            hint = f"Have it sent without signatures. {hint}"
        problems.append(Problem(name, what, hint))
    if len(name) > NAME_CHARACTERS_MAX:
        problems.append(Problem(name, "has too long a name to be signed here."))
    if problems:
        raise InputError(problems)


def plan_unsigning(snapshot: LmdbReader, apex: WireName, keys: Mapping[str, bytes]) -> Edits:
    """Return the edits that remove the signatures and DNSKEY records of the zone at *apex*. Raises
    InputError unless this cluster signs it."""
    note = delete_signing_request(snapshot, apex)
    if is_awaited(snapshot, apex):
        return Edits(note, reason=f"{name_text(apex)} is not to be signed")
    header = find_zone(snapshot, apex)
    if not is_ours(snapshot, apex, header, keys):
        raise InputError([Problem(name_text(apex), "is not signed here.")])
    reason = f"{name_text(apex)} is no longer signed"
    if header.names > SIGNED_AT_ONCE:
        edits = _plan_large(snapshot, apex, None, SigningTime.at(0), reason)
        return replace(edits, operations=(*edits.operations, *note))
    nodes = {owner: without_signing(node) for owner, node in snapshot.walk(header.zone_id)}
    nodes[apex][SOA] = next_soa(nodes[apex][SOA])
    conditions = (ZoneIs(apex, header.zone_id, header.serial),)
    kept = keep_primary_serial(apex, header)
    return Edits((PutSigned.of(apex, nodes), *kept, *note), conditions, reason)


def keep_primary_serial(apex: WireName, header: ZoneHeader) -> tuple[Import, ...]:
    """For a secondary zone, return the operation that records the primary's serial, because signing
    gives the zone a serial of its own. Returns () for other zones."""
    owner = owner_of(header)
    if not isinstance(owner, Secondary):
        return ()
    return (hand_over(apex, owner.with_primary_serial(primary_serial(header))),)


def plan_renewal(
    snapshot: LmdbReader,
    apex: WireName,
    keys: Mapping[str, bytes],
    now: SigningTime,
    after: WireName | None = None,
) -> tuple[Edits | None, WireName | None]:
    """Plan the next batch of signature renewals: up to `RENEWED_MAX` names following *after*.

    Returns the edits (None if nothing is due) and the last name scanned (None at the end of the
    zone). With NSEC3, the ancestors of a name count toward the limit, because their NSEC3 records
    are checked too."""
    header = snapshot.zone(apex)
    if header is None or not is_ours(snapshot, apex, header, keys):
        return None, None
    due: dict[WireName, Node] = {}
    last, concerned = None, 0
    apex_node = dict(snapshot.node(header.zone_id, apex) or {})
    is_hashed, lifetime = NSEC3PARAM in apex_node, lifetime_for(apex_node[SOA])
    for scanned, (owner, node) in enumerate(snapshot.walk(header.zone_id, after), 1):
        if is_due(node, lifetime, now):
            due[owner] = dict(node)
            above = len(labels(owner)) - len(labels(apex)) if is_hashed else 1
            concerned += max(1, above)
        if concerned >= RENEWED_MAX or scanned == SCANNED_MAX:
            last = owner
            break
    # After a restore, the retired serial is later than the zone's.
    retired = snapshot.retired_serial(apex)
    in_overlays = (node for each in header.overlays for _, node in snapshot.walk(each.published_id))
    has_overlays_due = last is None and any(is_due(node, lifetime, now) for node in in_overlays)
    if (
        not due
        and not has_overlays_due
        and (retired is None or not is_later(retired, header.serial))
    ):
        return None, last
    due[apex] = {**apex_node, SOA: next_soa(apex_node[SOA], retired)}
    signed = sign_nodes(snapshot, apex, header.zone_id, open_keys(snapshot, apex, keys), due, now)
    is_same = ZoneIs(apex, header.zone_id, header.serial)
    operations = (signed, PutPublished(apex)) if has_overlays_due else (signed,)
    return Edits(operations, (is_same,), "signatures renewed"), last
