"""The warnings about hidden names and records, shared by all interfaces and the log."""

from collections.abc import Iterator
from typing import Final

from dns_node.diagnostics.messages import ZONES_NAMED, Hint, Message
from dns_node.diagnostics.printable import counted
from dns_node.diagnostics.stored_messages import in_view
from dns_node.service.reports.consequences import (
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


def describe_hiding(hiding: Hiding) -> Iterator[Message]:
    """Yield the warnings about names or records that a change hides from DNS clients."""
    match hiding:
        case NamesHidden(apexes):
            yield Message.warning(
                "names_hidden",
                "names in {zones:zone} resolved until now.",
                "From now on, clients of the resolver get only those that the new zone holds.",
                zones=tuple(map(name_text, apexes)),
            )
        case RecordsHidden(zones):
            for zone in zones[:ZONES_NAMED]:
                records = f"{counted(zone.records, 'record')} of {name_text(zone.above)}"
                yield Message.warning(
                    "records_hidden",
                    "zone {zone:zone} hides {records} that it does not have, such as {owner:found} "
                    "{type:word}",
                    zone=name_text(zone.apex),
                    records=records,
                    owner=name_text(zone.owner),
                    type=type_text(zone.rrtype),
                )
            if (more := len(zones) - ZONES_NAMED) > 0:
                yield Message.warning(
                    "more_records_hidden",
                    "{count:number} more of the new zones hide records of the zones above them",
                    count=more,
                )
        case RecordsUnanswered(apex, obstacle, at, view_name, count, example):
            subject, hint = _OBSTACLES[obstacle]
            which = f" ({_plain(example[0])} {type_text(example[1])}" if example else ""
            which += (", …)" if count > 1 else ")") if example else ""
            yield in_view(
                view_name,
                Message.warning(
                    "records_unanswered",
                    "{obstacle} hides {records:public} of the zone {zone:zone}{example}, which "
                    "will not be answered.",
                    hint,
                    obstacle=subject.format(at=_plain(at)),
                    records=counted(count, "record"),
                    zone=_plain(apex),
                    example=which,
                ),
            )
        case WildcardHidden(name, wildcard, view_name):
            yield in_view(
                view_name,
                Message.warning(
                    "wildcard_hidden",
                    "{name:name} exists now, which hides the wildcard {wildcard:name} for this "
                    "name and the names below it.",
                    f"To keep its address, give {_plain(name)} the records of the wildcard.",
                    name=_plain(name),
                    wildcard=_plain(wildcard),
                ),
            )
        case RouteShadowed(apex, suffix, view_name):
            yield in_view(
                view_name,
                Message.warning(
                    "route_hidden",
                    "the zone {zone:zone} hides the route for {suffix:name}: names in this zone "
                    "are not sent to the servers of the route.",
                    Hint("To use both, remove the zone and add single names with name-only."),
                    zone=_plain(apex),
                    suffix=_plain(suffix),
                ),
            )
        case NamesBelowHidden(apex):
            yield Message.warning(
                "names_below_hidden",
                "the new zone {zone:zone} also hides the other record types of this name, and all "
                "names below it.",
                Hint(
                    "To keep one of those names, add its records here, or a route for it to "
                    "recursion.routes.",
                    page="To keep one of those names, add its records here, or a route for it.",
                ),
                zone=_plain(apex),
            )


def _plain(name: WireName) -> str:
    return name_text(name).removesuffix(".") or "."
