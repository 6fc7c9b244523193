"""The counters and top lists of one node for the last 30 days.

They are kept for four spans (the last hour, day, week and 30 days), each divided into time steps;
longer spans use longer steps. Steps are evicted by count, never by age, so a temporarily wrong
clock displaces only as many steps as it fills.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from typing import Annotated, Final, Literal, NamedTuple

from msgspec import Meta, Struct
from msgspec.structs import replace

from dns_node.diagnostics.metrics import LATENCIES
from dns_node.features.statistics.recent_blocks import BLOCKS_MAX, Block
from dns_node.query_log.ignored_queries import ClientSet, Ignored
from dns_node.query_log.privacy import LogPrivacy

SpanName = Literal["1h", "24h", "7d", "30d"]


class Span(NamedTuple):
    """A period of history that is *length_s* long. Its counters are kept in time steps of *step_s*,
    and its top lists in steps of *top_step_s*."""

    length_s: int
    step_s: int
    top_step_s: int


SPANS: Final[dict[SpanName, Span]] = {
    "1h": Span(3600, 60, 300),
    "24h": Span(86_400, 900, 3600),
    "7d": Span(7 * 86_400, 3600, 6 * 3600),
    "30d": Span(30 * 86_400, 6 * 3600, 86_400),
}

KEPT: Final = (
    "queries_udp", "queries_tcp", "noerror", "nxdomain", "servfail", "refused", "formerr", "notimp",
    "badcookie", "other_rcodes", "message_cache_hits", "message_cache_misses", "recursion_blocked",
    "rrset_cache_hits", "shared_cache_hits", "shared_cache_misses", "shared_cache_late",
    "blocked_noerror", "blocked_refused", "blocked_other", "recursion_policy", *LATENCIES,
)  # fmt: skip
"""The counters that are recorded in the history."""

GROWING_ENTRIES: Final = 300
"""Maximum number of entries in a top list while its step is in progress."""
ENTRIES: Final = 40
"""Maximum number of entries in the top list of a finished step, and in a report."""
KEY_SIZE_MAX: Final = 255
"""Maximum length of a top list key. Names that exceed it because of escapes are omitted."""

ZONES_MAX: Final = 2000
"""Maximum number of zones whose queries are kept for one hour, and reported."""
_ZONE_SPAN: Final = SPANS["24h"]

_Number = Annotated[int, Meta(ge=0, le=2**53)]
_Numbers = Annotated[
    dict[Annotated[str, Meta(max_length=KEY_SIZE_MAX)], _Number], Meta(max_length=GROWING_ENTRIES)
]
_ZoneNumbers = Annotated[
    dict[Annotated[str, Meta(max_length=KEY_SIZE_MAX)], _Number], Meta(max_length=ZONES_MAX)
]


class Step(Struct):
    """One time step: its *counts*, the number of *seconds* of it that the node observed, and the
    node's peak memory use (0 if not recorded)."""

    seconds: Annotated[float, Meta(ge=0, le=86_400)] = 0.0
    counts: _Numbers = {}
    memory_octets: _Number = 0


class Top(Struct):
    """Query counts by client, name and blocked name; and, by upstream server, the number of queries
    *asked* and *answered* and the total response time *took_us*."""

    clients: _Numbers = {}
    names: _Numbers = {}
    blocked: _Numbers = {}
    asked: _Numbers = {}
    answered: _Numbers = {}
    took_us: _Numbers = {}

    def without_names(self) -> Top:
        """Return a copy with the upstream server statistics only, without clients or names."""
        return Top(asked=self.asked, answered=self.answered, took_us=self.took_us)

    def redact(self, privacy: LogPrivacy) -> Top:
        """Return a copy with only the lists that *privacy* allows."""
        clients = {} if privacy.without_clients else self.clients
        return replace(self, clients=clients, names={} if privacy.only_blocked else self.names)

    def without(self, ignored: Ignored, uncounted: ClientSet) -> Top:
        """Return a copy without the *ignored* clients and names, and the *uncounted* clients."""
        clients = {
            key: n
            for key, n in self.clients.items()
            if not ignored.has_client(key) and not uncounted.has_client(key)
        }
        names, blocked = (
            {key: n for key, n in numbers.items() if not ignored.has_name(key)}
            for numbers in (self.names, self.blocked)
        )
        return Top(clients, names, blocked, self.asked, self.answered, self.took_us)


def add_tops(tops: Iterable[Top], entries: int) -> Top:
    """Return the sum of *tops*, with the most frequent *entries* of each list."""
    sums: list[Counter[str]] = [Counter() for _ in Top.__struct_fields__]
    for top in tops:
        for numbers, name in zip(sums, Top.__struct_fields__, strict=True):
            numbers.update(getattr(top, name))
    clients, names, blocked, asked = (
        {key: number for key, number in numbers.most_common(entries) if len(key) <= KEY_SIZE_MAX}
        for numbers in sums[:4]
    )
    answered, took_us = ({server: numbers[server] for server in asked} for numbers in sums[4:])
    return Top(clients, names, blocked, asked, answered, took_us)


