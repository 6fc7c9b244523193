"""Result types of a change request: applied, definitely not applied, or outcome unknown."""

from dataclasses import dataclass, field

import msgspec

from dns_node.cluster.operations import command
from dns_node.cluster.operations.command import Unknown
from dns_node.cluster.operations.note_keys import split_variant
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Message, Severity
from dns_node.diagnostics.refusal_codes import Code
from dns_node.diagnostics.stored_messages import UNLISTED, Note, Reason, parse_stored
from dns_node.service.reports.consequences import Consequence
from dns_node.service.reports.extent import Extent
from dns_node.service.reports.replaced import Replaced
from dns_node.store.rows import NOTE_PREFIX
from dns_node.wire.rrset import WireName

__all__ = ["Answer", "Done", "JoinToken", "Refused", "Unknown", "Visibility", "answer_to"]

LOCAL_REVISION = 0
"""The revision in the answer to a change that a node without a majority has made by itself."""


@dataclass(frozen=True, slots=True)
class Visibility:
    """Which members serve a revision, by member id.

    The workers of the members in *on* serve it, and those in *not_on* did not before the timeout.
    The members in *unreachable* can't be reached or are known not to serve DNS.
    """

    on: tuple[str, ...]
    not_on: tuple[str, ...] = ()
    unreachable: tuple[str, ...] = ()


class Done(msgspec.Struct, frozen=True):
    """The change was applied or, if *has_changed* is false, there was nothing to change.

    *revision* is the store revision after the change. *zones* holds (apex, serial) for each changed
    zone; serial -1 means that the zone was deleted. *notes* report items that were already present
    or already absent, and *consequences* are side effects that the user should know about.

    *visibility* is None unless the request asked to wait for the other members. So is
    *has_changed_answers* (whether the served records now differ), which is also None if nothing
    changed or the interface does not show it. *extent* is None unless the request was a dry run or
    asked for it. *replaced* is the data that the change removed or replaced, if any.
    """

    revision: int
    has_changed: bool
    zones: tuple[tuple[WireName, int], ...] = ()
    notes: tuple[Message, ...] = ()
    consequences: tuple[Consequence, ...] = ()
    visibility: Visibility | None = None
    extent: Extent | None = None
    has_changed_answers: bool | None = None
    replaced: Replaced | None = None

    def with_notes(self, *notes: Message) -> Done:
        """Return this answer with further *notes*."""
        return msgspec.structs.replace(self, notes=(*self.notes, *notes))


@dataclass(frozen=True, slots=True)
class OverrideHint:
    """A suggestion for overriding a refusal: repeat the change with *option*, such as ``force``.
    *effect* describes what the option does.

    *line* is the complete console command, or '' if the change does not fit on one line.
    """

    option: str
    effect: str
    line: str = ""


@dataclass(frozen=True, slots=True)
class Refused:
    """Nothing was changed. *code* says why, and *problems* holds every reason.

    If the code is `NEEDS_FORCE` and there are several ways to proceed, *ways* lists them. *rcode*
    is the response code if RFC 2136 prescribes one, and otherwise 0.
    """

    code: Code
    problems: tuple[Problem, ...]
    ways: tuple[OverrideHint, ...] = ()
    rcode: int = 0
    revision: int | None = field(default=None, compare=False)
    """The revision at which the leader refused the change, if it has said so."""

    @classmethod
    def because(cls, code: Code, *reasons: str | Message) -> Refused:
        """Return the refusal for *reasons*, each a sentence."""
        return cls(code, tuple(Problem("", reason) for reason in reasons))

    @property
    def is_temporary(self) -> bool:
        """Whether the same request may succeed later."""
        return self.code is Code.UNAVAILABLE

    @property
    def reasons(self) -> tuple[str, ...]:
        """The problems as lines of text."""
        return tuple(map(str, self.problems))


@dataclass(frozen=True, slots=True)
class JoinToken:
    """A single-use token for joining the cluster.

    The *token* text is shown once and never stored. *expires_at_ms* is Unix time, *member* is the
    'host:port' that the joining node should contact, and *revision* is the revision that authorizes
    the join.
    """

    token: str
    expires_at_ms: int
    member: str
    revision: int


TOKEN_ALREADY_SHOWN = "This was done before, and its token is shown only once"
"""The refusal for a retried request that has already created its token."""

Answer = Done | Refused | Unknown


def answer_to(
    outcome: command.Applied | command.Rejected | Unknown,
    consequences: tuple[Consequence, ...] = (),
    visibility: Visibility | None = None,
) -> Answer:
    """Convert the *outcome* of a Raft log command to the result that the client gets."""
    match outcome:
        case command.Applied(revision, has_changed, zones, notes):
            return Done(
                revision, has_changed, zones, tuple(map(_note, notes)), consequences, visibility
            )
        case command.Rejected(reasons):
            code = Code.UNAVAILABLE if isinstance(outcome, command.NotTaken) else Code.CONFLICT
            return Refused(code, tuple(problem_of(each, code) for each in reasons))
        case Unknown():
            return outcome


def _note(line: str) -> Message:
    note = parse_stored(line, Severity.NOTE)
    return note.replace(hint="with this value") if note.code == Note.SETTING_EXISTS.code else note


def refusal_text(answer: Refused | Unknown) -> AlarmText:
    """Return why a change was not confirmed, for an alarm or for the error that a task raises."""
    if isinstance(answer, Unknown):
        return AlarmText(answer.why)
    return AlarmText.of(*answer.problems, separator=" ")


def problem_of(line: str, code: Code = Code.CONFLICT) -> Problem:
    """Return the problem that an outcome gives as *line*."""
    reason = parse_stored(line)
    what = reason.replace(change=0)
    if reason.code == UNLISTED and code in (Code.FORBIDDEN, Code.UNAVAILABLE):
        # These two refusals quote only the request and the state of the node.
        return Problem("", what.text, change=reason.change)
    if reason.code == Reason.KEY_CONFLICT.code and reason.values["key"].startswith(NOTE_PREFIX):
        what = _note_conflict(reason.values["key"]) or what
    return Problem("", what, change=reason.change)


def _note_conflict(key: str) -> Message | None:
    variant, *records = key.removeprefix(NOTE_PREFIX).split(" ")
    if not records:
        text = "the PowerDNS API metadata of {zone:word} has changed since"
        return Message.error("metadata_conflict", text, zone=variant)
    if len(records) != 2:
        return None
    view_name = split_variant(variant)[1]
    where = " in the view {view:word}" if view_name else ""
    text = (
        "the comment or the disabled records of {owner:name} {type:word}"
        + where
        + " have changed since"
    )
    return Message.error(
        "comment_conflict", text, owner=records[0], type=records[1], view=view_name
    )
