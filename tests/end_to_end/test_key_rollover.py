"""No validating resolver notices that the key of a zone is replaced.

The TTLs and waiting times are the real ones, hours.  The clocks of the nodes and the resolvers are
set forward together, minutes at a time.  The parent zone publishes DS records with SHA-384 only,
and answers over IPv6 only if this machine has it.
"""

import itertools
import json
import re
import threading
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import dns.dnssec
import dns.exception
import dns.flags
import dns.message
import dns.query
import dns.rcode
import dns.rdatatype
import pytest

from tests.end_to_end.clocks import clock_variables, set_clock
from tests.end_to_end.cluster import ROOT, Cluster
from tests.end_to_end.signed_parents import Parents, Unbound
from tests.end_to_end.waiting import eventually
from tests.needs import missing
from tests.rpl.resolvers import Clock

ZONE = """$TTL 60
$ORIGIN z.example.
@ SOA ns0 h 1 3600 600 86400 60
www A 192.0.2.1
long 5000 A 192.0.2.2
alias 300 CNAME long
*.wild TXT "w"
*.old 1800 TXT "w"
a.b.c TXT "below an empty non-terminal"
sub NS ns.sub
ns.sub A 192.0.2.9
"""
QUESTIONS = [
    ("www", "A"), ("long", "A"), ("alias", "A"), ("www", "MX"), ("b.c", "A"), ("r{n}", "A"),
    ("no{m}", "A"), ("x{n}.wild", "TXT"), ("x{n}.old", "TXT"), ("x{m}.wild", "TXT"),
    ("x{n}.wild", "A"), ("sub", "DS"),
]  # fmt: skip
"""Names in the zone, with numbers that repeat (n) or don't (m)."""
STEP_S = 200
"""How much time passes at once near a step of the rollover.  A leader that does not know the new
time yet waits that much too little, which is less than its margin."""
NEAR_S = 2 * STEP_S
LATE_S = 7200
"""How late the parent zone has the new DS record."""
PAUSES = {
    "dns_node.features.dnssec.rollovers": {"ROLLOVER_S": 0.3, "RolloverSteps.step": 0.3},
}
"""The leader sees quickly that time has passed."""

pytestmark = [
    pytest.mark.slow,
    pytest.mark.needs(
        "root", "faketime", "nsd", "nsd-control", "unbound", "ldns-keygen", "ldns-signzone"
    ),
]


class Client:
    """Asks a resolver ten questions a second; *found* counts the answers."""

    def __init__(self, resolver: Unbound):
        self.resolver = resolver
        self.lock = threading.Lock()
        """Held while a question is on its way."""
        self.found: Counter[str] = Counter()
        self.phase = ""

    def run(self, end: threading.Event) -> None:
        """Ask until *end*."""
        for number in itertools.count():
            if end.wait(0.1):
                return
            pattern, rrtype = QUESTIONS[number % len(QUESTIONS)]
            name = pattern.format(n=number % 7, m=number)
            with self.lock:
                found = self._ask(f"{name}.z.example", rrtype)
            is_good = found in ("NOERROR", "NXDOMAIN")
            self.found[found if is_good else f"{found} {name} {rrtype} ({self.phase})"] += 1

    def _ask(self, name: str, rrtype: str) -> str:
        """Return the rcode, with "insecure" for an answer that was not validated."""
        query = dns.message.make_query(name, rrtype, want_dnssec=True)
        # Unbound does not send a reply that took it two seconds: clients ask again, and so do we.
        reply = eventually(
            lambda: dns.query.udp(query, "127.0.0.1", port=self.resolver.port, timeout=3),
            60, f"an answer for {name}", ignore=(dns.exception.Timeout,),
        )  # fmt: skip
        is_secure = reply.flags & dns.flags.AD or reply.rcode() == dns.rcode.SERVFAIL
        return dns.rcode.to_text(reply.rcode()) + ("" if is_secure else " insecure")


