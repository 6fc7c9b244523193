"""Draws the results: rate against latency for each node, and the time that a change takes."""

from collections.abc import Sequence
from itertools import cycle

from drawing import chart
from matplotlib.axes import Axes
from matplotlib.lines import Line2D
from matplotlib.patches import Patch
from matplotlib.ticker import LogLocator, NullFormatter
from propagation import Propagation
from query_load import LoadResult

Curves = dict[str, dict[int, LoadResult]]
"""The results by node and by the number of queries in flight."""

_MARKERS = "ov^sDP*X<>phd8H"
"""One for each of the 15 loads up to the highest --in-flight."""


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
        figure.legend(handles=_legend(curves), loc="outside left upper", fontsize="small")
        if left_out:
            figure.supxlabel(f"Not measured: {', '.join(left_out)}", fontsize="small", wrap=True)


def _markers(curves: Curves) -> dict[int, str]:
    counts = sorted({count for results in curves.values() for count in results})
    return dict(zip(counts, cycle(_MARKERS)))


def _legend(curves: Curves) -> list[Patch | Line2D]:
    """Return a colour for each node, and a marker for each load in the order of the points."""
    entries: list[Patch | Line2D] = []
    for number, (node, results) in enumerate(curves.items()):
        failed = sum(result.lost + result.negative for result in results.values())
        note = f"\n({failed:,} lost or wrong)" if failed else ""
        entries.append(Patch(color=f"C{number}", label=f"node {node}{note}"))
    return entries + [
        Line2D([], [], color="#444", linestyle="", marker=marker, label=f"{count:,} in flight")
        for count, marker in reversed(_markers(curves).items())
    ]


def draw_latency(axes: Axes, curves: Curves, percent: int, title: str) -> None:
    """Draw a percentile of the latency over the rate, with a colour for each node and a marker for
    each load. A run with no answer has no point. No lines join the points, because the rate of a
    saturated node goes back and forth."""
    markers = _markers(curves)
    for number, results in enumerate(curves.values()):
        for count, result in results.items():
            if result.latencies_s:
                axes.plot(
                    result.rate, result.percentile_ms(percent),
                    marker=markers[count], markersize=8, color=f"C{number}", alpha=0.75,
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
