"""The file that lists expired secondary zones.  It is nearly always empty; the node's workers poll
it once a second."""

from collections.abc import Iterable
from pathlib import Path
from typing import Final

from dns_node.store.private_files import atomic_write
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName

FILE: Final = "expired-zones"


def write_expired(data_directory: Path, apexes: Iterable[WireName]) -> None:
    """Atomically replace the file that lists the expired secondary zones. Raises OSError."""
    with atomic_write(data_directory / FILE, sync="nothing") as file:
        file.write("".join(f"{name_text(apex)}\n" for apex in apexes).encode())


def forget_expired(data_directory: Path) -> None:
    """Remove the list of expired zones. Called when the node has no secondary zones left."""
    (data_directory / FILE).unlink(missing_ok=True)


class ExpiredZones:
    """Reads the file that lists the expired secondary zones, and caches it until it changes."""

    def __init__(self, data_directory: Path):
        self._path = data_directory / FILE
        self._stamp: tuple[int, int] | None = None
        self._apexes: frozenset[WireName] = frozenset()

    def read(self) -> frozenset[WireName]:
        """Return the apexes of the expired zones; empty if the file is missing or unreadable."""
        try:
            status = self._path.stat()
            stamp = status.st_mtime_ns, status.st_ino
            if stamp != self._stamp:
                self._apexes, self._stamp = _parse(self._path.read_text()), stamp
        except OSError, ValueError:
            self._apexes, self._stamp = frozenset(), None
        return self._apexes


def _parse(text: str) -> frozenset[WireName]:
    return frozenset(map(parse_name, text.splitlines()))
