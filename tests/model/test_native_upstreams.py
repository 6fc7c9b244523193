"""The core's tables of name servers and delegations behave like those of Python.

Each scenario runs with the same seed on both implementations, and yields what it observes.
"""

from operator import attrgetter
from random import Random
from types import SimpleNamespace

import pytest

from dns_node.resolver.cache.invalidations import Invalidations
from dns_node.resolver.question import OwnedRRset, Question, Server, UrlServer
from dns_node.resolver.upstreams.address_table import Addresses, AddressTable
from dns_node.resolver.upstreams.delegation import Delegations
from dns_node.resolver.upstreams.ignored_queries import ADDRESS_QUERIES, MINIMISED_NAMES, query_kind
from dns_node.resolver.upstreams.name_servers import (
    SERVER_OCTETS,
    NameServers,
    choose,
    choose_probe,
    usable_servers,
)
from dns_node.resolver.validator.claim import Claim
from dns_node.wire.names import ROOT, parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import AAAA, DS, NS, A
from dns_node.wire.transport import TRANSPORTS
from tests.model.native import native
from tests.resolver.flushing import change_randomly

pytestmark = pytest.mark.skipif(native is None, reason="the native core is not built")

SERVERS_MAX = 20_000
SIZE_OCTETS = SERVERS_MAX * SERVER_OCTETS
PYTHON = SimpleNamespace(
    AddressTable=AddressTable,
    NameServers=NameServers,
    Delegations=Delegations,
    choose_server=lambda servers, apex, now_s, random, kind: (
        choose(servers, {}, apex, now_s, kind),
        choose_probe(usable_servers(servers, apex, now_s, kind), now_s, random),
    ),
)
ADDRESSES = (
    "192.0.2.1", "10.0.0.1", "100.127.0.1", "100.128.0.1", "127.0.0.1", "169.254.0.1",
    "2001:db8::1", "::1", "fd00::1", "fec0::1", "fe80::1%a", "fe80::1%b", "::ffff:a00:1",
)  # fmt: skip
SERVERS = (
    *map(Server, ADDRESSES),
    Server("192.0.2.1", 853),
    Server("192.0.2.1", 853, "dns.test"),
    UrlServer("192.0.2.1", url="tcp://192.0.2.1", scheme="tcp"),
    UrlServer("dns.test", 853, url="tls://dns.test", scheme="tls"),
)
NAMES = (ROOT, *map(parse_name, ("a.", "b.", "a.a.", "b.a.", "a.b.a.")))
KINDS = (ADDRESS_QUERIES, MINIMISED_NAMES, query_kind(AAAA))

server_state = attrgetter(
    "server", "is_private", "rtt_s", "expected_s", "timeouts", "answered", "family.last_until_s",
    "capabilities.is_heard", "overdue_s", "line.delay_s",
)  # fmt: skip
delegation_fields = attrgetter(
    "apex", "scope", "names", "glue", "expires_s", "ds", "transport", "failures",
    "failed_until_s", "load.outstanding",
)  # fmt: skip


def delegation_state(delegation):
    if delegation is None:
        return None
    return delegation_fields(delegation), [each.server for each in delegation.servers]


def times(rng, count, steps_s):
    """Yield *count* times. Each of the *steps_s* is a quarter as likely as the one before."""
    now_s = 1000.0
    for step_s in rng.choices(steps_s, [4**-at for at in range(len(steps_s))], k=count):
        now_s += step_s
        yield now_s


def run_one(rng, *weighted):
    """Run one of the (weight, operation) pairs, and return its result."""
    weights, operations = zip(*weighted, strict=True)
    return rng.choices(operations, weights)[0]()


