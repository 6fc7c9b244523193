"""What a worker does by itself for a view with upstreams of its own."""

import dns.message
import dns.query
import pytest

from tests.resolver.pipeline.clients import addresses, outlive, until
from tests.resolver.pipeline.upstream import Upstream, forward
from tests.transports.worker_process import WorkerProcess

pytestmark = pytest.mark.slow

LAB, OTHERS = "127.0.0.2", "127.0.0.1"


def with_lab(usual, own):
    """Return the settings of a worker whose view lab forwards to *own*."""
    settings = forward(usual)
    upstreams = forward(own)["recursion"]["upstreams"]
    lab = {
        "name": "lab", "networks": [LAB], "countries": [], "continents": [], "keys": [],
        "zones": [], "recursion": None, "block_lists": None, "allowed_names": [], "routes": None,
        "upstreams": upstreams,
    }  # fmt: skip
    return {**settings, "views": [lab]}


def ask(worker, source):
    query = dns.message.make_query("web.example.", "A")
    return dns.query.udp(query, "127.0.0.1", 8, worker.port, source=source)


def test_an_answer_is_refreshed_at_the_servers_of_its_view_and_for_it_alone(own_zones):
    with (
        Upstream() as usual,
        Upstream(ttl_s=3) as own,
        WorkerProcess(own_zones, **with_lab(usual, own)) as worker,
    ):
        first = ask(worker, LAB)
        own.address = "192.0.2.2"
        outlive(first, but_s=0.9)
        ask(worker, LAB)
        until(lambda: worker.count()["recursion_prefetches"] == 1, "it is refreshed")
        until(lambda: addresses(ask(worker, LAB)) == ["192.0.2.2"], "it is kept")
        assert not usual.asked
        assert addresses(ask(worker, OTHERS)) == ["192.0.2.1"]


def test_a_stale_answer_is_only_for_the_view_that_had_it(own_zones):
    with (
        Upstream(rcode=2) as usual,
        Upstream(ttl_s=1) as own,
        WorkerProcess(own_zones, **with_lab(usual, own)) as worker,
    ):
        first = ask(worker, LAB)
        own.rcode = 2
        outlive(first)
        assert addresses(ask(worker, LAB)) == ["192.0.2.1"]
        assert ask(worker, OTHERS).rcode() == 2
