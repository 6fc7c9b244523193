"""Which requests the node process gets, and who is refused before."""

import asyncio
import json
import logging

import dns.message
import dns.opcode
import dns.rcode
import dns.update
import pytest

from dns_node.cluster.operations.records import Add
from dns_node.cluster.operations.settings import PutSetting
from dns_node.features.transfers.processes.clients import KeysAndRules
from dns_node.features.transfers.processes.current_views import CurrentViews
from dns_node.features.transfers.processes.expired_zones import ExpiredZones
from dns_node.features.transfers.processes.incoming_notify import NotifyReceiver
from dns_node.features.transfers.processes.messages import RelayedRequest
from dns_node.features.transfers.processes.responder import Responder
from dns_node.service.requests.request import Edits
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import A
from tests.interfaces.fake_node import ME, FakeNode
from tests.transfers.processes.exchange_process import ExchangeProcess
from tests.worlds import WORLD


class Asking:
    """A responder for a store with example.com; *passed* are the requests that the node gets."""

    def __init__(self, folder):
        self.node = FakeNode(folder)
        self.exchange = ExchangeProcess(self.node, folder)
        self.passed = self.exchange.batches
        change = Add(parse_name("www.example.com"), A, 60, (bytes(4),))
        asyncio.run(self.node.store.change(ME, Edits((change,))))
        intake = NotifyReceiver(folder, self.node.store, WORLD.clock)
        files = ExpiredZones(folder), CurrentViews(folder)
        self.responder = Responder(self.node.store, None, intake, *files, None, clock=WORLD.clock)

    def rcode(self, message, *rules, address="192.0.2.1"):
        """Return the reply's rcode where *rules* are in force."""
        self.responder.access = KeysAndRules(rules=rules)
        request = RelayedRequest(address, 5353, "udp", message.to_wire())

        async def ask():
            return [reply async for reply in self.responder.answer(request)]

        if message.opcode() == dns.opcode.UPDATE:
            asyncio.run(self.node.apply(PutSetting("transfers.rules", json.dumps(rules))))
            [self.reply] = self.exchange.answer(request)
        else:
            [self.reply] = asyncio.run(ask())
        return dns.rcode.to_text(dns.message.from_wire(self.reply).rcode())


@pytest.fixture
def asking(tmp_path):
    made = Asking(tmp_path)
    yield made
    made.node.close()


def update(zone="example.com"):
    message = dns.update.UpdateMessage(zone)
    message.present("www")
    message.add("new", 60, "A", "192.0.2.1")
    return message


def test_the_node_gets_only_updates_that_some_rule_may_allow(asking):
    elsewhere = "allow update on example.net"
    other_client = "allow update on example.com from 10.0.0.0/8"
    for rules in ((), (elsewhere,), (other_client,), ("allow read, transfer",)):
        assert asking.rcode(update(), *rules) == "REFUSED"
    assert asking.rcode(update("example.org"), "allow update") == "NOTAUTH"
    assert not asking.passed
    assert asking.rcode(update(), "allow update on example.com names n* types A") == "NOERROR"
    assert len(asking.passed) == 1


def test_the_node_gets_no_notices_of_its_own_zones(asking):
    notice = dns.message.make_query("example.com", "SOA")
    notice.set_opcode(dns.opcode.NOTIFY)
    assert asking.rcode(notice, "allow all") == "NOTAUTH"  # The zone is copied from nowhere.
    assert not asking.passed


def test_no_zone_is_sent_to_an_address_that_may_be_forged(asking):
    query = dns.message.make_query("example.com", "AXFR")
    asking.rcode(query, "allow transfer")
    assert len(asking.reply) <= len(query.to_wire())


def test_a_refusal_is_logged_with_its_reason_but_not_again_and_again(asking, caplog):
    with caplog.at_level(logging.INFO, "dns_node.exchange"):
        for _ in range(3):
            assert asking.rcode(dns.message.make_query("example.com", "AXFR")) == "REFUSED"
        assert asking.rcode(update(), address="192.0.2.7") == "REFUSED"
    assert [record.getMessage() for record in caplog.records] == [
        "transfer for example.com. from 192.0.2.1 refused: no rule allows this transfer",
        "update for example.com. from 192.0.2.7 refused: "
        "192.0.2.7 has no right to update example.com",
    ]


@pytest.mark.parametrize("message", [update(), dns.message.make_query("example.com", "AXFR")])
def test_a_refusal_gives_the_date_of_an_expired_rule(asking, caplog, message):
    caplog.set_level(logging.INFO)
    assert asking.rcode(message, "allow update, transfer until 2020-01-31") == "REFUSED"
    assert "2020-01-31" in caplog.text
