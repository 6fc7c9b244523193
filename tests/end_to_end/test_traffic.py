"""The statistics of three real nodes that have a week behind them."""

import signal
import zlib

import dns.message
import pytest

from dns_node.features.statistics.files import TOP_FILE
from scripts.lib.simulated_week import write_week
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.dns_client import exchange
from tests.end_to_end.http_client import Http
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.simulator.running import world

pytestmark = pytest.mark.simulated

RESOLVER = {"mode": "forwarding", "upstreams": ["127.0.0.1:9"], "fallback": False}


@pytest.mark.long
def test_a_cluster_remembers_its_traffic_and_forgets_names_when_told(tmp_path):
    (port,) = free_ports(1)
    cluster = Cluster(
        tmp_path,
        settings={"recursion": RESOLVER, "access": {"recursion": ["127.0.0.1"]}},
        node_settings={0: {"http_loc": f"127.0.0.1:{port}"}},
    )
    write_week([cluster.data_dir(n) for n in range(3)], world().clock.time())
    try:
        cluster.start_all(zones=False)
        http = Http(cluster, [port], "administrator")

        def history(query):
            return http.ask(0, "GET", f"/v1/statistics?{query}")[1]["history"]

        def whole(query):
            def attempt():
                found = history(query)
                return not any(node["problem"] for node in found["nodes"]) and found

            return eventually(attempt, 30, "the reports of the nodes")

        week = whole("span=7d")["points"][:-2]
        assert 24 <= sum(point["missing"] == ["2"] for point in week) <= 25
        week = whole("span=7d&node=2")["points"][:-2]
        assert sum(not point["counts"] for point in week) in (23, 24)

        cluster.done(0, "ADD", "ads.example.net.blocked.rpz", "CNAME", ".")
        cluster.done(0, "SETTINGS", "recursion.policy.block_lists", '["blocked.rpz"]')

        def blocked():
            found = whole("span=30d&node=1")
            top = {entry["key"]: entry["queries"] for entry in found["top"]["blocked"]}
            return found["sum"]["blocked"], top.get("ads.example.net.", 0)

        before = blocked()[0]
        eventually(lambda: "1 rules" in cluster.say(1, "POLICY").out, 60, "the block list")
        for _ in range(3):  # The later replies come from the cache.
            query = dns.message.make_query("ads.example.net", "A")
            assert exchange(cluster.ports[1], query, timeout_s=20).additional
        eventually(lambda: blocked() == (before + 3, 3), 40, "the blocked queries")
        cluster.kill(1, signal.SIGTERM)
        cluster.restart(1)
        assert blocked() == (before + 3, 3)

        cluster.done(0, "SETTINGS", "logging.top_lists", "false")

        def has_forgotten(n):
            try:
                octets = zlib.decompress((cluster.data_dir(n) / TOP_FILE).read_bytes())
            except FileNotFoundError:
                return False
            return b"example" not in octets

        eventually(lambda: all(map(has_forgotten, range(3))), 30, "the end of the names")
        top = whole("span=7d")["top"]
        assert top["upstreams"] and not top["clients"] + top["names"] + top["blocked"]

        cluster.down(2)
        found = history("span=1h")
        assert found["nodes"][2]["problem"] and "2" in found["points"][0]["missing"]
    finally:
        cluster.stop()
