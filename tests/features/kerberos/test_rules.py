"""Rules for principals, and the limits on contexts. These tests need no Kerberos."""

import pytest

from dns_node.features.kerberos.acceptor import Context
from dns_node.features.kerberos.negotiation import Contexts, Established
from dns_node.features.kerberos.service import SUBJECT, KerberosService
from dns_node.service.access.rules import Need, known_rules, parse_rule
from dns_node.service.requests.request import Actor, principal_actor
from dns_node.store.rows import AccountRow
from dns_node.wire.rrtypes import A
from tests.interfaces.fake_node import ask, session_at

OWN = "allow update names self principals *@AD.EXAMPLE"


def may(principal, name, rules):
    actor = principal_actor(principal, {"a": AccountRow("", tuple(rules.split(";")))}, "192.0.2.1")
    return actor.may(Need("update", "ad.example", name, A), 0)


@pytest.mark.parametrize(
    ("principal", "name", "is_allowed"),
    [
        ("host/PC.ad.example@AD.EXAMPLE", "pc.ad.example", True),
        ("PC$@AD.EXAMPLE", "pc.ad.example", True),
        ("PC$@AD.EXAMPLE", "a.pc.ad.example", False),
        ("host/pc.ad.example@OTHER.AD.EXAMPLE", "pc.ad.example", False),
        ("host/pc.ad.example@ad.example", "pc.ad.example", False),
        ("HTTP/pc.ad.example@AD.EXAMPLE", "pc.ad.example", False),
        ("pc@AD.EXAMPLE", "pc.ad.example", False),
        ("host/*.ad.example@AD.EXAMPLE", "pc.ad.example", False),
        ("*$@AD.EXAMPLE", "pc.ad.example", False),
        ("_msdcs$@AD.EXAMPLE", "_msdcs.ad.example", False),
        ("a.pc$@AD.EXAMPLE", "a.pc.ad.example", False),
    ],
)
def test_only_a_machine_has_a_name_of_its_own(principal, name, is_allowed):
    assert may(principal, name, OWN) is is_allowed


def test_a_dot_within_a_label_does_not_put_a_name_below_the_machine():
    below = OWN.replace("self", "*.self")
    assert may("PC$@AD.EXAMPLE", r"a\.b.pc.ad.example", below)
    assert may("PC$@AD.EXAMPLE", r"a\\.pc.ad.example", below)
    assert not may("PC$@AD.EXAMPLE", r"a\.pc.ad.example", below)


def test_a_denial_holds_for_every_spelling_and_for_a_machine_without_a_name():
    everybody = "allow update principals *@AD.EXAMPLE"
    assert not may(
        "pc$@AD.EXAMPLE", "a.ad.example", f"deny all principals PC$@AD.EXAMPLE;{everybody}"
    )
    rules = f"deny update names *.self principals *@AD.EXAMPLE;{everybody}"
    assert not may("PC$@AD.EXAMPLE", "a.pc.ad.example", rules)
    assert not may("a.pc$@AD.EXAMPLE", "b.a.pc.ad.example", rules)
    assert may("PC$@AD.EXAMPLE", "pc.ad.example", rules)
    assert may("alice@AD.EXAMPLE", "a.pc.ad.example", rules)


def test_principals_and_the_credentials_of_an_account_do_not_share_rights():
    assert not may("alice@AD.EXAMPLE", "a.ad.example", "allow all;allow update principals bob@A")
    token = Actor("dns", "a", known_rules(("allow update principals *@AD.EXAMPLE",)))
    assert not token.may_somewhere(Need("update", "ad.example"), 0)


def test_a_zone_or_a_name_may_still_be_called_principals():
    assert parse_rule("allow keys names principals").names == ("principals",)
    assert parse_rule("allow read on a, principals types A").zones == ("a", "principals")


@pytest.mark.parametrize(
    "line",
    [
        "ACCOUNT a allow update on ad.example principals",
        "ACCOUNT a allow update on ad.example principals alice",
        "ACCOUNT a allow update on ad.example principal alice@A",
        "ACCOUNT a allow update on ad.example, principals alice@A",
        "ACCOUNT a allow update names www.ad.example, principals alice@A",
        "ACCOUNT a allow update principals alice@*",
        "ACCOUNT a allow all principals alice@A",
        "ACCOUNT a allow update principals alice@A through http",
        "ACCOUNT a allow update on ad.example names self",
        'SETTINGS transfers.rules ["allow update principals alice@A"]',
    ],
)
def test_a_rule_that_would_not_do_what_it_says_is_refused(node, line):
    revision = len(node.replica.commands)
    assert ask(session_at(node), line).exit_status != 0
    assert len(node.replica.commands) == revision


def test_an_account_for_principals_gets_no_token_and_needs_a_keytab(node):
    service = node.features.get(KerberosService)
    assert not service.problems()[SUBJECT]
    assert ask(session_at(node), f"ACCOUNT a {OWN}").exit_status == 0
    with node.store.snapshot() as snapshot:
        assert not snapshot.account("a").token_hash
    assert "kerberos.keytab" in service.problems()[SUBJECT]


def test_a_principal_displaces_its_own_contexts_before_those_of_others():
    contexts = Contexts(size_max=3, per_principal_max=2)

    def add(*names):
        for name in names:
            contexts.add(Established(Context(name, b"", chr(name[0]), 0, None), 10, b"", b""))
        return list(contexts)

    assert add(b"a1", b"b1", b"b2", b"b3", b"b4") == [b"a1", b"b3", b"b4"]
    assert add(b"c1") == [b"b3", b"b4", b"c1"]
    assert contexts.find(b"c1", 9) and not contexts.find(b"c1", 10)
