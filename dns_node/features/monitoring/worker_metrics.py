"""Builds metric families from the worker counters defined in `dns_node.diagnostics.metrics`."""

import re
from collections.abc import Iterator, Mapping
from typing import Final

from prometheus_client.metrics_core import Metric

from dns_node.diagnostics.metric_families import by_label, family, histogram, single
from dns_node.diagnostics.metrics import (
    COUNTERS,
    LABELLED,
    LATENCY_BOUNDS_US,
    STAGE_BOUNDS_US,
    STAGES,
)
from dns_node.transports.stage_times import stage_rows

_SERIES: Final = re.compile(r'(\w+)(?:{(\w+)="(\w+)"})?')
"""Matches a series: a metric name, optionally with one label and its value."""

_DIFFERENCES: Final = ("decoder", "zone_manager")
"""Query processing stages whose message count is not exported. It is the difference of two counters
and can briefly decrease, which Prometheus would interpret as a restart."""


def worker_families(counters: Mapping[str, int]) -> Iterator[Metric]:
    """Yield the metric families for *counters*, the totals of all workers."""
    labelled: dict[tuple[str, str], dict[str, int]] = {}
    for counter in COUNTERS.values():
        if match := _SERIES.fullmatch(counter.metric):
            name, label, value = match.groups()
            if label is None:
                meaning = counter.meaning[0].upper() + counter.meaning[1:]
                yield single(name, meaning, counters[counter.name])
            else:
                labelled.setdefault((name, label), {})[value] = counters[counter.name]
    for (name, label), numbers in labelled.items():
        yield by_label(name, LABELLED[name], label, numbers)
    buckets = [counters[f"latency_{bound_us}us"] for bound_us in LATENCY_BOUNDS_US]
    yield histogram(
        "reply_latency_seconds",
        "Time from the receipt of a query to its reply",
        LATENCY_BOUNDS_US,
        [((), [*buckets, counters["latency_over"]], counters["latency_sum_us"])],
    )
    yield from _stage_families(counters)


def _stage_families(counters: Mapping[str, int]) -> Iterator[Metric]:
    rows = list(zip(STAGES, stage_rows(counters).values(), strict=True))
    for name, documentation, part in (
        ("stage_in_flight", "Messages in a stage now", "in flight"),
        ("stage_waiting", "Messages that wait before a stage", "waiting"),
        ("stage_failed_total", "Messages that failed in a stage", "failed"),
    ):
        yield family(name, documentation, [((stage,), row[part]) for stage, row in rows], ["stage"])
    done = [((stage,), row["done"]) for stage, row in rows if stage not in _DIFFERENCES]
    yield family("stage_done_total", "Messages that went through a stage", done, ["stage"])
    yield histogram(
        "stage_duration_seconds",
        "Time in a stage, where it is measured",
        STAGE_BOUNDS_US,
        [((stage,), *_durations(counters, stage)) for stage in STAGES],
        ["stage"],
    )


def _durations(counters: Mapping[str, int], stage: str) -> tuple[list[int], int]:
    """Return the histogram of the time spent in the query processing *stage*: its bucket counts,
    and the total time in microseconds."""
    bounds = [*(f"{bound_us}us" for bound_us in STAGE_BOUNDS_US), "over"]
    buckets = [counters[f"stage_{stage}_{bound}"] for bound in bounds]
    return buckets, counters[f"stage_{stage}_sum_us"]
