"""Staging: a command or zone that is too large for one log entry is uploaded in parts to a
temporary area of the store (a *stage*), and then takes effect atomically."""

from collections.abc import Iterable, Iterator
from hashlib import sha256
from math import inf

import msgspec

from dns_node.cluster.operations.draft import Draft
from dns_node.cluster.operations.effects import SourceChange, StageChange
from dns_node.cluster.operations.foreign_zones import may_replace_zone
from dns_node.cluster.operations.needs import AuthorizationContext, Need
from dns_node.cluster.operations.operation import ITEM_OCTETS, SLOW, LogOperation, NewZone
from dns_node.cluster.operations.settings import zone_limits
from dns_node.cluster.operations.staged_rows import (
    add_tallies,
    are_sound,
    compose_rows,
    encode_rows,
    parse_rows,
)
from dns_node.cluster.operations.well_formed import find_bad_row, is_name, is_source, is_stage
from dns_node.cluster.operations.zone_files import CREATING, next_header
from dns_node.diagnostics.stored_messages import Reason
from dns_node.dns.zone import apex as zone_apex
from dns_node.dns.zone.check import check_node
from dns_node.dns.zone.node_row import owner_key
from dns_node.dns.zone.snapshot import SourceHeader, SourceKey
from dns_node.store.history import FileEvent
from dns_node.store.rows import STAGE_OCTETS_MAX, StageHeader, StoreSnapshot
from dns_node.wire.names import name_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import SOA_OCTETS_MIN, soa_serial

SLICE_OCTETS = 192 * 1024
"""The size of every slice but the last."""
SLICES_MAX = 8192
"""Maximum number of slices per staged command. They hold 1.5 GiB: room for the largest zone file
that `limits.zone_file_mib` allows by default, together with the previous contents."""
STAGED_FACTOR = 8
"""Cost multiplier for staged commands, which usually consist of many short operations."""
_BAD_STAGE = f"a stage has 1 to {STAGE_OCTETS_MAX} octets"


class StageSlice(LogOperation, frozen=True, tag="slice"):
    """Upload part *number* of an encoded command that is too large for one log entry."""

    stage: bytes
    number: int
    octets: bytes

    is_for_voters = False
    is_alone = True
    staged_since = inf

    def validation_error(self) -> str:
        return "" if is_stage(self.stage) else _BAD_STAGE

    def execute(self, draft: Draft) -> None:
        """Store this part of the uploaded command; the parts may arrive in any order."""
        if not 0 <= self.number < SLICES_MAX:
            draft.refuse(f"a stage has {SLICES_MAX} slices at most")
            return
        if not 0 < len(self.octets) <= SLICE_OCTETS:
            draft.refuse(f"a slice has 1 to {SLICE_OCTETS} octets")
            return
        stage = draft.snapshot.stage(self.stage) or StageHeader()
        if stage.zone_id:
            draft.refuse("this stage holds rows, not a command")
            return
        slices = max(stage.slices, self.number + 1)
        draft.effects.stages[self.stage] = StageChange(
            StageHeader(slices), {self.number: self.octets}
        )


class RunStaged(LogOperation, frozen=True, tag="run"):
    """Run a large command that was uploaded in *slices* parts under the id *stage*. Rejected if a
    part is missing or the SHA-256 is not *digest*. `evaluate` handles this operation itself."""

    stage: bytes
    slices: int
    digest: bytes

    is_for_voters = False
    is_alone = True
    staged_since = inf

    def validation_error(self) -> str:
        return "" if is_stage(self.stage) else _BAD_STAGE

    def staged_octets(self) -> int:
        return max(0, self.slices) * SLICE_OCTETS * STAGED_FACTOR

    def is_staged(self, snapshot: StoreSnapshot) -> bool:
        """Return whether the store has this upload, with the expected number of parts."""
        stage = snapshot.stage(self.stage)
        return stage is not None and 0 < stage.slices == self.slices

    def read(self, snapshot: StoreSnapshot) -> bytes | str:
        """Reassemble the uploaded command, or return an error message. Call `is_staged` first."""
        slices: list[bytes] = []
        for number in range(self.slices):
            octets = snapshot.stage_slice(self.stage, number)
            is_last = number + 1 == self.slices
            if octets is None or not (is_last or len(octets) == SLICE_OCTETS):
                return "the staged command is not complete here. Nothing was changed; try again."
            slices.append(octets)
        octets = b"".join(slices)
        if sha256(octets).digest() == self.digest:
            return octets
        return "the staged command is not the one that was sent. Nothing was changed; try again."


