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
from dns_node.features.transfers.notify import NotifiedServers
from dns_node.features.transfers.secondary_serials import SecondarySerials
from dns_node.features.transfers.secondary_zones import SecondaryZones
from dns_node.features.transfers.view_serials import ViewSerials
from dns_node.service.alarms import failure_of
from tests.interfaces.fake_node import FakeNode
from tests.service.background import run_tasks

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


def server(node, notices=None):
    notices = notices or NotifiedServers(node, FOLLOWER)
    return TransferServer(
        Clock(),
        node,
        FOLLOWER,
        node.workers,
        notices,
        KerberosService(node),
        SecondarySerials(Clock()),
    )


PARTS = {
    "answering an update": server,
    "taking copied zones": secondary_zones,
    "hearing of copied zones": secondary_zones,
    "keeping the catalog zone": lambda node: CatalogUpdater(node),
    "raising serials for views": lambda node: ViewSerials(node, server(node)),
}


@pytest.mark.parametrize("task", PARTS)
def test_the_alarm_ends_when_the_node_no_longer_has_the_task(node, task):
    node.alarms.note_failure(failure_of(task).about(), StoreError("the store is closed"))
    run_tasks(node, PARTS[task](node), is_leading=False)
    assert not node.alarms.listed()


def test_the_last_secondary_server_is_forgotten_when_it_leaves_the_settings(node):
    log = SimpleNamespace(is_formed=lambda: True, is_leading=lambda: True)
    notices = NotifiedServers(node, SimpleNamespace(log=log))
    notices.take(SimpleNamespace(state=object(), is_first=True, is_last=True))
    assert notices.states()
    run_tasks(node, server(node, notices))
    assert not notices.states()


def test_watched_work_raises_the_alarm_until_it_succeeds(node):
    async def divide(divisor):
        return 6 // divisor

    with pytest.raises(ZeroDivisionError):
        asyncio.run(node.alarms.watch(failure_of("dividing").about(), divide(0)))
    assert node.alarms.listed()
    assert asyncio.run(node.alarms.watch(failure_of("dividing").about(), divide(2))) == 3
    assert not node.alarms.listed()
