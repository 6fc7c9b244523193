"""A worker as a real process over a real store, started as the supervisor starts it."""

import contextlib
import json
import mmap
import os
import signal
import socket
import struct
import subprocess
from collections.abc import Callable
from functools import partial
from pathlib import Path
from random import Random

from dns_node.diagnostics.metrics import BLOCK_SIZE_OCTETS, Counters
from dns_node.dns.zone.snapshot import Tally
from dns_node.processes.supervisor.slots import make_block, note_running
from dns_node.store.writer import StoreWriter
from dns_node.system import pipe
from dns_node.system.launch import START_VARIABLE, WORKER_COMMAND
from dns_node.system.memory_file import create_memory_file
from dns_node.system.process import die_with, python_path
from dns_node.system.sockets import WorkerSockets, bind_worker
from dns_node.transports.native_core import CHOICE_VARIABLE
from dns_node.wire.transport import ENCRYPTED
from tests.dns.answer.dict_view import DictZone
from tests.end_to_end.hierarchy.namespace import Namespace
from tests.end_to_end.ports import free_ports
from tests.fork_server import WORKER, fork_helper
from tests.worlds import WORLD

DEADLINE_S = 20.0


def fill(data_directory: Path, *zones: DictZone) -> None:
    """Write the zones into the store of *data_directory*, in one transaction."""
    writer = StoreWriter(data_directory)
    with writer.begin() as transaction:
        for zone in zones:
            transaction.put_rows(zone.zone_id, Tally(), zone.nodes)
            transaction.put_zone(zone.apex, zone.header)
        transaction.put_revision(transaction.revision() + 1, 1000)
    writer.close()


SECTIONS = {
    "query": "access", "proxy": "access", "query_log": "logging", "dnstap": "logging",
    "tcp_connections": "limits", "tcp_connections_per_address": "limits", "tcp_idle_s": "limits",
}  # fmt: skip


def settings_of(**given) -> dict:
    """Return the settings of a worker that resolves for nobody unless *given* says so: sections, or
    keys of `SECTIONS`."""
    found = {"access": {"recursion": []}, "identity": {"server_id": "0"}}
    found |= {
        name: given.pop(name) for name in ("views", "devices", "geo_database") if name in given
    }
    for name, value in given.items():
        section, keys = (SECTIONS[name], {name: value}) if name in SECTIONS else (name, value)
        found[section] = {**found.get(section, {}), **keys} if isinstance(keys, dict) else keys
    return found


