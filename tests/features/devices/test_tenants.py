"""Tenants can't name the clients in the query log."""

import asyncio

import pytest

from dns_node.config.devices_section import Sender
from dns_node.features.devices.names import DeviceNames
from dns_node.service.actions.endpoint import Call
from tests.interfaces.fake_node import ME, ask, session_at
from tests.interfaces.http.conftest import Client


@pytest.mark.parametrize(("rule", "name"), [
    ("allow update on shop.example", "printer.home.example"),
    ("allow update names *.shop.example from 192.0.2.0/24 through dns", "printer.home.example"),
    ("allow update on shop.example types TXT", "a.shop.example"),
    ("allow update on shop.example, 10.in-addr.arpa", "a.shop.example"),
])  # fmt: skip
def test_a_record_names_a_client_only_if_its_writers_may_write_the_ptr_record(node, rule, name):
    for owner in ("a.shop.example", "printer.home.example"):
        assert ask(session_at(node), f"ADD: {owner} A 10.0.0.8 force").exit_status == 0
    names, call, sender = DeviceNames(node), Call(node, ME), Sender("10.0.0.8")
    assert asyncio.run(names.find(call, [sender])) == {sender: "a.shop.example"}
    Client(node, rule)
    assert asyncio.run(names.find(call, [sender])) == {sender: name}
    assert bool(names.search(call, "shop")) == ("shop" in name)
