"""The fast formatters give the text of dnspython."""

import struct

import dns.rdata
from hypothesis import example, given
from hypothesis import strategies as st

from dns_node.wire.plain_text import PLAIN_TEXTS
from dns_node.wire.rrtypes import AAAA

labels = st.binary(min_size=1, max_size=3) | st.sampled_from([b"www", b"Ab", b"@", b'"', b"a b"])
strings = st.lists(labels, max_size=3).map(lambda x: b"".join(bytes([len(y)]) + y for y in x))
targets = st.builds(lambda n, name: b"\1" * n + name + b"\0", st.sampled_from([0, 2, 6]), strings)
soas = st.builds(lambda one, two: one + two + bytes(range(20)), targets, targets)


def check(rrtype, rdata):
    if (text := PLAIN_TEXTS[rrtype](rdata)) is not None:
        assert text == dns.rdata.from_wire(1, rrtype, rdata, 0, len(rdata)).to_text()


@given(st.binary(max_size=17) | strings | targets | soas)
@example(b'\1"')
@example(b"\xc0\0\2\1")
def test_any_octets_get_the_text_of_dnspython_or_none(rdata):
    for rrtype in PLAIN_TEXTS:
        check(rrtype, rdata)


def test_rfc5952_4_2_the_first_longest_run_of_zeros_is_left_out():
    for bits in range(256):
        check(AAAA, struct.pack("!8H", *(0xA00 * (bits >> n & 1) for n in range(8))))
