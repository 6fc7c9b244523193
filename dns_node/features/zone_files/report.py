"""Result types for loading zone files."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from msgspec import structs

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import Problem
from dns_node.service.reports.answer import Answer, Done, Refused, refusal_text
from dns_node.service.reports.consequences import Consequence, NewMistake, RecordsUnanswered
from dns_node.service.reports.extent import Extent
from dns_node.wire.rrset import WireName


@dataclass(frozen=True, slots=True)
class LoadReport:
    """The result of a load.

    - *problems*: why files or zones were not loaded.
    - *answers*: the answers to the proposed changes, each for one zone or a batch of zones.
    - *loaded*: the number of zones in the successful answers.
    - *settings*: messages about changed configuration keys.
    - *configuration_problems*: why the configuration file was not applied.
    - *files*: for each file that did not fully load, the reason; '' for a file that the user named
      and that loaded.
    - *refusal*: the last answer that refused a change.
    - *extent*: the combined extent of all changes, if it was requested.
    """

    warnings: tuple[Problem, ...] = ()
    problems: tuple[Problem, ...] = ()
    answers: tuple[Answer, ...] = ()
    settings: tuple[str, ...] = ()
    files: Mapping[str, str] = field(default_factory=dict, compare=False)
    refusal: Refused | None = field(default=None, compare=False)
    loaded: int = field(default=0, compare=False)
    extent: Extent | None = field(default=None, compare=False)
    configuration_problems: tuple[Problem, ...] = ()


@dataclass(slots=True)
class Findings:
    """The results of a load so far. The reading thread and the reactor add to them alternately."""

    warnings: list[Problem] = field(default_factory=list)
    problems: list[Problem] = field(default_factory=list)
    answers: list[Answer] = field(default_factory=list)
    files: dict[str, str] = field(default_factory=dict)
    refusal: Refused | None = None
    loaded: int = 0
    extent: Extent | None = None
    warned: set[tuple[WireName, int]] = field(default_factory=set)
    """The RRsets that *warnings* are about, so that no answer repeats them."""

    def _is_news(self, found: Consequence) -> bool:
        if isinstance(found, NewMistake):
            return found.pointing not in self.warned
        return not (isinstance(found, RecordsUnanswered) and found.example in self.warned)

    def add_problems(self, path: str, *problems: Problem) -> None:
        """Add *problems* that keep the file at *path* from being loaded."""
        self.problems += problems
        self.files[path] = AlarmText.of(problems[-1])

    def add_refusal(self, path: str, refusal: Refused) -> None:
        """Add the reasons of *refusal* as problems, with the file's *path* where it is missing."""
        self.refusal = refusal
        for problem in refusal.problems:
            where = "" if path in str(problem) else path
            self.problems.append(Problem(where, str(problem)))
            self.files[path] = AlarmText.of(where and f"{where}: ", problem)

    def add_answer(self, path: str, answer: Answer) -> None:
        """Add the *answer* to a change proposed for the file at *path*."""
        if isinstance(answer, Done):
            news = tuple(filter(self._is_news, answer.consequences))
            answer = structs.replace(answer, consequences=news)
        self.answers.append(answer)
        self.loaded += isinstance(answer, Done)
        if isinstance(answer, Done):
            self.add_extent(answer)
        else:
            self.files[path] = refusal_text(answer)

    def add_extent(self, answer: Done) -> None:
        """Add the size of the change in *answer* to the total for this load."""
        if answer.extent is not None:
            self.extent = answer.extent if self.extent is None else self.extent + answer.extent

    def report(self) -> LoadReport:
        """Return the results as a `LoadReport`."""
        return LoadReport(
            tuple(self.warnings),
            tuple(self.problems),
            tuple(self.answers),
            files=self.files,
            refusal=self.refusal,
            loaded=self.loaded,
            extent=self.extent,
        )
