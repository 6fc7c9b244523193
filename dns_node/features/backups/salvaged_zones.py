"""Makes the zones of a salvaged store consistent with the rows that are left."""

from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from functools import cached_property
from itertools import chain
from typing import Final

from msgspec.structs import asdict, replace

from dns_node.cluster.operations.needs import secret_name
from dns_node.dns.dnssec.keys import ZoneKey
from dns_node.dns.dnssec.nsec3 import LIST_BIT, listed_names
from dns_node.dns.dnssec.signing import verifies
from dns_node.dns.zone.apex import template
from dns_node.dns.zone.differences import merge_all
from dns_node.dns.zone.node_row import FLAG_APEX, FLAG_NSEC3, parse_node, parse_owner_key
from dns_node.dns.zone.nsec_chain import OF_SIGNER
from dns_node.dns.zone.overlay import published_row
from dns_node.dns.zone.owner import File, Secondary, owner_of
from dns_node.dns.zone.pool_choices import POOLS, compose_choices
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import Overlay, Tally, ZoneHeader
from dns_node.store import layout, rows
from dns_node.store.audit import zone_ids
from dns_node.store.rewind import UNKNOWN_TO_PRIMARY, forget_primary_serial
from dns_node.store.sound_rows import MALFORMED, RowLosses
from dns_node.store.tallies import TallyBuilder, tally_of
from dns_node.store.transaction import WriteTransaction
from dns_node.store.view_layers import layers_of
from dns_node.wire.names import name_text
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import DNSKEY, NS, SOA
from dns_node.wire.soa import negative_ttl_s, soa_serial, with_serial

DOUBTFUL: Final = "its records do not match its digest, so some may be wrong or missing; check them"


