"""Drop root: switch to another user and give up capabilities."""

import ctypes
import os
import pwd
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from dns_node.diagnostics.errors import InputError, Problem

CAP_NET_BIND_SERVICE: Final = 10
CAP_NET_ADMIN: Final = 12
_FOR_SOCKETS: Final = 1 << CAP_NET_BIND_SERVICE | 1 << CAP_NET_ADMIN
"""The capabilities needed to bind ports below 1024 and to set receive buffers above the system's
limit."""

_PR_SET_KEEPCAPS: Final = 8
_PR_CAPBSET_DROP: Final = 24
_PR_SET_NO_NEW_PRIVS: Final = 38
_PR_CAP_AMBIENT: Final = 47
_PR_CAP_AMBIENT_CLEAR_ALL: Final = 4
_CAPABILITIES_MAX: Final = 64
_CAPABILITY_VERSION_3: Final = 0x20080522

_libc = ctypes.CDLL(None, use_errno=True)


@dataclass(frozen=True, slots=True)
class User:
    """A user of this machine; *name* is '' for a uid that has no name."""

    name: str
    uid: int
    gid: int

    def groups(self) -> list[int]:
        """Return all groups of the user."""
        return os.getgrouplist(self.name, self.gid) if self.name else [self.gid]


ROOT: Final = User("root", 0, 0)


def find_user(name: str) -> User:
    """Return the user called *name*; InputError when there is no such user."""
    try:
        found = pwd.getpwnam(name)
    except KeyError:
        raise InputError([
            Problem("user", f'there is no user "{name}" on this machine.',
                    "Create it (useradd --system) or name another one."),
        ]) from None  # fmt: skip
    return User(found.pw_name, found.pw_uid, found.pw_gid)


def service_user(data_dir: str, configured: str | None) -> User | None:
    """Return the user as whom this process must access *data_dir*: the *configured* one, else the
    owner of the directory. Return None if this process is not root, or if that user is root.

    Root must not access the directory itself: its owner could plant symbolic links there, and root
    would follow them anywhere.
    """
    if os.geteuid() != 0:
        return None
    user = find_user(configured) if configured else _owner_of(Path(data_dir).absolute())
    return None if user.uid == 0 else user


def _owner_of(path: Path) -> User:
    """Return the first user other than root who owns a component of *path*; root if there is
    none."""
    parts = [(part, False) for part in (*reversed(path.parents), path)]
    for part, follows in (*parts, (path, True)):
        try:
            status = part.stat(follow_symlinks=follows)
        except OSError:
            break
        if status.st_uid != 0:
            try:
                return find_user(pwd.getpwuid(status.st_uid).pw_name)
            except KeyError:
                return User("", status.st_uid, status.st_gid)
    return ROOT


@contextmanager
def acting_as(user: User | None) -> Iterator[None]:
    """Within the block, give this process exactly the rights of *user* (None: no change).

    The process returns to root afterwards, so that a command can still read files that only root
    may read. Raises InputError if root lacks the capabilities to switch users, or if *user* can't
    read the code.
    """
    if user is None:
        yield
        return
    before = os.geteuid(), os.getegid(), os.getgroups()
    with _explained(user):
        act_as(user.uid, user.gid, user.groups())
    try:
        _require_readable_code(user)
        yield
    finally:
        act_as(*before)


def _require_readable_code(user: User) -> None:
    """Raise InputError unless the effective *user* can import modules, as any call may do."""
    for folder in os.path.dirname(os.__file__), sys.prefix, os.path.dirname(__file__):
        if not os.access(folder, os.R_OK | os.X_OK, effective_ids=True):
            what = f"the node's user {user.name or user.uid} can't read {folder}."
            hint = "Use a dns-node and a Python that every user can read, such as one in /opt."
            raise InputError([Problem("", what, hint)])


def acted_user() -> tuple[int, int, list[int]] | None:
    """Return the user id, group id and groups that root has taken with `acting_as`, or None."""
    if os.getuid() != 0 or os.geteuid() == 0:
        return None
    return os.geteuid(), os.getegid(), os.getgroups()


def give_up_root(uid: int, gid: int, groups: list[int]) -> None:
    """Switch from root to this user and these groups permanently."""
    os.setgroups(groups)
    os.setresgid(gid, gid, gid)
    os.setresuid(uid, uid, uid)


@contextmanager
def _explained(user: User) -> Iterator[None]:
    try:
        yield
    except PermissionError:
        name = user.name or f"uid {user.uid}"
        what = f"root can't switch to the user {name} here (CAP_SETUID and CAP_SETGID are missing)."
        raise InputError([Problem("user", what, f"Start dns-node as {name}.")]) from None


def act_as(uid: int, gid: int, groups: list[int]) -> None:
    """Take the rights of this user and these groups."""
    os.seteuid(0)  # only root can change its groups
    os.setgroups(groups)
    os.setegid(gid)
    os.seteuid(uid)


def become(user: User) -> None:
    """Switch to *user* permanently, keeping only the capabilities for creating sockets. Call
    `confine` later to drop those too.

    Call this before the first bind, because all sockets of a SO_REUSEPORT group must belong to one
    user. Raises InputError if root lacks the capabilities to switch users.
    """
    _drop_bounding_set()
    _libc.prctl(_PR_SET_KEEPCAPS, 1, 0, 0, 0)
    with _explained(user):
        give_up_root(user.uid, user.gid, user.groups())
    # Without root's capabilities (in a container) there is nothing to keep; binding a low port
    # fails later, with its own message.
    for kept in (_FOR_SOCKETS, 1 << CAP_NET_BIND_SERVICE, 0):
        if _set_capabilities(kept):
            return


def confine(*, is_root_too: bool = False) -> None:
    """Give up every capability, and the ability to gain new ones, for this process and its
    children.

    A process that stays root keeps its capabilities unless *is_root_too*: without them it could not
    read other users' files.
    """
    _libc.prctl(_PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
    if os.geteuid() == 0 and not is_root_too:
        return
    _drop_bounding_set()
    _libc.prctl(_PR_CAP_AMBIENT, _PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0)
    is_done = _set_capabilities(0)
    assert is_done, "a process may always give up capabilities"


def _drop_bounding_set() -> None:
    """Empty the bounding set.  Without CAP_SETPCAP that fails, but no_new_privs makes the set
    useless."""
    for capability in range(_CAPABILITIES_MAX):
        _libc.prctl(_PR_CAPBSET_DROP, capability, 0, 0, 0)


class _Header(ctypes.Structure):
    _fields_ = [("version", ctypes.c_uint32), ("pid", ctypes.c_int)]


class _Sets(ctypes.Structure):
    _fields_ = [
        ("effective", ctypes.c_uint32),
        ("permitted", ctypes.c_uint32),
        ("inheritable", ctypes.c_uint32),
    ]


def _set_capabilities(kept: int) -> bool:
    """Keep only the capabilities in the mask *kept*; return False when one of them is missing."""
    header = _Header(_CAPABILITY_VERSION_3, 0)
    sets = (_Sets * 2)(_Sets(kept, kept, 0), _Sets(0, 0, 0))
    return bool(_libc.capset(ctypes.byref(header), sets) == 0)
