"""Decides whether the node's result is acceptable, and lists the intended differences from BIND."""

from collections.abc import Callable
from dataclasses import dataclass

from tests.end_to_end.peers.own_zones.scene import FORGED, Ask, Scene
from tests.end_to_end.peers.questions import FAILURE, Result

ACCEPTED = "forged answers accepted"
REFUSED = "forged answers refused"
ACCEPTS_FORGED = "The node accepts a forged answer that a peer refuses."
UNEXPLAINED = "The difference from BIND has no reason in the table."


@dataclass(frozen=True)
class Comparison:
    """The results for one question. Unbound gets only the questions of the view's client."""

    scene: Scene
    ask: Ask
    node: Result
    bind: Result
    unbound: Result | None

    @property
    def is_about_forgery(self) -> bool:
        """Whether the question is about a name that servers forge, or about an alias for one."""
        return self.ask.question.name[0].startswith((b"forged", b"stripped", b"denied"))

    def is_forged(self, result: Result | None) -> bool:
        """Return whether *result* is what a forger wants."""
        is_denied = self.ask.question.name[0] == b"denied" and result == Result("NXDOMAIN")
        return is_denied or result == Result("NOERROR", (FORGED,))

    def __str__(self) -> str:
        ask = self.ask
        return (
            f"{ask.setup.kind}: {ask.question} {ask.question.client.value} from {ask.source}\n"
            f"  node: {self.node}\n  BIND: {self.bind}\n  Unbound: {self.unbound}"
        )


def _lacks_ad_in_opt_out_copy(each: Comparison) -> bool:
    setup, name = each.ask.setup, each.ask.question.name
    parents = (name.parent(), setup.apex.parent() if setup.kind == "route-missing" else None)
    return (
        each.node == each.bind == Result("NXDOMAIN")
        and not each.node.is_secure
        and any("opt-out" in zone.options and zone.apex in parents for zone in each.scene.copies)
    )


TOLERATED: dict[str, Callable[[Comparison], bool]] = {
    "A denial with opt-out is insecure (RFC 5155 section 9.2). BIND sets AD for all of a mirror.": (
        _lacks_ad_in_opt_out_copy
    ),
}
"""The conditions of intended differences, by reason. `configuration` avoids several more."""


def evaluate(each: Comparison) -> str | None:
    """Return the broken rule, the reason for an intended difference, or None."""
    if each.is_forged(each.node) and FAILURE in (each.bind, each.unbound):
        return ACCEPTS_FORGED
    if each.node == each.bind and each.node.is_secure == each.bind.is_secure:
        return None
    return next((reason for reason, covers in TOLERATED.items() if covers(each)), UNEXPLAINED)
