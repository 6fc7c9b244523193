"""A reply from the table of finished replies equals a fresh one, whatever has changed since."""

import struct
from collections import Counter
from random import Random

import msgspec
import pytest

from dns_node.config.worker_settings import WorkerSettings
from dns_node.diagnostics.metrics import Counters
from dns_node.dns.answer.client import Client
from dns_node.dns.answer.decisions import Drop, Reply
from dns_node.dns.answer.padding import pad
from dns_node.dns.answer.respond import respond
from dns_node.dns.answer.settings import answer_settings
from dns_node.dns.answer.shared_block import TimedSecret
from dns_node.transports.answering import Answering
from dns_node.transports.reply_counts import count_reply
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import AAAA, ANY, DS, HTTPS, MX, NS, NSEC, SOA, TXT, A
from dns_node.wire.transport import TCP, TLS, UDP
from tests.service.signed_node import SignedNode
from tests.worlds import SetClock

HERE = "192.0.2.53", 53
ZONES = "shop.example", "other.example", "lab.shop.example"
NAMES = [f"{label}{zone}" for zone in ZONES for label in ("", "www.", "a.www.", "mail.")]
ASKED = [*map(parse_name, [*NAMES, "x.shop.example", "example.net", "a\\000b.shop.example"])]
TYPES = A, A, A, AAAA, MX, TXT, SOA, NS, NSEC, DS, HTTPS, HTTPS | 32, ANY
CLIENTS = "10.1.0.1", "10.2.0.1", "192.0.2.7", "2001:db8::7"
OPTIONS = (
    (3, b""), (10, b"cookie-1"), (10, b"cookie-2"), (11, b""), (12, bytes(5)),
    (8, b"\0\1\x10\0\x0a\1"), (8, b"\0\1\x10\0\x0a\2"),
)  # fmt: skip
VIEWS = [{"name": "one", "networks": ["10.1.0.0/16"]}, {"name": "two", "networks": ["10.2.0.0/16"]}]


def a_change(rng):
    name, target, zone = rng.choice(NAMES), rng.choice(NAMES), rng.choice(ZONES)
    address = f"192.0.2.{rng.randrange(1, 9)}"
    plain = (
        f"ADD: {name} A {address}", f"REPLACE: {name} A {address}", f"REMOVE: {name} A",
        f"REPLACE: {name} CNAME {target}.", f"REMOVE: {name} CNAME", f"ADD: {name} MX 1 {target}.",
        f"ADD: {name} TXT {address * 20}", f"ADD: *.{zone} A {address}", f"REMOVE: *.{zone} A",
        f"ADD: {name} AAAA 2001:db8::1", "UNDO",
    )  # fmt: skip
    structural = (
        f"ADD: {name} NS {target}.", f"REMOVE: {name} NS", f"ADD: {name} DNAME {target}.",
        f"ADD: {name} A {address} view=one", f"DNSSEC {zone} on", f"ZONE add {zone}",
        f"ZONE remove {zone} force", f"POOL add {name} {address} 192.0.2.99 weight=3",
    )  # fmt: skip
    return rng.choice(plain if rng.random() < 0.8 else structural)


def some_settings(rng):
    access = {"recursion": rng.sample(CLIENTS, 2), "client_subnet": ["any"]}
    access["query"] = rng.choice([["any"], ["any"], CLIENTS[1:]])
    values = {
        "access": access,
        "views": rng.choice([VIEWS, VIEWS, []]),
        "round_robin": rng.random() < 0.8,
        "rate_limit": {"mode": "log"},
        "identity": {"server_id": rng.choice("ab")},
        "recursion": {"policy": {"dns64": rng.choice([[], ["64:ff9b::/96"]])}},
    }
    return answer_settings(msgspec.convert(values, WorkerSettings))


