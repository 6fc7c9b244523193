"""Checks of `views` that compare the views with each other."""

from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Any, Final

from dns_node.config.nested_views import outer_views, with_inherited
from dns_node.config.network_ranges import Ranges, first_owners, spans_of
from dns_node.config.section import section_shape
from dns_node.config.typed_values import PROBLEMS_MAX, UNREADABLE, ParseContext, Shape, list_of
from dns_node.config.views_section import ViewSection
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Message

VIEWS_MAX: Final = 64


def view_list() -> Shape:
    """Return the parser for a list of views. Conflicts between views are recorded as problems, but
    the list is still returned, so that a value that is already stored keeps working: the first
    matching view wins."""
    inner = list_of(section_shape(ViewSection))

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if isinstance(value, list) and len(value) > VIEWS_MAX:
            return reading.refuse(path, f"there are {len(value)} views; {VIEWS_MAX} are allowed.")
        views = inner.read(value, path, reading)
        if views is UNREADABLE:
            return views
        reading.problems += islice(_find_mistakes(views, value, path), PROBLEMS_MAX)
        return with_inherited(views)

    return Shape(inner.expected, read, is_list=True)


def _find_mistakes(
    views: Sequence[ViewSection], written: Sequence[Any], path: str
) -> Iterator[Problem]:
    ranges = first_owners([view.networks for view in views])
    taken: dict[tuple[str, str], int] = {}
    for number, view in enumerate(views):
        here = f"{path}.{number}"
        if taken.setdefault(("name", view.name), number) != number:
            yield Problem(f"{here}.name", f"two views are called {view.name}.", "Rename one.")
        outermost = (*outer_views(views, view.name), view.name)[0] if view.within else ""
        if any(each.name == outermost and each.within == view.name for each in views):
            text, fallback = "the view {view} would lie within itself.", "views form a loop."
            yield Problem(f"{here}.within", Message.quoting(text, fallback, view=view.name))
        # A view for devices may be empty for a while, as they are assigned one by one.
        is_for_devices = "devices" in written[number]
        if not (view.networks or view.countries or view.continents or view.keys or is_for_devices):
            hint = "Give it networks, devices, countries, continents or keys."
            fallback = "a view would have no clients."
            what = Message.quoting("the view {view} has no clients.", fallback, view=view.name)
            yield Problem(here, what, hint)
        for key in ("keys", "devices", "countries", "continents"):
            for item in getattr(view, key):
                if (first := taken.setdefault((key, item), number)) != number:
                    what = Message.quoting(
                        "{item} belongs to the view {view} already.",
                        "an item belongs to another view already.",
                        item=item,
                        view=views[first].name,
                    )
                    yield Problem(f"{here}.{key}", what, "Remove it from one of them.")
        for at, text in enumerate(view.networks):
            if number not in (owners := _owners_within(ranges, text, number)):
                yield _shadowed_problem(f"{here}.networks.{at}", text, view, views[min(owners)])
        if places := (*view.countries, *view.continents):
            owners = _owners_within(ranges, "any", number)
            if max(owners) < number:
                yield _shadowed_problem(here, places[0], view, views[max(owners)])


def find_place(views: Sequence[ViewSection], number: int) -> int:
    """Return the index to which ``views[number]`` must move so that clients can match each of its
    networks.

    The first matching view wins, so earlier views may cover a network completely. The result is the
    highest index that avoids this, or *number* if the view need not move.
    """
    ranges, view = first_owners([each.networks for each in views]), views[number]
    networks = (*view.networks, *(("any",) if view.countries or view.continents else ()))
    return min([number, *(max(_owners_within(ranges, text, number)) for text in networks)])


def _owners_within(ranges: dict[int, Ranges], network: str, wanted: int) -> set[int]:
    """Return the indexes of the views that are the first match for some address in *network*. To
    save time, return only *wanted* if that view is the first match for the network's first
    address."""
    found: set[int] = set()
    for size, first, end in spans_of(network):
        starts, owners = ranges[size]
        at = bisect_right(starts, first) - 1
        if owners[at] == wanted:
            return {wanted}
        found.update(owners[at : bisect_left(starts, end)])
    return found


def _shadowed_problem(where: str, clients: str, view: ViewSection, earlier: ViewSection) -> Problem:
    if clients in earlier.networks:
        text = "{clients} can't be in both the view {earlier} and the view {view}."
        fallback, hint = "this network can't be in two views.", "Remove it from one of them."
    else:
        text = (
            "{clients} of the view {view} overlaps with the view {earlier}, which comes first, so "
            "no client can match it."
        )
        fallback = "an earlier view has all of these clients."
        hint = "Put the view with the narrower network first."
    what = Message.quoting(text, fallback, clients=clients, view=view.name, earlier=earlier.name)
    return Problem(where, what, hint)
