"""A node that resolves: its configuration, what its console tells, what a reload changes."""

import contextlib
import re
import signal
import socket
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import dns.flags
import dns.message
import dns.rcode
import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.dns_client import exchange, rcode_text
from tests.end_to_end.waiting import eventually
from tests.resolver.pipeline.upstream import Upstream
from tests.simulator.running import simulation, world

pytestmark = pytest.mark.simulated


def settings(*upstreams: Upstream, clients: tuple[str, ...] = ("127.0.0.0/8",)) -> dict:
    servers = [f"127.0.0.1:{one.port}" for one in upstreams]
    return {
        "access": {"recursion": list(clients)},
        "recursion": {
            "mode": "forwarding", "upstreams": servers, "validation": False, "fallback": False,
        },
    }  # fmt: skip


def ask(cluster: Cluster, name: str, rrtype: str = "A") -> dns.message.Message:
    """Return the reply to a question with RD."""
    query = dns.message.make_query(name, rrtype)
    return exchange(cluster.ports[0], query, timeout_s=5)


def values(cluster: Cluster, name: str) -> list[str]:
    """Return the addresses in the reply to a question with RD."""
    answer = ask(cluster, name).answer
    return [one.to_text() for rrset in answer for one in rrset]


@pytest.fixture(scope="module")
def resolving(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Cluster, Upstream]]:
    """One node with two workers that forwards to a server of ours."""
    with Upstream() as server:
        folder = tmp_path_factory.mktemp("resolving")
        cluster = Cluster(folder, nodes=1, workers=2, settings=settings(server))
        try:
            yield cluster.start_all(), server
        finally:
            cluster.stop()


def test_a_node_answers_what_is_its_own_and_resolves_the_rest(
    resolving: tuple[Cluster, Upstream],
) -> None:
    cluster, _ = resolving
    assert ask(cluster, "example.com", "SOA").flags & dns.flags.AA
    reply = ask(cluster, "www.elsewhere.test-zone")
    assert not reply.flags & dns.flags.AA and reply.flags & dns.flags.RA
    assert values(cluster, "www.elsewhere.test-zone") == ["192.0.2.1"]


def test_a_name_that_is_added_is_ours_from_then_on_at_once(
    resolving: tuple[Cluster, Upstream],
) -> None:
    cluster, _ = resolving
    assert values(cluster, "www.becomes-ours.test-zone") == ["192.0.2.1"]
    cluster.console(0, "ADD: www.becomes-ours.test-zone 60 A 192.0.2.77 force wait=all")
    assert values(cluster, "www.becomes-ours.test-zone") == ["192.0.2.77"]
    cluster.console(0, "DROP becomes-ours.test-zone wait=all")
    assert values(cluster, "www.becomes-ours.test-zone") == ["192.0.2.1"]


def test_status_shows_recursion_and_the_stages(resolving: tuple[Cluster, Upstream]) -> None:
    cluster, _ = resolving
    ask(cluster, "for-status.elsewhere.test-zone")
    lines = cluster.say(0, "STATUS", "full").lines
    [row] = [line for line in lines if line.startswith("recursion: ")]
    assert "in flight 0" in row and "over limit 0" in row
    stages = [line for line in lines if line.startswith("stage ")]
    assert len(stages) == 12
    [resolver] = [line for line in stages if line.startswith("stage resolver: ")]
    assert "done 0" not in resolver and "failed 0" in resolver and " us" in resolver


def test_why_flush_cache_and_upstreams_answer_at_the_console(
    resolving: tuple[Cluster, Upstream],
) -> None:
    cluster, server = resolving
    ask(cluster, "asked.elsewhere.test-zone")
    told = "\n".join(cluster.say(0, "WHY", "asked.elsewhere.test-zone").lines)
    assert "answer: NOERROR" in told and "cost: " in told, told
    assert "of this cluster contains it" in "\n".join(cluster.say(0, "WHY", "example.com").lines)
    assert cluster.say(0, "CACHE").lines[-1].startswith("all: messages ")
    assert f"127.0.0.1:{server.port}" in "\n".join(cluster.say(0, "UPSTREAMS").lines)
    flushed = cluster.done(0, "FLUSH", "name", "asked.elsewhere.test-zone")
    assert flushed.lines[0].startswith("OK flushed name asked.elsewhere.test-zone.")


def test_other_upstreams_and_other_clients_take_effect_by_a_reload(
    resolving: tuple[Cluster, Upstream],
) -> None:
    cluster, server = resolving
    with Upstream() as other:
        other.address = "192.0.2.2"
        cluster.config.update(settings(other))
        cluster.write_config()
        cluster.kill(0, signal.SIGHUP, "node")
        name = "reloaded.elsewhere.test-zone"
        eventually(lambda: values(cluster, name) == ["192.0.2.2"], 10, "the other is asked")
        cluster.config.update(settings(other, clients=()))
        cluster.write_config()
        cluster.kill(0, signal.SIGHUP, "node")
        eventually(lambda: rcode_text(ask(cluster, name)) == "REFUSED", 10, "nobody may ask")
    cluster.config.update(settings(server))
    cluster.write_config()
    cluster.kill(0, signal.SIGHUP, "node")
    eventually(lambda: values(cluster, name) == ["192.0.2.1"], 10, "back again")


