"""Replace a damaged journal by one with everything that is still sound.

The entries that the store has applied are not needed. If later ones are lost, the new journal
records a `LogGap`, and the leader sends them again.
"""

import os
import shutil
from collections.abc import Mapping
from contextlib import closing, suppress
from dataclasses import dataclass, field
from functools import reduce
from itertools import count, takewhile
from pathlib import Path
from random import Random
from typing import Any, Final

from twisted.logger import Logger

from dns_node.cluster.operations.codec import MEMBERSHIP_TYPE, NO_OP, change_voters
from dns_node.cluster.operations.members import VOTING
from dns_node.cluster.replication import write_ahead
from dns_node.cluster.replication.applier import StateMachine
from dns_node.cluster.replication.journal_disk import (
    END,
    JournalDamageError,
    JournalDisk,
    JournalWrite,
    PutMeta,
)
from dns_node.cluster.replication.memory import Mark
from dns_node.cluster.replication.raft_messages import LogEntry, is_entry_intact
from dns_node.diagnostics.errors import StoreError
from dns_node.store import damaged_files, retention
from dns_node.store.cut_file import FILE_NAME
from dns_node.store.private_files import sync_directory

JOURNAL: Final = "journal"
LAST_COPY: Final = "incomplete-journal"
"""The name under which a sole voter sets a journal aside whose last entries may be lost."""

_NEEDED: Final = b"term", b"voters", b"gap", END

log = Logger(namespace="dns_node.cluster")


@dataclass(slots=True)
class SoundJournal:
    """The readable part of a journal.

    *entries* follow the store's last entry without a gap. *values* are rows of the table ``meta``.
    *end* is the place where the log ended, or None if the end, the term or the vote may be lost.
    *voters* are the voters at the store's last entry, or None if they are unknown.
    """

    entries: list[LogEntry] = field(default_factory=list)
    values: dict[bytes, Any] = field(default_factory=dict)
    end: Mark | None = None
    voters: frozenset[str] | None = None


def read_sound(path: Path, applied: tuple[int, int], rng: Random) -> SoundJournal:
    """Return what is sound in the journal *path*, for a store that has *applied* (index, term).
    Raises StoreError if the disk fails. LMDB may crash on the file; see `journal_check`."""
    sound, (index, term) = SoundJournal(), applied
    with suppress(JournalDamageError), closing(JournalDisk(path, rng, is_salvaging=True)) as disk:
        for key in (*_NEEDED, b"memory", b"guessed voters"):
            with suppress(JournalDamageError):
                sound.values[key] = disk.get(key)
        last = _sound_entry(disk, index)
        if last is None or last[2] == term:  # Otherwise a snapshot has replaced this history.
            later = takewhile(bool, (_sound_entry(disk, at) for at in count(index + 1)))
            sound.entries = [entry for entry in later if entry]
        if disk.is_current and all(key in sound.values for key in _NEEDED):
            end = tuple(sound.values[END])
            # A log that ends before the store's last entry has gone back in time.
            sound.end = end if end >= (term, index) else None
        if sound.end is not None and last is not None and last[2] == term:
            sound.voters = _voters_at(disk, index)
    return sound


def _sound_entry(disk: JournalDisk, index: int) -> LogEntry | None:
    with suppress(JournalDamageError):
        entry = disk.entry(index)
        return entry if entry and is_entry_intact(entry) else None
    return None


def _voters_at(disk: JournalDisk, index: int) -> frozenset[str]:
    """Raises JournalDamageError if an entry up to *index* is lost."""
    changes = []
    while entry := disk.entry(index):
        if entry[0][0] == MEMBERSHIP_TYPE:
            changes.append(entry[0])
        index -= 1
    voters = frozenset[str](disk.get(b"voters") or ())
    for command in reversed(changes):
        voters = change_voters(voters, command)
    return voters


def corrected_voters(
    voters: frozenset[str], members: Mapping[str, tuple[str, str]]
) -> frozenset[str]:
    """Return *voters* without contradictions to the member table *members*. The table does not tell
    whether a learner has just got its vote, or a leaving member has lost it."""
    return frozenset(
        node
        for node, (_, role) in members.items()
        if role == "voter" or (node in voters and role != "edge")
    )


def repair_journal(
    data_directory: Path, node: str, machine: StateMachine, damage: JournalDamageError, rng: Random
) -> None:
    """Set aside the journal of *node*, which has *damage*, and write a new one that continues from
    the store *machine*. Raises StoreError, such as *damage* if the store is empty."""
    members, (index, term) = machine.members(), machine.applied()
    if not members:
        raise damage
    path = data_directory / JOURNAL
    sound = read_sound(path, (index, term), rng) if damage.is_readable else SoundJournal()
    voters = sound.voters or {n for n, (_, role) in members.items() if role in VOTING}
    entries = [(NO_OP, index - 1, 0), (NO_OP, index, term), *sound.entries]
    last = entries[-1][2], entries[-1][1]
    end = sound.end
    if end is not None and (earlier := sound.values[b"gap"]) is not None:
        end = max(end, tuple(earlier)) if earlier else None
    changes = (command for command, _, _ in sound.entries if command[0] == MEMBERSHIP_TYPE)
    is_alone = {node} in (voters, reduce(change_voters, changes, frozenset(voters)))
    is_whole = end is not None and end <= last
    has_gap = not is_whole and not is_alone and members.get(node, ("", ""))[1] != "edge"
    vote = sound.values.get(b"term")
    values = {
        b"term": vote if vote and vote[0] >= last[0] else (last[0], None),
        b"voters": sorted(voters),
        b"guessed voters": sound.voters is None or bool(sound.values.get(b"guessed voters", True)),
        b"memory": sound.values.get(b"memory"),
        b"placeholder": index,
        b"commit": index,
        b"gap": (end or ()) if has_gap else None,
    }
    name = LAST_COPY if is_alone and not is_whole else JOURNAL
    try:
        kept = _replace(path, [*entries, *(PutMeta(*row) for row in values.items())], name, rng)
    except OSError as error:
        raise StoreError(f"the damaged journal can't be replaced: {error}.") from error
    text = "the log on this disk was damaged ({why}), and was rebuilt; the old files are in {kept}"
    log.warn(text, why=damage.what, kept=kept)


def _replace(path: Path, writes: list[JournalWrite], name: str, rng: Random) -> Path:
    """Atomically replace the journal *path*; return where the old one was set aside as *name*."""
    fresh = path.with_name(f"{JOURNAL}.new")
    shutil.rmtree(fresh, ignore_errors=True)
    with closing(JournalDisk(fresh, rng)) as disk:
        disk.write(writes)
        disk.settle()
    kept = damaged_files.set_aside(path.parent, path, name)
    os.replace(fresh / FILE_NAME, path / FILE_NAME)
    sync_directory(path)
    (path / write_ahead.FILE_NAME).unlink(missing_ok=True)
    shutil.rmtree(fresh)
    retention.prune(path.parent, JOURNAL)
    return kept
