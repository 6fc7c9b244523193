"""Named steps of a node at which it can be killed, or lose its power; the product knows none.

Python loads this file in every process that finds it on PYTHONPATH; only a node process
(titled `dns-node`) with `CHAOS_SEAM` in its environment is touched.  There the functions
below are wrapped.  Which step ends the process is read from the file `armed` in the folder that
the variable names: "token step count action", where action is kill or power (the file system of
`CHAOS_DISK` is shut down first: what was not synced is gone).  Then the file is called `hit`.

Any process with `TEST_CLOCK` in its environment has the time that this file says.
`TEST_PAUSES` has values for constants of modules, as JSON: {"module": {"NAME_S": 1.5}}.  A key
such as "Class.method" sets the interval of a background task.
"""

import dataclasses
import fcntl
import functools
import json
import os
import signal
import struct
import sys
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType
from typing import Any

FS_IOC_SHUTDOWN = 0x8004587D
WITHOUT_FLUSHING = struct.pack("I", 2)

POINTS = {
    # on the way of every change
    "journal-write": ("dns_node.cluster.replication.journal_disk", "JournalDisk.write"),
    "ack-release": ("dns_node.cluster.replication.consensus", "Consensus._release"),
    "forward": ("dns_node.cluster.replication.proposer", "Proposer.on_forward"),
    "apply": ("dns_node.cluster.replication.store_machine", "StoreMachine.apply"),
    "store-commit": ("dns_node.store.transaction", "WriteTransaction.commit"),
    "reply": ("dns_node.cluster.replication.proposer", "Proposer.on_outcomes"),
    # now and then
    "store-sync": ("dns_node.store.writer", "StoreWriter.sync"),
    "journal-commit": ("dns_node.cluster.replication.journal_disk", "JournalDisk._commit"),
    "journal-trim": ("dns_node.cluster.replication.journal", "Journal.trim"),
    "garbage": ("dns_node.store.writer", "StoreWriter.collect_garbage"),
    # when a node starts, or the leader is lost
    "journal-open": ("dns_node.cluster.replication.journal_disk", "JournalDisk.__init__"),
    "store-open": ("dns_node.store.writer", "StoreWriter.__init__"),
    "vote": ("dns_node.cluster.replication.journal", "Journal.setCurrentTerm"),
    # while a snapshot arrives
    "snapshot-chunk": ("dns_node.cluster.members.snapshot", "_store_chunk"),
    "snapshot-finish": ("dns_node.cluster.members.local_member", "LocalMember._install"),
    "generation-adopt": ("dns_node.store.generation", "adopt"),
    "generation-point": ("dns_node.store.generation", "point_at"),
    "journal-adopt": ("dns_node.cluster.replication.journal", "Journal.adopt"),
    "fsync": ("os", "fsync"),
    "rename": ("os", "rename"),
    "replace": ("os", "replace"),
}
"""Where the steps are; each has a moment before and one after, as in "journal-write:before"."""

JOURNAL_DISK = "dns_node.cluster.replication.journal_disk"
IS_CHAOS = "CHAOS_SEAM" in os.environ
PAUSES: dict[str, dict[str, float]] = json.loads(os.environ.get("TEST_PAUSES", "{}"))

_seen: dict[str, int] = {}
_rename = os.rename


def passed(step: str) -> None:
    """End this process if *step* is the one that was asked for, as often as was asked for."""
    folder = os.environ["CHAOS_SEAM"]
    armed = f"{folder}/armed"
    if not os.access(armed, os.F_OK):
        return
    try:
        with open("/proc/self/comm", encoding="ascii") as file:
            if file.read() != "dns-node\n":
                return
        with open(armed, encoding="ascii") as file:
            token, wanted, count, action = file.read().split()
        if wanted != step:
            return
        _seen[token] = _seen.get(token, 0) + 1
        if _seen[token] < int(count):
            return
        _rename(armed, f"{folder}/hit")  # once only, whoever comes first
    except OSError, ValueError:
        return
    if action == "power":
        disk = os.open(os.environ["CHAOS_DISK"], os.O_RDONLY)
        fcntl.ioctl(disk, FS_IOC_SHUTDOWN, WITHOUT_FLUSHING)
    os.kill(os.getpid(), signal.SIGKILL)


def wrap(module: ModuleType, qualified: str, name: str) -> None:
    """Put the step *name* before and after the function *qualified* of *module*."""
    *classes, function_name = qualified.split(".")
    owner: Any = functools.reduce(getattr, classes, module)
    function = getattr(owner, function_name)

    @functools.wraps(function)
    def stepped(*arguments: Any, **named: Any) -> Any:
        passed(f"{name}:before")
        result = function(*arguments, **named)
        passed(f"{name}:after")
        return result

    setattr(owner, function_name, stepped)


def sync_no_journal(journal_disk: ModuleType) -> None:
    """Open journals without fsync: a node that breaks its word, to see that this is found."""
    write_ahead: Any = sys.modules["dns_node.cluster.replication.write_ahead"]
    write_ahead._FLAGS &= ~os.O_DSYNC
    lmdb = journal_disk.lmdb
    opened = lmdb.open

    def unsafe(path: str, **named: Any) -> Any:
        if path.endswith("journal"):
            named.update(sync=False)
        return opened(path, **named)

    lmdb.open = unsafe


def set_pause(module: ModuleType, key: str, value: float) -> None:
    """Set the constant or the interval of the background task that *key* names."""
    if "." not in key:
        setattr(module, key, value)
        return
    owner, name = key.split(".")
    method = getattr(getattr(module, owner), name)
    (task,) = method.declarations
    method.declarations = (dataclasses.replace(task, interval_s=value),)


class Finder:
    """Wraps the functions of a module when it is imported."""

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> ModuleSpec | None:
        """Return the ordinary spec, with a loader that wraps afterwards; None for other modules."""
        steps = [(step, at[1]) for step, at in POINTS.items() if at[0] == name and IS_CHAOS]
        is_broken = name == JOURNAL_DISK and os.environ.get("CHAOS_BREAK") == "journal-sync"
        pauses = PAUSES.get(name, {})
        spec = PathFinder.find_spec(name, path) if steps or is_broken or pauses else None
        if spec is None or spec.loader is None:
            return None
        load = spec.loader.exec_module

        def exec_module(module: ModuleType) -> None:
            load(module)
            for step, qualified in steps:
                wrap(module, qualified, step)
            if is_broken:
                sync_no_journal(module)
            for key, value in pauses.items():
                set_pause(module, key, value)

        spec.loader.exec_module = exec_module  # type: ignore[method-assign]
        return spec


if IS_CHAOS or PAUSES:
    sys.meta_path.insert(0, Finder())  # type: ignore[arg-type]
if IS_CHAOS:
    for _step, (_module, _function) in POINTS.items():
        if _module == "os":
            wrap(os, _function, _step)

if "TEST_CLOCK" in os.environ:
    from tests.end_to_end.clocks import follow

    follow(os.environ["TEST_CLOCK"])