def test_the_questions_of_a_killed_worker_are_in_flight_no_more(
    resolving: tuple[Cluster, Upstream],
) -> None:
    cluster, server = resolving

    def in_flight() -> tuple[int, set[str]]:
        """Return the number of questions in flight, and the workers that answer."""
        text = "\n".join(cluster.say(0, "STATUS", "full").lines)
        (number,) = re.findall(r"^recursion: .*?, in flight (\d+),", text, re.MULTILINE)
        return int(number), {*re.findall(r"^worker \d: pid (\d+),", text, re.MULTILINE)}

    server.delay_s = None
    try:
        with world().new_socket(socket.AF_INET, socket.SOCK_DGRAM) as asker:
            query = dns.message.make_query("silence.elsewhere.test-zone", "A")
            asker.sendto(query.to_wire(), ("127.0.0.1", cluster.ports[0]))
            eventually(lambda: in_flight()[0] == 1, 5, "the question is in flight")
            _, killed = in_flight()
            for pid in killed:
                simulation().kill(int(pid), signal.SIGKILL)

        def is_over() -> bool:
            number, workers = in_flight()
            return number == 0 and len(workers - killed) == 2

        eventually(is_over, 20, "two new workers with nothing in flight")
    finally:
        server.delay_s = 0.0


def test_expired_rrsets_leave_the_memory_that_workers_share(tmp_path: Path) -> None:
    with Upstream(ttl_s=1) as server:
        given = settings(server)
        given["recursion"]["cache"] = {"stale_max_s": 0, "rrsets_mib": 1, "messages_mib": 1}
        cluster = Cluster(tmp_path, nodes=1, workers=2, settings=given)
        try:
            cluster.start_all()
            for number in range(50):
                assert values(cluster, f"n{number}.elsewhere.test-zone")
            eventually(lambda: "rrsets 0," in cluster.say(0, "CACHE").lines[-1], 60, "no RRsets")
        finally:
            cluster.stop()


FLOOD_PER_S = 600
FLOOD_S_MAX = 20.0


class Flooder:
    """Asks for FLOOD_PER_S random names a second that do not exist, from an address of its own,
    for FLOOD_S_MAX at most; *seen* counts the replies by rcode, those with TC as "TC"."""

    def __init__(self, port: int, address: str = "127.0.9.1"):
        self.seen: Counter[str] = Counter()
        self._port, self._address = port, address
        self._is_over = world().new_event()

    def __enter__(self) -> Flooder:
        self._thread = world().start_thread("flooder", self._run)
        return self

    def __exit__(self, *_: object) -> None:
        self._is_over.set()
        self._thread.join()

    def _run(self) -> None:
        with world().new_socket(socket.AF_INET, socket.SOCK_DGRAM) as asker:
            asker.bind((self._address, 0))
            asker.connect(("127.0.0.1", self._port))
            asker.setblocking(False)
            began_s, sent = world().clock.monotonic(), 0
            while (past_s := world().clock.monotonic() - began_s) < FLOOD_S_MAX:
                while sent < past_s * FLOOD_PER_S:
                    asker.send(dns.message.make_query(f"no{sent}.example.", "A").to_wire())
                    sent += 1
                with contextlib.suppress(BlockingIOError):
                    while True:
                        octets = asker.recv(4096)
                        rcode = dns.rcode.to_text(dns.rcode.Rcode(octets[3] & 15))
                        self.seen["TC" if octets[2] & 2 else rcode] += 1
                if self._is_over.wait(0.002):
                    return


def test_a_client_that_floods_a_zone_takes_its_new_names_from_nobody_else(tmp_path: Path) -> None:
    with Upstream() as server:
        servers = [f"127.0.0.1:{server.port}"]
        route = {"suffix": "example", "servers": servers, "kind": "stub"}
        limits = {"negative_answers_per_s": 100}  # The default is beyond what `Flooder` sends.
        recursion = {"routes": [route], "validation": False, "limits": limits}
        given = {**settings(), "recursion": recursion}
        cluster = Cluster(tmp_path, nodes=1, workers=2, settings=given)
        try:
            cluster.start_all()
            with Flooder(cluster.ports[0]) as flooder:
                eventually(lambda: flooder.seen["TC"] > 100, 10, "the flooder is turned away")
                for number in range(50):
                    for name, rcode in ((f"no-{number}", "NXDOMAIN"), (f"is-{number}", "NOERROR")):
                        query = dns.message.make_query(f"{name}.example.", "A")
                        reply = exchange(cluster.ports[0], query, timeout_s=5, source="127.0.9.2")
                        assert rcode_text(reply) == rcode and not reply.flags & dns.flags.TC
            line = r"recursion limit: 127\.0\.9\.1/32 is limited: .* names in example\. that do not"
            cluster.processes[0].err.wait_for(line)
        finally:
            cluster.stop()
