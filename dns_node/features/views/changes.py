"""Replace or clear all of a view's records in a zone.  The changes are planned from the current
store contents."""

from collections.abc import Callable, Collection, Mapping
from dataclasses import replace
from functools import partial

from dns_node.cluster.operations.key_values import DeleteKey
from dns_node.cluster.operations.needs import Need, plain
from dns_node.config.schema import Settings
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.views.contents import Nodes, empty_view, fill_view
from dns_node.service.access.refusals import explain_expiry
from dns_node.service.changes.preparation import EDITS_MAX
from dns_node.service.changes.replicated_store import ReplicatedStore
from dns_node.service.jobs import ProgressCallback, ignore_progress
from dns_node.service.known_views import check_view, find_sections, view_notes, view_overlays
from dns_node.service.reports.answer import Answer, Refused
from dns_node.service.requests.request import Actor, Edits, Options
from dns_node.service.requests.resources import Resource
from dns_node.service.requests.view_zones import search_view_zones
from dns_node.store.reader import LmdbReader
from dns_node.wire.rrset import WireName


async def load_view(
    store: ReplicatedStore, settings: Settings, actor: Actor, options: Options,
    view_name: str, wanted: Mapping[WireName, Nodes],
    note_progress: ProgressCallback = ignore_progress,
) -> Answer:  # fmt: skip
    """Give the view called *view_name* exactly the records in *wanted*, by the apex of their
    zone. Raises StoreError while the store is closed."""

    def plan(snapshot: LmdbReader) -> Edits:
        check_view(find_sections(snapshot, settings), view_name)
        parts = [fill_view(snapshot, apex, view_name, nodes) for apex, nodes in wanted.items()]
        operations = tuple(each for part in parts for each in part.operations)
        return Edits(operations, tuple(each for part in parts for each in part.preconditions))

    return await _change(store, actor, options, wanted, plan, note_progress)


async def clear_view(
    store: ReplicatedStore, settings: Settings, actor: Actor, options: Options,
    apex: WireName | None, view_name: str,
) -> Answer:  # fmt: skip
    """Remove the differences, disabled records and comments of the view *view_name* from the zone
    at *apex* (None: from all zones).

    Disabled records and comments that don't fit into one change remain until the next call. Raises
    StoreError while the store is closed.
    """

    def plan(snapshot: LmdbReader) -> Edits:
        zones = search_view_zones(snapshot) if apex is None else [(apex, snapshot.zone(apex))]
        differing: list[WireName] = []
        notes: list[str] = []
        for name, header in filter(None, zones):
            if header and any(overlay.name == view_name for overlay in view_overlays(header)):
                differing.append(name)
            notes += view_notes(snapshot, name).get(view_name, ())
        if not differing and not notes:
            check_view(find_sections(snapshot, settings), view_name)
        edits = empty_view(snapshot, differing if apex is None else [apex], view_name)
        edits_left = max(0, EDITS_MAX - len(edits.operations))
        return replace(edits, operations=(*edits.operations, *map(DeleteKey, notes[:edits_left])))

    return await _change(store, actor, options, [apex], plan)


async def _change(
    store: ReplicatedStore,
    actor: Actor,
    options: Options,
    apexes: Collection[WireName | None],
    plan: Callable[[LmdbReader], Edits],
    note_progress: ProgressCallback = ignore_progress,
) -> Answer:
    # The plan reveals which names exist, so the right to change only some of them is not enough.
    for apex in apexes:
        need = Need("update", None if apex is None else plain(apex))
        if not actor.may(need, store.now_ms()):
            why = f"{actor.name} has no right to update {need.zone or 'all zones'}"
            why += explain_expiry(actor.rules, store.now_ms(), partial(actor.may, need))
            return Refused.because(Code.FORBIDDEN, why)
    zones = [Resource.zone(apex) for apex in apexes if apex is not None]
    try:
        return await store.change_as_planned(
            actor, zones, partial(store.plan, actor.name, plan), options, note_progress
        )
    except InputError as error:
        return Refused(Code.CONFLICT, error.problems)
