"""The error that ends a failed action, and conversions of other failures to it."""

import logging
import re
from collections.abc import Iterable

import msgspec
from twisted.internet.defer import CancelledError

from dns_node.config.setting_changes import describe_path
from dns_node.diagnostics.decoding_errors import describe_decoding_error, pointer_of
from dns_node.diagnostics.errors import DnsNodeError, InputError, Problem, StoreError
from dns_node.diagnostics.messages import Hint, Message, Severity
from dns_node.diagnostics.refusal_codes import Code
from dns_node.diagnostics.stored_messages import UNLISTED
from dns_node.service.access.message_filter import MessageFilter
from dns_node.service.actions.messages import MessageItem, ProblemItem
from dns_node.service.reports.answer import OverrideHint, Refused, Unknown
from dns_node.service.requests.request import FORCE
from dns_node.system.out_of_memory import is_out_of_memory

_log = logging.getLogger("dns_node.http")


class ActionError(Exception):
    """A failed request, with its *code* and all its *causes*. *pointer* locates those in the
    request that don't say where they are."""

    def __init__(
        self,
        code: Code,
        *causes: Problem | ProblemItem,
        pointer: str = "",
        operation: str | None = None,
        retry_after_s: int | None = None,
        who: str = "",
        title: str = "",
        allowed: Iterable[str] = (),
        answer: Refused | Unknown | None = None,
    ):
        super().__init__(code)
        self.allowed = tuple(allowed)
        """The methods that the resource supports, if the code is `METHOD_NOT_ALLOWED`."""
        self.title = title
        """Replaces the standard title of the problem document, unless it is empty."""
        self.answer = answer
        """The result of the refused or unconfirmed change that caused this error, if any."""
        self.who = who
        """The account name of a failed login; '' for other errors."""
        self.code, self.causes, self.operation = code, causes, operation
        self._pointer = pointer
        self.retry_after_s = 1 if code is Code.UNAVAILABLE else retry_after_s

    @classmethod
    def of(cls, code: Code, detail: str | Message, hint: str | Hint | Message = "") -> ActionError:
        """Return an error with *code* and a single problem, made of *detail* and *hint*."""
        return cls(code, Problem("", detail, hint))

    @property
    def problems(self) -> tuple[ProblemItem, ...]:
        """The causes in their API form."""
        return tuple(items_of(self.causes, self._pointer))

    @property
    def summary(self) -> str:
        """The first problems and their hints, as one line."""
        return " ".join(f"{item.detail} {item.cure}".strip() for item in self.problems[:3])


def items_of(problems: Iterable[Problem | ProblemItem], pointer: str = "") -> list[ProblemItem]:
    """Convert *problems* to their API form. A problem with one edit of a change gets a JSON pointer
    to that edit; all others get *pointer*."""
    return [_item_of(each, pointer) if isinstance(each, Problem) else each for each in problems]


def _item_of(problem: Problem, pointer: str) -> ProblemItem:
    pointer = f"/changes/{problem.change - 1}" if problem.change else pointer
    where = f"{problem.where}: " if problem.where else ""
    item = ProblemItem(f"{where}{problem.statement}", pointer, str(problem.hint))
    advice = problem.hint.hint if isinstance(problem.hint, Message) else problem.hint
    if problem.code or where or isinstance(advice, Hint):
        item.message = MessageItem(
            problem.code or UNLISTED, Severity.ERROR, problem.for_page(), problem.change
        )
        title = describe_path(problem.where)
        item.message.where = title or problem.where or msgspec.UNSET
        if title:
            item.message.path = problem.where
    return item


def filter_error(error: ActionError | InputError, messages: MessageFilter) -> None:
    """Remove from *error* what does not pass *messages*."""
    if isinstance(error, InputError):
        error.problems = tuple(map(messages.filter_problem, error.problems))
    elif error.answer is None:  # The write path has filtered its own answers.
        error.causes = tuple(
            messages.filter_problem(each) if isinstance(each, Problem) else each
            for each in error.causes
        )


def from_exception(error: Exception) -> ActionError:
    """Convert the exception that ended a request to an ActionError. Unexpected errors are
    logged."""
    match error:
        case ActionError():
            return error
        case StoreError():
            return ActionError.of(Code.UNAVAILABLE, str(error))
        case InputError():
            return ActionError(Code.INVALID, *error.problems)
        case DnsNodeError():
            return ActionError.of(Code.CONFLICT, str(error))
        case CancelledError():
            return ActionError.of(Code.UNAVAILABLE, "The client disconnected.")
        case RecursionError():
            return ActionError.of(Code.INVALID, "The request is nested too deeply.")
    _log.error("a request failed", exc_info=error)
    what = "See the node's log for details. Whether anything was changed is not known."
    if is_out_of_memory(error):
        what = f"The node ran out of memory. {what}"
    return ActionError.of(Code.INTERNAL, what)


def from_answer(answer: Refused | Unknown) -> ActionError:
    """Return the error for a change that was not made, or whose outcome is unknown."""
    if isinstance(answer, Unknown):
        hint = "Send the same request with the same Idempotency-Key: it is applied at most once."
        item = ProblemItem(answer.why, cure=hint)
        return ActionError(
            Code.OUTCOME_UNKNOWN, item, operation=answer.operation_id.hex(), answer=answer
        )
    items = items_of(answer.problems)
    ways = answer.ways or (OverrideHint(FORCE, "make it"),) * (answer.code is Code.NEEDS_FORCE)
    for member, way in ((way.option.replace("-", "_"), way) for way in ways):
        problem = Problem("", "The change is destructive.", Hint(f"Set {member} to {way.effect}."))
        items.append(_item_of(problem, f"/{member}"))
    return ActionError(answer.code, *items, answer=answer)


def from_validation(error: Exception) -> ActionError:
    """Return the error for JSON that is malformed or has the wrong shape."""
    if isinstance(error, UnicodeDecodeError):
        octet = f"0x{error.object[error.start]:02x}"
        return ActionError.of(
            Code.MALFORMED, f"Octet {error.start + 1} of the body is {octet}: not UTF-8."
        )
    text = describe_decoding_error(error, "the request")
    text, pointer, hint = text[:1].upper() + text[1:], pointer_of(error), ""
    if not isinstance(error, msgspec.ValidationError):
        return ActionError.of(Code.MALFORMED, f"{text}.")
    if limit := re.match(r"Expected `array` of length <= (\d+)", str(error)):
        hint = "Send fewer items."
        if pointer == "/changes":
            text = f"One change can have {int(limit[1]):,} edits at most"
            hint = "Make several changes, or load a zone file."
    return ActionError(Code.INVALID, ProblemItem(f"{text}.", pointer, hint))
