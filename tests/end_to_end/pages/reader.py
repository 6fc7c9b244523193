"""A reader of the manual, who does what a page says."""

from functools import partial
from types import TracebackType

from tests.end_to_end.pages.machine import ROOT, Machine
from tests.end_to_end.pages.page import Example, Step, fill_in, learn, read_examples, read_steps
from tests.end_to_end.waiting import eventually

LOOKS = (
    "dig ",
    "delv ",
    "kdig ",
    "api http",
    "ctl MEMBER list",
    "ctl -n 0 MEMBER list",
    "ctl -n 0 STATUS",
    "ctl POLICY",
    "ctl QUERIES",
    "ctl STATUS",
    "ctl WHY",
)
"""Commands that change nothing, and show what may take a moment to come."""
LOOKING_S = 60


class Reader:
    """Reads docs/*page* at a machine."""

    def __init__(self, page: str) -> None:
        self.examples = read_examples((ROOT / "docs" / page).read_text())
        self.known: dict[str, str] = {}
        """What the machine has printed in place of the words that the page cuts short."""
        self._machine = Machine()

    def __enter__(self) -> Reader:
        self._machine.__enter__()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._machine.__exit__(kind, error, trace)

    def find(self, line: str) -> Example:
        """Return the example with a line that begins with *line*."""
        return next(each for each in self.examples if each.has_line(line))

    def attempt(self, command: str, given: str = "") -> tuple[int, str]:
        """Return the status of *command*, and what it prints."""
        return self._machine.run(fill_in(command, self.known), fill_in(given, self.known))

    def do(self, command: str, given: str = "") -> str:
        """Return what *command* prints; AssertionError if it fails."""
        status, output = self.attempt(command, given)
        assert status == 0, f"{command}\nended with {status}: {output}"
        return output

    def follow(self, example: Example, program: str = "") -> str:
        """Do what *example* shows, or type it into *program*, and see what it shows.  Return what
        was printed."""
        outputs = []
        for step in read_steps(example, program):
            take = partial(self._take, step)
            if step.command.startswith(LOOKS):  # People look again if they were too quick.
                outputs += eventually(take, LOOKING_S, step.command, 0.2, (AssertionError,))
            else:
                outputs += take()
        return "".join(outputs)

    def _take(self, step: Step) -> list[str]:
        status, output = self.attempt(step.command, step.given)
        is_refused = any(line.startswith("REFUSED") for line in step.printed)
        assert is_refused or status == 0, f"{step.command}\nended with {status}: {output}"
        self.known |= learn(step.printed, output)
        return [output]

    def save(self, text: str, path: str) -> None:
        """Write *text* into the file *path* of the machine."""
        self.do(f"mkdir -p $(dirname {path})\ncat >{path} <<'END'\n{text}\nEND")
