"""The part of UNDO that follows from adding, converting or promoting secondary zones."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Final

import msgspec

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import Precondition, ZoneIs, ZoneIsFrom
from dns_node.cluster.operations.zone_files import hand_over
from dns_node.cluster.operations.zones import DropZone, RestoreZone
from dns_node.config.secondary_list import SECONDARIES
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint, Message
from dns_node.dns.zone.owner import (
    PROVISIONAL,
    RELEASED,
    Owner,
    Secondary,
    has_own_serials,
    is_secondary,
    parse_owner,
)
from dns_node.store.entry_lists import parse_list
from dns_node.store.history import HistoryRow, parse_outline
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.past_zone import PastZone, search_rows
from dns_node.store.rows import compose_u64
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName

DROPPED_MAX: Final = 1000
"""If a change has added more entries than this, UNDO leaves their zones to be suspended."""
_UNDO_LATER: Final = "Undo the later revisions of this zone first."


class _Entry(msgspec.Struct):
    zone: str
    own_catalog: bool = False


def listed_zones(entries: Iterable[bytes]) -> set[WireName]:
    """Return the zones that the JSON *entries* of `transfers.secondaries` make secondary zones."""
    found = set()
    for each in entries:
        with suppress(ValueError, msgspec.MsgspecError):
            if not (entry := msgspec.json.decode(each, type=_Entry)).own_catalog:
                found.add(parse_name(entry.zone))
    return found


class SecondariesUndo:
    """The *operations* that give the zones of *row* their former owners or delete them, with their
    *preconditions*. With *is_quick*, the later history is not read. Raises InputError."""

    def __init__(self, snapshot: LmdbSnapshot, row: HistoryRow, *, is_quick: bool):
        self._snapshot, self._row, self._is_quick = snapshot, row, is_quick
        self.operations: list[Operation] = []
        self.preconditions: list[Precondition] = []
        former = row.former_owners()
        for apex, owner in former.items():
            self._hand_back(apex, parse_owner(owner))
        for change in (each for each in row.setting_changes() if each.key == SECONDARIES):
            before, after = (
                listed_zones(parse_list((text or "").encode()))
                for text in (change.before, change.after)
            )
            self._check_returning(before - after - former.keys() - {z.apex for z in row.zones})
            self._remove_added(after - before - former.keys())

    def _hand_back(self, apex: WireName, owner: Owner) -> None:
        header = self._snapshot.zone(apex)
        if header is None or is_secondary(header) == isinstance(owner, Secondary):
            raise _refusal(apex, "was deleted or has changed its kind since", _UNDO_LATER)
        past = PastZone(self._snapshot, apex)
        later = () if self._is_quick else search_rows(self._snapshot, apex, self._row.revision)
        for row in filter(None, later):
            past.undo_revision(row)
        self.preconditions += ZoneIs(apex, header.zone_id), ZoneIsFrom(apex, header.origin)
        if not isinstance(owner, Secondary):
            self.operations += self._undo_conversion(apex, owner, past, header.zone_id)
            return
        self.preconditions.append(ZoneIs(apex, header.zone_id, header.serial))
        is_edited = any(not each.is_signer_generated for each in past.changes_since())
        has_other_serial = past.serial != header.serial and not has_own_serials(owner)
        if is_edited or past.zone_id != header.zone_id or (has_other_serial and owner.catalog):
            raise _refusal(apex, "was edited since, and a transfer would discard that", _UNDO_LATER)
        self.operations.append(hand_over(apex, PROVISIONAL if has_other_serial else owner))

    def _undo_conversion(
        self, apex: WireName, owner: Owner, past: PastZone, zone_id: int
    ) -> Iterator[Operation]:
        yield hand_over(apex, owner)
        if past.zone_id != zone_id:  # A transfer has replaced the records.
            yield RestoreZone(apex, past.zone_id)
            yield hand_over(apex, owner)

    def _check_returning(self, apexes: set[WireName]) -> None:
        """Refuse to bring back the entry of a zone that the cluster has taken over since."""
        for apex in sorted(apexes):
            if (header := self._snapshot.zone(apex)) and not is_secondary(header):
                hint = Hint(
                    f"ZONE primaries {name_text(apex)} ADDRESS makes it a secondary zone.",
                    page="Give it primaries in its settings.",
                )
                raise _refusal(apex, "is a zone of this cluster by now", hint)

    def _remove_added(self, apexes: set[WireName]) -> None:
        """Delete the zones that have arrived because of the entries for *apexes*."""
        if not apexes or len(apexes) > DROPPED_MAX or self._is_quick:
            return
        later = self._snapshot.rows_of("history", compose_u64(self._row.revision + 1))
        changes = (zone for _, value in later for zone in parse_outline(value).zones)
        created = {each.apex for each in changes if each.apex in apexes and not each.zone_id_before}
        for apex in sorted(apexes):
            if (header := self._snapshot.zone(apex)) is None:
                self.preconditions.append(ZoneIs(apex, None))
            elif is_secondary(header):
                self.preconditions.append(ZoneIsFrom.of(apex, Secondary()))
                if any(zone.apex == apex for zone in self._row.zones):
                    self.operations.append(hand_over(apex, RELEASED))  # The caller reverts it.
                elif apex in created:
                    self.operations += hand_over(apex, RELEASED), DropZone(apex)


def _refusal(apex: WireName, what: str, hint: str | Hint) -> InputError:
    message = Message.error(
        "zone_changed", "{zone:zone} {what:public}.", zone=name_text(apex), what=what
    )
    return InputError([Problem("", message, hint)])
