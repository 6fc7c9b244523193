"""The rights in another configuration become rules that mean the same."""

import json
from dataclasses import replace
from itertools import product

import pytest

from dns_node.config.cluster_settings import parse_setting
from dns_node.config.secondary_servers import parse_secondary
from dns_node.config.shared_settings import LIVE
from dns_node.integrations.importing.import_state import ImportedRules
from dns_node.integrations.importing.model.configuration import (
    ConfiguredZone,
    Grant,
    OtherConfiguration,
    OtherServer,
)
from dns_node.integrations.importing.node_client import Setting
from dns_node.integrations.importing.rights import (
    RULE_OCTETS_MAX,
    confine_rules,
    import_rights,
    notify_entries,
    rules_by_key,
)
from dns_node.service.access.rules import Need, parse_rule
from dns_node.transfers.tsig_key import TsigKeyText
from dns_node.wire.names import parse_name

OFFICE = Grant("transfer", ("192.0.2.0/24",))
SIGNED = Grant("transfer", key="NS2.")
UPDATE = Grant("update", ("192.0.2.0/24",))


def zones(count, *grants, inherited=("transfer",), name="z"):
    return [
        ConfiguredZone(
            parse_name(f"{name}{n}.example"),
            f"conf:{n}",
            "file",
            grants=grants,
            inherited=frozenset(inherited),
        )
        for n in range(count)
    ]


def first_import(*arguments):
    return import_rights(*arguments, ImportedRules())


class FakeNode:
    """A node with zones, accounts and rules that has the methods of `RunningNode`."""

    def __init__(self, *names, is_dry_run=False):
        self.names, self.is_dry_run = names, is_dry_run
        self.rules_of, self.rules, self.changes = {}, [], []

    def zone_names(self):
        return set(self.names)

    def accounts(self):
        return dict(self.rules_of)

    def setting(self, name):
        return Setting(self.rules, overridden=False)

    def put_setting(self, name, value):
        if not self.is_dry_run:
            self.changes.append(name)
            self.rules = value

    def put_rules(self, name, rules):
        self.put_account(name, None, rules)

    def put_account(self, name, key, rules):
        self.changes.append(name)
        self.rules_of[name] = list(rules)


def test_many_zones_are_spread_over_rules_that_allow_each_of_them():
    rules = rules_by_key(zones(300, OFFICE))[""]
    assert max(map(len, rules)) < RULE_OCTETS_MAX + 50
    read = [parse_rule(rule) for rule in rules]
    for n in range(300):
        need = Need("transfer", f"z{n}.example")
        assert sum(rule.allows(need, "192.0.2.1", 0) for rule in read) == 1
        assert not any(rule.allows(need, "198.51.100.1", 0) for rule in read)


@pytest.mark.parametrize(("there", "rule"), [
    ((), "allow transfer from 192.0.2.0/24"),
    (("other.example.",), "allow transfer on z0.example, z1.example from 192.0.2.0/24"),
])  # fmt: skip
def test_a_right_to_all_zones_does_not_reach_zones_that_were_there_before(there, rule):
    node = FakeNode("z0.example.", "z1.example.", *there)
    assert list(first_import(node, OtherConfiguration(), zones(2, OFFICE)))
    assert node.rules == [rule]


def test_a_second_import_changes_nothing_even_if_there_are_more_zones():
    node = FakeNode("z0.example.", "z1.example.")
    found = OtherConfiguration(keys=(TsigKeyText("ns2", "hmac-sha256", "c2VjcmV0IG9mIA=="),))
    said = list(first_import(node, found, zones(2, OFFICE, SIGNED)))
    assert said and len(node.changes) == 2
    node.names += ("new.example.",)
    assert not list(first_import(node, found, zones(2, OFFICE, SIGNED)))
    assert len(node.changes) == 2


def test_what_is_not_taken_over_is_said_and_a_dry_run_changes_nothing():
    node = FakeNode(is_dry_run=True)
    said = list(first_import(node, OtherConfiguration(), zones(1, OFFICE, UPDATE, SIGNED)))
    assert not node.changes
    assert sum(line.startswith(("Not taken over", "Key ns2 not taken over")) for line in said) == 2


