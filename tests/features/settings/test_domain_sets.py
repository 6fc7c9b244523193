"""Domain sets, and long lists of routes."""

import json
from contextlib import closing

import pytest

from dns_node.config.route_names import ROUTES, set_key
from dns_node.features.settings.domain_sets import DOMAINS_MAX, list_set
from dns_node.interfaces.console.layout import Terminal
from dns_node.store.domain_sets import SetIndexer
from dns_node.wire.names import parse_name
from tests.features.settings.test_collections import do, revision, stored
from tests.interfaces.fake_node import FakeNode, ask, session_at

DOMAINS = [f"d{number}.example" for number in range(1000)]


@pytest.fixture
def node(tmp_path):
    with closing(FakeNode(tmp_path)) as made:
        do(
            made,
            "ROUTE add @far 192.0.2.1 validation=off",
            f"ROUTE include @far {','.join(DOMAINS)}",
        )
        yield made


def members(node, name="@far"):
    with node.store.snapshot() as snapshot:
        return set(list_set(snapshot, name))


def test_the_output_of_settings_copies_the_sets(node, tmp_path_factory):
    do(node, "ROUTE include @far one.example two.example", "ROUTE include @near force.")
    with closing(FakeNode(tmp_path_factory.mktemp("copy"))) as copy:
        do(copy, *ask(session_at(node), "SETTINGS").lines)
        assert members(copy) == {*DOMAINS, "one.example", "two.example"}
        assert members(copy, "@near") == {"force"}


def test_settings_names_a_set_on_a_terminal_without_its_domains(node):
    lines = ask(session_at(node, terminal=Terminal(80, False)), "SETTINGS").lines
    assert any(line.startswith("#") and "@far" in line for line in lines)
    assert DOMAINS[0] not in str(lines)


def test_a_domain_in_a_set_is_edited_like_a_route(node):
    assert "192.0.2.1" in do(node, "ROUTE show D1.example.")
    do(node, "ROUTE remove d1.example", "ROUTE set d2.example 192.0.2.2")
    do(node, "ROUTE rename d3.example new.example")
    assert set(DOMAINS) - members(node) == {"d1.example", "d2.example", "d3.example"}
    assert stored(node, ROUTES)[1:] == [
        {"suffix": "d2.example", "servers": ["192.0.2.2"], "validation": False},
        {"suffix": "new.example", "servers": ["192.0.2.1"], "validation": False},
    ]
    do(node, "ROUTE remove d2.example")
    assert ask(session_at(node), "ROUTE show d2.example").exit_status != 0


def test_undo_keeps_later_changes_of_other_domains(node):
    first = revision(node)
    later = {f"later{number}.example" for number in range(20)}
    do(node, f"ROUTE include @far {' '.join(later)}", "ROUTE include @near d1.example")
    assert ask(session_at(node), f"UNDO {first}").exit_status != 0
    do(node, f"UNDO {revision(node)}", f"UNDO {first}")
    assert members(node) == later and not members(node, "@near")


def test_a_set_is_deleted_with_its_last_route(node):
    do(node, "ROUTE remove @far")
    assert not members(node)
    do(
        node,
        f"UNDO {revision(node)}",
        "VIEW add lan 10.0.0.0/8",
        "ROUTE add a.example ::1 view=lan",
    )
    assert ask(session_at(node), "ROUTE remove d1.example view=lan").exit_status != 0
    do(node, "ROUTE remove @far")
    assert members(node) == set(DOMAINS)
    do(node, "VIEW remove lan")
    assert "@far" in do(node, "ROUTE list")
    do(node, "ROUTE remove @far")
    assert not members(node)


def test_refusals_change_nothing(node):
    before = revision(node)
    for line in (
        "ROUTE add d1.example 192.0.2.9",
        "ROUTE add a.example",
        "ROUTE add a.example 192.0.2.9 kind=recursive",
        "ROUTE add @short-names kind=recursive",
        "ROUTE include @short-names a.example",
        "ROUTE include @far a.example *.example",
        "ROUTE include @far .",
        "ROUTE rename @far @near",
        "ROUTE include @far " + ",".join(map(str, range(DOMAINS_MAX + 1))),
    ):
        assert ask(session_at(node), line).exit_status != 0, line[:80]
    assert revision(node) == before


def test_repeating_an_edit_succeeds_and_changes_nothing(node):
    before = revision(node)
    do(node, "ROUTE include @far d1.example")
    assert "www.d1.example" in do(node, "ROUTE exclude @far www.d1.example")
    assert revision(node) == before


def test_the_index_follows_edits(node):
    indexer = SetIndexer()
    for line in ("include @near d1.example Bücher.example.", "exclude @far d1.example d2.example"):
        do(node, f"ROUTE {line}")
        fresh = SetIndexer()
        with node.store.snapshot() as snapshot:
            indexer.update(snapshot.setting)
            fresh.update(snapshot.setting)
        assert indexer.index.version == fresh.index.version
    expected = dict.fromkeys(DOMAINS, set_key("@far")) | {"d2.example": None, "example": None}
    expected |= dict.fromkeys(("d1.example", "xn--bcher-kva.example"), set_key("@near"))
    assert {each: indexer.index.set_of(parse_name(each)) for each in expected} == expected


def test_the_history_has_only_the_changed_route_of_a_long_list(node):
    routes = [{"suffix": each, "servers": ["192.0.2.1"]} for each in DOMAINS]
    do(node, f"SETTINGS {ROUTES} {json.dumps(routes)}")
    assert "ROUTE include" in do(node, "ROUTE add a.example kind=recursive")
    added = revision(node)
    with node.store.snapshot() as snapshot:
        assert "d1.example" not in str(snapshot.history(added))
    do(node, "ROUTE remove d0.example", f"UNDO {added}")
    assert stored(node, ROUTES) == routes[1:]
