"""Everyday record data are read without dnspython, and come to the same octets."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.wire.names import ParseError
from dns_node.wire.rdata import spell_master_rdata, spell_rdata
from dns_node.wire.rrtypes import AAAA, CNAME, MX, NS, PTR, TXT, A


def joined(separator, parts, most):
    """Return texts of up to *most* of *parts*."""
    return st.lists(st.sampled_from(parts), min_size=1, max_size=most).map(separator.join)


hosts = joined(".", ("a", "Mail", "_x", "*", "xn--a", "0", "", "a" * 63, "b" * 64), 5)
data = st.one_of(
    st.tuples(st.just(A), st.ip_addresses(v=4).map(str)),
    st.tuples(st.just(A), joined(".", ("0", "00", "09", "10", "255", "256", "", "+1", "٣"), 5)),
    st.tuples(st.just(AAAA), st.ip_addresses(v=6).map(str)),
    st.tuples(st.just(AAAA), joined(":", ("", "0", "1", "0aB", "ffff", "12345", "1.2.3.4"), 10)),
    st.tuples(st.just(AAAA), joined(":", ("", "1", "2", "3", "4", "5", "6", "7"), 10)),
    st.tuples(st.sampled_from((CNAME, NS, PTR)), hosts),
    st.tuples(st.just(MX), st.builds("{:03} {}".format, st.integers(0, 99_999), hosts)),
    st.tuples(
        st.just(TXT), joined("", ("a", " ", ";", "(", "@", "\\\\", "~"), 9).map('"{}"'.format)
    ),
)


def read(spell, *given):
    """Return what *spell* reads; None if it refuses."""
    try:
        return spell(*given)
    except ParseError:
        return None


@given(data, st.sampled_from((None, b"\7Example\0")))
def test_typed_data_are_read_as_dnspython_reads_them(typed, origin):
    assert read(spell_rdata, *typed, origin) == read(spell_master_rdata, *typed, origin)


@pytest.mark.parametrize(
    ("rrtype", "text"),
    [
        (A, "192.0.2.256"),
        (A, "192.0.2.01"),
        (A, "192.0.2"),
        (AAAA, "1:2:3:4:5:6:7"),
        (AAAA, "1:2:3:4:5::6:7:8:9"),
        (AAAA, "1::2::3"),
        (MX, "65536 mail.example"),
        (CNAME, "a..example"),
    ],
)
def test_data_that_are_nearly_right_are_refused(rrtype, text):
    assert read(spell_rdata, rrtype, text) is None
