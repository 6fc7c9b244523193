"""The core composes queries, classifies responses and composes replies exactly as Python does."""

import struct
from collections import Counter
from itertools import product
from random import Random

import msgspec
import pytest

from dns_node.diagnostics.errors import WireError
from dns_node.dns.answer.client import Client
from dns_node.dns.answer.decisions import Recurse
from dns_node.dns.answer.query import Query
from dns_node.dns.answer.sections import Sections
from dns_node.dns.answer.settings import AnswerSettings
from dns_node.resolver.pipeline.client_reply import compose_reply
from dns_node.resolver.question import Outcome, OwnedRRset, Question, Security
from dns_node.resolver.upstreams import response_kinds as kinds
from dns_node.resolver.upstreams.capabilities import Rank, rank_of
from dns_node.resolver.upstreams.message import compose_query, is_reply, parse_response
from dns_node.resolver.upstreams.response_classifier import (
    classify_response,
    group_records,
    owned_rrset,
)
from dns_node.wire.codes import AA, AD, IN, NOERROR, NXDOMAIN, QR, REFUSED, TC
from dns_node.wire.edns import UDP_SIZE_OCTETS, Edns
from dns_node.wire.edns_codes import COOKIE, PADDING
from dns_node.wire.messages import MessageLimits, parse
from dns_node.wire.names import ROOT
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import AAAA, CNAME, DNAME, NS, SOA, TXT, A
from dns_node.wire.transport import TCP
from tests.model.native import native
from tests.model.upstream_responses import (
    ADDRESS,
    ASKED,
    CHILD,
    CUT,
    EVERYDAY,
    GLUE,
    LARGE,
    LOOKALIKE,
    OUTSIDE,
    QNAME,
    SERVER,
    ZONE,
    RawResponse,
    generate,
    hosts,
    mutate,
    opt,
    record,
)

pytestmark = pytest.mark.needs("native")

CORE_LIMITS = MessageLimits(256, 256, 65_536)
MALFORMED = "Fallback", "Response"
UNUSABLE = "Fallback", "Server"
ANSWER_KINDS = {
    kinds.PositiveAnswer: "Positive",
    kinds.AliasResponse: "Alias",
    kinds.NoDataResponse: "NoData",
    kinds.NxDomainResponse: "NxDomain",
}


def parse_in_python(octets, question):
    """Return the message, or None if it is one that the core's parser leaves to Python."""
    try:
        parse(octets, CORE_LIMITS)
        message = parse_response(octets)
    except WireError:
        return None
    return None if message.flags & TC or message.tsig or message.question != question else message


def classify_in_python(octets, question, zone, is_forwarder):
    """Return Python's result in the form of `classify_upstream_response`."""
    message = parse_in_python(octets, question)
    if message is None:
        return MALFORMED
    found = classify_response(message, question, zone, is_forwarder=is_forwarder)
    if isinstance(found, kinds.ReferralResponse):
        return "Referral", *msgspec.structs.astuple(found)
    if type(found) not in ANSWER_KINDS:
        return UNUSABLE
    rrsets = found.aliases, getattr(found, "answer", ()), found.authority
    numbers = found.credibility, getattr(found, "ttl_s", 0), found.block_code
    return ANSWER_KINDS[type(found)], found.target, *rrsets, *numbers


def classify_in_both(response, octets=None):
    """Return the core's result, after checking that it is Python's or a fallback for a DNAME."""
    octets = octets or response.compose()
    arguments = octets, response.question, response.zone, response.is_forwarder
    found, expected = native.classify_upstream_response(*arguments), classify_in_python(*arguments)
    if found == MALFORMED != expected:
        assert any(each.rrtype == DNAME for each in parse_response(octets).answer), arguments
    else:
        assert found == expected, arguments
    return found


def test_queries_equal_pythons_for_all_options_and_name_sizes():
    qnames = [ROOT, *(b"\1a" * count + end for count in range(118) for end in (ASKED, SERVER))]
    all_flags = product((False, True), repeat=4)
    for qname, flags, cookie in product(qnames, all_flags, (b"", bytes(range(24)))):
        is_rd, is_cd, has_edns, is_padded = flags
        expected = compose_query(
            Question(qname, AAAA), 0xBEEF, is_rd=is_rd, is_cd=is_cd, is_do=True, cookie=cookie,
            payload=UDP_SIZE_OCTETS if has_edns else None, is_padded=is_padded,
        )  # fmt: skip
        assert native.compose_upstream_query(qname, AAAA, 0xBEEF, flags, cookie) == expected


