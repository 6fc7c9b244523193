"""Translates an UPDATE message into edits (RFC 2136 section 3).

Names are looked up and changed in the zone given in the zone section, even at or below a delegation
to a child zone that is also hosted here.
"""

from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache
from itertools import groupby
from typing import Final, NoReturn

from dns_node.cluster.operations.conditions import Precondition, RRsetIs, ViewShows
from dns_node.cluster.operations.overlays import InView
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.well_formed import TTL_S_MAX
from dns_node.config.private_zones import privacy_name
from dns_node.diagnostics import messages
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.check import ALLOWED_WITH_CNAME
from dns_node.dns.zone.overlay import OverlayReader
from dns_node.dns.zone.owner import Secondary, describe_owner, owner_of
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.requests.mass_removal import NO_LOSS
from dns_node.service.requests.request import Edits, Update
from dns_node.store.rows import StoreSnapshot
from dns_node.store.view_layers import differences_at
from dns_node.wire.codes import (
    ANY_CLASS,
    FORMERR,
    IN,
    NO_CLASS,
    NOTAUTH,
    NOTZONE,
    NXDOMAIN,
    NXRRSET,
    REFUSED,
    YXDOMAIN,
    YXRRSET,
)
from dns_node.wire.messages import BULK_LIMITS, Message, Record, parse
from dns_node.wire.names import ParseError, is_subdomain, name_text
from dns_node.wire.rdata import canonical_rdata, is_meta_type, type_text
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import (
    AAAA,
    ALIAS,
    ANY,
    CNAME,
    DNAME,
    DS,
    MX,
    NS,
    NSEC,
    PTR,
    SOA,
    SRV,
    TXT,
    A,
)
from dns_node.wire.soa import is_later, soa_serial

WKS: Final = 11
_COMMON_TYPES: Final = {A, AAAA, CNAME, MX, NS, PTR, SRV, TXT}
"""The most common record types."""
_SINGLE: Final = (SOA, CNAME, DNAME)
"""Types whose new record replaces the old one (section 3.4.2.2, RFC 6672 section 5.2)."""
_CACHED_OCTETS_MAX: Final = 512
_parse_cached: Final = lru_cache(maxsize=128)(parse)


class NotDoneError(Exception):
    """The update is not carried out; *rcode* is the response code."""

    def __init__(self, rcode: int, reason: str | messages.Message):
        super().__init__(reason)
        self.rcode, self.reason = rcode, reason


def _refuse(rcode: int, reason: str | messages.Message) -> NoReturn:
    raise NotDoneError(rcode, reason)


def parse_update(octets: bytes) -> Message:
    """Parse an UPDATE message; raises WireError. Recent short messages are cached, so that a leader
    does not parse its own clients' messages again to decide them."""
    return (_parse_cached if len(octets) <= _CACHED_OCTETS_MAX else parse)(octets, BULK_LIMITS)


def resolve_update(snapshot: StoreSnapshot, update: Update) -> Edits | Done | Refused:
    """Return the edits for *update* against *snapshot*, or the answer if it fails or is a no-op."""
    try:
        edits = read_update(snapshot, parse_update(update.octets), update.view_name)
    except NotDoneError as error:
        return Refused(Code.CONFLICT, (Problem("", error.reason),), rcode=error.rcode)
    return edits if edits.operations else Done(snapshot.revision(), has_changed=False)


def read_update(snapshot: StoreSnapshot, message: Message, view_name: str = "") -> Edits:
    """Return the edits that the UPDATE *message* makes to *snapshot*, with preconditions on the
    data that was read. With a *view_name*, the update applies to the zone as that view sees it.
    Raises NotDoneError."""
    zone = _find_zone(snapshot, message, view_name)
    if message.answer:
        _check_prerequisites(zone, message.answer, message.authority)
    for record in message.authority:
        _check_change(zone, record)
    changes = _Changes(zone)
    steps = (step for record in message.authority for step in changes.read(record))
    edits = tuple(_joined(zone.apex, steps))
    has_serial = any(isinstance(each, Replace) and each.rrtype == SOA for each in edits)
    operations = tuple(
        InView(view_name, each, is_as_seen=True) if zone.is_for_view(each) else each
        for each in edits
    )
    # UPDATE has no "force" option, so mass deletion is always allowed. UNDO can revert it.
    return Edits(operations, tuple(zone.conditions.values()), loss=NO_LOSS, has_serial=has_serial)


