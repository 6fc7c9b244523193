"""Parser for ``named.conf``: statements that end with a semicolon and may contain blocks."""

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.integrations.importing.model.configuration import FILES_MAX, ReadFiles

DEPTH_MAX: Final = 64
"""Maximum nesting depth of blocks and of includes."""

YES: Final = ("yes", "true", "1")
NO: Final = ("no", "false", "0")

_TOKEN: Final = re.compile(
    r"""
      (?P<blank>   [^\S\n]+ | \n | /\*.*?\*/ | //[^\n]* | \#[^\n]* )
    | (?P<mark>    [{};] )
    | "(?P<string> (?:[^"\\]|\\.)* )"
    | (?P<word>    (?: [^\s{};"/\#] | /(?![/*]) )+ )
    """,
    re.VERBOSE | re.DOTALL,
)


@dataclass(frozen=True, slots=True)
class Statement:
    """One statement: its unquoted *words*, its nested *blocks*, and its location (*where*)."""

    words: tuple[str, ...]
    blocks: tuple[tuple[Statement, ...], ...]
    where: str

    @property
    def name(self) -> str:
        """The statement's first word, in lower case."""
        return self.words[0].lower() if self.words else ""

    @property
    def value(self) -> str:
        """The statement's second word, or '' if there is none."""
        return self.words[1] if len(self.words) > 1 else ""

    @property
    def is_off(self) -> bool:
        """Whether the statement's value is the boolean false."""
        return self.value.lower() in NO

    @property
    def items(self) -> tuple[Statement, ...]:
        """The statements inside this statement's last block."""
        return self.blocks[-1] if self.blocks else ()

    def word_after(self, keyword: str) -> str:
        """Return the word that follows *keyword*, such as ``port``, or '' if there is none."""
        words = iter(self.words)
        return next(words, "") if keyword in map(str.lower, words) else ""


@dataclass(frozen=True, slots=True)
class _Token:
    kind: str
    text: str
    where: str


def _tokens(path: str, text: str) -> Iterator[_Token]:
    text = re.sub(r"\r\n?", "\n", text)
    at, line = 0, 1
    while at < len(text):
        match = _TOKEN.match(text, at)
        if match is None:
            what = "a comment or a string is not closed."
            raise InputError([Problem(f"{path}:{line}", what)])
        kind = match.lastgroup or "string"
        if kind != "blank":
            found = match[kind]
            if kind == "string":
                found = re.sub(r"\\(.)", r"\1", found, flags=re.DOTALL)
            yield _Token(kind, found, f"{path}:{line}")
        line += match[0].count("\n")
        at = match.end()


def parse_statements(path: str, text: str) -> tuple[Statement, ...]:
    """Return the statements in the *text* of the file at *path*; raises InputError."""
    # The statements of each open block, and the words and blocks of the statement around it.
    done: list[list[Statement]] = [[]]
    words: list[list[str]] = [[]]
    blocks: list[list[tuple[Statement, ...]]] = [[]]
    starts = [""]
    where = f"{path}:1"
    for token in _tokens(path, text):
        where = token.where
        starts[-1] = starts[-1] or where
        if token.kind != "mark":
            words[-1].append(token.text)
        elif token.text == "{":
            if len(done) > DEPTH_MAX:
                raise InputError([Problem(where, "blocks are nested too deep.")])
            for stack in (done, words, blocks):
                stack.append([])
            starts.append("")
        elif token.text == ";":
            if words[-1] or blocks[-1]:
                done[-1].append(Statement(tuple(words[-1]), tuple(blocks[-1]), starts[-1]))
            words[-1], blocks[-1], starts[-1] = [], [], ""
        else:
            if len(done) == 1:
                raise InputError([Problem(where, "there is a } without a {.")])
            _check_ended(words, blocks, starts, "}")
            inner = tuple(done.pop())
            words.pop(), blocks.pop(), starts.pop()
            blocks[-1].append(inner)
    if len(done) > 1:
        raise InputError([Problem(starts[-2] or where, "a { is not closed.")])
    _check_ended(words, blocks, starts, "end of the file")
    return tuple(done[0])


def _check_ended(
    words: list[list[str]], blocks: list[list[tuple[Statement, ...]]], starts: list[str], end: str
) -> None:
    if words[-1] or blocks[-1]:
        what = f"a ; is missing before the {end}."
        raise InputError([Problem(starts[-1], what)])


def read_statements(path: str, read: ReadFiles) -> tuple[tuple[Statement, ...], str]:
    """Return the statements of the file at *path* and of the files that it includes, in order, and
    the working directory that they set ('' for none). Raises InputError if a file can't be read or
    parsed."""
    reader = _IncludingReader(read)
    statements = tuple(reader.statements(path, DEPTH_MAX))
    return statements, reader.directory


class _IncludingReader:
    def __init__(self, read: ReadFiles):
        self._read, self._files_left = read, FILES_MAX
        self.directory = ""

    def statements(self, pattern: str, depth_left: int) -> Iterator[Statement]:
        """Yield the statements of the files that *pattern* matches."""
        for path, text in self._read(pattern):
            self._files_left -= 1
            if not depth_left or self._files_left < 0:
                raise InputError([Problem(path, "too many includes; check for a loop.")])
            for statement in parse_statements(path, text):
                yield from self._expanded(statement, path, depth_left - 1)

    def _expanded(self, statement: Statement, path: str, depth_left: int) -> Iterator[Statement]:
        if statement.name == "include":
            # named changes directory as soon as it has read the `directory` option.
            folder = self.directory or os.path.dirname(path)
            yield from self.statements(os.path.join(folder, statement.value), depth_left)
            return
        if statement.name == "options":
            directory = next((one.value for one in statement.items if one.name == "directory"), "")
            self.directory = directory or self.directory
        blocks = tuple(
            tuple(found for one in block for found in self._expanded(one, path, depth_left))
            for block in statement.blocks
        )
        yield Statement(statement.words, blocks, statement.where)
