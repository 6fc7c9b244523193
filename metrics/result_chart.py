"""Draws the results: rate against latency for each node, and the time that a change takes."""

from collections.abc import Sequence

from drawing import chart
from matplotlib.axes import Axes
from matplotlib.lines import Line2D
from matplotlib.ticker import LogLocator, NullFormatter
from propagation import Propagation
from query_load import LoadResult

Curves = dict[str, dict[int, LoadResult]]
"""The results by node and by the number of queries in flight."""


def draw_results(
    path: str, curves: Curves, node: str, found: Propagation | None, left_out: Sequence[str] = ()
) -> None:
    """Write the chart to *path*; raises OSError. *found* has the changes made through *node*, if
    there were any, and *left_out* names what was not measured."""
    with chart(path, 3 if found else 2, width_in=4.6) as panels:
        panels[1].sharey(panels[0])
        draw_latency(panels[0], curves, 50, "Median latency")
        draw_latency(panels[1], curves, 99, "99th percentile of latency")
        if found:
            draw_propagation(panels[2], node, found)
        figure = panels[0].figure
        figure.legend(
            handles=_legend(curves), title=_describe_loads(curves), loc="outside left upper",
            fontsize="small", title_fontsize="small",
        )  # fmt: skip
        if left_out:
            figure.supxlabel(f"Not measured: {', '.join(left_out)}", fontsize="small", wrap=True)


def _describe_loads(curves: Curves) -> str:
    counts = [count for results in curves.values() for count in results]
    return f"{min(counts):,} to {max(counts):,} in flight"


def _legend(curves: Curves) -> list[Line2D]:
    """Return an entry for the line of each node."""
    entries = []
    for number, (node, results) in enumerate(curves.items()):
        failed = sum(result.lost + result.negative for result in results.values())
        note = f"\n({failed:,} lost or wrong)" if failed else ""
        entries.append(Line2D([], [], marker="o", color=f"C{number}", label=f"node {node}{note}"))
    return entries


def draw_latency(axes: Axes, curves: Curves, percent: int, title: str) -> None:
    """Draw a percentile of the latency over the rate, as one line for each node, from its lightest
    load to its heaviest. A run with no answer has no point."""
    for number, results in enumerate(curves.values()):
        runs = [results[count] for count in sorted(results) if results[count].latencies_s]
        axes.plot(
            [run.rate for run in runs], [run.percentile_ms(percent) for run in runs],
            marker="o", markersize=4, color=f"C{number}",
        )  # fmt: skip
    fastest = max(result.rate for results in curves.values() for result in results.values())
    axes.set(
        title=title, xlabel="answers per second", ylabel="latency (ms)",
        xlim=(0, 1.08 * fastest or 1),
    )  # fmt: skip
    axes.locator_params(axis="x", nbins=5)
    axes.xaxis.set_major_formatter("{x:,.0f}")
    if fastest:
        axes.set_yscale("log")
        axes.yaxis.set_major_locator(LogLocator(subs=(1, 2, 5)))
        axes.yaxis.set_major_formatter("{x:g}")
        axes.yaxis.set_minor_formatter(NullFormatter())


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
    axes.legend(fontsize="small", loc="best")
