"""The changes made in one console session, which UNDO without a revision reverses."""

from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.plans.actions import Applied
from dns_node.features.zone_files.verbs import LoadResult
from dns_node.service.actions.endpoint import NeedsConfirmationError
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed
from dns_node.service.reports.answer import LOCAL_REVISION, Done, Refused, Unknown

REVISIONS_MAX = 1000


class UndoStack:
    """The revisions of a session's changes. UNDO never skips a change: one without a single known
    revision makes the earlier ones unreachable."""

    def __init__(self) -> None:
        self._revisions: list[int] = []
        self._why_empty = "This console has no change to undo; each call of ctl is a new console."

    def note(self, verb_name: str, result: object, *, has_store_changed: bool) -> None:
        """Record the *result* of a writing action, or the error that it raised."""
        match result:
            case Done(revision, True) if revision == LOCAL_REVISION:
                self._clear(f"The last {verb_name} had no majority, and so has no revision.")
            case Done(revision, has_changed) | Changed(revision, has_changed):
                if has_changed and self._revisions[-1:] != [revision]:
                    self._revisions.append(revision)
                    del self._revisions[:-REVISIONS_MAX]
            case LoadResult(report) if len(report.answers) == 1:
                self.note(verb_name, report.answers[0], has_store_changed=has_store_changed)
            case Applied(answer):
                self.note(verb_name, answer, has_store_changed=has_store_changed)
            case Unknown() | ActionError(code=Code.OUTCOME_UNKNOWN):
                self._clear(f"The outcome of the last {verb_name} is not known.")
            case Refused() | NeedsConfirmationError():
                pass
            case _ if has_store_changed:
                self._clear(f"UNDO alone can't reverse what {verb_name} did.")

    @property
    def last(self) -> int | None:
        """The revision to undo next."""
        return self._revisions[-1] if self._revisions else None

    def refusal(self) -> ActionError:
        """Return the error that says why there is no revision to undo."""
        hint = "HISTORY lists all changes, and UNDO REVISION reverses one."
        return ActionError.of(Code.NOT_FOUND, self._why_empty, hint)

    def pop(self) -> None:
        """Forget the last change, which has been undone."""
        self._revisions.pop()

    def _clear(self, why: str) -> None:
        self._revisions.clear()
        self._why_empty = why
