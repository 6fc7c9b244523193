"""Carries out DNSSEC commands from users: signing a zone, rolling its keys, and unsigning it."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from random import Random
from typing import Final

from dns_node.cluster.operations.needs import secret_name
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.dns.zone.signed import is_signed
from dns_node.features.dnssec.awaited_zones import delete_signing_request, is_awaited
from dns_node.features.dnssec.hosted_parent import (
    compute_due_ds,
    find_cut,
    find_managed_cut,
    find_obstacle,
    join_hosted,
)
from dns_node.features.dnssec.key_options import ANY_KEYS, KeyOptions
from dns_node.features.dnssec.key_schedule import plan_lifetime
from dns_node.features.dnssec.other_signers import (
    find_foreign_keys,
    plan_adding_key,
    plan_off_if_alone,
    plan_removing_key,
    warn_of_removed,
)
from dns_node.features.dnssec.signing_plans import (
    find_zone,
    plan_denial,
    plan_digest,
    plan_keys,
    plan_mode,
    plan_ordered_step,
    plan_rollover,
    plan_signing,
    plan_unsigning,
)
from dns_node.service.changes.replicated_store import ReplicatedStore
from dns_node.service.jobs import ProgressCallback, ignore_progress
from dns_node.service.keys.parent_ds import FORMER_TTL_S, ParentDs, ask_parent
from dns_node.service.keys.waits import restart_waits
from dns_node.service.keys.zone_keys import ENDING, WANTED, ParentSet, ds_rdata
from dns_node.service.node import NodeApi
from dns_node.service.own_lookups import find_parent_servers, is_private
from dns_node.service.reports.answer import Answer, Done, Refused
from dns_node.service.requests.request import NO_OPTIONS, Actor, Edits, Options
from dns_node.service.requests.resources import Resource
from dns_node.service.signing.zone_signing import find_keys, is_ours, is_signed_with, open_keys
from dns_node.store.cached_ttls import cached_ttl_s, find_old_ttls
from dns_node.store.reader import LmdbReader
from dns_node.system.threads import run_in_pool
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

Plan = Callable[[LmdbReader], Edits | None]
KEY_ORDERS: Final = ("add-key", "remove-key")
DS_TTL_S: Final = 86_400
"""The TTL assumed for the parent's DS record when a forced rollover step skips the DS query."""


def plan_resigning(
    snapshot: LmdbReader,
    apex: WireName,
    keys: Mapping[str, bytes],
    now: SigningTime,
    rng: Random,
    *,
    is_forced: bool,
) -> Edits | None:
    """Return the edits that replace all signatures and key records of the zone at *apex*.

    The stored keys keep their states, so a rollover goes on. A zone that is unsigned or has no
    stored keys is signed as by ``on``. Raises InputError if the zone publishes only keys of another
    signer, unless *is_forced*.
    """
    name, header = name_text(apex), find_zone(snapshot, apex)
    node = snapshot.node(header.zone_id, apex) or {}
    stored = None
    if is_signed(node) and snapshot.secret(secret_name(apex)) is not None:
        stored = open_keys(snapshot, apex, keys)
    if stored is None or not stored.signing:
        return plan_signing(snapshot, apex, ANY_KEYS, keys, now, rng, is_forced=is_forced)
    if not is_forced and not is_signed_with(node, stored):
        what = "is signed with other keys than those that this cluster has stored for it."
        hint = "Add force if the DS record in the parent zone is for the stored keys."
        raise InputError([Problem(name, what, hint)])
    stored, reason = restart_waits(stored, now.ms, 0), f"{name} is signed afresh"
    edits = plan_keys(snapshot, apex, stored, keys, now, reason, rng, is_afresh=True)
    request = delete_signing_request(snapshot, apex) if is_awaited(snapshot, apex) else ()
    return replace(edits, operations=(*edits.operations, *request))


