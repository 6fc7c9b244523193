"""Matches the paths in an uploaded configuration to the uploaded files.

A browser sends only the end of each path, so paths are compared from their ends. A file is written
below an empty directory, at the old server's path, when the importer first asks for it. No path
leads out of that directory.
"""

import os
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from itertools import takewhile
from operator import eq
from pathlib import Path

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import warning_line
from dns_node.integrations.importing.source import Folder

Parts = tuple[str, ...]
"""A path, split at its slashes."""

_HINT = "Upload all files in their folders."


class UploadedFiles:
    """The *contents* of uploaded files by path, and a record of how they were matched."""

    def __init__(self, contents: Mapping[str, bytes]):
        self._contents = {_split(path): content for path, content in contents.items()}
        self._by_name: dict[str, list[Parts]] = {}
        for file in self._contents:
            self._by_name.setdefault(file[-1], []).append(file)
        self._has_one_folder = len({file[0] for file in self._contents}) == 1
        self._used_as: dict[Parts, Parts] = {}
        self._unmatched_patterns: set[str] = set()
        self.ambiguities: list[Problem] = []

    def find(self, path: Parts) -> bytes | None:
        """Return the content of the old server's file *path*, or None if it was not uploaded.
        Raises InputError if the match is ambiguous."""
        files = self._best(self._by_name.get(path[-1], ()), path, eq)
        if not files:
            return None
        names = ", ".join(map("/".join, files))
        if len(files) > 1:
            what = f"several uploaded files fit: {names}."
        elif (other := self._used_as.setdefault(files[0], path)) != path:
            what = f"the uploaded file {names} could be this file or {_join(other)}."
        else:
            return self._contents[files[0]]
        problem = Problem(_join(path), what, _HINT)
        self.ambiguities.append(problem)
        raise InputError([problem])

    def glob(self, pattern: Parts) -> list[str]:
        """Return the old server's paths of the uploaded files that *pattern* matches."""
        takes_any_name = os.path.basename(_join(pattern)).startswith("*")
        paths = []
        for file in self._best(self._contents, pattern, _matches):
            common = _common_end(file, pattern, _matches)
            path = pattern[:-common] + file[-common:]
            # A pattern such as conf.d/* must not match the files beside conf.d.
            is_in_other_folder = takes_any_name and common == 1 and len(file) > 1
            if not is_in_other_folder and self._used_as.get(file, path) == path:
                paths.append(_join(path))
        if "*" in _join(pattern) and not paths:
            self._unmatched_patterns.add(_join(pattern))
        return sorted(paths)

    def lines(self) -> Iterator[str]:
        """Yield the report's lines about patterns without files, and about unused files."""
        for pattern in sorted(self._unmatched_patterns):
            yield warning_line(f"no uploaded file matches {pattern}")
        if unused := sorted(self._contents.keys() - self._used_as.keys()):
            yield f"Uploaded, but not used: {', '.join(map('/'.join, unused))}"

    def _best(
        self, files: Iterable[Parts], path: Parts, is_same: Callable[[str, str], bool]
    ) -> list[Parts]:
        """Return the *files* that share the longest end with *path*. All directories that both name
        must agree, except for a folder that holds the whole upload: a copy may have any name."""
        by_length: dict[int, list[Parts]] = {}
        for file in files:
            needed = len(file) - 1 if self._has_one_folder else len(file)
            common = _common_end(file, path, is_same)
            if common and common >= min(needed, len(path)):
                by_length.setdefault(common, []).append(file)
        best = by_length[max(by_length)] if by_length else []
        return [path] if path in best else best


@dataclass(frozen=True, slots=True)
class UploadedFolder(Folder):
    """A `Folder` that has only the uploaded *files*. *root* is an empty directory."""

    files: UploadedFiles = field(kw_only=True)

    def glob(self, pattern: str) -> list[str]:
        """Return the old server's paths of the files that *pattern* matches, sorted."""
        return self.files.glob(_split(pattern))

    def place(self, path: str) -> str:
        """Return the place of *path* below the root; a file is there only if it was uploaded.
        Raises InputError if the path is invalid or ambiguous."""
        parts = _split(path)
        place = Path(self.root, *parts)
        content = self.files.find(parts) if parts else None
        if content is not None and not os.path.exists(place):
            try:
                place.parent.mkdir(parents=True, exist_ok=True)
                place.write_bytes(content)
            except OSError as error:
                what = f"the uploaded file can't be stored: {error.strerror}."
                raise InputError([Problem(path, what)]) from None
        return str(place)

    def place_included(self, path: str) -> str:
        """Return the place of an included file, like `place`."""
        return self.place(path.removeprefix(self.root))

    def configuration_dir(self, path: str) -> str:
        """Return the root, because an upload does not say where the configuration was."""
        return "/"


def _split(path: str) -> Parts:
    """Split *path* as in a chroot, where the parent of the root is the root."""
    if "\0" in path:
        raise InputError([Problem(repr(path), "a path can't contain a null character.")])
    return tuple(filter(None, os.path.normpath(f"/{path}").split("/")))


def _join(path: Parts) -> str:
    return "/" + "/".join(path)


def _matches(name: str, pattern: str) -> bool:
    """Like the shell, match a hidden file only if *pattern* begins with a dot."""
    return fnmatchcase(name, pattern) and (pattern.startswith(".") or not name.startswith("."))


def _common_end(file: Parts, path: Parts, is_same: Callable[[str, str], bool]) -> int:
    return sum(takewhile(bool, map(is_same, reversed(file), reversed(path), strict=False)))