class StageRows(LogOperation, frozen=True, tag="rows"):
    """Upload a batch of a large zone's rows. They are not served until `PublishRows`.

    The rows are written twice: as the zone's contents, and as the record of the zone file's last
    import.  The second copy is omitted if the stage's first operation has *is_single*.  An owner
    without RRsets is deleted.  See `staged_rows` for the encoding.
    """

    stage: bytes
    rows: msgspec.Raw
    is_single: bool = False

    is_for_voters = False
    is_alone = True
    staged_since = inf

    @classmethod
    def of(
        cls,
        stage: bytes,
        rows: Iterable[tuple[WireName, tuple[RRset, ...]]],
        *,
        is_single: bool = False,
    ) -> StageRows:
        """Build the operation from (owner, RRsets) pairs."""
        return cls(stage, encode_rows(rows), is_single)

    def validation_error(self) -> str:
        if not is_stage(self.stage):
            return "stage or owner is malformed"
        if are_sound(bytes(self.rows)):
            return ""
        found = parse_rows(self.rows)
        if found is None:
            return "the rows are malformed"
        if not all(is_name(owner) for owner, _ in found):
            return "stage or owner is malformed"
        rows = tuple((owner, rrset) for owner, rrsets in found for rrset in rrsets)
        return find_bad_row(rows, rows)

    def execute(self, draft: Draft) -> None:
        stage = draft.snapshot.stage(self.stage)
        if stage is None:
            rows_id = draft.new_zone_id()
            shadow_id = 0 if self.is_single else draft.new_zone_id()
            stage = StageHeader(0, rows_id, shadow_id)
        if stage.slices:
            draft.refuse("this stage holds a command, not rows")
            return
        limits = zone_limits(draft)
        composed = compose_rows(self.rows, stage, limits)
        if composed is not None:
            first = min(composed.first, stage.first or b"\xff")
            last, tally = max(composed.last, stage.last), add_tallies(stage.tally, composed.tally)
            header = msgspec.structs.replace(stage, first=first, last=last, tally=tally)
            draft.effects.stages[self.stage] = StageChange(header, composed=composed)
            return
        nodes: dict[WireName, dict[int, RRset]] = {}
        for owner, rrsets in parse_rows(self.rows) or ():
            node = nodes[owner] = {rrset.rrtype: rrset for rrset in rrsets}
            if not all(rrset.rdatas for rrset in rrsets):
                draft.refuse(f"{name_text(owner)}: a type without records")
            for finding in check_node(owner, node, SOA in node, limits):
                # The rows come from a file, and the interface has already checked for CNAME
                # conflicts.
                is_of_copy = finding.is_root_server and draft.meta.schema > 2
                is_of_copy |= finding.is_servable and draft.meta.schema > 3
                if not finding.is_warning and not finding.is_cname_clash and not is_of_copy:
                    draft.refuse(finding.text)
        keys = [owner_key(owner) for owner in nodes]
        first, last = min([*keys, stage.first or b"\xff"]), max([*keys, stage.last])
        header = msgspec.structs.replace(stage, first=first, last=last)
        draft.effects.stages[self.stage] = StageChange(header, rows=nodes)

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        yield from ()  # No zone changes by this alone; see `find_forbidden_import`.


