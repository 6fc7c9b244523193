"""Transfers zones from their primaries, compares them with the store, and returns the changes as a
`Handover`.  All functions block: call them in threads."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain
from typing import Final

import msgspec

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import InputError
from dns_node.dns.zone.check import ZoneLimits
from dns_node.dns.zone.contents import Problems, ZoneBuilder, ZoneContents
from dns_node.dns.zone.nodes import ZoneNodes
from dns_node.dns.zone.owner import (
    Secondary,
    compose_owner,
    describe_owner_of,
    has_own_serials,
    is_listed_as,
    owner_of,
    primary_serial,
)
from dns_node.dns.zone.packed_builder import PackedBuilder
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.transfers.processes.handover import Handover
from dns_node.features.transfers.processes.signed_copies import (
    compare_whole,
    is_signed_here,
    node_from_primary,
    number,
    without_signer,
)
from dns_node.native_module import find_module
from dns_node.resolver.validator.whole_zone import check_zone, verify_zone
from dns_node.store.changed_zone import walk_changed
from dns_node.store.reader import LmdbReader
from dns_node.store.shared_store import SharedStore
from dns_node.system.world import World
from dns_node.transfers.client import (
    IdleStreams,
    Primary,
    TransferError,
    TransferLimits,
    fetch_soa,
    transfer,
)
from dns_node.transfers.parts import BadTransfer, Difference, Part, ZonePart
from dns_node.transfers.refresh import Version, compare_serials
from dns_node.transfers.zone_copy import Rows, compare, find_changes
from dns_node.wire.codes import IN
from dns_node.wire.messages import Record
from dns_node.wire.names import name_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import soa_serial, soa_timers, with_serial
from dns_node.wire.tsig import TsigKey

CHECK_LIMITS: Final = TransferLimits(silence_s=5.0, time_s=10.0, size_octets=1 << 17)
TOGETHER_S: Final = 1.0
SMALL_ZONE_OCTETS: Final = 1 << 17
"""Limits for new zones that are transferred together, and so wait for each other."""
STAGED_NAMES_MIN: Final = 20_000
"""A zone with at least this many names is replicated in chunks, then published in one step."""
FEW_NAMES: Final = 1000
"""A transfer that changes fewer names is always applied as a difference, which preserves the zone's
history."""
SLICE_OCTETS: Final = 128 * 1024
_ROWS_AT_ONCE: Final = 2000
_WIDEST_LIMITS: Final = ZoneLimits(types_per_name=0xFFFF, is_lenient=True)
"""Permissive limits for parsing; the cluster's configured limits are checked during apply."""

Fetched = tuple[Handover, Iterable[msgspec.Raw]]
"""A new version of a zone, and the slices of its rows if it is large."""


class Outdated(Exception):
    """The stored zone changed during the transfer and has to be compared again."""


class ForeignZone(Exception):
    """A zone of that name exists, but is managed by another source, such as a zone file."""


@dataclass(frozen=True, slots=True)
class ConfiguredSecondaryZone:
    """A configured secondary zone, its intended *owner*, and the TSIG key for its primaries."""

    apex: WireName
    owner: Secondary
    key: TsigKey | None
    is_in_file: bool = False
    """Whether the node's configuration file has the entries."""


@dataclass(frozen=True, slots=True)
class Known:
    """The stored version of a secondary zone.  *soa* has the primary's serial.  *is_signed_here*:
    this cluster signed the zone after the transfer."""

    header: ZoneHeader
    soa: RRset
    is_signed_here: bool

    @property
    def version(self) -> tuple[int, int]:
        """The zone id and serial in the store."""
        return self.header.zone_id, self.header.serial


