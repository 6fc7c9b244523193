"""One run: a cluster under load, faults or a rolling upgrade, the final state, the verdict."""

import contextlib
import os
import random
import signal
import tempfile
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

import dns.exception
import dns.message
import dns.query
import dns.rcode
import dns.tsig

from tests.chaos.cleanup import FOLDER_PREFIX, Cleanup, sweep
from tests.chaos.faults import FOR_LINEARIZABILITY
from tests.chaos.faults import Kind as FaultKind
from tests.chaos.linearizability.checker import build_checker, check
from tests.chaos.linearizability.client import TTL_S, Target, values_of
from tests.chaos.linearizability.history import Interface, Key, Kind, Operation, Read, Reply, Result
from tests.chaos.linearizability.http_clients import HttpClient
from tests.chaos.linearizability.load import Load
from tests.chaos.linearizability.report import MADE, Report
from tests.chaos.linearizability.workload import SIGNED_ZONE, VIEW, ZONES
from tests.chaos.network import CannotRun, Network
from tests.chaos.nodes import DNS_PORT, ChaosCluster
from tests.chaos.schedule import FaultSchedule
from tests.end_to_end import dns_client
from tests.end_to_end.cluster import ROOT
from tests.end_to_end.waiting import eventually

START_S = 120.0
SETTLE_S = 120.0
CALM_S = (1.0, 3.0, 6.0)
"""The pauses between two faults."""


@dataclass(frozen=True, slots=True)
class Plan:
    """The parameters of a run.  The nodes run from *checkout*; with *upgrade_from*, they start from
    that checkout and are upgraded one at a time."""

    seconds: float
    seed: int
    voters: int = 3
    has_edge: bool = False
    rate_per_s: float = 25.0
    faults: Sequence[FaultKind] = FOR_LINEARIZABILITY
    checkout: Path = ROOT
    upgrade_from: Path | None = None
    ignores_reads: bool = False


def check_linearizability(plan: Plan) -> Report:
    """Carry out *plan* and return the report; CannotRun when this machine can't."""
    for checkout in {plan.checkout, plan.upgrade_from or ROOT} - {ROOT}:
        if not (checkout / ".venv/bin/python").exists():
            raise CannotRun(f"first run: DNS_NODE_PREPARE=test {checkout}/dns-node")
    with tempfile.TemporaryDirectory(prefix=f"{FOLDER_PREFIX}{os.getpid():x}-") as folder:
        program = build_checker(Path(folder))
        with Cleanup() as cleanup:
            if os.geteuid() == 0:
                sweep()
            network = Network(plan.voters + plan.has_edge, cleanup)
            edges = network.nodes[plan.voters :]
            cluster = ChaosCluster(Path(folder), network, cleanup, edges=edges, has_seam=False)
            run = Run(cluster, plan)
            history = run.record_history(cleanup)
        verdict = check(program, history, ignores_reads=plan.ignores_reads)
        without_reads = None
        if verdict.violations and not plan.ignores_reads:
            without_reads = check(program, history, ignores_reads=True)
    return Report(history, verdict, run.schedule.counts, run.failures, without_reads)


