"""The text of RRSIG, NSEC and NSEC3 records, compared with that of dnspython."""

import dns.exception
import dns.rdata
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dns_node.dns.dnssec.signing import compose_types
from dns_node.wire.names import ParseError
from dns_node.wire.rdata import rdata_text, spell_master_rdata
from dns_node.wire.rrtypes import NSEC, NSEC3, RRSIG
from tests.work import count_calls


def counted(octets):
    return bytes([len(octets)]) + octets


def joined(*parts):
    return st.tuples(*parts).map(b"".join)


def exactly(size):
    return st.binary(min_size=size, max_size=size)


LABELS = st.sampled_from([b"example", b"Www", b"*"]) | st.binary(min_size=1, max_size=5)
NAMES = st.lists(LABELS.map(counted), max_size=3).map(lambda labels: b"".join(labels) + b"\0")
TYPES = st.sets(st.integers(0, 300) | st.integers(0, 65_535), max_size=6).map(compose_types)
STRINGS = st.binary(max_size=24).map(counted)
RECORDS = st.one_of(
    st.tuples(st.just(RRSIG), joined(exactly(18), NAMES, st.binary(max_size=70))),
    st.tuples(st.just(NSEC), joined(NAMES, TYPES)),
    st.tuples(st.just(NSEC3), joined(exactly(4), STRINGS, STRINGS, TYPES)),
)


def text_of_dnspython(rrtype, rdata):
    """Return None unless its text gives the same octets back."""
    try:
        text = dns.rdata.from_wire("IN", rrtype, rdata, 0, len(rdata)).to_text()
        return text if spell_master_rdata(rrtype, text, signatures=True) == rdata else None
    except ParseError, dns.exception.DNSException, ValueError:
        return None


@settings(max_examples=200)
@given(RECORDS, st.just(0) | st.integers(0, 30), st.just(b"") | st.binary(max_size=4))
def test_the_text_is_that_of_dnspython_or_generic_if_octets_would_be_lost(record, cut, tail):
    rrtype, whole = record
    rdata = whole[: max(len(whole) - cut, 0)] + tail
    generic = f"\\# {len(rdata)} {rdata.hex()}".rstrip()
    assert rdata_text(rrtype, rdata) == (text_of_dnspython(rrtype, rdata) or generic)


@pytest.mark.parametrize(
    ("rrtype", "text"),
    [
        (RRSIG, "A 13 3 300 20270101000000 20261201000000 4711 example.com. " + "QUJD" * 8),
        (NSEC, "www.example.com. A RRSIG NSEC"),
        (NSEC3, "1 0 0 - 2t7b4g4vsa5smi47k61mv5bv1a22bojr A RRSIG"),
    ],
)
def test_writing_a_record_of_the_signer_takes_few_calls(rrtype, text):
    """A signed zone has three of them for each name."""
    rdata = spell_master_rdata(rrtype, text, signatures=True)
    assert rdata_text(rrtype, rdata) == text
    assert count_calls(lambda: rdata_text(rrtype, rdata)) < 80
