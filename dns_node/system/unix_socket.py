"""UNIX sockets in the data directory, with safe permissions and support for paths that are too long
for a socket address."""

import os
import socket
from collections.abc import Iterator
from contextlib import contextmanager, suppress

NAME = "control.sock"
"""The file name of the control socket."""
PATH_OCTETS_MAX = 107
"""sockaddr_un holds 108 octets with the final zero."""


@contextmanager
def path_to_connect(data_dir: str, name: str = NAME) -> Iterator[str]:
    """Yield a path for connecting to the socket *name* in *data_dir*, without following a symbolic
    link at *name*. The path is valid only inside the block. Raises OSError."""
    path = os.path.join(data_dir, name)
    descriptor = os.open(path, os.O_PATH | os.O_NOFOLLOW | os.O_CLOEXEC)
    try:
        yield f"/proc/self/fd/{descriptor}"
    finally:
        os.close(descriptor)


@contextmanager
def path_to_bind(data_dir: str, name: str = NAME) -> Iterator[str]:
    """Yield a path for binding the socket *name* in *data_dir* that fits into a socket address.

    If the real path is too long, the yielded path goes through a descriptor of the directory, and
    is valid only inside the block. Raises OSError.
    """
    path = os.path.join(data_dir, name)
    if len(os.fsencode(path)) <= PATH_OCTETS_MAX:
        yield path
        return
    directory = os.open(data_dir, os.O_PATH | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        # With the process id in place of "self", `running_nodes` can follow the path too.
        yield f"{os.path.realpath('/proc/self')}/fd/{directory}/{name}"
    finally:
        os.close(directory)


def bind_privately(data_dir: str, name: str, kind: socket.SocketKind) -> socket.socket:
    """Return a new socket bound to *name* in *data_dir* that only this user can connect to.
    Replaces a leftover socket file. Raises OSError."""
    bound = socket.socket(socket.AF_UNIX, kind)
    before = os.umask(0o177)
    try:
        with path_to_bind(data_dir, name) as path:
            with suppress(FileNotFoundError):
                os.unlink(path)
            bound.bind(path)
    finally:
        os.umask(before)
    return bound
