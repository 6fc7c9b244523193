"""Files and directories that only their owner can access, regardless of umask and default ACLs.

An existing link at the path of a new file is replaced, never followed.
"""

import os
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO, Final, Literal

from dns_node.diagnostics.errors import InputError, Problem

FILE_MODE: Final = 0o600
DIRECTORY_MODE: Final = 0o700


def make_directory(path: Path) -> None:
    """Create the directory *path* and its missing parents; raises OSError."""
    if path.is_dir():
        return
    make_directory(path.parent)
    path.mkdir(mode=DIRECTORY_MODE, exist_ok=True)


def new_file(path: Path) -> BinaryIO:
    """Return a new, empty file at *path*, open for reading and writing; it replaces an existing
    one.  Raises OSError."""
    with suppress(FileNotFoundError):
        path.unlink()
    return open(path, "x+b", opener=open_private)


def write_file(path: Path, octets: bytes) -> None:
    """Write a new file with *octets* at *path*; it replaces an existing one.  Raises OSError."""
    with new_file(path) as file:
        file.write(octets)


@contextmanager
def atomic_write(
    path: Path,
    *,
    sync: Literal["nothing", "file", "directory"] = "directory",
    mode: int = FILE_MODE,
    is_shared: bool = False,
    publish: Callable[[Path, Path], None] | None = None,
) -> Iterator[BinaryIO]:
    """Yield a temporary file that becomes *path* if the block succeeds.  Raises OSError.

    *sync* says what is flushed to the disk: nothing, the file, or also its directory.  The
    temporary file is ``NAME.new``, so a crash leaves at most one; if *is_shared* allows for several
    writers at once, it is ``.NAME.RANDOM.new``.  *publish* takes the place of `os.replace`.
    """
    if is_shared:
        descriptor, name = tempfile.mkstemp(prefix=f".{path.name}.", suffix=".new", dir=path.parent)
        file: BinaryIO = open(name, "r+b", opener=lambda *_: descriptor)  # noqa: SIM115
    else:
        file = new_file(path.with_name(f"{path.name}.new"))
    fresh = Path(file.name)
    try:
        with file:
            if mode != FILE_MODE:
                os.fchmod(file.fileno(), mode)
            yield file
            if sync != "nothing":
                file.flush()
                os.fsync(file.fileno())
        (publish or os.replace)(fresh, path)
    finally:
        with suppress(OSError):
            fresh.unlink()
    if sync == "directory":
        sync_directory(path.parent)


def replace_file(path: Path, octets: bytes) -> None:
    """Write *octets* to *path* atomically and durably.  Raises OSError."""
    with atomic_write(path) as file:
        file.write(octets)


def save_file(path: Path, octets: bytes) -> None:
    """Like `replace_file`, but create missing directories, and raise InputError instead of
    OSError."""
    try:
        make_directory(path.parent)
        replace_file(path, octets)
    except OSError as error:
        raise InputError([Problem(str(path), f"cannot be written: {error.strerror}.")]) from error


def sync_directory(directory: Path) -> None:
    """Make the entries of *directory* durable; raises OSError."""
    handle = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(handle)
    finally:
        os.close(handle)


def open_private(path: str, flags: int) -> int:
    """Return a descriptor for a private file; an *opener* for `open`."""
    return os.open(path, flags | os.O_NOFOLLOW | os.O_CLOEXEC, FILE_MODE)
