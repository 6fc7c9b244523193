"""Settings that concern the workers change while they answer, and no query is lost."""

import itertools
import re
import signal
from functools import partial
from pathlib import Path

import dns.message
import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.dns_client import NOT_YET, exchange
from tests.end_to_end.waiting import eventually, repeating
from tests.resolver.pipeline.upstream import Upstream

pytestmark = [pytest.mark.simulated, pytest.mark.long]


ANSWER_S = 30
"""A lost query is never answered; on a busy machine an answer may take long."""


class Askers:
    """Clients that ask without a pause, and never twice; *lost* are the names without a good
    answer, *answered* counts the others."""

    def __init__(self, port: int):
        self.lost: list[str] = []
        self.answered = 0
        self._port = port
        self._numbers = itertools.count()

    def asking(self):
        """Return the context in which they ask."""
        over_udp = (
            partial(self._ask, each) for each in ("example.com.", "n{}.example.", "cached.example.")
        )
        return repeating(0.01, *over_udp, partial(self._ask, "example.com.", tcp=True))

    def _ask(self, pattern: str, tcp: bool = False) -> None:
        name = pattern.format(next(self._numbers))
        try:
            reply = exchange(
                self._port, dns.message.make_query(name, "A"), tcp=tcp, timeout_s=ANSWER_S
            )
        except NOT_YET as error:
            self.lost.append(f"{name}: {error!r}")
            return
        if not reply.answer:
            self.lost.append(f"{name}: {reply}")
        self.answered += 1


def test_resolver_mode_cache_size_and_number_of_workers_change_without_a_lost_query(
    tmp_path: Path,
) -> None:
    with Upstream() as server:
        recursion = {
            "mode": "forwarding", "upstreams": [f"127.0.0.1:{server.port}"], "validation": False,
            "limits": {"time_ms": 1000 * ANSWER_S, "discard_ms": 1000 * ANSWER_S},
        }  # fmt: skip
        settings = {"access": {"recursion": ["127.0.0.1"]}, "recursion": recursion, "workers": 2}
        cluster = Cluster(tmp_path, nodes=1, workers=None, settings=settings)
        try:
            cluster.start_all()
            with (askers := Askers(cluster.ports[0])).asking():

                def go_on() -> None:
                    count = askers.answered
                    eventually(lambda: askers.answered > count + 100, 30, "further answers")

                def reload(expected: str) -> None:
                    cluster.write_config()
                    assert expected in cluster.done(0, "RELOAD").out
                    go_on()

                go_on()
                recursion["mode"] = "parallel"
                reload('changed: recursion.mode: "forwarding" -> "parallel"')
                cluster.done(0, "SETTINGS", "recursion.cache.messages_mib", "3")
                go_on()

                def has_workers(number: int) -> bool:
                    return len(cluster.processes[0].workers()) == number

                cluster.config["workers"] = 1
                reload("changed: workers: 2 -> 1")
                eventually(lambda: has_workers(1), 30, "one worker")
                cluster.kill(0, signal.SIGKILL, "node")
                eventually(lambda: cluster.say(0, "STATUS").status == 0, 60, "another node process")
                cluster.done(0, "SETTINGS", "recursion.cache.messages_mib", "default")
                go_on()
                assert has_workers(1), "the new node process knows the settings of the old one"
                cluster.config["workers"] = 2
                reload("changed: workers: 1 -> 2")
                rows = r"^worker \d: pid \d+, queries (\d+)"

                def queries() -> list[int]:
                    text = cluster.say(0, "STATUS", "full").out
                    return [int(number) for number in re.findall(rows, text, re.MULTILINE)]

                before = eventually(lambda: len(queries()) == 2 and queries(), 60, "two workers")
                assert isinstance(before, list)
                eventually(
                    lambda: all(now > old for now, old in zip(queries(), before, strict=True)),
                    60, "both to answer",
                )  # fmt: skip
            assert askers.lost == []
            assert cluster.done(0, "STATUS").lines[0] == "healthy"
        finally:
            cluster.stop()


def test_round_robin_is_switched_at_run_time(tmp_path: Path) -> None:
    cluster = Cluster(tmp_path, nodes=1)
    query = dns.message.make_query("many.example.com.", "A", flags=0)

    def count_first_addresses() -> int:
        replies = (exchange(cluster.ports[0], query, tcp=True) for _ in range(40))
        return len({reply.answer[0][0] for reply in replies})

    try:
        cluster.start_all()
        for number in (1, 2, 3):
            cluster.done(0, "ADD:", "many.example.com", "A", f"192.0.2.{number}")
        assert count_first_addresses() == 1
        cluster.done(0, "SETTINGS", "round_robin", "true")
        eventually(lambda: count_first_addresses() == 3, 30, "each address to come first")
        cluster.done(0, "SETTINGS", "round_robin", "default")
        eventually(lambda: count_first_addresses() == 1, 30, "one order")
    finally:
        cluster.stop()
