"""Steps that break something. Most faults begin after some turns of the simulation, and so in the
middle of a later step."""

import os
import shutil
import signal

from tests.driver.site import PROCESSES
from tests.driver.step import NODE, step
from tests.simulator.namespace import FOLDER, mount_disk
from tests.simulator.running import simulation, world

TURNS = 0, 3, 6, 10, 15, 25, 40, 100, 300
KINDS_OF_PROCESS = "node", "node", *PROCESSES


@step(3, NODE, KINDS_OF_PROCESS, TURNS)
def crash(run, n, which, turns):
    """Kill a process, or the whole node."""

    def kill():
        for process in run.site.processes(n, which)[:1]:
            simulation().kill(process.pid)

    simulation().after_turns(turns, kill)


@step(4, NODE, KINDS_OF_PROCESS[1:], TURNS, (3, 20, 70))
def stall(run, n, which, turns, seconds):
    """Give a process, or the whole node, no processor time."""

    def stop():
        everybody = simulation().processes(run.site.cluster.machines[n])
        for process in everybody if which == "all" else run.site.processes(n, which):
            process.stalled_until_s = simulation().now_s + seconds

    simulation().after_turns(turns, stop)


@step(2, NODE, ((1, 2), (1,), (2,)), TURNS)
def partition(run, n, distances, turns):
    """Cut the links between a node and some of the others."""
    others = [(n + each) % len(run.site.nodes) for each in distances]
    simulation().after_turns(turns, lambda: run.site.cluster.cut(n, *others))


@step(1, NODE, TURNS)
def fill_disk(run, n, turns):
    """Leave no room on a node's disk."""
    folder = run.site.cluster.data_dir(n)
    simulation().after_turns(turns, lambda: mount_disk(folder, shutil.disk_usage(folder).used or 1))


@step(1, NODE, (-86_400, -90, 90, 86_400))
def set_clock(run, n, ahead_s):
    """Set a node's clock wrong."""
    if len(run.site.nodes) > 1:  # A lone node can't know.
        for machine in run.site.cluster.machines.values():
            machine.ahead_s = 0
        run.site.cluster.machines[n].ahead_s = ahead_s


@step(2, NODE, (True, True, False))
def restart(run, n, returns_at_once):
    """Stop a node in the regular way."""
    run.site.stop(n, signal.SIGTERM)
    if returns_at_once:
        run.site.start(n)


@step(0.5, NODE)
def close_output(run, n):
    """Stop reading the output of a node's console."""
    if run.site.is_up(n):
        run.site.cluster.processes[n].close_stdout()


@step(2, (0, 1), is_large=True)
def toggle_primary(run, number):
    """Make a primary silent, or let it answer again."""
    primary = run.site.primaries[number]
    primary.is_down = not primary.is_down


@step(0.5, NODE)
def roll_back_disk(run, n):
    """Start a node from a copy of its disk that lacks the last change."""
    site = run.site
    if len(site.nodes) == 1:
        return
    run.check_at_rest()
    copy, folder = FOLDER / "copy", site.cluster.data_dir(n)
    shutil.copytree(folder, copy, ignore=lambda at, names: [*filter(_is_socket_in(at), names)])
    site.say(n, f"KV set rolled {len(site.transcript)} wait=all")
    site.erase(n)
    shutil.copytree(copy, folder, dirs_exist_ok=True)
    shutil.rmtree(copy)
    run.check_at_rest()


def _is_socket_in(folder):
    return lambda name: (FOLDER / folder / name).is_socket()


@step(0.5, NODE)
def lose_disk(run, n):
    """Replace a node's disk with an empty one."""
    if len(run.site.nodes) > 1:
        run.check_at_rest()
        run.site.erase(n)
        run.check_at_rest()


@step(1, NODE)
def back_up(run, n):
    """Write a backup, and export the cluster's key."""
    run.check_at_rest()
    for name in "key", "backup":
        (FOLDER / name).unlink(missing_ok=True)
    run.site.command(n, "key", "export", FOLDER / "key", "--passphrase-file", "-")
    run.site.command(n, "backup", FOLDER / "backup")
    run.backed_up = dict(run.promises.addresses)


@step(1)
def restore(run):
    """Lose all nodes, and restore the last backup."""
    if run.backed_up is None:
        return
    run.check_at_rest()
    for n in run.site.nodes:
        run.site.erase(n)
    key = "--key", FOLDER / "key", "--passphrase-file", "-"
    run.site.command(0, "restore", FOLDER / "backup", *key)
    run.promises.addresses = dict(run.backed_up)
    run.begin_again()


@step(0.5)
def recover(run):
    """Lose all nodes but one, and make a new cluster from it."""
    run.check_at_rest()
    run.site.stop(0)
    for n in run.site.nodes[1:]:
        run.site.erase(n)
    for path in run.site.cluster.data_dir(0).rglob("*"):
        os.utime(path, (world().clock.time(),) * 2)  # They tell when the node stopped.
    run.site.command(0, "recover", "--force-new-cluster", "--yes")
    run.begin_again()
