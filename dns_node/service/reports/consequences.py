"""Side effects of a change that are reported to the user.

Examples: names that a different zone now answers, new zones that other resolvers can't find, and
settings that have no effect without another setting.
"""

import json
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import Final

from dns_node.cluster.operations import command
from dns_node.cluster.operations.command import Command
from dns_node.cluster.operations.overlays import InView, PutInOverlay
from dns_node.config.block_lists import LIFT_OWN_RULES
from dns_node.config.cluster_settings import PRIVATE
from dns_node.config.schema import Settings
from dns_node.diagnostics.messages import ZONES_NAMED, Hint, Message
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.service.known_views import find_private
from dns_node.service.requests.name_servers import (
    LOCALHOST,
    NOBODY,
    SETTING,
    has_configured_servers,
    is_trial,
    read_name_servers,
    suggest_server,
)
from dns_node.store.history import KeyDiff
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import is_subdomain, name_text, parent
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, NS, A


@dataclass(frozen=True, slots=True)
class NamesHidden:
    """New zones shadow the existing domains *apexes*: clients of the resolver now get only the
    names that the new zones contain."""

    apexes: tuple[WireName, ...]


@dataclass(frozen=True, slots=True)
class HiddenRecords:
    """The new zone *apex* hides records of its parent zone *above* that it does not contain itself.
    *records* is their number; *owner* and *rrtype* identify the first hidden RRset."""

    apex: WireName
    above: WireName
    records: int
    owner: WireName
    rrtype: int


@dataclass(frozen=True, slots=True)
class RecordsHidden:
    """New *zones* hide records of their parent zones, because the closest enclosing zone
    answers."""

    zones: tuple[HiddenRecords, ...]


class Obstacle(Enum):
    """The reason why stored records are not served: a child zone, a delegation, a DNAME or a
    forwarding rule takes precedence."""

    ZONE = auto()
    DELEGATION = auto()
    DNAME = auto()
    ROUTE = auto()


@dataclass(frozen=True, slots=True)
class RecordsUnanswered:
    """Warning that records of the zone *apex* are not served, because an *obstacle*, such as a
    delegation, at the name *at* takes precedence. *view_name* is '' for all clients. *records* is
    their number, and *example* the owner and type of the first."""

    apex: WireName
    obstacle: Obstacle
    at: WireName
    view_name: str = ""
    records: int = 0
    example: tuple[WireName, int] | None = None
    is_new: bool = field(default=False, compare=False)
    """Whether the change itself added the *example*."""


@dataclass(frozen=True, slots=True)
class WildcardHidden:
    """Warning that the new *name* has no addresses, and *wildcard* no longer supplies them."""

    name: WireName
    wildcard: WireName
    view_name: str = ""


@dataclass(frozen=True, slots=True)
class RouteShadowed:
    """The zone *apex* answers for names that the resolver would otherwise forward to other servers,
    under its forwarding rule (route) for *suffix*."""

    apex: WireName
    suffix: WireName
    view_name: str = ""


@dataclass(frozen=True, slots=True)
class NamesBelowHidden:
    """Warning that a zone created for the single name *apex* also shadows all names below it."""

    apex: WireName


Hiding = (
    NamesHidden | RecordsHidden | RecordsUnanswered | WildcardHidden | RouteShadowed
    | NamesBelowHidden
)  # fmt: skip
"""The warnings about names or records that a change makes unreachable."""


@dataclass(frozen=True, slots=True)
class NewMistake:
    """Warning that the zone *apex* has a mistake that it did not have before the change, for all
    clients or for those of the view *view_name*. *text* and *hint* are sentences."""

    apex: WireName
    text: str
    hint: str | Hint
    view_name: str = ""
    pointing: tuple[WireName, int] | None = None
    """The owner and type of the records, if the mistake is in what they point to."""

    @property
    def message(self) -> Message:
        """The warning, for accounts that may read the zone."""
        text = f"In the view {self.view_name}: {self.text}" if self.view_name else self.text
        warning = Message.warning("mistake", "{text:public}", self.hint, text=text)
        return warning.replace(is_detail=True)


Consequence = Hiding | NewMistake | Message
"""A `Message` with a hidden argument is left out of the reply, unless it has a fallback."""
ITEMS_NAMED: Final = 10


def find_unseen(snapshot: StoreSnapshot, made: Command, settings: Settings) -> Iterator[Message]:
    """Yield a warning for each private zone to which the command *made* added records for a view
    that can't query that zone."""
    additions = [
        each
        for each in made.operations
        if isinstance(each, InView | PutInOverlay) and any(each.find_added_names())
    ]
    private = find_private(snapshot, settings) if additions else {}
    found: dict[Message, None] = {}
    for each in additions if private else ():
        name = each.view_name if isinstance(each, InView) else each.overlay
        zone = each.find_edited_zone(snapshot, set())
        if zone and name != POOLS and name not in private.get(zone[0], (name,)):
            text = (
                "clients of the view {view:word} don't get these records: the zone {zone:zone} is "
                "private to other views"
            )
            found[Message.warning("zone_unseen", text, view=name, zone=name_text(zone[0]))] = None
    yield from found


