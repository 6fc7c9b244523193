"""A starting node is ready only when its lists block, have failed, or have taken too long."""

from contextlib import suppress
from http.server import BaseHTTPRequestHandler

import dns.message
import pytest

from tests.end_to_end.cluster import READY
from tests.end_to_end.dns_client import NOT_YET, exchange, rcode_text
from tests.end_to_end.http_client import fetch
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import always, eventually
from tests.end_to_end.web_servers import Listener
from tests.resolver.pipeline.upstream import Upstream
from tests.simulator.running import world

pytestmark = pytest.mark.simulated


@pytest.fixture
def web():
    """A web server whose list /NAME blocks NAME.test-zone. Downloads last until `is_open` is
    set, and never time out."""

    class Lists(BaseHTTPRequestHandler):
        def do_GET(self):
            with suppress(OSError):
                self.send_response(404 if self.path == "/missing" else 200)
                self.end_headers()
                while not server.is_open.wait(5):
                    self.wfile.write(b"\n")
                self.wfile.write(f"{self.path[1:]}.test-zone\n".encode())

        def log_message(self, *_):
            pass

    with Listener(Lists) as server:
        server.is_open = world().new_event()
        server.url = f"http://127.0.0.1:{server.server_port}"
        yield server
        server.is_open.set()


@pytest.fixture
def resolving():
    """The settings of a resolver that forwards to a local server."""
    with Upstream() as upstream:
        yield {
            "access": {"recursion": ["127.0.0.0/8"]},
            "recursion": {
                "mode": "forwarding",
                "upstreams": [f"127.0.0.1:{upstream.port}"],
                "validation": False,
                "fallback": False,
            },
        }


def rcode(cluster, n, name):
    query = dns.message.make_query(name, "A")
    return rcode_text(exchange(cluster.ports[n], query, timeout_s=1))


def wait_resolving(cluster, n):
    eventually(lambda: rcode(cluster, n, "ads.test-zone") == "NOERROR", 30, ignore=NOT_YET)


def is_ready(port):
    return fetch(port, "/health/ready")[0] == 200


def test_a_new_member_is_ready_when_its_lists_block_and_then_stays_ready(
    cluster_of, web, resolving
):
    [port] = free_ports(1)
    resolving["views"] = [
        {"name": "all", "networks": ["127.0.0.1"], "extra_block_lists": ["own.rpz"]}
    ]
    served = {2: {"http_loc": f"127.0.0.1:{port}"}}
    cluster = cluster_of(settings=resolving, node_settings=served)
    for n in (0, 1):
        cluster.start(n, zones=[])
    cluster.wait_ready(0)
    lists = "SETTINGS", "recursion.policy.block_lists", "add"
    cluster.done(0, "ADD:", "own.test-zone.own.rpz", "CNAME", ".")
    cluster.done(0, *lists, f"{web.url}/ads")
    cluster.done(0, *lists, f"{web.url}/missing")

    new = cluster.start(2, zones=[])
    wait_resolving(cluster, 2)
    always(lambda: not is_ready(port), 1, "the node waits for its list")
    with pytest.raises(AssertionError):
        new.out.wait_for(READY, deadline_s=1)
    web.is_open.set()
    eventually(lambda: is_ready(port), 10, "the node to be ready")
    for name in ("ads.test-zone", "own.test-zone"):
        assert rcode(cluster, 2, name) == "NXDOMAIN"
    cluster.wait_ready(2, 1)

    web.is_open.clear()
    cluster.done(2, "POLICY", "update")
    cluster.done(2, *lists, f"{web.url}/later")
    always(lambda: is_ready(port), 1, "the node stays ready")
    cluster.done(2, "SETTINGS", "recursion.policy.block_lists", f'["{web.url}/ads"]')
    cluster.restart_hard(2, 10)
    assert is_ready(port)
    assert rcode(cluster, 2, "ads.test-zone") == "NXDOMAIN"


def test_an_endless_download_delays_the_start_only_for_a_while(cluster_of, web, resolving):
    [port] = free_ports(1)
    resolving["recursion"]["policy"] = {"block_lists": [f"{web.url}/ads"]}
    served = {0: {"http_loc": f"127.0.0.1:{port}"}}
    cluster = cluster_of(nodes=1, settings=resolving, node_settings=served)
    cluster.start(0, zones=[])
    wait_resolving(cluster, 0)
    assert not is_ready(port)
    cluster.wait_ready(0, 70)
    assert is_ready(port)
