"""Unbound validates a child zone through its whole signed life, and nobody touches a DS record.

Both z.example and lab.z.example are in the cluster. The TTLs and waiting times are the real ones;
the clocks are set forward as in `test_key_rollover`.
"""

import re
from collections import Counter
from pathlib import Path

import dns.exception
import dns.flags
import dns.message
import dns.query
import dns.rcode
import pytest

from tests.end_to_end import test_key_rollover
from tests.end_to_end.test_key_rollover import NEAR_S, STEP_S, Scene
from tests.end_to_end.waiting import eventually

CHILD = "lab.z.example"
SIGNING_S = 3600 + 300
"""The wait for the first DS record: the longest TTL in the child zone, and the margin."""

pytestmark = [*test_key_rollover.pytestmark, pytest.mark.soak]


class Life:
    """Passes time in *scene*, and counts the answers of its three resolvers in *found*."""

    def __init__(self, scene: Scene):
        self.scene, self.found = scene, Counter[str]()

    def ask(self) -> set[str]:
        """Ask all resolvers for cached and new names; return how the answers were validated."""
        names = f"www.{CHILD}", f"long.{CHILD}", f"no{self.found.total()}.{CHILD}"
        ports = [client.resolver.port for client in self.scene.clients]
        answers = [self._ask(name, port) for name in names for port in ports]
        self.found.update(answers)
        assert set(answers) <= {"secure", "insecure"}, (answers, self.step())
        return set(answers)

    def _ask(self, name: str, port: int) -> str:
        query = dns.message.make_query(name, "A", want_dnssec=True)
        reply = eventually(
            lambda: dns.query.udp(query, "127.0.0.1", port=port, timeout=3),
            60, f"an answer for {name}", ignore=(dns.exception.Timeout,),
        )  # fmt: skip
        expected = dns.rcode.NXDOMAIN if name.startswith("no") else dns.rcode.NOERROR
        if reply.rcode() != expected:
            return f"{dns.rcode.to_text(reply.rcode())} {name}"
        return "secure" if reply.flags & dns.flags.AD else "insecure"

    def order(self, *words: str) -> None:
        """Give a DNSSEC command for the child."""
        self.scene.cluster.done_with_keys(self.scene.leader(), "DNSSEC", CHILD, *words)

    def step(self) -> str:
        """Return what the child waits for, '' if nothing."""
        return "".join(self.scene.cluster.done(self.scene.leader(), "DNSSEC", CHILD).lines[2:])

    def ds(self) -> list[str]:
        """Return the DS records of the parent."""
        shown = self.scene.cluster.say(self.scene.leader(), "SHOW", CHILD, "zone=z.example").lines
        return [line for line in shown if line.split()[3:4] == ["DS"]]

    def pass_time(self, seconds: int, stride_s: int = 4 * STEP_S) -> set[str]:
        """Let *seconds* pass, and ask the resolvers on the way."""
        answers = set()
        for left_s in range(seconds, 0, -stride_s):
            self.scene.pass_time(min(left_s, stride_s))
            answers |= self.ask()
        return answers

    def finish(self, *, kills_leader: bool = False) -> set[str]:
        """Let time pass until the child waits for nothing."""
        answers, phase = set(), ""
        while step := self.step():
            assert "YOUR TURN" not in step
            if kills_leader and phase != (phase := step.partition(";")[0]):
                self.scene.kill_leader()
            minutes = re.search(r"(\d+) min", step)
            left_s = 60 * int(minutes[1]) if minutes else 0
            if STEP_S < left_s <= NEAR_S + 60:
                # This resolver takes the old records into the next step for nearly their whole TTL.
                self.scene.clients[2].resolver.flush()
                answers |= self.ask()
            answers |= self.pass_time(max(STEP_S, left_s - NEAR_S))
        return answers


@pytest.mark.timeout(3600)
def test_no_resolver_fails_from_the_first_signature_to_the_last(tmp_path: Path) -> None:
    scene = Scene(tmp_path)
    try:
        scene.start("ECDSAP256SHA256")
        life, cluster = Life(scene), scene.cluster
        cluster.done(0, "ADD:", f"www.{CHILD}", "60", "A", "192.0.2.7")
        cluster.done(0, "ADD:", f"long.{CHILD}", "3600", "A", "192.0.2.8")
        cluster.done_with_keys(1, "DELEGATE", CHILD, "wait=all")
        assert life.ask() == {"secure"}
        seen = [life.ds()]
        life.pass_time(SIGNING_S)
        for words in (["roll"], ["roll", "ED25519", "separate"]):
            life.order(*words)
            assert life.finish(kills_leader=len(words) == 1) == {"secure"}
            assert life.ds() not in seen and len(life.ds()) == 1
            seen.append(life.ds())

        life.order("off")
        life.finish()
        life.pass_time(SIGNING_S)
        assert life.ask() == {"insecure"} and not life.ds()
        print(life.found)
    finally:
        scene.stop()
