"""Renames a view: its records and pool members move to the new name in the same transaction."""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import replace

from msgspec import structs

from dns_node.cluster.operations.conditions import KeyIs, SettingIs, ZoneIs
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.note_keys import zone_key
from dns_node.cluster.operations.overlays import PutInOverlay
from dns_node.cluster.operations.record_notes import stored_record_notes
from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import is_in_file
from dns_node.diagnostics.errors import InputError, Problem, StoreError
from dns_node.diagnostics.messages import Hint, Message
from dns_node.dns.zone.pool import with_renamed_views
from dns_node.dns.zone.pool_choices import POOL, POOLS
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.service.changes.validation import PendingChange, only_for, rewrite
from dns_node.service.known_views import find_renamed
from dns_node.service.node import NodeApi
from dns_node.service.requests.mass_removal import NO_LOSS
from dns_node.service.requests.request import Edits
from dns_node.service.requests.view_zones import follow_view_zones, search_view_zones
from dns_node.service.scheduler import never, task
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName


class ViewIndexer:
    """Keeps the index of `view_zones` current, so that changes of views need not wait for it."""

    def __init__(self, api: NodeApi):
        self._api = api

    @task("indexing the zones of views", interval_s=1.0, has_work=never, follows_log=True)
    def keep_up(self) -> bool:
        """Take one step, if there are views. Return whether more remain."""
        if self._api.settings.views:
            with suppress(StoreError), self._api.store.snapshot() as snapshot:
                return next(follow_view_zones(snapshot), True) is None
        return False


@rewrite
@only_for(PutSetting)
def move_renamed_views(change: PendingChange) -> Edits:
    """If *change* renames views, return its edits plus the operations that move those views' data
    to the new names. Raises InputError if the data can't be moved."""
    snapshot, edits = change.snapshot, change.edits
    names = find_renamed(snapshot, edits.operations)
    if not names:
        return edits
    zones = dict(filter(None, search_view_zones(snapshot)))
    moves = [each for zone in zones.items() for each in _move_zone(snapshot, *zone, names)]
    notes = [each for apex in zones for each in _move_notes(snapshot, apex, names)]
    # The UNDO of a renaming already moves all data except what was added since.
    moves = list(_without_written(moves, edits))
    keys = {each.key for each in edits.operations if isinstance(each, PutKey | DeleteKey)}
    notes = [each for each in notes if each.key not in keys]
    if not moves and not notes:
        return edits
    if problems := list(_find_conflicts(zones, names, change.settings)):
        raise InputError(problems)
    changed = dict.fromkeys(each.apex for each in moves)
    conditions = (ZoneIs(apex, zones[apex].zone_id, zones[apex].serial) for apex in changed)
    unchanged = (KeyIs(each.key, snapshot.value(each.key)) for each in notes)
    is_only_renaming = all(isinstance(each, PutSetting) for each in edits.operations)
    reason = ", ".join(f"view {old} renamed to {new}" for old, new in names.items())
    return replace(
        edits,
        operations=(*moves, *notes, *edits.operations),
        preconditions=(
            *edits.preconditions,
            SettingIs(VIEWS, snapshot.setting(VIEWS)),
            *conditions,
            *unchanged,
        ),
        reason=edits.reason or reason,
        loss=NO_LOSS if is_only_renaming else edits.loss,
    )


def _without_written(moves: list[PutInOverlay], edits: Edits) -> Iterator[PutInOverlay]:
    """Yield *moves* without the RRsets that *edits* write themselves."""
    written = {
        (each.apex, each.overlay, owner, rrtype)
        for each in edits.operations
        if isinstance(each, PutInOverlay)
        for owner, rrtype, _ in each.rrsets
    }
    for move in moves:
        rrsets = tuple(
            (owner, rrtype, rrset)
            for owner, rrtype, rrset in move.rrsets
            if (move.apex, move.overlay, owner, rrtype) not in written
        )
        if rrsets:
            yield structs.replace(move, rrsets=rrsets)


def _move_zone(
    snapshot: StoreSnapshot, apex: WireName, header: ZoneHeader, names: Mapping[str, str]
) -> Iterator[PutInOverlay]:
    for old, new in names.items():
        if overlay := header.overlay(old):
            nodes = snapshot.walk(overlay.zone_id)
            rrsets = [(owner, *each) for owner, node in nodes for each in node.items()]
            yield PutInOverlay(
                apex, old, tuple((owner, rrtype, None) for owner, rrtype, _ in rrsets)
            )
            yield PutInOverlay(apex, new, tuple(rrsets))
    overlay, changed = header.overlay(POOLS), []
    for owner, node in snapshot.walk(overlay.zone_id) if overlay else ():
        if (pool := with_renamed_views(node[POOL], names)) != node[POOL]:
            changed.append((owner, POOL, pool))
    if changed:
        yield PutInOverlay(apex, POOLS, tuple(changed))


def _move_notes(
    snapshot: StoreSnapshot, apex: WireName, names: Mapping[str, str]
) -> Iterator[PutKey | DeleteKey]:
    """Yield the operations that move the comments and disabled records of renamed views in one
    zone."""
    for old, new in names.items():
        for key, value in stored_record_notes(snapshot, apex, old):
            yield DeleteKey(key)
            yield PutKey(zone_key(apex, new) + key.removeprefix(zone_key(apex, old)), value)


def _find_conflicts(
    zones: Mapping[WireName, ZoneHeader], names: Mapping[str, str], settings: Settings
) -> Iterator[Problem]:
    in_file = {each.name for each in settings.views} if is_in_file(settings, VIEWS) else set()
    for old, new in names.items():
        if old in in_file:
            what = Message.error(
                "view_in_file",
                "this node's configuration file has the view {view}, which would lose its data.",
                view=old,
            )
            yield Problem(VIEWS, what, "Remove views from the file first.")
        left = [apex for apex, header in zones.items() if header.overlay(new)]
        if left and any(header.overlay(old) for header in zones.values()):
            what = Message.error(
                "view_has_records",
                "the zone {zone:zone} still has records for an earlier view {view:word}.",
                zone=name_text(left[0]),
                view=new,
            )
            yield Problem(
                VIEWS,
                what,
                Hint(
                    f"Choose another name, or run ZONE remove view={new}",
                    page="Choose another name.",
                ),
            )
