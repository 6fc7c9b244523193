"""Determines the clients of each view in ``named.conf``."""

from collections.abc import Iterator, Mapping, Sequence
from itertools import chain
from typing import Final

from dns_node.integrations.importing.bind.match_lists import (
    ALL,
    ELSEWHERE,
    Elements,
    Estimate,
    MatchLists,
    Place,
)
from dns_node.integrations.importing.bind.named_syntax import Statement
from dns_node.integrations.importing.model.clients import EVERYBODY, NOBODY, Addresses, Clients

Reach = Mapping[str, Addresses]
"""The addresses from which requests get a view in BIND, by TSIG key. The entry '' is for unsigned
requests and for all keys without an entry."""

FROM_EVERYWHERE: Final[Reach] = {"": EVERYBODY}
_YES: Final = ("yes", "true", "1")


def find_reaches(views: Sequence[Statement], lists: MatchLists) -> list[Reach]:
    """Return the addresses from which requests get each of *views* in BIND."""
    elements = [_elements_of(view, lists) for view in views]
    keys = ("", *lists.keys(tuple(chain(*elements))))
    by_key = {key: list(_select(elements, lists, key)) for key in keys}
    return [{key: by_key[key][number] for key in keys} for number in range(len(views))]


def find_clients(views: Sequence[Statement], lists: MatchLists) -> tuple[list[Clients], int | None]:
    """Return the clients that each of *views* has after the import, and the index of the catch-all
    view (None if there is none)."""
    reaches = find_reaches(views, lists)
    public = next((number for number, each in enumerate(reaches) if each[""].is_public), None)
    places = _assign_places(views, lists)
    found = [
        Clients(
            reach[""],
            tuple(_selecting_keys(view, reach, lists)),
            tuple(code for kind, code in places[number] if kind == "country"),
            tuple(code for kind, code in places[number] if kind == "continent"),
        )
        for number, (view, reach) in enumerate(zip(views, reaches, strict=True))
    ]
    return found, public


def _select(
    views: Sequence[Elements], lists: MatchLists, key: str = "", place: Place = ELSEWHERE
) -> Iterator[Addresses]:
    """Yield the addresses from which a client with *key* at *place* gets each of *views*."""
    taken = NOBODY
    for elements in views:
        yield lists.allowed(elements, key, place) - taken
        # Clients that a view loses to an unknown exception must not get a later view instead.
        taken |= lists.allowed(elements, key, place, Estimate.LIKELY)


def _selecting_keys(view: Statement, reach: Reach, lists: MatchLists) -> Iterator[str]:
    """Yield the keys that select *view*. Here a key does so from every address, or not at all."""
    for key, addresses in reach.items():
        if addresses <= reach[""]:
            continue
        if addresses == EVERYBODY:
            yield key
        else:
            what = (
                f"the key {key} selects it only from some addresses, so here it selects no view. "
                f"Put key {key} first in match-clients, and !key {key} in earlier views."
            )
            lists.leave(view.where, f'view "{view.value}": {what}')


def _assign_places(views: Sequence[Statement], lists: MatchLists) -> list[list[Place]]:
    """Return the countries and continents that select each of *views*."""
    elements = [_elements_of(view, lists) for view in views]
    elsewhere = list(_select(elements, lists))
    places = lists.places(tuple(chain(*elements)))
    found: list[list[Place]] = [[] for _ in views]
    for place in places:
        there = list(_select(elements, lists, place=place))
        gains = [(after - before).size for before, after in zip(elsewhere, there, strict=True)]
        number = gains.index(max(gains))
        is_in_continent = place[0] == "country" and "continent" in dict(places)
        if gains[number] and there[number].is_public:
            found[number].append(place)
        elif there != elsewhere or is_in_continent:
            what = "its clients get the view of their address or continent here."
            lists.leave(views[0].where, f"geoip {' '.join(place)} has no view; {what}")
    return found


def _elements_of(view: Statement, lists: MatchLists) -> Elements:
    """Return a view's ``match-clients`` list, or an empty list if the view has a further condition
    without which other clients would get its records."""
    parts = {one.name: one for one in view.items}
    elements = parts["match-clients"].items if "match-clients" in parts else ALL
    if (one := parts.get("match-destinations")) and not lists.has_all_destinations(one.items):
        is_lost = True
    elif (one := parts.get("match-recursive-only")) and one.value.lower() in _YES:
        # Any client can ask for recursion, but the view must not displace the catch-all view.
        is_lost = lists.allowed(elements, place=ELSEWHERE).is_public
    else:
        return elements
    effect = "nobody gets this view" if is_lost else "match-clients alone decides"
    lists.leave(one.where, f'view "{view.value}": {one.name} has no counterpart, so {effect}.')
    return () if is_lost else elements
