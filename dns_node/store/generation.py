"""Store generations. Each version of the LMDB database is a directory ``store/N/``, and the file
``store/CURRENT`` names the one in use.

A snapshot is installed by switching CURRENT, durably, before any process opens the new store.
"""

import os
from collections.abc import Callable
from pathlib import Path

from dns_node.diagnostics.errors import StoreError
from dns_node.store.private_files import replace_file, sync_directory

GEO_COPY = "geo.mmdb"
"""File name of the node's copy of the geo database, in the data directory (`geo_copy`)."""


def store_directory(data_directory: Path) -> Path:
    """Return the directory that contains the generations."""
    return data_directory / "store"


def pointer_path(data_directory: Path) -> Path:
    """Return the file that names the current generation."""
    return store_directory(data_directory) / "CURRENT"


def current_generation(data_directory: Path) -> int | None:
    """Return the number of the current generation, None when there is no store yet.  Raises
    StoreError when CURRENT is malformed."""
    pointer = pointer_path(data_directory)
    try:
        text = pointer.read_text(encoding="ascii").strip()
    except FileNotFoundError:
        return None
    except (OSError, UnicodeDecodeError) as error:
        raise StoreError(f"cannot read {pointer}: {error}.") from error
    if not text.isdigit():
        what = f"{pointer} holds {text[:20]!r}, not the number of a generation."
        raise StoreError(f"{what} The node corrects that when it starts.")
    return int(text)


def generation_path(data_directory: Path, generation: int) -> Path:
    """Return the directory of the LMDB environment of *generation*."""
    return store_directory(data_directory) / str(generation)


def point_at(data_directory: Path, generation: int) -> None:
    """Make *generation* the current one, durably; raises StoreError when the disk fails."""
    pointer = pointer_path(data_directory)
    try:
        replace_file(pointer, f"{generation}\n".encode())
    except OSError as error:
        raise StoreError(f"cannot write {pointer}: {error.strerror}.") from error


def adopt(data_directory: Path, copy: Path, on_flush: Callable[[], None] = lambda: None) -> int:
    """Move the environment *copy* (a directory with ``data.mdb`` on the same file system) into
    place as a new current generation; return its number.  After a StoreError, the old generation is
    still current. *on_flush()* is called between the steps that wait for the disk."""
    directory = store_directory(data_directory)
    try:
        generation = 1 + max(numbers(data_directory), default=0)
        target = generation_path(data_directory, generation)
        with open(copy / "data.mdb", "rb") as file:
            os.fsync(file.fileno())
        on_flush()
        sync_directory(copy)
        os.rename(copy, target)
        sync_directory(directory)
        on_flush()
    except OSError as error:
        raise StoreError(f"cannot install the store {copy}: {error.strerror}.") from error
    point_at(data_directory, generation)
    return generation


def sync_current(data_directory: Path, generation: int) -> None:
    """Flush the directory entries of *generation* and of CURRENT to disk; raises StoreError. The
    entry of ``store/`` in *data_directory* is flushed when the journal opens."""
    path = generation_path(data_directory, generation)
    try:
        sync_directory(path)
        sync_directory(path.parent)
    except OSError as error:
        raise StoreError(f"cannot sync {path}: {error.strerror}.") from error


def numbers(data_directory: Path) -> list[int]:
    """Return the numbers of all generations on disk."""
    directory = store_directory(data_directory)
    return sorted(int(entry.name) for entry in directory.iterdir() if entry.name.isdigit())
