"""Adds, changes and deletes single keys of a zone, unless the zone would no longer validate."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import partial
from random import Random
from typing import Final

from msgspec import structs

from dns_node.cluster.operations.conditions import SecretIs
from dns_node.cluster.operations.needs import secret_name
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.dnssec.records import key_tag
from dns_node.dns.dnssec.signing import KSK, SigningKey
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.dns.zone.signed import is_signed
from dns_node.features.dnssec.awaited_zones import is_awaited
from dns_node.features.dnssec.commands import (
    change_zone,
    find_parent_ds,
    with_due_ds,
)
from dns_node.features.dnssec.key_options import KeyOptions
from dns_node.features.dnssec.signing_plans import (
    check_not_ending,
    find_inactive_keys,
    find_zone,
    plan_first_keys,
    plan_keys,
    plan_signing,
    plan_unsigning,
)
from dns_node.service.keys.custom_keys import entry_keys, state_of, with_keys
from dns_node.service.keys.delegation import cancel_ending
from dns_node.service.keys.parent_ds import ParentDs
from dns_node.service.keys.zone_keys import (
    ACTIVE,
    EARLY,
    ENDING,
    ZoneKeys,
    ZoneSigningKey,
    describe_step,
    refers_only_to,
)
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Answer, Refused
from dns_node.service.requests.request import Actor, Edits, Options
from dns_node.service.signing.zone_signing import is_ours, open_keys, put_keys
from dns_node.store.cached_ttls import cached_ttl_s
from dns_node.store.reader import LmdbReader
from dns_node.wire.dnssec_codes import RSASHA1
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

KEYS_MAX: Final = 8
"""Maximum number of keys of a zone. Each active key adds to the cost of every change."""


@dataclass(frozen=True, slots=True)
class KeyEdit:
    """A change of the key with *tag*, or the addition of the key *added*, which has that tag."""

    tag: int
    is_active: bool = False
    is_published: bool = False
    is_deleted: bool = False
    added: SigningKey | None = None

    @property
    def state(self) -> str:
        """The state that the key gets."""
        return state_of(is_active=self.is_active, is_published=self.is_published)

    def __str__(self) -> str:
        active = "active" if self.is_active else "inactive"
        published = "published" if self.is_published else "unpublished"
        state = "deleted" if self.is_deleted else f"{active} and {published}"
        return f"the {'new ' if self.added else ''}key {self.tag} is {state}"


class _ParentNeededError(Exception):
    """The edit can't be planned without the DS records of the parent zone."""


class _CachedDsError(InputError):
    """The parent zone has no DS record, but caches may have one that needs the key."""


async def edit_key(
    api: NodeApi, actor: Actor, apex: WireName, edit: KeyEdit, options: Options
) -> Answer:
    """Apply *edit* to the zone at *apex*, which is signed as long as it has an active key. A forced
    edit disregards the DS records of the parent zone; the code `NEEDS_FORCE` means that only caches
    may still have one."""
    store = api.store
    await store.begin()
    if refusal := await store.refuse_if_behind():
        return refusal

    def plan(parent: ParentDs | None, snapshot: LmdbReader) -> Edits | None:
        if parent is not None and not options.is_forced:
            parent = with_due_ds(snapshot, api, apex, parent)
        return _plan_edit(snapshot, apex, edit, store.keys(), store.signing_time(), parent, api.rng)

    try:
        try:
            return await change_zone(store, actor, apex, partial(plan, None), options)
        except _ParentNeededError:  # The zone must not stay locked while other servers are asked.
            is_forced = options.is_forced
            found = ParentDs(is_past_known=True) if is_forced else await find_parent_ds(api, apex)
        return await change_zone(store, actor, apex, partial(plan, found), options)
    except InputError as error:
        code = Code.NEEDS_FORCE if isinstance(error, _CachedDsError) else Code.CONFLICT
        return Refused(code, error.problems)


def _refusal(apex: WireName, what: str, hint: str | Hint = "") -> InputError:
    return InputError([Problem(name_text(apex), what, hint)])


