"""The signatures of many zones are renewed together, the most urgent first."""

import pytest

from dns_node.cluster.operations.zones import PutSigned
from dns_node.diagnostics.errors import StoreError
from dns_node.features.dnssec.signing_plans import RENEWED_MAX
from dns_node.features.dnssec.validity_faults import period_of
from dns_node.wire.names import parse_name
from tests.service.signed_node import DAY_S, SignedNode

ZONES = ("c.example", "a.example", "d.example", "b.example")


@pytest.fixture
def node(tmp_path, monkeypatch):
    """A node that has signed `ZONES` in this order, days apart."""
    made = SignedNode(tmp_path, monkeypatch)
    for zone in ZONES:
        made.do(f"ADD: www.{zone} A 192.0.2.1", f"DNSSEC {zone} on")
        made.now_s += 2 * DAY_S
    yield made
    made.close()


def signed_by(command):
    return [each.apex for each in command.operations if isinstance(each, PutSigned)]


def expired(node):
    ends_s = {
        z: min(period_of(n, node.now_s).expiration_s for n in node.nodes(z).values()) for z in ZONES
    }
    return [zone for zone, end_s in ends_s.items() if end_s <= node.now_s]


def test_zones_share_changes_in_the_order_of_their_expiry(node):
    before = len(node.replica.commands)
    node.wait(30 * DAY_S)
    renewal, step = node.replica.commands[before:]
    assert signed_by(renewal) == list(map(parse_name, ZONES)) and not expired(node)
    assert len(signed_by(step)) == len(ZONES) and "example" not in step.reason


def test_a_zone_that_needs_several_changes_is_renewed_whole(node):
    nodes = node.nodes(ZONES[0])
    www = nodes[parse_name(f"www.{ZONES[0]}")]
    node.load(ZONES[0], nodes | {parse_name(f"n{n}.{ZONES[0]}"): www for n in range(RENEWED_MAX)})
    node.wait(30 * DAY_S)
    assert not expired(node)


def test_a_zone_that_is_refused_holds_up_no_other(node):
    propose = node.replica.propose

    async def refuse_one(command, *arguments, **options):
        if parse_name(ZONES[0]) in signed_by(command):
            raise StoreError("refused")
        return await propose(command, *arguments, **options)

    node.replica.propose = refuse_one
    node.wait(30 * DAY_S)
    assert expired(node) == [ZONES[0]]
    assert list(node.alarms.by_subject()) == [f"duty renewing signatures of {ZONES[0]}."]
    node.replica.propose = propose
    node.wait(60)
    assert not expired(node) and not node.alarms.texts()