@pytest.mark.parametrize(("grant", "secret", "zone"), [
    (Grant("transfer", key="ns2"), "c2VjcmV0 allow all;", "a.example"),
    (Grant("transfer", key="ns2 tsig hmac-sha256:c2VjcmV0 allow all;"), "c2VjcmV0", "a.example"),
    (Grant("update", key="ns2", names=("www; allow all",)), "c2VjcmV0", "a.example"),
    (Grant("update", key="ns2", types=("A; allow all",)), "c2VjcmV0", "a.example"),
    (Grant("update", key="ns2"), "c2VjcmV0", "a,victim.example"),
    (Grant("update", key="$(reboot)"), "c2VjcmV0", "a.example"),
])  # fmt: skip
def test_no_text_of_a_configuration_becomes_a_right_that_it_does_not_give(grant, secret, zone):
    node = FakeNode("a.example.", "victim.example.")
    found = ConfiguredZone(parse_name(zone), "conf:1", "file", grants=(grant,))
    keys = (TsigKeyText(grant.key, "hmac-sha256", secret),)
    (told,) = first_import(node, OtherConfiguration((found,), keys), [found])
    assert "not taken over" in told
    assert not node.changes


@pytest.mark.parametrize(("key", "account"), [
    ("DHCP_UPDATER", "dhcp_updater"), (f"{'k' * 63}.Example.", f"{'k' * 63}.example"),
    ("a,b$c", r"a\044b\036c"), (".", "."),
])  # fmt: skip
def test_keys_with_any_domain_name_are_taken_over(key, account):
    node = FakeNode("z0.example.")
    found = OtherConfiguration(keys=(TsigKeyText(key, "hmac-sha256", "c2VjcmV0IG9mIA=="),))
    (zone,) = zones(1, Grant("transfer", key=key))
    list(first_import(node, found, [zone]))
    assert (list(node.accounts()), node.rules) == ([account], [])
    (entry,) = notify_entries([replace(zone, notified=(OtherServer("192.0.2.53", 53, key),))])
    assert parse_secondary(entry).key == account


GUEST = Grant("transfer", ("192.0.2.9",), is_denial=True)


def test_a_new_denial_comes_before_the_rule_of_an_earlier_import():
    node = FakeNode()
    for grants in (OFFICE,), (GUEST, OFFICE), (GUEST, OFFICE):
        list(first_import(node, OtherConfiguration(), zones(2, *grants)))
    assert node.rules == ["deny transfer from 192.0.2.9", "allow transfer from 192.0.2.0/24"]


@pytest.mark.parametrize(
    "grants",
    [(replace(GUEST, names=("a b",)), OFFICE), (replace(OFFICE, verb="notify", needs_tls=True),)],
)
def test_a_restriction_that_no_rule_expresses_grants_nothing(grants):
    node = FakeNode()
    assert list(first_import(node, OtherConfiguration(), zones(1, *grants)))
    assert not node.rules


def test_a_right_that_the_old_server_has_withdrawn_is_reported():
    node = FakeNode()
    list(first_import(node, OtherConfiguration(), zones(2, OFFICE)))
    (line,) = first_import(node, OtherConfiguration(), zones(2))
    assert node.rules[0] in str(line)


def test_a_transfer_that_needed_tls_still_needs_it():
    (text,) = rules_by_key(zones(1, replace(OFFICE, needs_tls=True)))[""]
    asked = Need("transfer", "z0.example"), "192.0.2.1", 0
    assert parse_rule(text).allows(*asked, "xot") and not parse_rule(text).allows(*asked, "dns")
    assert parse_rule("allow transfer through dns").allows(*asked, "xot")


def test_the_same_servers_are_notified_of_the_same_zones():
    one, two = OtherServer("192.0.2.53", 53, "ns2"), OtherServer("2001:db8::53", 5353)
    first, second = zones(2)
    found = notify_entries([replace(first, notified=(one, two)), replace(second, notified=(one,))])
    servers = [parse_secondary(entry) for entry in found]
    assert [(server.address, server.port, server.key) for server in servers] == [
        ("192.0.2.53", 53, "ns2"), ("2001:db8::53", 5353, ""),
    ]  # fmt: skip
    has = [[server.has(name) for name in ("z0.example", "z1.example")] for server in servers]
    assert has == [[True, True], [True, False]]


@pytest.mark.parametrize("secret", ["c2hvcnQ=", "no Base64", ""])
@pytest.mark.parametrize("is_dry_run", [False, True])
def test_a_key_that_can_not_be_taken_is_not_promised(secret, is_dry_run):
    node = FakeNode("z0.example.", is_dry_run=is_dry_run)
    found = OtherConfiguration(keys=(TsigKeyText("ns2", "hmac-sha256", secret),))
    (line,) = first_import(node, found, zones(1, SIGNED))
    assert "not taken over" in line and not node.changes


@pytest.mark.parametrize(("count", "own", "is_kept"), [
    (2, [], False), (1, [], True), (2, ["allow notify from 192.0.2.9"], True),
])  # fmt: skip
def test_only_a_full_import_withdraws_rules_and_only_unedited_ones(count, own, is_kept):
    node, imported = FakeNode(), ImportedRules()
    list(import_rights(node, OtherConfiguration(), zones(2, OFFICE), imported))
    before = node.rules = [*node.rules, *own]
    assert list(import_rights(node, OtherConfiguration(), zones(count), imported))
    assert node.rules == (before if is_kept else [])


