"""Joins the changes of many zones into one revision, for APPLY and for LOAD of several files."""

from collections.abc import Sequence
from typing import Final

from dns_node.service.changes.preparation import EDITS_MAX
from dns_node.service.requests.mass_removal import Loss
from dns_node.service.requests.request import Edits

ZONES_MAX: Final = 1000
RRSETS_MAX: Final = 50_000
"""Limits on one revision. Other changes wait while it is applied, for about a second."""


def describe_excess(zones: int, rrsets: int, edits: int = 0) -> str:
    """Return why a change of so many *zones* and *rrsets*, in so many *edits*, does not fit into
    one revision; '' if it fits."""
    for count, most, what in (
        (zones, ZONES_MAX, "zones"),
        (rrsets, RRSETS_MAX, "record sets"),
        (edits, EDITS_MAX, "edits"),
    ):
        if count > most:
            return f"one revision can have at most {most:,} {what}"
    return ""


def join_edits(parts: Sequence[Edits], reason: str) -> Edits:
    """Return one change that makes all *parts* or none. Their losses count only if all are known;
    otherwise the write path counts them."""
    losses = [part.loss for part in parts if part.loss is not None]
    is_counted = len(losses) == len(parts)
    return Edits(
        tuple(each for part in parts for each in part.operations),
        tuple(each for part in parts for each in part.preconditions),
        reason,
        Loss(records=tuple(r for loss in losses for r in loss.records)) if is_counted else None,
    )
