"""An edge may run at an untrusted site, so other members tell it nothing about their clients."""

import asyncio
from pathlib import Path

import msgspec
import pytest

from dns_node.cluster.replication.status import MemberProgress, ReplicaStatus
from dns_node.features.setup.refusals import RefusalWatch
from dns_node.features.statistics.cluster_log import ClusterLog
from dns_node.features.statistics.messages import Question
from dns_node.features.statistics.traffic import TrafficStatistics
from dns_node.query_log.query_filter import QueryFilter
from dns_node.query_log.query_search import Search
from dns_node.system.lan import ConnectedNetwork
from tests.features.statistics.test_traffic import Node
from tests.interfaces.fake_node import NOW_MS, FakeNode

CLIENT = "192.168.1.20"

pytestmark = pytest.mark.parametrize(
    ("asker", "is_told"), [("voter", True), ("edge", False), ("removed", False)]
)


@pytest.fixture
def node(tmp_path):
    made = FakeNode(tmp_path, data_dir=str(tmp_path), logging={"keep_queries": True})
    members = tuple(MemberProgress(role, role, 9, 0.0, True) for role in ("voter", "edge"))
    made.replica.status = lambda: ReplicaStatus("0", "leader", leader="0", members=members)
    yield made
    made.close()


def test_refused_clients_are_kept_from_edges(node, asker, is_told):
    node.networks = [ConnectedNetwork("192.168.1.0/24", "192.168.1.2", "eth0", 2, True)]
    node.workers.counted["refused"] = 1
    node.workers.replies = {0: {"clients": [CLIENT]}}
    asyncio.run(node.features.get(RefusalWatch).collect())
    assert (b"192.168.1." in node.handlers["refused"](asker, b"{}")) == is_told


def test_the_top_lists_are_kept_from_edges(node, asker, is_told):
    folder = Path(node.launch.node.data_dir)
    folder.mkdir(exist_ok=True)
    earlier_run = Node(folder, NOW_MS // 1000 - 120)
    earlier_run.live(60, 7, names={"secret.test.": 7}, clients={CLIENT: 7}).recorder.close()
    node.features.get(TrafficStatistics)
    answer = node.handlers["traffic"](asker, msgspec.json.encode(Question("1h", NOW_MS // 1000)))
    assert (CLIENT.encode() in answer, b"secret" in answer) == (is_told, is_told)


def test_the_query_log_is_kept_from_edges(node, asker, is_told):
    node.features.get(ClusterLog)
    question = msgspec.json.encode(Search("0", QueryFilter()))
    answer = msgspec.json.decode(asyncio.run(node.handlers["queries"](asker, question)))
    has_result = isinstance(answer["found"], dict)
    assert has_result == is_told
