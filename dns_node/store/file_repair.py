"""Reading and replacing the small files of a data directory that may be damaged."""

import errno
import logging
import os
from collections.abc import Iterator
from pathlib import Path

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.store.damaged_files import kept_versions, set_aside
from dns_node.store.private_files import save_file

LOST_IDENTITY_HINT = (
    "Put back a good copy of this node's file. Otherwise, if the other voters have a leader, move "
    "the data directory away and join again with a token from MEMBER add. If not, or if there are "
    "none, run dns-node recover --force-new-cluster with the options of the voter that has the "
    "highest revision; that keeps the data."
)
"""The remedy if ``node.key`` or ``node.json`` is beyond repair."""

_log = logging.getLogger("dns_node.storage")


def read_from_disk(path: Path) -> bytes | None:
    """Return the contents of *path*, bypassing the page cache, which would hide damage.

    The result is None for a missing file, and empty if the disk can't read it. Raises InputError
    for other failures, such as a lack of permission.
    """
    try:
        with open(path, "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            return file.read()
    except FileNotFoundError:
        return None
    except OSError as error:
        if error.errno == errno.EIO:
            return b""
        raise InputError([Problem(str(path), f"cannot be read: {error.strerror}.")]) from error


def replace_damaged(path: Path, octets: bytes) -> None:
    """Set the file *path* of a data directory aside, durably write *octets* in its place, and log
    that. Raises InputError."""
    if not path.exists():
        save_file(path, octets)
        _log.warning("%s was missing, and has been written again", path)
        return
    try:
        # An earlier attempt may have failed after this step.
        earlier = filter(path.samefile, kept_versions(path.parent, path.name))
        kept = next(earlier, None) or set_aside(path.parent, path)
    except OSError as error:
        what = f"is damaged, and cannot be set aside: {error.strerror}."
        raise InputError([Problem(str(path), what)]) from error
    save_file(path, octets)
    _log.warning("%s was damaged, and has been written again; the old file is %s", path, kept)


def single_bit_flips(octets: bytes) -> Iterator[bytes]:
    """Yield every value that differs from *octets* in exactly one bit."""
    number = int.from_bytes(octets)
    for bit in range(8 * len(octets)):
        yield (number ^ (1 << bit)).to_bytes(len(octets))
