"""Applies the privacy choices to the files of a query log that were written before them."""

import contextlib
import fcntl
import os
import stat
from pathlib import Path
from typing import BinaryIO

from dns_node.query_log.privacy import LogPrivacy


def redact_file(path: Path, scratch: Path, privacy: LogPrivacy, checked_octets: int = 0) -> None:
    """Replace the log file at *path* if it has anything that *privacy* forbids after its first
    *checked_octets*. The new file is written at *scratch*. Workers may append meanwhile. Blocks;
    raises OSError."""
    scratch.unlink(missing_ok=True)
    with open(os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK), "rb") as old:
        old.seek(checked_octets)
        if all(privacy.redact(line) == line for line in old):
            return
        fcntl.flock(old, fcntl.LOCK_EX)  # Nobody rotates a locked file.
        old.seek(0)
        flags = os.O_WRONLY | os.O_APPEND | os.O_CREAT | os.O_EXCL
        try:
            with open(os.open(scratch, flags, 0o600), "ab") as new:
                _replace(path, old, scratch, new, privacy)
        finally:
            scratch.unlink(missing_ok=True)


def _replace(path: Path, old: BinaryIO, scratch: Path, new: BinaryIO, privacy: LogPrivacy) -> None:
    status = os.fstat(old.fileno())
    with contextlib.suppress(PermissionError):
        os.fchown(new.fileno(), -1, status.st_gid)
        os.fchmod(new.fileno(), stat.S_IMODE(status.st_mode))
    new.writelines(map(privacy.redact, old))
    new.flush()
    if os.path.samestat(path.lstat(), status):
        scratch.replace(path)
        # Workers wrote to the old file until now. One write keeps these lines whole.
        os.write(new.fileno(), b"".join(map(privacy.redact, old)))
