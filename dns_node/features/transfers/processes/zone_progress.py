"""The refresh state of one secondary zone."""

from collections.abc import Container
from dataclasses import dataclass
from typing import Final

from msgspec import Struct

from dns_node.features.transfers.processes.refresh_queues import Primaries
from dns_node.transfers.client import Primary
from dns_node.transfers.refresh import WAIT_S_MIN
from dns_node.wire.rrset import WireName
from dns_node.wire.soa import SoaTimers
from dns_node.wire.tsig import TsigKey

FOLLOWER_TIMEOUT: Final = 3
"""Number of refresh intervals without a successful check after which non-leaders check the zone
too."""
FAILURES_MIN: Final = 3
"""Number of consecutive failures that raises an alarm."""
NEVER_S: Final = float("inf")


@dataclass(frozen=True, slots=True)
class CheckResult:
    """The result of a refresh check; *problem* is '' on success."""

    primary: str
    problem: str = ""
    age_s: int = 0
    """The part of the EXPIRE time that has already passed at the primary (RFC 7314)."""
    is_lower: bool = False
    """Whether all primaries have a lower serial."""
    is_behind: bool = False
    """Whether *primary* confirmed the zone, but another's later version failed to transfer."""


class ZoneProgress(Struct, eq=False, gc=False):
    """The refresh state of one secondary zone: its primaries and the result of the last check.

    *good_s* is the time of the last successful check and *next_s* that of the next check, on the
    clock of the *now_s* arguments.  *serial* and *timers* are those of the stored zone, None if it
    has not been transferred yet.
    """

    apex: WireName
    primaries: Primaries
    good_s: float
    saved_ms: int = 0
    """The saved Unix time from which *good_s* was computed at the start."""
    key: TsigKey | None = None
    catalog: WireName | None = None
    is_assumed: bool = False
    """Whether *good_s* is only the time at which this node first saw the zone."""
    is_taken: bool = False
    """Whether a zone with another owner has the name."""
    is_provisional: bool = False
    """See `Secondary`. Such a zone has no *serial* yet."""
    reported: str = ""
    """Why the check fails, according to the leader or to the saved state."""
    next_s: float = NEVER_S
    review_s: float = NEVER_S
    """The next time at which anything about the zone changes by itself."""
    failures: int = 0
    serial: int | None = None
    timers: SoaTimers | None = None
    result: CheckResult | None = None
    is_busy: bool = False
    is_notified: bool = False
    """Whether a NOTIFY has arrived since the last check began."""
    is_checked: bool = False
    """Whether the zone was checked, or found not to be due, since this process started or the
    node's leadership last changed."""
    notified_by: str = ""
    """The address of the primary that sent a NOTIFY, which is queried first."""

    @property
    def expires_s(self) -> float:
        """The time at which the zone expires and is no longer served."""
        return NEVER_S if self.timers is None else self.good_s + self.timers.expire_s

    @property
    def overdue_s(self) -> float:
        """The time at which the zone has expired, or has missed several refreshes."""
        refresh_s = NEVER_S if self.timers is None else max(WAIT_S_MIN, self.timers.refresh_s)
        return min(self.expires_s, self.good_s + FOLLOWER_TIMEOUT * refresh_s)

    @property
    def alarm_s(self) -> float:
        """The time from which the zone needs an operator's attention."""
        is_failing, result = self.failures >= FAILURES_MIN, self.result
        if result and (result.is_lower or (is_failing and result.is_behind)):
            return -NEVER_S
        if self.timers is None:
            return self.good_s if is_failing else NEVER_S
        # Another node may have reached the primaries.
        retry_s = self.timers.retry_s if is_failing else NEVER_S
        return self.good_s + min(retry_s, self.timers.expire_s / 2)

    @property
    def is_new(self) -> bool:
        """Whether the store lacks the zone, and nothing calls for a check of its own."""
        return self.serial is None and not (self.failures or self.is_taken or self.is_provisional)

    @property
    def problem(self) -> str:
        """Why the last check failed; '' if it succeeded."""
        return (self.result.problem if self.result else "") or self.reported

    def in_order(self, silent: Container[Primary] = ()) -> list[Primary]:
        """Return the primaries in the order to query them: the sender of a NOTIFY first, and the
        *silent* ones last."""
        return sorted(self.primaries, key=lambda one: (one in silent, one.host != self.notified_by))
