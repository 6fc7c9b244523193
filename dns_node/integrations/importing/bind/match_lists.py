"""Evaluates the address match lists of ``named.conf``.

The first element that a client matches decides. A nested list counts as a match only for clients
that it accepts; for those it rejects, evaluation continues in the outer list.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum
from itertools import groupby
from typing import Final

from dns_node.integrations.importing.bind.named_syntax import Statement
from dns_node.integrations.importing.model.clients import EVERYBODY, LOOPBACK, NOBODY, Addresses
from dns_node.integrations.importing.model.configuration import (
    ProblemReporter,
    read_network,
    report_into,
)
from dns_node.wire.key_names import canonical_key_name

Elements = tuple[Statement, ...]
Place = tuple[str, str]
"""A location, as a kind (``country`` or ``continent``) and a code."""
Places = tuple[Place, ...]

ALL: Final[Elements] = (Statement(("any",), (), ""),)
ELSEWHERE: Final[Places] = ()
"""The places of a client whose country and continent no list names."""
_GEOIP: Final = re.compile(
    r"geoip(?: db \S+ |_\w+db_| )(country|continent)[ _]([a-z]{2})", re.IGNORECASE
)
_ANY: Final = ("0.0.0.0/0", "::/0")
_DEPTH_MAX: Final = 32


class Estimate(Enum):
    """The result that is wanted from a list with elements that can't be evaluated."""

    FEWEST = -1
    """The clients that the list certainly accepts."""
    LIKELY = 0
    """The clients that the list accepts if these elements match nobody."""
    MOST = 1
    """All clients that the list may accept."""


@dataclass(frozen=True, slots=True)
class _Case:
    key: str
    places: Places | None
    estimate: Estimate


