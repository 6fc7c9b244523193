"""The alarm about a failed task ends when the task succeeds, or is no longer this node's work."""

import asyncio
from contextlib import closing
from types import SimpleNamespace

import pytest
from twisted.internet.task import Clock

from dns_node.diagnostics.errors import StoreError
from dns_node.features.kerberos.service import KerberosService
from dns_node.features.transfers.catalog_zone import CatalogUpdater
from dns_node.features.transfers.exchange import TransferServer
from dns_node.features.transfers.secondary_zones import SecondaryZones
from dns_node.features.transfers.view_serials import ViewSerials
from tests.interfaces.fake_node import FakeNode

FOLLOWER = SimpleNamespace(
    log=SimpleNamespace(is_formed=lambda: True, is_leading=lambda: False),
    replica=SimpleNamespace(status=lambda: SimpleNamespace(leader="1")),
    keys=SimpleNamespace(keys={}),
)


@pytest.fixture
def node(tmp_path):
    with closing(FakeNode(tmp_path)) as made:
        yield made


def secondary_zones(node):
    return SecondaryZones(Clock(), node, FOLLOWER, None)


def server(node):
    notices = SimpleNamespace(orders=lambda may_transfer: None)
    return TransferServer(
        Clock(), node, FOLLOWER, node.workers, notices, None, KerberosService(node)
    )


PARTS = {
    "answering an update": server,
    "taking copied zones": secondary_zones,
    "hearing of copied zones": secondary_zones,
    "keeping the catalog zone": lambda node: CatalogUpdater(node, lambda: False),
    "raising serials for views": lambda node: ViewSerials(float, node, lambda: False, server(node)),
}


@pytest.mark.parametrize("task", PARTS)
def test_the_alarm_ends_when_the_node_no_longer_has_the_task(node, task):
    node.alarms.note_task(task, StoreError("the store is closed"))
    PARTS[task](node).look()
    assert not node.alarms.listed()


def test_watched_work_raises_the_alarm_until_it_succeeds(node):
    async def divide(divisor):
        return 6 // divisor

    with pytest.raises(ZeroDivisionError):
        asyncio.run(node.alarms.watch("dividing", divide(0)))
    assert node.alarms.listed()
    assert asyncio.run(node.alarms.watch("dividing", divide(2))) == 3
    assert not node.alarms.listed()
