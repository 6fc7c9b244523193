"""Merges the traffic histories of several nodes into one time series, totals and top lists."""

from collections import Counter
from collections.abc import Iterable, Mapping
from typing import Final

from msgspec import Struct

from dns_node.config.devices_section import Devices, DeviceSection, Sender
from dns_node.diagnostics.metrics import LATENCIES, LATENCY_BOUNDS_US, latency_quantile_us
from dns_node.features.statistics.history import (
    ENTRIES,
    SPANS,
    Report,
    SpanName,
    Step,
    Top,
    add_tops,
    find_starts,
)
from dns_node.query_log.privacy import LogPrivacy

SHOWN: Final = 10
"""Number of entries shown in each top list."""
UNSEEN_S_MAX: Final = 30
"""A node is reported as missing from a time step if it lacks more than this many seconds of data.
The margin is needed because a node's latest figures are always a few seconds old."""
UNANSWERED_MS: Final = 1000
"""When servers are ranked, a query without an answer counts as having taken this long."""


class QueryResults(Struct):
    """The number of queries by result. Unlike in `Counts`, a *blocked* query does not count under
    its rcode too. *other* includes queries that got no reply."""

    blocked: int
    noerror: int
    nxdomain: int
    servfail: int
    refused: int
    other: int


class Counts(Struct):
    """The number of *queries* received, and of replies by rcode, including replies to *blocked*
    queries. Latencies are upper bounds, capped at one second, and null if there were no replies.

    *cache_hits* and *cache_misses* refer to the message cache. A miss there counts as an RRset
    cache hit if that cache held the whole answer. The shared cache counts lookups, and one query
    may need several; a lookup that took too long counts as a miss. *policy_decisions* are the
    misses of the message cache that a blocking rule or an exception decided.
    """

    queries: int
    noerror: int
    nxdomain: int
    servfail: int
    refused: int
    other: int
    blocked: int
    cache_hits: int
    cache_misses: int
    latency_p50_us: int | None
    latency_p99_us: int | None
    rrset_cache_hits: int
    rrset_cache_misses: int
    shared_cache_hits: int
    shared_cache_misses: int
    results: QueryResults
    policy_decisions: int


class Point(Struct):
    """One time step, starting at *at_s* (Unix time). *counts* covers *seconds* of it, and is null
    if no node recorded data. *missing* lists the nodes that were down for all or part of the step,
    or are unreachable now. *memory_octets* is the sum of the nodes' peak memory use, or null if not
    recorded."""

    at_s: int
    seconds: float
    counts: Counts | None
    missing: list[str]
    memory_octets: int | None


class TopEntry(Struct):
    """A client or a name, and its number of *queries*, estimated from a sample. The *key* of a
    client is its address, or the MAC address or id by which the setting `devices` lists it.
    *device* is the client's name, or null."""

    key: str
    queries: int
    device: str | None = None


class SlowServer(Struct):
    """An upstream *server*, and its mean round-trip time; null if it has never answered."""

    server: str
    queries: int
    unanswered: int
    rtt_ms: float | None


class TopLists(Struct):
    """The most frequent clients, names and blocked names, and the slowest of the upstream servers
    that were asked most.  All are approximate, and may reach a little further back than the
    span."""

    clients: list[TopEntry]
    names: list[TopEntry]
    blocked: list[TopEntry]
    upstreams: list[SlowServer]


class Source(Struct):
    """A node that was queried for its history. If *problem* is set, its data is missing.
    *has_names* is true if its clients and names are included in the top lists."""

    id: str
    problem: str
    has_names: bool


class History(Struct):
    """The traffic of the *nodes* in a *span*: the *sum*, and *points* that are *step_s* apart.
    *top* is null for an account that may not see clients and names. *privacy* says which
    lists are empty because they are not kept."""

    span: SpanName
    step_s: int
    nodes: list[Source]
    sum: Counts
    points: list[Point]
    top: TopLists | None
    privacy: LogPrivacy = LogPrivacy()


