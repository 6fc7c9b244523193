"""Draws the results: the rate and the latency of each node, and the time that a change takes."""

import math
from collections.abc import Sequence

from drawing import chart
from matplotlib.axes import Axes
from matplotlib.lines import Line2D
from matplotlib.ticker import LogLocator
from propagation import Propagation
from query_load import LoadResult

Curves = dict[str, dict[int, LoadResult]]
"""The results by node and by the number of queries in flight."""

_TICKS_MAX = 7
_LEGEND_CHARACTERS = 30
"""The room for labels in one row of a legend."""


def draw_results(
    path: str, curves: Curves, node: str, found: Propagation | None, left_out: Sequence[str] = ()
) -> None:
    """Write the chart to *path*; raises OSError. *found* has the changes made through *node*, if
    there were any, and *left_out* names what was not measured."""
    with chart(path, 3 if found else 2, width_in=3.7, height_in=3.8) as panels:
        draw_rate(panels[0], curves)
        draw_latency(panels[1], curves)
        if found:
            draw_propagation(panels[2], node, found)
        if left_out:
            note = f"Not measured: {', '.join(left_out)}"
            panels[0].figure.supxlabel(note, fontsize="small", wrap=True)


def draw_rate(axes: Axes, curves: Curves) -> None:
    """Draw the answers per second over the queries in flight, as one line for each node."""
    for number, (node, results) in enumerate(curves.items()):
        label = f"node {node}"
        if failed := sum(result.lost + result.negative for result in results.values()):
            label += f"\n({failed:,} lost or wrong)"
        counts = sorted(results)
        rates = [results[count].rate for count in counts]
        axes.plot(counts, rates, "o-", markersize=4, color=f"C{number}", label=label)
    fastest = max(result.rate for results in curves.values() for result in results.values())
    axes.set(title="Throughput", ylabel="answers per second", ylim=(0, 1.1 * fastest or 1))
    axes.yaxis.set_major_formatter("{x:,.0f}")
    _label_loads(axes, curves)
    _legend_below(axes, axes.get_lines())


def draw_latency(axes: Axes, curves: Curves) -> None:
    """Draw the median and the 99th percentile of each node's latency over the queries in flight.
    A run with no answer has no point."""
    entries = []
    for percent, label, style in ((50, "median", "-"), (99, "99th percentile", ":")):
        entries.append(Line2D([], [], linestyle=style, color="black", label=label))
        for number, results in enumerate(curves.values()):
            counts = [count for count in sorted(results) if results[count].latencies_s]
            times_ms = [results[count].percentile_ms(percent) for count in counts]
            axes.plot(counts, times_ms, f"o{style}", markersize=3, color=f"C{number}")
    axes.set(title="Latency", ylabel="time to the answer (ms)")
    if any(result.latencies_s for results in curves.values() for result in results.values()):
        axes.set_yscale("log")
        axes.yaxis.set_major_locator(LogLocator(subs=(1, 2, 5)))
        axes.yaxis.set_major_formatter("{x:g}")
    _label_loads(axes, curves)
    _legend_below(axes, entries)


def _label_loads(axes: Axes, curves: Curves) -> None:
    """Make the x axis show the numbers of queries in flight."""
    counts = sorted({count for results in curves.values() for count in results})
    axes.set(xlabel="queries in flight", xlim=(counts[0] / 1.2, counts[-1] * 1.2))
    axes.set_xscale("log", base=2)
    step = math.ceil(len(counts) / _TICKS_MAX)
    axes.set_xticks(counts[::-step])
    axes.xaxis.set_major_formatter("{x:.0f}")
    axes.minorticks_off()


def _legend_below(axes: Axes, entries: Sequence[Line2D]) -> None:
    """Put the legend under the x axis, where it can't cover a curve."""
    longest = max(len(str(entry.get_label())) for entry in entries)
    axes.legend(
        handles=entries,
        loc="upper center",
        bbox_to_anchor=(0.5, 0),
        borderaxespad=4,
        ncols=min(3, max(1, _LEGEND_CHARACTERS // longest)),
        columnspacing=1,
        fontsize="small",
        frameon=False,
    )


def draw_propagation(axes: Axes, node: str, found: Propagation) -> None:
    """Draw the share of changes that are done by each time. If a node missed a change, the curve
    of "served by all" stays below 100 %."""
    rounds = len(found.acknowledged_ms)
    missed = rounds - len(found.everywhere_ms)
    nodes = f"served by all {len(found.visible_ms) + 1} running nodes"
    for times_ms, label, colour, style in (
        (found.acknowledged_ms, f"acknowledged by node {node}", "grey", "--"),
        (found.everywhere_ms, nodes + (f" ({missed} missed)" if missed else ""), "black", "-"),
    ):
        shares = [100 * count / rounds for count in range(len(times_ms) + 1)]
        axes.step([0, *sorted(times_ms)], shares, style, where="post", color=colour, label=label)
    axes.set(
        title="Time until a change is everywhere",
        xlabel="time since ADD was sent (ms)", ylabel=f"share of {rounds} changes (%)",
        xlim=0, ylim=(0, 102),
    )  # fmt: skip
    _legend_below(axes, axes.get_lines())