@dataclass(slots=True)
class MatchLists:
    """Evaluates address match lists, which may refer to *acls*. *interfaces* are the old server's
    addresses with their prefix lengths, or None if unknown. *leave* records problems."""

    acls: Mapping[str, Elements]
    interfaces: Sequence[str] | None
    leave: ProblemReporter
    _known: dict[tuple[str, _Case], Addresses] = field(default_factory=dict)

    def allowed(
        self,
        elements: Elements,
        key: str = "",
        places: Places | None = None,
        estimate: Estimate = Estimate.FEWEST,
    ) -> Addresses:
        """Return the addresses from which the list *elements* accepts a client that signs with
        *key* ('' for none) and is in just these *places* (None if unknown)."""
        return self._evaluate(elements, _Case(key, places, estimate), 0)

    def for_other_hosts(self) -> MatchLists:
        """Return a copy that reports nothing, and in which an unknown ``localhost`` is loopback.
        The old server has all data, so it gains nothing in whichever view it is."""
        loopback = tuple(Statement((each,), (), "") for each in LOOPBACK.networks())
        acls = {**self.acls, "localhost": loopback} if self.interfaces is None else self.acls
        return MatchLists(acls, self.interfaces, report_into([]))

    def for_neighbours(self) -> MatchLists:
        """Return a copy that reports nothing, for clients that are known to be in ``localnets``."""
        return MatchLists(self.acls, _ANY, report_into([]))

    def keys(self, elements: Elements) -> list[str]:
        """Return the keys that *elements* name, directly or through other lists."""
        found = (one.value for one in self._flatten(elements) if one.name == "key" and one.value)
        return list(dict.fromkeys(map(canonical_key_name, found)))

    def places(self, elements: Elements) -> list[Place]:
        """Return the countries and continents that *elements* name."""
        return list(dict.fromkeys(filter(None, map(_place_of, self._flatten(elements)))))

    def spell(self, addresses: Addresses, elements: Elements) -> list[str]:
        """Return *addresses* as networks, as far as possible as they are written in *elements*."""
        named = dict.fromkeys(read_network(one.name) for one in self._flatten(elements))
        written = [each for each in named if each]
        if not Addresses.of(*written) <= addresses:
            written = []
        rest = addresses - Addresses.of(*written)
        return [*written, *filter(None, map(read_network, rest.networks()))]

    def has_all_destinations(self, elements: Elements) -> bool:
        """Return whether *elements* accept every address of the old server."""
        if elements and elements[0].name in ("localhost", "localnets"):
            return True
        return (self._hosts() or EVERYBODY) <= self.allowed(elements)

    def resolved_by_default(self, where: str) -> Addresses:
        """Return the clients that BIND allows recursion by default, for the view at *where*, which
        has no ``allow-recursion``."""
        label = "allow-recursion is not set, and BIND's default is localnets"
        return self._local(Statement(("localnets",), (), where), label)

    def _flatten(self, elements: Elements, *, merged_only: bool = False) -> Iterator[Statement]:
        """Yield *elements* without signs, with nested lists expanded. With *merged_only*, lists
        that have a negated element stay as they are; BIND merges all others into their parent."""
        pending, expanded = list(reversed(elements)), set()
        while pending:
            _, element = _without_sign(pending.pop())
            inner = self.acls.get(element.name) if element.name else element.items
            if inner is None or (merged_only and any(map(_is_negative, inner))):
                yield element
            elif not element.name or element.name not in expanded:
                expanded.add(element.name)
                pending += reversed(inner)

    def _merge(self, elements: Elements) -> dict[str | Statement, bool]:
        """Return the networks and other elements of a list in order, and whether each denies."""
        found: dict[str | Statement, bool] = {}
        for is_denied, element in map(_without_sign, elements):
            for part in self._flatten((element,), merged_only=True):
                for each in _ANY if part.name == "any" else (read_network(part.name) or part,):
                    found.setdefault(each, is_denied)
                    # In BIND, a negated list also negates an earlier entry for the same network.
                    if is_denied and part is not element and isinstance(each, str):
                        found[each] = True
        return found

    def _evaluate(self, elements: Elements, case: _Case, depth: int) -> Addresses:
        allowed, undecided = NOBODY, EVERYBODY
        opposite = replace(case, estimate=Estimate(-case.estimate.value))
        for is_denied, run in groupby(self._merge(elements).items(), key=lambda each: each[1]):
            networks, matched = [], NOBODY
            for element, _ in run:
                if isinstance(element, str):
                    networks.append(element)
                else:
                    matched |= self._matched(element, opposite if is_denied else case, depth)
            matched |= Addresses.of(*networks)
            if not is_denied:
                allowed |= matched & undecided
            undecided -= matched
        return allowed

    def _matched(self, element: Statement, case: _Case, depth: int) -> Addresses:
        word = element.name
        assumed = EVERYBODY if case.estimate is Estimate.MOST else NOBODY
        if word == "key" and element.value:
            return EVERYBODY if case.key == canonical_key_name(element.value) != "" else NOBODY
        if case.places is not None and (place := _place_of(element)):
            return EVERYBODY if place in case.places else NOBODY
        if word in ("localhost", "localnets") and (self.interfaces is not None or not assumed):
            return self._local(element, word)
        if not word and depth < _DEPTH_MAX:
            return self._evaluate(element.items, case, depth + 1)
        if word in self.acls and depth < _DEPTH_MAX:
            if (word, case) not in self._known:
                self._known[word, case] = assumed  # The list may name itself.
                self._known[word, case] = self._evaluate(self.acls[word], case, depth + 1)
            return self._known[word, case]
        if case.estimate is not Estimate.LIKELY:
            effect = "excludes every client" if assumed else "matches no client"
            what = f"{' '.join(element.words)} can't be evaluated, so it {effect} here."
            self.leave(element.where, f"{what} Write its addresses into the list.")
        return assumed

    def _hosts(self) -> Addresses:
        return Addresses.of(*(each.partition("/")[0] for each in self.interfaces or ()))

    def _local(self, element: Statement, label: str) -> Addresses:
        if self.interfaces is None:
            what = "the addresses of the old machine are unknown, so only loopback counts."
            self.leave(element.where, f"{label}: {what} Write them into the list.")
            return LOOPBACK
        found = Addresses.of(*self.interfaces) if element.name == "localnets" else self._hosts()
        what = f"taken as {', '.join(found.networks())}; it won't follow changes of this machine."
        self.leave(element.where, f"{label}: {what}")
        return found


def _is_negative(element: Statement) -> bool:
    return element.name.startswith("!") or element.name == "none"


def _without_sign(element: Statement) -> tuple[bool, Statement]:
    """Return whether *element* is negated, and the element without its negation."""
    is_denied = element.name.startswith("!")
    if is_denied:
        words = (element.words[0][1:], *element.words[1:])
        element = replace(element, words=words if words[0] else words[1:])
    return (not is_denied, ALL[0]) if element.name == "none" else (is_denied, element)


def _place_of(element: Statement) -> Place | None:
    place = _GEOIP.fullmatch(" ".join(element.words))
    return (place[1].lower(), place[2].upper()) if place else None
