"""A change that leaves records or names without an answer is refused, or its reply names them."""

import asyncio
import json

import dns.update
import pytest

from dns_node.cluster.operations.records import Add
from dns_node.features.transfers.forwarded_updates import update
from dns_node.service.access.rules import known_rules
from dns_node.service.reports.consequences import (
    Hiding,
    Obstacle,
    RecordsUnanswered,
    RouteShadowed,
    WildcardHidden,
)
from dns_node.service.requests.request import Actor, Edits, Undo
from dns_node.wire.messages import parse
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrtypes import NS, TXT, A
from tests.interfaces.fake_node import ME, FakeNode, ask, session_at
from tests.service.test_domain_guard import zone_with

ADDRESS = bytes((192, 0, 2, 1))
ROUTER = ["192.0.2.53"]
VIEWS = [
    {"name": "office", "networks": ["10.0.0.0/8"], "zones": ["int.own.example"]},
    {"name": "lab", "networks": ["192.168.0.0/16"]},
]


class Site(FakeNode):
    """A node with the zone own.example and two views."""

    def __init__(self, folder):
        super().__init__(folder, views=VIEWS)
        self._console = session_at(self)
        self.make(zone_with("own.example."))

    def make(self, *operations, actor=ME):
        """Return what a change hides."""
        return self.hiding_of(Edits(operations), actor)

    def hiding_of(self, request, actor=ME):
        answer = asyncio.run(self.store.change(actor, request))
        return [each for each in answer.consequences if isinstance(each, Hiding)]

    def do(self, *lines):
        """Return the warnings about hiding that the console shows for the last of *lines*."""
        for line in lines:
            reply = ask(self._console, line)
            assert reply.exit_status == 0, reply
        return [line for line in reply.lines if line.startswith("warning") and "hides" in line]

    def refuses(self, line):
        before = self.store.shared_snapshot().revision()
        is_refused = ask(self._console, line).exit_status == 1
        return is_refused and self.store.shared_snapshot().revision() == before

    def apexes(self):
        with self.store.snapshot() as snapshot:
            return {name_text(apex) for apex, _ in snapshot.zones()}


@pytest.fixture
def site(tmp_path):
    made = Site(tmp_path)
    yield made
    made.close()


def name(labels):
    return parse_name(f"{labels}.own.example.")


OWN = parse_name("own.example.")
DELEGATE = "ADD: sub.own.example NS ns.sub.own.example."


def route(suffix):
    return "SETTINGS recursion.routes " + json.dumps([{"suffix": suffix, "servers": ROUTER}])


@pytest.mark.parametrize("view", ["", " view=office"])
@pytest.mark.parametrize(
    ("record", "is_hidden"),
    [
        ("www.sub.own.example A 192.0.2.1", True),
        ("sub.own.example TXT x", True),
        ("ns.sub.own.example TXT x", True),
        ("ns.sub.own.example A 192.0.2.1", False),
        ("xsub.own.example A 192.0.2.1", False),
    ],
)
@pytest.mark.parametrize("is_first", [False, True])
def test_a_delegation_hides_all_but_glue(site, record, is_hidden, view, is_first):
    first, second = [f"ADD: {record}{view}", DELEGATE][:: 1 if is_first else -1]
    site.do(first)
    assert site.refuses(f"{second} dry-run") == is_hidden
    assert not is_hidden or site.refuses(second)
    assert len(site.do(second + " force" * is_hidden)) == is_hidden


def test_a_dname_and_the_records_below_it_are_refused_in_either_order(site):
    site.do("ADD: www.a.own.example A 192.0.2.1", "ADD: b.own.example DNAME example.net.")
    assert site.refuses("ADD: a.own.example DNAME example.net.")
    assert site.refuses("ADD: www.b.own.example A 192.0.2.1")


def test_a_record_for_a_name_of_a_child_zone_is_refused_in_the_parent(site):
    site.make(zone_with("sub.own.example."))
    assert site.refuses("ADD: zone=own.example www.sub.own.example A 192.0.2.1")


def test_undo_brings_hidden_records_back_without_force(site):
    site.do(DELEGATE, "ADD: www.sub.own.example A 192.0.2.1 force")
    assert site.do("REMOVE: www.sub.own.example A", "UNDO")


def test_a_delegation_in_a_view_hides_records_of_the_base_zone(site):
    (warning,) = site.do("ADD: www.sub.own.example A 192.0.2.1", f"{DELEGATE} view=lab force")
    assert "lab" in warning and "www.sub.own.example" in warning


def test_a_record_below_a_child_zone_is_not_answered_unless_that_has_it_too(site):
    site.make(zone_with("sub.own.example.", ("same.sub.own.example.", A, [ADDRESS])))
    lost, same = (Add(name(f"{x}.sub"), A, 60, (ADDRESS,), zone=OWN) for x in ("www", "same"))
    assert site.make(lost, same) == [
        RecordsUnanswered(OWN, Obstacle.ZONE, name("sub"), "", 1, (name("www.sub"), A))
    ]


def test_the_delegation_of_a_child_zone_and_its_glue_are_answered(site):
    site.make(zone_with("sub.own.example."))
    glue = Add(name("ns.sub"), A, 60, (ADDRESS,), zone=OWN)
    assert site.make(Add(name("sub"), NS, 60, (name("ns.sub"),), zone=OWN), glue) == []


