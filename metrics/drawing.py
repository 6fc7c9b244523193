"""The common style of the charts of the metrics script and the benchmarks."""

import contextlib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import matplotlib
from matplotlib.axes import Axes
from matplotlib.figure import Figure

_STYLE: dict[Any, Any] = {
    "svg.fonttype": "none",  # text can be searched and copied
    "text.parse_math": False,  # labels contain node ids, which are not formulas
    "axes.grid": True,
    "axes.spines.top": False,
    "axes.spines.right": False,
    "grid.color": "#e6e6e6",
    "figure.constrained_layout.w_pad": 0.12,
    "figure.constrained_layout.h_pad": 0.08,
    "savefig.dpi": 150,
}


@contextlib.contextmanager
def chart(
    path: str | Path, panels: int = 1, width_in: float = 6.4, height_in: float = 4.4
) -> Iterator[list[Axes]]:
    """Yield the axes of *panels* side by side, then write them to *path*, in the format that its
    suffix names. Needs no display. Raises OSError."""
    with matplotlib.rc_context(_STYLE):
        figure = Figure(figsize=(width_in * panels, height_in), layout="constrained")
        yield list(figure.subplots(1, panels, squeeze=False)[0])
        figure.savefig(path)
