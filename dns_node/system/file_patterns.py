"""Expands patterns for zone files. Unlike `glob`, it reports what it leaves out."""

import os
import re
import stat
from collections.abc import Callable, Iterable, Iterator, Sequence
from fnmatch import fnmatchcase, translate
from typing import Final, Literal, NamedTuple

_COPIES: Final = ("~", ".bak", ".orig")
_RECOVERY_FOLDER: Final = "lost+found"
"""Exists at the top of many volumes, where only root may read it."""


def is_pattern(name: str) -> bool:
    """Return whether *name* contains glob characters."""
    return any(sign in name for sign in "*?[")


def is_copy(path: str) -> bool:
    """Return whether patterns skip the file at *path*: a hidden file, or a backup copy left by an
    editor or a package manager."""
    name = path[path.rfind("/") + 1 :]
    return name.startswith(".") or name.endswith(_COPIES) or ".dpkg-" in name


class Omission(NamedTuple):
    """Why a search left out a path: patterns skip its name, it is a dangling link in the place of a
    folder, or it is unreadable for the given *reason*."""

    kind: Literal["skipped", "dangling", "unreadable"]
    reason: str = ""


class FileSearch:
    """A search for files. It collects the *omitted* paths, and the folders that it has *searched*
    or found not to exist. *describe* turns an error into a reason."""

    def __init__(self, describe: Callable[[OSError], str]) -> None:
        self.omitted: dict[str, Omission] = {}
        self.searched: set[str] = set()
        self._describe = describe

    def expand[T](
        self, pattern: str, scan: Callable[[str, str], Iterable[tuple[str, T]]]
    ) -> Iterator[tuple[str, T]]:
        """Yield each path that matches the absolute *pattern*, with its details.

        *scan(folder, pattern)* yields the names and details of at least the matching entries of a
        folder, or raises OSError.
        """
        *parts, last = pattern.split("/")[1:]
        if is_recursive := last == "**":
            parts, last = [*parts, "**"], "*"
        is_named = re.compile(translate(last)).match
        for folder in self._folders("/", parts):
            prefix = os.path.join(folder, "")
            self.searched.add(folder)
            try:
                for name, details in scan(folder, last):
                    if not is_named(name) or (is_recursive and os.path.isdir(prefix + name)):
                        continue
                    if is_copy(name):
                        self.omitted[prefix + name] = Omission("skipped")
                    else:
                        yield prefix + name, details
            except OSError as error:
                self._note_error(folder, error)

    def _folders(self, folder: str, parts: Sequence[str]) -> Iterator[str]:
        """Yield the paths below *folder* that match *parts*, the components of a pattern."""
        if not parts:
            yield folder
            return
        below: Iterable[str]
        if parts[0] == "**":
            below = self._tree(folder, ())
        elif is_pattern(parts[0]):
            below = self._subfolders(folder, parts[0])
        else:
            below = [os.path.join(folder, parts[0])]
        for each in below:
            yield from self._folders(each, parts[1:])

    def _tree(self, folder: str, ancestors: tuple[str, ...]) -> Iterator[str]:
        """Yield *folder* and all folders below it, without following links in a circle."""
        real = os.path.realpath(folder)
        if real not in ancestors:
            yield folder
            for each in self._subfolders(folder, "*"):
                yield from self._tree(each, (*ancestors, real))

    def _subfolders(self, folder: str, pattern: str) -> Iterator[str]:
        self.searched.add(folder)
        try:
            with os.scandir(folder) as entries:
                found = [
                    entry
                    for entry in entries
                    if not entry.is_file(follow_symlinks=False) and fnmatchcase(entry.name, pattern)
                ]
        except OSError as error:
            self._note_error(folder, error)
            return
        for entry in found:
            is_hidden = entry.name.startswith(".") and not pattern.startswith(".")
            if is_hidden or entry.name == _RECOVERY_FOLDER:
                self.omitted[entry.path] = Omission("skipped")
            elif self._is_folder(entry.path):
                yield entry.path

    def _is_folder(self, path: str) -> bool:
        self.searched.add(path)
        try:
            return stat.S_ISDIR(os.stat(path).st_mode)
        except OSError as error:
            self._note_error(path, error)
            return False

    def _note_error(self, path: str, error: OSError) -> None:
        if not isinstance(error, FileNotFoundError | NotADirectoryError):
            self.omitted[path] = Omission("unreadable", self._describe(error))
        elif os.path.islink(path) and not os.path.exists(path):
            self.omitted[path] = Omission("dangling")
        if path in self.omitted:
            self.searched.discard(path)
