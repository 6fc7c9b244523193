"""Requests and replies, in terms that all interfaces share.

The cluster is modelled as keys that each hold a set of small numbers.  A number stands for an
address, for an item of a list, for the value of a setting, or for a TSIG secret; the empty set
means absent.
"""

from dataclasses import dataclass
from enum import StrEnum

Values = frozenset[int]
ABSENT: Values = frozenset()
FOREIGN = 63
"""Stands for any value in a reply that no client has written."""


class Kind(StrEnum):
    """The kind of a key."""

    RRSET = "RRset"
    POOL = "pool"
    SETTING = "setting"
    LIST = "list setting"
    TSIG = "TSIG key"


@dataclass(frozen=True, slots=True)
class Key:
    """The A records or the pool at *name*, or the setting or TSIG key *name*.  A key of the kind
    LIST covers only the items that end with *suffix*."""

    kind: Kind
    name: str
    zone: str = ""
    view: str = ""
    suffix: str = ""

    def __str__(self) -> str:
        return self.name + (f"@{self.view}" if self.view else "")


class Verb(StrEnum):
    """The conditions and the edits that `porcupine/model.go` knows."""

    IS = "is"
    EXISTS = "exists"
    HAS = "has"
    HAS_IF_EXISTS = "has, if it exists,"
    ADD = "add"
    REMOVE = "remove"
    REPLACE = "replace"


@dataclass(frozen=True, slots=True)
class Clause:
    """A condition on one key, or an edit of one key."""

    verb: Verb
    key: Key
    values: Values = ABSENT

    def __str__(self) -> str:
        values = "{" + ",".join(map(str, sorted(self.values))) + "}"
        if self.verb in (Verb.ADD, Verb.REMOVE, Verb.REPLACE):
            return f"{self.verb} {self.key} {values}"
        return f"{self.key} {self.verb}" + ("" if self.verb is Verb.EXISTS else f" {values}")

    def apply(self, before: Values) -> Values:
        """Return the value of the key after this edit."""
        if self.verb is Verb.REPLACE:
            return self.values
        return before | self.values if self.verb is Verb.ADD else before - self.values


@dataclass(frozen=True, slots=True)
class Change:
    """Make all *edits* if all *conditions* hold.  With *undoes*, the request is UNDO of that
    revision, and the clauses say what this must come to."""

    edits: tuple[Clause, ...]
    conditions: tuple[Clause, ...] = ()
    undoes: int | None = None

    @property
    def keys(self) -> tuple[Key, ...]:
        """The keys that it edits or depends on."""
        return tuple(dict.fromkeys(each.key for each in (*self.edits, *self.conditions)))

    def __str__(self) -> str:
        text = ", ".join(map(str, self.edits))
        if self.conditions:
            text += f" if {' and '.join(map(str, self.conditions))}"
        return text if self.undoes is None else f"UNDO {self.undoes}: {text}"


@dataclass(frozen=True, slots=True)
class Read:
    """Read *keys* in one request."""

    keys: tuple[Key, ...]

    def __str__(self) -> str:
        return f"read {', '.join(map(str, self.keys))}"


Request = Change | Read


class Result(StrEnum):
    """The claim that a reply makes."""

    DONE = "done"
    UNCHANGED = "nothing changed"
    ACCEPTED = "accepted"
    """Done or nothing changed: the interface does not say which."""
    REFUSED = "refused"
    """A condition did not hold."""
    NOT_MADE = "not made"
    """No effect, and no claim about the state; also a read that failed."""
    UNKNOWN = "unknown"
    READ = "read"
    STALE = "stale read"
    """A read whose reply says that it may be behind."""
    NOT_SENT = "not sent"


@dataclass(frozen=True, slots=True)
class Reply:
    """A reply: *seen* has a value for each key of a read, *text* is for people."""

    result: Result
    text: str = ""
    seen: tuple[Values, ...] = ()
    revision: int | None = None


class Interface(StrEnum):
    """How a request reaches a node.  FINAL marks the reads after the cluster has settled."""

    HTTP = "HTTP"
    CONSOLE = "console"
    PIPE = "piped lines"
    UPDATE = "DNS UPDATE"
    POWERDNS = "PowerDNS API"
    FINAL = "final state"


@dataclass(frozen=True, slots=True)
class Operation:
    """One request with its reply.  Operations of different groups share no key.  *is_old*: the
    node ran the release that an upgrade replaces. Lines that were piped together have the same
    *call_s*, and are in the history in their order."""

    group: str
    node: int
    interface: Interface
    request: Request
    reply: Reply
    call_s: float
    return_s: float
    is_old: bool = False

    def __str__(self) -> str:
        reply = self.reply
        seen = " ".join("{" + ",".join(map(str, sorted(each))) + "}" for each in reply.seen)
        detail = seen or " ".join(reply.text.split())[:140]
        return (
            f"{self.call_s:.4f}-{self.return_s:.4f} node {self.node}{' (old)' * self.is_old} "
            f"{self.interface}: {self.request} -> {reply.result}{f' {detail}' if detail else ''}"
        )
