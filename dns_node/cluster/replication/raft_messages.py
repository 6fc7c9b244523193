"""Raft messages as typed values, and the envelope that carries them.

The core uses dicts.  Here each of its messages is a struct with strict decoding, so nothing
malformed reaches the core.  Fields are named as in the Raft paper.
"""

import zlib
from typing import Annotated, Any

import msgspec

from dns_node.cluster.operations.codec import NOT_MSGPACK, CodecError, parse_payload
from dns_node.cluster.operations.command import is_intact

COMPRESSED_OCTETS_MIN = 4096
EXPANDED_OCTETS_MAX = 1 << 20

Number = Annotated[int, msgspec.Meta(ge=0, lt=1 << 62)]
"""A term or an index from a peer: the disk stores 64 bits, and the next number must fit as well."""

LogEntry = tuple[bytes, Number, Number]
"""A log entry: (command, index, term)."""


class RequestVote(msgspec.Struct, frozen=True, array_like=True, tag="vote?"):
    """A candidate asks for a vote. *is_transfer* means that the election is part of a leadership
    transfer."""

    term: Number
    last_log_index: Number
    last_log_term: Number
    is_transfer: bool = False


class ResponseVote(msgspec.Struct, frozen=True, array_like=True, tag="vote"):
    """A vote for the receiver in *term*.  (There is no message for a refused vote.)"""

    term: Number


class RequestPreVote(msgspec.Struct, frozen=True, array_like=True, tag="prevote?"):
    """A voter asks whether it would get a vote, before it raises its term. *number* identifies the
    attempt. This message and its reply never reach the core."""

    number: Number
    last_log_index: Number
    last_log_term: Number


class PreVote(msgspec.Struct, frozen=True, array_like=True, tag="prevote"):
    """The sender would vote for the receiver of this reply to the attempt *number*."""

    number: Number


class AppendEntries(msgspec.Struct, frozen=True, array_like=True, tag="append"):
    """Entries after *previous_index*; without entries it is a heartbeat."""

    term: Number
    commit_index: Number
    previous_index: Number
    previous_term: Number
    entries: tuple[LogEntry, ...]


class Quiet(msgspec.Struct, frozen=True, array_like=True, tag="quiet"):
    """A heartbeat without a log check: it only restarts the receiver's election timer."""

    term: Number
    commit_index: Number


class Ack(msgspec.Struct, frozen=True, array_like=True, tag="ack"):
    """A follower's reply to AppendEntries.

    With *success*, the sender's log matches the leader's before *next_index*. With *reset*, the
    leader should continue from *next_index*. With neither, the message only shows that the sender
    is alive.
    """

    next_index: Number
    reset: bool
    success: bool


class TimeoutNow(msgspec.Struct, frozen=True, array_like=True, tag="now"):
    """The leader tells the receiver to stand for election at once."""

    term: Number


class Snapshot(msgspec.Struct, frozen=True, array_like=True, tag="snapshot"):
    """The Raft core's attempt to send a snapshot in pysyncobj's own format. This message is never
    sent, because snapshots are transferred over separate connections."""

    term: Number


_Sent = (
    RequestVote | ResponseVote | RequestPreVote | PreVote | AppendEntries | Quiet | Ack | TimeoutNow
)
RaftMessage = _Sent | Snapshot

ALIVE = Ack(0, reset=False, success=False)


class Envelope(msgspec.Struct, frozen=True, array_like=True):
    """The wrapper of every replication message, which piggybacks the sender's term, applied indexes
    and clock (Unix time). *kind* is the type of *body*. Only the leader sends *table*, the progress
    of all members. *sent_ms* and *echo_ms* are the timestamps of `round_trips`."""

    term: Number
    applied: Number
    durable_applied: Number
    table: tuple[int, tuple[tuple[str, int, int], ...]] | None
    kind: str
    body: bytes
    clock_ms: Number
    applied_term: Number = 0
    sent_ms: Number = 0
    echo_ms: Number = 0
    is_compressed: bool = False


class HealthReport(msgspec.Struct, frozen=True, array_like=True):
    """The body of a ``status`` frame: the *digest* of the sender's store after entry *index*, and
    whether its disk is nearly full."""

    index: Number
    digest: bytes
    is_disk_low: bool = False
    is_subscribed: bool = False
    """Whether the receiver will be told of the next entries without asking."""


_encoder = msgspec.msgpack.Encoder()
_conditions = msgspec.msgpack.Decoder(HealthReport)
_messages = msgspec.msgpack.Decoder(_Sent)
_envelopes = msgspec.msgpack.Decoder(Envelope)