def test_a_private_child_zone_is_no_obstacle_for_public_records(site):
    site.make(zone_with("int.own.example."))
    assert site.make(Add(name("www.int"), A, 60, (ADDRESS,), zone=OWN)) == []


def test_a_whole_zone_is_checked_against_its_children_and_delegations(site):
    site.make(zone_with("a.other.example."))
    found = site.make(
        zone_with(
            "other.example.",
            ("www.a.other.example.", A, [ADDRESS]),
            ("b.other.example.", NS, [parse_name("ns.c.other.example.")]),
            ("www.b.other.example.", A, [ADDRESS]),
            ("c.other.example.", NS, [name("ns")]),
            ("ns.c.other.example.", A, [ADDRESS]),
        )
    )
    assert [(each.obstacle, each.records) for each in found] == [
        (Obstacle.ZONE, 1),
        (Obstacle.DELEGATION, 1),
    ]


def test_a_zone_that_comes_back_hides_the_records_above_it_also_in_views(site):
    site.make(zone_with("sub.own.example."))
    site.do("DROP sub.own.example")
    dropped = site.store.shared_snapshot().revision()
    site.do("ADD: a.sub.own.example A 192.0.2.1", "ADD: b.sub.own.example A 192.0.2.1 view=lab")
    assert [each.view_name for each in site.hiding_of(Undo(dropped))] == ["", "lab"]


def test_a_new_name_without_an_address_hides_the_wildcard(site):
    site.do("ADD: *.own.example A 192.0.2.1")
    challenge = Add(name("_acme-challenge.shop"), TXT, 60, (b"\1x",))
    assert site.make(challenge) == [WildcardHidden(name("shop"), name("*"))]
    assert not site.do("ADD: shop.own.example TXT x"), "it was told before"
    assert not site.do("ADD: _dmarc.own.example TXT x")
    assert not site.do("ADD: www.own.example A 192.0.2.2")


def test_a_ptr_record_leaves_the_other_addresses_to_their_route(site):
    assert not site.do(route("1.168.192.in-addr.arpa"), "ADD: 9.1.168.192.in-addr.arpa PTR a.lan.")
    site.do("ADD: 9.2.168.192.in-addr.arpa PTR a.lan.")
    assert site.apexes() >= {"9.1.168.192.in-addr.arpa.", "2.168.192.in-addr.arpa."}
    assert site.do("ADD: 8.1.168.192.in-addr.arpa PTR a.lan. force")


def test_a_zone_and_a_route_for_the_same_name_conflict_in_either_order(site):
    assert site.refuses(route("own.example"))
    assert site.do("ROUTE add own.example 192.0.2.53 force")
    site.do("ROUTE add int.own.example 192.0.2.53", route("corp.example"))
    assert site.refuses("ADD: www.corp.example A 192.0.2.1")
    apex = parse_name("corp.example.")
    assert site.make(zone_with("corp.example.")) == [RouteShadowed(apex, apex)]


def test_a_new_route_says_which_records_it_hides(site):
    site.do("ADD: dc.ad.own.example A 192.0.2.1")
    assert not site.do(route("other.own.example"))
    assert site.do(route("ad.own.example"))


def test_a_domain_in_a_set_gets_the_warnings_of_a_route(site):
    site.do("ADD: dc.ad.own.example A 192.0.2.1")
    site.do("ROUTE include @far ad.own.example")
    assert site.do(route("@far"))
    assert not site.do("ROUTE include @far corp.example other.own.example")
    assert not site.do("ADD: www2.own.example A 192.0.2.1")
    assert site.do("ADD: www.other.own.example A 192.0.2.1")
    assert site.do("ROUTE include @far www2.own.example")
    apex = parse_name("corp.example.")
    assert site.make(zone_with("corp.example.")) == [RouteShadowed(apex, apex)]


def test_a_route_counts_from_the_next_change_of_records(site):
    assert not site.do("ADD: www2.own.example A 192.0.2.1")
    assert not site.do(route("ad.own.example"))
    assert site.do("ADD: dc.ad.own.example A 192.0.2.1")


def test_a_dry_run_gives_the_same_warning(site):
    site.do("ADD: www.sub.own.example A 192.0.2.1")
    assert site.do(f"{DELEGATE} dry-run force") == site.do(f"{DELEGATE} force") != []


def test_an_actor_that_may_not_read_the_zone_learns_no_names(site):
    site.do("ADD: secret.sub.own.example A 192.0.2.1")
    actor = Actor("http", "ben", known_rules(("allow update on own.example",)))
    (found,) = site.make(Add(name("sub"), NS, 60, (name("ns"),)), actor=actor)
    assert (found.records, found.example) == (1, None)


def test_a_dynamic_update_gets_the_warning_and_the_log_has_it(site, caplog):
    site.do(DELEGATE)
    message = dns.update.UpdateMessage("own.example.")
    message.add("www.sub", 60, "A", "192.0.2.1")
    octets = message.to_wire()
    outcome = asyncio.run(update(site.store, Actor("dns"), octets, parse(octets), "node"))
    assert outcome.rcode == 0 and "www.sub.own.example" in outcome.reason
    assert outcome.reason in caplog.messages[-1]
