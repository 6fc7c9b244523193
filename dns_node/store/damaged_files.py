"""The folder ``damaged`` of a data directory, which keeps the files that a repair has replaced."""

import os
import shutil
from pathlib import Path
from typing import Final

from dns_node.store.private_files import make_directory, sync_directory

DIRECTORY: Final = "damaged"


def set_aside(data_directory: Path, path: Path, name: str = "") -> Path:
    """Durably keep the file or folder *path* as ``damaged/NAME.NUMBER``, and return that path.

    The original stays in place, so that the caller can replace it atomically. It must not be
    written to any more, because the two may be hard links. Raises OSError.
    """
    target = _new_version(data_directory, name or path.name)
    if path.is_dir():
        shutil.copytree(path, target, copy_function=_link_or_copy)
        sync_directory(target)
    else:
        _link_or_copy(path, target)
    sync_directory(target.parent)
    return target


def move_aside(data_directory: Path, path: Path, name: str = "") -> Path:
    """Like `set_aside`, but the original does not stay."""
    target = path.rename(_new_version(data_directory, name or path.name))
    sync_directory(target.parent)
    sync_directory(path.parent)
    return target


def kept_versions(data_directory: Path, name: str) -> list[Path]:
    """Return what was set aside under *name*, oldest first."""
    found = (data_directory / DIRECTORY).glob(f"{name}.*")
    return sorted((e for e in found if e.stem == name and e.suffix[1:].isdecimal()), key=_number)


def _new_version(data_directory: Path, name: str) -> Path:
    earlier = kept_versions(data_directory, name)
    make_directory(data_directory / DIRECTORY)
    sync_directory(data_directory)
    return data_directory / DIRECTORY / f"{name}.{_number(earlier[-1]) + 1 if earlier else 1}"


def _number(path: Path) -> int:
    return int(path.suffix[1:])


def _link_or_copy(source: Path | str, target: Path | str) -> None:
    try:
        os.link(source, target)
    except OSError:  # The file system has no hard links.
        shutil.copy(source, target)
        with open(target, "rb") as file:
            os.fsync(file.fileno())
