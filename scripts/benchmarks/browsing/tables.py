"""Formats the rounds as Markdown tables."""

import re
from collections import Counter
from collections.abc import Callable, Iterable
from statistics import mean, median, quantiles

from scripts.benchmarks.browsing.resolvers import OWN, PEERS, SETUPS
from scripts.benchmarks.browsing.runs import HIT_RATE_QPS, CacheRun, TrafficRun
from scripts.benchmarks.browsing.waiting import WaitingRun
from scripts.benchmarks.report import table

Rounds = list[dict[str, TrafficRun]]
"""The runs of one set-up: for each round, by resolver."""

_ABSENT = "–"


def traffic(results: dict[str, Rounds]) -> str:
    """Return the tables for *results*, which are by set-up."""
    names = list(dict.fromkeys(name for rounds in results.values() for name in rounds[0]))
    logged = {setup: rounds for setup, rounds in results.items() if SETUPS[setup].has_log}
    parts = [
        "Processor time per query:",
        _medians(results, names, "processor_us", "{:,.1f} µs"),
        "The peer's time divided by dns-node's in the same round, with the range of the rounds:",
        table(
            ["set-up", *map(_title, names[1:])],
            ([setup, *(_ratio(results[setup], name) for name in names[1:])] for setup in results),
        ),
        "Queries per second:",
        _medians(results, names, "qps", "{:,.0f}"),
        "Upstream queries per query:",
        _medians(results, names, "upstream_queries", "{:.2f}"),
        "Cache misses of dns-node, and the share of them that fall back to Python:",
        table(
            ["set-up", "misses per round", "fall back", "by reason"],
            ([setup, *_fallbacks(rounds)] for setup, rounds in results.items()),
        ),
    ]
    if any(run.failed for rounds in results.values() for runs in rounds for run in runs.values()):
        parts += ["Failed or unanswered queries:", _medians(results, names, "failed", "{:,.0f}")]
    if logged:
        parts += ["Queries found in the log:", _medians(logged, names, "logged_share", "{:.0%}")]
    return "\n\n".join(parts)


def cache(results: dict[str, list[CacheRun]], miss_rate_qps: int) -> str:
    """Return the table for *results*, which are by resolver."""
    figures = [
        ("latency of cached answers, median", "p50_us", "{:,.0f} µs"),
        ("the same, 99th percentile", "p99_us", "{:,.0f} µs"),
        ("processor time per cached answer, without misses", "hit_processor_us", "{:.1f} µs"),
        ("resident memory per cached name", "octets_per_name", "{:,.0f} bytes"),
    ]
    rows = [
        [label, *(form.format(median(getattr(run, key) for run in results[n])) for n in results)]
        for label, key, form in figures
    ]
    caption = f"The cache, at {HIT_RATE_QPS:,} hits and {miss_rate_qps:,} misses per second:"
    return f"{caption}\n\n{table(['', *map(_title, results)], rows)}"


def waiting(results: dict[str, list[WaitingRun]]) -> str:
    """Return the table for *results*, which are by resolver."""

    def row(label: str, figure: Callable[[WaitingRun], float], form: str = "{:,.0f}") -> list[str]:
        return [label, *(form.format(median(map(figure, runs))) for runs in results.values())]

    def total(label: str, figure: Callable[[WaitingRun], int]) -> list[str]:
        return [label, *(f"{sum(map(figure, runs)):,}" for runs in results.values())]

    def p99_ms(times_s: Iterable[float]) -> float:
        return 1000 * quantiles(times_s, n=100, method="inclusive")[-1]

    rows = [
        row("mean wait, ms", lambda run: 1000 * mean(e.wait_s for e in run.lookups), "{:,.1f}"),
        row("99th percentile, ms", lambda run: p99_ms(each.wait_s for each in run.lookups)),
        total("failed lookups", lambda run: run.verdicts["failed"]),
        total("wrong answers", lambda run: run.verdicts["wrong"]),
        row("queries sent", lambda run: run.queries),
        row("memory at the end, MiB", lambda run: run.memory_mib),
        row("memory growth, MiB", lambda run: run.grown_mib, "{:,.1f}"),
        row("lag of the clients, ms", lambda run: p99_ms(each.lag_s for each in run.lookups)),
    ]
    if any(run.flood_queries for runs in results.values() for run in runs):
        rows.append(row("queries for the flood", lambda run: run.flood_queries))
    if any(run.kills for run in results[OWN]):
        rows.append(total("workers killed", lambda run: run.kills))
    return table(["", *map(_title, results)], rows)


def _title(name: str) -> str:
    return name if name == OWN else PEERS[name].title


def _medians(results: dict[str, Rounds], names: list[str], key: str, form: str) -> str:
    def cell(rounds: Rounds, name: str) -> str:
        values = [getattr(runs[name], key) for runs in rounds if name in runs]
        return form.format(median(values)) if values else _ABSENT

    rows = [[setup, *(cell(rounds, name) for name in names)] for setup, rounds in results.items()]
    return table(["set-up", *map(_title, names)], rows)


def _ratio(rounds: Rounds, peer: str) -> str:
    ratios = [runs[peer].processor_us / runs[OWN].processor_us for runs in rounds if peer in runs]
    return f"{median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})" if ratios else _ABSENT


def _fallbacks(rounds: Rounds) -> list[str]:
    counters = sum((runs[OWN].counters for runs in rounds), Counter[str]())
    misses = counters["questions_total"]
    reasons = [
        f"{found[1]} {count / misses:.2%}"
        for name, count in counters.most_common()
        if misses and (found := re.fullmatch(r'fallbacks_total\{reason="(.+)"\}', name))
    ]
    share = f"{1 - counters['native_total'] / misses:.1%}" if misses else _ABSENT
    return [f"{misses / len(rounds):,.0f}", share, ", ".join(reasons) or _ABSENT]
