"""The message cache of both data paths: what comes back, when, and what is forgotten."""

from itertools import count

import dns.flags
import dns.message
import dns.rrset
import pytest

from dns_node.resolver.cache.message_cache import PREFETCH, MessageKey, Prefetch
from dns_node.wire.transport import TCP
from tests.resolver.messages import NativeWorker, PythonWorker, ask, reply_to

WWW = MessageKey(b"\3www\7example\0", 1, 1)
MAIL = MessageKey(b"\4mail\7example\0", 1, 1)


@pytest.fixture(params=["python", pytest.param("native", marks=pytest.mark.needs("native"))])
def new_worker(request, tmp_path):
    numbers = count()

    def make(size_octets_max=1 << 20, prefetch=PREFETCH):
        if request.param == "python":
            return PythonWorker(size_octets_max, prefetch)
        (folder := tmp_path / str(next(numbers))).mkdir()
        return NativeWorker(folder, size_octets_max, prefetch)

    return make


@pytest.fixture
def worker(new_worker):
    return new_worker()


def replied(worker, key, now_s, **options):
    octets = worker.answer(ask(key, **options), now_s)
    return octets and dns.message.from_wire(octets)


def is_due(worker, now_s):
    assert replied(worker, WWW, now_s)
    return worker.cache.take_due() == [WWW]


def test_ttls_are_counted_down_by_whole_seconds_until_the_shortest_is_over(worker):
    assert worker.cache.put(WWW, reply_to(WWW, (60, 90)), 3600, 1000.0)
    for now_s, ttls_s in ((1000.0, [60, 90]), (1000.9, [60, 90]), (1001.0, [59, 89]),
                          (1059.9, [1, 31])):  # fmt: skip
        assert [rrset.ttl for rrset in replied(worker, WWW, now_s).answer] == ttls_s
    assert not replied(worker, WWW, 1060.0)
    worker.cache.sweep(1060.0, 10)
    assert (len(worker.cache), worker.cache.size_octets) == (0, 0)


def test_a_shorter_time_than_the_ttls_can_be_given(worker):
    assert worker.cache.put(WWW, reply_to(WWW, ()), 5, 1000.0)
    assert replied(worker, WWW, 1004.9) and not replied(worker, WWW, 1005.0)
    assert not worker.cache.put(WWW, reply_to(WWW, (0,)), 5, 1000.0)
    assert not worker.cache.put(WWW, reply_to(WWW, (0x8000_0000,)), 5, 1000.0)


def test_the_question_comes_back_as_it_was_spelt_and_with_it_the_owner(worker):
    worker.cache.put(WWW, reply_to(WWW), 60, 0.0)
    message = replied(worker, WWW, 0.0, message_id=99, spelt=b"\3wWw\7eXAMPLE\0")
    assert message.id == 99 and message.question[0].name.to_text() == "wWw.eXAMPLE."
    assert message.answer[0].name.to_text() == "wWw.eXAMPLE."


def test_rfc6840_5_8_ad_is_told_to_who_asks_with_ad_or_do(worker):
    with_do = MessageKey(WWW.qname, 1, 1, is_do=True)
    for key in (WWW, with_do):
        worker.cache.put(key, reply_to(key), 60, 0.0)
    for key, flags, expected in ((WWW, 0x0100, 0), (WWW, 0x0120, 0x20), (with_do, 0x0100, 0x20)):
        assert replied(worker, key, 0.0, flags=flags).flags & dns.flags.AD == expected


def test_a_reply_is_never_longer_than_the_client_can_take(worker):
    worker.cache.put(WWW, reply_to(WWW, additional=40), 60, 0.0)
    assert len(dns.message.from_wire(worker.answer(ask(WWW), 0.0, TCP)).additional) == 40
    assert len(worker.answer(ask(WWW), 0.0) or b"") <= 512


def test_do_and_cd_have_replies_of_their_own(worker):
    both = (False, True)
    keys = [MessageKey(WWW.qname, 1, 1, is_do, is_cd) for is_do in both for is_cd in both]
    for number, key in enumerate(keys, 1):
        worker.cache.put(key, reply_to(key, (60 * number,)), 3600, 0.0)
    assert [replied(worker, key, 0.0).answer[0].ttl for key in keys] == [60, 120, 180, 240]


def test_types_that_differ_like_a_small_and_a_capital_letter_have_replies_of_their_own(worker):
    https = MessageKey(WWW.qname, ord("A"), 1)
    worker.cache.put(https, reply_to(https), 60, 0.0)
    assert replied(worker, https, 0.0)
    assert not replied(worker, MessageKey(WWW.qname, ord("a"), 1), 0.0)


