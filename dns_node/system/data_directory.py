"""Create, check and lock the data directory."""

import contextlib
import errno
import fcntl
import os
import stat
from collections.abc import Iterable
from pathlib import Path

from dns_node.config.image import is_in_docker
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.system.privileges import User, acting_as
from dns_node.system.running_nodes import LOCK_NAME
from dns_node.system.world import Clock

RESTORING = "restoring"
"""The folder in which `dns-node restore` builds the new contents."""
LOCK_WAIT_S = 3.0
"""Timeout for acquiring the lock. The children of a supervisor that was just killed hold it until
the kernel has killed them too."""

PROBE_SIZE_OCTETS = 256 * 1024

_FULL = (errno.ENOSPC, errno.EDQUOT)

_HINTS = {
    errno.EROFS: "It is on a read-only file system; choose another with --data-dir.",
    errno.EACCES: "Give this user write permission, or choose another directory with --data-dir.",
    errno.EPERM: "Give this user write permission, or choose another directory with --data-dir.",
    errno.ENOSPC: "The disk is full; free some space. Nothing was lost.",
    errno.EDQUOT: "The disk quota is exceeded; free some space. Nothing was lost.",
    errno.ELOOP: f"The file {LOCK_NAME} in it is a symbolic link; remove it.",
    errno.EEXIST: "A part of the path is a file; choose another with --data-dir.",
    errno.ENOTDIR: "A part of the path is a file; choose another with --data-dir.",
}


def make(path: str, owner: User | None) -> None:
    """Create the directory and its missing parents, each with mode 0700 and owned by *owner* (None:
    this process's user).  Raises InputError when that fails."""
    directory = Path(path).absolute()
    try:
        for part in (*reversed(directory.parents), directory):
            if part.is_dir():
                continue
            try:
                _make_one(part, owner)
            except FileExistsError:
                if not part.is_dir():  # another node that is starting was faster
                    raise
    except OSError as error:
        raise _problem(path, "cannot be created", error) from None


def _make_one(path: Path, owner: User | None) -> None:
    try:
        with acting_as(owner):
            path.mkdir(mode=0o700)
    except PermissionError:
        if owner is None:
            raise
        _make_for(path, owner)


def _make_for(path: Path, owner: User) -> None:
    """Create the directory *path* as root and make *owner* its owner. This is for places where
    *owner* has no permission to create it."""
    # Let *owner* pass through it at once: another node may already be working below it.
    umask = os.umask(0o066)
    try:
        path.mkdir(mode=0o711)
    finally:
        os.umask(umask)
    descriptor = os.open(path, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW | os.O_CLOEXEC)
    try:
        os.fchown(descriptor, owner.uid, owner.gid)
        os.fchmod(descriptor, 0o700)
    finally:
        os.close(descriptor)


def check_writable(path: str) -> None:
    """Write, fsync and remove a test file in the directory. Raises InputError with a hint if the
    directory is read-only, full, or belongs to another user. A full disk is accepted if there is a
    store to serve."""
    probe = os.path.join(path, f".probe-{os.getpid()}")
    try:
        descriptor = os.open(probe, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, 0o600)
        try:
            os.unlink(probe)  # unlink first, so that no file stays if this process is killed
            rest = memoryview(bytes(PROBE_SIZE_OCTETS))
            while rest:
                rest = rest[os.write(descriptor, rest) :]
            os.fsync(descriptor)
        finally:
            os.close(descriptor)
    except OSError as error:
        if error.errno in _FULL and has_store(path):
            return
        raise _problem(path, "cannot be written to", error) from None


def lock(path: str, *, clock: Clock) -> int:
    """Lock the data directory, write this process's id into the lock file (see `note`), and return
    the file's descriptor.

    Children inherit the descriptor, so the directory stays locked until the last of them has
    exited. Raises InputError with the holder's process id if the directory is still locked after
    `LOCK_WAIT_S`.
    """
    name = os.path.join(path, LOCK_NAME)
    flags = os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC
    try:
        descriptor = os.open(name, flags, 0o600)
    except OSError as error:
        raise _problem(path, "cannot be locked", error) from None
    if not stat.S_ISREG(os.fstat(descriptor).st_mode):
        os.close(descriptor)
        raise InputError([Problem(name, "is not a regular file.", "Remove it.")])
    end_s = clock.monotonic() + LOCK_WAIT_S
    while True:
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
            break
        except BlockingIOError:
            if clock.monotonic() < end_s:
                clock.sleep(0.05)
                continue
            holder = os.pread(descriptor, 32, 0).decode(errors="replace").partition("\n")[0]
            os.close(descriptor)
            raise InputError([
                Problem(path, f"is in use by another node (process {holder or 'unknown'}).",
                        "Stop that node first, or give this node its own --data-dir."),
            ]) from None  # fmt: skip
    note(descriptor, ())
    return descriptor


def note(lock: int, addresses: Iterable[tuple[str, int]]) -> None:
    """Write this process's id and the node's DNS *addresses* into the lock file, where command line
    tools look them up."""
    lines = (str(os.getpid()), *(f"{host} {port}" for host, port in addresses))
    octets = "".join(f"{line}\n" for line in lines).encode()
    with contextlib.suppress(OSError):  # disk full: the lock works without them
        os.pwrite(lock, octets, 0)
        os.ftruncate(lock, len(octets))


def has_store(path: str) -> bool:
    """Return whether there is a store already; workers may then serve it before the node process
    runs."""
    return os.path.exists(os.path.join(path, "store", "CURRENT"))


def is_restore_unfinished(path: str) -> bool:
    """Return whether `dns-node restore` has been interrupted. It puts the journal in place last."""
    with contextlib.suppress(OSError):
        return "journal" not in os.listdir(path) and bool(os.listdir(os.path.join(path, RESTORING)))
    return False


def _problem(path: str, what: str, error: OSError) -> InputError:
    hint = _HINTS.get(error.errno or 0, "Choose another directory with --data-dir.")
    if error.errno in (errno.EACCES, errno.EPERM) and is_in_docker():
        owner = f"{os.geteuid()}:{os.getegid()}"
        hint = f"Use a named volume, or run this on the container's host: chown -R {owner} FOLDER"
    reason = (error.strerror or str(error)).lower()
    return InputError([Problem(f"data directory {path}", f"{what}: {reason}.", hint)])
