"""The machine as a benchmark sees it: processors, processor time, memory, who else is running."""

import contextlib
import os
import platform
import re
import shutil
import signal
import socket
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

HOME = Path(__file__).resolve().parents[2]
"""The root of the checkout."""
_TICK_S = 1 / os.sysconf("SC_CLK_TCK")


@dataclass(frozen=True)
class ProcessorTime:
    """Seconds that processes have spent."""

    user_s: float
    kernel_s: float

    def __sub__(self, other: ProcessorTime) -> ProcessorTime:
        return ProcessorTime(self.user_s - other.user_s, self.kernel_s - other.kernel_s)

    @property
    def all_s(self) -> float:
        """User and kernel together."""
        return self.user_s + self.kernel_s


@dataclass(frozen=True)
class Memory:
    """Proportional memory (PSS) in MiB: a page that n processes share counts 1/n in each."""

    own_mib: float
    store_mib: float
    """Mapped pages of the store's file: the page cache, which the kernel takes back at need."""


def family(process: int) -> list[int]:
    """Return *process* and all of its descendants."""
    found, waiting = [], [process]
    while waiting:
        pid = waiting.pop()
        found.append(pid)
        with contextlib.suppress(OSError):
            for children in Path(f"/proc/{pid}/task").glob("*/children"):
                waiting += map(int, children.read_text().split())
    return found


def processor_time(processes: list[int]) -> ProcessorTime:
    """Return what *processes* have spent so far; the sum is exact, its parts are sampled."""
    user_s = kernel_s = exact_s = 0.0
    for pid in processes:
        with contextlib.suppress(OSError):
            fields = Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
            user_s += int(fields[11]) * _TICK_S
            kernel_s += int(fields[12]) * _TICK_S
            # Linux's clock of a process (clock_getcpuclockid) includes threads that have ended.
            exact_s += time.clock_gettime(~pid << 3 | 2)
    sampled_s = user_s + kernel_s
    share = user_s / sampled_s if sampled_s else 0.0
    return ProcessorTime(exact_s * share, exact_s * (1 - share))


def spent_s(processes: list[int]) -> float:
    """Return the processor time that *processes* and their descendants have spent so far.
    Descendants that have ended count too, but only in whole clock ticks."""
    running = [pid for process in processes for pid in family(process)]
    ended_ticks = 0
    for pid in running:
        with contextlib.suppress(OSError):
            fields = Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
            ended_ticks += int(fields[13]) + int(fields[14])
    return processor_time(running).all_s + ended_ticks * _TICK_S


def start_stopwatch(process: int) -> Callable[[], float]:
    """Return a function that gives the processor seconds of *process* and its descendants from now
    on. It is for runs that are too short for clock ticks, so it leaves out descendants that end."""
    before_s = {pid: processor_time([pid]).all_s for pid in family(process)}
    return lambda: sum(
        max(0.0, processor_time([pid]).all_s - before_s.get(pid, 0.0)) for pid in family(process)
    )


def memory(processes: list[int]) -> Memory:
    """Return the memory of *processes*, the pages of dns-node's store apart."""
    own = store = 0
    for pid in processes:
        is_store = False
        with contextlib.suppress(OSError), open(f"/proc/{pid}/smaps") as file:
            for line in file:
                if line.startswith("Pss:"):
                    if is_store:
                        store += int(line.split()[1])
                    else:
                        own += int(line.split()[1])
                elif line[0] in "0123456789abcdef":
                    is_store = bool(re.search(r"/store/\d+/data\.mdb$", line.rstrip()))
    return Memory(own / 1024, store / 1024)


def allocated_mib(processes: list[int]) -> float:
    """Return the anonymous, shared and swapped memory of *processes*, each page once. Mapped files
    are left out, so other programs don't change the result."""
    total_kib = 0
    for pid in processes:
        with contextlib.suppress(OSError):
            rollup = Path(f"/proc/{pid}/smaps_rollup").read_text()
            total_kib += sum(
                map(int, re.findall(r"(?:Pss_Anon|Pss_Shmem|SwapPss): +(\d+)", rollup))
            )
    return total_kib / 1024


