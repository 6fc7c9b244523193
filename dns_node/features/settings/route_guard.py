"""Refuses a new route that would have no effect."""

from collections.abc import Iterator, Mapping
from pathlib import Path

from dns_node.cluster.operations.settings import changed_settings
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.route_names import ROUTES, is_set_key
from dns_node.config.shared_settings import in_force
from dns_node.diagnostics.messages import Message
from dns_node.dns.answer.visibility import PUBLIC, effective_visibility
from dns_node.features.blocking.obstacles import find_route_obstacle, refusal_for
from dns_node.resolver.feeds.policy_tables import policy_directory
from dns_node.service.changes.validation import PendingChange, Stage, guard
from dns_node.service.reports.answer import Refused
from dns_node.service.requests.routed_names import read_routes
from dns_node.wire.names import ROOT, name_text
from dns_node.wire.rrset import WireName


@guard(Stage.NOT_SMALL)
def refuse_hidden_routes(change: PendingChange) -> Refused | None:
    """Refuse an unforced new route for the domain of a zone. A route that is added by itself is
    also refused if a local name or a blocking rule answers for its names."""
    snapshot, changed = change.snapshot, changed_settings(change.edits.operations)
    if change.options.is_forced or not change.is_direct or not changed.keys() & {ROUTES, VIEWS}:
        return None
    new = list(_find_new_routes(change, changed))
    visibility = effective_visibility(snapshot, change.settings, changed)
    for view_name, suffix in new:
        zone = visibility.zones_for(snapshot, view_name).zone(suffix)
        if zone is not None and not zone.is_suspended:
            text = "the zone {zone:name} answers for its names before this route."
            hint = "Route a domain below it, or remove the zone."
            return refusal_for(Message.warning("route_hidden", text, hint, zone=name_text(suffix)))
    if len(new) != 1 or change.overrides is None:
        return None
    settings = in_force(change.settings, dict(snapshot.settings()))
    directory = policy_directory(Path(change.overrides.launch.node.data_dir))
    (view_name, suffix), now_s = new[0], change.now_ms / 1000
    obstacle = find_route_obstacle(snapshot, settings, view_name, directory, suffix, now_s)
    return refusal_for(obstacle) if obstacle else None


def _find_new_routes(
    change: PendingChange, changed: Mapping[str, str | None]
) -> Iterator[tuple[str, WireName]]:
    """Yield the view and the domain of each route for a domain that had none."""
    stored = {name: change.snapshot.setting(name) for name in (ROUTES, VIEWS)}
    before, after = (
        read_routes(change.settings, each[ROUTES], each[VIEWS])
        for each in (stored, {**stored, **changed})
    )
    known = frozenset({ROOT}).union(*before.values())
    for view_name, routes in after.items():
        inherited = after.get(PUBLIC, frozenset()) if view_name else frozenset()
        yield from ((view_name, e) for e in sorted(routes - known - inherited) if not is_set_key(e))
