"""A change of a block list that is reported as served is in force in every worker."""

import signal

import dns.message
import dns.rcode
import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.dns_client import exchange
from tests.end_to_end.ports import free_ports
from tests.end_to_end.test_blocking import Blocking
from tests.resolver.pipeline.upstream import Upstream
from tests.simulator.running import simulation, world

pytestmark = pytest.mark.simulated


@pytest.fixture(scope="module")
def blocking(tmp_path_factory):
    """Two nodes with two workers each."""
    [port] = free_ports(1)
    folder = tmp_path_factory.mktemp("nodes")
    with Upstream() as upstream:
        settings = {
            "access": {"recursion": ["127.0.0.0/8"]},
            "recursion": {
                "mode": "forwarding", "upstreams": [f"127.0.0.1:{upstream.port}"],
                "validation": False, "fallback": False,
            },
        }  # fmt: skip
        served = {0: {"http_loc": f"127.0.0.1:{port}"}}
        cluster = Cluster(folder, 2, workers=2, settings=settings, node_settings=served)
        try:
            cluster.start_all(zones=False)
            yield Blocking(cluster, port, 0, folder)
        finally:
            cluster.stop()


def is_blocked_everywhere(blocking, name):
    """Ask each node from enough ports to reach both workers."""
    query = dns.message.make_query(name, "A")
    return all(
        exchange(blocking.cluster.ports[node], query, timeout_s=5).rcode() == dns.rcode.NXDOMAIN
        for node in (1, 0) * 12
    )


def test_an_upload_with_wait_all_blocks_in_every_worker(blocking):
    for name in ("first.test-zone", "second.test-zone", "third.test-zone"):
        assert not is_blocked_everywhere(blocking, name)
        assert blocking.upload("office.rpz?wait=all", name)[1]["visible_on"] == ["0", "1"]
        assert is_blocked_everywhere(blocking, name)


def test_the_console_waits_for_a_zone_that_is_put_in_force_and_for_a_new_rule(blocking):
    cluster = blocking.cluster
    cluster.done(1, "ADD:", "old.test-zone.hand.rpz", "CNAME", ".")
    cluster.done(1, "SETTINGS", "recursion.policy.block_lists", "add", "hand.rpz", "wait=all")
    assert is_blocked_everywhere(blocking, "old.test-zone")
    cluster.done(1, "ADD:", "new.test-zone.hand.rpz", "CNAME", ".", "wait=all")
    assert is_blocked_everywhere(blocking, "new.test-zone")


@pytest.fixture
def stopped_feed(blocking):
    """Node 1 has the list late.rpz, but loads no new version of it."""
    blocking.upload("late.rpz?wait=all", "early.test-zone")
    running = simulation().processes(blocking.cluster.machines[1])
    [feed] = [each.pid for each in running if each.module.endswith("policy_feed")]
    simulation().kill(feed, signal.SIGSTOP)
    yield
    simulation().kill(feed, signal.SIGCONT)


def test_a_member_that_does_not_load_a_list_is_named_but_delays_no_other_change(
    blocking, stopped_feed
):
    _, late = blocking.upload("late.rpz?wait=all", "late.test-zone")
    _, other = blocking.send("POST", "zones?wait=all&force=true", b'{"name": "other.example"}')
    assert (late["visible_on"], late["not_visible_on"]) == (["0"], ["1"])
    assert other["visible_on"] == ["0", "1"]


def test_a_member_that_fails_before_it_has_loaded_a_list_is_named(blocking, stopped_feed):
    def fail():
        world().clock.sleep(1)
        blocking.cluster.down(1)

    world().start_thread("failure", fail)
    _, late = blocking.upload("late.rpz?wait=all", "later.test-zone")
    blocking.cluster.restart(1)
    assert (late["visible_on"], late["not_visible_on"]) == (["0"], ["1"])