class SalvagedZones:
    """Repairs the zones in *transaction*, which lacks the rows in *losses*."""

    def __init__(self, transaction: WriteTransaction, losses: RowLosses):
        self._transaction, self._losses = transaction, losses
        self._lost: defaultdict[int, list[WireName]] = defaultdict(list)
        for key in losses.keys("names"):
            with suppress(*MALFORMED):
                self._lost[int.from_bytes(key[:4])].append(parse_owner_key(key[4:]))
        self.damaged: set[WireName] = set()
        """The zones whose signatures and NSEC or NSEC3 records have to be made again."""
        self.without_dnskey: set[WireName] = set()
        """The zones that may have been signed, but whose apex no longer shows with which keys."""

    def repair(self, *, has_right_headers: bool) -> Iterator[str]:
        """Repair all zones and their earlier versions; yield a line for each loss."""
        transaction = self._transaction
        if not has_right_headers:
            yield from self._restore_headers()
        for apex, header in list(transaction.zones()):
            repaired, faults = self._repair_zone(apex, header)
            transaction.put_zone(apex, repaired)
            if faults:
                faults += self._request_reload(apex, repaired)
            yield from (f"zone {name_text(apex)}: {fault}" for fault in faults)
        for key, _ in list(transaction.rows_of("dead")):
            dead = transaction.dead_zone(int.from_bytes(key))
            if dead and dead.header:
                repaired, faults = self._repair_zone(dead.apex, dead.header)
                transaction.put_dead(int.from_bytes(key), replace(dead, header=repaired))
                version = f"zone {name_text(dead.apex)} before revision {dead.revision}"
                yield from (f"{version}: {fault}" for fault in faults)
        for name, stage in transaction.stages():
            if stage.zone_id and self._count(stage.zone_id) != stage.tally:
                transaction.put_stage(name, None)

    def _repair_zone(self, apex: WireName, header: ZoneHeader) -> tuple[ZoneHeader, list[str]]:
        """Return the repaired *header*, and what is wrong with the zone."""
        faults = list(self._restore_apex(apex, header))
        counted = self._recount(apex, header)
        if counted == header:
            return header, []
        self.damaged.add(apex)
        if counted.digest != header.digest:
            faults += self._describe_losses(apex, header.zone_id, header.names - counted.names)
            if self._is_unverified(header.zone_id):
                faults += self._drop_bogus_records(apex, header.zone_id)
        for before, after in zip(header.overlays, counted.overlays, strict=True):
            if before.edited != after.edited:
                where = "its pools" if after.name == POOLS else f"view {after.name}"
                missing = before.edited.names - after.edited.names
                lines = self._describe_losses(b"", after.zone_id, missing)
                faults += (f"{where}: {line}" for line in lines)
            self._derive_overlay(apex, header, after)
        return self._recount(apex, header), faults

    def _is_unverified(self, zone_id: int) -> bool:
        return ("names", layout.zone_id_prefix(zone_id)) in self._losses.unverified

    def _describe_losses(self, replaced: WireName, zone_id: int, missing: int) -> Iterator[str]:
        lost = self._lost[zone_id]
        yield from (f"the records of {name_text(e)} are LOST" for e in lost if e != replaced)
        if missing > len(lost):
            yield f"names that are LOST, and can't be listed: {missing - len(lost)}"
        if not lost or self._is_unverified(zone_id):
            yield DOUBTFUL

    def _count(self, zone_id: int, apex: WireName = b"\0") -> Tally:
        """Return the tally of the rows under *zone_id*, after deleting those outside of *apex*, and
        rebuilding the list of NSEC3 hashes."""
        transaction, tallying = self._transaction, TallyBuilder(Tally())
        prefix, list_prefix = map(layout.zone_id_prefix, (zone_id, zone_id | LIST_BIT))
        surplus = [key for key, _ in transaction.rows_of("names", list_prefix, list_prefix)]
        inside, hashes = layout.compose_name_key(zone_id, apex), set[WireName]()
        for key, row in transaction.rows_of("names", prefix, prefix):
            if not key.startswith(inside):
                surplus.append(key)
                continue
            tallying.put(key, row)
            if row[0] & FLAG_NSEC3:
                hashes |= listed_names(parse_owner_key(key[4:]), parse_node(row))
        transaction.delete_rows("names", surplus)
        keys = sorted(layout.compose_name_key(zone_id | LIST_BIT, name) for name in hashes)
        transaction.put_new_rows([(key, b"") for key in keys])
        return tallying.result()

    def _recount(self, apex: WireName, header: ZoneHeader) -> ZoneHeader:
        soa = self._node(header.zone_id, apex)[SOA]
        overlays = tuple(
            replace(e, edited=self._count(e.zone_id, apex), published=self._count(e.published_id))
            for e in header.overlays
        )
        header = replace(header, overlays=overlays, **asdict(self._count(header.zone_id, apex)))
        return replace(header, serial=soa_serial(soa.rdatas[0]), negative_ttl_s=negative_ttl_s(soa))

    def _node(self, zone_id: int, owner: WireName) -> Node:
        return self._transaction.node(zone_id, owner) or {}

    def _restore_apex(self, apex: WireName, header: ZoneHeader) -> Iterator[str]:
        """Give the zone a SOA record with the serial in its *header*."""
        transaction, zone_id = self._transaction, header.zone_id
        node = self._node(zone_id, apex)
        if SOA in node and not self._is_unverified(zone_id):
            return
        if SOA not in node:
            others = self._losses.lost.get(("names", layout.compose_name_key(zone_id, apex)), ())
            files = [each.zone_id for key, each in transaction.sources() if key.origin == apex]
            versions = [*map(parse_node, others), *(self._node(each, apex) for each in files)]
            if earlier := [each for each in versions if SOA in each]:
                node = max(earlier, key=lambda each: soa_serial(each[SOA].rdatas[0]))
                yield "the records at its apex are LOST; check their earlier version, which it gets"
            else:
                default = template(apex)
                node = {NS: default.ns, **node, SOA: default.soa}
                yield "the records at its apex are LOST; correct its new SOA and NS records"
            rrsets = (each for _, found in transaction.walk(zone_id) for each in found.values())
            if any(each.signatures for each in rrsets) or not any(transaction.walk(zone_id)):
                self.without_dnskey.add(apex)
        elif self._count(zone_id) == tally_of(header):
            return  # If the serials differ, that of the header is wrong.
        soa = with_serial(node[SOA], header.serial).with_signatures(node[SOA].signatures)
        transaction.put_untallied_rows(zone_id, {apex: {**node, SOA: soa}})

    def _drop_bogus_records(self, apex: WireName, zone_id: int) -> Iterator[str]:
        """Delete the records that fail their signatures, so that they don't get valid ones."""
        transaction, at_apex = self._transaction, self._node(zone_id, apex)
        if not is_signed(at_apex) or transaction.secret(secret_name(apex)) is None:
            return
        keys = list(map(ZoneKey, at_apex[DNSKEY].rdatas)) if DNSKEY in at_apex else []
        if not any(verifies(key, apex, at_apex[DNSKEY]) for key in keys):
            self.without_dnskey.add(apex)
            return
        changed: dict[WireName, dict[int, RRset]] = {}
        for owner, node in transaction.walk(zone_id):
            for rrtype, rrset in node.items():
                if not rrset.signatures or rrtype in OF_SIGNER:
                    continue
                if any(verifies(key, apex, rrset, owner) for key in keys):
                    continue
                what = f"{name_text(owner)} {type_text(rrtype)} does not match its signature"
                if owner == apex and rrtype in (SOA, NS):
                    yield f"{what}; correct it, because it is kept and signed again"
                else:
                    del changed.setdefault(owner, dict(node))[rrtype]
                    yield f"{what}, and is LOST"
        transaction.put_untallied_rows(zone_id, changed)

    def _derive_overlay(self, apex: WireName, header: ZoneHeader, overlay: Overlay) -> None:
        """Derive the published rows of *overlay*. In a signed zone, they still need signing."""
        transaction = self._transaction
        published: dict[WireName, Node] = {o: {} for o, _ in transaction.walk(overlay.published_id)}
        layers = [
            dict(transaction.walk(o.zone_id)) for o in layers_of(transaction, header, overlay.name)
        ]
        for owner in dict.fromkeys(chain([apex], *layers)):
            base, own = self._node(header.zone_id, owner), [each.get(owner, {}) for each in layers]
            if overlay.name == POOLS:
                published[owner] = compose_choices(base, own[0])
            else:
                published[owner] = published_row(base, merge_all(base, own))
        transaction.put_untallied_rows(overlay.published_id, published)

    def _request_reload(self, apex: WireName, header: ZoneHeader) -> Iterator[str]:
        """If the damaged zone has an original elsewhere, have it copied again, or say how."""
        match owner_of(header):
            case File(path):
                yield f"LOAD {path} replace brings back the file's records, and deletes all others"
            case Secondary(primary_serial=None):
                node = self._node(header.zone_id, apex)
                soa = with_serial(node[SOA], (header.serial - UNKNOWN_TO_PRIMARY) % (1 << 32))
                self._transaction.put_untallied_rows(header.zone_id, {apex: {**node, SOA: soa}})
                self._transaction.put_zone(apex, self._recount(apex, header))
            case Secondary():
                forget_primary_serial(self._transaction, apex)

    def _restore_headers(self) -> Iterator[str]:
        """Make headers for the records that have lost theirs."""
        transaction, losses, apexes = self._transaction, self._losses, self._find_apexes()
        is_unverified = ("zones", b"") in losses.unverified
        zones = dict(transaction.zones())
        misplaced = [a for a, each in zones.items() if apexes.get(each.zone_id) != a]
        for apex in misplaced if is_unverified else ():
            transaction.put_zone(apex, None)
            losses.lost["zones", layout.compose_zone_key(apex)] = {layout.compose_zone(zones[apex])}
        if not losses.keys("zones") and "zones" not in losses.incomplete:
            return
        for zone_id in self._ids_in_use():
            apexes.pop(zone_id, None)
        for zone_id, found in sorted(apexes.items(), reverse=True):
            # A view's published rows may have a SOA record. They follow its edited rows.
            is_overlay = zone_id - 1 in apexes and apexes[zone_id - 1] is None
            if found and not is_overlay and transaction.zone(found) is None:
                header = self._guess_header(found, zone_id)
                kept = tuple(each for each in header.overlays if each.zone_id in apexes)
                transaction.put_zone(found, self._recount(found, replace(header, overlays=kept)))
                self.damaged.add(found)
                what = "its header is rebuilt; check its records, views, pools and owner"
                yield f"zone {name_text(found)}: {what}"
                for owner in self._lost[zone_id]:
                    yield f"zone {name_text(found)}: the records of {name_text(owner)} are LOST"
        for key in losses.keys("zones"):
            with suppress(*MALFORMED):
                if transaction.zone(apex := layout.parse_zone_key(key)) is None:
                    yield f"zone {name_text(apex)}: the whole zone is LOST"

    def _find_apexes(self) -> dict[int, WireName | None]:
        """Return the owner of the SOA record, or None, for each zone id that has rows."""
        found: dict[int, WireName | None] = {}
        for key, row in self._transaction.rows_of("names"):
            if row and not found.get(zone_id := int.from_bytes(key[:4])):
                found[zone_id] = parse_owner_key(key[4:]) if row[0] & FLAG_APEX else None
        return found

    def _ids_in_use(self) -> Iterator[int]:
        transaction = self._transaction
        for _, header in transaction.zones():
            yield from zone_ids(header)
        for key, value in transaction.rows_of("dead"):
            dead = rows.parse_dead(value)
            yield from zone_ids(dead.header) if dead.header else [int.from_bytes(key)]
        yield from (source.zone_id for _, source in transaction.sources())
        for _, stage in transaction.stages():
            yield from (stage.zone_id, stage.shadow_zone_id)

    def _guess_header(self, apex: WireName, zone_id: int) -> ZoneHeader:
        """Return a header without counts, from earlier headers, zone files and the history."""
        others = self._losses.lost.get(("zones", layout.compose_zone_key(apex)), ())
        path = next((key.path for key, _ in self._transaction.sources() if key.origin == apex), "")
        empty = ZoneHeader(0, 0, 0, "primary", 0, origin=path, **asdict(Tally()))
        header = max(map(layout.parse_zone, others), key=lambda each: each.serial, default=empty)
        ids = {(each.name, each.zone_id) for each in header.overlays} | self._overlay_ids[apex]
        overlays = tuple(Overlay(*each) for each in dict(sorted(ids)).items())
        return replace(header, zone_id=zone_id, overlays=overlays)

    @cached_property
    def _overlay_ids(self) -> defaultdict[WireName, set[tuple[str, int]]]:
        """The names and ids of the overlays that the history mentions, by zone."""
        found: defaultdict[WireName, set[tuple[str, int]]] = defaultdict(set)
        for row in self._transaction.histories():
            for zone in row.zones:
                found[zone.apex] |= {(each.name, each.zone_id) for each in zone.overlays}
        return found