def change_server(rng, known, now_s):
    kind, capabilities = rng.choice(KINDS), known.capabilities
    return run_one(
        rng,
        (30, lambda: known.note_failure(now_s, now_s - rng.choice((0, 2)), kind)),
        (8, lambda: known.note_reply(rng.random() ** 4, kind)),
        (1, known.forget_failures),
        (0.5, capabilities.end_downgrade),
        (2, lambda: known.line.reset(3 * rng.random())),
        (1, lambda: known.reopen(kind)),
        (2, lambda: known.note_lame(rng.choice(NAMES), now_s, kind)),
        (1, lambda: [known.note_lame(b"\1%c\0" % at, now_s) for at in range(15)]),
        (1, lambda: known.forget_lameness(rng.choice(NAMES))),
        (8, lambda: known.family.note_unreachable(now_s)),
        (2, lambda: setattr(known, "replied_s", now_s)),
        (0.2, lambda: setattr(capabilities, "is_heard", True)),
        (1, lambda: capabilities.remember(rng.randrange(8), now_s, was_silent=rng.random() < 0.3)),
        (2, lambda: capabilities.settle(rng.choice(NAMES), now_s)),
        (8, lambda: capabilities.note_failed_trial(rng.choice(NAMES), now_s)),
        (5, lambda: capabilities.begins_silent_trial(known.timeouts, now_s)),
    )


def server_operations(module, rng):
    table = module.NameServers(SIZE_OCTETS)
    yield [server_state(table.of(server)) for server in SERVERS]
    yield len(table), len({*table, *table})
    servers = [table.of(server) for server in rng.sample(SERVERS, 4)]
    for now_s in times(rng, 2000, (0.125, 1, 15, 900, 3600)):
        known, name, kind = rng.choice(servers), rng.choice(NAMES), rng.choice(KINDS)
        yield change_server(rng, table.of(known.server), now_s), server_state(known)
        yield known.timeout_s(rng.randrange(3), is_alone=rng.random() < 0.5)
        yield known.is_paused(now_s), known.is_paused(now_s, kind), known.ignores(kind)
        yield known.is_lame(name, now_s, kind), known.is_silent(now_s - rng.random(), now_s)
        yield known.capabilities.without(now_s), known.capabilities.is_settled(name, now_s)
        chosen = module.choose_server(servers, name, now_s, rng.getrandbits(32), kind)
        yield [each and servers.index(each) for each in chosen]
        if probe := chosen[1]:
            probe.probed_s = now_s
        if rng.random() < 0.005:
            table.forget_verdicts()


def random_delegation(rng, table, servers, now_s):
    apex, names = rng.choice(NAMES), NAMES[1 : rng.randint(2, 3)]
    some = rng.sample(servers, rng.randrange(3))
    ds = OwnedRRset(apex, RRset(DS, 60, (rng.randbytes(36),)))
    return table.create(
        apex,
        names,
        some,
        now_s + rng.choice((0, 10, 300)),
        ds=rng.choice((None, Claim(Question(apex, DS), 0, (ds,), (), ROOT, said_s=now_s))),
        glue={names[0]: (bytes(rng.choice((4, 16))),)},
        is_forwarder=rng.random() < 0.5,
        transport=rng.choice(list(TRANSPORTS.values())),
    )


def change_delegations(rng, table, invalidations, cut, servers, now_s):
    return run_one(
        rng,
        (10, lambda: table.put(random_delegation(rng, table, servers, now_s))),
        (0.1, lambda: table.configure(cut)),
        (1, lambda: change_randomly(invalidations, rng, rng.choice(NAMES))),
        (2, lambda: table.sweep(now_s, rng.randrange(5))),
        (2, lambda: table.add_names(cut, tuple(rng.choices(NAMES, k=3)), rng.randrange(6))),
        (6, lambda: cut.note_failure(now_s)),
        (1, cut.note_answer),
        (2, cut.reopen),
        (2, lambda: cut.load.begin(now_s)),
        (20, lambda: change_server(rng, rng.choice(servers), now_s)),
    )


def delegation_operations(module, rng):
    invalidations = Invalidations()
    checked = invalidations.for_module(native if module is native else None)
    table, servers = (
        module.Delegations(SIZE_OCTETS, None, checked),
        list(map(module.NameServers(SIZE_OCTETS).of, SERVERS[:3])),
    )
    cut = random_delegation(rng, table, servers, 0)
    for now_s in times(rng, 1000, (0.25, 1, 10)):
        name, rrtype = rng.choice(NAMES), rng.choice((A, AAAA, NS, DS))
        cut = table.find(rng.choice(NAMES), now_s) or cut
        yield (
            change_delegations(rng, table, invalidations, cut, servers, now_s),
            delegation_state(cut),
        )
        yield table.is_learnt(cut), cut.limit_s(name, rrtype)
        yield table.route(Question(name, rrtype)), table.is_parent_side(Question(name, rrtype))
        yield delegation_state(table.deepest(name, now_s)), cut in set(table.configured())
        yield len(table), [(each.apex, each == cut) for each in table]