def is_in_effect(snapshot: StoreSnapshot, update: Update, serial: int | None) -> bool:
    """Return whether the records that *update* names are still as it has left them. *serial* is
    the one that it gave the zone, if any. The prerequisites don't count."""
    message = parse_update(update.octets)
    try:
        zone = _find_zone(snapshot, message, update.view_name)
    except NotDoneError:
        return False
    # The records alone can't tell: an update may have a part that only a second run would apply.
    return zone.serial == serial or not _Changes(zone).would_change(message.authority)


class ZoneBefore:
    """The zone at *apex* before the update, as seen in the view *view_name* if that is set.

    *conditions* collects a precondition for each RRset that is looked up, in case a concurrent
    change modifies it first.
    """

    def __init__(self, snapshot: StoreSnapshot, apex: WireName, view_name: str):
        self._snapshot, self.apex, self._view_name = snapshot, apex, view_name
        self._seen = OverlayReader(snapshot, view_name) if view_name else snapshot
        header = self._seen.zone(apex)
        assert header is not None
        self._zone_id, self.serial = header.zone_id, header.serial
        self._nodes: dict[WireName, Node] = {}
        self.conditions: dict[tuple[WireName, int], Precondition] = {}

    def node(self, owner: WireName) -> Node:
        """Return the RRsets at *owner*."""
        if owner not in self._nodes:
            self._nodes[owner] = self._seen.node(self._zone_id, owner) or {}
        return self._nodes[owner]

    def look_up(self, owner: WireName, rrtype: int) -> RRset | None:
        """Return an RRset, and record a precondition that it stays unchanged."""
        found = self.node(owner).get(rrtype)
        self.conditions[owner, rrtype] = (
            ViewShows.now(self._snapshot, self.apex, self._view_name, owner, rrtype)
            if self._view_name
            else RRsetIs(self.apex, owner, rrtype, found)
        )
        return found

    def is_for_view(self, edit: Add | Remove | Replace) -> bool:
        """Return whether *edit* changes only the view. All views share the SOA record, and those
        of a private zone share each name at which they don't differ from it."""
        snapshot, view_name = self._snapshot, self._view_name
        if not view_name or edit.rrtype == SOA:
            return False
        header = snapshot.zone(self.apex) if snapshot.setting(privacy_name(self.apex)) else None
        return header is None or bool(differences_at(snapshot, header, view_name, edit.owner))

    def check_owner(self, record: Record) -> None:
        """Raise NotDoneError (NOTZONE) unless *record* is at or below the apex."""
        if not is_subdomain(record.owner, self.apex):
            _refuse(NOTZONE, f"{name_text(record.owner)} is not in {name_text(self.apex)}")


def _find_zone(snapshot: StoreSnapshot, message: Message, view_name: str) -> ZoneBefore:
    """Return the zone that the zone section names (section 3.1)."""
    asked = message.question
    if asked is None or asked.qtype != SOA:
        _refuse(FORMERR, "the zone section holds no SOA")
    header = snapshot.zone(asked.qname) if asked.qclass == IN else None
    if header is None or header.is_suspended:
        _refuse(NOTAUTH, f"there is no zone {name_text(asked.qname)} here")
    if isinstance(owner := owner_of(header), Secondary):
        name = name_text(asked.qname)
        text = "zone {zone:public} belongs to {source:owner}; update it there"
        _refuse(REFUSED, messages.Message.quoting(text, zone=name, source=describe_owner(owner)))
    return ZoneBefore(snapshot, asked.qname, view_name)


