"""Refresh timing for secondary zones, and comparison of their serials with the primary's."""

from enum import Enum
from typing import Final

from dns_node.diagnostics.backoff import backoff_s
from dns_node.wire.soa import SoaTimers, is_later

WAIT_S_MIN: Final = 1.0
WAIT_S_MAX: Final = 86_400.0
FIRST_RETRY_S: Final = 2.0
NEW_RETRY_S_MAX: Final = 600.0
MISSING_S: Final = 5.0
"""Wait for a zone that is missing although no check has failed: it was deleted and added again. A
zone that was only deleted leaves the schedule sooner."""
JITTER: Final = 0.1
"""Maximum fraction by which a wait is randomly shortened, so that the checks of zones that were
added together drift apart."""


class Version(Enum):
    """Whether the primary's serial is the same as, later than or lower than the local one."""

    SAME = "same"
    LATER = "later"
    LOWER = "lower"


def compare_serials(there: int, here: int | None) -> Version:
    """Compare the primary's serial *there* with the local serial *here* (None if not yet
    transferred)."""
    if here is None or is_later(there, here):
        return Version.LATER
    return Version.SAME if there == here else Version.LOWER


def wait_s(timers: SoaTimers | None, failures: int, rng: float) -> float:
    """Return the seconds until the next refresh check, after *failures* consecutive failures.

    *timers* come from the secondary zone's SOA (RFC 1035 section 3.3.13), or are None before the
    first transfer.  *rng* is a random number between 0 and 1.
    """
    if not failures:
        wait = float(MISSING_S if timers is None else timers.refresh_s)
    elif timers is None:
        wait = backoff_s(failures - 1, FIRST_RETRY_S, NEW_RETRY_S_MAX)
    else:
        wait = float(min(timers.retry_s, timers.refresh_s))
    return max(WAIT_S_MIN, min(wait, WAIT_S_MAX)) * (1 - JITTER * rng)
