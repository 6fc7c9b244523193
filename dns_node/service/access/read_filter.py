"""The read filter, which decides what a reply may show to an account.

Records, comments, keys and settings need the right `read`. The name and serial of a zone, and the
size of a change to it, are also shown to accounts that may change the zone.
"""

from collections.abc import Iterable
from contextlib import suppress
from functools import cached_property
from typing import Final, Protocol

from msgspec.structs import replace

from dns_node.cluster.operations.needs import Need, plain
from dns_node.cluster.operations.note_keys import SCHEDULE, need_of, parse_key, record_key
from dns_node.cluster.operations.tenures import read_tenures
from dns_node.config.patterns import matches
from dns_node.dns.zone.differences import HIDDEN
from dns_node.dns.zone.pool_choices import POOL
from dns_node.service.access.rules import Rule, plain_pattern
from dns_node.store.history import HistoryRow, RRsetDiff, ZoneDiff
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ROOT, ParseError, ancestors, is_subdomain, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import ANY, PTR

_ZONE_VERBS: Final = ("update", "read", "apex", "create", "drop")


class Rights(Protocol):
    """The permissions of an account; see `Actor`."""

    @property
    def name(self) -> str:
        """The account's name, as the history records it."""

    @property
    def rules(self) -> tuple[Rule, ...] | None:
        """The account's rules; None allows everything."""

    def may(self, need: Need, now_ms: int) -> bool:
        """Return whether all of *need* is allowed."""

    def may_some_type(self, need: Need, now_ms: int) -> bool:
        """Return whether *need* is allowed for some record type."""

    def may_somewhere(self, need: Need, now_ms: int) -> bool:
        """Return whether *need* is allowed for some name and type in its zone."""


def newcomer_name(account: str) -> str:
    """Return how `Tenures.newcomers` lists *account*."""
    return f"account {account}"


