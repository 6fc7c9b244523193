"""Starts the programs of dns-node as forks of a server that has imported them already.

A new interpreter needs up to a second for its imports, and a fork a few milliseconds. The fork is a
real process with its own arguments, environment and descriptors. It has the server's user, limits,
namespaces and modules, so tests of those, and of the start itself, need a new interpreter.
"""

import fcntl
import gc
import json
import os
import resource
import select
import signal
import socket
import subprocess
import sys
import threading
from collections.abc import Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from importlib import import_module
from pathlib import Path
from typing import IO, Any

from dns_node.system.launch import START_VARIABLE
from dns_node.system.process import die_with
from dns_node.system.world import World
from dns_node.wire.transport import ENCRYPTED

ROOT = Path(__file__).resolve().parents[1]
WORKER = "dns_node.processes.worker.worker_start"
SIGNING = "dns_node.service.signing.signing_process"
FORKED_HELPERS = (
    SIGNING,
    "dns_node.store.audit_process",
    "dns_node.cluster.replication.journal_check",
)
COMMAND_LINE = "dns_node.__main__"
NODE = "dns_node.processes.node.__main__"
PROGRAM = sys.executable, "-m", "dns_node"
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
    NODE,
    "dns_node.processes.supervisor.supervisor",
    "dns_node.resolver.feeds.policy_feed",
    SIGNING,
    "dns_node.system.rtnetlink",
)
LATER_IMPORTS = {
    SIMULATED: _WHOLE_NODE,
    ISOLATED: _WHOLE_NODE,
    WORKER: tuple(f"dns_node.transports.{each.name}" for each in ENCRYPTED),
    COMMAND_LINE: _WHOLE_NODE,
}
"""The large modules that a program imports only while it runs."""
_DESCRIPTORS_MAX = 250

forks_commands = False
"""Whether `start_command` may fork. Only pytest allows that, so benchmarks measure real starts."""

_starting = threading.Lock()
_requests: socket.socket | None = None
_server: subprocess.Popen[bytes] | None = None


class ForkedProcess:
    """Runs the function `main` of *module*, and acts like a `subprocess.Popen`.

    *descriptors* maps their numbers in the new process to those in this one; the first three may be
    `subprocess.PIPE`. The *request* may have the keys *words*, *cwd*, *environment* and *start*.
    """

    returncode: int | None = None

    def __init__(self, module: str, descriptors: Mapping[int, int], **request: Any):
        self._module, self._reading = module, threading.Lock()
        self._link, far = socket.socketpair()
        descriptors, pipes = dict(descriptors), dict[int, IO[bytes]]()
        with far, ExitStack() as far_ends:
            for number in [key for key, each in descriptors.items() if each == subprocess.PIPE]:
                reading, writing = os.pipe()
                near, descriptors[number] = (reading, writing) if number else (writing, reading)
                pipes[number] = os.fdopen(near, "rb" if number else "wb")
                far_ends.callback(os.close, descriptors[number])
            socket.send_fds(_connect(), [module.encode()], [far.fileno(), *descriptors.values()])
        self.stdin, self.stdout, self.stderr = map(pipes.get, range(3))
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

    def wait(self, timeout: float | None = None) -> int:
        """Return the exit status; raises TimeoutExpired."""
        link = select.poll()
        link.register(self._link, select.POLLIN)
        if self.returncode is None and not link.poll(timeout and timeout * 1000):
            raise subprocess.TimeoutExpired(self._module, timeout)
        with self._reading:
            if self.returncode is None:
                self.returncode = self._receive()
        return self.returncode

    def communicate(self, input: bytes = b"", timeout: float | None = None) -> tuple[bytes, bytes]:
        """Send *input*, and return both outputs. After the *timeout*, the process is killed."""
        with ThreadPoolExecutor() as pool:
            output, errors = (pool.submit(_drain, each) for each in (self.stdout, self.stderr))
            pool.submit(_feed, self.stdin, input)
            try:
                self.wait(timeout)
            finally:
                self.kill()
            return output.result(), errors.result()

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

    def __enter__(self) -> ForkedProcess:
        return self

    def __exit__(self, *_: object) -> None:
        self.wait()

    def __del__(self) -> None:
        self._link.close()


