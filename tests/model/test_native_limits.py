"""The native core's limits and cookies are the definition's, to the last bit of the block."""

import mmap
import os
from dataclasses import replace
from types import SimpleNamespace

import dns.edns
import dns.message
import msgspec
import pytest
from hypothesis import event, given
from hypothesis import strategies as st

from dns_node.config.protection import RateLimit
from dns_node.config.views_section import ViewSection
from dns_node.config.worker_settings import Access, Identity, WorkerSettings
from dns_node.dns.answer.access import Networks
from dns_node.dns.answer.block_layout import block_size_octets, compose_head
from dns_node.dns.answer.client import Client
from dns_node.dns.answer.decisions import Drop, Recurse
from dns_node.dns.answer.rate_limit import RateLimiter, Verdict
from dns_node.dns.answer.respond import respond, respond_limited
from dns_node.dns.answer.settings import AnswerSettings
from dns_node.dns.answer.shared_block import SharedBlock, TimedSecret, secrets_at
from dns_node.dns.answer.views import Views
from dns_node.store.generation import current_generation, generation_path
from dns_node.system.memory_file import create_memory_file
from dns_node.wire.transport import TCP, UDP
from tests.dns.answer.dict_view import view_of, zone_from_text
from tests.dns.answer.example_zones import EXAMPLE, OTHER
from tests.model.native import native
from tests.transports.worker_process import fill

pytestmark = pytest.mark.needs("native")

VIEW = view_of(example=EXAMPLE, other=OTHER)
HASH_KEY = b"sixteen octets.."
NOW_S = 1_795_219_200
NOW_US = 77_000_000_000
ADDRESSES = ("192.0.2.1", "192.0.2.77", "192.0.3.1", "127.0.0.1", "::ffff:192.0.2.5", "::1",
             "2001:db8::1", "2001:db8:0:ff::1", "2001:db8:0:100::1")  # fmt: skip
QUESTIONS = [
    ("web.example.", "A"), ("WEB.example.", "A"), ("web.example.", "AAAA"), ("x.example.", "A"),
    ("y.x.example.", "MX"), ("a.wild.example.", "TXT"), ("b.wild.example.", "TXT"),
    ("a.child.example.", "A"), ("b.child.example.", "A"), ("nosuch.invalid.", "A"),
    ("www.tree.example.", "A"), ("farther.example.", "A"), ("c0.example.", "A"),
    ("example.", "ANY"), ("example.", "AXFR"),
]  # fmt: skip
COOKIES = [None, b"clientck", b"clientck" + bytes(16), b"short"]


def queries():
    """Return some requests: every question without EDNS, with it, with cookies."""
    found = [b"\0\1" + b"\0\0\0\2" + bytes(6), b"\0\1\x80\0" + bytes(8), b"x"]
    for name, rrtype in QUESTIONS:
        found.append(dns.message.make_query(name, rrtype, id=1).to_wire())
        for cookie in COOKIES:
            options = [] if cookie is None else [dns.edns.GenericOption(10, cookie)]
            query = dns.message.make_query(name, rrtype, id=1, use_edns=0, options=options)
            found.append(query.to_wire())
    nsid = [dns.edns.GenericOption(3, b"")]
    found.append(dns.message.make_query("web.example.", "A", id=1, options=nsid).to_wire())
    return found


QUERIES = queries()
CONFIG = WorkerSettings(
    access=Access(recursion=("192.0.3.1",)),
    identity=Identity(server_id="node-0"),
    views=(ViewSection("one", ("192.0.2.77",)), ViewSection("two", ("2001:db8:0:ff::/64",))),
)
VIEWS = Views(CONFIG.views)
RESOLVED = Networks(CONFIG.access.recursion)

limits = st.builds(
    RateLimit,
    mode=st.sampled_from(["on", "on", "on", "log", "off"]),
    answers_per_s=st.integers(0, 12),
    errors_per_s=st.integers(0, 6),
    octets_per_s=st.sampled_from([0, 300, 2000, 500_000]),
    slip=st.integers(0, 7),
    ipv4_prefix=st.integers(8, 32),
    ipv6_prefix=st.integers(16, 128),
    exempt=st.sampled_from([(), ("127.0.0.0/8", "::1"), ("2001:db8::/32",)]),
)
secrets = st.lists(
    st.builds(
        TimedSecret,
        st.integers(NOW_S - 100, NOW_S + 100),
        st.integers(NOW_S - 100, NOW_S + 200),
        st.binary(min_size=16, max_size=16),
    ),
    max_size=4,
).map(tuple)
steps = st.lists(
    st.tuples(
        st.sampled_from(ADDRESSES),
        st.sampled_from([53, 7, 4000]),
        st.integers(0, len(QUERIES) - 1),
        st.integers(0, 60_000),
        st.integers(1, 12),
    ),
    min_size=1,
    max_size=30,
)


class Block(SharedBlock):
    """A shared block of one worker, with its descriptor."""

    def __init__(self):
        descriptor = create_memory_file("limits")
        os.ftruncate(descriptor, block_size_octets(1))
        os.pwrite(descriptor, compose_head(HASH_KEY), 0)
        super().__init__(mmap.mmap(descriptor, 0), 0)
        self.descriptor = descriptor
        self._nothing = bytes(len(self.octets) - 24)

    def clear(self):
        self.octets[24:] = self._nothing