def _check_prerequisites(
    zone: ZoneBefore, records: Sequence[Record], changes: Sequence[Record]
) -> None:
    """Raise NotDoneError unless the prerequisites in *records* hold (section 3.2). *changes* is the
    update section."""
    added: dict[WireName, set[int]] = {}
    for change in changes:
        if change.rrclass == IN:
            added.setdefault(change.owner, set()).add(change.rrtype)
    wanted: dict[tuple[WireName, int], set[bytes]] = {}
    for record in records:
        malformed = f"the prerequisite about {name_text(record.owner)} is malformed"
        if record.ttl_s:
            _refuse(FORMERR, malformed)
        zone.check_owner(record)
        if record.rrclass == IN:
            wanted.setdefault((record.owner, record.rrtype), set()).add(_canonical(record))
        elif record.rdata or record.rrclass not in (ANY_CLASS, NO_CLASS):
            _refuse(FORMERR, malformed)
        elif record.rrtype == ANY:
            _check_name(zone, record, added.get(record.owner, set()))
        else:
            _check_rrset(zone, record)
    for (owner, rrtype), rdatas in wanted.items():
        found = zone.look_up(owner, rrtype)
        if found is None or set(found.rdatas) != rdatas:
            _refuse(NXRRSET, f"{name_text(owner)} {type_text(rrtype)} has other records")


def _check_name(zone: ZoneBefore, record: Record, added: set[int]) -> None:
    """Check the "name is in use" or "name is not in use" prerequisite in *record*. *added* are the
    types that the update adds at that name. Raises NotDoneError."""
    node, is_wanted = zone.node(record.owner), record.rrclass == ANY_CLASS
    if bool(node) != is_wanted:
        what = "has no records" if is_wanted else "has records"
        _refuse(NXDOMAIN if is_wanted else YXDOMAIN, f"{name_text(record.owner)} {what}")
    # No precondition covers all types of a name, and one on the whole zone would fail on any
    # concurrent change. A client that claims the same name concurrently adds one of these types.
    for rrtype in [min(node)] if node else sorted(_COMMON_TYPES | added):
        zone.look_up(record.owner, rrtype)


def _check_rrset(zone: ZoneBefore, record: Record) -> None:
    """Check the "RRset exists" or "RRset does not exist" prerequisite in *record*. Raises
    NotDoneError."""
    is_wanted = record.rrclass == ANY_CLASS
    if (zone.look_up(record.owner, record.rrtype) is not None) != is_wanted:
        what = "does not exist" if is_wanted else "exists"
        reason = f"{name_text(record.owner)} {type_text(record.rrtype)} {what}"
        _refuse(NXRRSET if is_wanted else YXRRSET, reason)


def _check_change(zone: ZoneBefore, record: Record) -> None:
    """Raise NotDoneError if *record* fails the prescan of section 3.4.1."""
    zone.check_owner(record)
    is_data = not is_meta_type(record.rrtype)
    if record.rrclass == ANY_CLASS:
        is_right = not record.ttl_s and not record.rdata and (is_data or record.rrtype == ANY)
    elif record.rrclass == NO_CLASS:
        is_right = is_data and not record.ttl_s
    else:
        is_right = is_data and record.rrclass == IN
    if not is_right:
        _refuse(FORMERR, f"the change at {name_text(record.owner)} is malformed")


_Step = Record | Remove
"""One action of the update section: a record to add, or a removal."""


