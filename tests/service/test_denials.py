"""Rules that deny: the first match decides, and doubt refuses."""

import pytest

from dns_node.cluster.operations.secrets import PutAccount
from dns_node.cluster.operations.settings import PutSetting
from dns_node.diagnostics.errors import InputError
from dns_node.features.accounts.openid.people import rules_of
from dns_node.service.access.rule_warnings import check_new_rules
from dns_node.service.access.rules import Need, expand_role, known_rules
from dns_node.service.requests.request import Actor
from dns_node.store.rows import AccountRow
from dns_node.wire.rrtypes import AAAA, A


def actor(rules: str, address: str = "192.0.2.1") -> Actor:
    return Actor("http", "web", known_rules(expand_role(rules)), address)


def test_the_first_rule_that_matches_decides():
    rules = "allow read from 10.0.0.1; deny read from 10.0.0.0/8; allow read"
    for address, expected in ("10.0.0.1", True), ("10.0.0.2", False), ("192.0.2.1", True):
        assert actor(rules, address).may(Need("read"), 0) == expected


def test_a_denial_refuses_whatever_includes_it():
    web = actor("deny update on a.test names www.a.test types A; allow all")
    scope = "a.test", "www.a.test", A
    assert not any(web.may(Need("update", *scope[:length]), 0) for length in range(4))
    assert not web.may(Need("all"), 0)
    assert web.may(Need("update", "a.test", "www.a.test", AAAA), 0)
    assert web.may(Need("update", "b.test"), 0)
    assert web.may_somewhere(Need("update", "a.test"), 0)


def test_a_malformed_denial_denies_everything():
    assert not actor("deny teleport; allow all").may(Need("read"), 0)
    assert rules_of("ab", {"a": ["viewer"], "b": ["deny teleport"]}) == ("deny all", "allow read")


def test_a_denial_at_the_end_is_refused():
    with pytest.raises(InputError):
        check_new_rules(["allow all", "deny drop"], ())


def test_denials_need_schema_5():
    assert PutAccount("web", AccountRow("", ("DENY drop", "allow all"), "")).needed_schema() == 5
    assert PutSetting("transfers.rules", '["deny all"]').needed_schema() == 5
    assert PutSetting("openid.groups", '{"a": ["allow read; deny all"]}').needed_schema() == 5
    assert PutSetting("openid.groups", '{"deny": ["viewer"]}').needed_schema() == 1
