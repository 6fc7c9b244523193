"""Saves the zone versions of an unreachable backend in a file on the node.

With this file, STATUS can report how far behind the backend is, even after the node restarts.
"""

from collections.abc import Mapping
from pathlib import Path

import msgspec

from dns_node.store.private_files import write_file

_decode = msgspec.json.Decoder(tuple[str, dict[str, str]]).decode


class LastKnown:
    """The last known zone versions of *backend*, stored in the file *path*. A file written for a
    different backend is ignored."""

    def __init__(self, path: Path, backend: str):
        self._path, self._backend = path, backend
        self._is_kept = False

    def keep(self, held: Mapping[str, str]) -> None:
        """Save the backend's zone versions *held*; later calls do nothing until `clear`. Write
        errors are ignored, since they only affect a number in STATUS."""
        if not self._is_kept:
            self._is_kept = True
            try:
                write_file(self._path, msgspec.json.encode((self._backend, held)))
            except OSError:
                self.clear()

    def read(self) -> dict[str, str] | None:
        """Return the saved zone versions, or None if there are none."""
        try:
            backend, held = _decode(self._path.read_bytes())
        except OSError, ValueError, msgspec.MsgspecError:
            return None
        return held if backend == self._backend else None

    def clear(self) -> None:
        """Delete the file; called when the backend is reachable again."""
        self._is_kept = False
        self._path.unlink(missing_ok=True)