class ReadFilter:
    """Reduces data to the part that an account with *rights* may see at *now_ms*."""

    def __init__(self, rights: Rights, now_ms: int):
        self._rights, self._now_ms = rights, now_ms

    @cached_property
    def may_read_all(self) -> bool:
        """Whether nothing is hidden. Settings, alarms and the cluster's state require this."""
        return self._rights.may(Need("read"), self._now_ms)

    def _may(self, need: Need) -> bool:
        return self._rights.may(need, self._now_ms)

    def may_read_zone(self, apex: WireName) -> bool:
        """Return whether all records of the zone at *apex* may be shown."""
        return self.may_read_all or self._may(Need("read", plain(apex)))

    def may_read_in_zone(self, apex: WireName) -> bool:
        """Return whether some records of the zone at *apex* may be shown."""
        if self.may_read_zone(apex):
            return True
        need = Need("read", plain(apex))
        return self._has_partial_rules and self._rights.may_somewhere(need, self._now_ms)

    @cached_property
    def _has_partial_rules(self) -> bool:
        return any(rule.names or rule.types for rule in self._rights.rules or ())

    def _reading_rules(self) -> list[Rule]:
        allowing = (rule for rule in self._rights.rules or () if not rule.is_denial)
        return [rule for rule in allowing if not rule.verbs.isdisjoint(("read", "all"))]

    def named_zones(self) -> frozenset[WireName] | None:
        """Return the only zones that may be readable, or None if the rules don't name them all."""
        names = [zone for rule in self._reading_rules() for zone in rule.zones or ("*",)]
        if self.may_read_all or any("*" in each or "\\" in each for each in names):
            return None
        return frozenset(map(_subtree_of, names))

    def readable_subtree(self, apex: WireName) -> WireName:
        """Return a name at or below which all readable records of the zone at *apex* are, so that
        a list need not read the rest of a large zone."""
        zone = plain(apex)
        tops = [
            _subtree_of(pattern)
            for rule in self._reading_rules()
            if any(matches(each, zone) for each in rule.zones or ("*",))
            for pattern in rule.names or ("*",)
        ]
        tops = [top for top in tops if is_subdomain(top, apex) or is_subdomain(apex, top)] or [apex]
        common = next(n for n in ancestors(tops[0]) if all(is_subdomain(top, n) for top in tops))
        return max(common, apex, key=len)

    def may_read(self, apex: WireName, owner: WireName, rrtype: int = ANY) -> bool:
        """Return whether the records of *rrtype* at *owner* in the zone at *apex* may be shown. A
        pool, and the types that a view hides, need the right to the whole name."""
        wanted = None if rrtype in (ANY, HIDDEN, POOL) else rrtype
        return self.may_read_all or self._may(Need("read", plain(apex), plain(owner), wanted))

    def may_read_key(self, key: str) -> bool:
        """Return whether *key* may be shown, which is a user's key or the key of a note."""
        return self.may_read_all or self._may(replace(need_of(key), verb="read"))

    def may_name_zone(self, apex: WireName) -> bool:
        """Return whether the name and the serial of the zone at *apex* may be shown."""
        zone = plain(apex)
        return self.may_read_all or any(
            may(Need(verb, zone), self._now_ms)
            for verb in _ZONE_VERBS
            for may in (self._rights.may, self._rights.may_somewhere)
        )

    def has_right_at(self, apex: WireName, owner: WireName, *verbs: str) -> bool:
        """Return whether one of *verbs* is allowed for some type at *owner* in the zone *apex*."""
        needs = (Need(verb, plain(apex), plain(owner)) for verb in verbs)
        return any(self._rights.may_some_type(need, self._now_ms) for need in needs)

    def may_read_version(self, snapshot: StoreSnapshot, apex: WireName, revision: int) -> bool:
        """Return False if the zone at *apex* had another owner at *revision*. Only accounts that
        may read everything see the data of a former owner."""
        if self.may_read_all:
            return True
        known = read_tenures(snapshot, apex)
        is_newcomer = newcomer_name(self._rights.name) in known.newcomers
        return known.at(revision) == known.current and not is_newcomer

    def without_former(self, snapshot: StoreSnapshot, row: HistoryRow) -> HistoryRow:
        """Return *row* without the records and notes that fail `may_read_version`, or *row* itself
        if it has none. The result has yet to pass `filter_revision`."""
        if self.may_read_all:
            return row
        noted = {each.key: (parse_key(each.key) or (None,))[0] for each in row.keys}
        apexes = {*(zone.apex for zone in row.zones), *filter(None, noted.values())}
        created = {zone.apex for zone in row.zones if not zone.zone_id_before}
        former = {
            apex
            for apex in apexes
            for revision in (row.revision, row.revision - (apex not in created))
            if not self.may_read_version(snapshot, apex, revision)
        }
        if not former:
            return row
        zones = tuple(zone for zone in row.zones if zone.apex not in former)
        keys = tuple(each for each in row.keys if noted[each.key] not in former)
        return replace(row, zones=zones, keys=keys, reason="")

    def filter_zone(self, zone: ZoneDiff) -> ZoneDiff | None:
        """Return the readable part of a change to one *zone*, or None if there is none."""
        if self.may_read_zone(zone.apex):
            return zone
        if not self.may_read_in_zone(zone.apex):
            return None

        def readable(entries: Iterable[RRsetDiff]) -> tuple[RRsetDiff, ...]:
            # NSEC records name their neighbours.
            edited = (each for each in entries if not each.is_signer_generated)
            return tuple(e for e in edited if self.may_read(zone.apex, e.owner, e.rrtype))

        overlays = (replace(o, edited=readable(o.edited), published=()) for o in zone.overlays)
        part = replace(
            zone, diff=readable(zone.diff), overlays=(*(o for o in overlays if o.edited),)
        )
        return part if part.diff or part.overlays else None

    def filter_revision(
        self, row: HistoryRow, whole: HistoryRow | None = None
    ) -> HistoryRow | None:
        """Return the readable part of *row*, or None if there is none. If *row* is a selection
        from a revision, *whole* is that revision."""
        if self.may_read_all:
            return row
        zones = tuple(filter(None, map(self.filter_zone, row.zones)))
        is_author = row.actor == self._rights.name
        keys = tuple(
            each
            for each in row.keys
            if self.may_read_key(each.key) or (is_author and each.key.startswith(SCHEDULE))
        )
        if not zones and not keys:
            return None
        # The author's note may describe any part of the revision.
        has_note = row.reason and (is_author or self.may_read_revision(whole or row))
        reason = row.reason if has_note else ""
        return replace(
            row, zones=zones, keys=keys, settings=(), others=row.expiry_lines, reason=reason
        )

    def may_read_revision(self, row: HistoryRow) -> bool:
        """Return whether everything that the author of *row* changed may be shown. The PTR records
        that followed into other zones don't count."""
        if self.may_read_all:
            return True
        if row.settings or row.others or not (row.zones or row.keys):
            return False
        # The state of a pending change follows its records.
        keys = {each.key for each in row.keys if not (row.zones and each.key.startswith(SCHEDULE))}
        hidden = [zone for zone in row.zones if not self._may_read_changes(zone)]
        if hidden and len(hidden) == len(row.zones):
            return False
        apexes = {zone.apex for zone in hidden}
        return all(_has_only_derived(zone, keys) for zone in hidden) and all(
            self.may_read_key(key) or (parse_key(key) or (None,))[0] in apexes for key in keys
        )

    def _may_read_changes(self, zone: ZoneDiff) -> bool:
        if self.may_read_zone(zone.apex):
            return True
        edited = edited_rrsets(zone) if zone.zone_id_before == zone.zone_id_after else []
        return bool(edited) and all(self.may_read(zone.apex, e.owner, e.rrtype) for e in edited)


def _subtree_of(pattern: str) -> WireName:
    """Return a name at or below which all names are that match the *pattern* of a rule."""
    _, star, end = plain_pattern(pattern).rpartition("*")
    if "\\" not in pattern:
        with suppress(ParseError):
            return parse_name((end.partition(".")[2] if star else end) or ".")
    return ROOT


def edited_rrsets(zone: ZoneDiff) -> list[RRsetDiff]:
    """Return the changes to *zone*, its views and its pools, without those of the signer."""
    entries = (*zone.diff, *(entry for each in zone.overlays for entry in each.edited))
    return [each for each in entries if not each.is_signer_generated]


def _has_only_derived(zone: ZoneDiff, keys: set[str]) -> bool:
    """Return whether only PTR records changed in *zone*, each in its TTL or with its note. They
    may also have been hidden from views or shown again, with the view's note."""
    is_only_hidden = all(
        entry.rrtype == HIDDEN and record_key(zone.apex, entry.owner, PTR, view.name) in keys
        for view in zone.overlays
        for entry in view.edited
    )
    if not is_only_hidden:
        return False
    return zone.zone_id_before == zone.zone_id_after and all(
        entry.rrtype == PTR
        and (
            record_key(zone.apex, entry.owner, PTR) in keys
            or (entry.before and entry.before.rdatas) == (entry.after and entry.after.rdatas)
        )
        for entry in zone.diff
        if not entry.is_signer_generated
    )
