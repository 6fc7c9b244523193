"""The refresh state of secondary zones, saved for status output and for use after a restart."""

import logging
from collections.abc import Iterable
from pathlib import Path
from typing import Final

import msgspec

from dns_node.diagnostics.json_checksum import add_checksum, strip_checksum
from dns_node.store.private_files import new_file

FILE: Final = "state.json"

_log = logging.getLogger("dns_node.exchange")


class CopyState(msgspec.Struct, frozen=True, omit_defaults=True):
    """This node's refresh state for the secondary zone *name* (with the final dot).

    *serial* is the serial received from the primary. *good_ms* is when a primary last confirmed
    that the zone is current, and *next_ms* when this node checks next (0 if another node does);
    both are Unix times. *primary* is the server contacted last, and *problem* says why that failed.
    *is_lower* means that the primary's serial is lower, so the zone stays unchanged until
    expiry or `RETRANSFER`.
    """

    name: str
    serial: int | None = None
    good_ms: int = 0
    next_ms: int = 0
    primary: str = ""
    problem: str = ""
    is_lower: bool = False
    is_expired: bool = False


def write_states(directory: Path, states: Iterable[CopyState]) -> None:
    """Atomically replace the state file in *directory* with *states*. Raises OSError if it can't be
    written."""
    path = directory / FILE
    fresh = path.with_suffix(".new")
    with new_file(fresh) as file:
        file.write(add_checksum(msgspec.json.encode(list(states))))
    fresh.replace(path)


def stamp_of(directory: Path) -> int | None:
    """Return the state file's modification time, for change detection; None if there is no file."""
    try:
        return (directory / FILE).stat().st_mtime_ns
    except OSError:
        return None


def read_states(directory: Path) -> list[CopyState]:
    """Return the saved states; [] if the file is missing or damaged."""
    path = directory / FILE
    try:
        return msgspec.json.decode(strip_checksum(path.read_bytes()), type=list[CopyState])
    except FileNotFoundError:
        return []
    except (OSError, ValueError, msgspec.MsgspecError) as error:
        _log.warning("%s can't be read, so the expiry timers start over: %s", path, error)
        return []