class Counted(Struct):
    """The history of the counters since *since_s*. *steps* is keyed by the name of the span, then
    by the start of the time step (Unix time)."""

    since_s: _Number | None = None
    steps: dict[SpanName, dict[int, Step]] = {}

    def add(
        self, now_s: float, elapsed_s: float, counts: Mapping[str, int], memory_octets: int = 0
    ) -> None:
        """Spread *counts* evenly over the *elapsed_s* (more than 0) before *now_s*."""
        began_s = now_s - elapsed_s
        if self.since_s is None or began_s < self.since_s:
            self.since_s = max(0, int(began_s))
        for name, span in SPANS.items():
            steps = self.steps.setdefault(name, {})
            first_s = _start(max(began_s, now_s - span.length_s), span.step_s)
            for start_s in range(first_s, int(now_s) + 1, span.step_s):
                before_s, after_s = (
                    elapsed_s if at_s >= now_s else min(elapsed_s, max(0.0, at_s - began_s))
                    for at_s in (start_s, start_s + span.step_s)
                )
                if after_s == before_s:
                    continue
                step = steps.setdefault(start_s, Step())
                step.seconds = min(span.step_s, step.seconds + after_s - before_s)
                step.memory_octets = max(step.memory_octets, memory_octets)
                for counter, number in counts.items():
                    share = round(number * after_s / elapsed_s)
                    if share := share - round(number * before_s / elapsed_s):
                        step.counts[counter] = step.counts.get(counter, 0) + share
            _bound(steps, span.length_s // span.step_s, now_s)


class Ranked(Struct):
    """The history of the top lists. *tops* is keyed by the name of the span, then by the start of
    the time step (Unix time). *zones* has the queries for each hosted zone, by the hour."""

    tops: dict[SpanName, dict[int, Top]] = {}
    zones: dict[int, _ZoneNumbers] = {}

    def add_zones(self, now_s: float, queries: Mapping[str, int]) -> None:
        """Add the *queries* for each zone at *now_s*."""
        step_s = _ZONE_SPAN.top_step_s
        start_s = _start(now_s, step_s)
        self.zones[start_s] = _busiest([self.zones.get(start_s, {}), queries])
        _bound(self.zones, _ZONE_SPAN.length_s // step_s, now_s)

    def sum_zones(self, now_s: float) -> dict[str, int]:
        """Return the queries for each zone in the 24 hours before *now_s*, or up to one more."""
        since_s = now_s - _ZONE_SPAN.length_s - _ZONE_SPAN.top_step_s
        return _busiest(each for at_s, each in self.zones.items() if since_s < at_s <= now_s)

    def add(self, now_s: float, top: Top) -> bool:
        """Add *top* at *now_s*; return whether any entry was added or dropped. Call this even
        without traffic, so that old names expire."""
        has_changed = top != Top()
        for name, span in SPANS.items():
            tops, start_s = self.tops.setdefault(name, {}), _start(now_s, span.top_step_s)
            if start_s not in tops:
                _change(tops, _shorten)
                tops[start_s] = Top()
                dropped = _bound(tops, span.length_s // span.top_step_s, now_s)
                has_changed |= any(each != Top() for each in dropped)
            if top != Top():
                tops[start_s] = add_tops((tops[start_s], top), GROWING_ENTRIES)
        return has_changed

    def redact(self, privacy: LogPrivacy) -> None:
        """Erase the lists that *privacy* does not allow."""
        for tops in self.tops.values():
            _change(tops, lambda top: top.redact(privacy))

    def forget_names(self) -> None:
        """Erase client addresses and query names from all top lists."""
        self.zones = {}
        for tops in self.tops.values():
            _change(tops, Top.without_names)


class Report(Struct):
    """A node's history for one span. *has_names* is false if client and query names are not
    recorded or are withheld."""

    since_s: _Number | None
    steps: Annotated[dict[int, Step], Meta(max_length=256)]
    top: Top
    has_names: bool
    blocks: Annotated[list[Block], Meta(max_length=BLOCKS_MAX)] = []
    """The recent blocks, if they were asked for."""
    zones: _ZoneNumbers | None = None
    """The estimated queries of the last day by zone, if they were asked for and `has_names`."""


def find_starts(name: SpanName, now_s: float) -> range:
    """Return the start times of the time steps in the span *name*, which ends at *now_s*."""
    span = SPANS[name]
    end_s = _start(now_s, span.step_s) + span.step_s
    return range(end_s - span.length_s, end_s, span.step_s)


def make_report(
    counted: Counted, ranked: Ranked, name: SpanName, now_s: float, *, has_names: bool
) -> Report:
    """Return the traffic counters and top lists for the time span *name*, ending at *now_s*."""
    starts, top_step_s = find_starts(name, now_s), SPANS[name].top_step_s
    steps = {at_s: step for at_s, step in counted.steps.get(name, {}).items() if at_s in starts}
    tops = ranked.tops.get(name, {})
    top = add_tops((tops[at_s] for at_s in tops if starts[0] - top_step_s < at_s <= now_s), ENTRIES)
    return Report(counted.since_s, steps, top if has_names else top.without_names(), has_names)


def _busiest(tables: Iterable[Mapping[str, int]]) -> dict[str, int]:
    total = Counter[str]()
    for each in tables:
        total.update(each)
    return {zone: n for zone, n in total.most_common(ZONES_MAX) if len(zone) <= KEY_SIZE_MAX}


def _start(at_s: float, step_s: int) -> int:
    return int(at_s // step_s * step_s)


def _shorten(top: Top) -> Top:
    is_long = max(map(len, (top.clients, top.names, top.blocked, top.asked))) > ENTRIES
    return add_tops((top,), ENTRIES) if is_long else top


def _change(tops: dict[int, Top], change: Callable[[Top], Top]) -> None:
    tops.update({at_s: change(top) for at_s, top in tops.items()})


def _bound[Value](steps: dict[int, Value], whole_steps: int, now_s: float) -> list[Value]:
    """Evict all but the *whole_steps* + 1 steps nearest to *now_s*; return the evicted values."""
    if len(steps) <= whole_steps + 1:
        return []
    by_distance = sorted(steps, key=lambda at_s: abs(at_s - now_s))
    return [steps.pop(at_s) for at_s in by_distance[whole_steps + 1 :]]
