"""BIND, NSD and Knot follow a cluster as its secondary servers."""

import json
from collections.abc import Iterator
from functools import partial

import dns.exception
import dns.tsigkeyring
import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.secondaries import (
    KEY,
    SECRET,
    TSIG,
    BindSecondary,
    KnotSecondary,
    NsdSecondary,
    SecondaryServer,
    fetch_records,
)
from tests.end_to_end.waiting import eventually

ZONE = "example.com."
NOT_YET = (dns.exception.DNSException,)
WHOLE = f"AXFR of {ZONE}"

pytestmark = [pytest.mark.slow, pytest.mark.needs("named", "nsd", "knotd")]

Site = tuple[Cluster, list[SecondaryServer], int]


@pytest.fixture(scope="module", params=[150, pytest.param(1000, marks=pytest.mark.soak)])
def changes(request: pytest.FixtureRequest) -> int:
    """The number of changes to make. Each size gets a new site."""
    return request.param


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory, changes: int) -> Iterator[Site]:
    """Three nodes, their secondary servers, and the leader, which these ask first."""
    folder = tmp_path_factory.mktemp(f"site-{changes}-")
    cluster = Cluster(folder / "cluster")
    servers: list[SecondaryServer] = []
    try:
        cluster.start_all()
        leader = int(cluster.status(0)["leader"])
        cluster.done_with_keys(0, "ACCOUNT", KEY, "tsig", TSIG, "allow", "transfer")
        order = sorted(cluster.ports, key=lambda n: n != leader)
        ports = [cluster.ports[n] for n in order]
        kinds = BindSecondary, NsdSecondary, KnotSecondary
        servers += [kind(folder / kind.__name__, ZONE, ports) for kind in kinds]
        listed = [f"127.0.0.1:{server.port} key {KEY} on example.com" for server in servers]
        cluster.done(0, "SETTINGS", "transfers.notify", json.dumps(listed))
        for port in ports:  # The process for transfers starts with the first key.
            eventually(partial(ask_node, port), 30, "a transfer", ignore=NOT_YET)
        for server in servers:
            server.start()
        yield cluster, servers, leader
    finally:
        for server in servers:
            server.stop()
        cluster.stop()


def is_changed(cluster: Cluster, node: int, change: list[str]) -> bool:
    """Make a change; return whether it is made."""
    return cluster.say(node, "REPLACE:", *change).status == 0


def count_whole(cluster: Cluster, nodes: list[int]) -> int:
    """Return how many whole zones *nodes* have sent."""
    lines = [line for n in nodes for line in cluster.processes[n].err.since()]
    return len([line for line in lines if WHOLE in line])


def ask_node(port: int) -> set[tuple[str, str]]:
    """Return the records that the node at *port* transfers."""
    ring = dns.tsigkeyring.from_text({KEY: ("hmac-sha256", SECRET)})
    return fetch_records(port, ZONE, keyring=ring)


def wait_equal(cluster: Cluster, servers: list[SecondaryServer], node: int) -> int:
    """Wait until all servers have the serial of *node*; return it."""
    serial = int(cluster.values(node, ZONE, "SOA")[0].split()[2])
    eventually(
        lambda: all(server.serial() == serial for server in servers), 60,
        f"serial {serial} everywhere", 0.3,
    )  # fmt: skip
    return serial


def check_equal(
    cluster: Cluster, servers: list[SecondaryServer], node: int
) -> set[tuple[str, str]]:
    """Wait until all servers have the zone; return its records."""
    cluster.wait_equal()
    wait_equal(cluster, servers, node)
    ours = ask_node(cluster.ports[node])
    for server in servers:
        assert server.records() == ours, type(server)
    return ours


def test_they_follow_by_ixfr_while_the_leader_that_they_ask_is_killed(
    site: Site, changes: int
) -> None:
    cluster, servers, leader = site
    wait_equal(cluster, servers, leader)
    nodes = [n for n in cluster.ports if n != leader]
    for number in range(changes):
        node = nodes[number % 2]
        if number == changes // 3:
            before = count_whole(cluster, [leader])
            cluster.down(leader)
        change = f"host{number % (changes * 2 // 5)}.{ZONE} 300 A 192.0.2.{number % 250 + 1}"
        is_done = partial(is_changed, cluster, node, change.split())
        eventually(is_done, 60, f"the change {change}", 0.05)
    check_equal(cluster, servers, nodes[0])
    # One for each server, one of ours before, and that of now.
    whole = before + count_whole(cluster, nodes)
    assert whole == len(servers) + len(cluster.ports) + 1


def test_a_zone_that_is_signed_arrives_with_its_signatures(site: Site) -> None:
    cluster, servers, leader = site
    nodes = [n for n in cluster.ports if n != leader]
    before = count_whole(cluster, nodes)
    cluster.done(nodes[0], "DNSSEC", ZONE, "on")
    change = [f"signed.{ZONE}", "300", "A", "192.0.2.9"]
    eventually(partial(is_changed, cluster, nodes[1], change), 30, "a node with the key", 0.2)
    found = check_equal(cluster, servers, nodes[0])
    assert any(text.startswith("RRSIG") for _, text in found)
    cluster.done(nodes[1], "REPLACE:", f"signed.{ZONE}", "300", "A", "192.0.2.10")
    check_equal(cluster, servers, nodes[0])
    assert count_whole(cluster, nodes) - before <= len(servers) + 2
