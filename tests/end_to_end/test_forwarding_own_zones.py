"""A forwarding node with zones of its own."""

import dns.flags
import dns.message
import pytest

from tests.end_to_end.conftest import ClusterOf
from tests.end_to_end.dns_client import exchange
from tests.resolver.pipeline.upstream import Upstream

pytestmark = pytest.mark.simulated


def test_aliases_and_delegations_lead_to_the_upstream(cluster_of: ClusterOf) -> None:
    with Upstream() as server:
        upstreams = [f"127.0.0.1:{server.port}"]
        settings = {
            "access": {"recursion": ["127.0.0.1"]},
            "recursion": {"mode": "forwarding", "upstreams": upstreams, "validation": False},
        }
        cluster = cluster_of(nodes=1, settings=settings).start_all()
        cluster.done(0, "ADD:", "shop.corp.example", "CNAME", "cdn.other.example.", "force")
        cluster.done(0, "ADD:", "cloud.corp.example", "NS", "no.other.example.")
        for name, has_aa in (("shop.corp.example", True), ("app.cloud.corp.example", False)):
            query = dns.message.make_query(name, "A")
            reply = exchange(cluster.ports[0], query, timeout_s=20)
            assert str(reply.answer[-1][0]) == server.address
            assert bool(reply.flags & dns.flags.AA) == has_aa