def a_question(rng):
    """Return a client, and its query without the ID."""
    opt = b""
    if rng.random() < 0.7:
        options = rng.sample(OPTIONS, rng.randrange(3))
        data = b"".join(struct.pack("!HH", code, len(data)) + data for code, data in options)
        size, flags = rng.choice([512, 1232]), rng.choice([0, 0x8000])
        opt = b"\0" + struct.pack("!5H", 41, size, 0, flags, len(data)) + data
    header = struct.pack("!5H", rng.choice([0, 0, 0x100, 0x130]), 1, 0, 0, bool(opt))
    qname, qtype = rng.choice([(rng.choice(ASKED), rng.choice(TYPES))] * 3 + [(ASKED[1], A)])
    client = Client(rng.choice(CLIENTS), 0, rng.choice([UDP, UDP, TCP, TLS]))
    return client, header, qname, struct.pack("!HH", qtype, 1) + opt


def fail(what, error):
    raise AssertionError(what) from error


@pytest.fixture
def node(tmp_path, monkeypatch):
    made = SignedNode(tmp_path, monkeypatch)
    made.do("VIEW add one 10.1.0.0/16")
    for name in NAMES[:8]:
        made.do(f"ADD: {name} A 192.0.2.1")
    made.do("ADD: www.shop.example A 10.0.0.1 view=one")
    yield made
    made.close()


@pytest.fixture
def worker(node):
    made = Answering(Counters(), fail, clock=SetClock())
    made.clock.now_s = 1_800_000_000.0
    made.block.put_secrets((TimedSecret(0, 1 << 40, bytes(16)),))
    made.reader = node.store.snapshot()
    yield made
    made.reader.reset()


class NothingCached:
    """A resolver with an empty cache."""

    def scope_of(self, _client):
        return 0


@pytest.mark.parametrize("seed", range(4))
def test_a_reply_from_the_table_equals_a_fresh_one(node, worker, seed):
    rng, expected_counts, kinds = Random(seed), Counters(), Counter()
    questions = [a_question(rng) for _ in range(250)]
    worker.recursion, worker.replies.size_octets_max = (
        NothingCached(),
        rng.choice([50_000, 1 << 20]),
    )
    for step in range(60):
        if step % 20 == 0:
            worker.configure(some_settings(rng))
        for _ in range(rng.choice([0, 1, 1, 3])):
            node.say(a_change(rng))
        worker.clock.now_s += rng.choice([0, 0.3, 2000])
        worker.begin()
        for client, header, qname, rest in questions:
            client = msgspec.structs.replace(client, port=rng.randrange(1, 65536))
            octets = rng.randbytes(2) + header + rng.choice([qname, qname.upper()]) + rest
            fresh = respond(octets, worker.reader, client, worker.clock.now_s, worker.settings)
            found = worker.answer(octets, client, HERE)
            kinds[type(fresh)] += 1
            if isinstance(fresh, Reply):
                padded = pad(octets, fresh.octets) if client.transport is TLS else fresh.octets
                count_reply(expected_counts, octets, msgspec.structs.replace(fresh, octets=padded))
                assert found == padded
            elif not isinstance(fresh, Drop):
                assert found.local.entries == fresh.local.entries
                assert msgspec.structs.replace(found, local=fresh.local) == fresh
        worker.end()
    counted = worker.counters.snapshot()
    assert all(counted[name] == n for name, n in expected_counts.snapshot().items() if n)
    assert kinds[Reply] > 10_000 and sum(each.uses for each in worker.replies.entries.values()) > 50


def ask(worker, name):
    octets = b"\0\1\0\0\0\1" + bytes(6) + parse_name(name) + b"\0\1\0\1"
    worker.begin()
    reply = worker.answer(octets, Client("127.0.0.1", 5), HERE)
    worker.end()
    return reply


def test_a_change_of_one_name_keeps_the_finished_replies_of_the_others(node, worker):
    ask(worker, "www.shop.example")
    [entry] = worker.replies.entries.values()
    node.do("REPLACE: mail.shop.example A 192.0.2.2")
    ask(worker, "www.shop.example")
    assert [each is entry for each in worker.replies.entries.values()] == [True]
    node.do("REPLACE: www.shop.example A 192.0.2.2")
    assert ask(worker, "www.shop.example").endswith(bytes((192, 0, 2, 2)))


def test_a_flood_of_made_up_names_takes_no_room(worker):
    for number in range(300):
        ask(worker, f"x{number}.shop.example")
    assert not worker.replies.entries
