"""Whole nodes run in simulated time, and a seed replays their run."""

import socket

import dns.exception
import dns.message
import pytest

from tests.end_to_end import dns_client
from tests.end_to_end.cluster import Cluster
from tests.simulator.running import simulating, world


def take_turns(seed: int) -> list[str]:
    """Return the order in which threads run that are all ready."""
    order = []
    with simulating(seed):
        threads = [world().start_thread(n, lambda n=n: order.append(n)) for n in "abcdefgh"]
        for each in threads:
            each.join()
    return order


def test_the_seed_decides_the_order_of_threads() -> None:
    assert take_turns(1) == take_turns(1) != take_turns(2)


def test_time_jumps_to_the_next_timer() -> None:
    with simulating(1):
        began_s = world().clock.time()
        assert not world().new_event().wait(86_400)
        assert world().clock.time() - began_s == pytest.approx(86_400, abs=1)


def test_a_deadlock_fails_the_test() -> None:
    with simulating(1), pytest.raises(AssertionError):
        world().new_event().wait()


def test_the_resolver_repeats_a_query_in_simulated_time(tmp_path) -> None:
    with simulating(1), world().new_socket(socket.AF_INET, socket.SOCK_DGRAM) as upstream:
        upstream.bind((dns_client.HOST, 0))
        upstream.settimeout(10)
        routes = [{"suffix": ".", "servers": [f"{dns_client.HOST}:{upstream.getsockname()[1]}"]}]
        recursion = {"routes": routes, "validation": False}
        settings = {"access": {"recursion": ["127.0.0.1"]}, "recursion": recursion}
        cluster = Cluster(tmp_path, 1, settings=settings).start_all(zones=False)
        with pytest.raises(dns.exception.Timeout):
            query = dns.message.make_query("www.example.net", "A")
            dns_client.exchange(cluster.ports[0], query, timeout_s=0.1)
        first, second = (dns.message.from_wire(upstream.recv(4096)) for _ in range(2))
        cluster.stop()
    assert first.question == second.question == query.question
