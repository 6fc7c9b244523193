"""Three nodes check two web servers, and answer with those that are up."""

from collections.abc import Iterator

import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.conftest import ClusterOf
from tests.end_to_end.http_client import fetch
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import always
from tests.end_to_end.web_servers import WebServer

pytestmark = pytest.mark.simulated

NAME = "www.shop.example"
ONE, TWO = "127.0.0.11", "127.0.0.12"
TIMEOUT_S = 30.0


@pytest.fixture
def servers() -> Iterator[list[WebServer]]:
    """Two web servers with the same port."""
    (port,) = free_ports(1)
    made = [WebServer(address, port).start() for address in (ONE, TWO)]
    yield made
    for each in made:
        each.stop()


def wait_for(cluster: Cluster, *addresses: str) -> None:
    for n in cluster.processes:
        cluster.wait_answer(n, NAME, "A", list(addresses), TIMEOUT_S)


@pytest.mark.long
def test_members_go_and_come_back_whoever_leads(
    cluster_of: ClusterOf, servers: list[WebServer]
) -> None:
    (port,) = free_ports(1)
    cluster = cluster_of(node_settings={2: {"metrics_loc": f"{ONE}:{port}"}})
    cluster.start_all(zones=False)
    cluster.done(0, "ADD:", NAME, "A", "127.0.0.99")
    cluster.done_with_keys(0, "DNSSEC", "shop.example", "on")
    assert cluster.ctl(0, "POOL", NAME, ONE, f"check=tcp:{port}").status == 1
    check = f"check=http://{NAME}:{servers[0].port}/health text=ok interval=1"
    cluster.done(0, "POOL", NAME, ONE, TWO, *check.split())
    wait_for(cluster, ONE, TWO)

    servers[0].stop()
    wait_for(cluster, TWO)
    assert servers[1].requests[0] == (f"{NAME}:{servers[0].port}", "/health")
    assert f"{ONE}: connection refused, from " in cluster.done(1, "HISTORY").out
    cluster.processes[2].err.wait_for(f"ALARM: .*{NAME}.*{ONE}")
    metrics = fetch(port, "/metrics", host=ONE)[1].decode()
    assert f'pool_member_up{{address="{ONE}",pool="{NAME}."}} 0' in metrics

    revision = cluster.wait_equal()
    cluster.done(0, "MOVE-LEADER")
    always(lambda: cluster.values(0, NAME) == [TWO], 2.5)
    assert cluster.wait_equal() == revision

    cluster.done(1, "REPLACE:", NAME, "A", "127.0.0.99", "force")
    wait_for(cluster, TWO)
    servers[1].stop()
    wait_for(cluster, ONE, TWO)
    servers[0].start()
    wait_for(cluster, ONE)


@pytest.mark.long
def test_a_lone_node_fails_over_to_the_next_priority(
    cluster_of: ClusterOf, servers: list[WebServer]
) -> None:
    cluster = cluster_of(nodes=1).start_all(zones=False)
    cluster.done(0, "ADD:", NAME, "TXT", "here")
    cluster.done(0, "POOL", NAME, ONE, TWO, "priority=2", f"check={servers[0].port}", "interval=1")
    wait_for(cluster, ONE)
    servers[0].stop()
    wait_for(cluster, TWO)
