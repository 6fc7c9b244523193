"""Draws the results: rate against latency for each node, and the time that a change takes."""

from drawing import chart
from matplotlib.axes import Axes
from matplotlib.ticker import LogLocator, NullFormatter
from propagation import Propagation
from query_load import LoadResult

Curves = dict[str, list[LoadResult]]
"""By node: its results, in the order of rising load."""


def draw_results(
    path: str, curves: Curves, in_flight: int, node: str, found: Propagation | None
) -> None:
    """Write the chart to *path*; raises OSError. *in_flight* is the highest load of *curves*, and
    *found* has the changes made through *node*, if there were any."""
    with chart(path, 2 if found else 1) as panels:
        draw_latency(panels[0], curves, in_flight)
        if found:
            draw_propagation(panels[1], node, found)


def draw_latency(axes: Axes, curves: Curves, in_flight: int) -> None:
    """Draw the median and the 99th percentile over the rate. A run with no answer has no point."""
    for number, (node, results) in enumerate(curves.items()):
        answered = [result for result in results if result.latencies_s]
        failed = sum(result.lost + result.negative for result in results)
        note = f" ({failed:,} lost or wrong)" if failed else ""
        for percent, style, label in ((50, "o-", f"median{note}"), (99, "x:", "p99")):
            axes.plot(
                [result.rate for result in answered],
                [result.percentile_ms(percent) for result in answered],
                style, color=f"C{number}", label=f"node {node}, {label}",
            )  # fmt: skip
    axes.set(
        title=f"Rate against latency, with up to {in_flight} in flight",
        xlabel="answers per second", ylabel="latency (ms)", xlim=0,
    )  # fmt: skip
    axes.xaxis.set_major_formatter("{x:,.0f}")
    if any(result.latencies_s for results in curves.values() for result in results):
        axes.set_yscale("log")
        axes.yaxis.set_major_locator(LogLocator(subs=(1, 2, 5)))
        axes.yaxis.set_major_formatter("{x:g}")
        axes.yaxis.set_minor_formatter(NullFormatter())
    axes.legend(fontsize="small")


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
    axes.legend(fontsize="small", loc="lower right")
