"""Finds what is wrong with a managed delegation, and what a new delegation would do."""

from collections.abc import Iterator, Mapping
from itertools import islice

from dns_node.config.schema import Settings
from dns_node.diagnostics.errors import Problem
from dns_node.features.delegations.moving import MOVED_MAX, is_address_of, search_below
from dns_node.features.delegations.plans import find_glue, open_child
from dns_node.features.dnssec.hosted_parent import Cut, compute_due_ds, find_cut, find_obstacle
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import is_subdomain, name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, NS, A


def count_hidden(snapshot: LmdbSnapshot, cut: Cut) -> int:
    """Return the number of the parent's RRsets that a zone at *cut* hides, apart from glue. The
    count stops just above `MOVED_MAX`."""
    own = (snapshot.node(cut.header.zone_id, cut.above) or {}).get(NS)
    servers = {*cut.servers, *(own.rdatas if own else ())} if cut.servers else set()
    hidden = (at for at, _ in search_below(snapshot, cut) if not is_address_of(at, servers))
    return sum(1 for _ in islice(hidden, MOVED_MAX + 1))


def find_fault(
    snapshot: LmdbSnapshot, above: WireName, apex: WireName, settings: Settings,
    keys: Mapping[str, bytes],
) -> Problem | None:  # fmt: skip
    """Return what is wrong with the managed delegation of *apex* from the zone *above*, or None.
    Each hint is a console command."""
    name, parent_name, cut = name_text(apex), name_text(above), find_cut(snapshot, apex)
    repair = f"DELEGATE {name} updates the delegation."
    release = f"DELEGATE {name} manual leaves the delegation to you."
    if cut is None or snapshot.zone(above) is None:
        return None
    if cut.above != above:
        return Problem("", f"the parent zone of {name} is now {name_text(cut.above)}", repair)
    if snapshot.zone(apex) is None:
        what = f"{parent_name} still delegates {name}, which was deleted here."
        hint = f"REMOVE: zone={parent_name} {name} ANY removes the delegation; {release}"
        return Problem("", what, hint) if cut.servers else None
    if obstacle := find_obstacle(snapshot, cut, settings, keys):
        what = f"the DS records of {name} no longer follow its keys. {obstacle.what}"
        return Problem("", what, release)
    if not cut.servers:
        return Problem("", f"{parent_name} no longer delegates {name}", f"{repair} {release}")
    due = compute_due_ds(snapshot, cut, keys)
    if due.stray and due.stray == due.records:
        what = (
            f"no DS record in {parent_name} fits a key of {name}, so validating resolvers reject "
            "its answers."
        )
        return Problem("", what, f"REMOVE: zone={parent_name} {name} DS removes them.")
    child = open_child(snapshot, apex, (), keys)
    own = child.node(apex).get(NS)
    glue = {at: rrset.rdatas for at, rrset in find_glue(child, apex, cut.servers).items()}
    if own is None or own.rdatas != cut.servers or glue != dict(_search_glue(snapshot, cut)):
        what = f"{parent_name} has other name servers or addresses for {name} than the zone itself."
        return Problem("", what, repair)
    return None


def _search_glue(
    snapshot: LmdbSnapshot, cut: Cut
) -> Iterator[tuple[tuple[WireName, int], tuple[bytes, ...]]]:
    """Yield (owner and type, data) for each glue RRset of the delegation *cut*."""
    for server in cut.servers:
        node = snapshot.node(cut.header.zone_id, server) if is_subdomain(server, cut.apex) else None
        yield from (((server, t), node[t].rdatas) for t in (A, AAAA) if node and t in node)


def offer_delegation(
    snapshot: LmdbSnapshot, apex: WireName, settings: Settings, keys: Mapping[str, bytes]
) -> Iterator[str]:
    """Yield a line that offers DELEGATE if the zone at *apex* lacks a delegation, or hides records
    of the zone above it."""
    cut = find_cut(snapshot, apex)
    if cut is None or cut.is_managed or find_obstacle(snapshot, cut, settings, keys):
        return
    hidden = count_hidden(snapshot, cut)
    if hidden or not cut.servers:
        more = ", and move the records that it hides there" if hidden else ""
        name, above = name_text(apex), name_text(cut.above)
        yield f"To delegate this zone from {above}{more}, write: DELEGATE {name}"
