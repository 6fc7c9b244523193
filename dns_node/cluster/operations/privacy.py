"""Records which zones are private. The history does not have these rows, so that UNDO of a zone's
creation or deletion needs no right to the settings, and never publishes the zone."""

from collections.abc import Iterator
from typing import Self

from dns_node.cluster.operations.draft import Draft, DraftZone
from dns_node.cluster.operations.needs import AuthorizationContext, Need
from dns_node.cluster.operations.operation import LogOperation
from dns_node.cluster.operations.well_formed import is_name
from dns_node.config.private_zones import INHERITED, OWN, PRIVACY_SINCE, privacy_name
from dns_node.store.rows import KEY_OCTETS_MAX
from dns_node.wire.names import ROOT, ancestors, name_text
from dns_node.wire.rrset import WireName


class KeepPrivate(LogOperation, frozen=True, tag="private"):
    """Record that a view lists the zones at *apexes*. Only nodes add this operation, for their own
    settings, so it needs no right."""

    apexes: tuple[WireName, ...]

    since = PRIVACY_SINCE
    is_for_voters = False
    is_repeatable = True

    def validation_error(self) -> str:
        return "" if all(map(is_name, self.apexes)) else "a zone is malformed"

    def execute(self, draft: Draft) -> None:
        for apex in self.apexes:
            if _state(draft, apex) != OWN:
                _record(draft, apex, OWN)
                draft.others.append(f"zone {name_text(apex)} is private")

    def count_items(self) -> int:
        return 1 + len(self.apexes)

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        return iter(())

    def remainder_after_signing(self) -> Self:
        return self


def inherit_privacy(draft: Draft, zone: DraftZone) -> None:
    """Make the new *zone* private if it lies below a private name, without a public zone in
    between. A private root zone passes nothing on, and a zone that comes back is as it was."""
    has_old_id = zone.zone_id < draft.meta.next_zone_id
    if draft.meta.schema < PRIVACY_SINCE or (has_old_id and draft.snapshot.dead_zone(zone.zone_id)):
        return
    for name in ancestors(zone.apex):
        other = draft.zones.get(name)
        is_new = other is not None and other.published is None
        exists = not is_new and (other.is_there if other else draft.snapshot.zone(name))
        state = None if name == ROOT else _state(draft, name)
        if name == zone.apex and state:
            return
        if state == OWN or (state and exists):
            _record(draft, zone.apex, INHERITED)
        if state == OWN or exists:
            return


def _state(draft: Draft, apex: WireName) -> str | None:
    name = privacy_name(apex)
    return draft.effects.settings.get(name) or draft.setting(name)


def _record(draft: Draft, apex: WireName, state: str) -> None:
    if len(name := privacy_name(apex)) > KEY_OCTETS_MAX:
        draft.refuse(f"the name {name_text(apex)} is too long for a private zone")
    else:
        draft.effects.settings[name] = state
