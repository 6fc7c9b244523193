"""How far a script has got, for the report when it is interrupted.

``dns-node ctl`` uses this module, so it imports nothing heavy.
"""

from typing import Final, NamedTuple

INTERRUPTED: Final = "The script on standard input was interrupted."


class Position(NamedTuple):
    """Line numbers, from 1. *done* is the last answered line that left no transaction open. The
    lines after *answered*, up to *started*, are under way."""

    done: int = 0
    answered: int = 0
    started: int = 0

    @property
    def is_under_way(self) -> bool:
        """Whether a line waits for its reply."""
        return self.started > self.answered

    @property
    def is_in_transaction(self) -> bool:
        """Whether the answered lines have left a transaction open."""
        return self.done < self.answered

    def start(self, count: int) -> Position:
        """Return the position with the next *count* lines under way."""
        return Position(self.done, self.answered, self.answered + count)

    def answer(self, *, is_in_transaction: bool) -> Position:
        """Return the position after the next reply."""
        number = self.answered + 1
        return Position(self.done if is_in_transaction else number, number, self.started)

    def describe(self) -> str:
        """Return what an interruption at this position means for the script."""
        sentences = [f"It ran up to line {self.done}."] if self.done else []
        first = self.done + 1
        if self.is_in_transaction:
            fate = "took effect wholly or not at all" if self.is_under_way else "was discarded"
            sentences.append(f"The transaction that began in line {first} {fate}.")
        if self.is_under_way:
            many = f"Lines {first} to {self.started} were"
            lines = many if self.started > first else f"Line {first} was"
            sentences.append(f"{lines} under way, and may have taken effect; see HISTORY.")
        last = self.started if self.is_under_way else self.done
        return " ".join((*sentences, f"The lines from {last + 1} on were not run."))
