"""The files in which the RRset cache outlives a restart.

They are in the data directory and belong to this node alone. Worker 0 saves the cache of all
workers. Each worker loads the files with its number, which older releases wrote for all of them.
"""

import contextlib
from collections.abc import Callable, Iterable, Iterator
from hashlib import blake2b
from itertools import chain, islice
from pathlib import Path
from typing import Any, Final

import msgspec

from dns_node.resolver.cache.cache_file import compose_blocks, parse_blocks
from dns_node.resolver.cache.rrset_cache import RRsetCache
from dns_node.resolver.cache.rrset_entry import RRsetEntry
from dns_node.resolver.settings import ResolverSettings, digest_form
from dns_node.store.private_files import make_directory, new_file

FOLDER: Final = "resolver"

SLICE_ENTRIES: Final = 500
"""Number of entries loaded per reactor iteration, so that queries are served in between."""

Report = Callable[[str, BaseException], None]


class ResolverFiles:
    """Saves and loads one worker's cache files. *clock* is the reactor."""

    def __init__(self, data_directory: Path, worker: int, clock: Any, report: Report):
        self._folder = data_directory / FOLDER
        self._cache_name = f"cache-{worker}"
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
        name = f"{self._cache_name}-{number}" if number else self._cache_name
        return self._write(self._folder / name, chain((_digest_of(settings, partition),), blocks))

    def remove_cache_files(self) -> None:
        """Remove the cache files of all workers and views, so that no outdated one is loaded."""
        for path in list(self._folder.glob("cache-*")):
            with contextlib.suppress(OSError):  # `dump` reports a folder that can't be written.
                path.unlink()

    def load(self, cache: RRsetCache, settings: ResolverSettings, partition: bytes = b"") -> None:
        """Load the cache files of a previous worker, in slices over the next reactor iterations.

        Files written with other settings or another *partition* are ignored: their entries may come
        from servers that are no longer used, or are used only for another view.
        """
        digest = _digest_of(settings, partition)
        for path in (self._folder / self._cache_name, *self._view_files()):
            # The file may be missing or unreadable.
            with contextlib.suppress(OSError), path.open("rb") as file:
                if file.read(len(digest)) == digest:
                    self._load_batch(cache, parse_blocks(memoryview(file.read())))

    def _view_files(self) -> list[Path]:
        return list(self._folder.glob(f"{self._cache_name}-*"))

    def _load_batch(self, cache: RRsetCache, entries: Iterator[RRsetEntry]) -> None:
        try:
            part = list(islice(entries, SLICE_ENTRIES))
            cache.load(part, self._clock.seconds())
        except Exception as error:
            self._report("the saved cache can't be loaded", error)
            return
        if part:
            self._clock.callLater(0, self._load_batch, cache, entries)

    def _write(self, path: Path, parts: Iterable[bytes]) -> int:
        """Write a file atomically; return its size in octets, or 0 on failure."""
        fresh = path.with_name(f"{path.name}.new")
        octets = 0
        try:
            make_directory(self._folder)
            with new_file(fresh) as file:
                for part in parts:
                    octets += file.write(part)
            fresh.replace(path)
        except OSError as error:
            with contextlib.suppress(OSError):
                fresh.unlink()
            self._report(f"{path.name} can't be written", error)
            return 0
        return octets


def _digest_of(settings: ResolverSettings, partition: bytes) -> bytes:
    return blake2b(msgspec.json.encode(digest_form(settings)) + partition, digest_size=16).digest()
