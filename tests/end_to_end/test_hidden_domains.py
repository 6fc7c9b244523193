"""A name that is added to a domain of others doesn't take that from the resolver's clients."""

import dns.message
import dns.rcode
import pytest

from tests.end_to_end.conftest import ClusterOf
from tests.end_to_end.dns_client import exchange
from tests.resolver.pipeline.upstream import Upstream

pytestmark = pytest.mark.simulated


def test_a_new_name_hides_its_domain_only_by_force(cluster_of: ClusterOf) -> None:
    with Upstream() as server:
        upstreams = [f"127.0.0.1:{server.port}"]
        settings = {
            "access": {"recursion": ["127.0.0.1"]},
            "recursion": {
                "mode": "forwarding", "upstreams": upstreams, "fallback": False,
                "validation": False,
                "routes": [{"suffix": "ad.corp.example", "servers": upstreams}],
            },
        }  # fmt: skip
        cluster = cluster_of(nodes=1, settings=settings).start_all()

        def address(name: str) -> str:
            query = dns.message.make_query(name, "A")
            reply = exchange(cluster.ports[0], query, timeout_s=20)
            return str(reply.answer[0][0]) if reply.answer else dns.rcode.to_text(reply.rcode())

        names = ["printer.corp.example", "www.corp.example", "dc1.ad.corp.example"]
        there, here = server.address, "192.0.2.9"
        add = "ADD:", names[0], "A", here
        refused = cluster.say(0, *add)
        assert refused.status == 1 and f"  {' '.join(add)} name-only" in refused.lines
        assert [address(name) for name in names] == [there, there, there]
        cluster.done(0, *add, "name-only")
        assert [address(name) for name in names] == [here, there, there]
        cluster.done(0, "DROP", names[0])
        cluster.done(0, *add, "force")
        assert [address(name) for name in names] == [here, "NXDOMAIN", there]
