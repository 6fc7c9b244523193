"""A script has no holes, at whatever moment it is interrupted. `--seed` changes the moments."""

import os
import re
import signal
from contextlib import suppress
from itertools import product
from random import Random

import pytest

from tests.driver.scripts import Script, reported_range
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.waiting import eventually
from tests.fork_server import environment
from tests.simulator.running import simulation, world

pytestmark = pytest.mark.simulated

NODE_FAULTS = "crash", "upgrade", "stop", "close output"
CTL_FAULTS = "crash", "stop", "close output", "SIGINT", "SIGTERM"
SETTLE_S = 3
REPEATS = 5
_given_scripts = set()
"""The nodes whose standard input has been used."""


def cases(faults, *quick):
    """Return the parameters for the *quick* pairs of nodes and fault, and for a soak of all."""
    everything = product((1, 3), faults, range(1, REPEATS + 1))
    return [
        *(pytest.param(*each, 0, marks=pytest.mark.long) for each in quick),
        *(pytest.param(*each, marks=pytest.mark.soak) for each in everything),
    ]


@pytest.fixture
def rng(request: pytest.FixtureRequest) -> Random:
    return Random(f"{request.config.getoption('seed')} {request.node.name}")


@pytest.fixture(scope="module")
def clusters(tmp_path_factory: pytest.TempPathFactory):
    """A function that returns the cluster of a given size, which the tests share."""
    made: dict[int, Cluster] = {}

    def get(nodes: int) -> Cluster:
        if nodes not in made:
            made[nodes] = Cluster(tmp_path_factory.mktemp("cluster"), nodes)
            made[nodes].start_all()
        return made[nodes]

    yield get
    for cluster in made.values():
        cluster.stop()


class Trial:
    """A script for a new zone, at a random node."""

    def __init__(self, cluster: Cluster, rng: Random):
        self.cluster, self.rng, self.n = cluster, rng, rng.choice(list(cluster.ports))
        self.zone, self.script = f"z{rng.getrandbits(32)}.example", Script()
        cluster.done(self.n, f"ZONE add {self.zone}")

    @property
    def process(self):
        return self.cluster.processes[self.n]

    def use_new_input(self) -> None:
        """Restart the node if it has read another script."""
        if self.process in _given_scripts:
            self.strike("stop")
            self.settle()
        _given_scripts.add(self.process)

    def settle(self) -> None:
        """Start the nodes that have ended, and wait until all accept changes."""
        world().clock.sleep(SETTLE_S)
        for n, process in list(self.cluster.processes.items()):
            if not process.is_running():
                self.cluster.restart(n)
        for n in self.cluster.ports:
            eventually(lambda n=n: self.cluster.say(n, "KV set a b").status == 0, 60, poll_s=0.5)

    def strike(self, fault: str) -> None:
        """Cause a fault of the node."""
        if fault == "close output":
            self.process.close_stdout()
        elif fault == "stop":
            self.process.signal(signal.SIGTERM)
        else:
            number = signal.SIGKILL if fault == "crash" else signal.SIGUSR2
            for pid in self.process.nodes():
                simulation().kill(pid, number)

    def feed(self, write, fault) -> None:
        """Write the script in pieces that end anywhere, and call *fault* at some moment."""
        count, period = self.rng.choice(((30, 20), (60, 20), (400, 300)))
        text = self.script.extend(count, self.zone, period)
        cuts = sorted(self.rng.choices(range(len(text)), k=self.rng.choice((0, 1, 5))))
        simulation().after_turns(self.rng.randrange(1, 70 * len(self.cluster.ports)), fault)
        for start, end in zip([0, *cuts], [*cuts, None], strict=True):
            with suppress(BrokenPipeError):
                write(text[start:end])
            world().clock.sleep(self.rng.choice((0.001, 0.01, 1)))
        world().clock.sleep(SETTLE_S)
        simulation().cancel_after_turns()

    def served(self) -> set[str]:
        self.settle()
        text = self.cluster.done(self.n, f"EXPORT {self.zone}").out
        return {f"{name}.{self.zone}" for name in re.findall(r"(?m)^(\S*line\d+)\s", text)}