class WorkerProcess:
    """One running worker; a context manager that ends it."""

    def __init__(
        self,
        data_directory: Path,
        host: str = "127.0.0.1",
        number: int = 0,
        block_fd: int | None = None,
        port: int = 0,
        namespace: Namespace | None = None,
        before_start: Callable[[int], None] | None = None,
        encrypted: bool = False,
        quic: bool = False,
        predecessor: WorkerProcess | None = None,
        is_forked: bool = True,
        memory_fd: int | None = None,
        **settings,
    ):
        """With *before_start*, which gets the port of the worker's sockets before it runs, the
        worker is not awaited.  *encrypted* workers have ports for TLS and HTTPS too, *quic* ones
        for QUIC and HTTP/3.  It shares the sockets of a *predecessor*, as after SIGUSR2.

        It comes from the fork server, unless *is_forked* is false or there is a *before_start*."""

        def bind() -> WorkerSockets:
            if predecessor is not None:
                return predecessor.sockets
            places = ((host, port or free_ports(1)[0]),)
            ports = {
                each.name: ((host, *free_ports(1)),)
                for each in ENCRYPTED
                if (quic if each.is_quic else encrypted)
            }
            return bind_worker(places, ports)

        self.sockets = bind() if namespace is None else namespace.inside(bind)
        self.memory_fd = memory_fd
        self.port = self.sockets.udp[0].port
        self.pair = pipe.make_pair()
        self.counters_fd = create_memory_file("counters")
        os.ftruncate(self.counters_fd, BLOCK_SIZE_OCTETS)
        self.counters = Counters(mmap.mmap(self.counters_fd, BLOCK_SIZE_OCTETS))
        # With a random hash key, two clients would now and then share a counter.
        self.block_fd = make_block(1, rng=Random(0)) if block_fd is None else os.dup(block_fd)
        start = {
            "worker": number, "node": "0", "store": str(data_directory / "store"),
            **self.sockets.descriptions(),
            "control": self.pair.near.fileno(), "counters": self.counters_fd,
            "limits": self.block_fd, "resolver_memory": memory_fd,
            "settings": settings_of(**settings),
        }  # fmt: skip
        descriptors = [*self.sockets.descriptors(), self.pair.near.fileno(), self.counters_fd]
        descriptors += filter(None, (self.block_fd, memory_fd))
        if before_start is not None:
            before_start(self.port)
        if is_forked and before_start is None:
            self.child = fork_helper(WORKER, start, descriptors)
        else:
            variables = {START_VARIABLE: json.dumps(start), "PYTHONPATH": python_path()}
            self.child = subprocess.Popen(
                WORKER_COMMAND, env=os.environ | variables, pass_fds=descriptors,
                preexec_fn=partial(die_with, os.getpid()),
            )  # fmt: skip
        self.pair.far.settimeout(DEADLINE_S)
        if before_start is None:
            try:
                self.await_ready()
            except BaseException:
                self.__exit__()
                raise

    def await_ready(self) -> None:
        """Wait until the worker has loaded everything."""
        ready = self.receive()
        assert ready["ready"]
        wanted = os.environ.get(CHOICE_VARIABLE, ready["data_path"])
        assert ready["data_path"].startswith(wanted), "what was asked for, not what is left of it"
        assert self.receive() == {"loaded": True}

    def receive(self) -> dict:
        """Return the next control message."""
        return pipe.parse_control_message(self.pair.far.recv(65536))

    def send(self, message: dict) -> None:
        """Send a control message and wait until the worker has taken it."""
        pipe.send(self.pair.far, message)
        self.ping()

    def ping(self) -> None:
        """Wait until the worker has ended what it is at."""
        pipe.send(self.pair.far, {"do": "ping", "token": 7})
        assert self.receive() == {"pong": 7}

    def count(self) -> dict[str, int]:
        """Return the counters; what was answered is counted: a worker may send before it counts."""
        self.ping()
        return self.counters.snapshot()

    def connect(self, host: str = "127.0.0.1") -> socket.socket:
        """Return a TCP connection to the worker."""
        return socket.create_connection((host, self.port), DEADLINE_S)

    def __enter__(self):
        return self

    def __exit__(self, *_: object) -> None:
        self.child.kill()
        self.child.wait()
        for end in (self.pair.near, self.pair.far):
            end.close()
        self.sockets.close()
        os.close(self.counters_fd)
        os.close(self.block_fd)

    def terminate(self) -> int:
        """Send SIGTERM and return the exit status."""
        self.child.send_signal(signal.SIGTERM)
        return self.child.wait(DEADLINE_S)


@contextlib.contextmanager
def workers_of_node(data_directory: Path, count: int, *, share_port: bool = False, **settings):
    """Yield the workers of one node. With *share_port*, the kernel chooses among them."""
    shared = {
        "block_fd": make_block(count, rng=WORLD.rng),
        "memory_fd": create_memory_file("resolver"),
    }
    note_running(shared["block_fd"], count)
    workers = []
    with contextlib.ExitStack() as stack:
        for descriptor in shared.values():
            stack.callback(os.close, descriptor)
        for number in range(count):
            port = workers[0].port if workers and share_port else 0
            worker = WorkerProcess(data_directory, number=number, port=port, **shared, **settings)
            workers.append(stack.enter_context(worker))
        yield workers


def framed(octets: bytes) -> bytes:
    """Return a message with its length prefix."""
    return struct.pack("!H", len(octets)) + octets


def receive_messages(connection: socket.socket, number: int = 1_000_000) -> list[bytes]:
    """Return the next *number* messages, or those up to the end of the stream."""
    buffer, messages = b"", []
    with contextlib.suppress(ConnectionError):
        while len(messages) < number and (part := connection.recv(65536)):
            buffer += part
            while len(buffer) >= 2 and len(buffer) >= 2 + (size := buffer[0] << 8 | buffer[1]):
                messages.append(buffer[2 : 2 + size])
                buffer = buffer[2 + size :]
    return messages
