"""Side effects of a change that are reported to the user.

Examples: names that a different zone now answers, new zones that other resolvers can't find, and
settings that have no effect without another setting.
"""

import json
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from enum import Enum, auto

from dns_node.cluster.operations import command
from dns_node.cluster.operations.command import Command
from dns_node.cluster.operations.overlays import InView, PutInOverlay
from dns_node.cluster.operations.settings import changed_settings
from dns_node.config.cluster_settings import PRIVATE
from dns_node.config.recursion import RecursionSection
from dns_node.config.schema import Settings
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.service.changes.name_servers import (
    LOCALHOST,
    NOBODY,
    has_configured_servers,
    read_name_servers,
)
from dns_node.service.known_views import find_private
from dns_node.store.history import KeyDiff
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import is_subdomain, parent
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, NS, A


@dataclass(frozen=True, slots=True)
class NamesReleased:
    """The names in the dropped zones *apexes* no longer belong to any zone of the cluster. Queries
    for them are now resolved recursively, or refused if *are_resolved* is false."""

    apexes: tuple[WireName, ...]
    are_resolved: bool


@dataclass(frozen=True, slots=True)
class NamesInherited:
    """Notice that enclosing zones now answer for the names of deleted zones. *zones* holds pairs of
    (deleted zone, enclosing zone)."""

    zones: tuple[tuple[WireName, WireName], ...]


@dataclass(frozen=True, slots=True)
class LocalNameServer:
    """Warning that the new zones *apexes* got a name server that no other machine can use."""

    apexes: tuple[WireName, ...]
    server: WireName = LOCALHOST


@dataclass(frozen=True, slots=True)
class NameServersFound:
    """No name servers were specified for the new zones *apexes*, so *servers* were chosen."""

    apexes: tuple[WireName, ...]
    servers: tuple[WireName, ...]


@dataclass(frozen=True, slots=True)
class NoServerAddress:
    """The name server *server* of a new zone lies inside that zone, but has no A or AAAA record
    there."""

    server: WireName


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
class NoUpstreams:
    """The resolver's *mode* requires upstream servers, but none are configured."""

    mode: str


@dataclass(frozen=True, slots=True)
class IneffectiveSetting:
    """A setting has no effect without another setting; *text* names it and explains the fix."""

    text: str


@dataclass(frozen=True, slots=True)
class ItemsGone:
    """Notice that *items* were removed from the list-valued *setting*."""

    setting: str
    items: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class ZoneUnseen:
    """Records were added for the view *view_name* to the zone *apex*, but that zone is private to
    other views."""

    apex: WireName
    view_name: str


@dataclass(frozen=True, slots=True)
class ViewHasRecords:
    """The view *view_name* was deleted, but the zones *apexes* still have records for it."""

    view_name: str
    apexes: tuple[WireName, ...]


@dataclass(frozen=True, slots=True)
class KeyMoved:
    """The TSIG *key* moved from the view *before* to the view *after* ('' for no view)."""

    key: str
    before: str
    after: str
    may_update: bool

    @property
    def effect(self) -> str:
        """A sentence that says which data the key can update or query from now on."""
        if self.after:
            does = "updates and queries" if self.may_update else "queries"
            now = f"{does} the view {self.after}"
        else:
            now = (
                "updates and queries the public base zones"
                if self.may_update
                else "queries the view that matches the client's address"
            )
        return f"the key {self.key} leaves the view {self.before}: from then on it {now}"


@dataclass(frozen=True, slots=True)
class UnknownKey:
    """Warning that the view *view_name* lists a TSIG *key* that does not exist."""

    key: str
    view_name: str


@dataclass(frozen=True, slots=True)
class NewMistake:
    """Warning that the zone *apex* has a mistake that it did not have before the change, for all
    clients or for those of the view *view_name*. *text* and *hint* are sentences."""

    apex: WireName
    text: str
    hint: str
    view_name: str = ""

    def __str__(self) -> str:
        where = f"In the view {self.view_name}: " if self.view_name else ""
        return f"{where}{self.text} {self.hint}"


Consequence = (
    NamesReleased | NamesInherited | LocalNameServer | Hiding
    | NoUpstreams | ItemsGone | NameServersFound | NoServerAddress | ZoneUnseen | ViewHasRecords
    | KeyMoved | UnknownKey | IneffectiveSetting | NewMistake
)  # fmt: skip


def find_missing_upstreams(made: Command, recursion: RecursionSection) -> Iterator[Consequence]:
    """Yield `NoUpstreams` if the command *made* changed the resolver's mode or upstreams, and the
    resulting *recursion* settings need upstreams but have none."""
    changed = changed_settings(made.operations)
    is_about_them = "recursion.mode" in changed or "recursion.upstreams" in changed
    if is_about_them and recursion.mode != "recursive" and not recursion.upstreams:
        yield NoUpstreams(recursion.mode)


def find_unseen(snapshot: StoreSnapshot, made: Command, settings: Settings) -> Iterator[ZoneUnseen]:
    """Yield a warning for each private zone to which the command *made* added records for a view
    that can't query that zone."""
    additions = [
        each
        for each in made.operations
        if isinstance(each, InView | PutInOverlay) and any(each.find_added_names())
    ]
    private = find_private(settings.views) if additions else {}
    found: dict[ZoneUnseen, None] = {}
    for each in additions if private else ():
        name = each.view_name if isinstance(each, InView) else each.overlay
        zone = each.find_edited_zone(snapshot, set())
        if zone and name != POOLS and name not in private.get(zone[0], (name,)):
            found[ZoneUnseen(zone[0], name)] = None
    yield from found


def find_items_gone(changes: Iterable[KeyDiff]) -> Iterator[ItemsGone]:
    """Yield the names and addresses that *changes* removed from list-valued settings."""
    for change in changes:
        if change.before is None or change.key in PRIVATE:
            continue
        before, after = json.loads(change.before), json.loads(change.after or "[]")
        if not isinstance(before, list) or not isinstance(after, list):
            continue
        gone = tuple(item for item in before if isinstance(item, str) and item not in after)
        if gone:
            yield ItemsGone(change.key, gone)


def find_inheriting_zones(
    snapshot: ZoneSnapshot, done: command.Applied, *, is_resolving: bool
) -> Iterator[Consequence]:
    """Yield notices that say who now answers for the names of the zones that the change *done*
    dropped: an enclosing zone (`NamesInherited`), or no zone (`NamesReleased`).

    *snapshot* is taken after the change. *is_resolving* says whether this node resolves names
    outside the cluster's zones.
    """
    withdrawn = [(apex, _zone_above(snapshot, apex)) for apex, serial in done.zones if serial < 0]
    if released := tuple(apex for apex, heir in withdrawn if heir is None):
        yield NamesReleased(released, is_resolving)
    if inherited := tuple((apex, heir) for apex, heir in withdrawn if heir is not None):
        yield NamesInherited(inherited)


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
    snapshot: ZoneSnapshot, made: Command, done: command.Applied, settings: Settings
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
                    yield NoServerAddress(server)
    for servers, apexes in zones.items():
        yield from evaluate_servers(tuple(sorted(apexes)), servers, settings)


def evaluate_servers(
    apexes: tuple[WireName, ...], servers: tuple[WireName, ...], settings: Settings
) -> Iterator[Consequence]:
    """Yield notices about new zones that specified no name servers and were assigned *servers*."""
    if servers in ((LOCALHOST,), (NOBODY,)):
        yield LocalNameServer(apexes, servers[0])
    elif not has_configured_servers(settings):
        yield NameServersFound(apexes, servers)