@pytest.fixture(scope="module")
def sides(tmp_path_factory):
    """Return a core and a definition, each with a block of its own."""
    path = tmp_path_factory.mktemp("limits")
    texts = {"example.": EXAMPLE, "other.": OTHER}
    fill(path, *(zone_from_text(name, text, n) for n, (name, text) in enumerate(texts.items(), 1)))
    generation = current_generation(path)
    ours, theirs = Block(), Block()
    core = native.Core(limits=theirs.descriptor, worker=0)
    core.open(str(generation_path(path, generation)))
    core.renew()
    yield SimpleNamespace(core=core, ours=ours, theirs=theirs)
    core.close()


def define(block, octets, client, now_s, now_us, limits):
    """Return the octets that the definition sends, None for nothing."""
    found = secrets_at(block.secrets(), int(now_s))
    answers = AnswerSettings(config=CONFIG, recursion=RESOLVED, cookie_secrets=found, views=VIEWS)
    reply = respond(octets, VIEW, client, now_s, answers)
    if isinstance(reply, Drop):
        return None
    if not client.transport.is_address_proven and not reply.has_good_cookie:
        accounts = RateLimiter(block, limits).accounts_of(client.address)
        about = reply.kind, reply.subject, now_us, reply.view_number
        verdict = Verdict.SEND
        if not reply.may_repeat:
            verdict = accounts.evaluate(client.port, *about)
        if verdict is Verdict.SEND:
            excess_octets = len(reply.octets) - len(octets)
            verdict = accounts.evaluate_octets(excess_octets, reply.has_cookie, now_us)
        if verdict is Verdict.DROP:
            return None
        if verdict is Verdict.SLIP:
            reply = respond_limited(octets, client, now_s, answers)
    return reply.octets


def configure(core, limits):
    core.configure(msgspec.json.encode(replace(CONFIG, rate_limit=limits)))


@given(limits, secrets, steps)
def test_the_same_is_sent_and_the_same_stands_in_the_block(sides, limits, secrets, steps):
    for block in (sides.ours, sides.theirs):
        block.clear()
        block.put_secrets(secrets)
    configure(sides.core, limits)
    now_us = NOW_US
    for address, port, number, gap_us, times in steps:
        now_us += gap_us
        client = Client(address, port)
        if isinstance(
            respond(QUERIES[number], VIEW, client, 0, AnswerSettings(recursion=RESOLVED)), Recurse
        ):
            continue
        for _ in range(times):
            wanted = define(sides.ours, QUERIES[number], client, NOW_S, now_us, limits)
            found = sides.core.respond(QUERIES[number], address, port, "udp", NOW_S, now_us)
            assert found is not False, "it is not handed up"
            assert found == wanted
        event("nothing" if wanted is None else "whole" if wanted[6:8] != b"\0\0" else "short")
    assert sides.ours.octets == sides.theirs.octets


@given(secrets, st.integers(NOW_S - 101, NOW_S + 201), st.integers(0, 24), st.integers(0, 255),
       st.sampled_from(ADDRESSES), st.sampled_from((UDP, TCP)))  # fmt: skip
def test_cookies_are_answered_alike_at_every_stage_of_a_roll_over(
    sides, secrets, now_s, at, change, address, transport
):
    for block in (sides.ours, sides.theirs):
        block.clear()
        block.put_secrets(secrets)
    off = RateLimit(mode="off")
    configure(sides.core, off)
    client = Client(address, 4000, transport)
    cookie = b"clientck"
    for _ in range(3):
        option = dns.edns.GenericOption(10, cookie)
        query = dns.message.make_query("web.example.", "A", id=1, use_edns=0, options=[option])
        octets = query.to_wire()
        wanted = define(sides.ours, octets, client, now_s, NOW_US, off)
        found = sides.core.respond(octets, address, 4000, transport.name, now_s, NOW_US)
        assert found == wanted
        options = dns.message.from_wire(found).options
        if not options:
            return
        cookie = options[0].to_wire()
        if at < 24 and _ == 1:
            cookie = cookie[:at] + bytes((cookie[at] ^ change,)) + cookie[at + 1 :]


def test_a_request_for_nothing_but_a_cookie_is_answered_alike(sides):
    for cookie in (b"clientck", b"clientck" + bytes(16), b"short"):
        option = dns.edns.GenericOption(10, cookie)
        octets = bytearray(
            dns.message.make_query(".", "A", id=1, use_edns=0, options=[option]).to_wire()
        )
        octets[4:6] = b"\0\0"
        del octets[12:17]
        for secrets in ((), (TimedSecret(0, NOW_S + 9, b"s" * 16),)):
            for block in (sides.ours, sides.theirs):
                block.clear()
                block.put_secrets(secrets)
            configure(sides.core, RateLimit(mode="off"))
            wanted = define(
                sides.ours,
                bytes(octets),
                Client("192.0.2.1", 4000),
                NOW_S,
                0,
                RateLimit(mode="off"),
            )
            found = sides.core.respond(bytes(octets), "192.0.2.1", 4000, "udp", NOW_S, 0)
            assert found == wanted


def test_nothing_over_tcp_is_limited(sides):
    for block in (sides.ours, sides.theirs):
        block.clear()
    configure(sides.core, RateLimit(answers_per_s=1, errors_per_s=1, exempt=()))
    octets = QUERIES[3]
    for _ in range(20):
        assert sides.core.respond(octets, "192.0.2.1", 4000, "tcp", NOW_S, NOW_US)
    assert sides.ours.octets == sides.theirs.octets