def _plan_edit(
    snapshot: LmdbReader, apex: WireName, edit: KeyEdit, keys: Mapping[str, bytes],
    now: SigningTime, parent: ParentDs | None, rng: Random,
) -> Edits | None:  # fmt: skip
    header = find_zone(snapshot, apex)
    wish = KeyOptions(given=(edit.added,) if edit.added else ())
    if is_ours(snapshot, apex, header, keys):
        before = open_keys(snapshot, apex, keys)
    elif is_signed(snapshot.node(header.zone_id, apex)):
        if edit.added and edit.added.is_sep and edit.state == ACTIVE:
            return plan_signing(snapshot, apex, wish, keys, now, rng)
        raise _refusal(apex, "was signed elsewhere.", "First add its KSK, active and published.")
    elif is_awaited(snapshot, apex):
        raise _refusal(apex, "is about to be signed.", "Try again when it has its keys.")
    else:
        before = find_inactive_keys(snapshot, apex, keys)
    if before.delegation == ENDING and edit.added and edit.is_active:
        before = cancel_ending(before, cached_ttl_s(snapshot, apex, now), now.ms)
    if (after := _edited(apex, before, edit, now)) is None:
        return None
    _check_valid(apex, after)
    _check_parent(apex, before, after, parent)
    if wait := _find_cached_signatures(snapshot, apex, before, after, now):
        if parent is None:
            raise _ParentNeededError
        if parent.records:
            what = f"caches may still have signatures of the key {edit.tag}."
            raise _refusal(apex, what, f"{wait}, or add force=true.")
    reason = f"{name_text(apex)}: {edit}"
    if not after.signing:
        edits = plan_unsigning(snapshot, apex, keys) if before.signing else Edits((), reason=reason)
        return _with_inactive_keys(snapshot, apex, edits, after, keys, rng)
    if not before.signing:
        return plan_first_keys(snapshot, apex, after, keys, now, rng)
    is_whole = _data_signers(before) != _data_signers(after)
    return plan_keys(snapshot, apex, after, keys, now, reason, rng, is_whole=is_whole)


def _find_cached_signatures(
    snapshot: LmdbReader, apex: WireName, before: ZoneKeys, after: ZoneKeys, now: SigningTime
) -> str:
    """If an edit withdraws a ZSK that cached signatures may need, return what to do first."""
    gone = before.published - after.published
    key = next((k.pair for k in before.keys if k.pair.dnskey in gone and not k.pair.is_sep), None)
    if key is None or all(dnskey[3] != key.algorithm for dnskey in after.published):
        return ""  # The DS records decide when an algorithm may go.
    if _data_signers(before) & before.published == {key.dnskey}:
        return "Deactivate it, and wait for the longest TTL in the zone"
    # Keys have no times of their own, so the wait counts from the last change of any key.
    left_s = cached_ttl_s(snapshot, apex, now) - (now.ms - before.since_ms) // 1000
    return f"Try again in {left_s} seconds" if left_s > 0 else ""


def _data_signers(zone_keys: ZoneKeys) -> set[bytes]:
    return {key.dnskey for key in zone_keys.signing if key.role != KSK}


def _with_inactive_keys(
    snapshot: LmdbReader,
    apex: WireName,
    edits: Edits,
    left: ZoneKeys,
    keys: Mapping[str, bytes],
    rng: Random,
) -> Edits:
    """Return *edits*, extended to store the keys that are *left* of an unsigned zone."""
    name = secret_name(apex)
    kept = ZoneKeys(
        left.keys, is_hashed=left.is_hashed, has_opt_out=left.has_opt_out, is_custom=True
    )
    return replace(
        edits,
        operations=(*edits.operations, put_keys(snapshot, apex, kept, keys, rng)),
        preconditions=(*edits.preconditions, SecretIs(name, snapshot.secret(name))),
    )


def _edited(apex: WireName, before: ZoneKeys, edit: KeyEdit, now: SigningTime) -> ZoneKeys | None:
    """Return the keys after *edit*, or None if it changes nothing."""
    keys, now_ms = list(before.keys), now.ms
    old = next((key for key in keys if key.pair.tag == edit.tag), None)
    if edit.added:
        keys.append(_new_key(apex, before, edit.added, edit.state, now_ms))
    elif old is None:
        hint = Hint("For a key of another signer, see remove-key in HELP DNSSEC.")
        raise _refusal(apex, f"has no private key with the tag {edit.tag}.", hint)
    elif edit.is_deleted:
        keys.remove(old)
    elif (old.is_active, old.is_published) == (edit.is_active, edit.is_published):
        return None
    else:
        keys[keys.index(old)] = structs.replace(old, state=edit.state)
    check_not_ending(apex, before, now)
    if not before.is_custom and any(key.state != ACTIVE for key in before.keys):
        what = f"the cluster is replacing its keys: {describe_step(before, now_ms)}."
        raise _refusal(apex, what, "Single keys can be changed after that rollover.")
    return structs.replace(with_keys(before, keys), since_ms=now_ms)


