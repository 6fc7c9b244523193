"""An in-memory draft of a command's changes, validated as a whole before anything is written."""

from collections.abc import Iterable

from dns_node.cluster.operations.effects import Effects
from dns_node.cluster.operations.wording import add_line
from dns_node.diagnostics.stored_messages import Prefix, Reason
from dns_node.dns.zone.owner import is_root_copy
from dns_node.dns.zone.record_template import ZoneTemplate
from dns_node.dns.zone.snapshot import AUTO, Overlay, SourceKey, Tally, ZoneHeader
from dns_node.store.item_edits import ItemEdit
from dns_node.store.layout import ROOT_COPY_SINCE
from dns_node.store.rows import DeadZone, Meta, StoreSnapshot
from dns_node.store.tallies import tally_of
from dns_node.wire.names import ancestors, name_text
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import NS, SOA


class DraftZone:
    """One zone, as modified by the command so far.

    *published* is its header before the command (None: the zone did not exist).  *zone_id*
    identifies its current rows, 0 if the zone does not exist.  *nodes* are the nodes that the
    command touched; *originals* are their previous contents under the same zone id.  *file_serial*
    is the serial of the imported zone file, if the file states one.  *is_copy* marks a transfer
    into a secondary zone, whose SOA already has the final serial.

    *overlays* are kept when the zone's contents are replaced.  *overlay_nodes* are the nodes that
    the command touched in each overlay; *signed_rows* are the signed overlay rows that the command
    supplies, if any.  *has_new_nesting* says that views inherit from other views than before.
    """

    __slots__ = (
        "apex", "published", "zone_id", "tally", "flags", "kind", "origin", "nodes", "originals",
        "touched_by", "requested_serial", "serial_floor", "created_from", "is_imported",
        "file_serial", "is_copy", "overlays", "overlay_nodes", "signed_rows", "has_new_nesting",
    )  # fmt: skip

    def __init__(self, apex: WireName, published: ZoneHeader | None):
        self.apex = apex
        self.published = published
        self.nodes: dict[WireName, dict[int, RRset]] = {}
        self.originals: dict[WireName, Node | None] = {}
        self.touched_by: dict[WireName, int] = {}
        self.requested_serial = 0
        self.serial_floor = 0
        self.file_serial: int | None = None
        self.created_from: ZoneTemplate | None = None
        self.is_imported = self.is_copy = self.has_new_nesting = False
        self.overlays = () if published is None else published.overlays
        self.overlay_nodes: dict[str, dict[WireName, dict[int, RRset]]] = {}
        self.signed_rows: dict[str, dict[WireName, Node]] | None = None
        if published is None:
            self._set(0, Tally(), 0, "primary", "")
        else:
            self._set_header(published)

    @property
    def is_there(self) -> bool:
        """Whether the zone exists at this point of the command."""
        return self.zone_id != 0

    @property
    def is_new(self) -> bool:
        """Whether the command created the zone or replaced its rows (the zone id changed)."""
        return self.published is None or self.zone_id != self.published.zone_id

    def overlay(self, name: str) -> Overlay | None:
        """Return the header of the zone's extra records for the view or pools *name*, if any."""
        return next((each for each in self.overlays if each.name == name), None)

    def create(self, zone_id: int, flags: int, origin: str, tally: Tally | None = None) -> None:
        """Create the zone under *zone_id*.  It is empty, unless *tally* counts rows that are
        already stored under that id."""
        self._forget_nodes()
        self._set(zone_id, tally or Tally(), flags, "primary", origin)

    def restore(self, header: ZoneHeader) -> None:
        """Restore the deleted or replaced version of the zone that *header* describes."""
        self._forget_nodes()
        self._set_header(header)
        self.serial_floor = header.serial
        if header.overlays:
            self.overlays, self.overlay_nodes = header.overlays, {}

    def drop(self) -> None:
        """Remove the zone, and discard what the command has done to its rows so far."""
        self._forget_nodes()
        self._set(0, Tally(), 0, "primary", "")

    def _forget_nodes(self) -> None:
        self.nodes.clear()
        self.originals.clear()
        self.touched_by.clear()
        self.requested_serial = self.serial_floor = 0
        self.file_serial = self.created_from = None
        self.is_imported = self.is_copy = False

    def _set_header(self, header: ZoneHeader) -> None:
        self._set(header.zone_id, tally_of(header), header.flags, header.kind, header.origin)

    def _set(self, zone_id: int, tally: Tally, flags: int, kind: str, origin: str) -> None:
        self.zone_id, self.tally, self.flags = zone_id, tally, flags
        self.kind, self.origin = kind, origin


