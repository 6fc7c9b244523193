"""Reverse names, and the names of classless zones."""

from ipaddress import ip_address

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.features.reverse.names import address_of, classless_range, name_of
from dns_node.wire.names import parse_name


@given(st.ip_addresses())
def test_the_name_of_an_address_stands_for_that_address(address):
    assert address_of(name_of(address.packed)) == address.packed


@pytest.mark.parametrize(
    "name", ["5.0/25.2.0", "5.0-127.2.0", "5.shop.2.0", "5.0.2.0", "5.2.0/22.0"]
)
def test_rfc2317_names_stand_for_their_address(name):
    assert address_of(parse_name(f"{name}.192.in-addr.arpa")) == ip_address("192.0.2.5").packed


@pytest.mark.parametrize(
    "name",
    [".", "arpa", "2.0.192.in-addr.arpa", "05.2.0.192.in-addr.arpa", "5.2.0.192.example.com"],
)
def test_other_names_stand_for_no_address(name):
    assert address_of(parse_name(name)) is None


@pytest.mark.parametrize(("label", "first", "last"), [
    ("64/26", 64, 127), ("64-26", 64, 127), ("64-127", 64, 127), ("26/64", 64, 127),
    ("26-64", 64, 127), ("0-25", 0, 127), ("0-31", 0, 31), ("0/31", 0, 1), ("10-20", 10, 20),
    ("65/26", 0, -1), ("0/24", 0, -1), ("200-300", 0, -1), ("shop", 0, -1),
])  # fmt: skip
def test_the_name_of_a_classless_zone_tells_its_addresses(label, first, last):
    assert classless_range(label.encode()) == range(first, last + 1)
