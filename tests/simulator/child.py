"""A parent's handle of a simulated process."""

import io
import os
import signal
import subprocess
from collections.abc import Iterable, Mapping
from contextlib import ExitStack, suppress
from fcntl import F_SETPIPE_SZ, fcntl
from select import POLLIN
from typing import Protocol

import msgspec

from tests.simulator.scheduler import Scheduler
from tests.simulator.streams import Pipe
from tests.simulator.threads import Thread

PIPE_OCTETS = 1 << 20
"""Log lines are written without giving way, so a pipe must hold all those of one turn."""


class Program(msgspec.Struct):
    """What a new process runs: the `main` of *module* with the parameters *start*, or else the
    command line *words*."""

    cwd: str
    environment: dict[str, str]
    module: str = "dns_node.__main__"
    start: dict | None = None
    words: list[str] = []
    ignored_signals: list[int] = []


class Kernel(Protocol):
    """The calls that concern other processes."""

    def start(self, program: Program, descriptors: Mapping[int, int], status: int) -> int:
        """Start a child, and return its id. Its exit status is written to the pipe *status*."""

    def kill(self, pid: int, number: int) -> None:
        """Send a signal."""


class Child:
    """Starts *program*, and acts like a `subprocess.Popen`. *streams* are its first three
    descriptors, as for Popen."""

    def __init__(
        self,
        kernel: Kernel,
        scheduler: Scheduler,
        program: Program,
        streams: Iterable[int | None],
        descriptors: Iterable[int] = (),
    ):
        self._kernel, self._scheduler, self._module = kernel, scheduler, program.module
        self.returncode: int | None = None
        passed, files = {each: each for each in descriptors}, {}
        with ExitStack() as far_ends:
            for number, stream in enumerate(streams):
                if stream == subprocess.PIPE:
                    files[number], stream = self._make_pipe(is_input=number == 0)
                    far_ends.callback(os.close, stream)
                elif stream == subprocess.DEVNULL:
                    far_ends.callback(os.close, stream := os.open(os.devnull, os.O_RDWR))
                passed[number] = number if stream is None else stream
            self._status, far = os.pipe()
            far_ends.callback(os.close, far)
            self.pid = kernel.start(program, passed, far)
        self.stdin, self.stdout, self.stderr = map(files.get, range(3))

    def _make_pipe(self, *, is_input: bool):
        reading, writing = os.pipe()
        with suppress(PermissionError):
            fcntl(writing, F_SETPIPE_SZ, PIPE_OCTETS)
        if is_input:
            return io.BufferedWriter(Pipe(self._scheduler, writing)), reading
        return io.BufferedReader(Pipe(self._scheduler, reading)), writing

    def poll(self) -> int | None:
        """Return the exit status, or None while the process runs."""
        if self.returncode is None and self._scheduler.wait_for_io({self._status: POLLIN}, 0):
            self.returncode = int(os.read(self._status, 10))
        return self.returncode

    def wait(self, timeout: float | None = None) -> int:
        """Return the exit status; raises TimeoutExpired."""
        if self.returncode is None:
            self._scheduler.wait_for_io({self._status: POLLIN}, timeout)
        if (returncode := self.poll()) is None:
            raise subprocess.TimeoutExpired(self._module, timeout)
        return returncode

    def communicate(self, input: bytes = b"", timeout: float | None = None):
        """Send *input*, wait for the end, and return the output and the error output."""
        read = {}
        readers = [
            Thread(self._scheduler, "pipe", lambda file=file: read.update({file: file.read()}))
            for file in filter(None, (self.stdout, self.stderr))
        ]
        if self.stdin:
            with suppress(BrokenPipeError), self.stdin:
                self.stdin.write(input or b"")
        self.wait(timeout)
        for each in readers:
            each.join()
        return read.get(self.stdout), read.get(self.stderr)

    def send_signal(self, number: int) -> None:
        """Send a signal, unless the process has ended."""
        if self.poll() is None:
            self._kernel.kill(self.pid, number)

    def terminate(self) -> None:
        """Send SIGTERM."""
        self.send_signal(signal.SIGTERM)

    def kill(self) -> None:
        """Send SIGKILL."""
        self.send_signal(signal.SIGKILL)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for file in filter(None, (self.stdin, self.stdout, self.stderr)):
            with suppress(BrokenPipeError):
                file.close()
        self.wait()

    def __del__(self):
        os.close(self._status)
