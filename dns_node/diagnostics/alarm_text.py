"""The two wordings of an alarm: for the console and the log, and for the web page."""

import re
from typing import Final, Self

_LABEL: Final = re.compile(r"^[A-Z]{2,}( [A-Z]+)*(?=[:,])")
"""A label in capitals, such as ``NO MAJORITY``, which makes an alarm stand out in a log."""
_COMMAND: Final = (
    r"(?:(?:LOAD|RELOAD|DROP|RETRANSFER|UNDO|REPLACE|POOL|STATUS|MEMBERS?|ZONE remove)"
    r"(?![^\s.,:;)])"
    r"|DNSSEC \S*\. (?=[a-z]))"
)
"""The beginning of a console command that an error message may recommend."""
_NAMES_COMMAND: Final = re.compile(rf"(?<![^\s(]){_COMMAND}")
_COMMAND_IN_PARENTHESES: Final = re.compile(rf" \({_COMMAND}[^()]*\)")
_BEFORE_CLAUSE: Final = re.compile(r"(?=; |\. [A-Z])")


class AlarmText(str):
    """An alarm text that mentions console commands or internal names, together with a *summary* for
    the web page that omits them.  Other alarms are plain strings.

    Convert it with `str` before encoding it, because msgspec rejects subclasses.
    """

    summary: str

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


def summary_of(text: str) -> str:
    """Return the alarm *text* as whole sentences for the web page."""
    summary = text.summary if isinstance(text, AlarmText) else text
    summary = _without_commands(_LABEL.sub(lambda label: label[0].lower(), summary.strip()))
    return summary[:1].upper() + summary[1:] + ("" if summary.endswith((".", "?", "!")) else ".")


def _without_commands(text: str) -> str:
    """Remove console commands from the error messages that *text* quotes.

    These messages arrive as plain text from other processes and other members.  A command in
    parentheses is removed alone; any other command is removed with its whole clause.  The first
    clause states the problem and is always kept.
    """
    result, *clauses = _BEFORE_CLAUSE.split(_COMMAND_IN_PARENTHESES.sub("", text))
    for clause in clauses:
        if not _NAMES_COMMAND.search(clause):
            result += clause.removeprefix(".") if result.endswith(".") else clause
    return result