class PublishRows(LogOperation, frozen=True, tag="publish"):
    """Start serving the rows uploaded to *stage* (`StageRows`) as the zone at *apex*.

    If *source_node* is set, the rows are also recorded as the last import of the zone file
    *source_path* on that node. *digest* is the expected digest of the rows. *mode*, *has_serial*
    and *is_listed* are as in `Import`.
    """

    stage: bytes
    apex: WireName
    mode: str
    digest: bytes
    source_node: str = ""
    source_path: str = ""
    has_serial: bool = False
    is_listed: bool = False

    is_for_voters = False
    staged_since = 3  # It may be accompanied by many signed overlay rows.

    def validation_error(self) -> str:
        is_right = is_source(self.source_node, self.source_path)
        is_right = is_right and is_name(self.apex) and is_stage(self.stage)
        return "" if is_right else "stage, apex or source is malformed"

    def execute(self, draft: Draft) -> None:
        stage = draft.snapshot.stage(self.stage)
        name = name_text(self.apex)
        if stage is None or not stage.zone_id or self.stage in draft.effects.stages:
            draft.refuse(f"the staged rows of {name} are not here (any more); load the file again.")
            return
        if self.digest and self.digest != stage.tally.digest:
            draft.refuse(f"the staged rows of {name} are not complete; load the file again.")
            return
        if self.mode not in ("new", "replace", "adopt", "copy", "sign"):
            draft.refuse(f"mode {self.mode!r} of {name} is not for rows.")
            return
        draft.effects.stages[self.stage] = StageChange(None)
        key = SourceKey(self.source_node, self.source_path, self.apex)
        known = draft.snapshot.source(key) if self.source_node else None
        _record_source(draft, self, key, stage, known)
        zone = draft.zone_at(self.apex)
        if self.mode == "adopt":
            draft.release_rows(stage.zone_id)
            return
        if self.mode == "new" and zone.is_there and known is None:
            draft.refuse(Reason.STAGED_ZONE_EXISTS.line(name, self.source_path))
            return
        if self.mode not in ("copy", "sign") and not may_replace_zone(draft, zone):
            return
        soa = (draft.snapshot.node(stage.zone_id, self.apex) or {}).get(SOA)
        if soa is None or len(soa.rdatas) != 1 or len(soa.rdatas[0]) < SOA_OCTETS_MIN:
            draft.refuse(Reason.NO_SOA.line(name))
            return
        # In canonical order, all names below an apex directly follow it.
        apex_key = owner_key(self.apex)
        if stage.first != apex_key or not stage.last.startswith(apex_key):
            draft.refuse(f"the staged rows of {name} hold names outside the zone.")
            return
        draft.staged[stage.zone_id] = zone
        zone.create(stage.zone_id, 0, self.source_path or draft.interface, stage.tally)
        zone.requested_serial = soa_serial(soa.rdatas[0])
        zone.file_serial = zone.requested_serial if self.has_serial else None
        zone.is_imported, zone.is_copy = True, self.mode == "copy"
        draft.note_zone_set_changed(zone)

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        yield from authorization.zone_needs(self.apex)

    def preparation_octets(
        self, snapshot: StoreSnapshot, *, is_evaluated: bool, is_forced: bool
    ) -> int:
        # New zones need the public suffix list, and overlay rows may have to be signed.
        header = snapshot.zone(self.apex)
        is_late = not zone_apex.is_ready() if header is None else bool(header.overlays)
        return SLOW if is_late else ITEM_OCTETS

    def find_new_zone(self) -> NewZone | None:
        if self.mode not in CREATING:
            return None
        return NewZone(self.apex, self.source_path, stage=self.stage)


def _record_source(
    draft: Draft,
    change: PublishRows,
    key: SourceKey,
    stage: StageHeader,
    known: SourceHeader | None,
) -> None:
    if not change.source_node:
        if stage.shadow_zone_id:
            draft.release_rows(stage.shadow_zone_id)
        return
    if not stage.shadow_zone_id:
        draft.refuse(f"the staged rows of {name_text(change.apex)} are not those of a file.")
        return
    if known is not None:
        draft.release_rows(known.zone_id)
    zone_id, digest = stage.shadow_zone_id, stage.tally.digest
    header = next_header(draft, known, zone_id, digest, is_listed=change.is_listed)
    draft.effects.sources.append(SourceChange(key, header, {}))
    draft.others.append(str(FileEvent(key, change.mode)))
