"""Warns when a copy of the root zone becomes a zone of the cluster."""

from collections.abc import Iterator

from dns_node.config.secondary_list import SECONDARIES
from dns_node.config.shared_settings import read_shared
from dns_node.diagnostics.messages import Hint, Message
from dns_node.service.changes.validation import AcceptedChange, Occasion, warning
from dns_node.wire.names import ROOT


@warning(Occasion.DRY_RUN)
@warning(Occasion.SETTINGS_CHANGED)
def warn_of_kept_root(change: AcceptedChange) -> Iterator[Message]:
    """Yield a warning if *change* takes the root zone out of the secondary zones."""
    for diff in change.history.settings if change.history else ():
        is_removed = diff.key == SECONDARIES and _has_root(diff.before) > _has_root(diff.after)
        if is_removed and change.snapshot.zone(ROOT):
            yield Message.warning(
                "root_zone_kept",
                "the root zone stays as a zone of this cluster. It is no longer updated or "
                "validated, and it hides local names.",
                Hint("To delete it, write: ZONE remove . force", page="Delete the root zone."),
            )


def _has_root(stored: str | None) -> bool:
    return any(each.zone == "." for each in read_shared(SECONDARIES, stored))
