"""The refresh state of secondary zones, saved for status output and for use after a restart."""

import logging
from pathlib import Path
from typing import Annotated, Final

import msgspec

from dns_node.diagnostics.json_checksum import add_checksum, strip_checksum

FILE: Final = "state.json"
"""The file in which releases up to 1.3 saved all states."""
STALE_MAX: Final = 1000
BUCKETS: Final = 4096
"""The leader reports at most `STALE_MAX` stale zones at once. For that, the zones are divided into
buckets, and each report covers a range of buckets."""
UNKNOWN_AGE_S: Final = 2.0**32
"""Reported for a zone that a node lacks, or whose age it can only assume. It exceeds any EXPIRE."""

_log = logging.getLogger("dns_node.exchange")


class CopyState(msgspec.Struct, frozen=True, omit_defaults=True):
    """This node's refresh state for the secondary zone *name* (with the final dot).

    *serial* is the serial received from the primary. *good_ms* is when a primary last confirmed
    that the zone is current, and *next_ms* when this node checks next (0 if another node does);
    both are Unix times. *primary* is the server contacted last, and *problem* says why that failed.
    *is_lower* means that the primary's serial is lower, so the zone stays unchanged until
    expiry or `RETRANSFER`. *is_assumed* means that *good_ms* is only when this node first saw the
    zone. *catalog* is the catalog that lists the zone, if any.
    """

    name: str
    serial: int | None = None
    good_ms: int = 0
    next_ms: int = 0
    primary: str = ""
    problem: str = ""
    is_lower: bool = False
    is_expired: bool = False
    is_assumed: bool = False
    catalog: str = ""


class StalePage(msgspec.Struct, frozen=True):
    """The zones in the buckets from *start* to before *end* that a node can't confirm, with the
    seconds since each was last known to be current. *problems* has the names of those whose checks
    have failed, by cause."""

    ages_s: dict[str, Annotated[float, msgspec.Meta(ge=0)]]
    start: Annotated[int, msgspec.Meta(ge=0, le=BUCKETS)] = 0
    end: Annotated[int, msgspec.Meta(ge=0, le=BUCKETS)] = BUCKETS
    problems: dict[str, list[str]] = {}


def compose_state(state: CopyState) -> bytes:
    """Return *state* as it is saved."""
    return add_checksum(msgspec.json.encode(state))


def parse_state(octets: bytes) -> CopyState | None:
    """Undo `compose_state`; return None if *octets* are damaged."""
    try:
        return msgspec.json.decode(strip_checksum(octets), type=CopyState)
    except ValueError, msgspec.MsgspecError:
        return None


def read_states(directory: Path) -> list[CopyState]:
    """Return the states in `FILE`; [] if the file is missing or damaged."""
    path = directory / FILE
    try:
        return msgspec.json.decode(strip_checksum(path.read_bytes()), type=list[CopyState])
    except FileNotFoundError:
        return []
    except (OSError, ValueError, msgspec.MsgspecError) as error:
        _log.warning("%s can't be read, so the expiry timers start over: %s", path, error)
        return []
