"""The files in which the RRset cache outlives a restart.

They are in the data directory and belong to this node alone. Worker 0 saves and loads the cache of
all workers. Later flushes are listed in another file, so that a crash does not undo them.
"""

import contextlib
import os
from collections.abc import Callable, Iterable, Iterator
from functools import reduce
from hashlib import blake2b
from itertools import chain, islice
from pathlib import Path
from typing import Any, Final

import msgspec

from dns_node.resolver.cache.cache_file import compose_blocks, parse_blocks
from dns_node.resolver.cache.invalidations import (
    Invalidation,
    InvalidationList,
    Invalidations,
    Table,
)
from dns_node.resolver.cache.rrset_entry import RRsetEntry
from dns_node.resolver.iterator.resolver import Resolver
from dns_node.resolver.settings import ResolverSettings
from dns_node.store.private_files import atomic_write, make_directory, open_private, sync_directory
from dns_node.system.world import World

FOLDER: Final = "resolver"
_CACHE_FILE: Final = "cache-0"

SLICE_ENTRIES: Final = 500
"""Number of entries loaded per reactor iteration, so that queries are served in between."""

FLUSHES_OCTETS_MAX: Final = 16 << 10
"""Size of the list of flushes at which the saved cache is removed instead."""

Report = Callable[[str, BaseException], None]


class ResolverFiles:
    """Saves and loads the cache files. *clock* is the reactor."""

    def __init__(self, data_directory: Path, clock: Any, report: Report, *, world: World):
        self._world = world
        self._folder = data_directory / FOLDER
        self._flushes_file = self._folder / "cache-flushes"
        self._clock = clock
        self._report = report

    def dump(
        self, entries: Iterable[RRsetEntry], settings: ResolverSettings, partition: bytes = b"",
        number: int = 0,
    ) -> int:  # fmt: skip
        """Save the *entries* of a cache to disk. Return the file's size, or 0 on failure.

        *number* distinguishes the files of a worker's resolvers. The file is tagged with a digest
        of *settings* and *partition*, so that only an equivalent resolver loads it.
        """
        blocks = compose_blocks(entries)
        name = f"{_CACHE_FILE}-{number}" if number else _CACHE_FILE
        return self._write(self._folder / name, chain((_digest_of(settings, partition),), blocks))

    def remove_cache_files(self) -> None:
        """Remove the cache files of all workers and views, so that no outdated one is loaded."""
        for path in sorted(self._folder.glob("cache-*")):  # The list of flushes is the last.
            with contextlib.suppress(OSError):  # `dump` reports a folder that can't be written.
                path.unlink()

    def note_flush(self, flush: Invalidation) -> None:
        """Keep the next start from loading the saved entries that *flush* selects."""
        if not any(self._folder.glob("cache-*")):
            return
        line = msgspec.json.encode(flush) + b"\n"
        try:
            with open(self._flushes_file, "a+b", opener=open_private) as file:
                file.seek(0)
                if line in (lines := file.read()):
                    return
                file.write(line)
            if len(lines) > FLUSHES_OCTETS_MAX:
                self.remove_cache_files()
        except OSError as error:
            self._report("a flush can't be recorded, so the saved cache is removed", error)
            self.remove_cache_files()
        # Queries must not wait for the disk.
        self._world.start_thread("cache-flushes", self._sync_flushes)

    def _sync_flushes(self) -> None:
        with contextlib.suppress(OSError):  # The files may have been removed.
            sync_directory(self._folder)
            with self._flushes_file.open("rb") as file:
                os.fsync(file.fileno())

    def read_flushes(self) -> Invalidations:
        """Return the flushes since the cache was saved, for `load`."""
        try:
            flushes = msgspec.json.Decoder(Invalidation).decode_lines(
                self._flushes_file.read_bytes()
            )
        except FileNotFoundError:
            flushes = []
        except (OSError, ValueError, msgspec.MsgspecError) as error:
            self._report("the list of flushes can't be read, so the saved cache is ignored", error)
            flushes = [Invalidation("all")]
        invalidations = Invalidations()
        invalidations.apply(reduce(InvalidationList.adding, flushes, InvalidationList()))
        return invalidations

    def load(self, resolver: Resolver, partition: bytes, flushes: Invalidations) -> None:
        """Load the cache files of a previous worker, in slices over the next reactor iterations.

        Files written with other settings or another *partition* are ignored: their entries may come
        from servers that are no longer used, or are used only for another view.
        """
        digest = _digest_of(resolver.settings, partition)
        generation = resolver.invalidations.applied.generation
        for path in (self._folder / _CACHE_FILE, *self._folder.glob(f"{_CACHE_FILE}-*")):
            # The file may be missing or unreadable.
            with contextlib.suppress(OSError), path.open("rb") as file:
                if file.read(len(digest)) == digest:
                    entries = parse_blocks(memoryview(file.read()))
                    self._load_batch(resolver, entries, flushes, generation)

    def _load_batch(
        self,
        resolver: Resolver,
        entries: Iterator[RRsetEntry],
        flushes: Invalidations,
        generation: int,
    ) -> None:
        resolver.invalidations.enter(generation)
        try:
            part = list(islice(entries, SLICE_ENTRIES))
            kept = (entry for entry in part if flushes.is_valid(0, Table.RRSET, entry.key))
            resolver.cache.load(kept, self._clock.seconds())
        except Exception as error:
            self._report("the saved cache can't be loaded", error)
            return
        finally:
            resolver.invalidations.enter(None)
        if part:
            self._clock.callLater(0, self._load_batch, resolver, entries, flushes, generation)

    def _write(self, path: Path, parts: Iterable[bytes]) -> int:
        """Write a file atomically; return its size in octets, or 0 on failure."""
        try:
            make_directory(self._folder)
            with atomic_write(path, sync="nothing") as file:
                return sum(map(file.write, parts))
        except OSError as error:
            self._report(f"{path.name} can't be written", error)
            return 0


def _digest_of(settings: ResolverSettings, partition: bytes) -> bytes:
    return blake2b(msgspec.json.encode(settings) + partition, digest_size=16).digest()
