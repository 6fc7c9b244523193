"""The summary that follows many pasted or piped lines, and names those that failed."""

from typing import Final

from dns_node.diagnostics.printable import printable
from dns_node.interfaces.console.secret_lines import may_hold_secret

COMMANDS_MIN: Final = 5
"""The replies to fewer commands fit on a screen, and need no summary."""
QUOTED_MAX: Final = 10
NUMBERS_MAX: Final = 100
_QUOTED_CHARACTERS_MAX: Final = 64


class FailedLines:
    """Collects the failures among consecutive lines, which follow the line *number*."""

    def __init__(self, number: int = 0):
        self._number = number
        self._commands = self._unknown = 0
        self._failed: list[tuple[int, str]] = []

    def note(self, line: str, *, has_failed: bool, is_unknown: bool = False) -> None:
        """Count a *line*. If it *is_unknown*, it may have taken effect although it has failed."""
        self._unknown += is_unknown
        self._number += 1
        text = line.strip()
        if text and not text.startswith("#"):
            self._commands += 1
        if has_failed:
            self._failed.append((self._number, _excerpt(text)))

    def take_summary(self, *, restarts_numbers: bool = True, is_unseen: bool = False) -> list[str]:
        """Return the summary of the lines since the last call; [] if they need none. If the output
        *is_unseen*, even a single failure needs one."""
        is_needed = self._failed and (is_unseen or self._commands >= COMMANDS_MIN)
        lines = self._summary() if is_needed else []
        self._failed = []
        self._commands = self._unknown = 0
        if restarts_numbers:
            self._number = 0
        return lines

    def _summary(self) -> list[str]:
        lines = [f"{len(self._failed)} of {self._commands} commands failed:"]
        lines += (f"  line {number}: {text}" for number, text in self._failed[:QUOTED_MAX])
        others = [str(number) for number, _ in self._failed[QUOTED_MAX:]]
        if len(others) > NUMBERS_MAX:
            others[NUMBERS_MAX:] = ["…"]
        if others:
            lines.append(f"  other lines: {', '.join(others)}")
        if self._unknown:
            lines.append(f"{self._unknown} of them may have taken effect; see HISTORY.")
        return lines


def _excerpt(text: str) -> str:
    if may_hold_secret(text):
        return "(not repeated, because it may hold a secret)"
    if len(text) > _QUOTED_CHARACTERS_MAX:
        text = text[:_QUOTED_CHARACTERS_MAX] + "…"
    return printable(" ".join(text.split()))
