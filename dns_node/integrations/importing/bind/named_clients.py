"""Determines the clients of each view in ``named.conf``."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain
from typing import Final

from dns_node.integrations.importing.bind.match_lists import (
    ALL,
    ELSEWHERE,
    Elements,
    Estimate,
    MatchLists,
    Place,
    Places,
)
from dns_node.integrations.importing.bind.named_syntax import Statement
from dns_node.integrations.importing.model.clients import EVERYBODY, NOBODY, Addresses, Clients
from dns_node.integrations.importing.model.differences import Gap

Reach = Mapping[str, Addresses]
"""The addresses from which requests get a view in BIND, by TSIG key. The entry '' is for unsigned
requests and for all keys without an entry."""

FROM_EVERYWHERE: Final[Reach] = {"": EVERYBODY}
_YES: Final = ("yes", "true", "1")


# Orders the countries and continents in ``match-clients`` among the views. BIND can combine a place
# with addresses, and exclude it. Here a place belongs to one view, and the first view that has a
# client's address or place wins. Each place gets the position that serves most of its clients as
# BIND did, and gives none of them another view.
@dataclass(frozen=True, slots=True)
class Placement:
    """The clients of a place get the view at index *source* (None: they are refused), unless a view
    before index *position* has their address."""

    position: int
    source: int | None


def place_clients(
    places: Sequence[Place],
    answered: Callable[[Places], list[Addresses]],
    public: int | None,
    report: Callable[[Place, str], None],
) -> dict[Place, Placement | None]:
    """Return the placement of each of *places*, or None if the address alone may decide.

    *answered* returns the addresses from which a client in some places gets each view in BIND.
    *public* is the index of the catch-all view. *report* records what a place loses.
    """
    order = _Order(answered(ELSEWHERE), public)
    continents = [place for place in places if place[0] == "continent"]
    found: dict[Place, Placement | None] = {}
    for place in (*continents, *(place for place in places if place not in continents)):
        # Any country may be on any continent, as far as the configuration tells.
        others = [] if place in continents else continents
        cases = [(answered((place,)), None), *((answered((place, c)), found[c]) for c in others)]
        found[place], lost = order.choose(cases)
        if lost:
            report(place, "its view also depends on the address, so some clients are refused here.")
        if (placement := found[place]) and placement.source in (None, public):
            report(place, "it is excluded from views only on nodes that have a geo_database.")
    return {place: found[place] for place in places}


_Case = tuple[Sequence[Addresses], Placement | None]
"""The addresses that get each view in BIND, and the placement of the clients' continent."""


@dataclass(frozen=True, slots=True)
class _Order:
    """The *addresses* of each view for clients in no listed place; *public* is matched last."""

    addresses: Sequence[Addresses]
    public: int | None

    def choose(self, cases: Sequence[_Case]) -> tuple[Placement | None, int]:
        """Return the best placement for *cases*, and a measure of the clients that it loses."""
        losses: dict[Placement | None, int] = {}
        for candidate in self._candidates(cases):
            results = [(there, self._views(candidate, continent)) for there, continent in cases]
            pairs = [(was, here.get(n, NOBODY)) for there, here in results
                     for n, was in enumerate(there)]  # fmt: skip
            if all(now <= was for was, now in pairs):
                losses[candidate] = sum((was - now).size for was, now in pairs)
                if not losses[candidate]:
                    break
        return min(losses.items(), key=lambda each: each[1])

    def _candidates(self, cases: Sequence[_Case]) -> Iterator[Placement | None]:
        """Yield the placements to try, simplest first. The last one refuses all, and is safe."""
        count = len(self.addresses)
        sources = [n for n in range(count) if any(there[n] for there, _ in cases)]
        yield None
        yield from (Placement(source, source) for source in sources)
        for source in (*sources, None):
            yield from (Placement(position, source) for position in range(count, -1, -1))

    def _views(self, *placements: Placement | None) -> Mapping[int | None, Addresses]:
        """Return the addresses that get each view here, for a client with these *placements*."""
        # A view that is added for places goes before the view at its position.
        first = min(
            filter(None, placements),
            key=lambda each: (each.position, each.position == each.source),
            default=None,
        )
        if first is None:
            return dict(enumerate(self.addresses))
        earlier = enumerate(self.addresses[: first.position])
        found: dict[int | None, Addresses] = {n: each for n, each in earlier if n != self.public}
        rest = EVERYBODY
        for each in found.values():
            rest -= each
        found[first.source] = found.get(first.source, NOBODY) | rest
        return found


@dataclass(frozen=True, slots=True)
class Selection:
    """The *clients* of one view after the import. They get the contents of BIND's view at index
    *source*, or nothing if that is None. The rights of that view apply to *reach*."""

    source: int | None
    clients: Clients
    reach: Reach
    is_for_places: bool = False
    """Whether the view is added to get some countries or continents ahead of other views."""


