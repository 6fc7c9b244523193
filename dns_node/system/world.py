"""Everything that makes one run of a process differ from another: time, randomness, threads, other
processes, and waiting for any of them.

The entry point of a process creates a `World`, and passes it on to the code that needs it. No other
module reaches these things directly. A simulation can therefore run a whole node by passing a
subclass.
"""

import os
import queue
import random
import select
import socket
import threading
import time
from collections.abc import Callable, Coroutine, Generator, Iterable
from functools import cached_property
from typing import Any, Protocol
lazy import asyncio
lazy from concurrent.futures import Executor, Future, ThreadPoolExecutor
lazy from subprocess import Popen

lazy from dns_node.system.forking import Child, ForkedHelper, start_child
lazy from dns_node.system.monotonic_reactor import install_reactor
lazy from dns_node.system.process import start_helper


class Clock(Protocol):
    """The clocks of a process, with the names and meanings of the module `time`."""

    def time(self) -> float:
        """Return the Unix time, which may be wrong or jump."""

    def time_ns(self) -> int:
        """Return the Unix time in nanoseconds."""

    def monotonic(self) -> float:
        """Return seconds that never go back. The reactor and asyncio count the same seconds."""

    def monotonic_ns(self) -> int:
        """Return the same as `monotonic`, in nanoseconds."""

    def thread_time(self) -> float:
        """Return the processor time of the calling thread."""

    def process_time(self) -> float:
        """Return the processor time of this process."""

    def clock_gettime(self, clock_id: int, /) -> float:
        """Return the processor time of another thread or process. Raises OSError."""

    def sleep(self, seconds: float, /) -> None:
        """Block the calling thread."""


class World:
    """The real world. Libraries that are slow to load are imported only when they are needed."""

    clock: Clock = time
    may_fork = False
    """Whether a helper may be a fork, which needs no time for imports. That is only safe in a
    command that has no threads, and no secrets that its helpers must not see."""

    @cached_property
    def rng(self) -> random.Random:
        """Unpredictable, and so fit for secrets."""
        return random.SystemRandom()

    def install_reactor(self, *, is_monotonic: bool = True) -> Any:
        """Create the reactor of this process. Call this once, before anything needs a reactor.
        Unless it *is_monotonic*, its timers follow the Unix time."""
        return install_reactor(is_monotonic=is_monotonic)

    def run_async[Result](self, main: Coroutine[Any, Any, Result]) -> Result:
        """Run *main* in a new event loop of asyncio."""
        return asyncio.run(main)

    # Threads. A plain `threading.Lock` is for sections in which the thread waits for nothing.

    def start_thread(self, name: str, work: Callable[[], object]) -> threading.Thread:
        """Run *work* in a new thread, which does not keep the process from ending."""
        thread = threading.Thread(target=work, name=name, daemon=True)
        thread.start()
        return thread

    def new_pool(self, name: str, threads_max: int) -> Executor:
        """Return a pool of threads."""
        return ThreadPoolExecutor(threads_max, name)

    def new_future(self) -> Future[Any]:
        """Return a future whose result a thread can wait for."""
        return Future()

    def new_event(self) -> threading.Event:
        """Return an event that is not set."""
        return threading.Event()

    def new_queue(self) -> queue.SimpleQueue[Any]:
        """Return an empty queue without a limit."""
        return queue.SimpleQueue()

    def new_lock(self) -> threading.Lock:
        """Return a lock that a thread may hold while it waits for something."""
        return threading.Lock()

    def new_condition(self) -> threading.Condition:
        """Return a condition variable."""
        return threading.Condition()

    # Blocking input and output. Sockets that never block need no world.

    def new_socket(
        self, family: int = -1, kind: int = -1, fileno: int | None = None
    ) -> socket.socket:
        """Return a socket whose calls block, like `socket.socket`."""
        return socket.socket(family, kind, fileno=fileno)

    def connect(
        self, server: tuple[str, int], timeout_s: float, source: tuple[str, int] | None = None
    ) -> socket.socket:
        """Return a blocking TCP connection, like `socket.create_connection`."""
        return socket.create_connection(server, timeout_s, source)

    def await_input(self, descriptors: Iterable[int], timeout_s: float | None) -> list[int]:
        """Return those of *descriptors* that have input or have ended, as soon as there is one.
        Return none after *timeout_s*."""
        poll = select.poll()
        for each in descriptors:
            poll.register(each, select.POLLIN)
        return [each for each, _ in poll.poll(None if timeout_s is None else timeout_s * 1000)]

    def read_output(self, write: Callable[[int], object], size_octets: int) -> Generator[bytes]:
        """Yield what *write(descriptor)* writes, in parts of *size_octets*, or raise its error.
        *write* must wait for nothing but the disk, because its thread is never simulated."""
        reading, writing = os.pipe()
        with ThreadPoolExecutor(1) as pool, open(reading, "rb") as pipe:
            done = pool.submit(write, writing)
            done.add_done_callback(lambda _: os.close(writing))
            while part := pipe.read(size_octets):
                yield part
        done.result()

    # Processes

    def start_helper(self, module: str, *arguments: Any, **streams: Any) -> Popen[bytes]:
        """Start a helper of the node process; see `process.start_helper`."""
        return start_helper(module, *arguments, **streams)

    def fork_helper(self, module: str, *arguments: Any) -> ForkedHelper:
        """Start a helper of a command that `may_fork`; see `forking.ForkedHelper`."""
        return ForkedHelper(module, *arguments)

    def start_child(self, command: tuple[str, ...], *arguments: Any, **options: Any) -> Child:
        """Start a child of the supervisor; see `forking.start_child`."""
        return start_child(command, *arguments, **options)
