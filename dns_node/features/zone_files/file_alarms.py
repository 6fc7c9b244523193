"""Alarms about zones that conflict with their files, or are suspended for lack of a source. They
follow from the store, so every node shows them, also after a restart."""

from itertools import islice
from typing import Final

from dns_node.cluster.operations.conditions import KeyIs, Precondition, ZoneIs
from dns_node.cluster.operations.key_values import DeleteKey
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.printable import counted, printable
from dns_node.features.zone_files.conflicts import read_conflicts
from dns_node.features.zone_files.decisions import describe_conflicts
from dns_node.service.alarms import AlarmKind, Place, Subject
from dns_node.service.changed_zones import ChangedZones
from dns_node.service.node import NodeApi
from dns_node.service.requests.request import Actor, Edits
from dns_node.service.scheduler import task
from dns_node.store.rows import StoreSnapshot
from dns_node.store.suspension import UNLISTED_SECONDARY_NOTE, parse_unlisted_file, suspension_key
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

CONFLICTS: Final = AlarmKind(
    "file conflicts", place=Place("zones"), ended="no zone conflicts with its file any more"
).about()
UNLISTED: Final = AlarmKind(
    "unlisted files", place=Place("zones"), ended="no zone is suspended for lack of its file"
).about()
WITHOUT_ENTRY: Final = AlarmKind(
    "unlisted secondary zones", place=Place("zones"), ended="no secondary zone lacks its entry"
).about()
RESUME: Final = "List the file again and RELOAD, or run ZONE resume or ZONE remove."
SHOWN_MAX: Final = 3


class FileAlarms:
    """Follows the notes of all zones, and raises the alarms."""

    def __init__(self, api: NodeApi):
        self._api = api
        self._conflicts: dict[WireName, str] = {}
        self._unlisted: dict[WireName, str] = {}
        self._secondary: dict[WireName, str] = {}
        self._settled: dict[WireName, Edits] = {}
        """The edits that delete a zone's notes about conflicts that have ended."""
        self._noted: set[WireName] = set()
        """The zones with notes about conflicts. The records of other zones don't matter."""
        self._changes = ChangedZones(
            lambda: {*self._conflicts, *self._unlisted, *self._secondary, *self._settled},
            needs_records=self._noted.__contains__,
        )

    @task("watching the files of zones", interval_s=1.0, has_work=lambda self: self._conflicts)
    def look(self) -> bool:
        """Check the next zones that have changed. Return whether more remain."""
        with self._api.store.snapshot() as snapshot:
            for apex in self._changes.next_zones(snapshot):
                self._check(snapshot, apex)
        self._changes.finish()
        if self._changes.has_more:
            return True
        for subject, text in self._texts().items():
            self._api.alarms.note(subject, text)
        return False

    def _check(self, snapshot: StoreSnapshot, apex: WireName) -> None:
        for found in self._conflicts, self._unlisted, self._secondary, self._settled:
            found.pop(apex, None)
        if path := parse_unlisted_file(note := snapshot.value(suspension_key(apex))):
            self._unlisted[apex] = f"{name_text(apex)} from {path}"
        elif note == UNLISTED_SECONDARY_NOTE:
            self._secondary[apex] = name_text(apex)
        if not (notes := list(read_conflicts(snapshot, apex))):
            self._noted.discard(apex)
            return
        self._noted.add(apex)
        if line := next(describe_conflicts(snapshot, apex), ""):
            self._conflicts[apex] = line
        if ended := {c.key(apex): value for value, c in notes if c.served(snapshot, apex) is None}:
            zone = snapshot.zone(apex)
            is_same = ZoneIs(apex, zone.zone_id, zone.serial) if zone else ZoneIs(apex, None)
            conditions: list[Precondition] = [is_same, *(KeyIs(*each) for each in ended.items())]
            deletions = tuple(map(DeleteKey, ended))
            self._settled[apex] = Edits(deletions, tuple(conditions), "conflict ended")

    @task(
        "ending file conflicts",
        interval_s=1.0,
        has_work=lambda self: self._settled,
        is_leader_only=True,
    )
    async def settle(self) -> bool:
        """Delete the notes of one zone's ended conflicts, so that no later change revives them."""
        if self._settled:
            apex, edits = self._settled.popitem()
            await self._api.store.change(Actor.of_node("upkeep", self._api.node_id), edits)
            self._changes.add([apex])
        return bool(self._settled)

    def _texts(self) -> dict[Subject, str]:
        texts: dict[Subject, str] = {CONFLICTS: "", UNLISTED: "", WITHOUT_ENTRY: ""}
        if self._conflicts:
            facts = f"edits of files conflict with other changes in {_examples(self._conflicts)}."
            texts[CONFLICTS] = AlarmText(
                f"FILE CONFLICTS: {facts} ZONE conflicts lists all. Decide with ZONE resolve ZONE "
                "file, or ZONE resolve ZONE served.",
                f"Some {facts} Make the file and the zone agree.",
            )
        if self._unlisted:
            facts = f"no node lists the file of {_examples(self._unlisted)}."
            texts[UNLISTED] = AlarmText(
                f"ZONES SUSPENDED: {facts} {RESUME}",
                f"Zones are suspended: {facts} List the file again, or resume or delete the zone.",
            )
        if self._secondary:
            facts = f"transfers.secondaries has no entry for {_examples(self._secondary)}."
            texts[WITHOUT_ENTRY] = AlarmText(
                f"ZONES SUSPENDED: {facts} Add it again, or run ZONE resume or ZONE remove.",
                f"Zones are suspended: {facts} Add the entry again, or resume or delete the zone.",
            )
        return texts


def _examples(lines: dict[WireName, str]) -> str:
    shown = "; ".join(islice(lines.values(), SHOWN_MAX))
    more = "; …" if len(lines) > SHOWN_MAX else ""
    return f"{counted(len(lines), 'zone')} ({printable(shown)}{more})"
