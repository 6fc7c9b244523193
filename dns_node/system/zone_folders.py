"""The layout of a folder of zone files, and how to list and write one.

Zone files may be in any subfolder. Those below ``views/NAME/`` hold the records of a view.
"""

import os
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from dns_node.system.file_patterns import is_copy

VIEWS: Final = "views"
SUFFIX: Final = ".zone"
TABLE_SUFFIXES: Final = (".csv", ".tsv")


class FolderListing(NamedTuple):
    """The sorted relative paths of a folder's *zone_files*, and of its *others*."""

    zone_files: list[str]
    others: list[str]


def is_zone_file(path: str) -> bool:
    """Return whether a file at *path* in a folder is read as a zone file."""
    name = os.path.basename(path).lower()
    is_named = name.endswith((SUFFIX, ".db", *TABLE_SUFFIXES)) or name.startswith("db.")
    return is_named and not is_copy(name)


def view_of(path: str) -> str:
    """Return the view whose records the file at the relative *path* holds; '' for a base zone."""
    parts = path.split("/")
    return parts[1] if len(parts) > 2 and parts[0] == VIEWS else ""


def is_inside(path: str, folder: str) -> bool:
    """Return whether *path* is in or below *folder*, after following all links."""
    return Path(os.path.realpath(path)).is_relative_to(os.path.realpath(folder))


def list_folder(folder: str) -> FolderListing:
    """Return the files in and below *folder*, without hidden ones and backup copies. Links to
    folders are not followed. Raises OSError if any part can't be listed."""
    found, waiting = FolderListing([], []), [""]
    while waiting:
        below = waiting.pop()
        with os.scandir(os.path.join(folder, below)) as entries:
            for entry in (each for each in entries if not is_copy(each.name)):
                path = os.path.join(below, entry.name)
                if entry.is_dir(follow_symlinks=False):
                    waiting.append(path)
                else:
                    (found.zone_files if is_zone_file(path) else found.others).append(path)
    return FolderListing(sorted(found.zone_files), sorted(found.others))


def write_zone_file(folder: str, path: str, text: str) -> None:
    """Replace the zone file at the relative *path* in *folder* with *text*, unless it has that text
    already. Raises OSError, also if *path* is not the place of a zone file in *folder*."""
    target = Path(folder, path)
    is_hidden = any(part.startswith(".") for part in path.split("/"))
    if is_hidden or not path.endswith(SUFFIX) or not is_inside(str(target), folder):
        raise OSError("this is not a zone file inside the folder")
    octets = text.encode()
    with suppress(OSError):
        if target.is_file() and target.read_bytes() == octets:
            return
    target.parent.mkdir(parents=True, exist_ok=True)
    temporary = target.with_name(f".export-{os.getpid()}")
    try:
        with temporary.open("xb") as file:
            file.write(octets)
        temporary.replace(target)
    finally:
        temporary.unlink(missing_ok=True)
