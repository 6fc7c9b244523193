"""Managed zone files: what a load proposes."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.dns.zone.node_row import compose_node, rows_digest
from dns_node.dns.zone.nodes import PlainNodes
from dns_node.dns.zone.snapshot import SourceHeader, SourceKey, ZoneHeader
from dns_node.features.zone_files import import_plan
from dns_node.features.zone_files.import_plan import difference, plan_import
from dns_node.store.layout import compose_name_key
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset

ORIGIN = parse_name("example.com")
KEY = SourceKey("0", "/zones/example.com.zone", ORIGIN)
OTHER = SourceKey("1", "/other/example.com.zone", ORIGIN)
OWNERS = [parse_name(f"{label}.example.com") for label in ("a", "b", "c")]


def rrsets(rrtype):
    """One RRset of *rrtype* with up to three records."""
    rdatas = st.lists(st.integers(1, 4), min_size=1, unique=True).map(
        lambda numbers: tuple(bytes((10, 0, 0, number)) for number in sorted(numbers))
    )
    return st.builds(RRset, st.just(rrtype), st.sampled_from([60, 300]), rdatas)


contents = st.dictionaries(
    st.sampled_from(OWNERS),
    st.fixed_dictionaries({1: rrsets(1)}) | st.fixed_dictionaries({1: rrsets(1), 99: rrsets(99)}),
).map(PlainNodes)


class FakeView:
    """The zones and sources of a test; zone id 1 is the zone, 2 a source's memory."""

    def __init__(self, zone=None, sources=None):
        self._zone, self._sources = zone, sources or {}

    def zone(self, apex):
        """Return the header of the one zone, if there is one."""
        if self._zone is None or apex != ORIGIN:
            return None
        return ZoneHeader(
            1, 1, 0, "primary", 300, 0, 0, 0, 0, 0, rows_digest(self._zone), ""
        )  # fmt: skip

    def source(self, key):
        """Return what is remembered of *key*."""
        known = self._sources.get(key)
        return None if known is None else SourceHeader(2, rows_digest(known), 1)

    def sources(self):
        """Yield every remembered source."""
        return ((key, self.source(key)) for key in self._sources)

    def node(self, zone_id, owner):
        """Return the records at *owner*."""
        return dict(self.walk(zone_id)).get(owner)

    def walk(self, zone_id):
        """Yield the rows of the zone, or of the one source."""
        rows = self._zone if zone_id == 1 else next(iter(self._sources.values()))
        return iter(sorted(rows.items()))

    def stored_rows(self, zone_id, at_once):
        """Yield the same rows as they are stored."""
        rows = self.walk(zone_id)
        yield [
            (compose_name_key(zone_id, owner), compose_node(owner, node)) for owner, node in rows
        ]


def carried_out(before, removes, adds):
    """Apply a difference as the state machine does."""
    nodes = {owner: dict(node) for owner, node in before.items()}
    for owner, rrset in removes:
        old = nodes[owner][rrset.rrtype]
        left = tuple(rdata for rdata in old.rdatas if rdata not in rrset.rdatas)
        if left:
            nodes[owner][rrset.rrtype] = RRset(rrset.rrtype, old.ttl_s, left)
        else:
            del nodes[owner][rrset.rrtype]
    for owner, rrset in adds:
        node = nodes.setdefault(owner, {})
        old = node.get(rrset.rrtype)
        rdatas = set(rrset.rdatas) | set(old.rdatas if old else ())
        node[rrset.rrtype] = RRset(rrset.rrtype, rrset.ttl_s, tuple(sorted(rdatas)))
    return {owner: node for owner, node in nodes.items() if node}


@given(contents, contents)
def test_the_difference_turns_the_old_file_into_the_new_one(old, new):
    removes, adds, _ = difference(sorted(old.items()), new)
    assert carried_out(old, removes, adds) == new


@given(contents)
def test_an_unchanged_file_proposes_nothing(rows):
    view = FakeView(zone={}, sources={KEY: rows})
    assert plan_import(view, KEY, rows, rows_digest(rows)).operation is None


@given(contents, contents)
def test_a_known_source_proposes_against_its_own_last_import_and_not_the_zone(old, new):
    view = FakeView(zone={}, sources={KEY: old})
    plan = plan_import(view, KEY, new, rows_digest(new))
    if old == new:
        assert plan.operation is None
    else:
        assert plan.operation.mode == "update"
        assert carried_out(old, plan.operation.removes, plan.operation.adds) == new


@given(contents)
def test_a_file_without_a_zone_creates_it(rows):
    plan = plan_import(FakeView(), KEY, rows, rows_digest(rows))
    assert plan.operation.mode == "new" and not plan.problem


@given(contents)
def test_a_new_source_that_equals_a_recorded_one_is_adopted_silently(rows):
    view = FakeView(zone={}, sources={OTHER: rows})
    plan = plan_import(view, KEY, rows, rows_digest(rows))
    assert plan.operation.mode == "adopt" and not plan.problem


@given(contents, contents)
def test_a_new_source_that_differs_proposes_nothing_and_says_how_to_go_on(known, rows):
    view = FakeView(zone=known, sources={OTHER: known})
    plan = plan_import(view, KEY, rows, rows_digest(rows))
    if known == rows:
        assert plan.operation.mode == "adopt"
    else:
        assert plan.operation is None
        assert f"LOAD {KEY.path} merge" in str(plan.problem.hint)
        assert f"LOAD {KEY.path} replace" in str(plan.problem.hint)
        assert "LOAD" not in plan.problem.for_page()


@given(contents, st.sampled_from(["merge", "replace"]))
def test_the_user_s_word_overrides_what_is_there(rows, mode):
    view = FakeView(zone={})
    assert plan_import(view, KEY, rows, rows_digest(rows), mode).operation.mode == mode


SOA_RRSET = RRset(6, 300, (parse_name("ns.q.") + parse_name("h.q.") + b"\0\0\0\1" + bytes(16),))


@pytest.mark.parametrize(
    ("zone", "mode"), [("old", "replace"), ("new", "adopt"), ("others", "update")]
)
def test_a_large_difference_is_staged_if_the_zone_has_no_records_of_others(monkeypatch, zone, mode):
    monkeypatch.setattr(import_plan, "STAGED_NAMES_MIN", 2)
    old, new = ({ORIGIN: {6: SOA_RRSET}, **dict.fromkeys(OWNERS, {1: RRset(1, ttl_s, (bytes(4),))})}
                for ttl_s in (300, 60))  # fmt: skip
    others = {**old, parse_name("d.example.com"): {1: RRset(1, 60, (bytes(4),))}}
    view = FakeView({"old": old, "new": new, "others": others}[zone], {KEY: old})
    plan = plan_import(view, KEY, PlainNodes(new), rows_digest(new), may_stage=True)
    assert plan.operation.mode == mode
    assert plan.is_staged == (mode != "update") and plan.is_tied == (mode == "replace")
