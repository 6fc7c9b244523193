"""Detects servers that can't handle mixed case, cookies or EDNS, and remembers how to query them.

A well-behaved server reports the problem with FORMERR or a similar rcode (`ask_server`). The
servers of VPNs and appliances often don't: they deny a name in mixed case, refuse the query, or
drop it. After such a result, a `Trial` is run for a server that has not yet shown that it
understands our queries.

Replies to queries with fewer features are easier to forge. A trial therefore accepts a downgrade
only after the downgraded query has succeeded twice and the normal query has failed before and
between them. An attacker would have to win two races in a row, each with a new ID and port. The
downgrade is then checked regularly (`downgrades`), and expires after a while.
"""

from collections.abc import Sequence
from enum import IntEnum
from typing import Final

from dns_node.resolver.upstreams.response_kinds import UnusableResponse
from dns_node.wire.codes import NOERROR, NXDOMAIN
from dns_node.wire.messages import Message
from dns_node.wire.names import ROOT
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import NS, SOA

CASE: Final = 1
COOKIE: Final = 2
EDNS: Final = 4
"""Bit flags for the optional features of a query: mixed case (0x20), DNS cookies and EDNS."""

_VARIANTS: Final = (COOKIE, CASE, CASE | COOKIE, COOKIE | EDNS, CASE | COOKIE | EDNS)
"""The downgraded query variants, best first. EDNS is given up last because DNSSEC needs it."""
TRIAL_QUERIES_MAX: Final = 3 + len(_VARIANTS)

REMEMBERED_S: Final = 900.0
AFTER_SILENCE_S: Final = 3600.0
"""Lifetime of a downgrade for a server that drops normal queries. It is long because detecting such
a server takes seconds."""
SILENT_TRIAL_TIMEOUTS: Final = 2
SILENT_TRIAL_EVERY_S: Final = 5.0

FAILED_TRIALS_MAX: Final = 8
"""Number of trials without improvement after which a public server is believed. Otherwise a server
that mostly denies names, such as that of a block list, would get each query twice."""

_TICK_S: Final = 0.001
"""The least time between two changes of a downgrade. Workers keep the later one."""

Result = Message | UnusableResponse | None
"""The result of one query; None if there was no reply."""


class Rank(IntEnum):
    """The usefulness of a query result, from least to most informative."""

    FAILURE = 0
    NO_NAME = 1
    NO_DATA = 2
    RECORDS = 3


def rank_of(result: Result) -> Rank:
    """Rate how informative a server's response *result* is; a referral counts as records, unless
    it leads to the root."""
    if not isinstance(result, Message) or result.rcode not in (NOERROR, NXDOMAIN):
        return Rank.FAILURE
    if result.answer:
        return Rank.RECORDS
    if result.rcode == NXDOMAIN:
        return Rank.NO_NAME
    cuts = {record.owner for record in result.authority if record.rrtype == NS}
    if not cuts or SOA in [record.rrtype for record in result.authority]:
        return Rank.NO_DATA
    return Rank.FAILURE if cuts == {ROOT} else Rank.RECORDS


def describe_omitted(without: int) -> str:
    """Describe which features a query omits (the bitmask *without*), e.g. "without EDNS"."""
    parts = ["in lower case"] if without & CASE else []
    if without & (COOKIE | EDNS):
        parts.append("without EDNS" if without & EDNS else "without a cookie")
    return " and ".join(parts) or "as usual"


