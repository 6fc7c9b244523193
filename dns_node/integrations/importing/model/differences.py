"""Differences from the old server, and whether they leave the operator with less protection."""

import enum
from collections.abc import Collection

from dns_node.diagnostics.errors import Problem


class Gap(enum.Enum):
    """A way in which the cluster may protect less than the old server."""

    BLOCKS_LESS = "blocks_less"
    ADMITS_MORE = "admits_more"


class Difference(Problem, frozen=True, kw_only=True):
    """Something that works differently after the import, and the *gap* that it leaves, if any."""

    gap: Gap | None = None
    is_loss: bool = False
    """Whether records or routes of the old server are missing."""
    is_intended: bool = False
    """Whether the gap follows from a choice that the operator has made."""
    is_exposing: bool = False
    """Whether clients would get records that the old server withholds from them."""


def gap_of(problem: Problem) -> Gap | None:
    """Return the gap that *problem* leaves, if any."""
    return problem.gap if isinstance(problem, Difference) else None


def is_harmful(problem: Problem) -> bool:
    """Return whether *problem* makes the import incomplete."""
    if not isinstance(problem, Difference):
        return False
    return problem.is_loss or (problem.gap is not None and not problem.is_intended)


def describe_gaps(gaps: Collection[Gap]) -> str:
    """Return a sentence about *gaps*, without its final punctuation."""
    texts = {Gap.BLOCKS_LESS: "BLOCKS LESS", Gap.ADMITS_MORE: "ADMITS MORE"}
    effects = " and ".join(text for gap, text in texts.items() if gap in gaps)
    return f"With this import, the cluster {effects} than the old server"
