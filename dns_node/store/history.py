"""History rows: the changes of each revision, who made them, through which interface and why."""

import re
from collections.abc import Callable, Mapping
from typing import Final

import msgspec

from dns_node.config.device_rules import DEVICE_RULES
from dns_node.config.devices_section import DEVICES
from dns_node.diagnostics.stored_messages import Event
from dns_node.dns.zone.nsec_chain import OF_SIGNER
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.store.domain_sets import SET_ROW_PREFIX, join_changes
from dns_node.store.entry_changes import KeyDiff as KeyDiff
from dns_node.store.entry_changes import by_setting, excerpt
from dns_node.store.entry_lists import MARK, zone_path
from dns_node.store.item_edits import WITH_IDS, ItemEdit, complete_edits, renames
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import with_serial

UNDO_REASON: Final = "undo of revision"
SIGNATURES_EXPIRED: Final = Event.SIGNATURES_EXPIRED.line()
"""Marks a row that has lost the differences for which `RRsetDiff.is_renewal` is true."""
DETAILS_EXPIRED: Final = Event.DETAILS_EXPIRED.line()
"""Marks a row that has lost changes of records, keys or settings. It can't be undone, and the
earlier versions of its zones are gone."""


class FileEvent(msgspec.Struct, frozen=True):
    """A history event for the zone file *source*. *mode* is the mode in which the file was
    imported, ``unlisted`` if its node stopped listing it, or ``forgotten`` if the cluster stopped
    tracking the file."""

    source: SourceKey
    mode: str

    def __str__(self) -> str:
        node, path, zone = self.source.node, self.source.path, name_text(self.source.origin)
        return Event.ZONE_FILE.line(path, node, zone, self.mode)


class SecretChanged(msgspec.Struct, frozen=True):
    """A history event: the secret *name* was set or removed."""

    name: str

    def __str__(self) -> str:
        return Event.SECRET_CHANGED.line(self.name)


def parse_event(line: str) -> FileEvent | SecretChanged | str:
    """Parse *line*, an item of `HistoryRow.others`, into the event whose ``str()`` it is. Return
    any other line unchanged."""
    if file := Event.ZONE_FILE.parse(line):
        path, node, zone, mode = file
        return FileEvent(SourceKey(node, path, parse_name(zone)), mode)
    secret = Event.SECRET_CHANGED.parse(line)
    return SecretChanged(secret[0]) if secret else line


class RRsetDiff(msgspec.Struct, frozen=True, array_like=True):
    """One RRset that a revision changed, *before* and *after* (None: it did not exist)."""

    owner: WireName
    rrtype: int
    before: RRset | None
    after: RRset | None

    @property
    def is_signer_generated(self) -> bool:
        """Whether this difference consists only of DNSSEC signing data or a new serial."""
        if (self.before is None) != (self.after is None):
            return self.rrtype in OF_SIGNER
        return self.rrtype in OF_SIGNER or _unsigned(self.before) == _unsigned(self.after)

    @property
    def is_renewal(self) -> bool:
        """Whether this difference only replaces signatures, and the serial."""
        is_signed = all(each and each.signatures for each in (self.before, self.after))
        return is_signed and _unsigned(self.before) == _unsigned(self.after)


def _unsigned(rrset: RRset | None) -> RRset | None:
    """Return *rrset* without signatures and serial."""
    if rrset is None:
        return None
    plain = rrset.with_signatures(())
    return with_serial(plain, 0) if rrset.rrtype == SOA else plain


def rrset_diffs(
    after: Mapping[WireName, Node], before: Mapping[WireName, Node | None]
) -> tuple[RRsetDiff, ...]:
    """Return the RRsets in which the nodes *after* a change differ from those *before* it."""
    found = []
    for owner, node in after.items():
        original = before[owner] or {}
        for rrtype in sorted({*original, *node}):
            old, new = original.get(rrtype), node.get(rrtype)
            if old != new:
                found.append(RRsetDiff(owner, rrtype, old, new))
    return tuple(found)


class OverlayDiff(msgspec.Struct, frozen=True, array_like=True):
    """The effect of one revision on the overlay *name*: the extra records of a view, or of the
    zone's pools, which are stored under *zone_id*.

    *edited* has the changes to the records that users entered, *published* the changes to the
    records that are served.
    """

    name: str
    zone_id: int
    edited: tuple[RRsetDiff, ...]
    published: tuple[RRsetDiff, ...]


class ZoneDiff(msgspec.Struct, frozen=True, array_like=True):
    """The effect of one revision on the zone at *apex*.

    A zone id of 0 (and serial -1) means that the zone did not exist before, or does not exist
    after. Two different nonzero ids mean that the contents were replaced as a whole (publish,
    restore); *diff* then has only the changes made on top of restored contents. *diff* is empty for
    a zone that was dropped or was created by an import. The SOA is in *diff* only if more than its
    serial changed.

    A zone keeps its overlays when its contents are replaced, unless *has_other_overlays* is set:
    then it gets the overlays of the restored contents.
    """

    apex: WireName
    serial_before: int
    serial_after: int
    zone_id_before: int
    zone_id_after: int
    diff: tuple[RRsetDiff, ...] = ()
    overlays: tuple[OverlayDiff, ...] = ()
    has_other_overlays: bool = False


