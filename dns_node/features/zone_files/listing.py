"""Matches paths against the zone file names and glob patterns in the configuration."""

import re
from collections.abc import Iterable, Sequence
from fnmatch import fnmatchcase, translate
from os.path import abspath

from dns_node.config.nodes import ZoneFile
from dns_node.system.file_patterns import is_copy, is_pattern


class Listing:
    """The paths and patterns in `zone_files`. Matching does not depend on whether a file exists."""

    def __init__(self, files: Iterable[ZoneFile]):
        self._origins: dict[str, list[str | None]] = {}
        for file in files:
            self._origins.setdefault(abspath(file.file), []).append(file.origin)
        self._positions = {name: at for at, name in enumerate(self._origins)}
        patterns = list(filter(is_pattern, self._origins))
        self._paths = frozenset(self._origins).difference(patterns)
        self._patterns = [name.split("/") for name in patterns]
        self._has_pattern_with_origin = any(any(self._origins[name]) for name in patterns)
        self._of_folders: dict[str, re.Pattern[str]] = {}

    def covers(self, path: str) -> bool:
        """Return whether the absolute *path* is listed or matches a listed pattern."""
        if path in self._paths:
            return True
        folder, _, name = path.rpartition("/")
        names = self._of_folders.get(folder)
        if names is None:
            names = self._of_folders[folder] = self._names_in(folder.split("/"))
        return names.match(name) is not None and not is_copy(path)

    def origins(self, path: str) -> tuple[str | None, ...]:
        """Return the origins that are given for the absolute *path*, or () if there are none. None
        among them stands for the zone that the file itself suggests.

        A pattern counts only for the files that no earlier entry covers.
        """
        names = [path] if path in self._paths else []
        if not names and not self._has_pattern_with_origin:
            return ()  # The common case.
        matching = (each for each in self._patterns if _matches(path.split("/"), each))
        pattern = "" if is_copy(path) else "/".join(next(matching, ()))
        if pattern and (not names or self._positions[pattern] < self._positions[path]):
            names.insert(0, pattern)
        found = tuple(dict.fromkeys(origin for name in names for origin in self._origins[name]))
        return found if any(found) else ()

    def _names_in(self, folder: Sequence[str]) -> re.Pattern[str]:
        """Return a regular expression for the file names that the patterns match in *folder*."""
        found = [
            "*" if pattern[-1] == "**" else pattern[-1]
            for pattern in self._patterns
            if _matches(folder, pattern if pattern[-1] == "**" else pattern[:-1])
        ]
        return re.compile("|".join(map(translate, found)) or "(?!)")


def _matches(parts: Sequence[str], pattern: Sequence[str]) -> bool:
    if not pattern:
        return not parts
    if pattern[0] == "**":
        return any(_matches(parts[at:], pattern[1:]) for at in range(len(parts) + 1))
    return bool(parts) and fnmatchcase(parts[0], pattern[0]) and _matches(parts[1:], pattern[1:])
