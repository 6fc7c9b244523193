"""When the process that transfers zones learns of the members that the store still lacks."""

import asyncio
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from twisted.internet.task import Clock

from dns_node.dns.zone.owner import Secondary
from dns_node.features.transfers import secondary_zones
from dns_node.features.transfers.secondary_zones import STALLED_S, SUBJECT, SecondaryZones
from dns_node.wire.names import parse_name
from tests.features.transfers.test_secondary_zone_list import (
    CATALOG,
    CATALOG_ENTRY,
    Site,
    member,
    zone,
)

MANY = 3


class Watcher:
    """A node that follows a catalog. *told* has the awaited members that its process knows."""

    def __init__(self, folder, monkeypatch):
        self.site, self.clock, self.told, self.is_leading = Site(folder), Clock(), set(), False
        processes = Mock(pids={SUBJECT: 1}, tell=self._tell)
        monkeypatch.setattr(secondary_zones, "ChannelProcesses", Mock(return_value=processes))
        monkeypatch.setattr(secondary_zones, "MANY_AWAITED", MANY)
        log = SimpleNamespace(is_formed=lambda: True, is_leading=lambda: self.is_leading)
        self._zones = SecondaryZones(self.clock, self.site.node, SimpleNamespace(log=log), None)
        self.site.configure([CATALOG_ENTRY])

    def _tell(self, _subject, message):
        for name, owner in message["owners"].items():
            (self.told.add if owner else self.told.remove)(parse_name(name))
        return True

    def after(self, seconds):
        self.clock.advance(seconds)
        while asyncio.run(self._zones.list_zones()):
            pass
        return self.told

    def store(self, number):
        self.site.transfer(zone(number), mode="copy", owner=Secondary(CATALOG, b"m%d" % number))


@pytest.fixture
def node(tmp_path, monkeypatch):
    made = Watcher(tmp_path, monkeypatch)
    yield made
    made.site.node.close()


def test_a_follower_passes_on_a_few_members_at_once(node):
    node.site.copy_catalog(map(member, range(MANY)))
    assert node.after(0) == set(map(zone, range(MANY)))


def test_a_follower_passes_on_many_members_only_when_the_leader_stalls(node):
    node.site.copy_catalog(map(member, range(10)))
    assert not node.after(0)
    node.store(0)
    assert not node.after(STALLED_S - 1)
    assert not node.after(STALLED_S - 1)
    assert node.after(1) == set(map(zone, range(1, 10)))


def test_a_node_passes_on_all_members_as_soon_as_it_leads(node):
    node.site.copy_catalog(map(member, range(10)))
    assert not node.after(0)
    node.is_leading = True
    assert node.after(0) == set(map(zone, range(10)))
    node.store(0)
    assert node.after(0) == set(map(zone, range(1, 10)))
