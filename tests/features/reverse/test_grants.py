"""An account gets PTR records only in the networks that were named for its zone."""

import pytest

from dns_node.config.reverse_records import grant_private_networks, read_followed_zones
from dns_node.features.reverse.repair import ReverseRepair
from tests.features.reverse.test_following import APP, WWW, node
from tests.interfaces.http.conftest import Client
from tests.service.background import run_tasks

__all__ = ["node"]

SHOP = "www.shop.example."


@pytest.fixture
def customer(node):
    node.create("shop.example")
    node.do("REVERSE shop.example on")
    return Client(node, "allow read, update on shop.example", name="customer")


def claim(customer, *addresses):
    assert customer.ask("PUT", f"/v1/rrsets/{SHOP}/A", {"records": addresses})[0] == 200


def repair(node):
    run_tasks(node, ReverseRepair(node.seconds, node))


def test_a_limited_account_gets_no_address_that_is_vacant_or_becomes_so(node, customer):
    claim(customer, "192.0.2.1", "192.0.2.9")
    assert node.pointers() == {"1": WWW}
    node.do(f"REMOVE: {WWW} A")
    repair(node)
    assert node.pointers() == {} and node.reasons("shop.example") == {SHOP: "not_granted"}
    node.do(f"ADD: {APP} A 192.0.2.9")
    assert node.pointers() == {"9": APP}


def test_named_networks_belong_to_the_accounts_of_the_zone(node, customer):
    node.do("REVERSE shop.example on 192.0.2.8/29 0.0.0.0/0")
    claim(customer, "192.0.2.9", "192.0.2.99")
    repair(node)
    assert node.pointers() == {"1": WWW, "9": SHOP}


def test_the_addresses_that_an_administrator_adds_keep_their_records(node, customer):
    node.do(f"ADD: {SHOP} A 192.0.2.9")
    claim(customer, "192.0.2.9", "192.0.2.10")
    repair(node)
    assert node.pointers() == {"1": WWW, "9": SHOP}


def test_the_records_follow_once_the_account_may_set_them(node, customer):
    task = ReverseRepair(node.seconds, node)
    claim(customer, "192.0.2.9")
    run_tasks(node, task)
    node.do("ACCOUNT set customer allow update on shop.example, *.in-addr.arpa")
    run_tasks(node, task)
    assert node.pointers() == {"1": WWW, "9": SHOP}


def test_the_upgrade_names_the_private_networks_only_where_there_are_none():
    stored = '[{"zone":"a.example"},{"zone":"b.example","networks":["192.0.2.0/28"]}]'
    first, second = read_followed_zones(grant_private_networks(stored)).values()
    assert all(each.is_private or not each.prefixlen for each in first) and first
    assert list(map(str, second)) == ["192.0.2.0/28"]
