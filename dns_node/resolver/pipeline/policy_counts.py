"""Counts the client queries that the rules of each policy zone have matched."""

from collections import Counter
from collections.abc import Iterable

from dns_node.resolver.policy.decision import Match
from dns_node.transports.envelopes import LOCAL_TAG
from dns_node.wire.rrset import WireName


class PolicyCounts:
    """The counts of one worker, which outlive changes of its policy.

    Each combination of matches has a number, its *tag*. The message cache keeps the tag with the
    reply, so that a cached reply is counted without a look at the rules.
    """

    def __init__(self) -> None:
        self._tags: dict[frozenset[Match], int] = {frozenset(): 0}
        self._queries: Counter[int] = Counter()

    def tag(self, matches: Iterable[Match]) -> int:
        """Return the tag of a query with these *matches*; 0 if there are none."""
        return self._tags.setdefault(frozenset(matches), LOCAL_TAG + len(self._tags))

    def add(self, tag: int, queries: int = 1) -> None:
        """Count *queries* with this *tag*."""
        self._queries[tag] += queries

    def of_zone(self, apex: WireName) -> dict[str, int]:
        """Return the number of queries that matched the policy zone *apex*, by action."""
        found: Counter[str] = Counter()
        for matches, tag in self._tags.items():
            found.update({kind.label: self._queries[tag] for zone, kind in matches if zone == apex})
        return dict(+found)
