"""Profiles of the node process. They need real time, in which work takes processor time."""

from concurrent.futures import ThreadPoolExecutor

from tests.end_to_end.conftest import ClusterOf
from tests.end_to_end.http_client import Http
from tests.end_to_end.ports import free_ports


def test_one_profile_is_made_at_a_time(cluster_of: ClusterOf) -> None:
    [port] = free_ports(1)
    cluster = cluster_of(nodes=1, node_settings={0: {"http_loc": f"127.0.0.1:{port}"}})
    served = Http(cluster.start_all(zones=False), [port], "administrator")
    with ThreadPoolExecutor(2) as pool:
        found = pool.map(lambda _: served.ask(0, "GET", "/v1/debug/profile?seconds=1"), range(2))
    (_, text), (status, _) = sorted(found, key=lambda reply: reply[0])
    assert "tottime" in text and "dns_node/" in text and status == 409
    status, text = served.ask(0, "GET", "/v1/debug/profile?seconds=1&kind=memory")
    assert status == 200 and "KiB" in text and "dns_node/" in text
