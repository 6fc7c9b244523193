"""Makes the zones that views list private for the whole cluster, and publishes zones."""

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from typing import Any

from msgspec import structs

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import SettingIs
from dns_node.cluster.operations.derived import Derived
from dns_node.cluster.operations.privacy import KeepPrivate
from dns_node.cluster.operations.settings import PutSetting, changed_settings
from dns_node.cluster.operations.staging import PublishRows
from dns_node.cluster.operations.zone_files import Import
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.private_zones import (
    INHERITED,
    OWN,
    PRIVATE_PREFIX,
    privacy_name,
)
from dns_node.config.schema import Settings
from dns_node.config.stored_views import listed_zones
from dns_node.diagnostics.errors import StoreError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.answer.visibility import ZoneVisibility
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed, ChangeOptions
from dns_node.service.actions.results import options_of
from dns_node.service.actions.settings_draft import SettingsDraft
from dns_node.service.changes.domain_guard import find_named
from dns_node.service.changes.preparation import EDITS_MAX
from dns_node.service.changes.validation import PendingChange, only_for, rewrite
from dns_node.service.known_views import find_visibility
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Answer, Done, refusal_text
from dns_node.service.requests.request import Actor, Edits, Options
from dns_node.service.requests.resources import Resource
from dns_node.service.scheduler import task
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import ROOT, is_subdomain, name_text, parse_name
from dns_node.wire.rrset import WireName


@rewrite
@only_for(PutSetting)
def record_listed_zones(change: PendingChange) -> Edits:
    """Return the edits, with a row for each zone that the views list afterwards, also if an UNDO
    would remove it. A name that is no longer listed stays private, unless it has never had a zone.
    """
    snapshot, changed = change.snapshot, changed_settings(change.edits.operations)
    if not any(name == VIEWS or name.startswith(PRIVATE_PREFIX) for name in changed):
        return change.edits
    stored = snapshot.setting(VIEWS)
    before, after = listed_zones(stored), listed_zones(changed.get(VIEWS, stored))
    rows: dict[str, str | None] = {privacy_name(apex): OWN for apex in after}
    for apex in before - after:
        name = privacy_name(apex)
        rows[name] = changed.get(name, OWN if _has_had_zones(snapshot, apex) else None)
    return _extended(change.edits, [
        PutSetting(name, rows[name])
        for name in sorted(rows)
        if rows[name] != changed.get(name, snapshot.setting(name))
    ])  # fmt: skip


def _has_had_zones(snapshot: LmdbSnapshot, apex: WireName) -> bool:
    if snapshot.zone(apex) or snapshot.retired_serial(apex) is not None:
        return True
    return any(is_subdomain(each, apex) for each in snapshot.privacy().inherited)


@rewrite
@only_for(Import, PublishRows)
def record_before_creating(change: PendingChange) -> Edits:
    """Return the edits, with the private names above their new zones that `PrivacyRecorder` has not
    recorded yet."""
    snapshot, operations = change.snapshot, change.edits.operations
    visibility, missing = find_visibility(snapshot, change.settings), set()
    for zone in find_named(operations) if visibility.reserved else ():
        if not snapshot.zone(zone.apex) and (apex := visibility.closest_reserved(zone.apex)):
            missing.add(apex)
    missing -= snapshot.privacy().own
    return _extended(change.edits, [KeepPrivate(tuple(sorted(missing)))] if missing else [])


def _extended(edits: Edits, more: list[Operation]) -> Edits:
    return replace(edits, operations=(*edits.operations, Derived(), *more)) if more else edits


