"""Notices of new versions: from whom they are taken, and what a flood of them comes to."""

import asyncio

import pytest

from dns_node.dns.zone.owner import Secondary, compose_owner
from dns_node.features.transfers.processes.copy_list import (
    ListedSecondaryZone,
    SecondaryZoneList,
    write_list,
)
from dns_node.features.transfers.processes.handover import DIRECTORY
from dns_node.features.transfers.processes.incoming_notify import GATHER_S, NotifyReceiver
from dns_node.service.access.rules import parse_rule
from dns_node.service.requests.request import Actor
from dns_node.wire.codes import NOERROR, NOTAUTH, REFUSED
from dns_node.wire.names import parse_name
from tests.worlds import WORLD

ZONE = parse_name("example.")
PRIMARY = "192.0.2.1"
RULE = parse_rule("allow notify on example from 192.0.2.9")


@pytest.fixture
def intake(tmp_path):
    """A desk, and the list of what it has told the node."""
    listed = ListedSecondaryZone(
        "example.", compose_owner(Secondary()), ((PRIMARY, 53, None),), "ns1"
    )
    write_list(tmp_path / DIRECTORY, SecondaryZoneList((listed,), 1, 1))
    told = []
    return NotifyReceiver(tmp_path, told.append, WORLD.clock), told


@pytest.mark.parametrize(
    ("zone", "actor", "rcode"),
    [
        (ZONE, Actor("dns", PRIMARY, (), PRIMARY), NOERROR),
        (ZONE, Actor("dns", "ns1", (), "192.0.2.7", "id"), NOERROR),
        (ZONE, Actor("dns", "192.0.2.9", (RULE,), "192.0.2.9"), NOERROR),
        (ZONE, Actor("dns", "ns1", (), "192.0.2.7"), REFUSED),
        (ZONE, Actor("dns", "192.0.2.7", (RULE,), "192.0.2.7"), REFUSED),
        (parse_name("other."), Actor("dns", PRIMARY, (), PRIMARY), NOTAUTH),
    ],
    ids=["a primary", "its key", "a rule", "only the name of the key", "a stranger", "no copy"],
)
def test_notices_are_taken_from_primaries_and_from_who_may(intake, zone, actor, rcode):
    desk, _ = intake

    async def take():
        return desk.take(zone, actor)

    assert asyncio.run(take()).rcode == rcode


def test_a_flood_of_notices_is_one_message_to_the_node_and_that_of_a_stranger_none(intake):
    desk, told = intake

    async def flood():
        for _ in range(10_000):
            desk.take(ZONE, Actor("dns", PRIMARY, (), PRIMARY))
            desk.take(ZONE, Actor("dns", "192.0.2.7", (), "192.0.2.7"))
        await asyncio.sleep(GATHER_S * 2)

    asyncio.run(flood())
    assert told == [{"example.": PRIMARY}]