def test_rfc5452_replies_are_matched_as_in_python():
    query = compose_query(Question(ASKED, A), 7, payload=UDP_SIZE_OCTETS)
    without_question = [struct.pack(">6H", 7, QR | rcode, 0, 0, 0, 0) for rcode in (1, 2, 4, 5)]
    badvers = b"\0" + struct.pack(">HHIH", 41, 1232, 1 << 24, 0)
    without_question.append(struct.pack(">6H", 7, QR, 0, 0, 0, 1) + badvers)
    for reply in RawResponse().compose(), *without_question:
        assert native.is_upstream_reply(query, reply)
        for at, octet in product(range(len(reply)), range(256)):
            for changed in reply[:at], reply[:at] + bytes([octet]) + reply[at + 1 :]:
                assert native.is_upstream_reply(query, changed) == is_reply(query, changed)


@pytest.mark.parametrize("name", EVERYDAY | LARGE)
def test_everyday_and_large_responses_do_not_fall_back(name):
    assert classify_in_both((EVERYDAY | LARGE)[name])[0] != "Fallback"


@pytest.mark.parametrize("seed", range(2))
def test_generated_and_mutated_responses_are_classified_as_in_python(seed):
    rng, seen = Random(seed), Counter()
    for _ in range(2500):
        response = generate(rng)
        octets = response.compose()
        seen[classify_in_both(response, octets)[0]] += 1
        classify_in_both(response, mutate(octets, rng))
    assert all(seen[kind] > 50 for kind in ("Fallback", "Referral", *ANSWER_KINDS.values())), seen


def summarize_in_python(message, name):
    """Return Python's result in the form of `summarize_upstream_response`."""
    listed = [each for each in message.answer + message.authority if each.owner == name]
    return (
        message.rcode,
        bool(message.flags & AA),
        message.edns is not None,
        message.edns.options.get(COOKIE, b"") if message.edns else b"",
        rank_of(message) is Rank.RECORDS,
        any(each.rrtype == SOA for each in message.authority),
        tuple(each.rdata for each in listed if each.rrtype == NS and each.rdata != ROOT),
        tuple(
            OwnedRRset(name, RRset(each.rrtype, each.ttl_s, (each.rdata,)))
            for each in message.additional
            if each.owner == name and each.rrtype in (A, AAAA)
        ),
    )


def test_flags_cookies_and_name_servers_are_read_as_in_python():
    rng = Random(2)
    for _ in range(2000):
        response, name = generate(rng), rng.choice((ZONE, CHILD, SERVER))
        octets = response.compose()
        message = parse_in_python(octets, response.question)
        expected = message and summarize_in_python(message, name)
        assert native.summarize_upstream_response(octets, response.question, name) == expected


def long_name(size_octets):
    """Return a name of more than 194 octets."""
    labels = *[b"x" * 63] * 3, b"x" * (size_octets - 194), b""
    return b"".join(bytes([len(label)]) + label for label in labels)


def with_pointer_chain(count):
    """Return a response whose last owner name is reached through *count* pointers."""
    head = RawResponse((ADDRESS, ADDRESS)).compose()[:-32] + b"\0"
    start = len(head) + 10
    targets = [len(head) - 6, *range(start, start + 2 * count - 2, 2)]
    pointers = b"".join((0xC000 | target).to_bytes(2, "big") for target in targets)
    first, last = (struct.pack(">HHIH", TXT, IN, 1, size) for size in (2 * count - 2, 0))
    return head + first + pointers + last


def with_long_names(count):
    """Return a response with *count* records that each have 256 octets of names."""
    records = (record(ROOT, NS, long_name(255)),) * count
    return RawResponse(records[:100], records[100:200], records[200:]).compose()


LIMITS = {
    "section": (256, lambda count: RawResponse([record(n, A) for n in hosts(count)]).compose()),
    "options": (32, lambda count: RawResponse((), (), [opt(*[(PADDING, b"")] * count)]).compose()),
    "name": (255, lambda size: RawResponse([record(long_name(size), A)]).compose()),
    "pointers": (32, with_pointer_chain),
    "all names": (255, with_long_names),
}


