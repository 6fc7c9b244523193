"""ACCOUNT: rules as people and shells write them."""

import re

import pytest

from dns_node.diagnostics.errors import InputError
from dns_node.features.accounts.accounts import find_actor
from dns_node.features.accounts.actions import list_accounts
from dns_node.features.accounts.tsig_keys import open_key, tsig_accounts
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
        ("", ()),
    ],
)
def test_rules_are_read(console, text, rules):
    found = console.table.parse(f"ACCOUNT {text}").invocation
    assert (tuple(found.body.rules) if found.body else ()) == rules
    assert (found.action is not list_accounts) == bool(text)


@pytest.mark.parametrize("change", ["viewer", "token", "delete"])
def test_an_account_that_is_named_like_a_keyword_needs_a_final_dot(console, change):
    assert console.table.parse(f"ACCOUNT list. {change}").invocation.path == {"name": "list"}
    with pytest.raises(InputError):
        console.table.parse(f"ACCOUNT list {change}")


@pytest.mark.parametrize("text", ["ci zone", "ci viewer example.com"])
def test_a_template_takes_a_zone_or_none(console, text):
    with pytest.raises(InputError, match="zone"):
        console.table.parse(f"ACCOUNT {text}")


@pytest.mark.parametrize("secret", ["hmac-sha256:c2VjcmV0c2VjcmV0c2U=", "hmac-md5"])
def test_a_new_key_without_rules_is_refused_with_an_example_of_a_rule(console, secret):
    with pytest.raises(InputError, match="allow transfer") as raised:
        console.table.parse(f"ACCOUNT add xfer tsig {secret}")
    assert secret not in str(raised.value)


def test_other_rules_make_no_token_for_an_account_that_has_only_a_key(console, node):
    node.store.keys = lambda: first_keyring()[1]
    assert ask(console, "ACCOUNT ns2 tsig allow transfer").exit_status == 0
    assert "token" not in str(ask(console, "ACCOUNT ns2 allow read").lines)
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


@pytest.fixture
def anna(console, node):
    node.store.keys = lambda: first_keyring()[1]
    assert ask(console, "ACCOUNT add anna zone a.example").lines[0].startswith("anna_")


@pytest.mark.parametrize(("words", "status"), [
    ("list", 0), ("show anna", 0), ("show ben", 1), ("add ben", 1), ("add viewer", 1),
    ("add anna viewer", 1), ("add anna tsig viewer", 1), ("new tsig allow transfer", 1),
    ("set ben viewer", 1), ("anna admin", 1), ("delete viewer", 1), ("anna delete dry-run", 0),
    ("add ben viewer --dry-run", 0), ("ben tsig dry-run allow transfer", 0),
    ("add ben zone a.example for 2h", 1), ("add ben zone a.example tsig", 1), ("remov anna", 1),
    ("set anna token dry-run", 0), ("dry-run set anna tsig", 0), ("anna allow read dry-run", 0),
])  # fmt: skip
def test_dry_runs_and_mistakes_change_nothing_and_show_no_secret(
    console, node, anna, words, status
):
    before = node.machine.revision()
    reply = ask(console, f"ACCOUNT {words}")
    assert (reply.exit_status, node.machine.revision()) == (status, before)
    assert not re.search(r"[\w+/]{40}", str(reply.lines))


@pytest.mark.parametrize(
    "words", ["set anna viewer", "anna viewer", "anna tsig viewer", "delete anna", "anna remove"]
)
def test_the_rules_that_an_account_loses_are_shown(console, anna, words):
    old = "allow read, update on a.example"
    assert old in str(ask(console, f"ACCOUNT {words}").lines)
    assert old not in str(ask(console, "ACCOUNT list").lines)


@pytest.mark.parametrize("name", ["list", "delete", "tsig", "dry-run", "help", "-h"])
def test_a_final_dot_makes_any_word_a_name(console, node, name):
    assert ask(console, f"ACCOUNT {name}. viewer").lines[0].startswith(f"{name}_")


def test_each_shell_argument_with_spaces_is_a_rule(console):
    rules = ["allow transfer from 2001:db8::/32", "allow read"]
    body = console.table.parse("ACCOUNT", ["add", "ns2", "tsig", *rules]).invocation.body
    assert (body.rules, body.tsig) == (rules, "")