@dataclass(frozen=True, slots=True)
class Offer:
    """The *serial* that a primary has, and the *stored_serial* at the time of the query.  If that
    server is a secondary itself, *age_s* is the time since its own last refresh."""

    serial: int
    stored_serial: int | None
    is_authoritative: bool = True
    age_s: int = 0

    @property
    def version(self) -> Version:
        """How the primary's serial compares with the stored one."""
        return compare_serials(self.serial, self.stored_serial)

    @property
    def serials_behind(self) -> int:
        """The distance from the primary's serial up to the stored one (RFC 1982)."""
        return ((self.stored_serial or 0) - self.serial) % 2**32


def find_known(snapshot: LmdbReader, wanted: ConfiguredSecondaryZone) -> Known | None:
    """Return the stored version of the zone, or None if it does not exist or has a different
    owner."""
    header = snapshot.zone(wanted.apex)
    if header is None or not is_listed_as(header, wanted.owner):
        return None
    node = snapshot.node(header.zone_id, wanted.apex)
    if node is None:
        return None
    soa = with_serial(node[SOA], primary_serial(header))
    return Known(header, soa, is_signed_here(header, node))


def _describe_foreign(wanted: ConfiguredSecondaryZone, header: ZoneHeader) -> AlarmText:
    """Return who has the name of a secondary zone, and how to change that."""
    name, owner = name_text(wanted.apex), describe_owner_of(wanted.apex, owner_of(header))
    what = f"it belongs to {owner}. To make it a secondary zone, "
    if wanted.owner.catalog:
        return AlarmText(
            f"it belongs to {owner}. To keep it, take it out of its catalog. To transfer it "
            "instead, delete the zone here"
        )
    if wanted.is_in_file:
        what, command = what + "delete the zone here first", f"ZONE remove {name}"
    else:
        what, command = what + "set its primaries", f"ZONE primaries {name} ADDRESS"
    return AlarmText.with_hints(what, console=f"({command})")