def test_it_never_holds_more_than_it_may_and_keeps_what_is_used(new_worker):
    worker = new_worker(3500)
    keys = [MessageKey(b"\4n%03d\7example\0" % number, 1, 1) for number in range(100)]
    for key in keys:
        assert worker.cache.put(key, reply_to(key), 60, 0.0)
        assert worker.cache.size_octets <= 3500
        assert replied(worker, keys[0], 0.0)
    assert 5 < len(worker.cache) < 14


def test_a_flood_of_new_names_does_not_displace_the_replies_that_were_used():
    worker = PythonWorker(100_000)
    keys = [MessageKey(b"\5n%04d\7example\0" % number, 1, 1) for number in range(2000)]
    for number, key in enumerate(keys):
        worker.cache.put(key, reply_to(key), 60, 0.0)
        assert number >= 200 or replied(worker, key, 0.0)
    assert len(worker.cache) < 400
    assert all(replied(worker, key, 0.0) for key in keys[:200])


def test_flushing_by_name_subtree_and_all(new_worker):
    names = [b"\0", b"\7example\0", b"\1a\7example\0", b"\1b\1a\7example\0", b"\10xexample\0"]
    keys = [MessageKey(name, qtype, 1) for name in names for qtype in (1, 28)]

    def filled():
        worker = new_worker()
        for key in keys:
            assert worker.cache.put(key, reply_to(key), 60, 0.0) and replied(worker, key, 0.0)
        return worker

    def flush_subtree(apex):
        (worker := filled()).flush("subtree", apex)
        return sum(not replied(worker, key, 0.0) for key in keys)

    assert flush_subtree(b"\1a\7example\0") == 4
    assert flush_subtree(b"\7example\0") == 6
    assert flush_subtree(b"\0") == filled().cache.flush_all() == len(keys)
    assert (worker := filled()).cache.flush_name(b"\7example\0") == 2
    assert [key for key in keys if not replied(worker, key, 0.0)] == keys[2:4]


def test_flushing_the_target_of_an_alias_withdraws_the_reply(worker):
    message = dns.message.from_wire(reply_to(WWW, ()))
    message.answer.append(dns.rrset.from_text("www.example.", 60, 1, "CNAME", "Edge.example."))
    worker.cache.put(WWW, message.to_wire(), 60, 0.0)
    worker.flush("name", MAIL.qname)
    assert replied(worker, WWW, 0.0)
    worker.flush("name", b"\4edge\7example\0")
    assert not replied(worker, WWW, 0.0)


def test_the_first_use_in_the_last_tenth_says_that_a_reply_is_due(worker):
    worker.cache.put(WWW, reply_to(WWW, (100,)), 3600, 0.0)
    assert [is_due(worker, now_s) for now_s in (0.0, 89.9, 90.0, 95.0)] == [
        False,
        False,
        True,
        False,
    ]


def test_the_settings_say_how_many_uses_and_how_near_the_end_make_a_reply_due(new_worker):
    worker = new_worker(prefetch=Prefetch(uses=3, percent=40))
    worker.cache.put(WWW, reply_to(WWW, (100,)), 3600, 0.0)
    assert [is_due(worker, now_s) for now_s in (0.0, 60.0, 60.0, 61.0)] == [
        False,
        False,
        True,
        False,
    ]
    worker.cache.put(WWW, reply_to(WWW, (100,)), 3600, 0.0)
    assert [is_due(worker, 59.0) for _ in range(5)] == [False] * 5


@pytest.mark.parametrize(
    ("ttl_s", "expected"),
    [(5, {3.9: False, 4.0: True, 4.5: False}), (2, {0.9: False, 1.0: True}), (1, {0.0: False})],
)
def test_what_lives_shortly_is_due_in_its_last_second_unless_that_is_all_it_has(
    worker, ttl_s, expected
):
    worker.cache.put(WWW, reply_to(WWW, (ttl_s,)), 3600, 0.0)
    assert {now_s: is_due(worker, now_s) for now_s in expected} == expected


def test_sweeping_frees_what_nobody_asks_for(worker):
    for number in range(10):
        key = MessageKey(b"\2n%d\7example\0" % number, 1, 1)
        worker.cache.put(key, reply_to(key, (10 + number,)), 3600, 0.0)
    assert worker.cache.sweep(14.5, 3) == 3
    assert worker.cache.sweep(14.5, 100) == 2
    assert len(worker.cache) == 5
