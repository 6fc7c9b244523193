"""Request and response types of the RPCs that send changes and lock requests to the leader."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Annotated, Final

import msgspec

from dns_node.cluster.operations.command import Applied, Operation, Unknown
from dns_node.cluster.operations.conditions import Precondition
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.access.rules import known_rules
from dns_node.service.reports.answer import OverrideHint, Refused
from dns_node.service.requests.mass_removal import Loss
from dns_node.service.requests.read_set import Read
from dns_node.service.requests.request import Actor, Edits, Options, Update
from dns_node.service.requests.resources import Resource

CHANGE, LOCK, RENEW, UNLOCK = "change", "lock", "renew", "unlock"
"""RPC method names. `CHANGE` takes a `Batch`, `LOCK` a `LockRequest`, and `RENEW` and `UNLOCK`
a list of lock keys."""
BATCH_MAX: Final = 128

LOCKED: Final = Refused.because(
    Code.UNAVAILABLE,
    "TOO BUSY: the change timed out behind a large change to the same zone or setting. It was not "
    "made; try again.",
)


class _Edits(msgspec.Struct, frozen=True, array_like=True, tag="edits"):
    operations: tuple[Operation, ...]
    preconditions: tuple[Precondition, ...]
    reason: str
    loss: Loss | None
    has_serial: bool


class _Optimistic(msgspec.Struct, frozen=True, array_like=True, tag="optimistic"):
    """A *request* that is valid only if all *reads* are current."""

    request: _Edits | Update
    reads: tuple[Read, ...]


class _Actor(msgspec.Struct, frozen=True, array_like=True):
    interface: str
    name: str
    rules: tuple[str, ...] | None
    address: str
    account: str | None
    proof: str
    grantors: tuple[str, ...] = ()


class Submission(msgspec.Struct, frozen=True, array_like=True):
    """A change request as forwarded to the leader. The forwarding node has authenticated the
    user."""

    operation_id: bytes
    sender: _Actor
    body: _Edits | _Optimistic | Update
    options: Options

    @classmethod
    def of(
        cls, operation_id: bytes, actor: Actor, request: Edits | Update, options: Options
    ) -> Submission:
        """Build the message that forwards *request* to the leader; `Edits.large` must be empty."""
        rules = None if actor.rules is None else tuple([rule.text for rule in actor.rules])
        if actor.grantors:
            rules = ()  # The leader reads them from its store.
        sender = _Actor(
            actor.interface, actor.name, rules, actor.address, actor.account, actor.proof,
            actor.grantors,
        )  # fmt: skip
        body = request if isinstance(request, Update) else _Edits(
            request.operations, request.preconditions, request.reason, request.loss,
            request.has_serial,
        )  # fmt: skip
        if read_set := actor.open_reads:
            return cls(operation_id, sender, _Optimistic(body, tuple(read_set.reads)), options)
        return cls(operation_id, sender, body, options)

    @property
    def reads(self) -> tuple[Read, ...]:
        """The reads from the sender's store on which this request is based."""
        return self.body.reads if isinstance(self.body, _Optimistic) else ()

    def to_actor(self) -> Actor:
        """Return the actor who made the request."""
        sender = self.sender
        rules = None if sender.rules is None else known_rules(sender.rules)
        return Actor(
            sender.interface, sender.name, rules, sender.address, sender.account, sender.proof,
            sender.grantors,
        )  # fmt: skip

    def to_request(self) -> Edits | Update:
        """Return the submitted request."""
        body = self.body.request if isinstance(self.body, _Optimistic) else self.body
        if isinstance(body, Update):
            return body
        return Edits(
            body.operations, body.preconditions, body.reason, body.loss, has_serial=body.has_serial
        )


class _Refusal(msgspec.Struct, frozen=True):
    """A `Refused` on the wire, with its problems in *values*."""

    code: str
    values: tuple[Problem, ...]
    ways: tuple[OverrideHint, ...]
    rcode: int
    revision: int | msgspec.UnsetType = msgspec.UNSET


class Denied(msgspec.Struct, frozen=True, array_like=True, tag="denied"):
    """The leader has refused the request."""

    refusal: _Refusal

    @classmethod
    def of(cls, refused: Refused, revision: int | None = None) -> Denied:
        """Convert *refused* to the reply that the leader sends to the requesting node."""
        code, at = refused.code.name, revision or msgspec.UNSET
        return cls(_Refusal(code, refused.problems, refused.ways, refused.rcode, at))

    def to_refused(self) -> Refused:
        """Convert this message from the leader to a `Refused`."""
        refusal = self.refusal
        code = Code.__members__.get(refusal.code, Code.CONFLICT)  # A newer release may have more.
        return Refused(code, refusal.values, refusal.ways, refusal.rcode, refusal.revision or None)


class Delegated(msgspec.Struct, frozen=True, array_like=True, tag="delegated"):
    """The leader's reply that the calling node must validate and propose the change itself, because
    the change is slow to prepare, depends on that node's local state, or is based on outdated
    reads.

    *is_in_order*: the leader has said so after all earlier changes, so the node has now caught up.
    """

    is_in_order: bool = False


Decision = Applied | Denied | Unknown | Delegated


@dataclass(frozen=True, slots=True)
class Batch:
    """Submissions of one actor, each a change of its own. The leader may leave some undecided, and
    the node sends those again. If *is_ordered*, it decides none after one that it hands back or
    leaves undecided.

    A batch of one is encoded as a bare submission and gets a bare decision. A leader that can't
    parse a batch answers it with a bare `Delegated`.
    """

    submissions: Annotated[list[Submission], msgspec.Meta(min_length=1, max_length=BATCH_MAX)]
    is_ordered: bool


@dataclass(frozen=True, slots=True)
class _Decisions:
    decisions: Sequence[Decision | None]


class LockRequest(msgspec.Struct, frozen=True, array_like=True):
    """Requests an exclusive lock on *resources*, identified by *key*. The reply says whether it was
    granted."""

    key: bytes
    actor: str
    resources: frozenset[Resource]


encode: Final = msgspec.msgpack.Encoder().encode
_parse_call: Final = msgspec.msgpack.Decoder(Submission | Batch).decode
_parse_reply: Final = msgspec.msgpack.Decoder(Decision | _Decisions).decode
parse_lock_request: Final = msgspec.msgpack.Decoder(LockRequest).decode
parse_keys: Final = msgspec.msgpack.Decoder(list[bytes]).decode
parse_flag: Final = msgspec.msgpack.Decoder(bool).decode


def compose_batch(submissions: Sequence[bytes], *, is_ordered: bool) -> bytes:
    """Encode the `Batch` of the encoded *submissions*."""
    if len(submissions) == 1:
        return submissions[0]
    return encode({"submissions": list(map(msgspec.Raw, submissions)), "is_ordered": is_ordered})


def parse_batch(octets: bytes) -> Batch:
    """Decode a batch; raises msgspec.ValidationError if it is of a newer release."""
    found: Submission | Batch = _parse_call(octets)
    return found if isinstance(found, Batch) else Batch([found], is_ordered=True)


def compose_decisions(decisions: Sequence[Decision | None]) -> bytes:
    """Encode the reply to a batch, with None for each undecided submission."""
    return encode(decisions[0] if len(decisions) == 1 else _Decisions(decisions))


def parse_decisions(octets: bytes) -> Sequence[Decision | None]:
    """Decode the reply to a batch."""
    found: Decision | _Decisions = _parse_reply(octets)
    return found.decisions if isinstance(found, _Decisions) else [found]
