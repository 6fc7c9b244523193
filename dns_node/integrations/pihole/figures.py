"""The cluster's statistics of the last 24 hours, in the forms of Pi-hole."""

from collections import Counter
from collections.abc import Iterable
from functools import partial
from itertools import pairwise
from typing import Annotated, Any, Final
from urllib.parse import urlsplit

from msgspec import Meta, Struct, field
from msgspec.structs import replace

from dns_node.features.statistics.actions import StatisticsActions, TrafficQuery
from dns_node.features.statistics.history import ENTRIES, SpanName
from dns_node.features.statistics.summary import Counts, History, TopEntry, TopLists
from dns_node.integrations.pihole.blocking import count_listed_names
from dns_node.service.actions.endpoint import Call, Endpoint

SLOT_S: Final = 600
SLOTS: Final = 145
"""The slots of 24 hours and the current one. Glance draws no graph from any other number."""


class TopQuery(Struct):
    """Asks for the *count* most frequent entries; *blocked* selects blocked or other names."""

    blocked: bool = False
    count: Annotated[int, Meta(ge=0)] = 10


class Period(Struct):
    """The Unix times at which a period begins and ends."""

    from_s: float = field(name="from")
    until_s: float = field(name="until")


class Figures:
    """The endpoints that read *statistics*."""

    def __init__(self, statistics: StatisticsActions):
        self._statistics = statistics

    def endpoints(self) -> list[Endpoint]:
        """Return the endpoints."""
        get = partial(Endpoint, "GET", reply=None, query=dict, is_survey=True, may_lag=True)
        return [
            get("/api/stats/summary", self._summary),
            get("/api/stats/database/summary", self._period_summary, query=Period),
            get("/api/stats/top_domains", self._top_domains, query=TopQuery),
            get("/api/stats/top_clients", self._top_clients, query=TopQuery),
            get("/api/stats/upstreams", self._upstreams),
            get("/api/history", self._history),
        ]

    async def _read(self, call: Call[Any], span: SpanName = "24h") -> tuple[History, TopLists]:
        """Return the history and its top lists. These are empty if the account may not see them,
        because Home Assistant shows nothing at all if one of its requests fails."""
        asked = replace(call, query=TrafficQuery(span))
        history = (await self._statistics.show_traffic(asked, shown=ENTRIES)).history
        return history, history.top or TopLists([], [], [], [])

    async def _summary(self, call: Call) -> dict[str, Any]:
        history, top = await self._read(call)
        counts, forwarded = history.sum, _forwarded(history.sum)
        return {
            "queries": {
                "total": counts.queries,
                "blocked": counts.blocked,
                "percent_blocked": _percent(counts.blocked, counts.queries),
                "forwarded": forwarded,
                "cached": _answered(counts) - forwarded,
                "unique_domains": 0,  # Not counted, but Home Assistant needs a number.
            },
            "clients": {"active": len(top.clients), "total": len(top.clients)},
            "gravity": {"domains_being_blocked": await count_listed_names(call)},
        }

    async def _period_summary(self, call: Call[Period]) -> dict[str, Any]:
        period = call.query
        # Dashy asks for "since this time yesterday", which is 25 hours ago once a year.
        is_day = period.from_s > call.api.store.now_ms() / 1000 - 26 * 3600
        history, top = await self._read(call, "24h" if is_day else "30d")
        steps = [
            point.counts
            for point in history.points
            if point.counts and period.from_s - history.step_s < point.at_s < period.until_s
        ]
        queries, blocked = sum(each.queries for each in steps), sum(each.blocked for each in steps)
        return {
            "sum_queries": queries,
            "sum_blocked": blocked,
            "percent_blocked": _percent(blocked, queries),
            "total_clients": len(top.clients),
        }

    async def _top_domains(self, call: Call[TopQuery]) -> dict[str, Any]:
        history, top = await self._read(call)
        blocked = _by_name(top.blocked)
        names = blocked if call.query.blocked else _by_name(top.names) - blocked
        found = names.most_common(call.query.count)
        return {"domains": [{"domain": name, "count": n} for name, n in found], **_totals(history)}

    async def _top_clients(self, call: Call[TopQuery]) -> dict[str, Any]:
        history, top = await self._read(call)
        # Blocked queries are not counted by client.
        found = [] if call.query.blocked else top.clients[: call.query.count]
        clients = [{"ip": one.key, "name": one.device or "", "count": one.queries} for one in found]
        return {"clients": clients, **_totals(history)}

    async def _upstreams(self, call: Call) -> dict[str, Any]:
        history, top = await self._read(call)
        upstreams = []
        for each in sorted(top.upstreams, key=lambda each: -each.queries):
            place = urlsplit(each.server if "://" in each.server else f"//{each.server}")
            upstreams.append({
                "ip": place.hostname, "name": place.hostname, "port": place.port or -1,
                "count": each.queries, "statistics": {"response": (each.rtt_ms or 0) / 1000},
            })  # fmt: skip
        forwarded = _forwarded(history.sum)
        return {"upstreams": upstreams, "forwarded_queries": forwarded, **_totals(history)}

    async def _history(self, call: Call) -> dict[str, Any]:
        history, _ = await self._read(call)
        return {"history": divide_into_slots(history, call.api.store.now_ms() // 1000)}


def divide_into_slots(history: History, now_s: int) -> list[dict[str, int]]:
    """Return Pi-hole's `SLOTS` up to *now_s*, each with the time of its middle. The queries of each
    step of *history* are spread evenly over its time, and their sum stays the same."""
    first_s = (now_s // SLOT_S - SLOTS + 1) * SLOT_S
    totals, blocks = Counter[int](), Counter[int]()
    for point in history.points:
        if point.counts is None:
            continue
        length_s = max(1, min(history.step_s, now_s - point.at_s))
        starts = range(point.at_s // SLOT_S * SLOT_S, point.at_s + length_s, SLOT_S)
        shares = [0, *((at_s - point.at_s) / length_s for at_s in starts[1:]), 1]
        blocked, others = point.counts.blocked, point.counts.queries - point.counts.blocked
        for at_s, (before, after) in zip(starts, pairwise(shares), strict=True):
            share = round(blocked * after) - round(blocked * before)
            blocks[at_s] += share
            totals[at_s] += share + max(0, round(others * after) - round(others * before))
    return [
        {"timestamp": at_s + SLOT_S // 2, "total": totals[at_s], "blocked": blocks[at_s]}
        for at_s in range(first_s, now_s + 1, SLOT_S)
    ]


def _answered(counts: Counts) -> int:
    """Return the number of queries that were neither blocked, refused nor dropped."""
    return counts.results.noerror + counts.results.nxdomain + counts.results.servfail


def _forwarded(counts: Counts) -> int:
    """Estimate the queries that needed another server. A blocked query may miss the caches too."""
    missed = counts.rrset_cache_misses - min(counts.policy_decisions, counts.blocked)
    return max(0, min(missed, _answered(counts)))


def _percent(part: int, whole: int) -> float:
    return 100 * part / whole if whole else 0.0


def _by_name(entries: Iterable[TopEntry]) -> Counter[str]:
    return Counter({each.key.removesuffix(".") or ".": each.queries for each in entries})


def _totals(history: History) -> dict[str, int]:
    return {"total_queries": history.sum.queries, "blocked_queries": history.sum.blocked}
