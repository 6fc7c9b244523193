"""Maps PowerDNS's table of networks onto the `views` setting.

In PowerDNS the narrowest network wins, whereas here the first matching view wins, so the views are
reordered accordingly.
"""

from collections.abc import Iterator, Sequence
from typing import Any, Final

from dns_node.config.network_ranges import spans_of
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Message

Listed = dict[str, Any]
"""One entry of the setting `views`, as parsed JSON."""

_ANY: Final = ("0.0.0.0/0", "::/0")


def networks_of(texts: Sequence[str]) -> Iterator[str]:
    """Yield the networks of a view as PowerDNS writes them."""
    for text in texts:
        yield from _ANY if text == "any" else (text,)


def with_network(views: Sequence[Listed], network: str, view_name: str) -> list[Listed]:
    """Return *views* with *network* assigned to the view *view_name* ('': to no view), which is
    created if it is missing. A view that loses its last network is deleted unless it has other
    settings. Raises InputError if no order of the views lets the narrowest network win."""
    found = []
    if view_name and all(each["name"] != view_name for each in views):
        found.append({"name": view_name, "networks": [network], "within": False})
    for each in views:
        networks = list(networks_of(each.get("networks", ())))
        if (network in networks) != (each["name"] == view_name):
            kept = [text for text in networks if text != network]
            each = each | {"networks": kept if network in networks else [*kept, network]}
        if any(value not in (None, []) for key, value in each.items() if key != "name"):
            found.append(each)
    return _in_order(found)


def _in_order(views: list[Listed]) -> list[Listed]:
    """Sort *views* so that narrower networks come before the networks that contain them; otherwise
    keep the order."""
    inner, left, found = _find_inner(views), dict(enumerate(views)), []
    while left:
        number = next((each for each in left if not inner[each] & left.keys()), None)
        if number is None:
            names = ", ".join(left[each]["name"] for each in left)
            hint = "Here the first matching view wins, so split the wider network."
            what = Message.quoting(
                "The views {views} can't be ordered: each contains a network of another.",
                "Some views would each contain a network of another.",
                views=names,
            )
            raise InputError([Problem("", what, hint)])
        found.append(left.pop(number))
    return found


def _find_inner(views: list[Listed]) -> list[set[int]]:
    """For each of *views*, return the indexes of the other views that have a network inside one of
    its networks."""
    spans = sorted(
        (size, first, -end, number)
        for number, each in enumerate(views)
        for text in each.get("networks", ())
        for size, first, end in spans_of(text)
    )
    inner: list[set[int]] = [set() for _ in views]
    around: list[tuple[tuple[int, int], int]] = []
    for size, first, minus_end, number in spans:
        around = [each for each in around if each[0] > (size, first)]
        for _, outer in around:
            inner[outer] |= {number} - {outer}
        around.append(((size, -minus_end), number))
    return inner
