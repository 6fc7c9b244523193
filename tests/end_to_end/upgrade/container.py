"""Runs node 0 as the container image does, on a bridge like Docker's."""

import json
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

import dns.message
import dns.query
import dns.rcode

from tests.end_to_end.cluster import ROOT
from tests.end_to_end.hierarchy.namespace import Namespace
from tests.end_to_end.upgrade.cluster import DEADLINE_S, UpgradeCluster
from tests.needs import need

CONTAINER, GATEWAY = "172.17.0.2", "172.17.0.1"
FAMILY, GUEST, STRANGER = "192.168.1.50", "10.9.0.5", "198.51.100.7"
_FILE = "deploy/docker/dns-config.json"


def configure(cluster: UpgradeCluster, n: int) -> dict[str, object]:
    """Return the section `access` of the image of node *n*'s release."""
    text = (ROOT / _FILE).read_text()
    if cluster.is_old(n):
        command = ["git", "show", f"{cluster.old.release.commit}:{_FILE}"]
        text = subprocess.check_output(command, cwd=ROOT, text=True)
    return {"access": json.loads(text)["access"]}


def answered_clients(cluster: UpgradeCluster) -> set[str]:
    """Restart the node in a container, and return the clients for which it resolves names."""
    need("root", "netns")
    query, answered = dns.message.make_query("localhost", "A"), set()
    with _in_container(cluster) as host:
        for client in GATEWAY, FAMILY, GUEST, STRANGER:
            with host.socket() as udp:
                udp.bind((client, 0))
                udp.setblocking(False)
                reply = dns.query.udp(query, CONTAINER, DEADLINE_S, sock=udp)
            assert reply.rcode() in (dns.rcode.NOERROR, dns.rcode.REFUSED)
            if reply.answer:
                answered.add(client)
    return answered


@contextmanager
def _in_container(cluster: UpgradeCluster) -> Iterator[Namespace]:
    """Yield the container's host, which has the addresses of all clients."""
    with Namespace() as container, Namespace((FAMILY, GUEST, STRANGER)) as host:
        container.run("ip", "-batch", "-", given=f"""
            link add eth0 up type veth peer docker0 netns {host.pid}
            address add {CONTAINER}/16 dev eth0
            route add default via {GATEWAY}
        """.strip())  # fmt: skip
        host.run("ip", "address", "add", f"{GATEWAY}/16", "dev", "docker0")
        host.run("ip", "link", "set", "docker0", "up")
        image = {"DNS_NODE_IMAGE": "dns-node", "DNS_NODE_QUERY_LOC": "0.0.0.0:53"}
        _restart(cluster, container.prefix, image)
        try:
            yield host
        finally:
            _restart(cluster, (), {})


def _restart(cluster: UpgradeCluster, wrapper: tuple[str, ...], variables: dict[str, str]) -> None:
    cluster.shut_down(0)
    cluster.install(0, is_old=cluster.is_old(0))
    cluster.wrapper = wrapper
    cluster.variables[0] |= variables
    cluster.launch(0)
    cluster.wait_ready(0, DEADLINE_S)