class Fetcher:
    """Checks and transfers zones."""

    def __init__(self, store: SharedStore, world: World):
        self._store, self._world = store, world
        self.limits = TransferLimits()
        self.answering: set[Primary] = set()
        """The primaries whose last request succeeded."""
        self.streams = IdleStreams()

    def check(self, wanted: ConfiguredSecondaryZone, primary: Primary) -> Offer:
        """Query the SOA at *primary*.  Raises TransferError if the query fails, and ForeignZone if
        the stored zone has a different owner."""
        with self._store.snapshot() as snapshot:
            header = snapshot.zone(wanted.apex)
        if header is not None and not is_listed_as(header, wanted.owner):
            raise ForeignZone(_describe_foreign(wanted, header))
        if header is None and primary in self.answering:
            return Offer(0, None)  # Any serial would do, so the query is saved.
        try:
            reply = fetch_soa(
                wanted.apex, primary, wanted.key, CHECK_LIMITS, world=self._world, idle=self.streams
            )
        except TransferError:
            self.answering.discard(primary)
            raise
        self.answering.add(primary)
        if reply.expire_s == 0:
            raise TransferError("the zone has expired there")
        age_s = max(0, soa_timers(reply.rdata).expire_s - reply.expire_s) if reply.expire_s else 0
        stored_serial = None if header is None else primary_serial(header)
        return Offer(soa_serial(reply.rdata), stored_serial, reply.is_authoritative, age_s)

    def fetch(
        self,
        wanted: ConfiguredSecondaryZone,
        primary: Primary,
        *,
        is_forced: bool,
        replacement: Offer | None = None,
    ) -> Fetched | None:
        """Transfer the zone, and return its new version.

        With *is_forced*, the whole stored zone is replaced regardless of the serials.  A
        *replacement* is transferred in full, and accepted even if its serial is not later; the
        result is None if it equals the stored zone.  Raises TransferError, Outdated, InputError for
        an invalid zone, and OSError.
        """
        with self._store.snapshot() as snapshot:
            known = find_known(snapshot, wanted)
        ask = partial(
            transfer,
            wanted.apex,
            primary,
            wanted.key,
            limits=self.limits,
            world=self._world,
            idle=self.streams,
        )
        if known is not None and not is_forced and replacement is None:
            soa = Record(wanted.apex, SOA, IN, known.soa.ttl_s, known.soa.rdatas[0])
            try:
                return self._take(wanted, known, primary, ask(soa), None, is_forced=False)
            except BadTransfer, TransferError:
                pass  # Fall back to AXFR: the server may lack IXFR or the history.
        try:
            return self._take(wanted, known, primary, ask(None), replacement, is_forced=is_forced)
        except TransferError:
            self.answering.discard(primary)
            raise

    def fetch_new(
        self, zones: Iterable[ConfiguredSecondaryZone], primary: Primary
    ) -> dict[WireName, Fetched | None]:
        """Transfer small *zones* that the store lacks, one after the other, for `TOGETHER_S`. The
        result is None for a zone that is large or fails."""
        limits = replace(self.limits, time_s=CHECK_LIMITS.time_s, size_octets=SMALL_ZONE_OCTETS)
        found: dict[WireName, Fetched | None] = {}
        end_s = self._world.clock.monotonic() + TOGETHER_S
        for wanted in zones:
            parts = transfer(
                wanted.apex, primary, wanted.key, None, limits, world=self._world, idle=self.streams
            )
            try:
                found[wanted.apex] = self._take(wanted, None, primary, parts, None, is_forced=False)
            except TransferError, BadTransfer, InputError:
                found[wanted.apex] = None
                self.answering.discard(primary)
            if self._world.clock.monotonic() >= end_s:
                break
        return found

    def _take(
        self,
        wanted: ConfiguredSecondaryZone,
        known: Known | None,
        primary: Primary,
        parts: Iterator[Part],
        replacement: Offer | None,
        *,
        is_forced: bool,
    ) -> Fetched | None:
        first = next(parts)
        if isinstance(first, ZonePart):
            whole = chain([first], parts)
            nodes = self._read_whole(wanted.apex, primary, whole)  # type: ignore[arg-type]
            return self._describe_whole(wanted, known, nodes, replacement, is_forced=is_forced)
        if not isinstance(first, Difference) or known is None:
            raise Outdated
        differences: list[Difference] = [first, *parts]  # type: ignore[list-item]
        if known.is_signed_here:
            differences = without_signer(differences)
        with self._store.snapshot() as snapshot:
            self._require_unchanged(snapshot, wanted, known)
            removes, adds = find_changes(
                lambda owner: node_from_primary(snapshot, known.header, wanted.apex, owner),
                differences,
            )
            self._verify(snapshot, known, wanted.apex, removes, adds)
        return self._describe_changes(wanted, known, removes, adds)

    def _verify(
        self, snapshot: LmdbReader, known: Known, apex: WireName, removes: Rows, adds: Rows
    ) -> None:
        """Raise BadTransfer if the zone would fail verification (`check_zone`) after *removes* and
        *adds* are applied."""
        zone_id, changed = known.header.zone_id, dict[WireName, dict[int, RRset]]()
        for owner, _ in (*removes, *adds):
            changed.setdefault(owner, dict(snapshot.node(zone_id, owner) or {}))
        for owner, rrset in removes:
            del changed[owner][rrset.rrtype]
        for owner, rrset in adds:
            changed[owner][rrset.rrtype] = rrset
        if why := check_zone(
            apex,
            lambda owner: changed[owner] if owner in changed else snapshot.node(zone_id, owner),
            lambda: walk_changed(snapshot, zone_id, changed),
        ):
            raise BadTransfer(why)

    def _require_unchanged(
        self, snapshot: LmdbReader, wanted: ConfiguredSecondaryZone, known: Known | None
    ) -> None:
        now = find_known(snapshot, wanted)
        if (now and now.version) != (known and known.version):
            raise Outdated

    def _read_whole(self, apex: WireName, primary: Primary, parts: Iterable[ZonePart]) -> ZoneNodes:
        native = find_module()
        builder = ZoneBuilder() if native is None else PackedBuilder(native.ZoneRecords())
        place = builder.start_file(f"the zone at {primary}")
        for part in parts:
            for record in part.records:
                place += 1
                owner = record.spelled_owner or record.owner
                rdata = record.spelled_rdata or record.rdata
                builder.add(owner, record.rrtype, record.ttl_s, rdata, place)
        contents = ZoneContents(apex, builder.finish(), has_serial=True)
        problems = Problems()
        # Accept what other secondary servers accept, such as a CNAME next to other data.
        builder.evaluate(contents, problems, is_legacy=True, limits=_WIDEST_LIMITS)
        problems.raise_if_any()
        verify_zone(apex, contents.nodes)
        return contents.nodes

    def _describe_whole(
        self,
        wanted: ConfiguredSecondaryZone,
        known: Known | None,
        nodes: ZoneNodes,
        replacement: Offer | None,
        *,
        is_forced: bool,
    ) -> Fetched | None:
        """Return the result of a full transfer, unless it changes nothing.

        It holds the difference from *known*, or the whole zone if there is no known version, too
        many names differ, the serial is not later, or *is_forced* is set.  A zone that this cluster
        signs is always returned as a difference.
        """
        apex = wanted.apex
        serial = soa_serial(nodes[apex][SOA].rdatas[0])
        here = None if known is None else primary_serial(known.header)
        is_later = compare_serials(serial, here) is Version.LATER
        expected = replacement and (replacement.serial, replacement.stored_serial)
        if not (is_later or is_forced or expected == (serial, here)):
            raise Outdated
        if known is not None and known.is_signed_here:
            with self._store.snapshot() as snapshot:
                self._require_unchanged(snapshot, wanted, known)
                changes = compare_whole(snapshot, known.header, apex, nodes)
            if not is_forced and changes == ((), ((apex, known.soa.with_signatures(())),)):
                return None
            return self._describe_changes(wanted, known, *changes)
        if known is not None and not is_forced:
            with self._store.snapshot() as snapshot:
                self._require_unchanged(snapshot, wanted, known)
                old, new = nodes.compare(snapshot.stored_rows(known.header.zone_id, _ROWS_AT_ONCE))
            if not old and not new and serial == here:
                return None
            is_few = len(new) < max(FEW_NAMES, min(STAGED_NAMES_MIN, len(nodes) // 2))
            if (is_few and is_later) or has_own_serials(owner_of(known.header)):
                removes, adds = compare(old, new)
                if all(rrset.rrtype != SOA for _, rrset in adds):
                    adds += ((apex, nodes[apex][SOA]),)  # The primary's serial equals our own.
                return self._describe_changes(wanted, known, removes, adds)
        base = None if known is None else known.version
        handover = Handover(apex, compose_owner(wanted.owner), serial, base, "copy")
        if len(nodes) < STAGED_NAMES_MIN:
            return msgspec.structs.replace(handover, adds=tuple(nodes.rrsets())), ()
        slices = (rows for _, rows in nodes.slices(SLICE_OCTETS))
        return msgspec.structs.replace(handover, digest=nodes.digest(), names=len(nodes)), slices

    def _describe_changes(
        self,
        wanted: ConfiguredSecondaryZone,
        known: Known,
        removes: tuple[tuple[WireName, RRset], ...],
        adds: tuple[tuple[WireName, RRset], ...],
    ) -> Fetched:
        there = next(rrset for owner, rrset in adds if rrset.rrtype == SOA)
        zone_owner, soa = number(known.header, there, is_signed_here=known.is_signed_here)
        adds = tuple((owner, soa if rrset is there else rrset) for owner, rrset in adds)
        origin, serial = compose_owner(zone_owner), soa_serial(soa.rdatas[0])
        return Handover(wanted.apex, origin, serial, known.version, "follow", adds, removes), ()
