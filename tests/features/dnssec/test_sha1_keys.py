"""Keys of the algorithms 5 and 7 are taken over, but only to be replaced."""

import pytest
from cryptography.hazmat.primitives.asymmetric import rsa

from dns_node.dns.dnssec.signing import pair_of
from dns_node.integrations.importing.plan_lines import key_record_lines, private_key_word
from dns_node.wire.dnssec_codes import P256, RSASHA1, RSASHA1_NSEC3
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import DNSKEY, SOA
from tests.service.signed_node import DAY_S, HOUR_S, SignedNode

ZONE = "example.com"
PRIVATE = rsa.generate_private_key(65_537, 2048)


@pytest.fixture
def node(tmp_path, monkeypatch):
    made = SignedNode(tmp_path, monkeypatch)
    made.do("ADD: www.example.com 300 A 192.0.2.1")
    yield made
    made.close()


def take_over(node, algorithm=RSASHA1):
    key = pair_of(PRIVATE, rsa_algorithm=algorithm)
    records = {DNSKEY: RRset(DNSKEY, HOUR_S, (key.dnskey,))}
    node.do("BEGIN", *key_record_lines(ZONE, records), "COMMIT force")
    node.do(f"DNSSEC {ZONE} on {private_key_word(key)}")


def algorithms(node):
    """Return the algorithms of the zone's DNSKEY records, and those of its signatures."""
    signatures = node.nodes(ZONE)[parse_name(ZONE)][SOA].signatures
    return {key[3] for key in node.rdatas(ZONE, "DNSKEY")}, {each[2] for each in signatures}


@pytest.mark.needs("ldns-verify-zone")
@pytest.mark.parametrize("old", [RSASHA1, RSASHA1_NSEC3])
def test_a_rollover_leads_to_algorithm_13_and_every_step_verifies(node, old):
    take_over(node, old)
    assert node.state(ZONE).warning
    seen = [algorithms(node)]
    node.verify(ZONE, ["ldns-verify-zone"])
    node.do(f"DNSSEC {ZONE} roll")
    for _ in range(12):
        if algorithms(node) != seen[-1]:
            seen.append(algorithms(node))
            node.verify(ZONE, ["ldns-verify-zone"])
        node.publish_ds(ZONE)
        node.wait(2 * HOUR_S)
    both = {old, P256}
    assert seen == [({old}, {old}), ({old}, both), (both, both), ({P256}, both), ({P256}, {P256})]
    assert not node.state(ZONE).warning


def test_an_alarm_asks_for_the_rollover_until_it_begins(node):
    take_over(node)
    node.wait(HOUR_S)
    assert not node.alarms.texts()
    node.wait(DAY_S)
    assert node.alarms.texts()
    node.do(f"DNSSEC {ZONE} roll")
    node.wait()
    assert not node.alarms.texts()


@pytest.mark.parametrize("zone", [ZONE, "absent.example"])
def test_a_zone_cannot_begin_with_sha1(node, zone):
    given = private_key_word(pair_of(PRIVATE, rsa_algorithm=RSASHA1))
    for word in ("RSASHA1", "NSEC3RSASHA1", "5", "7", given):
        assert node.say(f"DNSSEC {zone} on {word}").exit_status != 0


@pytest.mark.parametrize("order", ["roll RSASHA1", "roll 7", "roll zsk", "nsec3", "opt-out"])
def test_algorithm_5_gets_no_new_key_and_no_nsec3(node, order):
    take_over(node)
    assert node.say(f"DNSSEC {ZONE} {order}").exit_status != 0


def test_a_zone_that_is_signed_again_does_not_get_its_sha1_key_back(node):
    take_over(node)
    node.do(f"DNSSEC {ZONE} off force", f"DNSSEC {ZONE} on")
    assert algorithms(node) == ({P256}, {P256})
