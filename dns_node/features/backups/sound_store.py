"""Finds the store with which ``dns-node recover`` continues: the node's own if that is sound, and
otherwise one that is salvaged from it."""

import shutil
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from random import Random
from typing import Final

from dns_node.cluster.replication.recovery_journal import find_journal
from dns_node.config.cached_settings import read_cached_settings
from dns_node.diagnostics.errors import DamageError
from dns_node.features.backups.salvage import Salvage, salvage
from dns_node.store import damaged_files, generation, retention
from dns_node.store.audit_process import passes_audit
from dns_node.store.cut_file import FILE_NAME
from dns_node.store.private_files import sync_directory
from dns_node.store.reader import LmdbReader
from dns_node.store.space import check_room

SCRATCH: Final = "salvage"
BACKUPS_MAX: Final = 3
"""Number of kept backups in which lost rows are looked for."""


@dataclass(frozen=True, slots=True)
class SoundStore:
    """The store in the data *directory*, which is a temporary one if the store was *salvaged*."""

    directory: Path
    salvaged: Salvage | None = None


@contextmanager
def sound_store(directory: Path, backups: Sequence[Path], rng: Random) -> Iterator[SoundStore]:
    """Yield a store with all that is sound in the data *directory*, whose own store is not changed.
    *backups* are the kept ones, newest first. Raises DamageError if nothing can be saved, and
    NoRoomError."""
    retention.repair_pointer(directory)
    number = generation.current_generation(directory) or 1
    file = generation.generation_path(directory, number) / FILE_NAME
    if not file.exists():
        raise DamageError(f"{file} is missing")
    if passes_audit(file.parent):
        yield SoundStore(directory)
        return

    @cache
    def count_entries(applied: tuple[int, int]) -> int:
        return len(find_journal(directory, applied, rng).entries)

    scratch, settings = directory / SCRATCH, read_cached_settings(str(directory))
    shutil.rmtree(scratch, ignore_errors=True)
    check_room(directory, file.stat().st_size)
    try:
        target = generation.generation_path(scratch, 1)
        salvaged = salvage(file, target, settings, backups[:BACKUPS_MAX], count_entries)
        generation.point_at(scratch, 1)
        yield SoundStore(scratch, salvaged)
    finally:
        shutil.rmtree(scratch, ignore_errors=True)


def install(store: SoundStore, directory: Path) -> Path:
    """Make the salvaged *store* that of the data *directory*, and return where the damaged one is
    kept. Raises OSError and StoreError."""
    kept = damaged_files.set_aside(directory, generation.store_directory(directory))
    for path in filter(Path.is_dir, kept.iterdir()):
        sync_directory(path)
    generation.adopt(directory, generation.generation_path(store.directory, 1))
    with closing(LmdbReader(directory)) as reader:
        retention.retire_others(directory, reader)
    return kept