class ViewClients:
    """Evaluates the ``match-clients`` lists of *views* together.

    A client gets a view, and the rights in it, only if no earlier view may match the client. For
    queries in the catch-all view, `doubts` tells where that is uncertain.
    """

    def __init__(self, views: Sequence[Statement], lists: MatchLists):
        self._views, self._lists, self._quiet = views, lists, lists.for_other_hosts()
        self._elements = [_elements_of(view, lists) for view in views]
        likely = list(self._select(estimate=Estimate.LIKELY))
        self.public = next((n for n, each in enumerate(likely) if each.is_public), None)
        """The index of the catch-all view, if there is one."""

    def selections(self) -> Iterator[Selection]:
        """Yield the views after the import in matching order, including those without clients."""
        everything = tuple(chain(*self._elements))
        by_key = {key: list(self._select(key)) for key in ("", *self._lists.keys(everything))}
        places = self._lists.places(everything)
        placements = place_clients(places, self._answered, self.public, self._report_place)
        for number, addresses in enumerate(self._answered(ELSEWHERE)):
            yield from _added_views(placements, number)
            reach = {key: each[number] for key, each in by_key.items()}
            keys = tuple(self._selecting_keys(number, reach, placements))
            own = [p for p, each in placements.items() if each == Placement(number, number)]
            yield Selection(
                number, replace(_clients_in(own), addresses=addresses, keys=keys), reach
            )
        yield from _added_views(placements, len(self._views))

    def doubts(self) -> Iterator[tuple[int, Addresses, MatchLists]]:
        """Report each view whose clients are not known exactly. If it precedes the catch-all view,
        yield its index, the addresses in doubt, and the lists as they apply to its clients."""
        neighbours = self._lists.for_neighbours()
        for number, elements in enumerate(self._elements[:-1]):
            most = self._quiet.allowed(elements, "", ELSEWHERE, Estimate.MOST)
            doubtful = most - self._quiet.allowed(elements, "", ELSEWHERE, Estimate.LIKELY)
            if not doubtful:
                continue
            view = self._views[number]
            what = (
                f"any client in {doubtful.networks()[0]} may belong to it, so later views give no "
                "private zones, transfers or updates there. Write addresses into match-clients."
            )
            self._lists.leave(view.where, f'view "{view.value}": {what}')
            if self.public is not None and number < self.public:
                others = MatchLists({**self._quiet.acls, "localnets": ()}, (), self._quiet.leave)
                is_local = not doubtful & others.allowed(elements, "", ELSEWHERE, Estimate.MOST)
                yield number, doubtful, neighbours if is_local else self._quiet

    def _select(
        self, key: str = "", places: Places = ELSEWHERE, estimate: Estimate = Estimate.MOST
    ) -> Iterator[Addresses]:
        """Yield the addresses from which a client with *key* in *places* gets each view. *estimate*
        tells which clients the earlier views take."""
        taken = NOBODY
        for elements in self._elements:
            yield self._lists.allowed(elements, key, places) - taken
            taken |= self._quiet.allowed(elements, key, places, estimate)

    def _answered(self, places: Places) -> list[Addresses]:
        """Return the addresses from which each view answers unsigned queries from *places*."""
        found = list(self._select(places=places))
        if self.public is not None:
            found[self.public] = list(self._select("", places, Estimate.LIKELY))[self.public]
        return found

    def _selecting_keys(
        self, number: int, reach: Reach, placements: Mapping[Place, Placement | None]
    ) -> Iterator[str]:
        """Yield the keys that select a view. Here a key does so from everywhere, or not at all."""
        view = self._views[number]
        # Any key may get the catch-all view from places whose clients are not refused.
        places = [
            place
            for place, placement in placements.items()
            if number != self.public or (placement and placement.source is None)
        ]
        for key, addresses in reach.items():
            if addresses <= reach[""]:
                continue
            abroad = (list(self._select(key, (place,)))[number] for place in places)
            if all(each == EVERYBODY for each in chain([addresses], abroad)):
                yield key
            else:
                what = (
                    f"the key {key} selects it only from some addresses, so here it selects no "
                    f"view. Put key {key} first in match-clients, and !key {key} in earlier views."
                )
                self._lists.leave(view.where, f'view "{view.value}": {what}')

    def _report_place(self, place: Place, what: str) -> None:
        self._lists.leave(self._views[0].where, f"geoip {' '.join(place)}: {what}")


def _added_views(placements: Mapping[Place, Placement | None], number: int) -> Iterator[Selection]:
    """Yield the views for places that go before the view at index *number*, countries first."""
    found: dict[tuple[bool, int | None], list[Place]] = {}
    for place, each in placements.items():
        if each and each.position == number != each.source:
            found.setdefault((place[0] != "country", each.source), []).append(place)
    for (_, source), places in sorted(found.items(), key=lambda each: each[0][0]):
        yield Selection(source, _clients_in(places), {"": NOBODY}, is_for_places=True)


def _clients_in(places: Sequence[Place]) -> Clients:
    return Clients(
        countries=tuple(code for kind, code in places if kind == "country"),
        continents=tuple(code for kind, code in places if kind == "continent"),
    )


def _elements_of(view: Statement, lists: MatchLists) -> Elements:
    """Return a view's ``match-clients`` list, or an empty list if the view has a further condition
    without which other clients would get its records."""
    parts = {one.name: one for one in view.items}
    elements = parts["match-clients"].items if "match-clients" in parts else ALL
    if (one := parts.get("match-destinations")) and not lists.has_all_destinations(one.items):
        is_lost = True
    elif (one := parts.get("match-recursive-only")) and one.value.lower() in _YES:
        # Any client can ask for recursion, but the view must not displace the catch-all view.
        is_lost = lists.allowed(elements, places=ELSEWHERE).is_public
    else:
        return elements
    effect = "nobody gets this view" if is_lost else "match-clients alone decides"
    lists.leave(
        one.where,
        f'view "{view.value}": {one.name} has no counterpart, so {effect}.',
        gap=None if is_lost else Gap.ADMITS_MORE,
        is_exposing=not is_lost,
    )
    return () if is_lost else elements
