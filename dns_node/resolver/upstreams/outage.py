"""Detects that this node can't reach the Internet, so that questions can fail immediately.

Only the reachability of the root servers counts. After any timeout, some root servers are probed in
the background (`root_probe`). If none replies, an outage is declared until one does. Dead or
malicious servers can therefore trigger a probe, but never an outage.
"""

import math
from typing import Final

from dns_node.resolver.upstreams.delegation import Delegation
from dns_node.wire.names import ROOT

EXPLANATION: Final = "no root server can be reached: the network of this node may be down"

LOOK_S: Final = 3.0
"""Timeout for a probe. It is long, so that a congested line does not look like an outage."""
EVERY_S: Final = 2.0
"""Interval between probes during an outage."""
AFTER_REPLY_S: Final = 5.0
"""Minimum interval between a successful probe and the next probe."""
HOLD_S: Final = 2 * (EVERY_S + LOOK_S)
"""An outage ends unless another probe confirms it within this time."""
WANTED_S: Final = 60.0
"""Probing stops after this long without a timeout or a question affected by the outage."""
CUT_S: Final = 5.0
"""During an outage, each zone's servers are still tried once per this interval, because they may be
on the local network."""


class Outage:
    """The outage detector of one worker.

    *shared* holds the expiry time of the current outage (Unix time in ms); all workers of the node
    read and write it. *is_used*: names are resolved iteratively from the root. Otherwise the root
    servers are never probed.
    """

    def __init__(self, *, is_used: bool) -> None:
        self.shared: list[int] | memoryview[int] = [0]
        self.found: bool | None = None
        self._is_used = is_used
        self._is_suspected = self._was_on = self._is_probing = False
        self._wanted_s = -math.inf
        self._next_probe_s = 0.0
        self.decided_s = 0.0
        """The time by which the latest probe has its result."""

    def is_on(self, now_s: float) -> bool:
        """Return whether there is an outage."""
        return self.shared[0] > now_s * 1000

    def forbids(self, delegation: Delegation, now_s: float) -> bool:
        """Return whether to skip the servers of *delegation* because the Internet is
        unreachable."""
        if not self.is_on(now_s):
            return False
        self._wanted_s = now_s
        load = delegation.load
        return delegation.apex == ROOT or (
            load.answered_s < load.failed_s and now_s < load.failed_s + CUT_S
        )

    def note_silence(self, now_s: float) -> None:
        """Record that a query timed out, which makes a probe of the root servers due."""
        self._is_suspected = self._is_used
        self._wanted_s = now_s

    def is_due(self, now_s: float) -> bool:
        """Return whether the root servers should be probed now."""
        if self._is_probing or now_s < self._next_probe_s or now_s > self._wanted_s + WANTED_S:
            return False
        # Another worker has just probed them.
        is_fresh = self.shared[0] > (now_s + HOLD_S - EVERY_S) * 1000
        return (self._is_suspected or self.is_on(now_s)) and not is_fresh

    def begin_probe(self, now_s: float) -> None:
        """Record that a probe has started."""
        self._is_probing, self._is_suspected = True, False
        self.decided_s = now_s + LOOK_S + 0.1

    def end_probe(self, now_s: float, *, has_reply: bool | None) -> None:
        """Record the result of a probe; *has_reply* is None when it was inconclusive."""
        self._is_probing = False
        self._next_probe_s = now_s + (AFTER_REPLY_S if has_reply else EVERY_S)
        if has_reply is None:
            return
        if self.is_on(now_s) == has_reply:
            self.found = not has_reply
        self.shared[0] = 0 if has_reply else int((now_s + HOLD_S) * 1000)

    def clear(self) -> None:
        """End the outage, if there is one."""
        self.shared[0] = 0

    def take_change(self, now_s: float) -> bool | None:
        """Return True if an outage has begun since the last call, False if one has ended, and
        otherwise None."""
        is_on = self.is_on(now_s)
        if is_on == self._was_on:
            return None
        self._was_on = is_on
        return is_on
