"""Decides which stores and journals are kept. No other module deletes one that has been in use.

A store is deleted only if the store in use has been audited, and has all its entries. Any other
store or journal that is replaced is set aside (`damaged_files`).
"""

import logging
import shutil
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from dns_node.diagnostics.errors import StoreError
from dns_node.store import damaged_files, generation, layout
from dns_node.store.cut_file import FILE_NAME
from dns_node.store.lmdb_pages import Pages
from dns_node.store.reader import LmdbReader
from dns_node.store.sound_rows import MALFORMED

REPLACED: Final = "replaced-store"
"""The name under which a damaged store is kept when a peer's copy replaces it."""
UNUSED: Final = "unused-store"
"""The name of a store that may have changes which the one in use lacks. It is never pruned."""
VERSIONS_MAX: Final = 3
"""Number of versions that `prune` keeps, so that a dying disk does not fill up as well."""

_log = logging.getLogger("dns_node.storage")


class _Position(NamedTuple):
    """The last entry that a store has applied. It is (0, 0) for a new store, and lower for one
    that can't be read."""

    applied: tuple[int, int] = (-1, -1)
    """The term and the index."""
    cluster: bytes = b""


def _read_position(store: Path) -> _Position:
    """Read the generation *store* without LMDB, which may crash on a damaged file."""
    found = [_Position()]
    with suppress(OSError), open(store / FILE_NAME, "rb") as file:
        pages = Pages(file)
        for tables in pages.committed_versions():
            with suppress(*MALFORMED):
                meta = dict(pages.rows(tables[b"meta"]))
                _, _, index, term, *_ = layout.parse_state(meta[b"state"])
                found.append(_Position((term, index), meta.get(b"cluster", b"")))
    return max(found)


def repair_pointer(data_directory: Path) -> None:
    """Point CURRENT at the most advanced generation, if it is missing, damaged or out of date. The
    caller holds the directory's lock, and has no store open. Raises StoreError."""
    try:
        numbers = generation.numbers(data_directory)
    except OSError:
        return  # There is no store yet, or opening it will report the error.
    current = _named_generation(data_directory)
    if current in numbers:
        numbers = numbers[numbers.index(current) :]  # The earlier ones have been replaced.
    if numbers in ([], [current]):
        return
    paths = {number: generation.generation_path(data_directory, number) for number in numbers}
    applied, best = max((_read_position(path).applied, number) for number, path in paths.items())
    is_being_created = applied < (0, 0) and best == 1
    if not is_being_created:
        _correct_pointer(data_directory, best)


def _named_generation(data_directory: Path) -> int | None:
    with suppress(StoreError):
        return generation.current_generation(data_directory)
    return None


def _correct_pointer(data_directory: Path, number: int) -> None:
    if _named_generation(data_directory) != number:
        pointer = generation.pointer_path(data_directory)
        with suppress(OSError):  # It may be missing.
            damaged_files.set_aside(data_directory, pointer)
        generation.point_at(data_directory, number)
        _log.warning("%s was missing or wrong, and has been written again", pointer)


def keep_damaged(data_directory: Path) -> None:
    """Keep the file of the current generation, which is damaged and is about to be replaced by a
    verified copy. Raises StoreError."""
    store = generation.generation_path(data_directory, _named_generation(data_directory) or 0)
    try:
        if (store / FILE_NAME).exists():
            kept = damaged_files.set_aside(data_directory, store / FILE_NAME, REPLACED)
            _log.warning("the damaged store is kept as %s; delete it when all is well", kept)
    except OSError as error:
        raise StoreError(f"cannot set the damaged store aside: {error.strerror}.") from error


def retire_others(data_directory: Path, audited: LmdbReader) -> None:
    """Make the *audited* generation, which is in use, the only one. Delete the others that it
    supersedes, and set the rest aside. Raises StoreError."""
    with audited:
        meta = audited.meta()
    own = _Position((meta.applied_term, meta.applied_index), meta.cluster_uuid.encode())
    _correct_pointer(data_directory, int(audited.path.name))
    try:
        for number in generation.numbers(data_directory):
            if (path := generation.generation_path(data_directory, number)) == audited.path:
                continue
            is_set_aside = not (file := path / FILE_NAME).exists() or file.stat().st_nlink > 1
            if is_set_aside or _supersedes(own, _read_position(path)):
                shutil.rmtree(path, ignore_errors=True)
            else:
                kept = damaged_files.move_aside(data_directory, path, UNUSED)
                _log.warning("the store %s is not in use, and was moved to %s", path, kept)
        prune(data_directory, REPLACED)
    except OSError as error:
        raise StoreError(f"cannot set an old store aside: {error.strerror}.") from error


def _supersedes(new: _Position, old: _Position) -> bool:
    return old.cluster in (b"", new.cluster) and (0, 0) <= old.applied <= new.applied


def prune(data_directory: Path, name: str) -> None:
    """Delete all but the newest versions of *name*, under which repairs keep what they have
    replaced with a verified copy. Raises OSError."""
    for path in damaged_files.kept_versions(data_directory, name)[:-VERSIONS_MAX]:
        if path.is_dir():
            shutil.rmtree(path)
        else:
            path.unlink()
