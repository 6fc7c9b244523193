"""Starts the programs of dns-node as forks of a server that has imported them already.

A new interpreter needs up to a second for its imports, and a fork a few milliseconds. The fork is a
real process with its own arguments, environment and descriptors. It has the server's user, limits,
namespaces and modules, so tests of those, and of the start itself, need a new interpreter.
"""

import fcntl
import gc
import json
import os
import select
import signal
import socket
import subprocess
import sys
import threading
from collections.abc import Iterable, Mapping
from contextlib import ExitStack, suppress
from importlib import import_module
from pathlib import Path
from tempfile import TemporaryFile
from typing import IO, Any

from dns_node.system.launch import START_VARIABLE
from dns_node.system.process import die_with
from dns_node.system.world import World
from dns_node.wire.transport import ENCRYPTED

ROOT = Path(__file__).resolve().parents[1]
WORKER = "dns_node.processes.worker.worker_start"
SIGNING = "dns_node.service.signing.signing_process"
COMMAND_LINE = "dns_node.__main__"
SIMULATED, ISOLATED = "tests.simulator.process", "tests.simulator.namespace"
_WHOLE_NODE = (
    WORKER,
    COMMAND_LINE,
    SIMULATED,
    "dns_node.cli.backup_commands",
    "dns_node.cli.ctl_command",
    "dns_node.features.backups.restore",
    "dns_node.features.transfers.processes.copying",
    "dns_node.features.transfers.processes.process",
    "dns_node.processes.command_line",
    "dns_node.processes.node.__main__",
    "dns_node.processes.supervisor.supervisor",
    "dns_node.resolver.feeds.policy_feed",
    SIGNING,
    "dns_node.system.rtnetlink",
)
LATER_IMPORTS = {
    SIMULATED: _WHOLE_NODE,
    ISOLATED: _WHOLE_NODE,
    WORKER: tuple(f"dns_node.transports.{each.name}" for each in ENCRYPTED),
    COMMAND_LINE: ("dns_node.features.backups.restore", "dns_node.processes.node.features"),
}
"""The large modules that a program imports only while it runs."""
_DESCRIPTORS_MAX = 250

_starting = threading.Lock()
_requests: socket.socket | None = None
_server: subprocess.Popen[bytes] | None = None


class ForkedProcess:
    """Runs the function `main` of *module*, and acts like a `subprocess.Popen`.

    *descriptors* maps their numbers in the new process to those in this one. The *request* may have
    the keys *words*, *cwd*, *environment* and *start*.
    """

    stdin: IO[bytes] | None = None
    stdout: IO[bytes] | None = None
    returncode: int | None = None

    def __init__(self, module: str, descriptors: Mapping[int, int], **request: Any):
        self._module, self._reading = module, threading.Lock()
        self._link, far = socket.socketpair()
        with far:
            socket.send_fds(_connect(), [module.encode()], [far.fileno(), *descriptors.values()])
        defaults = {"words": [], "cwd": os.getcwd(), "environment": dict(os.environ)}
        self._link.sendall(json.dumps([list(descriptors), defaults | request]).encode() + b"\n")
        self.pid = self._receive()

    def _receive(self) -> int:
        octets = self._link.recv(4, socket.MSG_WAITALL)
        assert octets, "the fork server has ended"
        return int.from_bytes(octets, signed=True)

    def poll(self) -> int | None:
        """Return the exit status, or None while the process runs."""
        with suppress(subprocess.TimeoutExpired):
            self.wait(0)
        return self.returncode

    def wait(self, timeout_s: float | None = None) -> int:
        """Return the exit status; raises TimeoutExpired."""
        link = select.poll()
        link.register(self._link, select.POLLIN)
        if self.returncode is None and not link.poll(timeout_s and timeout_s * 1000):
            raise subprocess.TimeoutExpired(self._module, timeout_s)
        with self._reading:
            if self.returncode is None:
                self.returncode = self._receive()
        return self.returncode

    def send_signal(self, number: int) -> None:
        """Send a signal, unless the process has ended."""
        if self.poll() is None:
            with suppress(ProcessLookupError):
                os.kill(self.pid, number)

    def terminate(self) -> None:
        """Send SIGTERM."""
        self.send_signal(signal.SIGTERM)

    def kill(self) -> None:
        """Send SIGKILL."""
        self.send_signal(signal.SIGKILL)

    def __del__(self) -> None:
        self._link.close()


def fork_helper(
    module: str,
    start: Mapping[str, Any],
    descriptors: Iterable[int] = (),
    stdin: int | None = None,
    stdout: int | None = None,
) -> ForkedProcess:
    """Like `start_helper`; *stdin* and *stdout* may be `subprocess.PIPE`."""
    passed, pipes = {each: each for each in (1, 2, *descriptors)}, {}
    with ExitStack() as far_ends:
        if stdin == subprocess.PIPE:
            passed[0], near = os.pipe()
            pipes[0] = os.fdopen(near, "wb")
        if stdout == subprocess.PIPE:
            near, passed[1] = os.pipe()
            pipes[1] = os.fdopen(near, "rb")
        for number in pipes:
            far_ends.callback(os.close, passed[number])
        process = ForkedProcess(module, passed, start=start)
    process.stdin, process.stdout = pipes.get(0), pipes.get(1)
    return process