async def change_signing(
    api: NodeApi,
    actor: Actor,
    apex: WireName,
    order: str,
    wish: KeyOptions,
    options: Options,
    note_progress: ProgressCallback = ignore_progress,
) -> Answer:
    """Carry out *order* (see `SigningOrder`) for the zone at *apex*, with the key options *wish*.

    After ``off``, a zone stays signed until neither its parent nor a cache has a DS record, unless
    the order is forced. Signing a large zone takes minutes; *note_progress* receives the number of
    names done.
    """
    store = api.store
    await store.begin()
    if refusal := await store.refuse_if_behind():
        return refusal
    now, keys, rng = store.signing_time(), store.keys(), api.rng
    plan: Plan
    if order == "off" and (options.is_forced or _is_without_our_signatures(api, apex)):
        plan = partial(plan_unsigning, apex=apex, keys=keys)
    elif order == "off":
        found = await find_parent_ds(api, apex)
        plan = partial(_plan_off, api=api, apex=apex, now=now, found=found)
    elif order in ("nsec", "nsec3", "opt-out"):
        plan = partial(plan_denial, apex=apex, how=order, keys=keys, now=now, rng=rng)
    elif order in ("zonemd", "no-zonemd"):
        plan = partial(
            plan_digest, apex=apex, has_digest=order == "zonemd", keys=keys, now=now, rng=rng
        )
    elif order in ("manual", "automatic"):
        is_manual = order == "manual"
        plan = partial(plan_mode, apex=apex, is_manual=is_manual, keys=keys, now=now, rng=rng)
    elif order in KEY_ORDERS:
        plan_key = plan_adding_key if order == "add-key" else plan_removing_key
        plan = partial(plan_key, apex=apex, dnskey=wish.other_key, keys=keys, now=now, rng=rng)
    elif order == "resign" or (order == "on" and _is_repair(api, apex, wish, options)):
        is_forced = options.is_forced
        plan = partial(plan_resigning, apex=apex, keys=keys, now=now, rng=rng, is_forced=is_forced)
    elif order == "step":
        above = await _find_parent_set(api, apex, is_forced=options.is_forced)
        plan = partial(plan_ordered_step, apex=apex, keys=keys, now=now, rng=rng, parent=above)
    else:
        make_plan: Callable[..., Edits | None] = (
            plan_lifetime if order == "lifetime" else plan_rollover
        )
        if order == "on":
            make_plan = partial(plan_signing, is_forced=options.is_forced)
        plan = partial(make_plan, apex=apex, wish=wish, keys=keys, now=now, rng=rng)
    foreign = []
    if order in ("on", "resign", "off"):
        foreign = await store.plan(actor.name, partial(find_foreign_keys, apex=apex, keys=keys))
    try:
        answer = await change_zone(store, actor, apex, plan, options, note_progress)
    except InputError as error:
        return Refused(Code.CONFLICT, error.problems)
    if foreign and isinstance(answer, Done):
        with store.snapshot() as snapshot:
            removed = warn_of_removed(snapshot, apex, foreign)
        answer = answer.with_notes(*map(store.message_filter(actor).filter, removed))
    return answer


def _is_repair(api: NodeApi, apex: WireName, wish: KeyOptions, options: Options) -> bool:
    """Return whether ``on`` is forced for a zone that is signed here, which means ``resign``."""
    if not options.is_forced or wish != ANY_KEYS:
        return False
    zone_keys = find_keys(api.store.shared_snapshot(), apex, api.store.keys())
    return zone_keys is not None and zone_keys.delegation != ENDING


def _plan_off(
    snapshot: LmdbReader, api: NodeApi, apex: WireName, now: SigningTime, found: ParentDs
) -> Edits | None:
    found = with_due_ds(snapshot, api, apex, found)
    return plan_off_if_alone(snapshot, apex, api.store.keys(), now, found, api.rng)


