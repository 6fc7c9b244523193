"""Looks up existing records, zone cuts and reverse zones for records that a user is entering on the
web page. Results are limited to what the account may see."""

import ipaddress

from msgspec import Struct

from dns_node.cluster.operations.needs import Need, plain
from dns_node.cluster.operations.records import Add
from dns_node.config.reverse_records import REVERSE_RECORDS, read_followed_zones
from dns_node.dns.zone.apex import candidate_apex
from dns_node.dns.zone.entered_names import Warn
from dns_node.features.records.actions import describe_records
from dns_node.features.records.edits import records_of
from dns_node.features.records.zone_records import HIDDEN, ZoneRecords
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.messages import RecordSet
from dns_node.service.requests.routed_names import should_hold_names_only
from dns_node.store.reader import LmdbReader
from dns_node.wire.display import display_name
from dns_node.wire.names import ROOT, ancestors, name_text, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, DS, NS, PTR, A


class ReverseRecord(Struct):
    """The *name* of the PTR record for an *address*, and the *zone* that would hold it (null if
    this account may not add the record, or if it is added automatically). *creates_zone* is true if
    adding it would create that zone."""

    address: str
    name: str
    zone: str | None = None
    creates_zone: bool = False


class EntryLookup:
    """Looks up names in the zone at *apex*, for a view ('': the base zone)."""

    def __init__(self, call: Call, snapshot: LmdbReader, apex: WireName, view_name: str):
        self._call, self._snapshot, self._apex = call, snapshot, apex
        header = snapshot.zone(apex)
        self._zone: ZoneRecords | None = None
        if header is not None:
            self._zone = ZoneRecords(snapshot, apex, header, view_name, has_disabled=True)

    def _may(self, verb: str, apex: WireName, owner: WireName, rrtype: int) -> bool:
        return self._call.may(Need(verb, plain(apex), plain(owner), rrtype))

    def find(self, owner: WireName, rrtype: int, warn: Warn) -> tuple[RecordSet | None, int]:
        """Return the stored records of *rrtype* at *owner*, and the default TTL for a change to
        them. Warns if queries for them would not be answered from this zone."""
        zone, ttl_s = self._zone, self._call.api.settings.default_ttl_s
        may_read = self._may("read", self._apex, owner, rrtype)
        if zone is None or not (may_read or self._may("update", self._apex, owner, rrtype)):
            return None, ttl_s
        if may_read:
            self._warn_of_cut(zone, owner, rrtype, warn)
        for marked in zone.at(owner):
            if marked.rrset.rrtype == rrtype and (marked.rrset.rdatas or marked.state != HIDDEN):
                found = describe_records(zone, owner, marked, records_of(marked.rrset))
                return found if may_read else None, found.ttl
        return None, ttl_s

    def is_hosted(self, apex: WireName) -> bool:
        """Return whether the cluster has a zone at *apex* that the account may read."""
        return self._snapshot.zone(apex) is not None and self._call.may(Need("read", plain(apex)))

    def find_inner_zone(self, owner: WireName, rrtype: int) -> str:
        """Return why a zone below this one has the records of *rrtype* at *owner*, or ''."""
        for name in (each for each in ancestors(owner) if len(each) > len(self._apex)):
            if not (name == owner and rrtype in (NS, DS)) and self.is_hosted(name):
                header = self._snapshot.zone(name)
                assert header is not None
                top = ZoneRecords(self._snapshot, name, header, "").at(name)
                hosts = [host for m in top if m.rrset.rrtype == NS for host in m.rrset.rdatas]
                if not (rrtype in (A, AAAA) and owner in hosts):  # Glue belongs here too.
                    return f"this row belongs to the zone {display_name(name)[:-1]}; paste it there"
        return ""

    def _warn_of_cut(self, zone: ZoneRecords, owner: WireName, rrtype: int, warn: Warn) -> None:
        for name in ancestors(owner):
            if name == self._apex:
                return
            if name == owner and rrtype in (NS, DS):
                continue
            shown, cut = display_name(owner), display_name(name)
            if self._snapshot.zone(name) is not None and self._may("read", name, owner, rrtype):
                warn(f"Queries for {shown} are answered from the zone {cut} Add the record there.")
                return
            servers = [m.rrset for m in zone.at(name) if m.rrset.rrtype == NS and m.state != HIDDEN]
            hosts = servers[0].rdatas if servers else ()
            is_glue = rrtype in (A, AAAA) and owner in hosts
            if hosts and not is_glue and self._may("read", self._apex, name, NS):
                warn(f"{cut} is delegated, so its own name servers answer queries for {shown}")
                return

    def find_reverse(self, rdata: bytes) -> ReverseRecord:
        """Return where the PTR record for the address in *rdata* would go."""
        call, address = self._call, ipaddress.ip_address(rdata)
        owner = parse_name(address.reverse_pointer)
        found = ReverseRecord(str(address), name_text(owner))
        if (holder := self._snapshot.enclosing_zone(owner)) is not None:
            followed = read_followed_zones(self._snapshot.setting(REVERSE_RECORDS.name))
            networks = followed.get(self._apex)
            is_kept = networks == () or any(address in each for each in networks or ())
            if not is_kept and self._may("update", holder[0], owner, PTR):
                found.zone = name_text(holder[0])
            return found
        settings, addition = call.api.settings, (Add(owner, PTR, None, (ROOT,)),)
        now_ms = call.api.store.now_ms()
        is_single = should_hold_names_only(self._snapshot, call.actor, addition, settings, now_ms)
        apex = owner if is_single else candidate_apex(owner)
        may_create = settings.auto_zones.enabled and call.may(Need("create", plain(apex)))
        if may_create and self._may("update", apex, owner, PTR):
            found.zone, found.creates_zone = name_text(apex), True
        return found
