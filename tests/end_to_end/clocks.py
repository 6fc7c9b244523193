"""Processes whose clocks are wrong, or for which time passes in strides, as files say.

A wrong clock moves only the system time: the monotonic clock stays right, as the kernel's does.
Time that passes moves both. libfaketime does the same from outside, but breaks timed waits, and
with them Python's threads.
"""

import mmap
import os
import struct
import time
from collections.abc import Callable
from pathlib import Path

VARIABLE = "TEST_CLOCK"
"""Names the file in the environment of a process; `tests/chaos/seam/sitecustomize.py` reads it."""
PASSED_VARIABLE = "TEST_TIME_PASSED"
"""Names the file with the time that has passed. All nodes share it, so they move at one instant."""
SEAM = Path(__file__).resolve().parents[1] / "chaos" / "seam"
_OFFSET_S = struct.Struct("=q")
_NS_PER_S = 1_000_000_000


def set_clock(file: Path, offset_s: int) -> None:
    """Set the clocks of the processes of *file* to the right time and *offset_s*."""
    with open(file, "r+b" if file.exists() else "w+b") as opened:
        opened.write(_OFFSET_S.pack(offset_s))


def _watch(path: str) -> Callable[[], int]:
    """Return a function that returns the current offset in the file at *path*."""
    with open(path, "rb") as file:
        octets = mmap.mmap(file.fileno(), _OFFSET_S.size, access=mmap.ACCESS_READ)
    return lambda: int(_OFFSET_S.unpack_from(octets)[0])


def _shift(clock: str, offset_s: Callable[[], int]) -> None:
    """Add *offset_s()* to the function *clock* of the module `time`, and to its `_ns` variant."""
    read_s, read_ns = getattr(time, clock), getattr(time, f"{clock}_ns")

    def shifted_s() -> float:
        return read_s() + offset_s()

    def shifted_ns() -> int:
        return read_ns() + offset_s() * _NS_PER_S

    setattr(time, clock, shifted_s)
    setattr(time, f"{clock}_ns", shifted_ns)


def follow(path: str) -> None:
    """Have this process take the error of its clock from the file at *path*, and the time that has
    passed from the file that its environment names, if any."""
    _shift("time", _watch(path))
    if PASSED_VARIABLE in os.environ:
        passed_s = _watch(os.environ[PASSED_VARIABLE])
        _shift("time", passed_s)
        _shift("monotonic", passed_s)


def clock_variables(file: Path, path: str, passed: Path | None = None) -> dict[str, str]:
    """Return what the environment of a process must have to follow *file*, when its PYTHONPATH
    would be *path*. The offset that `set_clock` writes to *passed* counts as time that has passed,
    and must never fall."""
    variables = {VARIABLE: str(file), "PYTHONPATH": f"{SEAM}:{path}"}
    if passed is not None:
        variables[PASSED_VARIABLE] = str(passed)
    return variables
