"""Writing files on the reactor's thread, where a slow flush would stop the Raft heartbeats.

Other processes see the new contents at once, and one background thread flushes them. A power
failure in between may damage the file, so use this only for files that the node can make again.
"""

import logging
import os
import threading
from pathlib import Path

from dns_node.store.private_files import (
    atomic_write,
    make_directory,
    open_private,
    sync_directory,
)
from dns_node.system.world import World

_log = logging.getLogger("dns_node.storage")


class _Flusher:
    """Flushes files in a thread that runs only while there is work."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._pending: list[Path] = []
        self._is_running = False

    def add(self, path: Path, world: World) -> None:
        """Flush *path* and its directory soon."""
        with self._lock:
            if path not in self._pending:
                self._pending.append(path)
            if not self._is_running:
                world.start_thread("flush", self._run)
                self._is_running = True

    def _take(self) -> list[Path]:
        with self._lock:
            paths, self._pending = self._pending, []
            self._is_running = bool(paths)
        return paths

    def _run(self) -> None:
        while paths := self._take():
            for path in paths:
                _flush(path)


_flusher = _Flusher()


def replace(path: Path, octets: bytes, world: World) -> None:
    """Atomically replace the file *path* with *octets*. Raises OSError."""
    make_directory(path.parent)
    with atomic_write(path, sync="nothing") as file:
        file.write(octets)
    _flusher.add(path, world)


def append(path: Path, octets: bytes, world: World) -> None:
    """Append *octets* to the file *path*, creating it if necessary. Raises OSError."""
    with open(path, "ab", opener=open_private) as file:
        file.write(octets)
    _flusher.add(path, world)


def ensure_contents(path: Path, octets: bytes, world: World) -> bool:
    """Like `replace`, unless the file already contains *octets*. Return whether it was written."""
    try:
        is_current = path.read_bytes() == octets
    except OSError:
        is_current = False
    if not is_current:
        replace(path, octets, world)
    return not is_current


def _flush(path: Path) -> None:
    try:
        with open(path, "rb") as file:
            os.fsync(file.fileno())
        sync_directory(path.parent)
    except FileNotFoundError:
        pass  # Its owner has removed it since.
    except OSError as error:
        _log.warning("%s can't be flushed to the disk: %s", path, error.strerror)
