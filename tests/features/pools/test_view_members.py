"""The members of a pool that are for a view are records of that view, and of nobody else."""

from collections import Counter
from contextlib import closing
from types import SimpleNamespace

import dns.message
import pytest
from twisted.internet.task import Clock

from dns_node.config.views_section import ViewSection
from dns_node.dns.answer.client import Client
from dns_node.dns.zone.pool import Pool, PoolMember, compose_pool
from dns_node.dns.zone.pool_checks import PoolCheck
from dns_node.features.pools.addresses import addresses_at, find_unproven_addresses, put_pool
from dns_node.features.pools.health_checks import PoolMonitor
from dns_node.features.pools.stored import StoredPool, find_pool
from dns_node.features.pools.votes import Verdict, find_dead_families, find_wanted
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import A
from tests.cluster.operations.commands import add
from tests.dns.answer.test_views import Place
from tests.service.background import run_tasks
from tests.service.overlay_node import APEX, ZONE, OverlayNode

MAIL = f"mail.{ZONE}"
OWNER = parse_name(MAIL)
PUBLIC, BACKUP, OFFICE, SECOND = "192.0.2.25", "192.0.2.26", "10.0.0.25", "10.0.0.26"


@pytest.fixture(params=["off", "on"])
def node(tmp_path, monkeypatch, request):
    with closing(OverlayNode(tmp_path, monkeypatch)) as made:
        made.do(f"ADD: {ZONE} MX 10 {MAIL}.")
        made.say(f"DNSSEC {ZONE} {request.param}")
        made.is_signed = request.param == "on"
        yield made


def addresses(node):
    """Return what the base zone, the office and the lab have at the name of the pool."""
    return [addresses_at(node.seen(name).get(OWNER, {})) for name in ("", "office", "lab")]


def run_task(node):
    """Let a leader that is alone publish what is due."""
    log = SimpleNamespace(voters=lambda: ["0"], is_leading=lambda: True)
    monitor = PoolMonitor(
        Clock(),
        node,
        SimpleNamespace(log=log, serve_questions=lambda *_: SimpleNamespace(ask=None)),
        node.pools,
    )
    run_tasks(node, monitor)


def test_the_records_follow_the_place_of_a_member(node):
    node.do(f"POOL {MAIL} {PUBLIC} {OFFICE} place=office")
    assert addresses(node) == [(PUBLIC,), (OFFICE,), (PUBLIC,)]
    node.do(f"POOL {MAIL} {OFFICE} place=lab")
    assert addresses(node) == [(PUBLIC,), (PUBLIC,), (OFFICE,)]
    node.do(f"POOL {MAIL} pause {OFFICE}")
    assert addresses(node) == [(PUBLIC,)] * 3
    node.do(f"POOL {MAIL} resume {OFFICE}", f"POOL {MAIL} remove {PUBLIC}")
    assert addresses(node) == [(), (), (OFFICE,)]
    node.do(f"POOL {MAIL} remove")
    assert addresses(node) == [(), (), (OFFICE,)]


def test_a_view_keeps_records_of_its_own_at_the_name(node):
    node.do(f"ADD: {MAIL} A {SECOND} view=office", f"POOL {MAIL} {PUBLIC} {OFFICE} place=office")
    run_task(node)
    assert addresses(node) == [(PUBLIC,), (SECOND,), (PUBLIC,)]
    node.do(f"REMOVE: {MAIL} A view=office")
    run_task(node)
    assert addresses(node) == [(PUBLIC,), (OFFICE,), (PUBLIC,)]


def test_an_address_beside_the_members_for_a_view_is_refused(node):
    node.do(f"POOL {MAIL} {PUBLIC} {OFFICE} place=office")
    assert node.say(f"ADD: {MAIL} A {SECOND} view=office").exit_status == 1
    node.do(f"REPLACE: {MAIL} A {SECOND} view=office", f"ADD: {MAIL} A {SECOND} view=lab")
    run_task(node)
    assert addresses(node) == [(PUBLIC,), (SECOND,), (SECOND,)]


@pytest.mark.parametrize("is_paused", [False, True])
def test_the_leader_moves_members_that_an_earlier_release_put_into_the_base_zone(node, is_paused):
    pool = Pool((PoolMember(PUBLIC), PoolMember(OFFICE, view="office")), paused=is_paused)
    node.make(put_pool(APEX, OWNER, pool), add(f"{MAIL} A {PUBLIC}"), add(f"{MAIL} A {OFFICE}"))
    run_task(node)
    assert addresses(node) == [(PUBLIC,), (OFFICE,), (PUBLIC,)]


def test_a_private_zone_at_its_name_does_not_stop_a_public_pool(node):
    node.do(f"POOL {MAIL} {PUBLIC}")
    node.say(f"DNSSEC {ZONE} off force")
    views = f'[{{"name": "lab", "networks": ["10.9.0.0/16"], "zones": ["{MAIL}"]}}]'
    node.do(f"SETTINGS views {views} force")
    node.load(MAIL, {OWNER: node.nodes(ZONE)[APEX]}, "new")
    with node.store.snapshot() as snapshot:
        assert not find_pool(snapshot, OWNER).obstacle


def test_the_members_for_a_view_are_drawn_by_weight(node, tmp_path):
    node.do(f"POOL {MAIL} {PUBLIC} {OFFICE} place=office weight=3 {SECOND} place=office")
    place, counts = Place(node, tmp_path), Counter()
    place.use((ViewSection("office", ("10.0.0.0/8",)),))
    for number in range(200):
        query = dns.message.make_query(MAIL, "A", want_dnssec=True, id=number).to_wire()
        reply = dns.message.from_wire(place.decide(query, Client("10.1.1.1", 4000)).octets)
        assert not place.core or place.was_native
        (record,), *signatures = reply.answer
        assert len(signatures) == node.is_signed
        if signatures and not counts[record.address]:
            signed = tuple(each.to_wire() for each in signatures[0])
            node.check_signatures(OWNER, RRset(A, 30, (record.to_wire(),), signed))
        counts[record.address] += 1
    assert counts.keys() == {OFFICE, SECOND} and 140 < counts[OFFICE] < 160


CHECKED = Pool(
    (PoolMember(PUBLIC), PoolMember(BACKUP, priority=2), PoolMember(OFFICE, view="office")),
    PoolCheck(25),
)


@pytest.mark.parametrize(
    ("down", "wanted", "dead"),
    [
        ((), {PUBLIC, OFFICE}, []),
        ((OFFICE,), {PUBLIC}, []),
        ((PUBLIC,), {BACKUP, OFFICE}, []),
        ((PUBLIC, BACKUP), {PUBLIC, BACKUP, OFFICE}, ["IPv4"]),
    ],
)
def test_public_members_fail_over_as_if_those_for_views_were_not_there(down, wanted, dead):
    stored = StoredPool(APEX, OWNER, CHECKED, compose_pool(CHECKED), {}, "")
    verdicts = {m.address: Verdict(m.address not in down, "", 0) for m in CHECKED.members}
    assert set(find_wanted(stored, verdicts)) == wanted
    assert list(find_dead_families(CHECKED, verdicts)) == dead


def test_a_member_for_a_view_does_not_make_up_for_the_last_public_one():
    health = {PUBLIC: True, BACKUP: False, OFFICE: True}
    after = Pool(CHECKED.members[1:], CHECKED.check)
    assert find_unproven_addresses(CHECKED, health, after, health, (PUBLIC, OFFICE)) == [BACKUP]