def _drain(pipe: IO[bytes] | None) -> bytes:
    if pipe is None:
        return b""
    with pipe:
        return pipe.read()


def _feed(pipe: IO[bytes] | None, octets: bytes) -> None:
    if pipe is not None:
        with suppress(BrokenPipeError), pipe:
            pipe.write(octets)


def fork_helper(
    module: str, start: Mapping[str, Any], descriptors: Iterable[int] = (), **streams: int
) -> ForkedProcess:
    """Like `start_helper`. Of the *streams*, only pipes are passed on."""
    passed = {each: each for each in (1, 2, *descriptors)}
    for number, name in enumerate(("stdin", "stdout", "stderr")):
        if streams.get(name) == subprocess.PIPE:
            passed[number] = subprocess.PIPE
    return ForkedProcess(module, passed, start=start)


class ForkingWorld(World):
    """The real world, except that the `FORKED_HELPERS` come from the fork server."""

    def start_helper(self, module, *arguments, **streams):
        can_fork = module in FORKED_HELPERS and _is_like_server()
        return (fork_helper if can_fork else super().start_helper)(module, *arguments, **streams)


def run_helper(module: str, start: Mapping[str, Any]) -> int:
    """Like `process.run_helper`."""
    helper = ForkingWorld().start_helper(module, start, stderr=subprocess.PIPE)
    helper.communicate()
    return helper.wait()


def environment(**more: str) -> dict[str, str]:
    """Return the environment for a product process: this checkout, unbuffered, plus *more*."""
    return {**os.environ, "PYTHONPATH": str(ROOT), "PYTHONUNBUFFERED": "1", **more}


def start_command(command: Sequence[str], folder: Path, variables: Mapping[str, str]):
    """Start *command* with three pipes, in a session of its own. It is a fork if it is the plain
    `PROGRAM`, and if this thread has the server's surroundings."""
    is_plain = tuple(command[: len(PROGRAM)]) == PROGRAM and variables == environment()
    if forks_commands and is_plain and _is_like_server():
        return _fork_command(command[len(PROGRAM) :], folder, variables)
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    return subprocess.Popen(command, cwd=folder, env=variables, start_new_session=True, **pipes)


def _fork_command(words: Iterable[object], folder: Path, variables: Mapping[str, str]):
    request = {"words": [*map(str, words)], "cwd": str(folder), "environment": variables}
    return ForkedProcess(COMMAND_LINE, dict.fromkeys(range(3), subprocess.PIPE), **request)


def run(*words: object, cwd: Path = ROOT, **variables: str) -> subprocess.CompletedProcess[str]:
    """Run ``dns-node`` with *words*, and with *variables* added to its environment."""
    process = _fork_command(words, cwd, os.environ | variables)
    output, errors = process.communicate(timeout=120)
    return subprocess.CompletedProcess(words, process.returncode, output.decode(), errors.decode())


def _read_surroundings() -> list[object]:
    """Return what a child inherits from this thread, and a fork from the server instead."""
    namespaces = (os.readlink(f"/proc/thread-self/ns/{each}") for each in ("net", "mnt", "user"))
    limits = map(resource.getrlimit, (resource.RLIMIT_AS, resource.RLIMIT_FSIZE))
    return [*namespaces, *limits, os.geteuid(), os.sched_getaffinity(0)]


def _is_like_server() -> bool:
    return _read_surroundings() == _server_surroundings


_server_surroundings = _read_surroundings()


def _connect() -> socket.socket:
    """Return the socket for requests. The server starts at first use and ends with this process."""
    global _requests, _server, _server_surroundings
    with _starting:
        if _requests is None:
            _server_surroundings = _read_surroundings()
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
    sys.stdout.reconfigure(line_buffering="PYTHONUNBUFFERED" in os.environ)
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
    if module != COMMAND_LINE:
        sys.exit(program.main(world))
    os.setsid()
    for each in NODE, WORKER:
        del sys.modules[each]  # The supervisor runs them as scripts.
    sys.exit(program.run(world, sys.argv[1:]))


if __name__ == "__main__":
    _main(*map(int, sys.argv[1:]))
