"""Starts children as forks, which share the code that their parent has imported.

Only a process without threads may do that: the supervisor, and some commands.
"""

import gc
import os
import runpy
import signal
import sys
import traceback
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from typing import Any, NoReturn

from dns_node.system.launch import START_VARIABLE, module_command, passed_start
from dns_node.system.memory_file import create_memory_file, read_memory_file
from dns_node.system.out_of_memory import is_out_of_memory, report
from dns_node.system.privileges import act_as, acted_user
from dns_node.system.process import die_with, helper_parameters, python_path


class Child:
    """A forked process. *returncode* is negative if a signal has ended it, as in `subprocess`."""

    def __init__(self, pid: int):
        self.pid = pid
        self.returncode: int | None = None

    def poll(self) -> int | None:
        """Return the exit status, or None while the process runs."""
        self._reap(os.WNOHANG)
        return self.returncode

    def wait(self) -> None:
        """Wait until the process has ended."""
        self._reap(0)

    def _reap(self, options: int) -> None:
        if self.returncode is None:
            pid, status = os.waitpid(self.pid, options)
            if pid:
                self.returncode = os.waitstatus_to_exitcode(status)

    def send_signal(self, number: int) -> None:
        """Send a signal, unless the process has been reaped."""
        if self.returncode is None:
            os.kill(self.pid, number)

    def terminate(self) -> None:
        """Send SIGTERM."""
        self.send_signal(signal.SIGTERM)

    def kill(self) -> None:
        """Send SIGKILL."""
        self.send_signal(signal.SIGKILL)


class ForkedHelper:
    """Runs *module* like `process.start_helper`, and collects its output. Raises OSError."""

    returncode: int
    """The exit status, once `communicate` has returned."""

    def __init__(self, module: str, start: Mapping[str, Any], descriptors: Iterable[int]):
        self._outputs = output, errors = create_memory_file("output"), create_memory_file("errors")
        parameters = helper_parameters(start)

        def prepare() -> Mapping[str, Any]:
            os.dup2(output, 1)
            if acted_user():  # `init_helper` returns to that user.
                act_as(os.getuid(), os.getgid(), [])
            sys.modules.pop(module, None)  # runpy warns of a module that is already imported.
            return parameters

        command = module_command(module)
        self._child = start_child(command, prepare, descriptors, shares_code=True, stderr=errors)

    def communicate(self) -> tuple[bytes, bytes]:
        """Wait until the helper has ended; return its standard output and error. Call this once."""
        self._child.wait()
        assert self._child.returncode is not None
        self.returncode = self._child.returncode
        output, errors = self._outputs
        with open(output, "rb"), open(errors, "rb"):
            return read_memory_file(output), read_memory_file(errors)

    def kill(self) -> None:
        """Send SIGKILL."""
        self._child.kill()


def start_child(
    command: tuple[str, ...],
    prepare: Callable[[], Mapping[str, Any]],
    descriptors: Iterable[int] = (),
    *,
    is_foreground: bool = False,
    shares_code: bool = False,
    stderr: int = 2,
) -> Child:
    """Start a child that runs *command* and ends with this process. Raises OSError.

    *prepare* runs in the child, so it may read secrets, and returns the start description. After
    that, the child keeps only *descriptors*. A foreground child also keeps stdin and the process
    group, so that it gets the terminal's keys. With *shares_code*, a `module_command` runs in the
    forked interpreter instead of a new one.
    """
    parent = os.getpid()
    _flush()
    # Until the child has reset its handlers, it would report its signals to this process.
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
    try:
        if pid := os.fork():
            return Child(pid)
        status = 1
        try:
            # A collection would copy the shared pages, and close descriptors that have a new use.
            gc.freeze()
            die_with(parent)
            _detach(is_foreground, stderr)
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)
            _pass_on(prepare(), descriptors)
            status = _run(command, shares_code)
        except BaseException as error:
            if is_out_of_memory(error):
                report()
            traceback.print_exc()
        finally:
            _exit(status)
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def _detach(is_foreground: bool, stderr: int) -> None:
    """Give up the parent's signal handlers, and in the background its terminal."""
    signal.set_wakeup_fd(-1)
    for number in signal.valid_signals():
        if callable(signal.getsignal(number)):
            signal.signal(number, signal.SIG_DFL)
    # A signal that is meant for the supervisor may be sent to all of its processes.
    signal.signal(signal.SIGHUP, signal.SIG_IGN)
    os.dup2(stderr, 2)
    if not is_foreground:
        signal.signal(signal.SIGUSR2, signal.SIG_IGN)
        os.setpgid(0, 0)
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)


def _pass_on(start: Mapping[str, Any], descriptors: Iterable[int]) -> None:
    """Put *start* into the environment, and close all files but *descriptors*."""
    os.environ[START_VARIABLE], more = passed_start(start)
    kept = {0, 1, 2, *descriptors, *more}
    for each in map(int, os.listdir("/proc/self/fd")):
        if each in kept:
            os.set_inheritable(each, True)
        else:
            with suppress(OSError):  # The listing includes its own descriptor.
                os.close(each)


def _run(command: tuple[str, ...], shares_code: bool) -> int:
    if not shares_code or command != module_command(command[-1]):
        os.execvpe(command[0], command, os.environ | {"PYTHONPATH": python_path()})
    _replace_command_line(command[-1])
    try:
        runpy.run_module(command[-1], run_name="__main__", alter_sys=True)
    except SystemExit as end:
        return int(end.code or 0)
    return 0


def _replace_command_line(text: str) -> None:
    """Show as much of *text* in `ps` as fits. Otherwise `pkill -f` would take this process for the
    supervisor."""
    with suppress(OSError, ValueError), open("/proc/self/stat", "rb") as stat:
        first, end = map(int, stat.read().rpartition(b")")[2].split()[45:47])
        with open("/proc/self/mem", "r+b", buffering=0) as memory:
            memory.seek(first)
            memory.write(text.encode()[: end - first - 1].ljust(end - first, b"\0"))


def _exit(status: int) -> NoReturn:
    """End the child without returning into the parent's code, even if it lacks memory."""
    try:
        _flush()
    finally:
        os._exit(status)


def _flush() -> None:
    for stream in filter(None, (sys.stdout, sys.stderr)):
        with suppress(OSError, ValueError):
            stream.flush()