class Run:
    """The course of one run over a cluster that is not started yet."""

    def __init__(self, cluster: ChaosCluster, plan: Plan):
        self._cluster, self._plan = cluster, plan
        self._nodes = cluster.network.nodes
        self._old = set(self._nodes if plan.upgrade_from else ())
        self.failures: list[str] = []
        rng = random.Random(plan.seed)
        self.schedule = FaultSchedule(cluster, rng, plan.faults, CALM_S, self.failures)

    def record_history(self, cleanup: Cleanup) -> list[Operation]:
        """Start the cluster and return all operations, with the reads of the final state."""
        cluster, plan, schedule = self._cluster, self._plan, self.schedule
        for n in self._nodes:
            cluster.releases[n] = plan.upgrade_from or plan.checkout
            cluster.launch(n)
        for n in self._nodes:
            cluster.wait_ready(n, START_S)
        targets = self._set_up()
        is_old = self._old.__contains__
        load = Load(targets, cluster.edges, is_old, schedule.now_s, plan.rate_per_s, plan.seed)
        cleanup.later(load.cancel)
        schedule.say("clients begin")
        load.start()
        if plan.upgrade_from:
            self._roll(load)
        else:
            schedule.run(plan.seconds)
        schedule.say("no more faults")
        schedule.restart_ended()
        self._wait_for_majority()
        schedule.say("clients end")
        load.finish()
        self.failures += load.failures
        try:
            cluster.wait_equal(SETTLE_S)
            schedule.say("all nodes hold the same data; reading the final state")
            return [*load.history, *self._read_final_state(load, targets)]
        except AssertionError as error:
            self.failures.append(f"the nodes did not settle: {error}")
            return load.history

    def _set_up(self) -> dict[int, Target]:
        """Create accounts, zones and the view; return how to reach each node."""
        cluster = self._cluster
        token = self._command("ACCOUNT client administrator")[0]
        tsig_keys = {}
        for view, account in (("", "base"), (VIEW, VIEW)):
            secret = self._command(f"ACCOUNT {account} tsig allow update")[1].split(":")[2]
            tsig_keys[view] = dns.tsig.Key(account, secret)
        network = f"{cluster.network.second_client_address}/32"
        self._command(
            f'SETTINGS views [{{"name": "{VIEW}", "networks": ["{network}"], "keys": ["{VIEW}"]}}]'
        )
        self._command(f"SETTINGS default_ttl_s {TTL_S}")
        for zone in ZONES:
            # With a record of its own in the view, the zone has a variant in the PowerDNS API.
            self._command(f"ADD: fixed.{zone} 60 A 192.0.2.200")
            self._command(f"ADD: fixed.{zone} 60 A 192.0.2.201 view={VIEW}")
        self._command(f"DNSSEC {SIGNED_ZONE} on")
        eventually(
            lambda: cluster.values(0, SIGNED_ZONE, "DNSKEY"),
            START_S,
            "the zone to be signed",
            poll_s=0.3,
            ignore=dns_client.NOT_YET,
        )
        cluster.wait_equal(START_S)
        return {
            n: Target(cluster.network.address(n), str(cluster.data_dir(n)), token, tsig_keys)
            for n in self._nodes
        }

    def _command(self, line: str, n: int = 0) -> list[str]:
        """Repeat *line* at node *n* until it succeeds, and return the reply."""

        def attempt() -> list[str]:
            return self._cluster.done(n, line).lines

        return eventually(attempt, START_S, f"OK for {line}", poll_s=0.5, ignore=(AssertionError,))

    def _wait_for_majority(self) -> None:
        """Wait until every node can make changes again."""
        for n in self._nodes:
            try:
                self._command(f"REPLACE: last.{ZONES[0]} 60 A 192.0.2.{n}", n)
            except AssertionError as error:
                self.failures.append(f"node {n} does not recover: {error}")

    # ---- the rolling upgrade

    def _roll(self, load: Load) -> None:
        """Upgrade all nodes, with an old and with a new leader at each stage."""
        edges = list(self._cluster.edges)
        others = [n for n in self._nodes if n > 1 and n not in edges]
        stages = [([], 0), ([1], 0), ([], 1), (edges + others, 0), ([], 1), ([0], 1)]
        for upgraded, leader in stages:
            self._move_leader(0 if upgraded and 0 not in upgraded else leader)
            for n in upgraded:
                self._upgrade(n)
            self._move_leader(leader)
            age = "old" if leader in self._old else "new"
            stage = f"{age} leader {leader}, old nodes {sorted(self._old)}"
            self.schedule.say(stage)
            first = len(load.history)
            self.schedule.run(self._plan.seconds / len(stages))
            served = {each.node for each in load.history[first:] if each.reply.result in MADE}
            if idle := sorted(set(self._nodes) - served):
                self.failures.append(f"{stage}: no change succeeded through nodes {idle}")

    def _move_leader(self, n: int) -> None:
        def leads() -> bool:
            if self._cluster.leader() != n:
                self._cluster.say(n, f"MOVE-LEADER {n}")
            return self._cluster.leader() == n

        eventually(leads, START_S, f"node {n} to lead", poll_s=0.5)

    def _upgrade(self, n: int) -> None:
        cluster = self._cluster
        self.schedule.say(f"upgrade of node {n}")
        cluster.kill(n, signal.SIGTERM)
        cluster.processes[n].wait(60)
        cluster.forget(n)
        self._old.remove(n)
        cluster.releases[n] = self._plan.checkout
        cluster.launch(n)
        cluster.wait_ready(n, START_S)

    # ---- the final state

    def _read_final_state(self, load: Load, targets: dict[int, Target]) -> Iterator[Operation]:
        """Yield a read of every key on every node, by DNS wherever DNS shows the key."""
        for n, target in targets.items():
            with contextlib.closing(HttpClient(target)) as client:
                for group in load.groups.all:
                    for key in (each for each in group.keys if each.kind is not Kind.TSIG):
                        call_s = self.schedule.now_s()
                        for reply in self._read_finally(n, client, key):
                            times = call_s, self.schedule.now_s()
                            read = Read((key,))
                            yield Operation(group.name, n, Interface.FINAL, read, reply, *times)

    def _read_finally(self, n: int, client: HttpClient, key: Key) -> Iterator[Reply]:
        def read() -> Reply | None:
            reply = client.send(Read((key,)))
            # The nodes hold the same data by now, even if one of them can't confirm that.
            return replace(reply, result=Result.READ) if reply.seen else None

        what = f"node {n} to show {key}"
        if key.kind is not Kind.RRSET:
            yield (reply := eventually(read, SETTLE_S, what, poll_s=0.5))
            # The addresses of a pool outlast it.
            if key.kind is not Kind.POOL or not reply.seen[0]:
                return
        late = (dns.exception.Timeout, OSError)
        yield eventually(lambda: self._query(n, key), SETTLE_S, what, poll_s=0.5, ignore=late)

    def _query(self, n: int, key: Key) -> Reply | None:
        network = self._cluster.network
        source = network.second_client_address if key.view else network.client_address
        query = dns.message.make_query(key.name, "A")
        response = dns.query.udp(query, network.address(n), 2.0, DNS_PORT, source)
        if response.rcode() not in (dns.rcode.NOERROR, dns.rcode.NXDOMAIN):
            return None
        return Reply(Result.READ, seen=(values_of(key, dns_client.values(response, "A")),))
