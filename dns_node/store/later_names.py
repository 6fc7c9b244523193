"""Finds what the devices and views of an earlier revision are called now."""

from collections.abc import Iterator
from functools import cached_property
from itertools import islice
from typing import Final

from dns_node.config.devices_section import DEVICES, Devices
from dns_node.config.shared_settings import read_shared
from dns_node.store.entry_changes import by_setting, excerpt
from dns_node.store.history import HistoryRow, parse_history
from dns_node.store.item_edits import ItemEdit, read_id, renames
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import compose_u64

PREDICTED_REVISIONS_MAX: Final = 10_000
_REMOVED: Final = "\0"
"""With an id, this stands in for the name of a removed item until UNDO brings it back."""


class LaterNames:
    """Follows the items of *setting* from the change *row* to *snapshot*. A mere prediction
    (*is_quick*) reads little of the history, and may miss a rename."""

    def __init__(self, snapshot: LmdbSnapshot, row: HistoryRow, setting: str, *, is_quick: bool):
        self._snapshot, self._row, self._setting, self._is_quick = snapshot, row, setting, is_quick
        self.edits = row.item_edits(setting)
        self._edited = {each.before.lower(): each for each in self.edits}

    def find(self, name: str) -> str:
        """Return the present name of the item that was called *name* just before or after the
        change; '' if it is gone. An address that a device has given up since stands for that
        device. Any other text is returned as it is."""
        if own := self._edited.get(name.lower()):
            if own.id in self._by_id:
                return self._by_id[own.id]
            name = own.after or _REMOVED + own.id
        if present := self._present.get(name.lower()):
            since = read_id(self._snapshot.setting, self._setting, present)[1]
            if since <= self._row.revision and (since or self._is_quick):
                return name
        for edits in self._later:
            if edit := edits.get(name.lower()):
                if edit.id in self._by_id:
                    return self._by_id[edit.id]
                name = edit.after or _REMOVED + edit.id
        return "" if name.startswith(_REMOVED) else name

    def is_taken(self, name: str) -> bool:
        """Return whether an item is now called *name*."""
        return name.lower() in self._present

    @cached_property
    def _present(self) -> dict[str, str]:
        items = read_shared(self._setting, self._snapshot.setting(self._setting))
        return {each.name.lower(): each.name for each in items}

    @cached_property
    def _by_id(self) -> dict[str, str]:
        names = self._present.values()
        return {read_id(self._snapshot.setting, self._setting, each)[0]: each for each in names}

    @cached_property
    def _later(self) -> list[dict[str, ItemEdit]]:
        rows = self._snapshot.rows_of("history", compose_u64(self._row.revision + 1))
        mark = self._setting.encode()
        return [
            {
                (each.before or _REMOVED + each.id).lower(): each
                for each in self._edits_in(parse_history(value))
            }
            for _, value in islice(rows, PREDICTED_REVISIONS_MAX if self._is_quick else None)
            if mark in value
        ]

    def _edits_in(self, row: HistoryRow) -> Iterator[ItemEdit]:
        """Yield the edits of *row*, and a rename for each identifier that a device gives up."""
        edits = row.item_edits(self._setting)
        if self._setting == DEVICES and (diffs := by_setting(row.settings).get(DEVICES)):
            change, renamed = excerpt(DEVICES, diffs), renames(edits)
            after = Devices(read_shared(DEVICES, change.after))
            for old in read_shared(DEVICES, change.before):
                if new := after.with_name(renamed.get(old.name, old.name)):
                    lost = (each for each in old.identifiers if not after.named(each))
                    yield from (ItemEdit(DEVICES, each, new.name) for each in lost)
        yield from edits
