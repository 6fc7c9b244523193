"""The answer to a plausible mistake names what the user meant."""

import re

import pytest

from dns_node.diagnostics.suggestions import nearest
from dns_node.features.zone_files.zone_verbs import add_zone
from dns_node.interfaces.console.session import Session
from dns_node.service.actions.foreign_terms import HINTS
from tests.interfaces.fake_node import ask


@pytest.mark.parametrize(
    ("line", "meant"),
    [
        ("ROLLBACK;", "ABORT"),
        ("ACCOUNT add bob", "operator"),
        ("BLOCK add https://lists.example/hosts.txt", "LIST add"),
        ("ROUTE add 192.0.2.3 lan", "ROUTE add lan"),
        ("ROUTE add lan 192.0.2.3 5353", ":5353"),
        ("HIDE www.example.com kids", "view=NAME is missing"),
        ("HELP ADD", "[zone=ZONE] NAME"),
        ("HELP cluster", "MEMBER"),
        ("HELP resolver", "FLUSH"),
        ("START", "mean: BEGIN"),
        ("dnssec status", "DNSSEC example.com"),
        ("ADD: a.example.com 192.0.2.1", "ADD: a.example.com A 192.0.2.1"),
        ("ROLLBACK 5", "UNDO"),
        ("REMOVE: device Tablet", "DEVICE remove"),
        ("SHOW devices;", "DEVICE list"),
        ("SHOW www.example.com;", "semicolon"),
        ("REPLACE: www.example.com TTL 60", "60 A"),
        ("ADD: www.example.com A 2001:db8::1", "AAAA"),
        ("ADD: www.example.com SVR 1 1 1 a.example", "SRV"),
        ("ALLOW add 192.0.2.0/24", "access.recursion"),
        ("named-checkzone a.example db.a", "LOAD"),
        ("HELP allow-transfer", "transfers.rules"),
        ("SETTINGS also-notify 192.0.2.1", "transfers.notify"),
        ("FLUSH a.example", "FLUSH name a.example"),
        ("DEVICE remvoe Tablet", "mean remove"),
        ("LIST remove 1", "LIST list"),
        ("HELP transfers.secondaries", '"primaries"'),
        ("BLOCKING resume", "no pause"),
        ("SETTINGS access.recursion 192.0.2.0/24", "access.recursion add"),
    ],
)
def test_the_answer_names_what_was_meant(console: Session, line: str, meant: str) -> None:
    assert meant in " ".join(ask(console, line).lines)


@pytest.mark.parametrize(
    ("setup", "line", "meant"),
    [
        (
            "BLOCK add a.example view=kids",
            "BLOCK remove a.example",
            "BLOCK remove a.example view=kids",
        ),
        ("BLOCK add a.example", "ALLOW remove a.example view=kids", "BLOCK remove a.example"),
        (
            "LIST add https://a.example/l allow",
            "LIST remove https://a.example/l",
            "LIST remove https://a.example/l allow",
        ),
    ],
)
def test_a_removal_in_the_wrong_place_gets_a_line_that_works(
    console: Session, setup: str, line: str, meant: str
) -> None:
    ask(console, "VIEW add kids 192.0.2.0/24")
    ask(console, setup)
    assert meant in " ".join(ask(console, line).lines)
    assert ask(console, meant).exit_status == 0


@pytest.mark.parametrize(
    ("setup", "line", "meant"),
    [
        ("BLOCK add tracker.example", "BLOCK remove traker.example", "tracker.example"),
        ("LIST add https://a.example/ads.txt", "LIST remove ads.txt", "https://a.example/ads.txt"),
        ("ROUTE add corp.example 127.0.0.1", "ROUTE remove crop.example", "corp.example"),
        ("ADD: www.shop.example A 192.0.2.1", "ACCOUNT add a zone shop.exmaple", "shop.example"),
        ("ADD: www.shop.example A 192.0.2.1", "EXPORT shpo.example", "shop.example"),
        ("ACCOUNT add anna viewer", "ACCOUNT show ana", "anna"),
    ],
)
def test_an_unknown_name_gets_the_nearest_one(
    console: Session, setup: str, line: str, meant: str
) -> None:
    ask(console, setup)
    assert meant in " ".join(ask(console, line).lines)


