"""The quick way to read a network agrees with the library."""

from ipaddress import ip_network

from hypothesis import given
from hypothesis import strategies as st

from dns_node.config.network_ranges import plain_span
from tests.examples import examples

PARTS = st.sampled_from(["0", "0", "0", "00", "1", "128", "255", "256", "ff00", "10000", ""])
TEXTS = st.builds(
    "{}/{}".format,
    st.lists(PARTS, min_size=3, max_size=5).map(".".join)
    | st.lists(PARTS, min_size=2, max_size=9).map(":".join),
    st.sampled_from([0, 1, 8, 24, 32, 33, 64, 128, 129]),
)


@examples(2000)
@given(TEXTS | st.builds(ip_network, st.ip_addresses()).map(str))
def test_what_is_read_quickly_is_the_network_that_the_library_reads(text):
    if span := plain_span(text):
        network = ip_network(text)
        assert span == (network.max_prefixlen // 8, int(network[0]), int(network[-1]) + 1)


def test_usual_networks_are_read_quickly():
    assert all(map(plain_span, ["10.0.0.0/8", "fd00::/8", "2001:db8::1:0/112"]))
