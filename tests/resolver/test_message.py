"""Queries to servers, and which octets are the reply."""

import struct

import dns.edns
import dns.message
import dns.name
import dns.rdata
import dns.rdataclass
import dns.rdatatype
import dns.rrset
import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.diagnostics.errors import WireError
from dns_node.resolver.question import Question
from dns_node.resolver.upstreams.message import compose_query, is_reply, parse_response
from dns_node.wire.rrtypes import DNSKEY, TXT
from tests.resolver.wire import TYPES, names, question

WWW = b"\3www\7example\3com\0"


# Queries


@given(
    names(),
    st.sampled_from(TYPES),
    st.integers(0, 65535),
    st.booleans(),
    st.booleans(),
    st.none() | st.integers(512, 4096),
    st.sampled_from([0, 8, 16, 40]).flatmap(lambda size: st.binary(min_size=size, max_size=size)),
    st.integers(0, 1 << 256),
)
def test_a_query_says_what_it_was_made_of(
    qname, qtype, message_id, is_rd, is_cd, payload, cookie, case_bits
):
    asked = Question(qname, qtype)
    octets = compose_query(
        asked, message_id, is_rd=is_rd, is_do=True, is_cd=is_cd, payload=payload, cookie=cookie,
        case_bits=case_bits,
    )  # fmt: skip
    parsed = dns.message.from_wire(octets)
    [asked_again] = parsed.question
    assert asked_again.name.to_digestable() == qname and asked_again.rdtype == qtype
    assert parsed.id == message_id
    assert bool(parsed.flags & dns.flags.RD) == is_rd
    assert bool(parsed.flags & dns.flags.CD) == is_cd
    if payload is None:
        assert parsed.edns == -1
    else:
        assert (parsed.edns, parsed.payload, parsed.ednsflags) == (0, payload, 0x8000)
        options = [(option.otype, option.to_wire()) for option in parsed.options]
        assert [data for code, data in options if code == 10] == ([cookie] if cookie else [])


def test_each_bit_of_case_bits_is_the_case_of_one_letter():
    asked = question("www.example.com A")
    spellings = {compose_query(asked, 1, case_bits=1 << bit)[12:-4] for bit in range(len(WWW))}
    assert len(spellings) == 1 + len("wwwexamplecom")
    assert compose_query(asked, 1, case_bits=(1 << len(WWW)) - 1)[12:-4] == (
        b"\3WWW\7EXAMPLE\3COM\0"
    )


def test_octets_that_are_no_letters_have_no_case():
    asked = Question(b"\5a-1_{\0", 1)
    assert compose_query(asked, 1, case_bits=-1 & 0xFF)[12:-4] == b"\5A-1_{\0"


# Replies


def test_a_reply_has_the_id_and_the_question_to_the_letter():
    query = compose_query(question("www.example.com A"), 7, case_bits=0b1010101010101)
    reply = b"\0\7\x84\0" + query[4:12] + query[12:]
    assert is_reply(query, reply)
    assert not is_reply(query, b"\0\x08" + reply[2:])
    assert not is_reply(query, b"\0\7\x04" + reply[3:]), "QR is not set"
    assert not is_reply(query, b"\0\7\x8c" + reply[3:]), "another opcode"
    assert not is_reply(query, reply[:12] + reply[12:].swapcase())
    assert not is_reply(query, reply[:-1] + b"\3")
    assert not is_reply(query, reply[:-3])


def test_a_reply_may_have_other_letters_where_case_is_not_checked():
    query = compose_query(question("www.example.com A"), 7, case_bits=0b1010101010101)
    reply = b"\0\7\x84\0" + query[4:12] + query[12:].lower()
    assert not is_reply(query, reply)
    assert is_reply(query, reply, checks_case=False)
    assert not is_reply(query, reply[:-1] + b"\3", checks_case=False)
    # 0x41 in a type is no letter: A and a differ there.
    asked = compose_query(Question(WWW, 0x41), 7)
    other = compose_query(Question(WWW, 0x61), 7)
    assert not is_reply(asked, b"\0\7\x84\0" + other[4:], checks_case=False)


def test_a_server_that_could_not_read_the_query_may_leave_the_question_out():
    query = compose_query(question("www.example.com A"), 7, payload=1232)
    assert is_reply(query, b"\0\7\x80\1" + bytes(8))
    assert is_reply(query, b"\0\7\x80\4" + bytes(8))
    assert not is_reply(query, b"\0\7\x80\0" + bytes(8)), "no error"
    assert not is_reply(query, b"\0\7\x80\3" + bytes(8)), "NXDOMAIN of nothing"
    assert not is_reply(query, b"\0\7\x80\1" + b"\0\0\0\1\0\0\0\0")
    parsed = parse_response(b"\0\7\x80\1" + bytes(8))
    assert parsed.question is None and parsed.rcode == 1


@given(st.binary(max_size=80))
def test_is_reply_takes_any_octets(octets):
    query = compose_query(question("www.example.com A"), 7)
    assert not is_reply(query, octets) or octets[:2] == b"\0\7"


def test_a_section_has_fewer_dnssec_records_than_others():
    def with_records(rrtype, count):
        record = b"\0" + struct.pack(">HHIH", rrtype, 1, 300, 4) + bytes(4)
        return struct.pack(">6H", 1, 0x8000, 0, count, 0, 0) + count * record

    assert len(parse_response(with_records(TXT, 1000)).answer) == 1000
    assert len(parse_response(with_records(DNSKEY, 256)).answer) == 256
    with pytest.raises(WireError):
        parse_response(with_records(DNSKEY, 257))
