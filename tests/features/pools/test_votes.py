"""From the results of checks to the addresses that are answered."""

from ipaddress import ip_address

import pytest
from msgspec.structs import replace
from twisted.internet.defer import Deferred, succeed
from twisted.internet.task import Clock

from dns_node.dns.zone.pool import Pool, PoolMember, compose_pool
from dns_node.dns.zone.pool_checks import PoolCheck, Result
from dns_node.features.pools.addresses import put_pool
from dns_node.features.pools.alarms import find_alarms
from dns_node.features.pools.check_scheduler import AT_ONCE_MAX, IN_TICK_MAX, TICK_S, CheckScheduler
from dns_node.features.pools.own_ports import settle_owners
from dns_node.features.pools.stored import StoredPool
from dns_node.features.pools.votes import (
    Opinion,
    Report,
    Verdict,
    evaluate_all,
    explain,
    find_wanted,
    key_of,
    note_result,
    target_of,
    verdicts_on,
)
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import AAAA, A

ONE, TWO, SPARE, SIX = "192.0.2.1", "192.0.2.2", "192.0.2.3", "2001:db8::1"
MEMBERS = PoolMember(ONE), PoolMember(TWO), PoolMember(SPARE, priority=2), PoolMember(SIX)
POOL = Pool(MEMBERS, PoolCheck(port=80))
UP, DOWN = Verdict(True, "up", 1), Verdict(False, "refused", 1)
STATES = {"+": "up", "-": "down", "?": "unknown", "x": "unable"}


def stored(*answered, pool=POOL):
    packed = [ip_address(each).packed for each in answered]
    rdatas = {t: tuple(p for p in packed if len(p) == size) for t, size in ((A, 4), (AAAA, 16))}
    node = {rrtype: RRset(rrtype, 30, found) for rrtype, found in rdatas.items() if found}
    name = parse_name("example.com")
    return StoredPool(name, name, pool, compose_pool(pool), node, "")


@pytest.mark.parametrize(
    ("results", "state"),
    [
        ("++", "unknown"), ("+++", "up"), ("+++--+--", "up"), ("+++---", "down"),
        ("---++-++", "down"), ("---+++", "up"), ("+++x", "unable"), ("---x+", "unknown"),
    ],
)  # fmt: skip
def test_a_node_changes_its_opinion_after_three_results_in_a_row(results, state):
    opinion = Opinion()
    for each in results:
        opinion = note_result(opinion, Result(STATES[each]), 1)
    assert opinion.state == state


@pytest.mark.parametrize(
    ("opinions", "voters", "before", "is_up"),
    [
        ("--+", 3, UP, False), ("-++", 3, UP, True), ("-??", 3, UP, True), ("+--", 3, DOWN, False),
        ("++-", 3, DOWN, True), ("-+", 3, UP, True), ("-+", 3, DOWN, False), ("--", 3, UP, False),
        ("-", 1, UP, False), ("-", 3, UP, True), ("-xx", 3, UP, False), ("xxx", 3, UP, None),
        ("-w", 3, UP, False), ("-??", 3, None, None), ("--", 4, UP, True), ("---", 4, UP, False),
        ("--++", 4, UP, True), ("--++", 4, DOWN, False), ("---+", 4, UP, False),
    ],
)  # fmt: skip
def test_only_a_majority_of_the_checking_nodes_changes_a_verdict(opinions, voters, before, is_up):
    reports = [
        Report(opinions=None if each == "w" else {"k": Opinion(STATES[each])}) for each in opinions
    ]
    found = evaluate_all(["k"], {"k": before} if before else {}, reports, voters, 2).get("k")
    assert (found and found.is_up) == is_up


@pytest.mark.parametrize(
    ("change", "is_kept"),
    [
        ({"text": "ready"}, False), ({"status": (204,)}, False), ({"port": 8080}, False),
        ({"url": "http://example.com/ready"}, False), ({"interval_s": 60}, True),
    ],
)  # fmt: skip
def test_a_verdict_counts_only_while_the_check_asks_the_same(change, is_kept):
    check = PoolCheck(url="http://example.com/", text="ok")
    verdicts = {key_of("example.com.", Pool(MEMBERS, check), ONE): DOWN}
    changed = Pool(MEMBERS, replace(check, **change))
    assert verdicts_on("example.com.", changed, verdicts) == ({ONE: DOWN} if is_kept else {})


