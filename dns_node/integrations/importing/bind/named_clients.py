"""Evaluates the address match lists of ``named.conf``, to determine the clients of each view.

The first element that a client matches decides. A nested list counts as a match only for clients
that it accepts; for those it rejects, evaluation continues in the outer list.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import groupby
from typing import Final

from dns_node.integrations.importing.bind.named_access import LOCAL
from dns_node.integrations.importing.bind.named_syntax import Statement
from dns_node.integrations.importing.model.clients import (
    EVERYBODY,
    NOBODY,
    Addresses,
    Clients,
    first_matches,
)
from dns_node.integrations.importing.model.configuration import (
    ProblemReporter,
    read_network,
)
from dns_node.wire.key_names import canonical_key_name

Elements = tuple[Statement, ...]
Mark = tuple[str, str]
"""A client attribute other than its address, as a kind (``key``, ``country`` or ``continent``) and
a value."""

ALL: Final[Elements] = (Statement(("any",), (), ""),)
_NO_MARK: Final[Mark] = ("", "")
_GEOIP: Final = re.compile(
    r"geoip(?: db \S+ |_\w+db_| )(country|continent)[ _]([a-z]{2})", re.IGNORECASE
)
_YES: Final = ("yes", "true", "1")
_DEPTH_MAX: Final = 32


@dataclass(slots=True)
class MatchLists:
    """Evaluates address match lists, which may refer to *acls*. *interfaces* are the old server's
    addresses with their prefix lengths, or None if unknown. *leave* records problems.

    An unsupported element matches nobody, or everybody where a match excludes the client.
    """

    acls: Mapping[str, Elements]
    interfaces: Sequence[str] | None
    leave: ProblemReporter
    marks: dict[Mark, None] = field(default_factory=dict)
    """The keys, countries and continents seen in the lists so far."""
    _known: dict[tuple[str, Mark, bool], Addresses] = field(default_factory=dict)

    def allowed(
        self, elements: Elements, mark: Mark = _NO_MARK, depth: int = 0, *, is_negated: bool = False
    ) -> Addresses:
        """Return the addresses from which the list *elements* accepts a client that has the
        attribute *mark*. The list *is_negated* if an outer list excludes those clients."""
        allowed, undecided = NOBODY, EVERYBODY
        for is_denied, run in groupby(map(_without_sign, elements), key=lambda each: each[0]):
            plain, matched = [], NOBODY
            for _, element in run:
                if network := read_network(element.name):
                    plain.append(network)
                else:
                    matched |= self._matched(
                        element, mark, depth, is_negated=is_negated != is_denied
                    )
            matched |= Addresses.of(*plain)
            if not is_denied:
                allowed |= matched & undecided
            undecided -= matched
        return allowed

    def resolved_by_default(self, where: str) -> Addresses:
        """Return the clients that BIND allows recursion by default, for the view at *where*, which
        has no ``allow-recursion``."""
        label = "allow-recursion is not set, and BIND's default is localnets"
        return self._local(Statement(("localnets",), (), where), label)

    def _matched(
        self, element: Statement, mark: Mark, depth: int, *, is_negated: bool
    ) -> Addresses:
        word = element.name
        unsupported = EVERYBODY if is_negated else NOBODY
        if found := _mark_of(element):
            self.marks[found] = None
            return EVERYBODY if found == mark else NOBODY
        if element.name == "any":
            return EVERYBODY
        if element.name in ("localhost", "localnets"):
            return self._local(element, element.name)
        if not word and depth < _DEPTH_MAX:
            return self.allowed(element.items, mark, depth + 1, is_negated=is_negated)
        if word in self.acls and depth < _DEPTH_MAX:
            if (word, mark, is_negated) not in self._known:
                self._known[word, mark, is_negated] = unsupported  # It may name itself.
                self._known[word, mark, is_negated] = self.allowed(
                    self.acls[word], mark, depth + 1, is_negated=is_negated
                )
            return self._known[word, mark, is_negated]
        effect = "excludes every client" if is_negated else "matches no client"
        what = f"{' '.join(element.words)} has no counterpart, so it {effect} here."
        self.leave(element.where, what)
        return unsupported

    def _local(self, element: Statement, label: str) -> Addresses:
        if self.interfaces is None:
            what = "the addresses of the old machine are unknown, so only loopback counts."
            self.leave(element.where, f"{label}: {what} Write them into the list.")
            return Addresses.of(*LOCAL)
        hosts = (each.partition("/")[0] for each in self.interfaces)
        found = Addresses.of(*(self.interfaces if element.name == "localnets" else hosts))
        what = f"taken as {', '.join(found.networks())}; it won't follow changes of this machine."
        self.leave(element.where, f"{label}: {what}")
        return found


def _without_sign(element: Statement) -> tuple[bool, Statement]:
    """Return whether *element* is negated, and the element without its negation."""
    is_denied = element.name.startswith("!")
    if is_denied:
        words = (element.words[0][1:], *element.words[1:])
        element = replace(element, words=words if words[0] else words[1:])
    return (not is_denied, ALL[0]) if element.name == "none" else (is_denied, element)


def _mark_of(element: Statement) -> Mark | None:
    if element.name == "key":
        return "key", canonical_key_name(element.value)
    place = _GEOIP.fullmatch(" ".join(element.words))
    return (place[1].lower(), place[2].upper()) if place else None


def find_clients(views: Sequence[Statement], lists: MatchLists) -> tuple[list[Clients], int | None]:
    """Return the clients of each of *views*, and the index of the catch-all view (None if there is
    none)."""
    elements = [_elements_of(view, lists) for view in views]
    plain = first_matches(lists.allowed(each) for each in elements)
    public = next((number for number, each in enumerate(plain) if each.is_public), None)
    marks: list[list[Mark]] = [[] for _ in views]
    for mark in list(lists.marks):
        marked = first_matches(lists.allowed(each, mark) for each in elements)
        gains = [(after - before).size for before, after in zip(plain, marked, strict=True)]
        if not any(gains):
            # A country that is kept out of its continent's view needs a view before that one.
            if mark[0] == "country" and any(kind == "continent" for kind, _ in lists.marks):
                what = "its clients get the view of their continent here."
                lists.leave(views[0].where, f"geoip country {mark[1]} has no view; {what}")
            continue
        number = gains.index(max(gains))
        marks[number].append(mark)
        if mark[0] == "key" and marked[number] != EVERYBODY:
            what = f"here, requests with the key {mark[1]} get this view from every address."
            lists.leave(views[number].where, f'view "{views[number].value}": {what}')
    found = [
        Clients(
            addresses, *(tuple(_of_kind(own, kind)) for kind in ("key", "country", "continent"))
        )
        for addresses, own in zip(plain, marks, strict=True)
    ]
    return found, public


def _of_kind(marks: Sequence[Mark], wanted: str) -> Iterator[str]:
    return (value for kind, value in marks if kind == wanted)


def _elements_of(view: Statement, lists: MatchLists) -> Elements:
    """Return a view's ``match-clients`` list. A catch-all view with further, unsupported conditions
    gets an empty list, since its records would otherwise become public."""
    parts = {one.name: one for one in view.items}
    elements = parts["match-clients"].items if "match-clients" in parts else ALL
    conditions = []
    if (one := parts.get("match-destinations")) and lists.allowed(one.items) != EVERYBODY:
        conditions.append(one)
    if (one := parts.get("match-recursive-only")) and one.value.lower() in _YES:
        conditions.append(one)
    is_lost = bool(conditions) and lists.allowed(elements).is_public
    for one in conditions:
        effect = "nobody gets this view" if is_lost else "match-clients alone decides"
        lists.leave(one.where, f'view "{view.value}": {one.name} has no counterpart, so {effect}.')
    return () if is_lost else elements
