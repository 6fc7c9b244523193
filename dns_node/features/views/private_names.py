"""Keeps records out of the parent of a private zone that is configured but does not exist yet.

A record belongs to the closest zone that exists.  Without these rules, the first record of the
private zone ``int.example.com`` would be published in ``example.com``.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import takewhile

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.records import Add, Replace
from dns_node.cluster.operations.zone_files import Import
from dns_node.config.schema import Settings
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint
from dns_node.dns.zone.apex import candidate_apex
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.service.changes.validation import (
    PendingChange,
    Stage,
    guard,
    rewrite,
)
from dns_node.service.known_views import find_visibility
from dns_node.service.requests.compose import zone_template
from dns_node.service.requests.name_servers import choose_name_servers
from dns_node.service.requests.request import Edits
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ROOT, ancestors, name_text, parent
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import DS, NS
from dns_node.wire.soa import without_serial


@rewrite
def create_private_zones(change: PendingChange) -> Edits:
    """Return the edits, with each missing private zone created just before its first record.
    `check_private_names` refuses the records whose zone can't be created.  Raises InputError if a
    new zone has no name servers."""
    snapshot, operations, settings = change.snapshot, change.edits.operations, change.settings
    if not settings.auto_zones.enabled:
        return change.edits
    missing = {
        number: apex
        for number, edit, apex in _find_strays(snapshot, operations, settings)
        if edit.zone is None
        and not _needs_delegation(snapshot, apex)
        and (change.options.is_name_only or not _is_created_anyway(snapshot, edit.owner, apex))
    }
    if not missing:
        return change.edits
    made: list[Operation] = []
    created: set[WireName] = set()
    for number, operation in enumerate(operations):
        if (apex := missing.get(number)) is None:
            made.append(operation)
            continue
        assert isinstance(operation, Add | Replace)
        if apex not in created:
            created.add(apex)
            made.append(_new_zone(change, apex))
        made.append(operation.in_zone(apex))
    return replace(change.edits, operations=tuple(made))


@guard(Stage.EVERY_CHANGE, order=30)
def check_private_names(change: PendingChange) -> None:
    """Raise InputError if *change* puts records of a private zone into the zone above it."""
    snapshot = change.snapshot
    for _, edit, apex in _find_strays(snapshot, change.edits.operations, change.settings):
        owner, above = edit.owner, edit.find_edited_zone(snapshot, set())
        if above is None and edit.zone is None:
            continue  # The record goes into the private zone, or into none.
        if above and edit.zone and snapshot.node(above[1].zone_id, owner):
            continue  # Programs and pools may keep updating names that already exist there.
        name, needs_delegation = name_text(apex), _needs_delegation(snapshot, apex)
        if needs_delegation and (owner, edit.rrtype) == (apex, NS):
            continue
        what = (
            f"{name_text(owner)} would be published in the zone above {name}, which is private "
            "but does not exist."
        )
        hint: str | Hint = Hint(
            f"Create the zone {name} first, or give up its privacy with ZONE publish {name}",
            page=f"Create the zone {name} first.",
        )
        if needs_delegation:
            hint = Hint(
                "The zone above is signed, so it needs a delegation, which its clients can see. "
                f"First write ADD: {name} NS SERVER. To keep the name secret too, run "
                f"ZONE publish {name} and add the records with view=NAME.",
                page=f"The zone above is signed, so first add NS records for {name} there. Its "
                "clients can see them.",
            )
        raise InputError([Problem("", what, hint)])


def _find_strays(
    snapshot: StoreSnapshot, operations: Sequence[Operation], settings: Settings
) -> Iterator[tuple[int, Add | Replace, WireName]]:
    """Yield (index in *operations*, edit, private apex) for each edit that adds records under a
    private zone that does not exist."""
    visibility = find_visibility(snapshot, settings)
    if not visibility.private:
        return
    created: set[WireName] = set()
    dropped: set[WireName] = set()
    for number, edit in enumerate(operations):
        if new := edit.find_new_zone():
            created.add(new.apex)
        zone = edit.find_edited_zone(snapshot, dropped)
        if not isinstance(edit, Add | Replace) or not edit.rdatas:
            continue
        if isinstance(edit, Replace) and edit.apex is not None:
            continue  # UNDO brings back what was there.
        apex = visibility.closest_reserved(edit.owner)
        if apex is None or (edit.owner, edit.rrtype) == (apex, DS):
            continue  # A DS record belongs to the zone above (RFC 4034 section 5).
        has_zone = apex in created or (apex not in dropped and snapshot.zone(apex) is not None)
        target = edit.zone or (zone and zone[0])
        if not has_zone and (target is None or len(target) < len(apex)):
            yield number, edit, apex


def _is_created_anyway(snapshot: StoreSnapshot, owner: WireName, apex: WireName) -> bool:
    """Return whether adding a record at *owner* would automatically create the zone at *apex* in
    any case (see `compose.suggest_zones`)."""
    try:
        return snapshot.enclosing_zone(owner) is None and candidate_apex(owner) == apex
    except InputError:
        return False


def _needs_delegation(snapshot: StoreSnapshot, apex: WireName) -> bool:
    """Return whether a zone at *apex* would lie in a signed zone that does not delegate it; apply
    refuses to create it then (`foreign_zones.check_new_zone`)."""
    above = None if apex == ROOT else snapshot.enclosing_zone(parent(apex))
    if above is None or not is_signed(snapshot.node(above[1].zone_id, above[0])):
        return False
    between = takewhile(lambda name: name != above[0], ancestors(apex))
    return not any(NS in (snapshot.node(above[1].zone_id, name) or {}) for name in between)


def _new_zone(change: PendingChange, apex: WireName) -> Import:
    """Return the operation that creates the zone at *apex*, with the name servers that *change*
    gives it, or else with those for new zones."""
    edits = (each for each in change.edits.operations if isinstance(each, Add | Replace))
    given = [name for e in edits if (e.owner, e.rrtype) == (apex, NS) for name in e.rdatas]
    chosen = choose_name_servers(
        change.snapshot, apex, change.settings, change.host, given, may_ask=False
    )
    template = zone_template(apex, chosen)
    servers = RRset(NS, template.ns.ttl_s, tuple(sorted(set(given)))) if given else template.ns
    source = SourceKey("", change.actor.interface, apex)
    return Import(source, "new", ((apex, without_serial(template.soa)), (apex, servers)), (), b"")