def change_addresses(rng, table, invalidations, now_s):
    name, (rrtype, size) = rng.choice(NAMES), rng.choice(((A, 4), (AAAA, 16)))
    rdatas = tuple(rng.randbytes(size) for _ in range(rng.randrange(3)))
    found = Addresses(rdatas, now_s + rng.choice((1, 60)), rng.random() < 0.5)
    run_one(
        rng,
        (10, lambda: table.put(name, rrtype, found)),
        (1, lambda: change_randomly(invalidations, rng, name)),
    )


def address_operations(module, rng):
    invalidations = Invalidations()
    checked = invalidations.for_module(native if module is native else None)
    table = module.AddressTable(1200, None, checked)
    for now_s in times(rng, 1000, (0.25, 1, 10)):
        change_addresses(rng, table, invalidations, now_s)
        found = [list(table.find(name, now_s).items()) for name in rng.sample(NAMES, 5)]
        assert not all(found), "the table has room for four names"
        yield found


def change_load(rng, load, waiting, now_s):
    def begin():
        waiting.append(bytes([rng.choice((0, rng.randrange(12)))]))
        load.begin(now_s, waiting[-1])

    kind = rng.choice(KINDS)
    run_one(
        rng,
        (130, begin),
        (len(waiting), lambda: load.end(waiting.pop(0), kind, is_answered=rng.random() < 0.5)),
        (3, lambda: [load.note_failure(now_s) for _ in range(90)]),
        (2, lambda: load.note_answer(now_s, kind)),
        (0.5, load.forget_failures),
    )


def load_operations(module, rng):
    for is_forwarder in (False, True):
        known, waiting = module.NameServers(SIZE_OCTETS).of(SERVERS[0]), []
        cut = module.Delegations(SIZE_OCTETS).create(
            ROOT, (), [known], 0, is_forwarder=is_forwarder
        )
        for now_s in times(rng, 1000, (1 / 256, 1 / 32, 0.5)):
            client, kind, load = bytes([rng.randrange(13)]), rng.choice(KINDS), cut.load
            change_server(rng, known, now_s)
            change_load(rng, load, waiting, now_s)
            yield load.outstanding, load.answered_s, load.failed_s
            yield load.may_try(client, kind), load.may_probe(client, kind, now_s)
            yield cut.is_overloaded([known], now_s, rng.randrange(300), client)


def server_eviction(module, rng):
    table = module.NameServers(SIZE_OCTETS)
    for port in range(SERVERS_MAX + 1000):
        known = table.of(Server("192.0.2.1", port))
        known.in_flight += rng.random() < 0.1
        for _ in range(rng.randrange(3)):
            known.note_reply(0.01)
    assert len(table) <= SERVERS_MAX
    yield from ((known.server, known.answered) for known in table)


def delegation_eviction(module, rng):
    table, names = module.Delegations(50_000), (ROOT,) * 10
    for number in range(80):
        cut = table.create(parse_name(f"{number}."), names, [], 1)
        table.put(cut)
        table.add_names(cut, NAMES, len(names) + rng.randrange(3))
        if number < 40 or rng.random() < 0.5:
            table.deepest(cut.apex, 0)
        yield [each.apex for each in table]
    assert len(table) <= 50


def compare(scenario, seed):
    runs = scenario(native, Random(seed)), scenario(PYTHON, Random(seed))
    for step, (found, expected) in enumerate(zip(*runs, strict=True)):
        assert found == expected, f"observation {step}"


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize(
    "scenario", [server_operations, delegation_operations, address_operations, load_operations]
)
def test_random_operations_have_the_same_results(scenario, seed):
    compare(scenario, seed)


@pytest.mark.parametrize("scenario", [server_eviction, delegation_eviction])
def test_full_tables_evict_the_same_entries(scenario):
    compare(scenario, 0)
