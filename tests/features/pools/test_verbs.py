"""POOL and POOLS.  The node of these tests runs no checks."""

from dataclasses import replace
from ipaddress import ip_network

import pytest

from dns_node.dns.zone.pool import PoolMember
from dns_node.dns.zone.pool_checks import PoolCheck
from dns_node.features.pools.stored import PoolIndex, find_pool
from dns_node.features.pools.votes import Verdict, key_of
from dns_node.interfaces.console.completion import complete
from dns_node.wire.names import parse_name
from tests.dns.answer.geo_files import PLACES, geo_in
from tests.interfaces.fake_node import VERBS, ask, made

WWW = "www.example.com"
ONE, TWO, SIX = "192.0.2.1", "192.0.2.2", "2001:db8::1"


def line_of(words):
    """Return the line with *words* about the pool at WWW; only ``set`` stands before the name."""
    verb, _, rest = words.partition(" ")
    return f"POOL set {WWW} {rest}" if verb == "set" else f"POOL {WWW} {words}"


@pytest.fixture
def pool(console, node):
    """Returns the pool after some words about it; there is one with two members."""

    def after(words):
        reply = ask(console, line_of(words))
        assert reply.exit_status == 0, reply
        with node.store.snapshot() as snapshot:
            return find_pool(snapshot, parse_name(WWW))

    made(console)
    after(f'{ONE} weight=3 {TWO} place=52.5,-13 check=http://{WWW}/?a=b text="all \\"well\\""')
    return after


def test_what_a_line_does_not_mention_stays(pool):
    found = pool(f"set 2001:DB8::1 priority=2 {ONE} priority=0 interval=2 status=200,301").pool
    assert found.members == (
        PoolMember(ONE, 3, 0), PoolMember(TWO, location=(52.5, -13)), PoolMember(SIX, priority=2),
    )  # fmt: skip
    assert found.check == PoolCheck(0, f"http://{WWW}/?a=b", (200, 301), 'all "well"', 2)
    assert pool("check=tcp:22").pool.check == PoolCheck(22, interval_s=2)
    assert pool(f"{ONE} {SIX} check=none ttl=5").pool.members[0] == PoolMember(ONE, 3, 0)
    assert pool("").answered == (ONE, SIX)


def test_add_only_creates_and_set_only_changes(pool, console):
    for line, status in (
        (f"add {WWW} {SIX}", 1), (f"new {WWW} {SIX}", 1), (f"set new.example.com {SIX}", 1),
        (f"add new.example.com {SIX}", 0), ("show new.example.com", 0),
        ("delete new.example.com", 0), ("show new.example.com", 1),
        (f"set {WWW} {SIX} --ttl 7 priority=2", 0), (f"remove {WWW} {TWO}", 0),
    ):  # fmt: skip
        assert ask(console, f"POOL {line}").exit_status == status, line
    found = pool("").pool
    assert (found.members, found.ttl) == ((PoolMember(ONE, 3), PoolMember(SIX, priority=2)), 7)


def test_giving_one_member_another_weight_keeps_the_others(pool):
    assert [each.weight for each in pool(f"{TWO} weight=2").pool.members] == [3, 2]
    assert [each.weight for each in pool(f"{ONE} weight=none").pool.members] == [0, 2]


def test_the_last_member_that_is_up_is_paused_only_by_force(pool, console, node):
    stored, name = pool(f"set {ONE}"), f"{WWW}."
    ask(console, f"REMOVE {WWW} A {ONE} force")
    for address, is_up in ((ONE, False), (TWO, True)):
        node.pools.verdicts[key_of(name, stored.pool, address)] = Verdict(is_up, "", 0)
    assert ask(console, f"POOL {WWW} pause {TWO}").exit_status == 1
    assert pool("").answered == (TWO,)
    assert pool(f"pause {TWO} force").answered == (ONE,)


def evaluate(node, stored, health):
    node.pools.verdicts = {
        key_of(stored.name, stored.pool, address): Verdict(is_up, "", 0)
        for address, is_up in health.items()
    }


@pytest.mark.parametrize("first", ["", "check=tcp:22", "status=200", "pause", "set 192.0.2.3"])
@pytest.mark.parametrize(
    "last", [f"pause {TWO}", f"remove {TWO}", "192.0.2.4", f"{ONE} check=tcp:23"]
)
@pytest.mark.parametrize("has_verdicts", [True, False])
def test_the_last_member_that_is_up_is_not_exchanged_for_one_without_a_verdict(
    pool, console, node, first, last, has_verdicts
):
    ask(console, f"REMOVE {WWW} A {ONE} force")
    evaluate(node, pool(""), {ONE: False, TWO: True} if has_verdicts else {})
    pool(first)
    assert ask(console, f"POOL {WWW} {last}").exit_status == 1
    assert pool("").answered == (TWO,)
    assert TWO not in pool(f"{last} force").answered


