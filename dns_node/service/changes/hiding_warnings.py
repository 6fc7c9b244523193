"""The text of warnings about hidden names and records, shared by all interfaces and the log."""

from collections.abc import Iterator, Sequence
from typing import Final

from dns_node.diagnostics.printable import counted
from dns_node.service.changes.consequences import (
    Hiding,
    NamesBelowHidden,
    NamesHidden,
    Obstacle,
    RecordsHidden,
    RecordsUnanswered,
    RouteShadowed,
    WildcardHidden,
)
from dns_node.wire.names import name_text
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import WireName

ZONES_NAMED: Final = 3
"""Maximum number of zones listed in a message; the rest are only counted."""

_OBSTACLES: Final = {
    Obstacle.ZONE: ("the zone {at}", "Put such records into that zone."),
    Obstacle.DELEGATION: (
        "the delegation {at}",
        "Only the addresses of its name servers are sent; put other records on those servers.",
    ),
    Obstacle.DNAME: ("the DNAME at {at}", "Put such records below its target."),
    Obstacle.ROUTE: (
        "the route for {at}",
        "Clients of the resolver get these names from the servers of the route.",
    ),
}


def list_zones(apexes: Sequence[WireName]) -> str:
    """Return the first few *apexes* as text, followed by "and N more" if there are others."""
    text = ", ".join(map(name_text, apexes[:ZONES_NAMED]))
    more = len(apexes) - ZONES_NAMED
    return f"{text} and {more} more" if more > 0 else text


def describe_hiding(hiding: Hiding) -> Iterator[str]:
    """Yield the lines of a warning about names or records that a change hides from DNS clients."""
    match hiding:
        case NamesHidden(apexes):
            yield (
                f"names in {list_zones(apexes)} resolved until now. From now on, clients of the "
                "resolver get only those that the new zone holds."
            )
        case RecordsHidden(zones):
            for zone in zones[:ZONES_NAMED]:
                records = f"{counted(zone.records, 'record')} of {name_text(zone.above)}"
                yield (
                    f"zone {name_text(zone.apex)} hides {records} that it does not have, such as "
                    f"{name_text(zone.owner)} {type_text(zone.rrtype)}"
                )
            if (more := len(zones) - ZONES_NAMED) > 0:
                yield f"{more} more of the new zones hide records of the zones above them"
        case RecordsUnanswered(apex, obstacle, at, view_name, count, example):
            subject, hint = _OBSTACLES[obstacle]
            which = f" ({_plain(example[0])} {type_text(example[1])}" if example else ""
            which += (", …)" if count > 1 else ")") if example else ""
            yield (
                f"{_in_view(view_name)}{subject.format(at=_plain(at))} hides "
                f"{counted(count, 'record')} of the zone {_plain(apex)}{which}, which will not be "
                f"answered. {hint}"
            )
        case WildcardHidden(name, wildcard, view_name):
            yield (
                f"{_in_view(view_name)}{_plain(name)} exists now, which hides the wildcard "
                f"{_plain(wildcard)} for this name and the names below it. To keep its address, "
                f"give {_plain(name)} the records of the wildcard."
            )
        case RouteShadowed(apex, suffix, view_name):
            yield (
                f"{_in_view(view_name)}the zone {_plain(apex)} hides the route for "
                f"{_plain(suffix)}: names in this zone are not sent to the servers of the route. "
                "To use both, remove the zone and add single names with name-only."
            )
        case NamesBelowHidden(apex):
            yield (
                f"the new zone {_plain(apex)} also hides the other record types of this name, and "
                "all names below it. To keep one of those names, add its records here, or a route "
                "for it to recursion.routes."
            )


def _in_view(view_name: str) -> str:
    return f"in the view {view_name}, " if view_name else ""


def _plain(name: WireName) -> str:
    return name_text(name).removesuffix(".") or "."
