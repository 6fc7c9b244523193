"""Compares a folder with the stored zones. The result is a `Plan`."""

import re
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from hashlib import sha256
from itertools import islice
from typing import Final, NamedTuple

import msgspec

from dns_node.cluster.operations.comments import find_comment
from dns_node.cluster.operations.derived_marks import find_mark, without_marks
from dns_node.cluster.operations.note_values import lines_of
from dns_node.config.schema import Settings
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import warning_line
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.node_row import owner_key
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.owner import belonging, is_foreign, owner_of
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.plans.authors import (
    LastChange,
    Place,
    comparable,
    find_last_changes,
    is_of_client,
)
from dns_node.features.plans.folder import Folder, ZoneFile
from dns_node.features.plans.maintained import Maintainer, find_maintainer
from dns_node.features.plans.scheduled import ScheduledSets
from dns_node.features.zone_files.one_revision import describe_excess
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.actions.errors import ActionError
from dns_node.service.known_views import check_view, find_sections, view_overlays
from dns_node.service.signing.zone_signing import is_ours
from dns_node.store.history import UNDO_REASON
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import name_text
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import AAAA, ALIAS, PTR, SOA, A
from dns_node.wire.soa import is_later, soa_serial

APPLY_REASON: Final = "apply"
"""The beginning of the reason in the history, which tells an applied plan from a drift."""

ID_DIGITS: Final = 32
_APPLIED: Final = re.compile(rf"(?:scheduled change \w+: )?{APPLY_REASON}(?::|$)")
_UNDONE: Final = re.compile(rf"{UNDO_REASON} (\d{{1,18}})")
_LISTED_MAX: Final = 10
_ROWS_AT_ONCE: Final = 2000


class RRsetChange(NamedTuple):
    """Turns the records of *rrtype* at *name* from *old* into *new* (None: there are none), in the
    *zone* with that apex and in *view* ('': the base zone). What a view hides has the type
    `HIDDEN`. Only the records of a zone that is signed elsewhere have signatures."""

    zone: WireName
    view: str
    name: WireName
    rrtype: int
    old: RRset | None
    new: RRset | None

    @property
    def place(self) -> Place:
        """The record set that changes."""
        return Place(*self[:4])


class CommentChange(NamedTuple):
    """Turns the comment on the records at *place* from *old* into *new*."""

    place: Place
    old: str
    new: str


@dataclass(slots=True)
class Plan:
    """What makes the zones at *revision* equal a folder.

    *changes* has every record set, also those of the *created* and *deleted* zones, and of those
    that are *replaced* whole because they are signed elsewhere. *authors* has their last changes,
    and *drifts* the places that were changed behind the folder's back.
    """

    revision: int
    changes: list[RRsetChange] = field(default_factory=list)
    comments: list[CommentChange] = field(default_factory=list)
    created: set[WireName] = field(default_factory=set)
    deleted: set[WireName] = field(default_factory=set)
    replaced: set[WireName] = field(default_factory=set)
    authors: dict[Place, LastChange] = field(default_factory=dict)
    drifts: set[Place] = field(default_factory=set)
    notes: list[str] = field(default_factory=list)

    @property
    def has_only_record_changes(self) -> bool:
        """Whether no zone is created, deleted or replaced as a whole."""
        return not (self.created or self.deleted or self.replaced)

    def compute_id(self) -> str:
        """Return a digest of all that the plan does, and of the data that it replaces."""
        changes = [
            (*each.place, comparable(each.old), comparable(each.new)) for each in self.changes
        ]
        zones = [sorted(each) for each in (self.created, self.deleted, self.replaced)]
        octets = msgspec.msgpack.encode((changes, self.comments, zones))
        return sha256(octets).hexdigest()[:ID_DIGITS]


def require_fit(zones: int, rrsets: int, edits: int = 0) -> None:
    """Raise ActionError if a plan of this size does not fit into one revision."""
    if excess := describe_excess(zones, rrsets, edits):
        hint = "Make the change in several steps, or use LOAD."
        raise ActionError.of(Code.TOO_LARGE, f"The plan is too large: {excess}.", hint)


