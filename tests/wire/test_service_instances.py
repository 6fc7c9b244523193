"""DNS-SD instance names stay UTF-8 (RFC 6763 section 4.1.3), while host names become A-labels."""

import pytest

from dns_node.config.spellings import ascii_pattern
from dns_node.wire.display import display_name, display_rdata
from dns_node.wire.names import name_text, parse_name, spell_name
from dns_node.wire.rdata import spell_rdata
from dns_node.wire.rrtypes import PTR


@pytest.mark.parametrize(
    ("text", "origin", "expected"),
    [
        ("Büro._ipp._tcp", "test", r"B\195\188ro._ipp._tcp.test."),
        ("Büro", "_ipp._tcp.test", r"B\195\188ro._ipp._tcp.test."),
        (r"1\.\ Ü._sip._UDP.büro.", "test", r"1\.\032\195\156._sip._UDP.xn--bro-hoa."),
        (r"\195\188._ipp._tcp.büro.", "test", r"\195\188._ipp._tcp.xn--bro-hoa."),
        ("ü._sub._ipp._tcp", "test", r"\195\188._sub._ipp._tcp.test."),
        ("xn--bro-hoa._ipp._tcp", "test", "xn--bro-hoa._ipp._tcp.test."),
        ("büro.test.", "_ipp._tcp.test", "xn--bro-hoa.test."),
        ("_ipp._tcp.büro", "test", "_ipp._tcp.xn--bro-hoa.test."),
    ],
)
def test_owners_data_and_display_agree(text: str, origin: str, expected: str) -> None:
    name = spell_name(expected)
    assert spell_name(text, parse_name(origin)) == name
    assert spell_rdata(PTR, text, parse_name(origin)) == name
    assert spell_name(display_name(name)) == name


def test_an_instance_is_displayed_as_it_was_written() -> None:
    text = "Büro._ipp._tcp.büro.test."
    assert display_name(spell_name(text)) == display_rdata(PTR, spell_name(text)) == text


def test_patterns_are_encoded_like_names() -> None:
    pattern = "Büro*._ipp._tcp.büro.test."
    assert ascii_pattern(pattern) == name_text(parse_name(pattern))
