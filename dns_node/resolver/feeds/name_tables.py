"""Builds the rule tables for single names. A long list that has only grown keeps its table."""

import io
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from typing import Final

from dns_node.resolver.feeds.name_entries import parse_entry
from dns_node.resolver.policy.name_lists import make_soa
from dns_node.resolver.policy.rpz_rules import Action, RuleKey, SkippedRules
from dns_node.resolver.policy.rpz_table import Table
from dns_node.resolver.policy.table_writer import TableWriter
from dns_node.wire.rrset import WireName

KEPT_ENTRIES_MIN: Final = 64

MakeRules = Callable[[list[WireName]], Iterable[tuple[RuleKey, Action]]]


class _GrowingTable:
    """The `table` of the zone at *apex* for the entries `texts`."""

    table: Table

    def __init__(self, apex: WireName, exceptions: Sequence[WireName]):
        self.source = apex, exceptions
        self.texts: tuple[str, ...] = ()
        self._rules: dict[RuleKey, Action] = {}
        self._writer = TableWriter(apex, SkippedRules(), io.BytesIO())

    def extend_to(self, texts: tuple[str, ...], make_rules: MakeRules) -> bool:
        """Add the rules for the new entries at the end of *texts*. Return False, and change
        nothing, if any existing rule would have to change."""
        if texts[: len(self.texts)] != self.texts:
            return False
        rules = dict(make_rules([parse_entry(each).name for each in texts[len(self.texts) :]]))
        if any(self._rules.get(key, action) != action for key, action in rules.items()):
            return False
        if new := [each for each in rules.items() if each[0] not in self._rules]:
            self._writer.add(new)
            target = io.BytesIO()
            self._writer.finish(make_soa(1), target)
            self.table = Table(target.getvalue())
        self._rules |= rules
        self.texts = texts
        return True


_recent: Final = deque[_GrowingTable](maxlen=8)


def name_table(
    apex: WireName,
    texts: tuple[str, ...],
    make_rules: MakeRules,
    exceptions: Sequence[WireName] = (),
) -> Table:
    """Return the table for the entries *texts*, of which there must be at least one. *make_rules*
    returns the rules for some of their names, and may depend only on *apex* and *exceptions*."""
    for known in _recent:
        if known.source == (apex, exceptions) and known.extend_to(texts, make_rules):
            return known.table
    new = _GrowingTable(apex, exceptions)
    new.extend_to(texts, make_rules)
    if len(texts) >= KEPT_ENTRIES_MIN:
        _recent.appendleft(new)
    return new.table
