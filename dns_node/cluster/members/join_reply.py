"""Replies to a join request."""

import msgspec

from dns_node.diagnostics.errors import WireError
from dns_node.store.rows import Member


class Welcome(msgspec.Struct, frozen=True, array_like=True, tag="welcome"):
    """The reply that admits a joining node to the cluster *cluster_uuid*.

    *voters* are the Raft voters and *members* is the member table. For a node that joins with a
    token, *proof* shows that the sender knows the token too (`join_tokens.sign_claim`).
    """

    cluster_uuid: str
    voters: tuple[str, ...]
    members: tuple[Member, ...]
    proof: bytes = b""


class Redirect(msgspec.Struct, frozen=True, array_like=True, tag="redirect"):
    """The sender is not the leader; the joining node should ask *node* at *raft_loc*."""

    node: str
    raft_loc: str


class TryLater(msgspec.Struct, frozen=True, array_like=True, tag="later"):
    """A temporary failure with the reason *why*; the joining node should retry soon."""

    why: str


class JoinRefused(msgspec.Struct, frozen=True, array_like=True, tag="no"):
    """The node may not join, for these *reasons*."""

    reasons: tuple[str, ...]


JoinReply = Welcome | Redirect | TryLater | JoinRefused

_encoder = msgspec.msgpack.Encoder()
_decoder: msgspec.msgpack.Decoder[JoinReply] = msgspec.msgpack.Decoder(JoinReply)


def compose_join_reply(answer: JoinReply) -> bytes:
    """Encode the reply to a join request."""
    return _encoder.encode(answer)


def parse_join_reply(octets: bytes) -> JoinReply:
    """Decode the reply to a join request; raises WireError if it is malformed."""
    try:
        return _decoder.decode(octets)
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
        raise WireError(f"a malformed answer to a join request: {error}") from error
