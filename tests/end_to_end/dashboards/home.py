"""Nodes that resolve names, block some, and have a token for a dashboard."""

import dns.message

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.dns_client import exchange, rcode_text
from tests.end_to_end.http_client import Http
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually

AD, SITE = "ads.test-zone", "www.test-zone"
LISTED = AD, "tracker.test-zone", "popup.test-zone"


class Home:
    """A running cluster whose block list has the `LISTED` names."""

    def __init__(self, cluster_of, upstream, size):
        self.ports = free_ports(size)
        places = {n: {"http_loc": f"127.0.0.1:{port}"} for n, port in enumerate(self.ports)}
        recursion = {
            "mode": "forwarding", "upstreams": [f"127.0.0.1:{upstream.port}"],
            "validation": False, "fallback": False,
        }  # fmt: skip
        settings = {"access": {"recursion": ["127.0.0.0/8"]}, "recursion": recursion}
        self.cluster: Cluster = cluster_of(nodes=size, settings=settings, node_settings=places)
        self.cluster.start_all(zones=False)
        self.http = Http(self.cluster, self.ports, "administrator")
        self.token = self.http.account("dashboard", "allow read, resolver, settings")
        kind = {"Content-Type": "text/dns"}
        reply = self.http.ask(0, "PUT", "/v1/block-lists/ads.rpz", "\n".join(LISTED), **kind)
        assert reply[0] == 200
        for n in range(size):
            eventually(lambda n=n: self._has_list(n), 30, "the block list")

    def _has_list(self, n):
        zones = self.http.ask(n, "GET", "/v1/resolver/policy")[1]["zones"]
        return any(zone["entries"] for zone in zones)

    def blocks(self, name, n=0):
        """Ask node *n* for *name*, and return whether it is blocked."""
        query = dns.message.make_query(name, "A")
        return rcode_text(exchange(self.cluster.ports[n], query, timeout_s=5)) == "NXDOMAIN"

    def browse(self, n):
        """Have node *n* block two queries, forward one, and answer five from its cache."""
        for name in (AD,) * 2 + (SITE,) * 6:
            assert self.blocks(name, n) == (name == AD)
        self.http.ask(n, "GET", "/v1/statistics/blocks")  # The node records its traffic now.
