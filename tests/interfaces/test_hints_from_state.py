"""A line that finds nothing to act on is told what does exist."""

import pytest

from dns_node.interfaces.console.session import Session
from tests.interfaces.fake_node import ask


@pytest.mark.parametrize(
    ("setup", "line", "meant"),
    [
        ("DEVICE add Tablet 192.0.2.2", "DEVICE show Tablt", "Tablet"),
        ("ADD: w.a.example A 10.0.0.1 view=kids", "REMOVE: w.a.example A 10.0.0.1", "view=kids"),
        ("BLOCK add ad.a.example force", "REMOVE: ad.a.example A", "BLOCK remove ad.a.example"),
        ("LOCAL add nas.lan 10.0.0.9", "REMOVE: nas.lan A", "LOCAL"),
        ("LOCAL add nas.lan 10.0.0.9", "SHOW nas.lan", "LOCAL"),
        ("LOCAL add nas.lan 10.0.0.9", "LOCAL add nas.lan 10.0.0.8", "LOCAL show"),
        ("LOCAL add nas.lan 10.0.0.9", "LOCAL add files.lan nas", '"nas."'),
        *(
            ("ADD: w.garden.example TXT x", f"ACCOUNT team zone {typed}.example", "garden.example")
            for typed in ("gardden", "agrden", "harden", "garen")
        ),
    ],
)
def test_the_answer_names_what_exists(console: Session, setup: str, line: str, meant: str) -> None:
    for each in ("ADD: w.a.example A 192.0.2.1", "VIEW add kids 192.0.2.0/24", setup):
        assert ask(console, each).exit_status == 0
    assert meant in " ".join(ask(console, line).lines)


@pytest.mark.parametrize(
    ("line", "is_accepted", "meant"),
    [
        ("ADD: k.shop.exmaple A 192.0.2.9", True, "shop.example"),
        ("ADD: 192.0.2.7.in-addr.arpa PTR w.shop.example", True, "7.2.0.192.in-addr.arpa"),
        ("ACCOUNT add k allow update on w.shop.example", True, "names w.shop.example"),
        ("ACCOUNT add k allow transfer on shop.example to 192.0.2.9", False, "from 192.0.2.9"),
        ("ZONE add 198.51.100", False, "198.51.100.0/24"),
        ("ZONE add b.example ns=a.example.net,b.example.net", False, "ns="),
    ],
)
def test_a_likely_mistake_is_answered_with_what_was_meant(console, line, is_accepted, meant):
    for each in (
        "ADD: w.shop.example A 192.0.2.1",
        "ADD: 1.2.0.192.in-addr.arpa PTR w.shop.example",
    ):
        assert ask(console, each).exit_status == 0
    reply = ask(console, line)
    assert (reply.exit_status == 0) == is_accepted
    assert meant in " ".join(reply.lines)
