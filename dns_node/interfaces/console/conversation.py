"""The state of a console session: its user, its node and any open transaction."""

from dataclasses import dataclass, field

from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.sent_files import FetchFiles
from dns_node.features.plans.actions import Applied
from dns_node.features.zone_files.verbs import LoadResult
from dns_node.interfaces.console.layout import Terminal
from dns_node.interfaces.console.remote_account import RemoteAccount
from dns_node.interfaces.console.started_lines import StartedLines
from dns_node.service.actions.endpoint import NeedsConfirmationError
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed
from dns_node.service.actions.progress import Progress
from dns_node.service.actions.results import Change
from dns_node.service.features import Features
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import LOCAL_REVISION, Done, Refused, Unknown
from dns_node.service.requests.request import NO_OPTIONS, Actor, Options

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


@dataclass(slots=True)
class Transaction:
    """An open transaction: the *changes* and *problems* collected between BEGIN and COMMIT.

    *first_line* is the line number of BEGIN in the conversation. *options* are the options of
    BEGIN, and *given* names those that were set explicitly.
    """

    first_line: int
    options: Options = NO_OPTIONS
    given: tuple[str, ...] = ()
    changes: list[Change] = field(default_factory=list)
    problems: list[str] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    lines: int = 0
    is_too_long: bool = False
    """Whether a line has exceeded the limit, so that later changes need not be parsed."""


@dataclass(slots=True)
class Conversation:
    """The state of one user's console session. *is_silent* omits output meant only for humans.
    Relative file names are resolved against *working_dir* ('' for the node's own directory)."""

    api: NodeApi
    features: Features
    actor: Actor
    is_silent: bool = False
    transaction: Transaction | None = None
    failed_line: int | None = None
    """The first line number of a failed transaction. Later changes may depend on it, so changes
    outside transactions are rejected until the interface knows that the user has seen the
    failure."""
    working_dir: str = ""
    lines: int = 0
    """Number of lines received so far, including blank lines."""
    progress: Progress = field(init=False)
    """Progress of the most recent line."""
    interface: str = ""
    """The interface whose verbs are available, if it is not the actor's."""
    terminal: Terminal | None = None
    """None if replies go to a file or a pipe, where they are neither wrapped nor coloured."""
    asks_first: bool = False
    """Whether the interface would ask the user to confirm the current line."""
    reading: str = ""
    """The most recent line in regular words, if it was written with synonyms."""
    undo_stack: UndoStack = field(default_factory=UndoStack)
    fetch_files: FetchFiles | None = None
    """Set if the client can send files that the node can't open."""
    started: StartedLines | None = None
    """The unanswered lines whose changes are already in progress."""
    remote: RemoteAccount | None = None
    """Set if the session was opened over HTTP, and so has no access to the node's machine."""

    def __post_init__(self) -> None:
        self.progress = Progress(self.api.clock.monotonic)

    def interrupt(self) -> None:
        """Stop the `started` lines, as far as that is still possible."""
        if self.started:
            self.started.cancel()

    @property
    def has_failed_transaction(self) -> bool:
        """Whether a transaction is open that can no longer be committed."""
        return self.transaction is not None and bool(self.transaction.problems)
