"""Lines whose record changes start while earlier lines still wait for their replies."""

from collections import deque
from typing import Any

from msgspec import structs
from twisted.internet.defer import ensureDeferred

from dns_node.features.records.change_verbs import change_records
from dns_node.interfaces.console.verb_table import Request
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.results import Change
from dns_node.service.changes.pipeline import Pipeline, Turn


def may_start_early(request: Request | None) -> bool:
    """Return whether *request* is a small change of records, or None as for a comment.

    A retry with an operation id must come alone. In a batch, its outcome would make the leader
    conclude that the earlier lines have been decided too.
    """
    if request is None:
        return True
    body, options = request.invocation.body, request.options
    if request.invocation.action is not change_records or not isinstance(body, Change):
        return False
    is_plain = not options.is_dry_run and not options.is_timed
    return body.edit.is_small and is_plain and options.operation is None


class StartedLines:
    """The next lines of a session, whose changes are in *pipeline*. It is true while some of them
    are unanswered."""

    def __init__(self, pipeline: Pipeline):
        self._pipeline = pipeline
        self._lines: deque[tuple[Request, Turn] | None] = deque()

    def __len__(self) -> int:
        return len(self._lines)

    def start(self, request: Request, call: Call[Any, Any], operation_id: bytes | None) -> None:
        """Start the change of the next line."""
        turn = self._pipeline.add_turn(operation_id)
        answer = ensureDeferred(change_records(structs.replace(call, turn=turn)))
        waiting = structs.replace(request.invocation, action=lambda _: answer)
        self._lines.append((structs.replace(request, invocation=waiting), turn))

    def add_blank(self) -> None:
        """Count a line that has nothing to run."""
        self._lines.append(None)

    def first(self) -> Request | None:
        """Return the request of the first line. Its action only waits for the started change."""
        return line[0] if (line := self._lines[0]) else None

    def end_first(self) -> None:
        """Forget the first line, which has been answered."""
        if line := self._lines.popleft():
            line[1].end()

    def cancel(self) -> None:
        """Have the changes refused that have not been sent to the leader yet."""
        self._pipeline.is_cancelled = True
