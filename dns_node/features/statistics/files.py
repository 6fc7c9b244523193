"""The two compressed JSON files in the data directory that hold the node's traffic history.

Each file is replaced atomically, so a torn write or a full disk leaves the previous version. The
top lists have a separate file, so that they can be deleted even when nothing can be written.
"""

import logging
import threading
import zlib
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final

import msgspec

from dns_node.features.statistics.history import Counted, Ranked
from dns_node.store.damaged_files import set_aside
from dns_node.store.private_files import save_file

COUNTERS_FILE: Final = "statistics"
TOP_FILE: Final = "top-lists"
_OCTETS_MAX: Final = 16 << 20

_log = logging.getLogger("dns_node.statistics")


def compose_files(counted: Counted, ranked: Ranked | None) -> dict[str, bytes]:
    """Serialize the counters (*counted*) and the top lists (*ranked*) for `TrafficFiles.write`, and
    return the contents by file name. If *ranked* is None, the file of the top lists is omitted."""
    found = {COUNTERS_FILE: msgspec.json.encode(counted)}
    return found if ranked is None else found | {TOP_FILE: msgspec.json.encode(ranked)}


class TrafficFiles:
    """Reads and writes the statistics files in *directory*. Writing is thread-safe."""

    def __init__(self, directory: Path):
        self._directory = directory
        self._lock = threading.Lock()

    def read(self) -> tuple[Counted, Ranked]:
        """Return the stored counters and top lists; a missing or damaged file counts as empty."""
        return self._read(COUNTERS_FILE, Counted), self._read(TOP_FILE, Ranked)

    def _read[Kept: (Counted, Ranked)](self, name: str, kind: type[Kept]) -> Kept:
        path, unpacking = self._directory / name, zlib.decompressobj()
        try:
            octets = unpacking.decompress(path.read_bytes(), _OCTETS_MAX)
            if not unpacking.eof:
                raise ValueError("it is incomplete")
            return msgspec.json.decode(octets, type=kind)
        except FileNotFoundError:
            pass
        except (OSError, ValueError, zlib.error, msgspec.MsgspecError) as error:
            _log.warning("%s can't be read, so these statistics start over: %s", path, error)
            if name == COUNTERS_FILE:  # The top lists are personal data, which must expire.
                with suppress(OSError):
                    set_aside(self._directory, path)
                    path.unlink()
        return kind()

    def write(self, contents: Mapping[str, bytes], *, is_forgetting: bool = False) -> None:
        """Replace the files; if *is_forgetting*, delete the top lists first.  Raises InputError or
        OSError."""
        with self._lock:
            try:
                if is_forgetting:
                    (self._directory / TOP_FILE).unlink(missing_ok=True)
                for name, octets in contents.items():
                    save_file(self._directory / name, zlib.compress(octets))
            finally:
                for name in (COUNTERS_FILE, TOP_FILE):
                    with suppress(OSError):
                        (self._directory / f"{name}.new").unlink()
