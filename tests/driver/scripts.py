"""Scripts that add names, and the rule that a script has no holes."""

import re
from collections import defaultdict
from collections.abc import Collection
from dataclasses import dataclass, field
from math import inf

from tests.end_to_end.cluster import REPLY

ADDRESS = "10.0.0.9"
_REPORT = re.compile(r"standard input(?:.*ran up to line (\d+))?.*lines from (\d+) on")
"""A report about the current input, as opposed to that of an earlier start."""


def reported_range(log: str) -> tuple[float, float] | None:
    """Return the last line that has certainly run and the last that may have run, according to the
    reports in *log*; None if there is no report."""
    found = [(int(done or 0), int(unrun) - 1) for done, unrun in _REPORT.findall(log)]
    return (max(done for done, _ in found), min(last for _, last in found)) if found else None


@dataclass
class Script:
    """The lines that one input has been given. *changes* has the names that each change adds, by
    the number of the line that makes it."""

    lines: int = 0
    changes: dict[int, list[str]] = field(default_factory=dict)

    def extend(self, count: int, domain: str, period: int = 20) -> str:
        """Return the text of *count* more changes in *domain*. Each *period* of them has two
        transactions, and a record in several lines."""
        lines: list[str] = []
        for number in range(count):
            names = [f"line{self.lines + len(lines) + 1}.{domain}"]
            if number % period in (6, 7):
                names += [f"second.{names[0]}", f"third.{names[0]}"]
                lines += "BEGIN", *(f"ADD: {name} A {ADDRESS}" for name in names), "COMMIT"
                self.changes[self.lines + len(lines)] = names
                continue
            self.changes[self.lines + len(lines) + 1] = names
            if number % period == 12:
                lines += f"ADD: {names[0]} A (", f"{ADDRESS} )"
            else:
                lines.append(f"ADD: {names[0]} A {ADDRESS}")
        self.lines += len(lines)
        return "".join(f"{line}\n" for line in lines)

    def names(self) -> list[str]:
        """Return the names of all changes, in their order."""
        return [name for names in self.changes.values() for name in names]

    def find_hole(self, served: Collection[str], log: str, failures: float = 0) -> str:
        """Describe how the *served* names contradict the reports in *log*, or return ''. Without a
        report, all lines must have run. Up to *failures* changes may have been refused."""
        done, last = reported_range(log) or (inf, inf)
        applied = []
        for number, names in self.changes.items():
            if all(name in served for name in names):
                applied.append(number)
            elif any(name in served for name in names):
                return f"a part of the transaction that ends in line {number} was applied"
        if applied and applied[-1] > last:
            return f"line {applied[-1]} was applied, but the report ends at line {last}"
        end = max([done, *applied])
        lost = sorted({number for number in self.changes if number <= end}.difference(applied))
        return (
            f"{len(lost)} changes are missing, from line {lost[0]}" if len(lost) > failures else ""
        )


class Scripts(defaultdict):
    """The script of each process of *site* whose console has been given lines."""

    def __init__(self, site):
        super().__init__(Script)
        self._site = site

    def find_dropped_lines(self) -> str:
        """Describe a hole in a script that its node has not reported, or return ''."""
        for process, script in self.items():
            log, said = "\n".join(process.err.since()), "\n".join(process.out.since())
            failures = sum(reply != "OK" for reply in re.findall(REPLY, said, re.M))
            failures += sum(map(int, re.findall(r"(?m)^(\d+) of \d+ commands", log)))
            served = {name for name in script.names() if self._site.cluster.values(0, name)}
            if hole := script.find_hole(served, log, failures if process.is_running() else inf):
                return hole
        return ""

    def settle(self) -> None:
        """Stop checking the lines that have been piped so far."""
        for process, script in self.items():
            script.changes.clear()
            if reported_range("\n".join(process.err.since())):
                process.close_stdin()  # The alarm lasts as long as the writer.
