"""ACCOUNT: rules as people and shells write them."""

import pytest

from dns_node.diagnostics.errors import InputError
from dns_node.features.accounts.accounts import find_actor
from dns_node.features.accounts.actions import list_accounts
from dns_node.features.accounts.tsig_keys import open_key, tsig_accounts
from dns_node.features.accounts.verbs import read_account
from dns_node.features.transfers.processes.clients import find_actor as find_signer
from dns_node.wire.names import parse_name
from tests.cluster.operations.keyrings import first_keyring
from tests.interfaces.fake_node import ask


@pytest.mark.parametrize(
    ("text", "rules"),
    [
        ("ci operator", ("allow read, update, apex, create, drop, keys, resolver",)),
        ("ci zone example.com", ("allow read, update on example.com",)),
        ("ci allow read; allow update on a.example", ("allow read", "allow update on a.example")),
        ('ci "allow read" "allow keys"', ("allow read", "allow keys")),
        ("ci delete", ()),
        ("ci", ()),
        ("", ()),
    ],
)
def test_rules_are_read(text, rules):
    found = read_account(text, 0)
    assert (tuple(found.body.rules) if found.body else ()) == rules
    assert (found.action is not list_accounts) == (len(text) > 2)


@pytest.mark.parametrize("text", ["ci zone", "ci viewer example.com"])
def test_a_template_takes_a_zone_or_none(text):
    with pytest.raises(InputError, match="usage"):
        read_account(text, 0)


def test_other_rules_make_no_token_for_an_account_that_has_only_a_key(console, node):
    node.store.keys = lambda: first_keyring()[1]
    assert ask(console, "ACCOUNT ns2 tsig allow transfer").exit_status == 0
    assert [line[:2] for line in ask(console, "ACCOUNT ns2 allow read").lines] == ["OK"]
    with node.store.snapshot() as snapshot:
        assert not snapshot.account("ns2").token_hash
    assert ask(console, "ACCOUNT ns2 token").lines[0].startswith("ns2_")
    assert ask(console, "ACCOUNT ns2 allow transfer").lines[0].startswith("the token stays")


LONGEST = ".".join(["a" * 63] * 3 + ["b" * 61])


@pytest.mark.parametrize(
    ("typed", "name"),
    [
        ("DHCP_UPDATER", "dhcp_updater"),
        ("_acme.Example.COM.", "_acme.example.com"),
        (r"a:b\032c\.d", r"a\058b\032c\046d"),
        (LONGEST, LONGEST),
    ],
)
def test_rfc8945_4_2_a_key_may_have_any_domain_name(console, node, typed, name):
    keys = first_keyring()[1]
    node.store.keys = lambda: keys
    assert ask(console, f"ACCOUNT {typed} tsig allow transfer").exit_status == 0
    token = ask(console, f"ACCOUNT {name} token").lines[0]
    with node.store.snapshot() as snapshot:
        [(account, sealed)] = tsig_accounts(snapshot)
        assert (account, open_key(snapshot, account, sealed, keys).name) == (
            name,
            parse_name(typed),
        )
        assert find_signer(snapshot, parse_name(typed), "192.0.2.1", ()).account is not None
        assert find_actor(snapshot, token, "http", "192.0.2.1").name == name
    assert ask(console, f"ACCOUNT {typed} delete").exit_status == 0


@pytest.mark.parametrize("name", ["a..b", "a" * 64, f"{LONGEST}b"])
def test_a_key_needs_a_domain_name(console, node, name):
    node.store.keys = lambda: first_keyring()[1]
    assert ask(console, f"ACCOUNT {name} tsig allow transfer").exit_status != 0
    with node.store.snapshot() as snapshot:
        assert not snapshot.accounts()