KEYED = OtherConfiguration(keys=(TsigKeyText("ns2", "hmac-sha256", "c2VjcmV0IG9mIA=="),))


def holders(node, zone):
    """Return the accounts that may transfer *zone* from the office, with '' for no key."""
    return {
        name
        for name, rules in {"": node.rules, **node.rules_of}.items()
        if any(parse_rule(rule).allows(Need("transfer", zone), "192.0.2.1", 0) for rule in rules)
    }


@pytest.mark.parametrize(("count", "inherited", "imported", "later"), [
    (2, ("transfer",), {"", "ns2"}, {"", "ns2"}),
    pytest.param(5000, ("transfer",), {"", "ns2"}, {"", "ns2"}, marks=pytest.mark.long),
    (2, (), {"", "ns2"}, set()),
    pytest.param(3000, (), {""}, set(), marks=pytest.mark.long),
    pytest.param(5000, (), set(), set(), marks=pytest.mark.long),
])  # fmt: skip
def test_only_a_right_of_the_whole_server_covers_later_zones(count, inherited, imported, later):
    node = FakeNode()
    list(first_import(node, KEYED, zones(count, OFFICE, SIGNED, inherited=inherited)))
    assert (holders(node, "z1.example"), holders(node, "later.example")) == (imported, later)
    assert "ns2" in node.rules_of


@pytest.mark.long
def test_rules_for_all_zones_stay_if_the_zones_are_too_many_to_list():
    node, imported = FakeNode(), ImportedRules()
    for inherited in ("transfer",), ():
        list(import_rights(node, KEYED, zones(5000, OFFICE, SIGNED, inherited=inherited), imported))
    assert holders(node, "z1.example") == {"", "ns2"}


@pytest.mark.parametrize("own", [[], ["allow notify from 192.0.2.9"]])
def test_the_rights_of_one_server_do_not_reach_the_zones_of_the_next(own):
    node, first = FakeNode("z0.example.", "z1.example."), ImportedRules()
    node.rules = own
    list(import_rights(node, KEYED, zones(2, OFFICE, SIGNED), first))
    node.names += ("added.example.",)
    assert not list(confine_rules(node, {"first": first}, zones(2)))
    assert list(confine_rules(node, {"first": first}, zones(2, name="second")))
    assert holders(node, "z1.example") == holders(node, "added.example") == {"", "ns2"}
    assert not holders(node, "second1.example") and node.rules[: len(own)] == own


def test_a_rule_that_can_not_be_kept_from_the_zones_of_the_next_server_is_reported():
    node, first = FakeNode(), ImportedRules()
    list(import_rights(node, KEYED, zones(5000, OFFICE), first))
    lines = list(confine_rules(node, {"first": first}, zones(1, name="second")))
    assert node.rules[0] in str(lines[0]) and holders(node, "z1.example")


@pytest.mark.parametrize(("name", "kept"), [("z", {"", "ns2"}), ("second", {""})])
def test_a_rule_stays_for_all_zones_if_the_next_source_has_it_for_the_same_client(name, kept):
    node, first = FakeNode("z0.example.", "z1.example."), ImportedRules()
    list(import_rights(node, KEYED, zones(2, OFFICE, SIGNED), first))
    list(confine_rules(node, {"first": first}, zones(3, OFFICE, SIGNED, name=name)))
    assert holders(node, f"{name}2.example") == kept


def test_a_network_that_no_client_can_match_is_left_out_and_opens_nothing():
    mapped = "::ffff:7f00:1/128"
    odd = (replace(OFFICE, networks=each) for each in ((mapped,), (mapped, *OFFICE.networks)))
    node, plain = FakeNode(), FakeNode()
    report = list(import_rights(node, OtherConfiguration(), zones(1, *odd), ImportedRules()))
    list(import_rights(plain, OtherConfiguration(), zones(1, OFFICE), ImportedRules()))
    assert node.rules == plain.rules != [] and mapped in str(report)


@pytest.mark.parametrize(("zone_count", "address_count"), [(1, 90), (90, 9), (90, 90)])
def test_long_lists_are_divided_among_rules_that_the_setting_accepts(zone_count, address_count):
    networks = tuple(f"2001:db8:{n + 1}::/48" for n in range(address_count))
    texts = rules_by_key(zones(zone_count, Grant("transfer", networks)))[""]
    parse_setting(LIVE["transfers.rules"], json.dumps(texts))
    rules = map(parse_rule, texts)
    pairs = {pair for rule in rules for pair in product(rule.zones, rule.networks.texts)}
    assert pairs == set(product((f"z{n}.example" for n in range(zone_count)), networks))
