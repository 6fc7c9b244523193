"""Messages for users, as values: a code, a severity and typed arguments. Text is made last."""

from collections.abc import Mapping
from enum import StrEnum
from functools import lru_cache
from string import Formatter
from typing import Any, Final, Self

from msgspec import Struct, structs

WARNING_PREFIX: Final = "warning: "
ZONES_NAMED: Final = 3
"""Maximum number of zones listed in a message; the rest are only counted."""

Value = str | int | tuple[str, ...]


class Severity(StrEnum):
    """A note informs, a warning asks for attention, and an error explains a refusal."""

    NOTE = "note"
    WARNING = "warning"
    ERROR = "error"


class Kind(StrEnum):
    """The type of an argument, which decides who may see it. A template gives it after a colon,
    as in ``{owner:name}``. Any other argument is only for accounts that may read everything."""

    PUBLIC = "public"
    """Our own words, or text that the reader has sent or is known to have the right to."""
    WORD = "word"
    """Public text without spaces, such as a record type."""
    NUMBER = "number"
    """A public number."""
    NAME = "name"
    """A domain name, for accounts that may read or change it."""
    FOUND = "found"
    """A domain name that was found in the store, for accounts that may read it."""
    ZONE = "zone"
    """The name of a zone, for accounts that have any right in it."""
    DATA = "data"
    """Part of the RRset that the arguments *owner*, *type* and optionally *zone* identify."""
    KEY = "key"
    """The argument *key* of the key-value store, or its value."""
    VIEW = "view"
    """A view with records in the zone of the argument *zone* or *owner*, for its readers."""
    OWNER = "owner"
    """The description of a zone's owner. Limited accounts see only what kind of owner it is."""
    SENDER = "sender"
    """Like `OWNER`, with the host name, which DirectAdmin's protocol tells every panel anyway."""


class Hint(Struct, frozen=True, tag=True):
    """Advice that depends on the interface. The *page* gets none unless it has its own wording."""

    console: str
    page: str = ""

    def __str__(self) -> str:
        return self.console


class Message(Struct, frozen=True, tag=True):
    """A message. Programs match on its *code*; ``str()`` gives the line for the console."""

    code: str
    severity: Severity
    template: str
    arguments: tuple[tuple[str, Value], ...] = ()
    hint: str | Hint = ""
    """Advice, which may repeat the arguments. It is left out if one of them is hidden."""
    fallback: str = ""
    """The template to use if an argument is hidden."""
    change: int = 0
    """The position of the edit that the message is about, from 1; 0 for the whole request."""
    is_detail: bool = False
    """Whether a script gets the message inside the OK line, instead of before it."""

    @classmethod
    def note(cls, code: str, template: str, hint: str | Hint = "", /, **values: Value) -> Self:
        """Return a note."""
        return cls(code, Severity.NOTE, template, tuple(values.items()), hint)

    @classmethod
    def warning(cls, code: str, template: str, hint: str | Hint = "", /, **values: Value) -> Self:
        """Return a warning."""
        return cls(code, Severity.WARNING, template, tuple(values.items()), hint)

    @classmethod
    def error(cls, code: str, template: str, hint: str | Hint = "", /, **values: Value) -> Self:
        """Return the reason for a refusal."""
        return cls(code, Severity.ERROR, template, tuple(values.items()), hint)

    @classmethod
    def quoting(cls, template: str, fallback: str = "", /, **values: Value) -> Self:
        """Return a problem's text or hint that quotes stored data, and has no code of its own.
        *fallback* can use only arguments that *template* has."""
        return cls("", Severity.ERROR, template, tuple(values.items()), fallback=fallback)

    @classmethod
    def private(cls, text: str | Hint, fallback: str = "") -> Self:
        """Like `quoting`, for a *text* that is only for accounts that may read everything. Others
        get the literal *fallback*, whatever *text* is."""
        literal = fallback.replace("{", "{{").replace("}", "}}")
        if isinstance(text, Hint):
            return cls.quoting("{text}", literal, text="").replace(hint=text)
        return cls.quoting("{text}", literal, text=text)

    def replace(self, **fields: Any) -> Self:
        """Return a copy with other *fields*."""
        return structs.replace(self, **fields)

    @property
    def values(self) -> dict[str, Any]:
        """The arguments by name."""
        return dict(self.arguments)

    @property
    def facts(self) -> str:
        """The text without the hint."""
        return fill(self.template, self.values)

    @property
    def text(self) -> str:
        """The text with the console's hint."""
        return join_hint(self.facts, str(self.hint))

    def __str__(self) -> str:
        text = about_change(self.change, self.text)
        return warning_line(text) if self.severity is Severity.WARNING else text


@lru_cache(maxsize=1024)
def split_template(template: str) -> tuple[tuple[str, str, str], ...]:
    """Return the parts of *template*: literal text, then an argument's name and kind, or ''."""
    parts = Formatter().parse(template)
    return tuple((text, name or "", kind or "") for text, name, kind, _ in parts)


def fill(template: str, values: Mapping[str, Value]) -> str:
    """Return *template* with *values* in place of its arguments."""
    parts = split_template(template)
    return "".join(text + _show(values[name], kind) if name else text for text, name, kind in parts)


def _show(value: Value, kind: str) -> str:
    if not isinstance(value, tuple):
        return str(value)
    if kind == Kind.ZONE and len(value) > ZONES_NAMED:
        return f"{', '.join(value[:ZONES_NAMED])} and {len(value) - ZONES_NAMED} more"
    return ", ".join(value)


def join_hint(text: str, hint: str) -> str:
    """Return *text* followed by *hint*, which continues it if it begins with punctuation."""
    return (
        text + hint
        if not text or hint[:2] in ("", ".", ". ", ", ", "; ", ": ")
        else f"{text} {hint}"
    )


def page_text(text: str | Hint | Message) -> str:
    """Return *text* as the web page shows it, without console commands."""
    if isinstance(text, Message):
        return join_hint(text.facts, page_text(text.hint))
    return text.page if isinstance(text, Hint) else text


def about_change(number: int, text: str) -> str:
    """Return *text* labelled with the *number* of its edit, unless that is 0."""
    return f"change {number}: {text}" if number else text


def warning_line(text: object) -> str:
    """Return the line that shows *text* as a warning on the console."""
    return f"{WARNING_PREFIX}{text}"