@pytest.mark.parametrize(
    ("nodes", "fault", "repeat"), cases(NODE_FAULTS, (1, "stop"), (1, "upgrade"), (3, "crash"))
)
def test_standard_input_runs_up_to_the_reported_line(clusters, rng, nodes, fault, repeat):
    trial = Trial(clusters(nodes), rng)
    trial.use_new_input()
    process = trial.process
    trial.feed(process.write, lambda: trial.strike(fault))
    served, log = trial.served(), "\n".join(process.err.since())
    if fault == "stop" and not reported_range(log):  # It was idle, so all lines have replies.
        replies = sum(line.startswith("OK z") for line in process.out.since())
        trial.script.changes = dict(list(trial.script.changes.items())[:replies])
        assert served == set(trial.script.names())
    assert not trial.script.find_hole(served, log), log
    if found := reported_range(log):
        uncertain = [number for number in trial.script.changes if found[0] < number <= found[1]]
        assert fault != "close output" and len(uncertain) <= (fault == "crash"), log


@pytest.mark.parametrize(
    ("nodes", "fault", "repeat"), cases(CTL_FAULTS, (1, "SIGTERM"), (1, "crash"), (3, "SIGINT"))
)
def test_ctl_reports_the_lines_that_were_under_way(clusters, rng, nodes, fault, repeat):
    cluster = clusters(nodes)
    trial = Trial(cluster, rng)
    words = "ctl", "--data-dir", cluster.data_dir(trial.n), "-"
    machine = cluster.machines[trial.n]
    ctl = simulation().run_program(machine, words, cluster.folder, environment())

    def write(text: str) -> None:
        os.write(ctl.stdin.fileno(), text.encode())

    def strike() -> None:
        if fault == "close output":
            ctl.stdout.close()
        elif fault.startswith("SIG"):
            simulation().kill(ctl.pid, signal.Signals[fault])
        else:
            trial.strike(fault)

    with ctl:
        write(trial.script.extend(1, trial.zone))
        while not ctl.stdout.readline().startswith(b"OK"):
            pass
        trial.feed(write, strike)
        ctl.stdin.close()
        log, status = ctl.stderr.read().decode(), ctl.wait(60)
    assert not trial.script.find_hole(trial.served(), log), log
    assert (status != 0) == bool(reported_range(log)), log


@pytest.mark.soak
@pytest.mark.parametrize("repeat", range(REPEATS))
@pytest.mark.parametrize("fault", ["crash", "cut", "stall", "isolate"])
def test_lines_keep_their_order_and_replies_when_the_leader_is_lost(clusters, rng, fault, repeat):
    trial = Trial(cluster := clusters(3), rng)
    trial.use_new_input()
    leader = int(cluster.document(0, "STATUS")["leader"])

    def strike() -> None:
        if fault in ("cut", "isolate"):
            alone = leader if fault == "cut" else trial.n
            cluster.cut(alone, *cluster.ports.keys() - {alone})
        for process in simulation().processes(cluster.machines[leader]):
            if fault == "stall":
                process.stalled_until_s = simulation().now_s + 50
            elif fault == "crash" and "processes.node" in process.module:
                simulation().kill(process.pid)

    trial.feed(trial.process.write, strike)
    world().clock.sleep(rng.choice((1, 3, 8, 55)))
    cluster.heal()
    world().clock.sleep(55)
    served, log = trial.served(), "\n".join(trial.process.err.since())
    failures = sum(line.startswith(("REFUSED", "UNKNOWN")) for line in trial.process.out.since())
    assert not trial.script.find_hole(served, log, failures), log
    history = cluster.done(trial.n, f"HISTORY {trial.zone} 1000").out
    order = [int(number) for number in re.findall(rf"\s[+ ]*line(\d+)\.{trial.zone}", history)]
    assert order == sorted(order, reverse=True) and bool(order) == bool(served)
