"""Draws queries per second over the number of workers, as text and as a chart."""

from pathlib import Path

from matplotlib.ticker import EngFormatter

from metrics.drawing import chart

Curves = dict[str, dict[int, float]]
"""Queries per second, by server and number of workers."""

BAR_WIDTH = 50
COLOURS = {"dns-node": "#0969da", "knot": "#bc4c00"}


def as_text(curves: Curves, shared: set[int]) -> str:
    """Return a bar for each figure; at the counts in *shared*, the load had no cores of its own."""
    most = max(qps for curve in curves.values() for qps in curve.values())
    return "\n".join(
        f"{server:<8} {count:>3} {'#' * round(qps / most * BAR_WIDTH):<{BAR_WIDTH}} "
        f"{qps / 1000:>6,.0f}k{' (shared)' * (count in shared)}"
        for server, curve in curves.items()
        for count, qps in curve.items()
    )


def draw(curves: Curves, shared: set[int], path: Path) -> None:
    """Write a chart of *curves* to *path*.  A dashed line shows how dns-node would grow linearly,
    and the points at the counts in *shared* are hollow."""
    counts = sorted({count for curve in curves.values() for count in curve})
    note = " (hollow points: workers and load share cores)" * bool(shared)
    with chart(path) as (axes,):
        if first := curves.get("dns-node", {}).get(1):
            axes.plot(counts, [count * first for count in counts], "--", c="grey", label="linear")
        for server, curve in curves.items():
            colour = COLOURS.get(server, "grey")
            axes.plot(list(curve), list(curve.values()), c=colour, label=server)
            fills = ["white" if count in shared else colour for count in curve]
            axes.scatter(list(curve), list(curve.values()), c=fills, edgecolors=colour, zorder=3)
        axes.set(xlabel=f"workers{note}", ylabel="queries per second", xticks=counts, ylim=0)
        axes.yaxis.set_major_formatter(EngFormatter(sep=""))
        axes.legend()
