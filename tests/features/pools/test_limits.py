"""The limits on pools, and what it costs to follow a change of one among many."""

import asyncio

import pytest
from msgspec.structs import replace

from dns_node.cluster.operations.overlays import PutInOverlay
from dns_node.diagnostics.errors import InputError
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.dns.zone.pool import Pool, PoolMember, compose_pool
from dns_node.dns.zone.pool_checks import PoolCheck
from dns_node.dns.zone.pool_choices import POOL, POOLS
from dns_node.features.pools.limits import POOLS_OF_ZONE_MAX, check_pools, describe_full_load
from dns_node.features.pools.stored import PoolIndex, all_pools
from dns_node.service.access.rules import known_rules
from dns_node.service.changes.validation import PendingChange
from dns_node.service.requests.host import Host
from dns_node.service.requests.request import NO_OPTIONS, Actor, Edits
from dns_node.wire.names import parse_name
from tests.interfaces.fake_node import ME, NOW_MS, FakeNode, ask, session_at
from tests.interfaces.programs import ZONES, Program
from tests.work import count_calls

RARELY = PoolCheck(80, interval_s=60)


@pytest.fixture
def node(tmp_path):
    made = FakeNode(tmp_path)
    for zone in "abc":
        do(made, f"ADD www.{zone}.example A 192.0.2.1")
    yield made
    made.close()


def do(node, line):
    reply = ask(session_at(node), line)
    assert reply.exit_status == 0, reply


def pool_of(members, check=None):
    return Pool(tuple(PoolMember(f"192.0.2.{n + 1}") for n in range(members)), check)


def putting(zone, numbers, pool):
    rows = tuple((parse_name(f"p{n}.{zone}.example"), POOL, compose_pool(pool)) for n in numbers)
    return PutInOverlay(parse_name(f"{zone}.example"), POOLS, rows)


def store(node, operation):
    assert asyncio.run(node.apply(operation)).changed


def is_allowed(node, operation, actor=ME):
    with node.store.snapshot() as snapshot:
        edits = Edits((operation,))
        try:
            check_pools(
                PendingChange(
                    snapshot,
                    actor,
                    edits,
                    NO_OPTIONS,
                    node.settings,
                    SigningTime.at(NOW_MS),
                    Host(),
                    node.rng,
                )
            )
        except InputError:
            return False
    return True


def test_a_full_zone_takes_changes_of_its_pools_but_no_new_one(node):
    store(node, putting("a", range(POOLS_OF_ZONE_MAX), pool_of(1)))
    assert is_allowed(node, putting("a", [0], pool_of(2)))
    assert not is_allowed(node, putting("a", [POOLS_OF_ZONE_MAX], pool_of(1)))
    assert is_allowed(node, putting("b", [0], pool_of(1)))


@pytest.mark.parametrize("pool", [pool_of(50, RARELY), pool_of(25, PoolCheck(80))])
def test_an_account_for_one_zone_gets_half_of_the_checks_that_other_zones_leave(node, pool):
    """Ten of these pools are the limit: of members, or of checks per second."""
    tenant = Actor("http", "tenant", known_rules(("allow all on a.example, b.example",)))
    assert is_allowed(node, putting("a", range(5), pool), tenant)
    store(node, putting("a", range(5), pool))
    assert not is_allowed(node, putting("a", [5], pool), tenant)
    assert is_allowed(node, putting("b", range(2), pool), tenant)
    assert not is_allowed(node, putting("b", range(3), pool), tenant)
    assert is_allowed(node, putting("a", range(10), pool))
    assert not is_allowed(node, putting("b", range(6), pool))
    store(node, putting("a", range(10), pool))
    assert is_allowed(node, putting("a", [0], replace(pool, ttl=5)), tenant)
    assert describe_full_load([pool] * 10) and not describe_full_load([pool] * 9)


@pytest.mark.parametrize(("check", "calls_per_pool"), [(None, 0), (RARELY, 2)])
def test_checking_a_change_does_not_parse_the_other_pools(node, check, calls_per_pool):
    def cost_among(count):
        store(node, putting("a", range(count), pool_of(4)))
        return count_calls(lambda: is_allowed(node, putting("a", [0], pool_of(2, check))))

    assert cost_among(20) + 200 * calls_per_pool >= cost_among(220)


@pytest.mark.parametrize(
    "line", ["POOL p0.a.example ttl={}", "ADD n{}.a.example A 192.0.2.1", "ADD z{}.example TXT x"]
)
def test_following_a_change_does_not_read_the_other_pools(node, line):
    index = PoolIndex()

    def cost_among(count):
        store(node, putting("a", range(count), pool_of(4)))
        with node.store.snapshot() as snapshot:
            index.follow(snapshot)
        do(node, line.format(count))
        with node.store.snapshot() as snapshot:
            return count_calls(lambda: index.follow(snapshot))

    assert 1.2 * cost_among(20) >= cost_among(220)


def test_the_index_has_what_the_store_has_after_every_change(node):
    index, name = PoolIndex(), "www.sub.a.example"

    def follow():
        with node.store.snapshot() as snapshot:
            index.follow(snapshot)
            assert list(index.pools) == all_pools(snapshot)
            return snapshot.revision()

    do(node, f"POOL {name} 192.0.2.1 192.0.2.2")
    follow()
    child = {"name": "sub.a.example.", "kind": "Native", "nameservers": ["ns.example.net."]}
    assert Program(node, "allow all").ask("POST", f"{ZONES}?force=true", child)[0] == 201
    for step in (
        "DROP sub.a.example", "POOL www.b.example 192.0.2.3", f"POOL {name} ttl=5",
        f"REMOVE {name} A 192.0.2.1 force", "ADD sub.a.example NS ns.example.net force", "UNDO {}",
        f"REMOVE {name} A force", f"ADD {name} CNAME example.net force", "DROP a.example force",
        "UNDO {}",
        "POOL www.b.example 192.0.2.4", "POOL www.b.example remove",
    ):  # fmt: skip
        do(node, step.format(follow()))
    follow()