def with_due_ds(snapshot: LmdbReader, api: NodeApi, apex: WireName, found: ParentDs) -> ParentDs:
    """Return *found* with the managed DS records that are due. These count as published: they may
    be added at any moment, or still be cached after an ``off`` that was cancelled."""
    keys = api.store.keys()
    if cut := find_managed_cut(snapshot, apex, api.settings, keys):
        found = replace(found, records=found.records | compute_due_ds(snapshot, cut, keys).own)
    return found


async def change_zone(
    store: ReplicatedStore,
    actor: Actor,
    apex: WireName,
    plan: Plan,
    options: Options = NO_OPTIONS,
    note_progress: ProgressCallback = ignore_progress,
) -> Answer:
    """Lock the zone at *apex*, run *plan* and apply the edits that it returns, if any. Exceptions
    from *plan* propagate."""

    def work(snapshot: LmdbReader) -> Edits | Done:
        return plan(snapshot) or Done(snapshot.revision(), has_changed=False)

    planning = partial(store.plan, actor.name, work)
    resources = (Resource.zone(apex),)
    return await store.change_as_planned(actor, resources, planning, options, note_progress)


async def _find_parent_set(
    api: NodeApi, apex: WireName, *, is_forced: bool = False
) -> ParentSet | None:
    """Return the parent's DS records for *apex* if a key rollover is waiting for them to change.
    Return None if no rollover is waiting, or if the parent's servers disagree or fail. With
    *is_forced*, assume without asking that the parent has the new DS record."""
    with api.store.snapshot() as snapshot:
        zone_keys = find_keys(snapshot, apex, api.store.keys())
    if zone_keys is None or not zone_keys.find(WANTED):
        return None
    if is_forced:
        return frozenset(ds_rdata(apex, key) for key in zone_keys.for_parent), DS_TTL_S
    return (await find_parent_ds(api, apex)).agreed


async def find_parent_ds(api: NodeApi, apex: WireName) -> ParentDs:
    """Return the DS records that the parent zone has for *apex*. If that zone is hosted here, the
    TTL also covers its former DS records that may still be cached."""
    found, now = await ask_about_ds(api, apex), api.store.signing_time()

    def join(snapshot: LmdbReader) -> ParentDs:
        cut = find_managed_cut(snapshot, apex, api.settings, api.store.keys())
        joined = found if cut is None else join_hosted(cut, found)
        if (cut := find_cut(snapshot, apex)) is None:
            return joined
        ttl_s = max(found.ttl_s, cached_ttl_s(snapshot, cut.above, now, apex))
        _, lost_ms = find_old_ttls(snapshot, cut.above, now, apex)
        is_own = find_obstacle(snapshot, cut, api.settings, api.store.keys()) is None
        is_in_history = is_own and lost_ms < now.ms - FORMER_TTL_S * 1000
        return replace(joined, ttl_s=ttl_s, is_past_known=found.is_past_known or is_in_history)

    return await api.store.plan(name_text(apex), join)


async def ask_about_ds(api: NodeApi, apex: WireName) -> ParentDs:
    """Query the parent's servers for the DS records of *apex*. Other servers must not learn the
    name of a private zone, so only a parent zone in the store counts for it."""
    if is_private(api, apex):
        cut = find_cut(api.store.shared_snapshot(), apex)
        records = frozenset() if cut is None else cut.ds
        return ParentDs(records, records, is_past_known=True)
    try:
        servers = await find_parent_servers(api, apex)
    except LookupError as error:
        return ParentDs(problem=f"the servers of the parent zone can't be found ({error})")
    return await run_in_pool(
        api.reactor, ask_parent, api.world, name_text(apex), servers, api.sources
    )


def _is_without_our_signatures(api: NodeApi, apex: WireName) -> bool:
    """Return whether the zone at *apex* exists and is not signed by this cluster."""
    with api.store.snapshot() as snapshot:
        header = snapshot.zone(apex)
        return header is not None and not is_ours(snapshot, apex, header, api.store.keys())
