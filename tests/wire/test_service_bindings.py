"""The ``ech`` value of SVCB and HTTPS records is opaque."""

import pytest

from dns_node.wire.rdata import (
    RdataParseError,
    canonical_rdata,
    parse_rdata,
    parse_type,
    rdata_text,
)

HTTPS = parse_type("HTTPS")
OCTETS = bytes.fromhex("0001 00 0003 0002 003c 0005 0003") + b"abc"


@pytest.mark.parametrize(
    "text", ["1 . ech=YWJj port=60", '1 . (port=60 ech="YWJj")', f"\\# 16 {OCTETS.hex()}"]
)
def test_any_octets_are_kept(text: str) -> None:
    assert parse_rdata(HTTPS, text) == canonical_rdata(HTTPS, OCTETS) == OCTETS
    assert rdata_text(HTTPS, OCTETS) == '1 . port="60" ech="YWJj"'


def test_the_value_of_another_parameter_stays_text() -> None:
    assert parse_rdata(HTTPS, '1 . key999="a ech=YWJj b"').endswith(b"a ech=YWJj b")


@pytest.mark.parametrize(
    "text", ["1 . ech=YWJ", "1 . ech=YWJj ech=YWJj", "0 . ech=YWJj", "\\# 7 00010000050003"]
)
def test_other_mistakes_are_refused(text: str) -> None:
    with pytest.raises(RdataParseError):
        parse_rdata(HTTPS, text)
