"""Has a worker of this release answer a query, beside the running node.

The worker gets the node's settings and reads its store, but has its own port and data directory.
"""

import os
import shutil
import socket
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any, Final

import dns.exception
import dns.message
import dns.rcode

from dns_node.config.child_arguments import worker_settings
from dns_node.config.launch import Launch
from dns_node.diagnostics.errors import DnsNodeError
from dns_node.dns.zone.owner import is_secondary
from dns_node.processes.supervisor.slots import WorkerSlot, make_block, note_running
from dns_node.store.reader import LmdbReader
from dns_node.system import pipe, process
from dns_node.system.forking import Child
from dns_node.system.launch import WORKER_COMMAND
from dns_node.system.sockets import bind_worker, resolve_ports
from dns_node.system.world import World
from dns_node.transports.dns_client import ask_udp
from dns_node.transports.native_core import BUILT, CHOICE_VARIABLE, NATIVE, PYTHON
from dns_node.wire.names import name_text

FOLDER: Final = "upgrade-trial"
ANSWER_TIMEOUT_S: Final = 15.0
WATCH_S: Final = 1.2
"""How long the worker is watched after its answer. It reports a native failure within a second."""
_POLL_S: Final = 0.1


def try_worker(world: World, launch: Launch) -> None:
    """Raise DnsNodeError or OSError unless a worker can answer from the store of *launch*. The
    caller limits the time that the worker may take to load."""
    name = _name_to_ask(launch.node.data_dir)
    sockets = bind_worker(resolve_ports((("127.0.0.1", 0),)))
    with (
        _trial_folder(launch.node.data_dir) as folder,
        closing(WorkerSlot.make(0, sockets)) as slot,
    ):
        worker = _start(world, launch, slot, folder)
        try:
            while not _next_report(world, worker, slot.pair.far, folder).get("loaded"):
                pass
            _ask(world, name, sockets.udp[0].port)
            end_s = world.clock.monotonic() + WATCH_S
            while world.clock.monotonic() < end_s:
                _next_report(world, worker, slot.pair.far, folder)
        finally:
            worker.kill()
            worker.wait()


def _name_to_ask(data_dir: str) -> str:
    with closing(LmdbReader(data_dir)) as snapshot:
        names = (name_text(apex) for apex, zone in snapshot.zones() if not is_secondary(zone))
        return next(names, "localhost.")


@contextmanager
def _trial_folder(data_dir: str) -> Iterator[Path]:
    folder = Path(data_dir, FOLDER)
    shutil.rmtree(folder, ignore_errors=True)  # An earlier trial may have been killed.
    folder.mkdir()
    try:
        (folder / "store").symlink_to("../store")
        yield folder
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def _start(world: World, launch: Launch, slot: WorkerSlot, folder: Path) -> Child:
    settings = worker_settings(launch)
    settings["access"] |= {"query": ["any"], "proxy": [], "recursion": []}
    settings["logging"] |= {"query_log": None, "syslog": None, "dnstap": None, "format": "text"}
    block = make_block(1, rng=world.rng)
    note_running(block, 1)
    slot.sockets.listen()
    start = {
        **slot.description(),
        "limits": block,
        "store": str(folder / "store"),
        "node": launch.node.id,
        "settings": settings,
    }
    with open(block, "rb"), open(folder / "log", "wb") as log:
        descriptors = [*slot.descriptors(), block]
        return world.start_child(WORKER_COMMAND, lambda: start, descriptors, stderr=log.fileno())


def _next_report(
    world: World, worker: Child, control: socket.socket, folder: Path
) -> dict[str, Any]:
    """Return the worker's next message, or {} after a short wait. Raises DnsNodeError if the worker
    has ended or reports a failure."""
    world.await_input([control.fileno()], _POLL_S)
    if (returncode := worker.poll()) is not None:
        reason = process.exit_reason(returncode)
        raise DnsNodeError(f"its worker ended by {reason}. {_last_logged(folder)}")
    report = pipe.receive(control) or {}
    if "recursion" in report.get("unapplied", ()):
        raise DnsNodeError(f"its resolver does not start. {_last_logged(folder)}")
    data_path = report.get("data_path", NATIVE)
    is_python_chosen = os.environ.get(CHOICE_VARIABLE, "").lower() == PYTHON.lower()
    if data_path != NATIVE and BUILT.exists() and not is_python_chosen:
        raise DnsNodeError(
            f"its worker can't use {BUILT}, and falls back to {data_path}. {_last_logged(folder)}"
        )
    return report


def _last_logged(folder: Path) -> str:
    return (folder / "log").read_text(errors="replace").strip().rpartition("\n")[2]


def _ask(world: World, name: str, port: int) -> None:
    query = dns.message.make_query(name, "SOA", flags=0, id=world.rng.getrandbits(16))
    failure = f"its worker does not answer a query for {name}"
    replies = ask_udp(("127.0.0.1", port), [query.to_wire()], ANSWER_TIMEOUT_S, world=world)
    if not replies:
        raise DnsNodeError(f"{failure} within {ANSWER_TIMEOUT_S:g} seconds.")
    try:
        reply = dns.message.from_wire(replies[0])
    except dns.exception.DNSException as error:
        raise DnsNodeError(f"{failure}: {error}") from None
    if reply.rcode() == dns.rcode.SERVFAIL:
        raise DnsNodeError(f"its worker answers a query for {name} with SERVFAIL.")
