"""Metric families: a name, its documentation and its series.

The name says the type and the unit, as OpenMetrics requires: ``_total`` ends the name of a counter,
and ``_seconds`` or ``_bytes`` before it is the unit.
"""

from collections.abc import Iterable, Mapping, Sequence
from itertools import accumulate
from typing import Final

from prometheus_client.metrics_core import (
    CounterMetricFamily,
    GaugeMetricFamily,
    HistogramMetricFamily,
    InfoMetricFamily,
    Metric,
)
from prometheus_client.utils import floatToGoString

PREFIX: Final = "dns_node_"
_UNITS: Final = ("seconds", "bytes")


def family(
    name: str,
    documentation: str,
    series: Iterable[tuple[Sequence[str], float]],
    labels: Sequence[str] = (),
) -> Metric:
    """Return a counter or a gauge. Each item of *series* is (values of the *labels*, number)."""
    stem = name.removesuffix("_total")
    unit = stem.rpartition("_")[2]
    kind = GaugeMetricFamily if stem == name else CounterMetricFamily
    found = kind(PREFIX + stem, documentation, labels=labels, unit=unit if unit in _UNITS else "")
    for values, number in series:
        found.add_metric(values, float(number))
    return found


def single(name: str, documentation: str, number: float) -> Metric:
    """Return a counter or a gauge with one series."""
    return family(name, documentation, [((), number)])


def by_label(name: str, documentation: str, label: str, numbers: Mapping[str, float]) -> Metric:
    """Return a counter or a gauge with one series for each value of *label*."""
    return family(name, documentation, [((value,), n) for value, n in numbers.items()], [label])


def info(name: str, documentation: str, labels: Mapping[str, str]) -> Metric:
    """Return a Prometheus info metric: its value is always 1, and *labels* carry the data."""
    return InfoMetricFamily(PREFIX + name, documentation, labels)


def histogram(
    name: str,
    documentation: str,
    bounds_us: Sequence[int],
    series: Iterable[tuple[Sequence[str], Sequence[int], int]],
    labels: Sequence[str] = (),
) -> Metric:
    """Return a histogram of durations.

    Each item of *series* is (values of the *labels*, bucket counts, sum in microseconds). There is
    one bucket for each of *bounds_us*, and a final bucket for longer durations.
    """
    found = HistogramMetricFamily(PREFIX + name, documentation, labels=labels, unit="seconds")
    bounds = [*(floatToGoString(bound_us / 1e6) for bound_us in bounds_us), "+Inf"]
    for values, buckets, sum_us in series:
        cumulative = [float(number) for number in accumulate(buckets)]
        found.add_metric(values, list(zip(bounds, cumulative, strict=True)), sum_us / 1e6)
    return found