def summarize(
    span: SpanName,
    now_s: int,
    answers: Mapping[str, Report | str],
    devices: Iterable[DeviceSection] = (),
    macs: Mapping[str, str] | None = None,
    shown: int = SHOWN,
) -> History:
    """Merge *answers*, a report or an error message for each node, into one history. Each of the
    *devices* counts as one client, also at the IP addresses that *macs* maps to it. Each top
    list has at most *shown* entries."""
    reports = [answer for answer in answers.values() if isinstance(answer, Report)]
    step_s, points, total = SPANS[span].step_s, [], Counter[str]()
    for at_s in find_starts(span, now_s):
        steps = [report.steps[at_s] for report in reports if at_s in report.steps]
        counts = Counter[str]()
        for step in steps:
            counts.update(step.counts)
        total.update(counts)
        end_s = min(now_s, at_s + step_s)
        missing = [node for node, answer in answers.items() if _is_missing(answer, at_s, end_s)]
        seconds = round(max((step.seconds for step in steps), default=0.0), 1)
        memory = sum(step.memory_octets for step in steps) or None
        points.append(Point(at_s, seconds, _counts(counts) if steps else None, missing, memory))
    nodes = [
        Source(node, answer, False)
        if isinstance(answer, str)
        else Source(node, "", answer.has_names)
        for node, answer in answers.items()
    ]
    top = add_tops((report.top for report in reports), ENTRIES)
    top.clients = _add_by_device(top.clients, Devices(devices), macs or {})
    return History(span, step_s, nodes, _counts(total), points, _top_lists(top, shown))


def _add_by_device(
    clients: Mapping[str, int], devices: Devices, macs: Mapping[str, str]
) -> dict[str, int]:
    """Return *clients* with the queries of each device under its most frequent key."""
    keys: dict[DeviceSection | str, str] = {}
    sums = Counter[str]()
    for recorded, queries in Counter(clients).most_common():
        key = macs.get(recorded) or devices.as_listed(recorded)
        sums[keys.setdefault(devices.find(Sender.parse(key)) or key, key)] += queries
    return sums


def _is_missing(answer: Report | str, start_s: int, end_s: int) -> bool:
    if isinstance(answer, str):
        return True
    if answer.since_s is None:
        return False
    # Time before a node's first recording does not count as downtime.
    expected_s = end_s - max(start_s, answer.since_s)
    return expected_s - answer.steps.get(start_s, Step()).seconds > UNSEEN_S_MAX


def _counts(found: Counter[str]) -> Counts:
    has_replies = any(found[name] for name in LATENCIES)
    p50_us, p99_us = (
        latency_quantile_us(found, quantile) or LATENCY_BOUNDS_US[-1] if has_replies else None
        for quantile in (0.5, 0.99)
    )
    return Counts(
        found["queries_udp"] + found["queries_tcp"], found["noerror"], found["nxdomain"],
        found["servfail"], found["refused"],
        found["formerr"] + found["notimp"] + found["badcookie"] + found["other_rcodes"],
        found["recursion_blocked"], found["message_cache_hits"], found["message_cache_misses"],
        p50_us, p99_us, found["rrset_cache_hits"], found["rrset_cache_misses"],
        found["shared_cache_hits"], found["shared_cache_misses"] + found["shared_cache_late"],
        _results(found), found["recursion_policy"],
    )  # fmt: skip


def _results(found: Counter[str]) -> QueryResults:
    blocked = found["recursion_blocked"]
    rest = max(
        0, blocked - found["blocked_noerror"] - found["blocked_refused"] - found["blocked_other"]
    )
    # Older releases don't count blocks by rcode; those that can't be NXDOMAIN were NOERROR.
    as_nxdomain = min(rest, found["nxdomain"])
    noerror = max(0, found["noerror"] - found["blocked_noerror"] - (rest - as_nxdomain))
    refused = max(0, found["refused"] - found["blocked_refused"])
    known = (blocked, noerror, found["nxdomain"] - as_nxdomain, found["servfail"], refused)
    return QueryResults(*known, max(0, found["queries_udp"] + found["queries_tcp"] - sum(known)))


def _top_lists(top: Top, shown: int) -> TopLists:
    clients, names, blocked = (
        [TopEntry(*entry) for entry in Counter(numbers).most_common(shown)]
        for numbers in (top.clients, top.names, top.blocked)
    )
    servers = []
    for server, asked in top.asked.items():
        answered = top.answered[server]
        rtt_ms = round(top.took_us[server] / answered / 1000, 1) if answered else None
        if queries := max(asked, answered):
            servers.append(SlowServer(server, queries, queries - answered, rtt_ms))
    return TopLists(clients, names, blocked, sorted(servers, key=_mean_wait_ms)[::-1][:shown])


def _mean_wait_ms(server: SlowServer) -> float:
    share = server.unanswered / server.queries
    return share * UNANSWERED_MS + (1 - share) * (server.rtt_ms or 0.0)