def is_entry_intact(entry: LogEntry) -> bool:
    """Return False if *entry* does not match the checksum that its proposer gave it."""
    try:
        return is_intact(parse_payload(entry[0]) or b"")
    except CodecError:
        return True  # A newer release may have written it. Applying it reports that.


def compose_raft_frame(value: RaftMessage | Envelope | HealthReport) -> bytes:
    """Return the octets of a message, an envelope or a health report."""
    return _encoder.encode(value)


def parse_message(octets: bytes) -> RaftMessage:
    """Return the message; raises CodecError when it is malformed."""
    try:
        message: RaftMessage = _messages.decode(octets)
        return message
    except NOT_MSGPACK as error:
        raise CodecError(f"a malformed raft message: {error}") from error


def parse_envelope(octets: bytes) -> Envelope:
    """Return the envelope; raises CodecError when it is malformed."""
    try:
        return _envelopes.decode(octets)
    except NOT_MSGPACK as error:
        raise CodecError(f"a malformed envelope: {error}") from error


def decompress_body(octets: bytes) -> bytes:
    """Return the body of a compressed envelope; raises CodecError when it is malformed, or would
    expand to more than `EXPANDED_OCTETS_MAX`."""
    decompressor = zlib.decompressobj()
    try:
        body = decompressor.decompress(octets, EXPANDED_OCTETS_MAX)
    except zlib.error as error:
        raise CodecError(f"malformed compressed data: {error}") from error
    if not decompressor.eof:
        raise CodecError(f"compressed data that is cut off or exceeds {EXPANDED_OCTETS_MAX} octets")
    return body


def compress_body(body: bytes) -> bytes | None:
    """Return *body* compressed for an envelope, or None if it is too small or too large."""
    is_suitable = COMPRESSED_OCTETS_MIN <= len(body) < EXPANDED_OCTETS_MAX
    return zlib.compress(body, 1) if is_suitable else None


def parse_health_report(octets: bytes) -> HealthReport:
    """Return the report; raises CodecError when it is malformed."""
    try:
        return _conditions.decode(octets)
    except NOT_MSGPACK as error:
        raise CodecError(f"a malformed health report: {error}") from error


def from_core(message: dict[str, Any]) -> RaftMessage | None:
    """Convert a pysyncobj message dict to a typed message. Return None for the kinds that are never
    sent (forwarded commands, partial entries)."""
    match message["type"]:
        case "request_vote":
            return RequestVote(message["term"], message["last_log_index"], message["last_log_term"])
        case "response_vote":
            return ResponseVote(message["term"])
        case "next_node_idx":
            return Ack(message["next_node_idx"], message["reset"], message["success"])
        case "timeout_now":
            return TimeoutNow(message["term"])
        case "append_entries":
            return _append_from_core(message)
    return None


def _append_from_core(message: dict[str, Any]) -> RaftMessage | None:
    if "prevLogIdx" not in message:
        if message.get("serialized") is None:
            return Quiet(message["term"], message["commit_index"])
        return Snapshot(message["term"])
    if "transmission" in message or message["prevLogIdx"] is None:
        return None
    return AppendEntries(
        message["term"],
        message["commit_index"],
        message["prevLogIdx"],
        message["prevLogTerm"],
        tuple(message["entries"]),
    )


def to_core(message: RaftMessage) -> dict[str, Any]:
    """Convert *message* to the dict that pysyncobj expects."""
    match message:
        case RequestVote(term, last_log_index, last_log_term):
            return {
                "type": "request_vote",
                "term": term,
                "last_log_index": last_log_index,
                "last_log_term": last_log_term,
            }
        case ResponseVote(term):
            return {"type": "response_vote", "term": term}
        case Ack(next_index, reset, success):
            return {
                "type": "next_node_idx",
                "next_node_idx": next_index,
                "reset": reset,
                "success": success,
            }
        case TimeoutNow(term):
            return {"type": "timeout_now", "term": term}
        case Quiet(term, commit_index):
            return {
                "type": "append_entries",
                "term": term,
                "commit_index": commit_index,
                "serialized": None,
            }
        case AppendEntries(term, commit_index, previous_index, previous_term, entries):
            return {
                "type": "append_entries",
                "term": term,
                "commit_index": commit_index,
                "prevLogIdx": previous_index,
                "prevLogTerm": previous_term,
                "entries": list(entries),
            }
    raise AssertionError(f"{message} is not for the core")