@pytest.mark.parametrize(
    ("answered", "verdicts", "wanted"),
    [
        ((ONE, TWO, SIX), {ONE: DOWN, TWO: UP, SPARE: UP, SIX: UP}, (TWO, SIX)),
        ((TWO, SIX), {ONE: DOWN, TWO: DOWN, SPARE: UP, SIX: DOWN}, (SPARE, SIX)),
        ((SPARE, SIX), {ONE: UP, TWO: DOWN, SPARE: UP}, (ONE, SIX)),
        ((SPARE, SIX), {ONE: DOWN, TWO: DOWN, SPARE: DOWN, SIX: UP}, (ONE, TWO, SPARE, SIX)),
        (("192.0.2.99",), {}, (ONE, TWO, SIX)),
    ],
)
def test_the_best_priority_that_is_up_is_answered_for_each_family(answered, verdicts, wanted):
    assert find_wanted(stored(*answered), verdicts) == wanted


@pytest.mark.parametrize("answered", [(TWO, SIX), (SPARE, SIX), (ONE, TWO, SPARE, SIX)])
def test_a_leader_that_knows_nothing_yet_changes_nothing(answered):
    assert find_wanted(stored(*answered), {}) == answered


def test_the_reason_names_the_members_that_cause_the_change():
    reason = explain(stored(ONE, TWO), (TWO,), {ONE: DOWN, TWO: UP})
    assert reason == f"{ONE}: {DOWN.reason}"


def test_alarms_tell_of_members_down_all_down_and_checks_that_cannot_run():
    pool, name = stored(), "example.com."
    verdicts = {key_of(name, POOL, SIX): DOWN}
    opinions = {key_of(name, POOL, ONE): Opinion("unable")}
    subjects = [subject.split()[-1] for subject, _ in find_alarms(pool, verdicts, opinions, "")]
    assert subjects == ["down", "all-down", "checks"]
    assert not list(find_alarms(pool, {}, {}, ""))


def test_a_silent_member_keeps_its_ports():
    reports = {"a": "silent", "b": Report(), "c": Report(own=("z", "other"))}
    assert settle_owners("xyz", {"x": "a", "y": "b"}, reports) == {"x": "a", "z": "c"}


def start_checks(reply, pool, owner=""):
    """Return a clock, checks that all end in *reply()*, and the addresses that were checked."""
    clock, made = Clock(), []
    checking = CheckScheduler(
        clock, lambda address, _: made.append(address) or reply(), lambda: 1, {}
    )
    checking.follow([stored(pool=pool)])
    if owner is not None:
        checking.owners = {target_of(pool, each.address): owner for each in pool.members}
    return clock, checking, made


@pytest.mark.parametrize(("owner", "state"), [("", "up"), ("1", "unable"), (None, "unknown")])
def test_a_target_is_checked_only_once_no_member_has_claimed_it(owner, state):
    clock, checking, made = start_checks(lambda: succeed(Result("up")), POOL, owner)
    clock.pump([1] * 12)
    assert {each.state for each in checking.opinions().values()} == {state}
    assert bool(made) == (owner == "")
    checking.follow(())
    assert not clock.getDelayedCalls()


def test_checks_are_bounded_in_pace_and_number_and_overdue_ones_do_not_count():
    many = tuple(PoolMember(f"2001:db8::{number:x}") for number in range(1, 400))
    clock, checking, made = start_checks(Deferred, Pool(many, POOL.check))
    clock.advance(0)
    assert len(made) == IN_TICK_MAX
    clock.pump([TICK_S] * 400)
    assert len(made) == AT_ONCE_MAX
    assert {each.state for each in checking.opinions().values()} == {"unable"}


def test_an_edge_may_store_only_pools_without_a_check():
    name = parse_name("example.com")
    pools = POOL, Pool(MEMBERS), None
    assert [put_pool(name, name, each).may_come_from("edge") for each in pools] == [
        False,
        True,
        True,
    ]
