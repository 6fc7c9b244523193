"""The zones of a recent revision can be read from a later snapshot, in any order."""

from contextlib import ExitStack
from random import Random

import pytest

from dns_node.dns.zone.overlay import OverlayReader
from dns_node.features.zone_checks.references import Part, index_of
from dns_node.store.recent_history import RecentHistory
from dns_node.wire.names import parse_name
from tests.interfaces.fake_node import ask, session_at
from tests.interfaces.test_piped_replies import SETUP, open_node, random_change

ZONE = "z.test"
APEX = parse_name(ZONE)
NAMES = [parse_name(each + ZONE) for each in ("", "a.", "b.", "a.b.", "*.", "sub.", "c.")]


@pytest.fixture
def node(tmp_path):
    with open_node(tmp_path) as node:
        yield node


def lookups(snapshot):
    if (header := snapshot.zone(APEX)) is None:
        return None
    found = [header.zone_id, header.cuts, header.dnames, header.wildcards]
    for seen in (snapshot, OverlayReader(snapshot, "kids")):
        zone_id = seen.enclosing_zone(NAMES[1])[1].zone_id
        found += list(seen.walk(zone_id))[1:]  # The apex has the latest serial.
        found += [(seen.successor(zone_id, n), seen.predecessor(zone_id, n)) for n in NAMES]
    return found


def visits(node, rng, lines):
    """Run *lines*. Meanwhile yield the cache, and a reconstructed and a real earlier snapshot."""
    session, recent, kept = session_at(node), RecentHistory(), []
    with ExitStack() as stack:
        for line in lines:
            ask(session, line)
            kept.append(stack.enter_context(node.store.snapshot()))
            real = rng.choice(kept[-15:])
            yield recent, recent.snapshot_at(kept[-1], real.revision()), real


def test_lookups_are_those_of_the_revision_even_if_the_zone_is_replaced_or_dropped(node):
    rng, lines = Random(1), SETUP.splitlines()[:1]
    for line in (f"ADD: c.{ZONE} TXT text", f"DROP {ZONE} force", f"DNSSEC {ZONE} on"):
        lines += [line, *(random_change(rng, ZONE) for _ in range(30))]
    for _, past, real in visits(node, rng, lines):
        assert lookups(past) == lookups(real)


def test_a_revision_that_cannot_be_reconstructed_gives_a_later_one(node):
    session = session_at(node)
    for line in (f"ADD: c.{ZONE} TXT text", f"DROP {ZONE} force", "UNDO"):
        ask(session, line)
    dropped = node.machine.revision() - 1
    past = node.store.snapshot_at(dropped - 1)
    assert (past.revision(), past.zone(APEX)) == (dropped, None)


def test_an_index_of_references_that_follows_the_history_equals_a_new_one(node):
    rng, session = Random(2), session_at(node)
    additions = [f"ADD: h{n:02}.{ZONE} MX 1 a.{ZONE}." for n in range(50)]
    for line in ("BEGIN", *additions, "COMMIT"):
        ask(session, line)
    part = Part(APEX, node.store.shared_snapshot().zone(APEX).zone_id, 20)
    lines = [*(each.replace("ADD", "REMOVE") for each in additions[:35]), *additions[::2]]
    for recent, past, real in visits(node, rng, lines):
        followed, new = index_of(part, past, recent), index_of(part, real, None)
        found = list(followed.find(NAMES[1], is_text=False))
        assert 0 < len(found) < part.names_max and found == list(new.find(NAMES[1], is_text=False))
