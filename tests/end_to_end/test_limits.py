"""DNS cookies of one node at another, the roll-over of their secret, limits with four workers."""

import contextlib
import re
import shutil
import socket

import dns.edns
import dns.message
import pytest

from dns_node.cluster.members.local_keys import read_keys
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.conftest import ClusterOf
from tests.end_to_end.dns_client import exchange
from tests.end_to_end.waiting import eventually
from tests.simulator.running import world

pytestmark = [pytest.mark.simulated, pytest.mark.long]

CLIENT_COOKIE = b"clientck"
STRICT = {
    "rate_limit": {"answers_per_s": 20, "exempt": ["127.0.0.1"]},
    "access": {"recursion": ["127.0.0.1"]},
}
"""The address from which the harness asks has no limits."""


def ask(port: int, cookie: bytes, address: str = "127.0.0.1") -> dns.message.Message:
    """Return the reply to a query with the COOKIE option *cookie*, sent from *address*."""
    options = [dns.edns.GenericOption(10, cookie)]
    query = dns.message.make_query("example.com", "MX", use_edns=0, options=options)
    with world().new_socket(socket.AF_INET, socket.SOCK_DGRAM) as udp:
        udp.bind((address, 0))
        udp.settimeout(5)
        udp.connect(("127.0.0.1", port))
        udp.send(query.to_wire())
        return dns.message.from_wire(udp.recv(4096))


def learn(cluster: Cluster, n: int, address: str = "127.0.0.1") -> bytes:
    """Return the cookie of node *n*, once it makes some."""

    def cookie() -> bytes:
        options = ask(cluster.ports[n], CLIENT_COOKIE, address).options
        return options[0].to_wire() if options else b""

    return eventually(cookie, 20, f"node {n} to answer with a cookie", ignore=(TimeoutError,))


def is_good(cluster: Cluster, n: int, cookie: bytes, address: str = "127.0.0.1") -> bool:
    """Whether node *n* finds *cookie* good: by the counter of such."""
    before = good(cluster, n)
    ask(cluster.ports[n], cookie, address)
    return good(cluster, n) == before + 1


def good(cluster: Cluster, n: int) -> int:
    match = re.search(r"good (\d+)", cluster.status(n)["cookies"])
    assert match
    return int(match[1])


def queries(cluster: Cluster, n: int) -> int:
    """How many queries the workers of node *n* have taken."""
    rows = [text for name, text in cluster.status(n).items() if name.startswith("worker ")]
    return sum(int(re.findall(r"queries (\d+)", row)[0]) for row in rows)


def test_the_cookie_of_one_node_is_good_at_the_others(cluster_of: ClusterOf) -> None:
    cluster = cluster_of()
    cluster.start_all()
    for n in cluster.ports:
        learn(cluster, n)
    cookie = learn(cluster, 0)
    for n in cluster.ports:
        assert is_good(cluster, n, cookie)
        assert not is_good(cluster, n, CLIENT_COOKIE + bytes(16))
        assert (cluster.data_dir(n) / "cluster.keys").stat().st_mode & 0o777 == 0o600
        assert read_keys(cluster.data_dir(n)) == read_keys(cluster.data_dir(0))


def test_a_roll_over_is_noticed_by_no_client_and_survives_a_restart(cluster_of: ClusterOf) -> None:
    cluster = cluster_of()
    cluster.start_all()
    for n in cluster.ports:
        learn(cluster, n)
    cookie = learn(cluster, 1)
    assert cluster.console(2, "ROLL-COOKIES")[-1].startswith("OK")
    assert cluster.console(0, "ROLL-COOKIES")[-1].startswith("REFUSED")
    for n in cluster.ports:
        eventually(lambda: is_good(cluster, n, cookie), 10, "the old cookie to be good")  # noqa: B023
    cluster.restart_hard(1)
    learn(cluster, 1)
    assert is_good(cluster, 1, cookie)
    assert cluster.console(2, "ROLL-COOKIES now")[-1].startswith("OK")
    for n in cluster.ports:
        eventually(lambda: not is_good(cluster, n, cookie), 10, "the old cookie to end")  # noqa: B023
    cookie = learn(cluster, 0)
    for n in cluster.ports:
        eventually(lambda: is_good(cluster, n, cookie), 10, "the new cookie to be good")  # noqa: B023
    history = cluster.done(0, "HISTORY").lines
    assert sum("secret cookies changed" in line for line in history) == 3


def test_a_wiped_node_gets_the_keys_again(cluster_of: ClusterOf) -> None:
    cluster = cluster_of()
    cluster.start_all()
    cookie = learn(cluster, 0)
    learn(cluster, 2)
    cluster.down(2)
    shutil.rmtree(cluster.data_dir(2))
    cluster.restart(2)
    learn(cluster, 2)
    assert is_good(cluster, 2, cookie)


def test_a_worker_that_is_restarted_and_one_without_its_node_know_the_secret(
    cluster_of: ClusterOf,
) -> None:
    cluster = cluster_of(nodes=1)
    cluster.start_all()
    cookie = learn(cluster, 0)
    cluster.kill(0, which="worker")
    eventually(
        lambda: ask(cluster.ports[0], cookie).options[0].to_wire() == cookie,
        10, "the new worker to echo the cookie", ignore=(OSError,),
    )  # fmt: skip
    cluster.kill(0, which="node")
    assert ask(cluster.ports[0], cookie).options[0].to_wire() == cookie


def test_four_workers_hold_one_limit_and_the_log_says_who_is_limited(
    cluster_of: ClusterOf,
) -> None:
    cluster = cluster_of(nodes=1, workers=4, settings=STRICT)
    cluster.start_all()
    cookie = learn(cluster, 0, "127.0.9.1")
    query = dns.message.make_query("example.com", "MX")
    sockets = []
    for _ in range(64):
        udp = world().new_socket(socket.AF_INET, socket.SOCK_DGRAM)
        udp.bind(("127.0.8.8", 0))
        udp.connect(("127.0.0.1", cluster.ports[0]))
        udp.settimeout(0.25)
        sockets.append(udp)
    began_s = world().clock.monotonic()
    replies: list[bytes] = []
    for _ in range(8):
        for udp in sockets:
            udp.send(query.to_wire())
        with contextlib.suppress(TimeoutError):
            replies.append(sockets[0].recv(4096))
    eventually(lambda: queries(cluster, 0) >= 512, 20, "all queries to be taken")
    took_s = world().clock.monotonic() - began_s
    for udp in sockets:
        with contextlib.suppress(TimeoutError):
            while True:
                udp.settimeout(0.05)
                replies.append(udp.recv(4096))
    whole = sum(reply[2] & 2 == 0 for reply in replies)
    assert 10 <= whole <= 20 * (1 + took_s) * 1.2 + 5
    # The others are served: those of another netblock, with a cookie, over TCP.
    assert ask(cluster.ports[0], CLIENT_COOKIE, "127.0.7.7").answer
    for _ in range(60):
        assert ask(cluster.ports[0], cookie, "127.0.9.1").answer
        assert exchange(cluster.ports[0], query, tcp=True, source="127.0.8.8").answer
    for udp in sockets:
        udp.close()
    line = r"rate limit: 127\.0\.8\.0/24 is limited: too many answers about example\.com\."
    cluster.processes[0].err.wait_for(line, deadline_s=10)
    limits = cluster.status(0)["rate limit"]
    counts = r"mode on, dropped (\d+), replaced (\d+), noted 0, by octets 0"
    match = re.fullmatch(counts, limits)
    assert match and int(match[1]) + int(match[2]) == 512 - whole