@pytest.mark.parametrize("name", LIMITS)
def test_a_response_may_reach_a_limit_but_not_exceed_it(name):
    limit, compose = LIMITS[name]
    assert classify_in_both(RawResponse(), compose(limit)) != MALFORMED
    assert classify_in_both(RawResponse(), compose(limit + 1)) == MALFORMED


@pytest.mark.parametrize("target", [OUTSIDE, LOOKALIKE])
@pytest.mark.parametrize("is_forwarder", [False, True])
def test_rfc5452_6_the_address_of_an_alias_outside_the_zone_is_dropped(target, is_forwarder):
    records = record(QNAME, CNAME, target), record(target, A)
    kind, end, _, answer, *_ = classify_in_both(RawResponse(records, is_forwarder=is_forwarder))
    assert (kind, end, answer) == ("Alias", target, ())


def test_rfc5452_6_glue_is_only_kept_for_name_servers_inside_the_zone():
    *_, glue = classify_in_both(RawResponse((), CUT, (record(OUTSIDE, A), ADDRESS, *GLUE), flags=0))
    assert {each.owner for each in glue} == {SERVER}


@pytest.mark.parametrize("cut", [ROOT, ZONE, SERVER, OUTSIDE])
def test_a_referral_must_lead_towards_the_name(cut):
    assert classify_in_both(RawResponse((), (record(cut, NS),), flags=0)) == UNUSABLE


def compose_in_python(question, outcome, is_do):
    """Return the reply over TCP without its OPT record, or None if it is truncated."""
    asked = question.qname + struct.pack(">HH", question.qtype, IN)
    edns = Edns(UDP_SIZE_OCTETS, 0, is_do, {})
    query = Query(0, AD, 0, asked, question.qname, question.qtype, IN, edns, 0)
    recurse = Recurse(query, question.qname, Sections(), Client("127.0.0.1", 5300, TCP))
    composed = compose_reply(recurse, outcome, AnswerSettings())
    if outcome.ttl_s:
        return composed.message or None
    octets = composed.reply.octets
    return octets[:11] + bytes([octets[11] - 1]) + octets[12:-11]


def rrsets_of(records):
    """Return all RRsets of a section."""
    groups = group_records(records, ROOT, IN)
    return tuple(owned_rrset(*key, group) for key, group in groups.items())


def test_generated_outcomes_are_composed_as_in_python():
    rng = Random(3)
    for _ in range(2000):
        response = generate(rng)
        if message := parse_in_python(response.compose(), response.question):
            outcome = Outcome(
                rng.choice((NOERROR, NXDOMAIN, REFUSED)),
                rrsets_of(message.answer),
                rrsets_of(message.authority),
                rng.choice((Security.INDETERMINATE, Security.INSECURE, Security.SECURE)),
                rng.choice((0, 60, 1000)),
                additional=rrsets_of(message.additional),
            )
            question = Question(rng.choice((QNAME, QNAME, ZONE, ROOT)), response.qtype)
            arguments = question, outcome, rng.random() < 0.5
            assert native.compose_outcome(*arguments) == compose_in_python(*arguments), arguments


@pytest.mark.parametrize("section", ["answer", "authority", "additional"])
@pytest.mark.parametrize("size_octets", [1, 16_300, 65_000, 65_535])
def test_outcomes_beyond_the_limits_of_compression_and_size_are_composed_as_in_python(
    section, size_octets
):
    text = OwnedRRset(SERVER, RRset(TXT, 60, (bytes(size_octets),)))
    servers = [OwnedRRset(name, RRset(NS, 60, (name, SERVER))) for name in hosts(70)]
    outcome = Outcome(NOERROR, ttl_s=60, **{section: (text, *servers)})
    arguments = Question(QNAME, TXT), outcome, False
    assert native.compose_outcome(*arguments) == compose_in_python(*arguments)


def test_bogus_data_is_never_composed():
    outcome = Outcome(NOERROR, security=Security.BOGUS, ttl_s=60)
    assert native.compose_outcome(Question(QNAME, A), outcome, True) is None