def find_items_gone(changes: Iterable[KeyDiff]) -> Iterator[Message]:
    """Yield the names and addresses that *changes* removed from list-valued settings."""
    for change in changes:
        if change.before is None or change.key in PRIVATE:
            continue
        before, after = json.loads(change.before), json.loads(change.after or "[]")
        if not isinstance(before, list) or not isinstance(after, list):
            continue
        kept = {item for item in after if isinstance(item, str)}
        kept |= {item.removesuffix(f" {LIFT_OWN_RULES}") for item in kept}  # It only got wider.
        gone = tuple(item for item in before if isinstance(item, str) and item not in kept)
        if gone:
            rest = f" and {len(gone) - ITEMS_NAMED} more" if len(gone) > ITEMS_NAMED else ""
            text = "{setting} no longer has {items}" + rest
            yield Message.note("items_gone", text, setting=change.key, items=gone[:ITEMS_NAMED])


def find_inheriting_zones(
    snapshot: ZoneSnapshot, done: command.Applied, *, is_resolving: bool
) -> Iterator[Consequence]:
    """Yield notices that say who now answers for the names of the zones that the change *done*
    dropped: an enclosing zone, or no zone.

    *snapshot* is taken after the change. *is_resolving* says whether this node resolves names
    outside the cluster's zones.
    """
    withdrawn = [(apex, _zone_above(snapshot, apex)) for apex, serial in done.zones if serial < 0]
    if released := tuple(name_text(apex) for apex, heir in withdrawn if heir is None):
        text = "names in {zones:zone} are now {how:word} like any others"
        how = "resolved" if is_resolving else "refused"
        yield Message.note("names_released", text, zones=released, how=how)
    for apex, heir in [(apex, heir) for apex, heir in withdrawn if heir][:ZONES_NAMED]:
        text = "names in {zone:zone} now belong to zone {heir:zone}"
        yield Message.note("names_inherited", text, zone=name_text(apex), heir=name_text(heir))


def find_other_delegation(snapshot: ZoneSnapshot, apex: WireName) -> WireName | None:
    """Return the parent zone of *apex* if its delegation differs from the child's NS RRset."""
    above = _zone_above(snapshot, apex)
    if above is None:
        return None
    nodes = (
        snapshot.node(zone.zone_id, apex) for zone in map(snapshot.zone, (apex, above)) if zone
    )
    servers = {node[NS].rdatas for node in nodes if node and NS in node}
    return above if len(servers) > 1 else None


def _zone_above(snapshot: ZoneSnapshot, apex: WireName) -> WireName | None:
    found = snapshot.enclosing_zone(parent(apex)) if apex != b"\0" else None
    return found[0] if found else None


def check_default_servers(
    snapshot: StoreSnapshot, made: Command, done: command.Applied, settings: Settings
) -> Iterator[Consequence]:
    """Yield notices about the name servers that the command *made* chose for new zones. *snapshot*
    is taken after the change was applied."""
    changed = dict(done.zones)
    zones: dict[tuple[WireName, ...], list[WireName]] = {}
    for each in made.candidates:
        header = snapshot.zone(each.apex) if each.apex in changed else None
        if header and read_name_servers(snapshot, each.apex, header, settings) == each.ns.rdatas:
            zones.setdefault(each.ns.rdatas, []).append(each.apex)
            for server in each.ns.rdatas:
                node = snapshot.node(header.zone_id, server) or {}
                if is_subdomain(server, each.apex) and A not in node and AAAA not in node:
                    yield Message.warning(
                        "no_server_address",
                        "the name server {server:word} has no address yet, so other servers refuse "
                        "the zone.",
                        Hint(f"Write ADD: {name_text(server)[:-1]} A ADDRESS", page="Add one."),
                        server=name_text(server),
                    )
    for servers, apexes in zones.items():
        yield from evaluate_servers(snapshot, tuple(sorted(apexes)), servers, settings)


def evaluate_servers(
    snapshot: StoreSnapshot,
    apexes: tuple[WireName, ...],
    servers: tuple[WireName, ...],
    settings: Settings,
) -> Iterator[Message]:
    """Yield notices about new zones that specified no name servers and were assigned *servers*."""
    if servers == (LOCALHOST,) and is_trial(snapshot, apexes, settings):
        return  # NameServerWatch warns as soon as other machines can query the cluster.
    names = {"zones": tuple(map(name_text, apexes)), "servers": tuple(map(name_text, servers))}
    if servers in ((LOCALHOST,), (NOBODY,)):
        text = (
            "the name server of {zones:zone} is {servers:public}, which no other machine can use."
        )
        command = f"REPLACE: {name_text(apexes[0])[:-1]} NS {suggest_server(apexes[0])}"
        hint = f"For new zones, change the setting {SETTING}; for this one, give a server an "
        hint += f"address with ADD:, and write {command}"
        yield Message.warning(
            "local_name_server", text, Hint(hint, page="Edit its NS record."), **names
        )
    elif not has_configured_servers(settings):
        text = "{zones:zone} got NS records for {servers:public}"
        hint = f"To choose others for new zones, change the setting {SETTING}."
        yield Message.note("name_servers_chosen", text, Hint(hint), **names)