class _Changes:
    """Processes the update section for *zone*, record by record (section 3.4.2)."""

    def __init__(self, zone: ZoneBefore):
        self._zone = zone
        self._nodes: dict[WireName, dict[int, set[bytes]]] = {}
        """The RDATA by owner and type after the records processed so far."""

    def read(self, record: Record) -> Iterator[_Step]:
        """Yield the additions and removals that *record* asks for; none if RFC 2136 ignores it."""
        owner = record.owner
        if owner not in self._nodes:
            before = self._zone.node(owner)
            self._nodes[owner] = {rrtype: set(rrset.rdatas) for rrtype, rrset in before.items()}
        read = self._read_addition if record.rrclass == IN else self._read_deletion
        return read(record, self._nodes[owner])

    def would_change(self, records: Sequence[Record]) -> bool:
        """Return whether the update section *records* changes any RDATA or TTL."""
        steps = [step for record in records for step in self.read(record)]
        ttls = {(each.owner, each.rrtype): each.ttl_s for each in steps if isinstance(each, Record)}
        for owner, after in self._nodes.items():
            before = self._zone.node(owner)
            for rrtype in (before.keys() | after.keys()) - {NSEC}:
                rrset = before.get(rrtype)
                if rrset is None or set(rrset.rdatas) != after.get(rrtype):
                    return True
                if rrset.ttl_s != ttls.get((owner, rrtype), rrset.ttl_s):
                    return True
        return False

    def _read_deletion(self, record: Record, node: dict[int, set[bytes]]) -> Iterator[_Step]:
        owner, rrtype, apex = record.owner, record.rrtype, self._zone.apex
        kept = (SOA, NS) if owner == apex else ()
        if rrtype == ANY:
            for each in node.keys() - kept:
                del node[each]
            yield Remove(owner, ANY, zone=apex)
            return
        there = node.get(rrtype, set())
        named = None if record.rrclass == ANY_CLASS else (_canonical(record),)
        gone = there if named is None else there.intersection(named)
        if not gone or (rrtype in kept and gone == there):
            self._zone.look_up(owner, rrtype)
            return
        if gone == there:
            del node[rrtype]
        else:
            there -= gone
        if rrtype == ALIAS and ALIAS not in node:  # Its addresses go too, so a CNAME may follow.
            for each in node.keys() & {A, AAAA}:
                if (stored := self._zone.node(owner).get(each)) and node[each] <= {*stored.rdatas}:
                    del node[each]
        yield Remove(owner, rrtype, named, zone=apex)

    def _read_addition(self, record: Record, node: dict[int, set[bytes]]) -> Iterator[_Step]:
        owner, rrtype, rdata = record.owner, record.rrtype, _canonical(record)
        if rrtype == SOA:
            serials = map(soa_serial, node.get(SOA, ()))
            if not any(is_later(soa_serial(rdata), serial) for serial in serials):
                return
        elif rrtype == DS and owner == self._zone.apex:
            return  # It belongs to the parent (RFC 4034 section 5).
        elif conflicting := _conflicting_types(rrtype, node):
            self._zone.look_up(owner, min(conflicting))
            return
        if rrtype in _SINGLE:
            node[rrtype] = set()
        elif rrtype == WKS and WKS in node:
            yield from self._replace_services(owner, rdata, node[WKS])
        node.setdefault(rrtype, set()).add(rdata)
        yield record

    def _replace_services(
        self, owner: WireName, rdata: bytes, there: set[bytes]
    ) -> Iterator[_Step]:
        """Yield the removal of the WKS records with the address and the protocol of *rdata*."""
        self._zone.look_up(owner, WKS)
        if same := {each for each in there if each[:5] == rdata[:5]}:
            there -= same
            yield Remove(owner, WKS, tuple(sorted(same)), self._zone.apex)


def _conflicting_types(rrtype: int, types: Iterable[int]) -> set[int]:
    """Return the members of *types* that can't coexist with *rrtype* under the CNAME rules."""
    if rrtype == CNAME:
        return set(types) - ALLOWED_WITH_CNAME
    return set() if rrtype in ALLOWED_WITH_CNAME else {CNAME}.intersection(types)


def _joined(apex: WireName, steps: Iterable[_Step]) -> Iterator[Add | Remove | Replace]:
    """Yield the operations for *steps* in the zone at *apex*, merging consecutive additions to the
    same RRset and preserving the client's letter case."""

    def find_rrset(step: _Step) -> tuple[bytes, int, int] | None:
        if isinstance(step, Remove):
            return None
        ttl_s = step.ttl_s if step.ttl_s <= TTL_S_MAX else 0  # RFC 2181 section 8
        return step.spelled_owner or step.owner, step.rrtype, ttl_s

    for rrset, run in groupby(steps, find_rrset):
        if rrset is None:
            yield from (each for each in run if isinstance(each, Remove))
            continue
        records = (each for each in run if isinstance(each, Record))
        rdatas = [each.spelled_rdata or _canonical(each) for each in records]
        if rrset[1] in _SINGLE:
            yield Replace.of(*rrset, rdatas[-1:]).in_zone(apex)
        else:
            yield Add.of(*rrset, rdatas).in_zone(apex)


def _canonical(record: Record) -> bytes:
    try:
        return canonical_rdata(record.rrtype, record.rdata)
    except ParseError as error:
        _refuse(FORMERR, f"{name_text(record.owner)} {type_text(record.rrtype)}: {error}")