class Draft:
    """The pending changes of the command being evaluated; unchanged data is read from *snapshot*.

    - *problems*, *notes*: messages for the user.
    - *number*: the position of the current operation in the command.
    - *is_deriving*: whether a feature added the current operation (see `Derived`).
    - *imported*: the zone files whose record of the last import the command has changed.
    - *other_sources*: the zone files that still provide each zone; looked up on demand.
    - *staged*: the staged zones that the command has published, by zone id.
    - *file_digests*: the digests of the zone files that the command imports, by apex.
    """

    def __init__(
        self,
        snapshot: StoreSnapshot,
        *,
        interface: str,
        candidates: Iterable[ZoneTemplate],
        is_forced: bool,
        has_several: bool,
        actor: str,
        proposed_at_ms: int,
    ):
        self.actor, self.proposed_at_ms = actor, proposed_at_ms
        self.snapshot = snapshot
        self.interface = interface
        self.is_forced = is_forced
        self._proposed = candidates
        self._has_several = has_several
        self.meta: Meta = snapshot.meta()
        self.revision = self.meta.revision + 1
        self.effects = Effects(next_zone_id=self.meta.next_zone_id)
        self.problems: list[str] = []
        self.notes: list[str] = []
        self.others: list[str] = []
        self.number = 0
        self.is_deriving = False
        self.imported: set[SourceKey] = set()
        self.zones: dict[WireName, DraftZone] = {}
        self.keys: dict[str, tuple[str | None, str | None]] = {}
        self.settings: dict[str, tuple[str | None, str | None]] = {}
        self.item_edits: dict[str, tuple[ItemEdit, ...]] = {}
        self.staged: dict[int, DraftZone] = {}
        self.file_digests: dict[WireName, list[bytes]] = {}
        self.other_sources: dict[WireName, dict[SourceKey, bool]] | None = None
        self._is_zone_set_changed = False
        self._candidates: dict[WireName, ZoneTemplate] | None = None

    def refuse(self, why: str, number: int | None = None) -> None:
        """Add a reason to refuse the command.  *number* names the operation if it is not the
        current one."""
        add_line(self.problems, self._numbered(why, self.number if number is None else number))

    def note(self, what: str) -> None:
        """Add an informational message to the command's outcome."""
        add_line(self.notes, self._numbered(what, self.number))

    def _numbered(self, text: str, number: int) -> str:
        return Prefix.CHANGE.line(number, text) if self._has_several and number else text

    def setting(self, name: str) -> str | None:
        """Return a cluster setting, including pending changes; None if it has its default."""
        return self.settings[name][1] if name in self.settings else self.snapshot.setting(name)

    def value(self, key: str) -> str | None:
        """Return the value of a key or a note, including pending changes."""
        return self.keys[key][1] if key in self.keys else self.snapshot.value(key)

    def new_zone_id(self) -> int:
        """Return a zone id that was never used."""
        zone_id = self.effects.next_zone_id
        self.effects.next_zone_id += 1
        return zone_id

    def release_rows(
        self, zone_id: int, apex: WireName = b"", header: ZoneHeader | None = None
    ) -> None:
        """Mark the rows stored under *zone_id* as no longer in use. If the zone's *header* is
        given, UNDO can restore them; otherwise they only await garbage collection."""
        self.effects.dead[zone_id] = DeadZone(self.revision, apex, header)

    def zone_at(self, apex: WireName) -> DraftZone:
        """Return the draft of the zone at exactly *apex*, which need not exist (`is_there`)."""
        zone = self.zones.get(apex)
        if zone is None:
            zone = self.zones[apex] = DraftZone(apex, self.snapshot.zone(apex))
        return zone

    def enclosing(self, owner: WireName) -> DraftZone | None:
        """Return the closest enclosing zone of *owner*, None when there is none."""
        if not self._is_zone_set_changed:
            found = self.snapshot.enclosing_zone(owner)
            if found is None:
                return None
            apex, header = found
            zone = self.zones.get(apex)
            if zone is None:
                zone = self.zones[apex] = DraftZone(apex, header)
            return zone
        for apex in ancestors(owner):
            zone = self.zones.get(apex)
            if zone is None and (published := self.snapshot.zone(apex)) is not None:
                zone = self.zones[apex] = DraftZone(apex, published)
            if zone is not None and zone.is_there:
                is_left_out = is_root_copy(apex, zone) and self.meta.schema >= ROOT_COPY_SINCE
                return None if is_left_out else zone
        return None

    def note_zone_set_changed(self, zone: DraftZone) -> None:
        """Record that *zone* was created, removed or replaced, so that `enclosing` no longer relies
        on the snapshot alone."""
        assert self.zones[zone.apex] is zone
        self._is_zone_set_changed = True

    def node(self, zone: DraftZone, owner: WireName) -> Node | None:
        """Return the RRsets at *owner*, including pending changes."""
        touched = zone.nodes.get(owner)
        if touched is not None:
            return touched or None
        return self.snapshot.node(zone.zone_id, owner) if zone.is_there else None

    def edit(self, zone: DraftZone, owner: WireName) -> dict[int, RRset]:
        """Return the node at *owner*, to be modified in place."""
        assert zone.is_there
        zone.touched_by[owner] = self.number
        node = zone.nodes.get(owner)
        if node is None:
            original = self.snapshot.node(zone.zone_id, owner)
            zone.originals[owner] = original
            node = zone.nodes[owner] = dict(original) if original else {}
        return node

    def edit_overlay(self, zone: DraftZone, name: str, owner: WireName) -> dict[int, RRset]:
        """Return the RRsets at *owner* for the view or pools *name*, to be modified in place."""
        nodes = zone.overlay_nodes.setdefault(name, {})
        if owner not in nodes:
            overlay = zone.overlay(name)
            nodes[owner] = dict((overlay and self.snapshot.node(overlay.zone_id, owner)) or {})
        return nodes[owner]

    def candidate_for(self, apex: WireName) -> ZoneTemplate | None:
        """Return the SOA and NS template that the command carries for a new zone at *apex*, if
        any."""
        if self._candidates is None:
            self._candidates = {}
            for each in self._proposed:
                self._candidates.setdefault(each.apex, each)
        return self._candidates.get(apex)

    def create_for(self, owner: WireName) -> DraftZone | None:
        """Create and return a zone that encloses *owner*, from the SOA and NS template in
        `Command.candidates`. If no template fits, refuse the command and return None."""
        candidate = next(filter(None, map(self.candidate_for, ancestors(owner))), None)
        if candidate is None:
            self.refuse(Reason.NO_ZONE_FOR_NAME.line(name_text(owner)))
            return None
        zone = self.zone_at(candidate.apex)
        zone.create(self.new_zone_id(), AUTO, self.interface)
        zone.created_from = candidate
        apex_node = self.edit(zone, zone.apex)
        apex_node[SOA], apex_node[NS] = candidate.soa, candidate.ns
        self.note_zone_set_changed(zone)
        return zone
