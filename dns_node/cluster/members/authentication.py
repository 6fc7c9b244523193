"""Decide whether a peer may connect, once the TLS handshake has verified its key.

Every unknown peer gets the same refusal, which reveals nothing about the cluster.
"""

from collections.abc import Iterable, Mapping

from dns_node.cluster.members.hello import Peer, PeerRefusal
from dns_node.cluster.operations.join_tokens import token_id, verify_claim
from dns_node.store.rows import Member

UNKNOWN = PeerRefusal(
    "unknown",
    "the key belongs to no member; a new node, or one whose data directory was emptied, must join "
    "with --join HOST:PORT and a token (MEMBER add on a voter makes one)",
)
OTHER_FOUNDING = PeerRefusal(
    "founding",
    "the founding secrets differ; copy the file founding-secret, which is next to the data "
    "directory, from one founder to the others and start them again",
)
BAD_TOKEN = PeerRefusal(
    "token",
    "the token is unknown, used up or expired; make another with MEMBER add on a voter",
)


def evaluate_key(
    peer: Peer, kind: str, members: Mapping[str, Member], has_token: bool
) -> PeerRefusal | None:
    """Authorize *peer* to open a connection of *kind*; return the refusal, or None to accept it.
    *members* is the member table (empty until the cluster is formed). *has_token* means that the
    peer has proved that it holds a valid join token."""
    member = members.get(peer.node)
    if member is not None and member.fingerprint == peer.fingerprint != "":
        return None
    if kind == "join":
        return None if has_token else BAD_TOKEN
    if kind == "raft" and peer.is_founder and (not members or is_reserved_for_founder(member)):
        return None
    return OTHER_FOUNDING if peer.is_other_founder and not members else UNKNOWN


def is_reserved_for_founder(member: Member | None) -> bool:
    """Return whether *member*, a row of the member table, is reserved for an initial member of the
    cluster (a founder) that has not connected yet."""
    return member is not None and not member.fingerprint and not member.token


def find_token(peer: Peer, own: str, keys: Iterable[bytes]) -> bytes:
    """Return the public key of the join token that *peer* has proved it holds; b'' if there is
    none.

    *keys* are the public keys of the valid join tokens. The proof must be addressed to this node,
    whose fingerprint is *own*.
    """
    if not peer.token_id:
        return b""
    for key in keys:
        if token_id(key) == peer.token_id:
            return key if verify_claim(key, peer.claim, peer.fingerprint, own) else b""
    return b""
