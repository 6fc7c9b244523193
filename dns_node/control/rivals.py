"""Nodes take turns at a signed zone.

The node nearest to the leader would win every race for the next serial.  So a node whose change was
refused because another came first has a *claim* on the zone, and the others hold their changes back
until it has made one.  Claims count in the order of the log, which all nodes see, so no message is
needed.  Only progress depends on them: apply checks the serial in any case.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any, Final

from dns_node.cluster.operations.command import Applied, Collided, Outcome
from dns_node.control.turns import Turns
from dns_node.dns.wire.rrset import WireName

CLAIM_S: Final = (0.25, 0.5, 1.0, 2.0)
"""How long a claim lasts.  The first is short, because the node may never try again.  A node that
is refused again after half of that time gets the next; after the last one it gets none."""
REMEMBERED_S: Final = 10.0
"""So long after its last claim, a node begins with the first again."""
WAIT_S: Final = max(CLAIM_S)
"""One try of a change waits no longer for claims, however many follow each other."""


@dataclass(slots=True)
class _Claim:
    """It lasts *until_s*, and is the node's *count*-th in a row.  Changes wait for its *turn*."""

    turn: Turns
    until_s: float = 0.0
    count: int = 0

    @property
    def length_s(self) -> float:
        return CLAIM_S[self.count - 1] if self.count else 0.0


class Rivals:
    """The claims that *node* knows of.  *find_author(revision)* returns the node that made a
    revision; *clock* is the reactor."""

    def __init__(self, node: str, find_author: Callable[[int], str | None], clock: Any):
        self._node, self._find_author, self._clock = node, find_author, clock
        self.zones: dict[WireName, dict[str | None, _Claim]] = {}
        """By apex and node, the oldest claim first."""

    def note(self, outcomes: Iterable[tuple[bytes, Outcome]]) -> None:
        """Take note of the *outcomes* of commands that this node has just applied."""
        if self.zones:
            self._forget()
        served = []
        for _, outcome in outcomes:
            if type(outcome) is Collided:
                for apex in outcome.zones:
                    self._claim(apex, outcome.node)
            elif self.zones and isinstance(outcome, Applied):
                for apex, _serial in outcome.zones:
                    if claims := self.zones.get(apex):
                        served.append(self._serve(claims, self._find_author(outcome.revision)))
        for claim in filter(None, served):
            claim.turn.end()

    async def let_pass(self, apexes: Iterable[WireName]) -> None:
        """Return when no other node comes before this one at any of the zones at *apexes*, or after
        `WAIT_S`."""
        until_s = self._clock.seconds() + WAIT_S
        for apex in apexes:
            while claim := self._find_earlier(apex):
                patience_s = min(until_s, claim.until_s) - self._clock.seconds()
                if patience_s <= 0:
                    break
                if await claim.turn.take(patience_s):
                    claim.turn.end()

    def _find_earlier(self, apex: WireName) -> _Claim | None:
        """Return the first claim that still lasts and comes before that of this node."""
        for node, claim in self.zones.get(apex, {}).items():
            if node == self._node:
                break
            if claim.until_s > self._clock.seconds():
                return claim
        return None

    def _claim(self, apex: WireName, node: str) -> None:
        claims, now_s = self.zones.setdefault(apex, {}), self._clock.seconds()
        if node not in claims:
            claims[node] = _Claim(Turns(self._clock, is_taken=True))
        claim = claims[node]
        if claim.until_s - now_s <= claim.length_s / 2 and claim.count < len(CLAIM_S):
            claim.count += 1
            claim.until_s = now_s + claim.length_s

    def _serve(self, claims: dict[str | None, _Claim], node: str | None) -> _Claim | None:
        """Remove the claim of *node* from *claims*, and return it.  The later claims start again,
        because their nodes have been waiting."""
        if node not in claims:
            return None
        for other in reversed(claims):
            if other == node:
                break
            claims[other].until_s = self._clock.seconds() + claims[other].length_s
        return claims.pop(node)

    def _forget(self) -> None:
        oldest_s = self._clock.seconds() - REMEMBERED_S
        for apex, claims in list(self.zones.items()):
            for node in [node for node, claim in claims.items() if claim.until_s < oldest_s]:
                del claims[node]
            if not claims:
                del self.zones[apex]
