"""The examples on a page of the manual: what to type, and what the reader then sees.  Pure."""

import re
from collections.abc import Container, Iterator, Mapping
from dataclasses import dataclass

_FENCE = re.compile(r"^```(\w*)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
_HEREDOC = re.compile(r"<<'?(\w+)'?")
_LEFT_OUT = "…"
_SECRET = r"[A-Za-z0-9+/]{43}=|\d-\d{8}T\d{6}Z|[0-9a-f-]{16,}|[A-Za-z0-9+/]{4}…=?"
"""Keys, the names of backups, tokens and ids, and any of them cut short."""
_CHANGING = re.compile(
    r"(?P<time>\d{4}-\d\d-\d\d[T ][\d:.]+Z?)"
    rf"|(?P<secret>{_SECRET})"
    r"|\d+(?:\.\d+)?"
)


@dataclass(frozen=True, slots=True)
class Example:
    """A block of code."""

    language: str
    text: str

    def has_line(self, beginning: str) -> bool:
        """Return whether one of its lines has this *beginning*."""
        return f"\n{beginning}" in f"\n{self.text}"

    @property
    def has_output(self) -> bool:
        """Whether it shows what commands print."""
        return self.text.startswith("$ ")


@dataclass(frozen=True, slots=True)
class Step:
    """Type *command*, and *given* into the program that it starts; it prints *printed*."""

    command: str
    given: str = ""
    printed: tuple[str, ...] = ()


def read_examples(page: str) -> list[Example]:
    """Return the blocks of code of *page* in their order."""
    return [Example(*found) for found in _FENCE.findall(page)]


def split_page(name: str, page: str, parts: Container[str]) -> dict[str, str]:
    """Return the text of *page*, cut before each heading whose "NAME#ANCHOR" is in *parts*."""
    part, texts = name, {name: ""}
    for line in page.splitlines(keepends=True):
        if line.startswith("##"):
            anchor = re.sub(r"[^\w -]", "", line.lower()).strip().replace(" ", "-")
            if f"{name}#{anchor}" in parts:
                part = f"{name}#{anchor}"
        texts[part] = texts.get(part, "") + line
    return texts


def read_steps(example: Example, program: str = "") -> Iterator[Step]:
    """Yield what to do for an example of commands, or of lines that *program* reads."""
    if program:
        is_dialog = example.text.startswith("> ")
        yield (
            _dialog(program, example.text.splitlines())
            if is_dialog
            else Step(program, example.text)
        )
        return
    if not example.has_output:
        yield Step(example.text)
        return
    for part in re.split(r"^\$ ", example.text, flags=re.MULTILINE)[1:]:
        lines = part.splitlines()
        end = _command_end(lines)
        yield _dialog("\n".join(lines[:end]), lines[end:])


def read_commands(example: Example) -> list[str]:
    """Return the first line of each command of *example*, as the page has it."""
    if example.has_output:
        return [line for line in example.text.splitlines() if line.startswith("$ ")]
    return [line for line in example.text.replace("\\\n", "").splitlines() if line]


def _dialog(command: str, lines: list[str]) -> Step:
    given = "".join(f"{line[2:]}\n" for line in lines if line.startswith("> "))
    return Step(command, given, tuple(line for line in lines if not line.startswith("> ")))


def _command_end(lines: list[str]) -> int:
    """Return how many of *lines* the command has."""
    end = 1
    if mark := _HEREDOC.search(lines[0]):
        return lines.index(mark[1]) + 1
    while lines[end - 1].endswith("\\"):
        end += 1
    return end


def learn(printed: tuple[str, ...], output: str) -> dict[str, str]:
    """Return what *output* has in place of the secrets and ids in *printed*, by the first four
    characters of those: so a page can name them later, as in "u0Gk…".  Raises AssertionError if it
    lacks one of the lines, in this order; numbers and times may differ."""
    found: dict[str, str] = {}
    lines = iter(output.splitlines())
    for wanted in printed:
        if wanted.strip() in ("", _LEFT_OUT, "..."):
            continue
        pattern, secrets = _pattern(wanted)
        match = next(filter(None, (pattern.fullmatch(line.rstrip()) for line in lines)), None)
        assert match, f"the page promises {wanted!r}; there was\n{output}"
        found.update(zip(secrets, match.groups(), strict=True))
    return found


def _pattern(line: str) -> tuple[re.Pattern[str], list[str]]:
    """Return what a line must look like, and the beginnings of the secrets that its groups find."""
    secrets: list[str] = []
    text, at = "", 0
    for found in _CHANGING.finditer(line.rstrip()):
        text += _literal(line[at : found.start()], is_counted=at > 0)
        if found["secret"]:
            secrets.append(found["secret"][:4])
            text += r'([^"]+)' if text.endswith('"') else r"([^\s\"';]+?)"
        else:
            text += r"[\d-]+[T ][\d:.]+Z?" if found["time"] else r"\d+(?:\.\d+)?"
        at = found.end()
    return re.compile(text + _literal(line.rstrip()[at:], is_counted=at > 0)), secrets


def _literal(text: str, *, is_counted: bool = False) -> str:
    """Return the pattern for *text*.  If it *is_counted*, its first word may be a plural or not."""
    if is_counted and (noun := re.match(r" ([a-z]+?)s?\b", text)):
        return rf"\s+{noun[1]}s?{_literal(text[noun.end() :])}"
    parts = re.split(rf" ?{_LEFT_OUT} ?", text)
    words = (r"\s+".join(map(re.escape, re.split(r"\s+", each))) for each in parts)
    return ".*".join(words)


def fill_in(text: str, known: Mapping[str, str]) -> str:
    """Return *text* with the *known* secrets in place of those of the page."""
    return re.sub(_SECRET, lambda found: known.get(found[0][:4], found[0]), text)