class HistoryRow(msgspec.Struct, frozen=True, array_like=True):
    """The history entry for one revision of the store: what changed, and who changed it.

    *at_ms* is the Unix time of the proposal, and *node* the member that received it. *others*
    describes, as text, the changes that UNDO can't revert (members, tokens, zone file imports).
    *settings* may hold the rows of lists (`entry_lists`); `setting_changes` joins them. *items*
    is None before schema 14 and in a change without settings; read it with `item_edits`.
    """

    revision: int
    at_ms: int
    interface: str
    actor: str
    reason: str
    zones: tuple[ZoneDiff, ...]
    keys: tuple[KeyDiff, ...] = ()
    others: tuple[str, ...] = ()
    node: str = ""
    settings: tuple[KeyDiff, ...] = ()
    items: tuple[ItemEdit, ...] | None = None

    @property
    def is_expired(self) -> bool:
        """Whether the details of this change are gone."""
        return DETAILS_EXPIRED in self.others

    @property
    def expiry_lines(self) -> tuple[str, ...]:
        """The lines of *others* that say what this row has lost; empty if it is complete."""
        return tuple(each for each in (SIGNATURES_EXPIRED, DETAILS_EXPIRED) if each in self.others)

    def setting_changes(self) -> list[KeyDiff]:
        """Return one change for each changed setting. A list whose entries are rows appears with
        only the entries that changed."""
        of_sets = [each for each in self.settings if each.key.startswith(SET_ROW_PREFIX)]
        others = (each for each in self.settings if not each.key.startswith(SET_ROW_PREFIX))
        changes = [excerpt(name, diffs) for name, diffs in by_setting(others).items()]
        return [*changes, join_changes(of_sets)] if of_sets else changes

    def item_edits(self, setting: str) -> list[ItemEdit]:
        """Return how this change added, renamed and removed the devices or the views. If it is
        older than schema 14, only a removal and its UNDO have an id."""
        if self.items is not None or not (diffs := by_setting(self.settings).get(setting)):
            return [each for each in self.items or () if each.setting == setting]
        change = excerpt(setting, diffs)
        undone = re.fullmatch(rf"{UNDO_REASON} (\d+)", self.reason)
        edits = []
        for each in complete_edits(setting, change.before, change.after):
            item_id = "" if each.after else f"{self.revision} {each.before}"
            if undone and not each.before:
                item_id = f"{undone[1]} {each.after}"
            edits.append(ItemEdit(setting, each.before, each.after, item_id))
        return edits

    def renames_in(self, name: str) -> dict[str, str]:
        """Return {old name: new name} for the renamed items of the setting *name*."""
        setting = DEVICES if name == DEVICE_RULES else name
        return renames(self.item_edits(setting)) if setting in WITH_IDS else {}

    def changed_settings(self) -> list[str]:
        """Return the names of the changed settings."""
        return list(by_setting(self.settings))

    def file_events(self) -> list[FileEvent]:
        """Return an event for each zone file that this revision imported or stopped tracking."""
        return [event for event in map(parse_event, self.others) if isinstance(event, FileEvent)]

    def former_owners(self) -> dict[WireName, str]:
        """Return the stored former owner of each zone that became, or ceased to be, a secondary
        zone without a change of its records."""
        events = filter(None, map(Event.FORMER_OWNER.parse, self.others))
        return {parse_name(zone): owner for zone, owner in events}

    def about(self, apex: WireName) -> HistoryRow | None:
        """Return this row with the changes to other zones and to their zone files removed; None if
        the row does not concern the zone at *apex*."""
        zones = tuple(zone for zone in self.zones if zone.apex == apex)
        files = self.file_events()
        foreign = {str(file) for file in files if file.source.origin != apex}
        if not zones and all(file.source.origin != apex for file in files):
            return None
        others = tuple(other for other in self.others if other not in foreign)
        return msgspec.structs.replace(self, zones=zones, others=others)


class ZoneOutline(msgspec.Struct, frozen=True, array_like=True):
    """The leading fields of a `ZoneDiff`, without the record changes."""

    apex: WireName
    serial_before: int
    serial_after: int
    zone_id_before: int
    zone_id_after: int


class HistoryOutline(msgspec.Struct, frozen=True, array_like=True):
    """The leading fields of a `HistoryRow`, which are fast to decode however large the change
    is."""

    revision: int
    at_ms: int
    interface: str
    actor: str
    reason: str
    zones: tuple[ZoneOutline, ...]


def compose_history(row: HistoryRow) -> bytes:
    """Encode *row* as a value of the table `history`, where its key is the revision as u64."""
    # Without items, the row must have the octets that older members store.
    return _encoder.encode(msgspec.structs.astuple(row)[:-1] if row.items is None else row)


def parse_history(value: bytes) -> HistoryRow:
    """Decode a value of the table `history`."""
    return _decoder.decode(value)


def has_line(value: bytes, line: str) -> bool:
    """Return whether the encoded history row *value* has *line* in `HistoryRow.others`."""
    return line.encode() in value and line in parse_history(value).others


def zone_filter(apex: WireName) -> Callable[[bytes], bool]:
    """Return a fast prefilter for encoded history rows. It passes every row that concerns the zone
    at *apex*, its files, comments or primaries, and may pass others."""
    text, entry = f" {name_text(apex)}".encode(), (MARK + zone_path(apex)).encode()
    return lambda value: apex in value or text in value or entry in value


def parse_outline(value: bytes) -> HistoryOutline:
    """Decode only the leading fields of a row that `compose_history` wrote."""
    return _outline_decoder.decode(value)


_encoder = msgspec.msgpack.Encoder()
_decoder = msgspec.msgpack.Decoder(HistoryRow)
_outline_decoder = msgspec.msgpack.Decoder(HistoryOutline)
