"""The budget of one client question: a limit on all the work that it causes.

Every subtask (aliases, addresses of name servers, keys of the chain of trust) draws on the same
budget, and nothing resets it, whatever servers respond.
"""

import msgspec

from dns_node.resolver.settings import Limits

SLOW_ROUND_TRIPS = 8
"""The number of round trips by which a slow line extends the work on a question."""

_CONFIGURED = {
    "queries_max": "recursion.limits.queries",
    "octets_max": "recursion.limits.received_kib",
    "time_max_s": "recursion.limits.time_ms",
}
"""The configurable limits and their configuration keys. All other limits are fixed."""


class BudgetExceeded(Exception):
    """A limit of the budget was reached; *limit* is the name of its field in `Limits`."""

    def __init__(self, limit: str):
        which = _CONFIGURED.get(limit, f"the fixed limit {limit}")
        super().__init__(f"the question costs more than {which} allows")
        self.limit = limit


class Spent(msgspec.Struct, frozen=True, gc=False):
    """The resources that a question has used so far."""

    queries: int
    octets: int
    restarts: int
    referrals: int
    checks: int
    hashes: int
    address_lookups: int


class Budget:
    """Tracks the work done for one client question against its limits.

    Each method charges some work to the budget. If that would exceed a limit, it charges
    nothing and raises BudgetExceeded. *began_s* is the time of the client's query. By *answer_by_s*
    the client gets its outcome, even if the work goes on until *deadline_s*.
    """

    __slots__ = (
        "address_lookups",
        "answer_by_s",
        "began_s",
        "checks",
        "deadline_s",
        "hashes",
        "limits",
        "octets",
        "queries",
        "referrals",
        "restarts",
    )

    def __init__(self, limits: Limits, now_s: float):
        self.limits = limits
        self.began_s = now_s
        self.deadline_s = self.answer_by_s = now_s + limits.time_max_s
        self.queries = self.octets = self.restarts = self.referrals = 0
        self.checks = self.hashes = self.address_lookups = 0

    @property
    def queries_max(self) -> int:
        """The limit on queries, which grows with each alias. The native core falls back instead."""
        return self.limits.queries_max + self.restarts * self.limits.queries_per_alias

    def allow_for_line(self, delay_s: float) -> None:
        """Let the work go on after `answer_by_s`, because the line adds *delay_s* to each query.
        Otherwise no question might ever get through a chain of trust."""
        extra_s = min(SLOW_ROUND_TRIPS * delay_s, 2 * self.limits.time_max_s)
        self.deadline_s = max(self.deadline_s, self.answer_by_s + extra_s)

    def charge_query(self, now_s: float) -> None:
        """Charge one query to a server, sent at *now_s*."""
        if now_s >= self.deadline_s:
            raise BudgetExceeded("time_max_s")
        if self.queries >= self.queries_max:
            raise BudgetExceeded("queries_max")
        self.queries += 1

    def charge_octets(self, octets: int) -> None:
        """Charge the size of a reply."""
        if self.octets + octets > self.limits.octets_max:
            raise BudgetExceeded("octets_max")
        self.octets += octets

    def charge_restart(self) -> None:
        """Charge one restart of the resolution at the target of an alias."""
        if self.restarts >= self.limits.restarts_max:
            raise BudgetExceeded("restarts_max")
        self.restarts += 1

    def charge_referral(self) -> None:
        """Charge one referral."""
        limits = self.limits
        if self.referrals >= limits.referrals_max + self.restarts * limits.queries_per_alias:
            raise BudgetExceeded("referrals_max")
        self.referrals += 1

    def charge_check(self) -> None:
        """Charge one signature verification (a public-key operation)."""
        if self.checks >= self.limits.checks_max:
            raise BudgetExceeded("checks_max")
        self.checks += 1

    def charge_hashes(self, iterations: int) -> None:
        """Charge the iterations of an NSEC3 hash."""
        if self.hashes + iterations > self.limits.nsec3_hashes_max:
            raise BudgetExceeded("nsec3_hashes_max")
        self.hashes += iterations

    def charge_address_lookup(self) -> None:
        """Charge the address lookup of a name server without glue."""
        if self.address_lookups >= self.limits.queries_max:
            raise BudgetExceeded("address_lookups")
        self.address_lookups += 1

    def add(self, after: Spent, before: Spent) -> None:
        """Charge the work that the native core has done between *before* and *after*. The core has
        checked the limits itself."""
        for name in Spent.__struct_fields__:
            setattr(self, name, getattr(self, name) + getattr(after, name) - getattr(before, name))

    @property
    def spent(self) -> Spent:
        """The resources that the question has used so far."""
        return Spent(
            self.queries,
            self.octets,
            self.restarts,
            self.referrals,
            self.checks,
            self.hashes,
            self.address_lookups,
        )
