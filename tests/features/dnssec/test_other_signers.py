"""Keys of other signers in a zone that is signed here."""

import pytest

from dns_node.dns.dnssec.signing import make_key
from dns_node.wire.dnssec_codes import ED25519, P256
from dns_node.wire.rdata import rdata_text
from dns_node.wire.rrtypes import DNSKEY
from tests.service.signed_node import HOUR_S, SignedNode

ZONE = "example.com"
KEY = make_key(P256).dnskey
TEXT = rdata_text(DNSKEY, KEY)


@pytest.fixture
def node(tmp_path, monkeypatch):
    made = SignedNode(tmp_path, monkeypatch)
    made.do(f"ADD: www.{ZONE} A 192.0.2.1", f"DNSSEC {ZONE} on", f"DNSSEC {ZONE} add-key {TEXT}")
    yield made
    made.close()


@pytest.mark.needs("dnssec-verify")
def test_the_key_outlasts_a_rollover_until_it_is_removed(node):
    node.wait(30 * HOUR_S)
    first = node.state(ZONE).dnskey
    node.do(f"DNSSEC {ZONE} manual", f"DNSSEC {ZONE} roll", f"DNSSEC {ZONE} automatic")
    for _ in range(10):
        node.wait(7 * HOUR_S)
        node.publish_ds(ZONE)
        assert KEY in node.rdatas(ZONE, "DNSKEY")
        assert KEY in node.rdatas(ZONE, "CDNSKEY")
    state = node.state(ZONE)
    assert (state.step, state.other_keys) == ("", (TEXT,))
    assert state.dnskey not in (first, TEXT)
    node.verify(ZONE, ["dnssec-verify"])
    node.do(f"DNSSEC {ZONE} remove-key {TEXT}")
    assert len(node.rdatas(ZONE, "DNSKEY")) == len(node.rdatas(ZONE, "CDS")) == 1


def test_orders_that_would_break_validation_change_nothing(node):
    before, other = node.nodes(ZONE), rdata_text(DNSKEY, make_key(ED25519).dnskey)
    for order in ("off", "roll", f"add-key {other}", "add-key 256 3 13 AAAA", "add-key x"):
        assert node.say(f"DNSSEC {ZONE} {order}").exit_status != 0
    assert node.nodes(ZONE) == before


def test_a_forced_end_names_the_removed_key(node):
    assert any(f"add-key {TEXT}" in line for line in node.do(f"DNSSEC {ZONE} off force"))
