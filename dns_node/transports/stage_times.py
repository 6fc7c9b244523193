"""Metrics for the stages of query processing (`metrics.STAGES`), as shown by the console command
STATUS and in the counters.

Each stage reports how many queries are in flight, done, failed and waiting, and their latency.

The stages from the listener up to the query dispatcher, and from the encoder on, run synchronously
within one reactor iteration. So between iterations they have no queries in flight, waiting queries
are in the sockets, and their latency is that of the whole batch. For answers from our own zones or
the native message cache, everything from decoding to encoding is a single step, whose time is
attributed to the zone manager stage. The throughput of these stages is derived from the reply
counters.
"""

import bisect
from collections.abc import Mapping
from typing import Any, Final

from dns_node.diagnostics.metrics import INDEX, STAGE_BOUNDS_US, STAGES, Counters, status_row

_IN_FLIGHT, _DONE, _FAILED, _WAITING, _SUM_US, _FIRST_BUCKET = range(6)
_FIRST: Final = {stage: INDEX[f"stage_{stage}_in_flight"] for stage in STAGES}


class Stage:
    """Records a worker's metrics for the query processing stage *name*."""

    __slots__ = ("_counters", "_first")

    def __init__(self, counters: Counters, name: str):
        self._counters = counters
        self._first = _FIRST[name]

    def enter(self, number: int = 1) -> None:
        """Add *number* to the queries in flight; pass -1 when one leaves."""
        self._counters.add(self._first + _IN_FLIGHT, number)

    def wait(self, number: int) -> None:
        """Set the number of queries waiting for this stage."""
        self._counters.put(self._first + _WAITING, number)

    def done(self, took_s: float, number: int = 1) -> None:
        """Record that *number* queries completed this stage, each in *took_s* seconds."""
        numbers, first = self._counters.numbers, self._first
        took_us = int(took_s * 1e6) if took_s > 0 else 0
        numbers[first + _DONE] += number
        numbers[first + _SUM_US] += took_us * number
        numbers[first + _FIRST_BUCKET + bisect.bisect_left(STAGE_BOUNDS_US, took_us)] += number

    def fail(self, number: int = 1) -> None:
        """Record that *number* queries failed in this stage."""
        self._counters.add(self._first + _FAILED, number)


def recursion_row(found: Mapping[str, int]) -> dict[str, Any]:
    """Return the recursion statistics for the STATUS command, by label. *found* holds the counters
    summed over all workers."""
    limits = "worker", "client", "name", "fruitless"
    over = sum(found[f"recursion_over_{limit}"] for limit in limits)
    octets = found["message_cache_octets"] + found["rrset_cache_octets"]
    return {**status_row("recursion", found), "over limit": over, "cache octets": octets}


def stage_rows(found: Mapping[str, int]) -> dict[str, dict[str, Any]]:
    """Return a row for each stage, for the STATUS command: the numbers of queries in flight, done,
    failed and waiting, and the mean and 99th percentile latency. *found* holds the counters summed
    over all workers."""
    resolved = found["recursion_questions"]
    hits = found["message_cache_hits"]
    queries = found["queries_udp"] + found["queries_tcp"]
    replies = found["replies_udp"] + found["replies_tcp"]
    done = {
        "listener": found["queries_udp"],
        "tcp_acceptor": found["tcp_accepted"],
        "decoder": queries - found["dropped"],
        "cache_lookup": hits + found["message_cache_misses"],
        "zone_manager": max(0, replies - hits - found["message_cache_failures"] - resolved),
        "encoder": replies,
        "sender": replies,
    }
    failed = {
        "tcp_acceptor": found["tcp_refused"],
        "decoder": found["formerr"] + found["dropped"],
        "sender": found["send_failures"],
    }
    in_flight = {"tcp_acceptor": found["tcp_open"]}
    rows = {}
    for stage in STAGES:
        own = {part: found[f"stage_{stage}_{part}"] for part in _PARTS}
        rows["cache cleanup" if stage == "janitor" else stage.replace("_", " ")] = {
            "in flight": in_flight.get(stage, own["in_flight"]),
            "done": done.get(stage, own["done"]),
            "failed": failed.get(stage, own["failed"]),
            "waiting": own["waiting"],
            "mean": _mean(own["sum_us"], own["done"]),
            "p99": _quantile(found, stage),
        }
    return rows


_PARTS: Final = ("in_flight", "done", "failed", "waiting", "sum_us")


def _mean(sum_us: int, number: int) -> str | None:
    return f"{sum_us // number} us" if number else None


def _quantile(found: Mapping[str, int], stage: str) -> str | None:
    bounds = [*map(str, STAGE_BOUNDS_US), "over"]
    buckets = [found[f"stage_{stage}_{bound}" + "us" * (bound != "over")] for bound in bounds]
    total = sum(buckets)
    reached = 0
    for bound, number in zip(bounds, buckets, strict=True):
        reached += number
        if total and reached >= 0.99 * total:
            return f"{bound} us" if bound != "over" else f"over {bounds[-2]} us"
    return None
