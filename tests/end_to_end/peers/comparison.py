"""The results of all resolvers for one question."""

from dataclasses import dataclass

from tests.end_to_end.peers.questions import Question, Result


@dataclass(frozen=True)
class Comparison:
    """A question to the site of *kind*, its right answer, and each resolver's result."""

    kind: str
    question: Question
    cache_state: str
    is_altered: bool
    right: Result
    node: Result
    unbound: Result
    bind: Result
    recursor: Result

    @property
    def peers(self) -> tuple[Result, Result, Result]:
        """The results of the three peers."""
        return self.unbound, self.bind, self.recursor
