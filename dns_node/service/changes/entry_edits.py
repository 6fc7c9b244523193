"""Shortens a prepared command, so that the log holds the changed entries and not whole lists."""

from collections import Counter
from typing import Final

from msgspec import structs

from dns_node.cluster.operations.command import Command, Operation
from dns_node.cluster.operations.conditions import Precondition, SettingIs
from dns_node.cluster.operations.settings import PutEntries, PutSetting, is_edited_by_row
from dns_node.store.entry_lists import MARK
from dns_node.store.lmdb_snapshot import LmdbSnapshot

ROWS_MAX: Final = 1000
"""If more rows change, the command keeps the whole list, and each member splits it."""


def with_entry_edits(snapshot: LmdbSnapshot, command: Command) -> Command:
    """Return a command that has the same effect as *command* while the lists that it reads and
    writes are as in *snapshot*, and that is refused otherwise."""
    writes = Counter(each.name for each in command.operations if isinstance(each, PutSetting))
    lists: set[str] = set()
    operations: list[Operation] = list(command.operations)
    for index, put in enumerate(command.operations):
        if not isinstance(put, PutSetting) or not is_edited_by_row(
            put.name, snapshot.meta().schema
        ):
            continue
        if writes[put.name] == 1:
            rows = snapshot.entry_list(put.name).rows_for(put.value, snapshot.meta().schema)
            if len(rows) <= ROWS_MAX:
                operations[index] = PutEntries(put.name, tuple(rows.items()), put.edits or ())
                lists.add(put.name)
    conditions: list[Precondition] = []
    for each in command.preconditions:
        if (
            isinstance(each, SettingIs)
            and snapshot.has_entry_rows(each.name)
            and snapshot.setting(each.name) == each.value
        ):
            lists.add(each.name)
        else:
            conditions.append(each)
    if not lists:
        return command
    conditions += (SettingIs(name + MARK, snapshot.setting(name + MARK)) for name in sorted(lists))
    return structs.replace(command, operations=tuple(operations), preconditions=tuple(conditions))