def test_a_member_that_is_down_but_still_answered_does_not_count_as_up(pool, console, node):
    evaluate(node, pool(f"set {SIX}"), {ONE: False, TWO: True, SIX: False})
    for words in (f"pause {TWO}", f"remove {ONE} {TWO}", f"{ONE} check=tcp:22"):
        assert ask(console, line_of(words)).exit_status == 1


def test_no_force_is_needed_if_another_member_is_up_or_none_was(pool, node):
    evaluate(node, pool("set 192.0.2.3 priority=2"), {"192.0.2.3": True})
    assert pool(f"remove {ONE} {TWO}").answered == ("192.0.2.3",)
    evaluate(node, pool(""), {"192.0.2.3": False})
    assert pool("192.0.2.4").answered == ("192.0.2.4",)


def test_members_and_pools_are_paused_and_removed(pool):
    assert pool(f"pause {ONE}").answered == (TWO,)
    assert pool("pause").pool.paused and not pool("resume").pool.paused
    assert pool("remove dry-run") is not None
    assert pool(f"remove {ONE}").pool.member(ONE) is None
    assert pool("remove") is None


@pytest.mark.parametrize(
    "words",
    [
        "set", "weight=1", f"{ONE} {ONE}", f"{ONE} weight=99999", "check=ping", "colour=red",
        "pause ttl=1", f"{ONE} pause", "host.example", 'text="open', "timeout=9", f"remove {SIX}",
        f"remove {ONE} {TWO}", f"{ONE} place=91,0", "check=none interval=1", "dry-run",
        f"set {ONE} weight=0",
    ],
)  # fmt: skip
def test_a_bad_line_changes_nothing(pool, console, words):
    before = pool("")
    assert ask(console, line_of(words)).exit_status == 1
    assert pool("") == before


@pytest.mark.parametrize(
    "line", [f"ADD {WWW} AAAA {SIX}", f"REMOVE {WWW} A {ONE}", f"REPLACE {WWW} A 192.0.2.9"]
)
def test_an_edit_that_the_pool_would_revert_is_refused_unless_it_is_paused(pool, console, line):
    assert ask(console, line).exit_status == 1
    assert pool("").answered == (ONE, TWO)
    assert ask(console, f"ADD {WWW} TXT other").exit_status == 0
    assert pool("pause").answered == (ONE, TWO)
    assert ask(console, line).exit_status == 0


def test_pausing_a_pool_leaves_its_records_alone(pool, console):
    ask(console, f"ADD {WWW} AAAA {SIX} force")
    assert pool("pause").answered == (ONE, TWO, SIX)
    assert pool("resume").answered == (ONE, TWO)


def test_a_repeated_operation_gets_its_first_answer(pool):
    line = f"remove {ONE} operation={'0' * 31}1"
    assert pool(line) == pool(line)


def test_a_member_is_located_by_the_geo_database(pool, node, tmp_path):
    network, (_, _, *location) = next(iter(PLACES.items()))
    address = str(ip_network(network)[1])
    geo_in(tmp_path)
    settings = replace(node.settings, geo_database=str(tmp_path / "city.mmdb"))
    here = replace(node.launch.node, data_dir=str(tmp_path))
    node.launch = replace(node.launch, settings=settings, node=here)
    assert pool(f"set {address} place=auto").pool.member(address).location == tuple(location)


def test_pools_are_listed_and_their_changes_are_in_the_history(pool, console):
    pool(f"pause {TWO}")
    assert [WWW in line for line in ask(console, "POOLS").lines] == [True]
    assert any(f"{TWO} paused" in line for line in ask(console, "HISTORY 1").lines)


def test_tab_offers_pools_orders_and_members(pool, node):
    assert complete(VERBS, node, "POOL show ", "console") == [f"{WWW} "]
    assert complete(VERBS, node, "POOL pa", "console") == ["pause "]
    assert complete(VERBS, node, f"POOL pause {WWW} 1", "console") == [f"{ONE} ", f"{TWO} "]


def test_the_index_follows_pools_that_are_hidden_dropped_and_brought_back(pool, console, node):
    index = PoolIndex()

    def obstacles_after(line):
        assert ask(console, line).exit_status == 0
        with node.store.snapshot() as snapshot:
            if not index.try_fast_update(snapshot):
                index.follow(snapshot)
        return [bool(each.obstacle) for each in index.pools]

    assert obstacles_after("ZONES") == [False]
    assert obstacles_after(f"ADD {WWW} NS ns.example.net force") == [True]
    assert obstacles_after("DROP example.com force") == []
    with node.store.snapshot() as snapshot:
        revision = snapshot.revision()
    assert obstacles_after(f"UNDO {revision}") == [True]


def test_the_times_of_a_check_are_durations(pool):
    check = pool("interval=1m timeout=500ms").pool.check
    assert (check.interval_s, check.timeout_s) == (60, 0.5)
