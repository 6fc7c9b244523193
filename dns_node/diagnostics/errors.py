"""The errors that users and peers see.

Every error says what is wrong, where, and what to do.  Bugs raise standard Python exceptions
instead, which the handlers for these errors don't catch.
"""

import os
import pwd
from collections.abc import Sequence
from typing import Final

import msgspec

from dns_node.diagnostics.messages import Hint, Message, about_change, join_hint, page_text


class Problem(msgspec.Struct, frozen=True):
    """One problem: *where* it is (file:line, key path, command), *what* it is, and the *hint*.
    ``str(problem)`` is the line for the user."""

    where: str
    what: str | Message
    """Plain text is not filtered, so it may quote only what its reader has sent or may read."""
    hint: str | Hint | Message = msgspec.field(default="", name="cure")
    """Advice on how to fix the problem.  Serialized under its released name, ``cure``.

    A hint that quotes stored data is a `Message`."""
    change: int = 0
    """The position of the edit that has the problem, from 1; 0 for the whole request."""

    @property
    def code(self) -> str:
        """The code of the message; '' for plain text."""
        return self.what.code if isinstance(self.what, Message) else ""

    @property
    def statement(self) -> str:
        """*what* as the console shows it."""
        return self._end(str(self.what))

    def _end(self, text: str) -> str:
        """Add a full stop before the hint, because a message that is also a warning has none."""
        is_open = isinstance(self.what, Message) and text[-1:].isalnum()
        return f"{text}." if is_open and str(self.hint)[:1].isupper() else text

    def __str__(self) -> str:
        text = f"{self.where}: {self.statement}" if self.where else self.statement
        return about_change(self.change, f"{text} {self.hint}" if self.hint else text)

    def for_page(self) -> str:
        """Return what the problem is and how to fix it, without console commands."""
        return join_hint(self._end(page_text(self.what)), page_text(self.hint))


CUT_SHORT: Final = Problem("", "There may be more problems than these.")
"""Ends a list of problems that has reached its limit."""


def first_problems[P](problems: Sequence[P], limit: int) -> list[P | Problem]:
    """Return at most *limit* of *problems*, followed by `CUT_SHORT` if they reach that limit."""
    return [*problems[:limit], CUT_SHORT] if len(problems) >= limit else [*problems]


class NeedsForce(Problem, frozen=True):
    """A problem that the option ``force`` overrides; its hint says how to give that option."""


class NeedsReplace(Problem, frozen=True):
    """A zone file conflicts with an existing zone, which the mode ``replace`` would overwrite."""


class DnsNodeError(Exception):
    """An error that the user can fix; ``str(error)`` is the text to show."""


class InputError(DnsNodeError):
    """Input that was refused as a whole, without changing anything; *problems* lists every reason.
    ``str(error)`` has one line per problem."""

    def __init__(self, problems: list[Problem] | tuple[Problem, ...]):
        assert problems, "an InputError without a problem tells the user nothing"
        self.problems = tuple(problems)
        super().__init__()

    def __str__(self) -> str:
        return "\n".join(map(str, self.problems))


class UnavailableError(InputError):
    """A network address is unavailable or in use; the same command may succeed shortly."""


class WireError(DnsNodeError):
    """A malformed DNS message; *rcode* is the response code for the peer (RFC 1035 section
    4.1.1)."""

    def __init__(self, what: str, rcode: int = 1):
        super().__init__(what)
        self.rcode = rcode


class StoreError(DnsNodeError):
    """The store or the journal can't be read or written; the node still answers DNS from the data
    that it has."""


class DamageError(StoreError):
    """The store does not contain what was written to it. *what* describes the fault without quoting
    data. *key* is the key of the affected row, if that is known."""

    def __init__(self, what: str, key: bytes = b""):
        super().__init__(f"this node's store is damaged: {what}.")
        self.what, self.key = what, key


def user_name(uid: int) -> str:
    """Return the name of a user of this machine, or ``uid 123`` if there is none."""
    try:
        return pwd.getpwuid(uid).pw_name
    except KeyError:
        return f"uid {uid}"


def this_user() -> str:
    """Return the name of this process's user, for advice such as chown."""
    return user_name(os.geteuid())