class ForkingWorld(World):
    """The real world, except that signing processes come from the fork server."""

    def start_helper(self, module, *arguments, **streams):
        start = fork_helper if module == SIGNING else super().start_helper
        return start(module, *arguments, **streams)


def run(*words: object, cwd: Path = ROOT, **variables: str) -> subprocess.CompletedProcess[str]:
    """Run ``dns-node`` with *words*, and with *variables* added to its environment."""
    request = {"words": [*map(str, words)], "cwd": str(cwd), "environment": os.environ | variables}
    with TemporaryFile("w+") as output, TemporaryFile("w+") as errors:
        process = ForkedProcess(COMMAND_LINE, {1: output.fileno(), 2: errors.fileno()}, **request)
        try:
            status = process.wait(120)
        finally:
            process.kill()
        output.seek(0)
        errors.seek(0)
        return subprocess.CompletedProcess(words, status, output.read(), errors.read())


def _connect() -> socket.socket:
    """Return the socket for requests. The server starts at first use and ends with this process."""
    global _requests, _server
    with _starting:
        if _requests is None:
            _requests, far = socket.socketpair(type=socket.SOCK_SEQPACKET)
            with far:
                ends = _requests.fileno(), far.fileno()
                _server = subprocess.Popen(
                    [sys.executable, "-m", "tests.fork_server", *map(str, ends)],
                    cwd=ROOT, stdin=subprocess.PIPE, pass_fds=ends, process_group=0,
                    env=os.environ | {"PYTHONHASHSEED": "0"},  # Simulations must replay.
                )  # fmt: skip
        return _requests


def serve_from_this_process() -> None:
    """Replace the server with a fork of this process, which must have no threads."""
    global _requests
    _requests, far = socket.socketpair(type=socket.SOCK_SEQPACKET)
    if not _fork():
        os.dup2(os.pipe()[0], 0)  # The server runs until its input ends.
        _main(_requests.detach(), far.detach())
    far.close()


# The rest runs in the server and its forks.


def _serve(requests: socket.socket) -> tuple[str, list[int]]:
    """Fork for each request until standard input ends. Each fork returns its module and the
    descriptors that came with the request."""
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    while sys.stdin not in select.select([sys.stdin, requests], [], [])[0]:
        name, descriptors, _, _ = socket.recv_fds(requests, 1000, _DESCRIPTORS_MAX)
        for each in name.decode(), *LATER_IMPORTS.get(name.decode(), ()):
            import_module(each)
        gc.freeze()
        if not _fork():
            signal.signal(signal.SIGCHLD, signal.SIG_DFL)
            return name.decode(), descriptors
        for each in descriptors:
            os.close(each)
    os._exit(0)


def _fork() -> int:
    parent = os.getpid()
    if not (pid := os.fork()):
        die_with(parent)
    return pid


def _fork_and_report(link: socket.socket, descriptors: Iterable[int]) -> None:
    """Return in a new process. This one sends its id and its exit status to *link*, and ends."""
    if pid := _fork():
        for each in descriptors:
            os.close(each)
        with suppress(OSError):
            link.sendall(pid.to_bytes(4))
            link.sendall(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]).to_bytes(4, signed=True))
        os._exit(0)


def _renumber(descriptors: Mapping[int, int]) -> None:
    """Move each descriptor to the number that is its key."""
    above = max(descriptors) + 1
    copies = {key: fcntl.fcntl(each, fcntl.F_DUPFD, above) for key, each in descriptors.items()}
    for each in descriptors.values():
        os.close(each)
    for number, copy in copies.items():
        os.dup2(copy, number)
        os.close(copy)


def _adopt(request: Mapping[str, Any]) -> None:
    """Give this process the arguments, folder and environment in *request*."""
    sys.argv[1:] = request["words"]
    sys.orig_argv[1:] = "-m", "dns_node", *request["words"]
    os.chdir(request["cwd"])
    os.environ.clear()
    os.environ.update(request["environment"])
    if "start" in request:
        os.environ[START_VARIABLE] = json.dumps({**request["start"], "parent": os.getppid()})
    sys.stdin = os.fdopen(0, closefd=False)
    sys.stdout = os.fdopen(1, "w", closefd=False)
    sys.stderr = os.fdopen(2, "w", buffering=1, errors="backslashreplace", closefd=False)


def _main(near: int, far: int) -> None:
    global _requests
    gc.disable()
    with socket.socket(fileno=far) as requests:
        module, (first, *descriptors) = _serve(requests)
    with socket.socket(fileno=first) as link, link.makefile() as lines:
        numbers, request = json.loads(lines.readline())
        _fork_and_report(link, descriptors)
    spare = max(numbers) + 1
    passed = dict(zip(numbers, descriptors, strict=True))
    _renumber({0: os.open(os.devnull, os.O_RDONLY), spare: near} | passed)
    _requests = socket.socket(fileno=spare)
    _adopt(request)
    gc.enable()
    program, world = import_module(module), ForkingWorld()
    sys.exit(program.run(world, sys.argv[1:]) if module == COMMAND_LINE else program.main(world))


if __name__ == "__main__":
    _main(*map(int, sys.argv[1:]))
