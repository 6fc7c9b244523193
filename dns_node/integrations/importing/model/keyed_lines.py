"""Parser for the syntax that NSD and Knot DNS share: sections with lines ``key: values``.

NSD begins each zone with a line ``zone:``, Knot with a list item ``- domain: NAME`` below it; both
become one `Block`.
"""

import os
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Final

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.integrations.importing.model.configuration import FILES_MAX, ReadFiles
from dns_node.integrations.importing.model.statements import StatementTable, check_statement

DEPTH_MAX: Final = 16

# The lookahead excludes IPv6 addresses, which may continue the values of the previous line.
_KEY: Final = re.compile(
    r"(?P<indent>\s*)(?P<item>-\s+)?(?![0-9A-Fa-f]{1,4}:\S)(?P<key>[A-Za-z][\w-]*)\s*:"
)
_LATER_KEY: Final = re.compile(r"[a-z][\w-]*:")
_VALUE: Final = re.compile(r"""\s+|,|"((?:[^"\\]|\\.)*)"|'([^']*)'|([^\s,"'\[\]]+)|[\[\]]|(.)""")
_COMMENT: Final = re.compile(r"""((?:[^#"']|"(?:[^"\\]|\\.)*"|'[^']*')*)#.*""")


@dataclass(slots=True)
class Block:
    """One section, or one list item of a section. *lines* maps each key to the values of each line
    with that key, and *places* to the location of the last such line."""

    section: str
    where: str
    lines: dict[str, list[tuple[str, ...]]] = field(default_factory=dict)
    places: dict[str, str] = field(default_factory=dict)

    def place(self, key: str) -> str:
        """Return the location of *key*, or that of the block if it is unknown."""
        return self.places.get(key, self.where)

    def extend(self, other: Block, keys: Iterable[str]) -> None:
        """Append the lines that *other* has for *keys*."""
        for key in keys:
            self.lines[key] = self.lines.get(key, []) + other.lines[key]
            self.places[key] = other.place(key)

    def value(self, key: str, default: str = "") -> str:
        """Return the last value of *key*."""
        values = self.values(key)
        return values[-1] if values else default

    def values(self, key: str) -> tuple[str, ...]:
        """Return all values of *key*."""
        return tuple(value for line in self.lines.get(key, ()) for value in line)


def read_blocks(path: str, read: ReadFiles, sections: frozenset[str]) -> list[Block]:
    """Return the blocks of the file at *path* and of the files that it includes, in order.
    *sections* are the keys that begin a block. Raises InputError if a file can't be read or
    parsed."""
    reader = _BlockReader(read, sections)
    reader.read_file(path, DEPTH_MAX)
    if not reader.blocks:
        raise InputError([Problem(path, "the configuration is empty.")])
    return reader.blocks


def merge_section(blocks: Iterable[Block], section: str) -> Block:
    """Return one block with the lines of all *blocks* of *section*, which may be repeated."""
    merged = Block(section, section)
    for block in blocks:
        if block.section == section:
            merged.extend(block, block.lines)
    return merged


def check_blocks(
    blocks: Iterable[Block], tables: Mapping[str, StatementTable], sections: StatementTable
) -> Iterator[Problem]:
    """Yield the reports for the statements in *blocks*. *tables* classifies the statements of each
    section; *sections* classifies the remaining sections as a whole."""
    for block in blocks:
        if block.section in tables:
            table = tables[block.section]
            for key in block.lines:
                if problem := check_statement(table, block.place(key), key, block.value(key)):
                    yield problem
        elif block.lines and (problem := check_statement(sections, block.where, block.section, "")):
            yield problem


class _BlockReader:
    def __init__(self, read: ReadFiles, sections: frozenset[str]):
        self._read, self._sections = read, sections
        self._files_left = FILES_MAX
        self.blocks: list[Block] = []

    def read_file(self, pattern: str, depth_left: int) -> None:
        """Add the blocks of the files that *pattern* matches."""
        for path, text in self._read(pattern):
            self._files_left -= 1
            if not depth_left or self._files_left < 0:
                raise InputError([Problem(path, "too many includes; check for a loop.")])
            last = ""
            for number, line in enumerate(text.split("\n"), 1):
                for part in _statements(_without_comment(line)):
                    last = self._read_line(part, last, f"{path}:{number}", depth_left)

    def _read_line(self, line: str, last: str, where: str, depth_left: int) -> str:
        """Parse one line and return its key. *last* is the key of the previous line, whose values
        this line may continue."""
        match = _KEY.match(line)
        if match is None:
            if not last or not self.blocks:
                what = f'"{line.strip()[:40]}" is not of the form "key: value".'
                raise InputError([Problem(where, what)])
            more = line.strip().removeprefix("- ")
            self.blocks[-1].lines[last][-1] += tuple(_values(more, where))
            return last
        key, rest = match["key"].lower(), line[match.end() :]
        if key == "include":
            folder = os.path.dirname(where.rpartition(":")[0])
            for name in _values(rest, where):
                self.read_file(os.path.join(folder, name), depth_left - 1)
            return ""
        if key == "clear":
            hint = "Import the file that knotc conf-export writes."
            raise InputError([Problem(where, "clear is not supported.", hint)])
        is_known, is_bare = key in self._sections, not rest.strip()
        # Inside a Knot list item, ``key: NAME`` does not start a section.
        is_section = is_known and is_bare if match["indent"] else is_known or is_bare
        if is_section and not match["item"]:
            self.blocks.append(Block(key, where))
            return "" if is_bare else self._read_line(rest, "", where, depth_left)
        if not self.blocks:
            raise InputError([Problem(where, f"{key} is outside any section.")])
        if match["item"]:
            section = self.blocks[-1].section
            self.blocks.append(Block(section, where))
        self.blocks[-1].lines.setdefault(key, []).append(tuple(_values(rest, where)))
        self.blocks[-1].places[key] = where
        return key


def _statements(line: str) -> Iterator[str]:
    """Yield the statements of *line*. NSD allows several, as in ``zone: name: example.com``."""
    start = 0
    first = _KEY.match(line)
    for word in _VALUE.finditer(line, first.end() if first else 0):
        if word[3] and _LATER_KEY.fullmatch(word[3]):
            yield line[start : word.start()]
            start = word.start()
    if line.strip():
        yield line[start:]


def _without_comment(line: str) -> str:
    match = _COMMENT.fullmatch(line)
    return match[1] if match else line


def _values(text: str, where: str) -> Iterator[str]:
    for match in _VALUE.finditer(text):
        if match[4]:
            raise InputError([Problem(where, "a string is not closed.")])
        found = next((part for part in match.groups() if part is not None), None)
        if found is not None:
            yield found
