"""The traffic of each zone is estimated from the workers' samples."""

import asyncio

from dns_node.features.statistics.history import ZONES_MAX, Ranked
from dns_node.features.statistics.messages import Question
from dns_node.features.statistics.traffic import TrafficStatistics
from tests.features.local_names.test_actions import do
from tests.interfaces.http.conftest import Client


def record(node, *replies):
    """Have *node* record the samples in the *replies* of its workers."""
    traffic = node.features.get(TrafficStatistics)
    node.workers.replies, node.workers.absent = dict(enumerate(replies)), list
    node.workers.counted["queries_udp"] = node.workers.counted.get("queries_udp", 0) + 1
    asyncio.run(traffic.ask([node.node_id], Question("1h", 0, wants_blocks=True)))


def test_each_sampled_name_counts_for_its_closest_zone(node, client):
    for each in ("a", "sub.a", "quiet"):
        client.ask(
            "POST", "/v1/zones", {"name": f"{each}.test", "name_servers": ["ns.example.net"]}
        )
    first = {"names": {"www.a.test.": 8, "example.org.": 9}, "other_names": {"x.sub.a.test.": 2}}
    record(node, first, {"names": {"a.test.": 1}})
    record(node, {"names": {"missing.a.test.": 4}})
    found = client.ask("GET", "/v1/statistics/zones")[1]
    assert found["estimated_queries"] == {"a.test.": 13, "sub.a.test.": 2}
    for zone, queries in (("a", 13), ("quiet", 0)):
        assert client.ask("GET", f"/v1/zones/{zone}.test")[1]["estimated_queries"] == queries
    assert " 13 " in do(node, "ZONE show a.test")
    tenant = Client(node, "allow read on sub.a.test", "allow read names x.a.test", name="tenant")
    assert tenant.ask("GET", "/v1/statistics/zones")[1]["estimated_queries"] == {"sub.a.test.": 2}
    assert "estimated_queries" not in tenant.ask("GET", "/v1/zones/a.test")[1]


def test_the_busiest_zones_of_the_last_day_are_kept():
    ranked = Ranked()
    for hour in range(48):
        ranked.add_zones(hour * 3600, {"a.": 1})
    assert ranked.sum_zones(47 * 3600) == {"a.": 25}
    assert ranked.sum_zones(80 * 3600) == {}
    ranked.add_zones(80 * 3600, {f"z{n}.": n for n in range(ZONES_MAX + 5)})
    assert sorted(ranked.sum_zones(80 * 3600).values()) == list(range(5, ZONES_MAX + 5))
    ranked.forget_names()
    assert ranked.sum_zones(80 * 3600) == {}
