"""Steps that break something. Most faults begin after some turns of the simulation, and so in the
middle of a later step."""

import shutil
import signal
from functools import wraps

from tests.driver.step import FAULTS, LARGE, NODE, step
from tests.simulator.namespace import FOLDER, mount_disk
from tests.simulator.running import simulation

TURNS = 0, 3, 6, 10, 15, 25, 40, 100, 300
PROCESSES = {
    "all": "dns_node.__main__",
    "node": "processes.node",
    "worker": "processes.worker",
    "exchange": "transfers.processes.process",
    "copying": "transfers.processes.copying",
}
"""A part of the module's name for each process. With the supervisor, all processes end."""
KINDS_OF_PROCESS = "node", "node", *PROCESSES


def fault(weight, *arguments):
    """Declare a step after which clients may get no answers, until the faults end."""

    def declare(begin):
        @wraps(begin)
        def take(run, *values):
            run.is_calm = False
            begin(run, *values)

        return step(weight, *arguments, tiers=(FAULTS, LARGE))(take)

    return declare


def _processes(run, n, which):
    running = simulation().processes(run.site.cluster.machines[n])
    return [each for each in running if PROCESSES[which] in each.module]


@fault(3, NODE, KINDS_OF_PROCESS, TURNS)
def crash(run, n, which, turns):
    """Kill a process, or the whole node."""

    def kill():
        for process in _processes(run, n, which)[:1]:
            simulation().kill(process.pid)

    simulation().after_turns(turns, kill)


@fault(4, NODE, KINDS_OF_PROCESS[1:], TURNS, (3, 20, 70))
def stall(run, n, which, turns, seconds):
    """Give a process, or the whole node, no processor time."""

    def stop():
        everybody = simulation().processes(run.site.cluster.machines[n])
        for process in everybody if which == "all" else _processes(run, n, which):
            process.stalled_until_s = simulation().now_s + seconds

    simulation().after_turns(turns, stop)


@fault(2, NODE, ((1, 2), (1,), (2,)), TURNS)
def partition(run, n, distances, turns):
    """Cut the links between a node and some of the others."""
    others = [(n + each) % len(run.site.nodes) for each in distances]
    simulation().after_turns(turns, lambda: run.site.cluster.cut(n, *others))


@fault(1, NODE, TURNS)
def fill_disk(run, n, turns):
    """Leave no room on a node's disk."""
    folder = run.site.cluster.data_dir(n)
    simulation().after_turns(turns, lambda: mount_disk(folder, shutil.disk_usage(folder).used or 1))


@fault(1, NODE, (-86_400, -90, 90, 86_400))
def set_clock(run, n, ahead_s):
    """Set a node's clock wrong."""
    if len(run.site.nodes) > 1:  # A lone node can't know.
        for machine in run.site.cluster.machines.values():
            machine.ahead_s = 0
        run.site.cluster.machines[n].ahead_s = ahead_s


@fault(2, NODE, (True, True, False))
def restart(run, n, returns_at_once):
    """Stop a node in the regular way."""
    run.site.halt(n, signal.SIGTERM)
    if returns_at_once:
        run.site.launch(n)


@fault(0.5, NODE)
def close_output(run, n):
    """Stop reading the output of a node's console."""
    if run.site.is_up(n):
        run.site.cluster.processes[n].close_stdout()


@fault(0.5, NODE)
def roll_back_disk(run, n):
    """Start a node from a copy of its disk that lacks the last change."""
    site = run.site
    if len(site.nodes) == 1:
        return
    run.check_at_rest()
    copy, folder = FOLDER / "copy", site.cluster.data_dir(n)
    shutil.rmtree(copy, ignore_errors=True)
    shutil.copytree(folder, copy, ignore=lambda at, names: [*filter(_is_socket_in(at), names)])
    run.request(n, "console", f"KV set rolled {len(run.transcript)} wait=all")
    site.erase(n)
    shutil.copytree(copy, folder, dirs_exist_ok=True)
    site.start()


def _is_socket_in(folder):
    return lambda name: (FOLDER / folder / name).is_socket()


@fault(0.5, NODE)
def lose_disk(run, n):
    """Replace a node's disk with an empty one."""
    if len(run.site.nodes) > 1:
        run.check_at_rest()
        run.site.erase(n)
        run.site.start()
