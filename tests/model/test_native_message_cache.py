"""The native message cache against Python's: the same operations, the same replies."""

from functools import partial
from random import Random

import dns.edns
import dns.flags
import dns.message
import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.dns.answer.access import Networks
from dns_node.resolver.cache.message_cache import MessageKey, Prefetch
from dns_node.resolver.cache.native_message_cache import NativeMessageCache
from dns_node.store.generation import current_generation, generation_path
from dns_node.wire.transport import TCP, UDP
from tests.dns.answer.test_round_robin import reply_with
from tests.model.native import native
from tests.resolver.messages import NativeWorker, PythonWorker, ask, reply_to
from tests.transports.worker_process import fill

pytestmark = pytest.mark.needs("native")

NAMES = [b"\0", b"\1a\0", b"\1b\1a\0", b"\1c\1b\1a\0", b"\2ab\0"]

keys = st.builds(
    MessageKey, st.sampled_from(NAMES), st.sampled_from([1, 28]), st.just(1), st.booleans()
)
ttls_s = st.integers(1, 40) | st.just(0x7FFF_FFFF)
messages = st.tuples(st.lists(ttls_s, max_size=4).map(tuple), st.integers(0, 12))
puts = st.tuples(st.just("put"), keys, messages, st.integers(1, 50), st.none() | st.just(3))
finds = st.tuples(st.just("find"), keys, st.integers(0, 65535), st.sampled_from([0x0100, 0x0120]))
flushes = st.tuples(st.sampled_from(["name", "subtree"]), st.sampled_from(NAMES))
waits = st.tuples(st.just("wait"), st.floats(0, 20))
operations = st.lists(puts | puts | finds | finds | finds | flushes | waits, max_size=60)


def do(worker, operation, now_s):
    match operation:
        case ("put", key, (ttls, additional), ttl_s, error):
            return worker.cache.put(key, reply_to(key, ttls, additional), ttl_s, now_s, error)
        case ("find", key, message_id, flags):
            reply = worker.answer(ask(key, message_id, flags, key.qname.upper()), now_s)
            return reply, worker.cache.take_due()
        case ("name" | "subtree" as what, name):
            worker.flush(what, name)
    return None


@given(operations, st.integers(1, 4), st.integers(1, 90))
def test_both_caches_give_the_same_replies(tmp_path_factory, steps, uses, percent):
    rule, now_s = Prefetch(uses, percent), 1000.0
    ours = PythonWorker(100_000, rule)
    theirs = NativeWorker(tmp_path_factory.mktemp("store"), 100_000, rule)
    for step in steps:
        now_s += step[1] if step[0] == "wait" else 0
        assert do(ours, step, now_s) == do(theirs, step, now_s), step


@pytest.fixture
def opened(tmp_path):
    """Return a maker of cores with an empty store and of their message caches, which *recursion*
    may ask."""
    fill(tmp_path)
    return partial(make_opened, generation_path(tmp_path, current_generation(tmp_path)))


def make_opened(store, recursion):
    core = native.Core()
    core.open(store)
    core.renew()
    core.configure(b'{"identity": {"server_id": "me"}}', [bytes(16)])
    return core, NativeMessageCache(core, Networks(recursion), 100_000)


KEY = MessageKey(b"\3www\7example\0", 1, 1)


def rcode(octets):
    return octets[3] & 15


def test_who_may_have_questions_resolved_gets_what_is_kept_and_nobody_else(opened):
    core, cache = opened(["192.0.2.0/24"])
    assert cache.put(KEY, reply_to(KEY, (60,)), 3600, 1000.0, 22)
    query = ask(KEY, 77, 0x0100, b"\3WWW\7eXample\0")
    kept = dns.message.from_wire(core.respond(query, "192.0.2.1", 5, "udp", 1010.0))
    assert kept.id == 77 and kept.answer[0].ttl == 50
    assert kept.answer[0].name.to_text() == "WWW.eXample."
    assert rcode(core.respond(query, "198.51.100.1", 5, "udp", 1010.0)) == 5
    without_rd = ask(KEY, 77, 0)
    assert rcode(core.respond(without_rd, "192.0.2.1", 5, "udp", 1010.0)) == 5


