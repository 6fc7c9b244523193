"""The two wordings of an alarm: for the console and the log, and for the web page."""

from typing import Self

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint


class AlarmText(str):
    """An alarm text that mentions console commands or internal names, together with a *summary* for
    the web page that omits them.  Other alarms are plain strings.

    Convert it with `str` before encoding it, because msgspec rejects subclasses.
    """

    summary: str
    ends_with_command: bool = False
    """Whether the summary ends with a shell command, which a full stop would break."""
    items: int = 1
    """The number of failing items, such as zones, that the alarm stands for."""

    def __new__(cls, text: str, summary: str = "") -> Self:
        """Return *text* with *summary* attached."""
        self = super().__new__(cls, text)
        self.summary = summary or str(text)
        return self

    @classmethod
    def with_hints(cls, facts: str, *, console: str, page: str = "") -> Self:
        """Return an alarm that states *facts* and then gives advice: *console* in the text for the
        console and the log, and *page* in the summary for the web page."""
        return cls(f"{facts} {console}", f"{facts} {page}".rstrip())

    @classmethod
    def labelled(cls, label: str, text: str) -> Self:
        """Return *text* after *label*, whose capitals make the alarm stand out in a log."""
        return cls.of(Hint(label, page=label.lower()), ": ", text)

    @classmethod
    def of(cls, *parts: str | Hint | Problem | BaseException, separator: str = "") -> Self:
        """Join *parts* in both wordings. An f-string would lose the wording for the page."""
        return cls(separator.join(map(str, parts)), separator.join(map(_for_page, parts)))

    def with_command(self, command: str) -> Self:
        """Return both wordings followed by a shell *command* that the reader may copy."""
        joined = self.of(self, command, separator=" ")
        joined.ends_with_command = True
        return joined

    def without_stop(self) -> Self:
        """Return both wordings without a final full stop, for use inside a sentence."""
        return type(self)(self.removesuffix("."), self.summary.removesuffix("."))

    def as_hint(self) -> Hint:
        """Return both wordings as a value that can be sent to another process."""
        return Hint(str(self), self.summary)


def summary_of(text: str) -> str:
    """Return the alarm *text* as whole sentences for the web page."""
    summary = _for_page(text).strip()
    has_command = isinstance(text, AlarmText) and text.ends_with_command
    if not has_command and not summary.endswith((".", "?", "!")):
        summary += "."
    return summary[:1].upper() + summary[1:]


def _for_page(part: object) -> str:
    match part:
        case AlarmText():
            return part.summary
        case Hint():
            return part.page
        case Problem():
            return f"{part.where}: {part.for_page()}" if part.where else part.for_page()
        case InputError():
            return " ".join(map(_for_page, part.problems))
        case BaseException(args=[AlarmText() | Hint() as text]):
            return _for_page(text)
    return str(part)
