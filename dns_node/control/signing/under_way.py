"""The changes of signed zones that this node has proposed, and whose outcomes it awaits.

The next change of such a zone need not wait for them: it is signed for the zone that they will
leave, and goes into the log behind them.  Apply must refuse it if that zone never comes about.  The
serial does not show that, because a change from another node leads to the same one.  So the command
also requires a signature that its predecessor has made: no two ECDSA signatures are alike.  Those
of RSA and Ed25519 can be, so changes of zones without an ECDSA key wait for each other.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any, Final, cast

from msgspec.structs import replace

from dns_node.cluster.operations.command import Command
from dns_node.cluster.operations.conditions import RRsetIs, ZoneIs
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.zones import PutSigned
from dns_node.control.request import Edits
from dns_node.control.turns import Turns
from dns_node.dns.dnssec.keys import P256
from dns_node.dns.dnssec.nsec3 import LIST_BIT
from dns_node.dns.wire.rrset import Node, WireName
from dns_node.dns.wire.rrtypes import SOA, ZONEMD
from dns_node.dns.wire.soa import soa_serial
from dns_node.dns.zone.nsec_chain import Nodes, SignedRows
from dns_node.dns.zone.view import ZoneHeader
from dns_node.store.changed_zone import ChangedRows, NodeChanges
from dns_node.store.reader import LmdbReader

AT_ONCE_MAX: Final = 64
"""Changes of one zone.  If one is refused, all behind it were signed in vain."""
NAMES_MAX: Final = 2000
"""Changed nodes that are kept for one zone.  They are forgotten when nothing is under way."""
_OF_RECORDS: Final = frozenset((Add, Remove, Replace))


class _Series:
    """Changes of the zone at *apex* with *zone_id*, each signed on top of the one before."""

    def __init__(self, apex: WireName, zone_id: int):
        self.apex, self.changes = apex, NodeChanges(zone_id)
        self.serial = 0
        self.witness: RRsetIs | None = None
        """At that serial, it holds only if the last change was made.  None: nothing can follow."""

    def add(self, view: SignedRows, operation: PutSigned) -> None:
        """Append *operation*, which was signed for the rows in *view*."""
        self.witness = None
        if len(self.changes.nodes) + len(operation.nodes) > NAMES_MAX:
            return
        nodes = {owner: {each.rrtype: each for each in rrsets} for owner, rrsets in operation.nodes}
        if ZONEMD in nodes[self.apex]:
            return  # The next digest would be computed from the rows in the store.
        self.witness = self._find_witness(view, nodes)
        self.serial = soa_serial(nodes[self.apex][SOA].rdatas[0])
        self.changes.add(view, nodes)

    def _find_witness(self, view: SignedRows, nodes: Nodes) -> RRsetIs | None:
        for owner, node in nodes.items():
            before = view.node(self.changes.zone_id, owner) or {}
            for rrtype, rrset in node.items():
                if rrtype == SOA:
                    continue  # `RRsetIs` does not compare its signatures.
                old = before[rrtype].signatures if rrtype in before else ()
                for signature in rrset.signatures:
                    if signature[2] == P256 and signature not in old:
                        return RRsetIs(self.apex, owner, rrtype, rrset)
        return None


class _ViewAhead:
    """The store as *series* will leave it, for changes of records.  The counts in the header of the
    zone stay those of the store."""

    def __init__(self, view: LmdbReader, series: _Series, header: ZoneHeader):
        self._view, self._apex, self._changes = view, series.apex, series.changes
        self._header = replace(header, serial=series.serial)
        self._rows = ChangedRows(view, series.changes)
        self._ids = header.zone_id, header.zone_id | LIST_BIT

    def __getattr__(self, name: str) -> Any:
        return getattr(self._view, name)

    def zone(self, apex: WireName) -> ZoneHeader | None:
        """Return the header of the zone at *apex*."""
        return self._header if apex == self._apex else self._view.zone(apex)

    def enclosing_zone(self, owner: WireName) -> tuple[WireName, ZoneHeader] | None:
        """Return the zone that holds *owner*."""
        found = self._view.enclosing_zone(owner)
        return (self._apex, self._header) if found and found[0] == self._apex else found

    def node(self, zone_id: int, owner: WireName) -> Node | None:
        """Return the RRsets at *owner*."""
        if owner in self._changes.nodes and zone_id in self._ids:
            return self._changes.nodes[owner] or None
        return self._view.node(zone_id, owner)

    def successor(self, zone_id: int, owner: WireName) -> WireName | None:
        """Return the first owner name after *owner*."""
        return (self._rows if zone_id in self._ids else self._view).successor(zone_id, owner)

    def predecessor(self, zone_id: int, owner: WireName) -> WireName | None:
        """Return the last owner name before *owner*."""
        return (self._rows if zone_id in self._ids else self._view).predecessor(zone_id, owner)


@dataclass(slots=True)
class _Zone:
    """A zone with *count* changes under way, which hold its *turn* together.  *series* is made of
    the *first* when another comes; without both, no change can be signed on top of them."""

    turn: Turns
    first: Command | None
    series: _Series | None = None
    count: int = 0


class UnderWay:
    """The *zones* with changes under way, by their apexes.  *clock* is the reactor."""

    def __init__(self, clock: Any):
        self._clock = clock
        self.zones: dict[WireName, _Zone] = {}

    def begin(self, apexes: Iterable[WireName], command: Command) -> None:
        """Note that *command*, which has signed rows for *apexes*, is being proposed."""
        for apex in apexes:
            if apex not in self.zones:
                self.zones[apex] = _Zone(Turns(self._clock, is_taken=True), command)
            self.zones[apex].count += 1

    def end(self, apexes: Iterable[WireName], *, is_made: bool) -> None:
        """Note the outcome of a command that `begin` was told of."""
        for apex in apexes:
            zone = self.zones[apex]
            zone.count -= 1
            if not is_made:
                zone.first = zone.series = None
            if not zone.count:
                del self.zones[apex]
                zone.turn.end()

    async def let_pass(self, apexes: Iterable[WireName], patience_s: float) -> None:
        """Return when each zone at *apexes* has had no change under way, or after *patience_s*."""
        until_s = self._clock.seconds() + patience_s
        for apex in apexes:
            zone = self.zones.get(apex)
            if zone and await zone.turn.take(max(0.0, until_s - self._clock.seconds())):
                zone.turn.end()

    def sign_on_top(
        self,
        view: LmdbReader,
        edits: Edits,
        apex: WireName,
        prepare: Callable[[LmdbReader], object],
    ) -> Command | None:
        """Return the command that *prepare* makes of *edits* for the zone at *apex* as the changes
        under way will leave it.  It has to be proposed at once.

        Return None if the edits have to wait for these.  That includes edits that would be refused
        or change nothing: such an answer must not rest on changes that may never be made.
        """
        zone, header = self.zones.get(apex), view.zone(apex)
        if zone is None or header is None or header.layers:
            return None
        if not _OF_RECORDS.issuperset(map(type, edits.operations)):
            return None
        if zone.first is not None:
            zone.series, zone.first = _begin_series(view, zone.first, apex, header), None
        series = zone.series
        if series is None or series.witness is None or series.changes.zone_id != header.zone_id:
            return None
        if zone.count >= AT_ONCE_MAX:
            return None
        ahead = cast(LmdbReader, _ViewAhead(view, series, header))
        if (command := _of_zone_alone(prepare(ahead), apex)) is None:
            return None
        conditions = (*command.preconditions, series.witness)
        series.add(ahead, cast(PutSigned, command.operations[0]))
        return replace(command, preconditions=conditions)


def _of_zone_alone(prepared: object, apex: WireName) -> Command | None:
    """Return *prepared* if it is a command that only writes signed nodes of the zone at *apex*."""
    match prepared:
        case Command(operations=(PutSigned(apex=signed),)) if signed == apex:
            return prepared
    return None


def _begin_series(
    view: LmdbReader, first: Command, apex: WireName, header: ZoneHeader
) -> _Series | None:
    """Return the series that begins with *first*; None unless that was signed for the zone as
    *view* has it, with *header*."""
    is_for_view = ZoneIs(apex, header.zone_id, header.serial) in first.preconditions
    if not is_for_view or _of_zone_alone(first, apex) is None:
        return None
    series = _Series(apex, header.zone_id)
    series.add(view, cast(PutSigned, first.operations[0]))
    return series