def test_cached_addresses_are_rotated_as_in_python(tmp_path):
    workers = PythonWorker(100_000), NativeWorker(tmp_path, 100_000)
    key, rng = MessageKey(b"\1a\0", 1, 1), Random(1)
    for _ in range(300):
        owners = rng.sample(["a.", "b.a.", "other.", "."], rng.randint(1, 2))
        message = reply_with(*((owner, rng.choice([1, 2, 3, 8, 40])) for owner in owners))
        message = message[:3] + b"\x80" + message[4:]  # RA
        port, now_s = rng.randint(1, 65535), rng.uniform(0, 2e9)
        assert all(each.cache.put(key, message, 60, now_s) for each in workers)
        query = ask(key, rng.randrange(65536))
        for transport in (UDP, TCP) if len(message) <= 512 else (TCP,):
            ours, theirs = (each.answer(query, now_s, transport, port) for each in workers)
            assert ours and ours == theirs


@pytest.mark.parametrize(("addresses", "additional"), [(1, 40), (50, 0)])
def test_what_does_not_fit_is_sent_without_the_additional_section_or_with_tc(
    tmp_path, addresses, additional
):
    worker = NativeWorker(tmp_path, 100_000)
    worker.cache.put(KEY, reply_to(KEY, (60,) * addresses, additional), 60, 0.0)
    short = dns.message.from_wire(worker.answer(ask(KEY), 0.0))
    assert not short.additional and bool(short.answer) == bool(additional)
    assert bool(short.flags & dns.flags.TC) != bool(additional)


def test_a_malformed_reply_or_one_to_another_question_is_not_kept(tmp_path):
    cache, other = NativeWorker(tmp_path, 100_000).cache, MessageKey(b"\1a\0", 1, 1)
    with_opt = dns.message.from_wire(whole := reply_to(KEY))
    with_opt.use_edns(0)
    for message in reply_to(other), ask(KEY), with_opt.to_wire(), whole[:-1], whole + b"\0":
        assert not cache.put(KEY, message, 60, 0.0)


def test_what_is_not_kept_is_handed_up_for_who_may_have_it_resolved(opened):
    core, _ = opened(["192.0.2.0/24"])
    assert core.respond(ask(KEY), "192.0.2.1", 5, "udp", 0.0) is False


def test_a_kept_reply_has_the_options_of_any_other(opened):
    core, cache = opened(["any"])
    key = MessageKey(KEY.qname, 1, 1, is_do=True)
    assert cache.put(key, reply_to(key, (60,)), 3600, 0.0, 22)
    cookie = dns.edns.CookieOption(b"12345678", b"")
    nsid = dns.edns.GenericOption(dns.edns.OptionType.NSID, b"")
    made = dns.message.make_query("www.example.", "A", want_dnssec=True, options=[nsid, cookie])
    reply = dns.message.from_wire(core.respond(made.to_wire(), "192.0.2.1", 5, "udp", 0.0))
    assert [int(option.otype) for option in reply.options] == [3, 10, 15]
    assert reply.options[2].code == 22 and len(reply.options[1].server) == 16
    assert reply.payload == 1232 and reply.answer


def test_a_kept_reply_that_is_used_shortly_before_its_end_is_due(opened):
    core, cache = opened(["any"])
    cache.put(KEY, reply_to(KEY, (100,)), 3600, 0.0)
    for now_s, expected in ((10.0, []), (91.0, [KEY]), (92.0, [])):
        assert core.respond(ask(KEY), "192.0.2.1", 5, "udp", now_s)
        assert cache.take_due() == expected
