"""Anonymous files in memory, which processes share by their descriptors."""

import ctypes
import os
from typing import Final

_MFD_CLOEXEC: Final = 1

_libc = ctypes.CDLL(None, use_errno=True)


def create_memory_file(name: str) -> int:
    """Return the descriptor of a new, empty file that appears as *name* in /proc. Child processes
    get it only if it is passed to them. Raises OSError."""
    # A Python that was built for an old C library, like that of conda-forge, lacks os.memfd_create.
    descriptor: int = _libc.memfd_create(name.encode(), _MFD_CLOEXEC)
    if descriptor < 0:
        number = ctypes.get_errno()
        raise OSError(number, os.strerror(number))
    return descriptor


def write_memory_file(name: str, octets: bytes) -> int:
    """Like `create_memory_file`, for a file that contains *octets*."""
    with open(create_memory_file(name), "wb") as file:
        file.write(octets)
        file.seek(0)
        return os.dup(file.fileno())


def read_memory_file(descriptor: int) -> bytes:
    """Return the whole file, without moving the position that processes share."""
    return os.pread(descriptor, os.fstat(descriptor).st_size, 0)