def resident_octets(processes: list[int]) -> int:
    """Return the sum of the RSS of *processes*. Unlike PSS, other programs don't change it."""
    pages = 0
    for pid in processes:
        with contextlib.suppress(OSError):
            pages += int(Path(f"/proc/{pid}/statm").read_text().split()[1])
    return pages * os.sysconf("SC_PAGE_SIZE")


def is_running(process: int) -> bool:
    """Return whether *process* exists, other than as a zombie whose threads have all ended."""
    try:
        status = Path(f"/proc/{process}/status").read_text()
    except OSError:
        return False
    return not ("State:\tZ" in status and "Threads:\t1\n" in status)


def title(process: int) -> str:
    """Return the process's name, "" when it has ended."""
    try:
        return Path(f"/proc/{process}/comm").read_text().strip()
    except OSError:
        return ""


def cores(processors: list[int]) -> list[list[int]]:
    """Return *processors* grouped by the core whose threads they are."""
    found: dict[str, list[int]] = {}
    for number in processors:
        siblings = Path(f"/sys/devices/system/cpu/cpu{number}/topology/thread_siblings_list")
        core = siblings.read_text() if siblings.exists() else str(number)
        found.setdefault(core, []).append(number)
    return list(found.values())


def pin(process: int, processors: list[int]) -> None:
    """Keep all threads of *process* on *processors*."""
    for task in os.listdir(f"/proc/{process}/task"):
        with contextlib.suppress(ProcessLookupError):
            os.sched_setaffinity(int(task), processors)


def prefer(process: int) -> None:
    """Give the session of *process* priority over what else runs here, where that is allowed.

    With the kernel's autogroups a nice value counts only inside of one session.
    """
    with contextlib.suppress(OSError):
        Path(f"/proc/{process}/autogroup").write_text("-20")


@dataclass(frozen=True)
class Moment:
    """What all programs, and the host of a virtual machine, had taken at one time."""

    by_process: dict[int, int]
    steal: int

    @classmethod
    def now(cls, ours: set[int]) -> Moment:
        """Return it for all processes but *ours*."""
        ticks = {}
        for name in os.listdir("/proc"):
            if name.isdigit() and int(name) not in ours:
                with contextlib.suppress(OSError):
                    fields = Path(f"/proc/{name}/stat").read_text().rsplit(")", 1)[1].split()
                    ticks[int(name)] = int(fields[11]) + int(fields[12])
        first = Path("/proc/stat").read_text().splitlines()[0].split()
        return cls(ticks, int(first[8]))

    def others_s(self, earlier: Moment) -> float:
        """Return the seconds that other programs had since *earlier*."""
        return _TICK_S * sum(
            ticks - earlier.by_process.get(pid, 0) for pid, ticks in self.by_process.items()
        )

    def steal_s(self, earlier: Moment) -> float:
        """Return the seconds that the host took since *earlier*."""
        return _TICK_S * (self.steal - earlier.steal)


def free_port() -> int:
    """Return a port of 127.0.0.1 where neither TCP nor UDP is in use."""
    while True:
        with socket.socket() as tcp, socket.socket(type=socket.SOCK_DGRAM) as udp:
            tcp.bind(("127.0.0.1", 0))
            port = int(tcp.getsockname()[1])
            with contextlib.suppress(OSError):
                udp.bind(("127.0.0.1", port))
                return port


def describe() -> str:
    """Return one line about processor, memory and kernel."""
    model = "unknown processor"
    with contextlib.suppress(OSError):
        lines = Path("/proc/cpuinfo").read_text().splitlines()
        model = next(line.split(": ")[1] for line in lines if line.startswith("model name"))
    memory_gib = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / 2**30
    return (
        f"{os.cpu_count()} processors ({' '.join(model.split())}), {memory_gib:.0f} GiB, "
        f"{platform.system()} {platform.release()}, Python {platform.python_version()}"
    )


@contextlib.contextmanager
def workplace(given: str = "") -> Iterator[Path]:
    """Yield the directory *given*, or a new one that is removed afterwards; any server may read
    it.  SIGTERM ends the program from now on by SystemExit, so that servers are stopped."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    directory = Path(given or tempfile.mkdtemp(prefix="dns-node-bench-")).resolve()
    directory.mkdir(parents=True, exist_ok=True)
    directory.chmod(0o755)
    try:
        yield directory
    finally:
        if not given:
            shutil.rmtree(directory, ignore_errors=True)
