"""The effects of an accepted command: plain values, decided before the first write."""

from collections.abc import Mapping, Sequence

from msgspec import Struct, field

from dns_node.cluster.operations.staged_rows import ComposedRows
from dns_node.dns.zone.snapshot import Overlay, SourceHeader, SourceKey, Tally, ZoneHeader
from dns_node.store.history import HistoryRow
from dns_node.store.rows import AccountRow, DeadZone, Keyring, Member, StageHeader, TokenRow
from dns_node.wire.rrset import Node, WireName


class RowsChange(Struct):
    """The nodes to write under *zone_id* (None: delete the node).  *tally* counts the zone's rows
    before the change."""

    zone_id: int
    tally: Tally
    changed: Mapping[WireName, Node | None]


class OverlayChange(Struct):
    """A pending write to the records of one view, or of a zone's pools: as users entered them
    (*edited*) and as they are served (*published*). An empty node is deleted. *overlay* has the
    counts from before the write. *outer* has the writes to the views from which it inherits,
    outermost first. With *is_whole*, any of its published rows may be missing or outdated."""

    overlay: Overlay
    edited: Mapping[WireName, Node]
    published: Mapping[WireName, Node]
    outer: Sequence[OverlayChange] = ()
    is_whole: bool = False

    @property
    def layers(self) -> Sequence[OverlayChange]:
        """The writes to all edited rows from which the published rows are derived."""
        return (*self.outer, self)


class ZoneChange(Struct):
    """Publish *header* for the zone at *apex*, or remove the zone if *header* is None.  The
    header's counts and digest are updated from *rows*, and its overlay entries from *overlays*."""

    apex: WireName
    header: ZoneHeader | None
    rows: RowsChange | None
    overlays: Sequence[OverlayChange] = ()


class SourceChange(Struct):
    """A pending update to the stored copy of a zone file's last import. A *header* of None deletes
    the copy."""

    key: SourceKey
    header: SourceHeader | None
    changed: Mapping[WireName, Node | None]


class StageChange(Struct):
    """A change to one stage, the temporary storage for a large command or zone (`staging`).

    *header* is the stage's new header, or None to delete the stage. *slices*, *rows* and *composed*
    are the data to write. The *composed* rows are all new and are already counted in the header's
    tally; *rows* are not counted yet.
    """

    header: StageHeader | None
    slices: dict[int, bytes] = field(default_factory=dict)
    rows: Mapping[WireName, Node] = field(default_factory=dict)
    composed: ComposedRows | None = None


class Expiry(Struct):
    """The revisions and outcomes that lose their data; the fields are those of `expiry.Expire`."""

    signatures: Sequence[int]
    details: Sequence[int]
    outcomes_index: int
    drops_rows: bool = False


class Effects(Struct):
    """Everything that one command writes. *revision* and *history* are set if the command creates a
    new revision of the store."""

    revision: int | None = None
    history: HistoryRow | None = None
    next_zone_id: int = 0
    zones: list[ZoneChange] = field(default_factory=list)
    retired: dict[WireName, int] = field(default_factory=dict)
    dead: dict[int, DeadZone | None] = field(default_factory=dict)
    sources: list[SourceChange] = field(default_factory=list)
    keys: dict[str, str | None] = field(default_factory=dict)
    settings: dict[str, str | None] = field(default_factory=dict)
    members: dict[str, Member | None] = field(default_factory=dict)
    tokens: dict[bytes, TokenRow | None] = field(default_factory=dict)
    secrets: dict[str, str | None] = field(default_factory=dict)
    accounts: dict[str, AccountRow | None] = field(default_factory=dict)
    keyring: Keyring | None = None
    cluster_uuid: str | None = None
    schema: int | None = None
    stages: dict[bytes, StageChange] = field(default_factory=dict)
    history_horizon: int | None = None
    expiry: Expiry | None = None
    redacted: list[HistoryRow] = field(default_factory=list)
    """Earlier history rows, to be overwritten with these versions."""
    also_recorded: bytes | None = None
    """The operation id of the staged command that was run, if it differs from the outer command's
    id."""