class Comparison:
    """Plans *folder* against *snapshot*, for an account that may see what is *shown*. *keys* are
    the cluster keys. If it *prunes*, zones and views without a file lose their records."""

    def __init__(
        self,
        snapshot: LmdbSnapshot,
        settings: Settings,
        keys: Mapping[str, bytes],
        shown: ReadFilter,
        folder: Folder,
        *,
        prunes: bool,
    ):
        self._snapshot, self._keys, self._shown = snapshot, keys, shown
        self._sections = find_sections(snapshot, settings)
        self._folder, self._prunes = folder, prunes
        self._scheduled = ScheduledSets(snapshot, settings)
        self._plan = Plan(snapshot.revision())
        self._undoings: dict[str, bool] = {}
        self._left_alone: Counter[Maintainer] = Counter()

    def plan(self) -> Plan:
        """Return the plan. Raises ActionError or InputError if the folder can't be applied."""
        plan = self._plan
        self._check_zones()
        for apex, files in self._folder.items():
            if (header := self._snapshot.zone(apex)) is None:
                self._create(apex, files)
            else:
                self._compare(apex, header, files)
        self._find_zones_without_files()
        self._consult_history()
        self._keep_views_without_files()
        plan.changes.sort(key=lambda c: (owner_key(c.zone), c.view, owner_key(c.name), c.rrtype))
        plan.comments.sort()
        changed = {each.zone for each in plan.changes} | {c.place.apex for c in plan.comments}
        require_fit(len(changed), len(plan.changes) + len(plan.comments))
        edited = (
            f for apex in self._folder if apex in changed for f in self._folder[apex].values()
        )
        plan.notes += (warning_line(each) for file in edited for each in file.contents.warnings)
        for maintainer, count in self._left_alone.items():
            plan.notes.append(f"note: left alone: {maintainer.value} ({count})")
        return plan

    def _check_zones(self) -> None:
        hidden = [apex for apex in self._folder if not self._shown.may_read_zone(apex)]
        if hidden:
            what = f"This account has no right to read {list_some(map(name_text, hidden))}"
            raise ActionError.of(Code.FORBIDDEN, what)
        problems = []
        for apex, files in self._folder.items():
            header = self._snapshot.zone(apex)
            if header and is_foreign(owner := owner_of(header)):
                problems.append(Problem(files[""].path, belonging(apex, owner), "Remove its file."))
            for view in filter(None, files):
                try:
                    check_view(self._sections, view, header)
                except InputError as error:
                    path = files[view].path
                    problems += (msgspec.structs.replace(p, where=path) for p in error.problems)
        if problems:
            raise ActionError(Code.CONFLICT, *problems)

    def _create(self, apex: WireName, files: Mapping[str, ZoneFile]) -> None:
        plan = self._plan
        plan.created.add(apex)
        for view, file in files.items():
            rrsets = file.contents.nodes.rrsets()
            plan.changes += (RRsetChange(apex, view, o, r.rrtype, None, r) for o, r in rrsets)
        for (owner, rrtype), text in files[""].contents.comments.items():
            if rrtype in files[""].contents.nodes.get(owner, ()):
                plan.comments.append(CommentChange(Place(apex, "", owner, rrtype), "", text))
        require_fit(len(plan.created), len(plan.changes))

    def _compare(self, apex: WireName, header: ZoneHeader, files: Mapping[str, ZoneFile]) -> None:
        snapshot, base = self._snapshot, files[""]
        old, new = base.contents.nodes.compare(snapshot.stored_rows(header.zone_id, _ROWS_AT_ONCE))
        if is_ours(snapshot, apex, header, self._keys):
            if is_signed(base.contents.nodes[apex]):
                what = "the zone is signed here, so the file's keys and signatures are ignored."
                self._plan.notes.append(warning_line(Problem(base.path, what)))
            before, after = (
                {o: without_signing(n) for o, n in each.items()} for each in (old, new)
            )
            self._compare_nodes(apex, header, "", before, after)
        elif is_signed(base.contents.nodes[apex]):
            self._replace(apex, old, new)
        elif is_signed(snapshot.node(header.zone_id, apex)):
            what = f"{name_text(apex)} is signed elsewhere, but the file has no signatures."
            hint = "Sign it. To end the signing, run LOAD FILE replace force."
            raise ActionError(Code.CONFLICT, Problem(base.path, what, hint))
        else:
            self._compare_nodes(apex, header, "", old, new)
        self._compare_comments(apex, base)
        for view in {*files, *(each.name for each in view_overlays(header))} - {""}:
            overlay = header.overlay(view)
            stored = dict(snapshot.walk(overlay.zone_id)) if overlay else {}
            wanted = files[view].contents.nodes if view in files else {}
            self._compare_nodes(apex, header, view, stored, wanted)

    def _replace(
        self, apex: WireName, old: Mapping[WireName, Node], new: Mapping[WireName, Node]
    ) -> None:
        for owner in {*old, *new}:
            stored, wanted = old.get(owner, {}), new.get(owner, {})
            for t in (t for t in {*stored, *wanted} if stored.get(t) != wanted.get(t)):
                self._plan.changes.append(
                    RRsetChange(apex, "", owner, t, stored.get(t), wanted.get(t))
                )
                self._plan.replaced.add(apex)

    def _compare_nodes(
        self,
        apex: WireName,
        header: ZoneHeader,
        view: str,
        old: Mapping[WireName, Node],
        new: Mapping[WireName, Node],
    ) -> None:
        for owner in {**old, **new}:
            stored, wanted = old.get(owner, {}), new.get(owner, {})
            for rrtype in {**stored, **wanted}:
                before, after = stored.get(rrtype), wanted.get(rrtype)
                # These addresses would disappear with the ALIAS record.
                is_restated = ALIAS in stored and ALIAS not in wanted and rrtype in (A, AAAA)
                if before != after and comparable(before) != comparable(after) or is_restated:
                    change = RRsetChange(apex, view, owner, rrtype, before, after)
                    by = find_maintainer(self._snapshot, header, change.place, stored, wanted)
                    self._add(change, by)

    def _add(self, change: RRsetChange, maintainer: Maintainer | None) -> None:
        """Add *change* to the plan, as far as it does not interfere with the *maintainer*."""
        files, old, new = self._folder[change.zone], change.old, change.new
        if maintainer is None and self._scheduled.provide_for(change.place, new):
            self._left_alone[Maintainer.SCHEDULE] += 1
            return
        file = files.get(change.view, files[""])
        if change.rrtype == PTR and _is_marked(file, change.name):
            maintainer, new = Maintainer.REVERSE, None  # Another kind of export has written it.
        if maintainer is None and new is None:
            ignored = (*file.ignored, *files[""].ignored)
            if any(each.covers(change.name, change.rrtype) for each in ignored):
                maintainer = Maintainer.IGNORED
        if maintainer is Maintainer.ACME and old and new:
            both = tuple(sorted({*old.rdatas, *new.rdatas}))
            new = None if both == old.rdatas else RRset(new.rrtype, new.ttl_s, both)
        if maintainer is None or (new is not None and maintainer.yields_to_files):
            self._plan.changes.append(change._replace(new=new))
            return
        self._left_alone[maintainer] += 1
        if new is not None:
            what = f"{name_text(change.name)} {type_text(change.rrtype)} differs, but"
            problem = Problem(file.path, f"{what} {maintainer.value} are left alone.")
            self._plan.notes.append(warning_line(problem))

    def _compare_comments(self, apex: WireName, file: ZoneFile) -> None:
        for (owner, rrtype), text in file.contents.comments.items():
            lines = lines_of(text)
            if find_mark(lines) or rrtype not in file.contents.nodes.get(owner, ()):
                continue
            stored = without_marks(lines_of(find_comment(self._snapshot, apex, owner, rrtype)))
            place = Place(apex, "", owner, rrtype)
            if stored != lines and place not in self._scheduled.commented:
                texts = "\n".join(stored), "\n".join(lines)
                self._plan.comments.append(CommentChange(place, *texts))

    def _find_zones_without_files(self) -> None:
        plan, snapshot = self._plan, self._snapshot
        others = (
            (apex, header)
            for apex, header in snapshot.zones()
            if apex not in self._folder
            and not is_foreign(owner_of(header))
            and self._shown.may_read_zone(apex)
        )
        if not self._prunes:
            if names := list_some(name_text(apex) for apex, _ in others):
                plan.notes.append(f"note: zones without a file, which prune would delete: {names}")
            return
        for apex, header in others:
            plan.deleted.add(apex)
            require_fit(len(plan.deleted), len(plan.changes) + header.names)
            layers = ("", header.zone_id), *((o.name, o.zone_id) for o in view_overlays(header))
            plan.changes += (
                RRsetChange(apex, view, owner, rrtype, rrset, None)
                for view, zone_id in layers
                for owner, node in snapshot.walk(zone_id)
                for rrtype, rrset in without_signing(node).items()
            )

    def _consult_history(self) -> None:
        """Find the authors and the drifts, and keep the records that programs have added."""
        plan, kept = self._plan, []
        whole = plan.created | plan.deleted
        asked = {c.place: c.old for c in plan.changes if c.zone not in whole or c.rrtype == SOA}
        last_changes = find_last_changes(self._snapshot, asked)
        for change in plan.changes:
            if last := last_changes.get(place := change.place):
                if change.new is None and change.zone not in whole and is_of_client(place, last):
                    self._left_alone[Maintainer.CLIENT] += 1
                    continue
                if self._shown.may_read_version(self._snapshot, change.zone, last.row.revision):
                    plan.authors[place] = last
                    if self._is_drift(change, last):
                        plan.drifts.add(place)
            kept.append(change)
        plan.changes = kept

    def _is_drift(self, change: RRsetChange, last: LastChange) -> bool:
        """Return whether *change* takes back the *last* change, rather than making a file's edit.

        The serial in an exported file tells which changes the file already has.
        """
        if _APPLIED.match(last.row.reason):
            return False
        if change.new is not None and comparable(last.before) == comparable(change.new):
            return True
        if self._undoes_apply(last.row.reason):  # The records are those of the earlier files.
            return comparable(last.before) == comparable(change.new)
        header = self._snapshot.zone(change.zone)
        if header is None or change.zone in self._plan.deleted:
            return header is None  # The zone itself was deleted.
        if not last.zone.zone_id_before:
            return False
        contents = self._folder[change.zone][""].contents
        serial = soa_serial(contents.nodes[change.zone][SOA].rdatas[0])
        is_known = contents.has_serial and not is_later(serial, header.serial)
        return not is_known or is_later(last.zone.serial_after, serial)

    def _undoes_apply(self, reason: str) -> bool:
        if reason not in self._undoings:
            found = _UNDONE.match(reason)
            stored = found and self._snapshot.history(int(found[1]))
            self._undoings[reason] = bool(stored and _APPLIED.match(stored.reason))
        return self._undoings[reason]

    def _keep_views_without_files(self) -> None:
        if self._prunes:
            return
        plan, folder = self._plan, self._folder
        kept = {(c.zone, c.view): None for c in plan.changes if c.view not in folder[c.zone]}
        plan.changes = [each for each in plan.changes if (each.zone, each.view) not in kept]
        if names := list_some(f"{view} in {name_text(apex)}" for apex, view in kept):
            plan.notes.append(f"note: views without a file, which prune would empty: {names}")


def _is_marked(file: ZoneFile, owner: WireName) -> bool:
    """Return whether *file* says that its PTR record at *owner* follows an address."""
    return bool(find_mark(lines_of(file.contents.comments.get((owner, PTR), ""))))


def list_some(names: Iterable[str]) -> str:
    """Return the first few of *names*, for a message; '' if there are none."""
    first = list(islice(names, _LISTED_MAX + 1))
    return ", ".join(first[:_LISTED_MAX]) + (" and more" if first[_LISTED_MAX:] else "")
