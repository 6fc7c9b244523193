"""Journal handling for `restore` and `recover`, which start a new single-node cluster from an
existing store."""

import os
import shutil
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from random import Random
from typing import Any

from dns_node.cluster.operations.apply_entry import apply_entry
from dns_node.cluster.operations.codec import CodecError, parse_payload
from dns_node.cluster.operations.operation import UnknownSchemaError
from dns_node.cluster.replication.executor import SynchronousExecutor
from dns_node.cluster.replication.journal import Journal
from dns_node.cluster.replication.journal_check import find_fatal_damage
from dns_node.cluster.replication.journal_repair import JOURNAL, read_sound
from dns_node.cluster.replication.raft_messages import LogEntry
from dns_node.diagnostics.errors import StoreError
from dns_node.store import damaged_files
from dns_node.store.private_files import sync_directory
from dns_node.store.transaction import WriteTransaction

SET_ASIDE = "journal.before-recover"


def begin_journal(data_directory: Path, node: str, index: int, term: int, rng: Random) -> None:
    """Create the journal for a new cluster whose only voter is *node*, and whose store has applied
    the entry *index* of *term*.

    The journal appears atomically and durably; until then, no node can start on the store. Raises
    StoreError if it can't be written.
    """
    fresh = data_directory / "journal.new"
    shutil.rmtree(fresh, ignore_errors=True)
    journal = Journal(fresh, rng, SynchronousExecutor(), _call_now)
    try:
        journal.reset(index, term, frozenset((node,)))
        journal.setCurrentTerm(term, None)
        if not journal.is_durable:
            raise StoreError(f"the journal {fresh} can't be written.")
    finally:
        journal.close()
    try:
        sync_directory(fresh)
        os.rename(fresh, data_directory / JOURNAL)
        sync_directory(data_directory)
    except OSError as error:
        raise StoreError(f"{fresh} can't be put in place: {error.strerror}.") from error


@dataclass(frozen=True, slots=True)
class OldJournal:
    """The journal at *path*, which may be missing: its *term*, and the sound *entries* that the
    store has not applied. Unless it *is_whole*, it may have had later ones."""

    path: Path
    entries: Sequence[LogEntry] = ()
    term: int = 0
    is_whole: bool = False


def find_journal(data_directory: Path, applied: tuple[int, int], rng: Random) -> OldJournal:
    """Return what is left of the journal, for a store that has *applied* (index, term). An
    interrupted recovery may have set it aside. Raises OSError and StoreError."""
    found = (_read(data_directory / name, applied, rng) for name in (JOURNAL, SET_ASIDE))
    return max(found, key=lambda each: (len(each.entries), each.term))


def _read(path: Path, applied: tuple[int, int], rng: Random) -> OldJournal:
    if not (path / "data.mdb").exists():
        return OldJournal(path)
    if (damage := find_fatal_damage(path, applied)) and not damage.is_readable:
        return OldJournal(path)
    sound = read_sound(path, applied, rng)
    term, _ = sound.values.get(b"term") or (0, None)
    if sound.entries and sound.entries[0][2] < applied[1]:
        return OldJournal(path)  # An earlier recovery gave up these entries behind a gap.
    is_whole = sound.end is not None and sound.end[1] <= applied[0] + len(sound.entries)
    return OldJournal(path, sound.entries, term, is_whole)


def set_journal_aside(data_directory: Path, old: OldJournal) -> Path | None:
    """Durably move the journal out of the way, and return where it is kept, if there is one. Raises
    OSError."""
    journal, aside = data_directory / JOURNAL, data_directory / SET_ASIDE
    if (unused := aside if old.path == journal else journal).exists():
        damaged_files.move_aside(data_directory, unused, "earlier-journal")
    kept = None
    if journal.exists():
        if not old.is_whole:
            kept = damaged_files.set_aside(data_directory, journal)
        os.rename(journal, aside)
        sync_directory(data_directory)
    return kept or (aside if aside.exists() else None)


def replay(journal: OldJournal, transaction: WriteTransaction) -> None:
    """Apply the entries of *journal* to the store.

    Some of these entries may never have been committed, but in a whole journal they include every
    committed entry that this node acknowledged. Raises StoreError.
    """
    try:
        for command, index, term in journal.entries:
            if (payload := parse_payload(command)) is None:
                transaction.put_applied(index, term)
            else:
                apply_entry(transaction, index, term, payload)
    except (CodecError, UnknownSchemaError) as error:
        raise StoreError(f"{journal.path}: {error}. Run the release that wrote it.") from error


def _call_now(function: Callable[..., Any], *arguments: Any) -> None:
    function(*arguments)
