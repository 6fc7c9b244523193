"""Splits ``unbound.conf`` and the files that it includes into options, as Unbound's lexer does.

Line breaks count as spaces. A keyword ends at its colon, and the word after it is a value even if
it contains a colon. A comment begins only at the start of a word.
"""

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Final, NamedTuple

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.integrations.importing.model.configuration import FILES_MAX, ReadFiles
from dns_node.integrations.importing.resolvers.hosts import number_lines
from dns_node.integrations.importing.resolvers.unbound_options import CLAUSES

KEYWORD: Final = re.compile(r"([a-z][a-z0-9-]*):")
_WORD: Final = re.compile(r""""((?:\\.|[^"\\])*+)"|'((?:\\.|[^'\\])*+)'|((?:\\.|[^\s"'])++)""")
_BRACES: Final = re.compile(r"\{([^{}]*)\}")
_INCLUDES: Final = ("include", "include-toplevel")
_DEPTH_MAX: Final = 20


class Option(NamedTuple):
    """An option, or the start of a clause, with the *words* of its value."""

    where: str
    name: str
    words: list[str]


class UnboundLexer:
    """Reads the configuration whose main file is at *path*. Afterwards, *unmatched* has the
    includes that match no file, and that point outside the directory of the main file."""

    def __init__(self, path: str, read_files: ReadFiles):
        self._home, self._read_files = os.path.dirname(path), read_files
        self._directory = self._home
        self._files = 0
        self.options: list[Option] = []
        self.unmatched: list[Option] = []

    def read(self, path: str, text: str, depth: int = 0) -> None:
        """Add the options of the file *path*, which has *text*. Raises InputError."""
        include: Option | None = None
        for where, line in number_lines(path, text):
            while (line := line.lstrip()) and not line.startswith("#"):
                last = include or next(reversed(self.options), None)
                needs_value = last is not None and not last.words and last.name not in CLAUSES
                word, keyword = _WORD.match(line), KEYWORD.match(line)
                if word is None:
                    raise InputError([Problem(where, "a quotation mark is not closed.")])
                if keyword and (not needs_value or keyword[0] == word[0]):
                    line, option = line[keyword.end() :], Option(where, keyword[1], [])
                    if option.name in _INCLUDES:
                        include = option
                    else:
                        self.options.append(option)
                    continue
                if last is None or last.name in CLAUSES:
                    raise InputError([Problem(where, "expected an option, such as server:.")])
                line = line[word.end() :]
                last.words.append("".join(word.groups("")))
                if include:
                    self._include(include, depth)
                    include = None
                elif last.name == "directory":
                    self._directory = os.path.join(self._directory, last.words[0])

    def _include(self, option: Option, depth: int) -> None:
        is_matched = False
        for pattern in _expand_braces(option.words[0]):
            self._count_file(option, depth)
            for name, text in self._find(pattern, is_optional=pattern != option.words[0]):
                self._count_file(option, depth)
                self.read(name, text, depth + 1)
                is_matched = True
        place = os.path.join(self._home, option.words[0])
        if not is_matched and not place.startswith(os.path.join(self._home, "")):
            self.unmatched.append(option)

    def _find(self, pattern: str, *, is_optional: bool) -> list[tuple[str, str]]:
        """Return the files that *pattern* matches. Unbound looks in its working directory; in a
        copy of the configuration, the files are beside the main file."""
        if is_optional:  # As a glob, a missing file is not an error.
            pattern = re.sub(r"[\w.-]$", r"[\g<0>]", pattern)
        working, beside = (os.path.join(each, pattern) for each in (self._directory, self._home))
        with suppress(InputError):
            if working != beside and (files := self._read_files(working)):
                return list(files)
        return list(self._read_files(beside))

    def _count_file(self, option: Option, depth: int) -> None:
        self._files += 1
        if self._files > FILES_MAX or depth > _DEPTH_MAX:
            raise InputError([Problem(option.where, "too many files are included.")])


def _expand_braces(pattern: str) -> Iterator[str]:
    """Yield a pattern for each alternative in ``{a,b}``."""
    if (braces := _BRACES.search(pattern)) is None:
        yield pattern
        return
    for each in braces[1].split(","):
        yield from _expand_braces(pattern[: braces.start()] + each + pattern[braces.end() :])