def _new_key(
    apex: WireName, before: ZoneKeys, pair: SigningKey, state: str, now_ms: int
) -> ZoneSigningKey:
    """Return *pair* as a further key of the zone, with the lifetime of the keys of its kind."""
    guests = (guest for guest in before.guests if guest != pair.dnskey)
    taken = (*(key.pair.dnskey for key in before.keys), *before.other_keys, *guests)
    if pair.tag in map(key_tag, taken):
        raise _refusal(apex, f"already has a key with the tag {pair.tag}.")
    if len(before.keys) >= KEYS_MAX:
        raise _refusal(apex, f"can have at most {KEYS_MAX} keys.", "Delete one first.")
    if pair.is_deprecated and pair.dnskey not in before.guests:
        raise _refusal(apex, "SHA-1 keys serve only to take over a signed zone.")
    lifetimes = (key.lifetime_s for key in before.keys if key.pair.is_sep == pair.is_sep)
    lifetime_s = max(lifetimes, default=0)
    return ZoneSigningKey(pair, state, lifetime_s, now_ms if lifetime_s else 0)


def _check_valid(apex: WireName, after: ZoneKeys) -> None:
    """Raise InputError if the keys *after* an edit can't sign a valid zone."""
    algorithms = {key.algorithm for key in after.signing}
    if any(algorithms != {dnskey[3]} for dnskey in after.other_keys):
        what = "all its signers need active keys of the same algorithm."
        raise _refusal(apex, what, "Remove the other signer's keys first.")
    if after.signing and not entry_keys(after):
        what = "no published key would sign its DNSKEY records."
        raise _refusal(apex, what, "A signed zone needs a KSK or CSK that is active and published.")
    if missing := {dnskey[3] for dnskey in after.published} - algorithms:
        what = f"algorithm {min(missing)} would have a DNSKEY record, but no signatures."
        raise _refusal(apex, what, "Publish its keys only while one of them is active.")
    if after.is_hashed and RSASHA1 in algorithms:
        raise _refusal(apex, "algorithm 5 does not allow NSEC3 (RFC 5155 section 2).")


def _check_parent(
    apex: WireName, before: ZoneKeys, after: ZoneKeys, parent: ParentDs | None
) -> None:
    """Raise InputError if an edit takes away the last key that a DS record leads to."""
    left = entry_keys(after)
    lost = [key for key in entry_keys(before) if all(key.dnskey != k.dnskey for k in left)]
    # A ZSK that was merely added before its KSK has never been offered to the parent.
    if not any(key.is_sep or not left or before.delegation != EARLY for key in lost):
        return
    if parent is None:
        raise _ParentNeededError
    if parent.problem:
        hint = "Add force=true if you are sure that no DS record depends on this key."
        raise _refusal(apex, f"its DS records can't be checked: {parent.problem}.", hint)
    hint = 'To end signing safely, set "dnssec" of the zone to false.'
    if parent.records and not left:
        what = "the parent zone has a DS record, so the zone needs an active key."
        raise _refusal(apex, what, hint)
    if not parent.records and parent.cached_s and not any(key.is_sep for key in left):
        what = "caches may still have a DS record for this key."
        raise _CachedDsError([Problem(name_text(apex), what, f"{hint} force=true does not wait.")])
    is_needed = any(refers_only_to(apex, [ds], [key]) for ds in parent.records for key in lost)
    is_replaced = any(refers_only_to(apex, [ds], [key]) for ds in parent.common for key in left)
    if is_needed and not is_replaced:
        what = f"the DS record in the parent zone depends on the key {lost[0].tag}."
        hint = "Give the parent the DS record of another active key, and wait for its TTL."
        raise _refusal(apex, what, hint)