class Capabilities:
    """The query features that one server is known to support.

    A *scope* is the suffix for which the server acts as a forwarder, or b"" if it acts as an
    authoritative server. Scopes are tracked separately because a forwarder may relay each suffix to
    a different server. *is_heard*: the server has replied to a normal query. *has_edns*: it has
    replied with EDNS.
    """

    __slots__ = (
        "_failed_trials", "_next_trial_s", "_settled_until_s", "_was_silent", "_without",
        "has_edns", "is_heard", "until_s", "_changed_s",
    )  # fmt: skip

    def __init__(self) -> None:
        self._changed_s = -_TICK_S
        self.clear()

    def clear(self) -> None:
        """Forget everything."""
        self._changed_s += _TICK_S
        self._without = self._failed_trials = 0
        self.until_s = self._next_trial_s = 0.0
        self._was_silent = self.is_heard = self.has_edns = False
        self._settled_until_s: dict[WireName, float] | None = None

    def without(self, now_s: float) -> int:
        """Return the bitmask of features to omit from queries to this server."""
        return self._without if now_s < self.until_s else 0

    def remember(self, without: int, now_s: float, *, was_silent: bool = False) -> None:
        """Omit the features *without* from queries for a while. *was_silent*: the server drops
        queries that use them."""
        self._was_silent = was_silent or self._was_silent and now_s < self.until_s
        self._without = self.without(now_s) | without
        self.until_s = now_s + (AFTER_SILENCE_S if self._was_silent else REMEMBERED_S)
        self._changed_s = max(now_s, self._changed_s + _TICK_S)

    def end_downgrade(self) -> None:
        """Use all features again."""
        self.until_s, self._was_silent = 0.0, False
        self._settled_until_s = None  # The answers to simpler queries no longer count.
        self._changed_s += _TICK_S

    def settle(self, scope: WireName, now_s: float) -> None:
        """Record that the server has answered a normal query for the suffix *scope* with records.
        It evidently understands our queries, so later errors need no retry with fewer features."""
        if self._settled_until_s is None:
            self._settled_until_s = {}
        until_s = self.until_s if self.without(now_s) else now_s + REMEMBERED_S
        self._settled_until_s[scope] = until_s

    def export(self) -> tuple[float, ...]:
        """Return the part that other workers get. It leaves out the scopes of routes."""
        settled = self._settled_until_s or {}
        settled_s = settled.get(b"", 0.0), settled.get(ROOT, 0.0)
        downgrade = self._changed_s, self._without, self.until_s, self._was_silent
        return *downgrade, self.is_heard, *settled_s

    def merge(self, exported: Sequence[float]) -> None:
        """Add the `export` of another worker."""
        changed_s, without, until_s, was_silent, is_heard, *settled_s = exported
        if changed_s > self._changed_s:
            self._changed_s = changed_s
            self._without = int(without)
            self.until_s = until_s
            self._was_silent = bool(was_silent)
        self.is_heard |= bool(is_heard) and not was_silent
        settled = {b"": settled_s[0], ROOT: settled_s[1]}
        self._settled_until_s = (self._settled_until_s or {}) | settled

    def note_failed_trial(self, scope: WireName, now_s: float) -> None:
        """Record that a query with fewer features has got no better response."""
        self._failed_trials = (self._failed_trials + 1) % FAILED_TRIALS_MAX
        if not self._failed_trials:
            self.settle(scope, now_s)

    def is_settled(self, scope: WireName, now_s: float) -> bool:
        """Return whether the server has recently answered a normal query for the suffix *scope*
        with records, which shows that it needs no downgrade."""
        return self._settled_until_s is not None and self._settled_until_s.get(scope, 0.0) > now_s

    def begins_silent_trial(self, timeouts: int, now_s: float) -> bool:
        """Return whether to test now if the server drops normal queries but answers those without
        mixed case, cookies or EDNS.

        The test is due if the server has never replied and has had at least two consecutive
        *timeouts*. It is also due when the downgrade for a server that used to drop queries has
        expired.
        """
        if self._was_silent and now_s >= self.until_s:
            self._was_silent = self.is_heard = False
        elif self.is_heard or timeouts < SILENT_TRIAL_TIMEOUTS or now_s < self._next_trial_s:
            return False
        self._next_trial_s = now_s + SILENT_TRIAL_EVERY_S
        return True


class Trial:
    """Tests whether a server answers better without mixed case, cookies or EDNS.

    Query variants are bitmasks of omitted features. *baseline* is the normal variant, and *first*
    the result that it got.

    The trial first omits all the features in *suspects*. If that improves the result, it repeats
    the normal query and then tries the downgraded variants in order until one is equally good.
    *variant* is the variant to send next.
    """

    __slots__ = ("_best", "_may_repeat", "_variants", "baseline", "first", "variant")

    def __init__(self, baseline: int, suspects: int, first: Result):
        self.baseline, self.first = baseline, first
        self.variant = baseline | suspects
        downgraded = dict.fromkeys(baseline | variant & suspects for variant in _VARIANTS)
        self._variants = [baseline, *(variant for variant in downgraded if variant != baseline)]
        self._best: Rank | None = None
        self._may_repeat = first is not None

    @property
    def has_improved(self) -> bool:
        """Whether omitting all suspect features has improved the server's response."""
        return self._best is not None

    def take(self, result: Result, *, is_hurried: bool) -> bool | None:
        """Process the *result* of the trial's latest query, and choose the next variant to send.

        Return True to use this result, False to use `first`, or None if the next variant must be
        tried. *is_hurried*: there is time for only one more variant, so the normal query is
        followed directly by the most downgraded one.
        """
        if result is None and self._may_repeat:
            self._may_repeat = False  # The server has replied before, so a datagram was lost.
            return None
        rank = rank_of(result)
        if self._best is None:
            if rank <= rank_of(self.first):
                return False
            self._best = rank
        elif rank >= self._best:
            return True
        if not self._variants:
            return False
        if is_hurried and self.baseline not in self._variants:
            del self._variants[:-1]
        self.variant = self._variants.pop(0)
        return None