class Scene:
    """A cluster with the zone z.example, the zones above it, three resolvers, and their time."""

    def __init__(self, folder: Path):
        self._clock, self._passed = Clock(folder / "clock"), folder / "time-passed"
        clock_error = folder / "clock-error"
        set_clock(clock_error, 0)
        set_clock(self._passed, 0)
        self.cluster = Cluster(folder / "cluster")
        self.parents = Parents(folder, self.cluster, is_ipv6=not missing("ipv6"))
        variables = clock_variables(clock_error, str(ROOT), self._passed)
        for n in self.cluster.ports:
            self.cluster.variables[n] = {**variables, "TEST_PAUSES": json.dumps(PAUSES)}
        self.clients = [
            Client(Unbound(folder / name, self.parents.root, self._clock.environment()))
            for name in ("never-flushed", "flushed", "restarted")
        ]
        self.end = threading.Event()
        self._killed: int | None = None

    def start(self, algorithm: str) -> None:
        """Start everything, with a key of *algorithm*."""
        self.cluster.start_all(zones=False)
        zone = self.cluster.folder / "zone"
        zone.write_text(ZONE + self.parents.name_servers)
        self.cluster.done(0, "LOAD", str(zone))
        self.cluster.done_with_keys(0, "DNSSEC", "z.example", "on", algorithm)
        self.parents.start(self.with_sha384(self.signing()[0]))
        for client in self.clients:
            client.resolver.start()

    def signing(self) -> tuple[str, str]:
        """Return the DS record for the parent zone, and what the rollover waits for ('' when it is
        over)."""
        _, ds, *step = self.cluster.done(self.leader(), "DNSSEC", "z.example").lines
        return ds, "".join(step)

    def with_sha384(self, ds: str) -> str:
        """Return the DS record with SHA-384 for the same key as *ds*."""
        query = dns.message.make_query("z.example", "DNSKEY")

        def find() -> list[str]:
            reply = dns.query.tcp(query, "127.0.0.1", 3, self.cluster.ports[self.leader()])
            return [
                f"z.example. IN DS {dns.dnssec.make_ds('z.example.', key, 'SHA384')}"
                for rrset in reply.answer
                for key in rrset
                if ds.endswith(str(dns.dnssec.make_ds("z.example.", key, "SHA256")))
            ]

        return eventually(find, 60, "the key", ignore=(OSError, dns.exception.Timeout))[0]

    def leader(self) -> int:
        """Wait for a leader, and return it."""

        def find() -> list[int]:
            told = {n: self.cluster.say(n, "STATUS", "full").out for n in self.cluster.processes}
            return [n for n, text in told.items() if re.search(r"(?m)^\s*role: *leader$", text)]

        return eventually(find, 60, "a leader", 0.1)[0]

    def kill_leader(self) -> None:
        """Kill the leader, and start it again."""
        if self._killed is not None:
            self.cluster.wait_ready(self._killed)
        self._killed = self.leader()
        self.cluster.down(self._killed)
        self.cluster.start(self._killed, zones=[])

    def begin(self, phase: str) -> None:
        """Begin a *phase*: the leader is killed, and one resolver starts with empty caches."""
        self.kill_leader()
        for client in self.clients:
            client.phase = phase
        late = self.clients[2]
        with late.lock:
            late.resolver.stop()
            late.resolver.start()

    def pass_time(self, seconds: int) -> None:
        """Let *seconds* pass for all while no question is on its way, and wait until the leader
        knows."""
        for client in self.clients:
            client.lock.acquire()
        self._clock.move(seconds)
        set_clock(self._passed, int(self._clock.offset_s))
        self.clients[1].resolver.flush()
        for client in self.clients:
            client.lock.release()
        now_s = time.time() + self._clock.offset_s
        eventually(lambda: self._time_of_leader() >= now_s - 2, 60, "the new time", 0.05)

    def _time_of_leader(self) -> float:
        """Return the time at which the leader signs a change, 0 if it does not make it."""
        leader = self.leader()
        text = f"at {time.monotonic()}"
        if self.cluster.say(leader, "REPLACE:", "now.z.example", "60", "TXT", f'"{text}"').status:
            return 0.0
        query = dns.message.make_query("now.z.example", "TXT", want_dnssec=True)
        try:
            answer = dns.query.tcp(query, "127.0.0.1", 3, self.cluster.ports[leader]).answer
        except OSError, dns.exception.Timeout:
            return 0.0
        signatures = (each[0] for each in answer if each.rdtype == dns.rdatatype.RRSIG)
        return next((each.inception + 3600 for each in signatures), 0.0)

    def change(self) -> None:
        """Change the zone three times a second, on all nodes, until the end."""
        for number in itertools.count():
            if self.end.wait(0.3):
                return
            name, nodes = f"r{number % 5}.z.example", list(self.cluster.processes)
            words = ("ADD:", name, "A", "192.0.2.9") if number % 2 else ("REMOVE:", name, "A")
            self.cluster.say(nodes[number % len(nodes)], *words)

    def stop(self) -> None:
        """End everything."""
        self.end.set()
        for client in self.clients:
            client.resolver.stop()
        self.parents.stop()
        self.cluster.stop()


@pytest.fixture()
def scene(tmp_path: Path) -> Iterator[Scene]:
    """A scene that has not begun."""
    made = Scene(tmp_path)
    yield made
    made.stop()


@pytest.mark.parametrize(("before", "after"), [("RSASHA256", "ECDSAP256SHA256")])
def test_no_resolver_notices_a_rollover(scene: Scene, before: str, after: str) -> None:
    scene.start(before)
    first_ds, _ = scene.signing()
    with ThreadPoolExecutor(4) as threads:
        running = [threads.submit(client.run, scene.end) for client in scene.clients]
        running.append(threads.submit(scene.change))
        try:
            scene.cluster.done_with_keys(0, "DNSSEC", "z.example", "roll", after)
            last_ds = roll(scene)
        finally:
            scene.end.set()
        for each in running:
            each.result()
    assert last_ds != first_ds
    for client in scene.clients:
        assert client.found.keys() == {"NOERROR", "NXDOMAIN"}, client.found


def roll(scene: Scene) -> str:
    """Let the rollover go on to its end; return the new DS record."""
    phase, phase_s, given_ds = "", 0, ""
    while (found := scene.signing())[1]:
        ds, step = found
        minutes = re.search(r"(\d+) min", step)
        if (now := step.partition(";")[0]) != phase:
            phase, phase_s = now, 0
            scene.begin(phase)
        left_s = 60 * int(minutes[1]) if minutes else LATE_S - phase_s
        is_far = phase_s >= 2 * STEP_S and left_s > NEAR_S + STEP_S
        scene.pass_time(seconds := left_s - NEAR_S if is_far else STEP_S)
        phase_s += seconds
        if not minutes and phase_s >= LATE_S and ds != given_ds:
            given_ds = ds
            scene.parents.replace_ds(scene.with_sha384(ds))
    return found[0]