class PrivacyRecorder:
    """Records the private zones of this node's configuration file, and those of earlier releases,
    so that they are private on every node."""

    def __init__(self, api: NodeApi):
        self._api = api
        self._recorded: Settings | None = None

    @task(
        "recording private zones",
        interval_s=1.0,
        has_work=lambda self: self._recorded is not self._api.settings,
        follows_settings=True,
    )
    async def record(self) -> bool:
        """Record a batch of the listed zones, and return whether more may remain."""
        self._recorded = settings = self._api.settings
        if not settings.views or not self._api.store.is_formed():
            return False
        with self._api.store.snapshot() as snapshot:
            missing = find_visibility(snapshot, settings).reserved - snapshot.privacy().own
            if not missing:
                return False
            unchanged = SettingIs(VIEWS, snapshot.setting(VIEWS))
        edits = Edits((KeepPrivate(tuple(sorted(missing)[:EDITS_MAX])),), (unchanged,))
        answer = await self._api.store.change(Actor.of_node("privacy", self._api.node_id), edits)
        if not isinstance(answer, Done):
            raise StoreError(refusal_text(answer))
        return answer.has_changed


@action("DELETE /v1/zones/{zone}/privacy", Changed, right=Need("settings"), query=ChangeOptions)
async def publish_zone(call: Call[ChangeOptions]) -> Answer:
    """Serve a private zone to all clients, and take it out of the views' lists. The private zones
    below it stay private, and are listed in its place."""
    apex, options = call.name("zone"), options_of(call, call.query)
    doubtful = [] if options.is_forced else call.api.find_differing(VIEWS)

    def plan(snapshot: LmdbSnapshot) -> Edits | Done:
        draft = SettingsDraft(snapshot, call.api.settings)
        visibility = find_visibility(snapshot, draft.settings)
        if apex not in visibility.private:
            if snapshot.zone(apex) is None:
                raise ActionError.of(Code.NOT_FOUND, f"There is no zone {name_text(apex)}.")
            return Done(snapshot.revision(), has_changed=False)
        if draft.is_in_file(VIEWS) and apex in ZoneVisibility(draft.settings.views).private:
            what = f"A view in the configuration file of this node lists {name_text(apex)}"
            hint = "First remove the zone from the file on every node, and reload."
            raise ActionError.of(Code.CONFLICT, what, hint)
        if doubtful:
            what = f"Node {', '.join(doubtful)} has other views in its configuration file"
            hint = f"Remove {name_text(apex)} from that file, and reload. Then force the change."
            raise ActionError.of(Code.NEEDS_FORCE, what, hint)
        children = sorted(
            filter(snapshot.zone, visibility.with_children(frozenset([apex])) - {apex})
        )
        if apex in listed_zones(snapshot.setting(VIEWS)):
            draft[VIEWS] = list(_with_listed(draft[VIEWS], apex, children))
        draft.rows = {privacy_name(apex): None} | dict.fromkeys(map(privacy_name, children), OWN)
        return draft.edits()

    return await _change(call, plan, structs.replace(options, is_forced=True))


@action("PUT /v1/zones/{zone}/privacy", Changed, right=Need("settings"), query=ChangeOptions)
async def unpublish_zone(call: Call[ChangeOptions]) -> Answer:
    """Make a zone private, also before it exists. Below a private zone, the views of that zone get
    it; elsewhere no client does until a view lists it."""
    apex = call.name("zone")

    def plan(snapshot: LmdbSnapshot) -> Edits | Done:
        draft = SettingsDraft(snapshot, call.api.settings)
        visibility = find_visibility(snapshot, draft.settings)
        if apex in visibility.private:
            return Done(snapshot.revision(), has_changed=False)
        is_below = visibility.closest_reserved(apex) not in (None, ROOT)
        draft.rows = {privacy_name(apex): INHERITED if is_below else OWN}
        return draft.edits()

    return await _change(call, plan, options_of(call, call.query))


async def _change(
    call: Call, plan: Callable[[LmdbSnapshot], Edits | Done], options: Options
) -> Answer:
    store = call.api.store
    planning = partial(store.plan, call.actor.name, plan)
    return await store.change_as_planned(call.actor, [Resource.setting(VIEWS)], planning, options)


def _with_listed(
    views: list[dict[str, Any]], old: WireName, new: list[WireName]
) -> Iterator[dict[str, Any]]:
    """Yield the *views*, which list the zones *new* in place of *old*."""
    for view in views:
        kept = [text for text in view.get("zones", ()) if parse_name(text) != old]
        if len(kept) < len(view.get("zones", ())):
            view["zones"] = [*kept, *(name_text(each).removesuffix(".") for each in new)]
        yield view