@pytest.mark.parametrize(
    "line",
    [
        "DEVICE move Tablet kids",
        "SETUP disallow 10.0.0.0/8",
        "server 192.0.2.1",
        "ADD: 192.0.2.1 A www.example.com",
        "LOCAL remove 192.0.2.1",
        "LOCAL add a.lan,b.lan 192.0.2.1",
        "SERVICE add for 1h",
        "SETUP allow 192.168.1.0 255.255.255.0",
        "ROUTE add default 192.0.2.1",
        "restart",
        "LOCAL add 'a.lan' 192.0.2.1",
        "SETUP ads 10.0.0.0/8 query-log=off",
        "ZONE add a.example ns=ns1",
    ],
)
def test_an_unclear_line_is_refused_without_a_guess(console: Session, line: str) -> None:
    reply = ask(console, line)
    assert reply.exit_status == 1
    assert not re.search("Did you mean|in-addr|BEGIN", " ".join(reply.lines))


@pytest.mark.parametrize(
    ("line", "meant", "clear_line"),
    [
        ("BLOCK add hosts.txt force", "LIST add", "BLOCK add txt.example"),
        ("ALLOW add good.list force", " allow", "ALLOW add list.example"),
        ("VIEW add a 192.0.2.0", "prefix", "VIEW add b 198.51.100.0/24 192.0.2.10"),
    ],
)
def test_a_valid_line_that_may_mean_something_else_gets_a_warning(
    console: Session, line: str, meant: str, clear_line: str
) -> None:
    doubtful, clear = ask(console, line), ask(console, clear_line)
    assert doubtful.exit_status == clear.exit_status == 0
    assert meant in " ".join(doubtful.lines)
    assert meant not in " ".join(clear.lines)


@pytest.mark.parametrize(
    ("line", "meant", "wrong"),
    [
        ("LIST add hosts.txt", "file:///", "BLOCK add"),
        ("BLOCK add 0.0.0.0 a.example", "hosts file", "access.recursion"),
        (r"BLOCK add (^|\.)a\.example$", '"a.example"', "backslash"),
        ("SETTINGS recursion.upstreams quad9", "IP address", "://quad9"),
        ("SETTINGS recursion.upstreams localhost#5335", "127.0.0.1:5335", "://localhost"),
    ],
)
def test_a_refusal_gives_no_wrong_advice(
    console: Session, line: str, meant: str, wrong: str
) -> None:
    text = " ".join(ask(console, line).lines)
    assert meant in text
    assert wrong not in text


def test_the_help_that_foreign_terms_refer_to_exists(console: Session) -> None:
    for line in set(re.findall(r"HELP [\w.]*\w", " ".join(HINTS.values()))):
        assert ask(console, line).exit_status == 0, line


def test_show_names_only_the_service_that_was_asked_for(console: Session) -> None:
    ask(console, "SERVICE add chat video")
    assert [line.split()[0] for line in ask(console, "SERVICE show chat").lines[1:]] == ["chat"]


def test_a_common_suffix_does_not_make_names_alike() -> None:
    assert nearest("shop.example.com", ["mail.example.com"]) == ""


@pytest.mark.parametrize(
    ("name", "meant", "clear_name"),
    [
        ("secondary", "ZONE add-secondary", "secondary.example"),
        ("db.lab", "LOAD", "lab"),
        ("a.example.zone", "LOAD", "example.zone"),
    ],
)
def test_a_zone_named_like_a_type_or_file_warns(name: str, meant: str, clear_name: str) -> None:
    assert meant in " ".join(add_zone(name).warnings)
    assert not add_zone(clear_name).warnings
