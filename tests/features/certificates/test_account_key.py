"""Replacing the key of the cluster's account at the authority."""

import pytest

from dns_node.features.certificates.authority import Authority
from dns_node.features.certificates.state import account_secret, effective_section, read_secret
from tests.features.certificates.authority import ACCOUNT, KEY_CHANGE, problem
from tests.features.certificates.conftest import NAME
from tests.interfaces.http.conftest import Client
from tests.worlds import WORLD

LINE, PATH = "CERTIFICATE account-key", "/v1/certificate/account-key"


@pytest.fixture
def node(node, authority):
    node.do(f"CERTIFICATE set {NAME} directory={authority.url}")
    authority.requests.clear()
    return node


def account(node):
    """Return the section `acme` and the stored key of its account."""
    with node.store.snapshot() as snapshot:
        section = effective_section(snapshot, node.settings)
        return section, read_secret(snapshot, account_secret(section), node.store.keys())


def works(section, key):
    return Authority(WORLD, section).log_in(key, "") == key


def test_rfc8555_7_3_5_the_account_stays_and_the_old_key_stops_working(node, authority):
    old = account(node)
    assert Client(node, "allow settings").ask("POST", PATH)[0] == 200
    assert node.step().issued
    assert all(each.get("onlyReturnExisting") for each in authority.payloads(ACCOUNT))
    assert works(*account(node)) and not works(*old)


def test_if_somebody_else_has_changed_the_key_a_new_account_is_registered(node):
    section, key = account(node)
    other = Authority(WORLD, section)
    other.log_in(key, "")
    other.change_key()
    assert any("warning" in line for line in node.do(LINE))
    assert works(*account(node))


def test_the_new_key_is_stored_even_if_the_revision_changes_meanwhile(node, authority):
    def change():
        authority.hooks.clear()
        node.do("ADD: www.example.com A 192.0.2.2")

    authority.hooks[KEY_CHANGE] = change
    node.do(f"{LINE} if-revision={node.revision()}")
    assert not authority.hooks and works(*account(node))


def test_a_repeated_operation_changes_the_key_once(node, authority):
    line = f"{LINE} operation={node.store.new_id().hex()}"
    node.do(line, line)
    assert len(authority.payloads(KEY_CHANGE)) == 1 and works(*account(node))


def test_a_refusal_by_the_authority_changes_nothing(node, authority):
    before = node.revision()
    authority.hooks[KEY_CHANGE] = lambda: problem(500, "serverInternal")
    assert (node.say(LINE).exit_status, node.revision()) == (1, before)
    assert works(*account(node))


@pytest.mark.parametrize(
    ("before", "option", "exit_status"),
    [
        ("CERTIFICATE", "dry-run", 0),
        ("CERTIFICATE", "if-revision=1", 1),
        ("CERTIFICATE off", "", 1),
        ("SETTINGS quiet true", "", 1),
    ],
)
def test_a_dry_run_or_a_refused_request_does_not_reach_the_authority(
    node, authority, before, option, exit_status
):
    node.do(before)
    assert (node.say(f"{LINE} {option}").exit_status, authority.requests) == (exit_status, [])
