"""Compose this node's hello (the first frame on a connection), and check the hellos of peers.

A hello may carry proof that its sender holds the founding secret or a join token.
"""

from collections.abc import Callable
from typing import Any

from dns_node import __version__
from dns_node.cluster.members.hello import Hello, Peer, peer_of
from dns_node.cluster.operations.join_tokens import (
    is_proved,
    prove,
    sign_claim,
    token_id,
    token_key,
    token_nonce,
)


class HelloExchange:
    """Composes this node's hellos and verifies those of its peers.

    *hello_fields* returns this node's values for the fields of `Hello`. *fingerprint* is the
    fingerprint of this node's key. *founding_secret* is set only while the cluster is being
    founded.
    """

    def __init__(self, hello_fields: Callable[[], dict[str, Any]], fingerprint: str) -> None:
        self.hello_fields = hello_fields
        self.fingerprint = fingerprint
        self.founding_secret = b""

    def hello_to(self, peer: str, kind: str, token: str, location: str) -> Hello:
        """Build the opening message of a connection of *kind* to the peer whose key has the
        fingerprint *peer*. It advertises this node's address *location* and, if *token* is given,
        proves possession of that join token."""
        fields = {"raft_loc": location, **self.hello_fields()}
        if self.founding_secret:
            fields["founding"] = prove(self.founding_secret, self.fingerprint, peer)
        if token:
            fields["token_id"] = token_id(token_key(token))
            fields["token_nonce"] = token_nonce(token)
            fields["claim"] = sign_claim(token, self.fingerprint, peer)
        return Hello(kind=kind, version=__version__, **fields)

    def peer(self, theirs: Hello, fingerprint: str, address: str) -> Peer:
        """Return the `Peer` that describes the sender of the hello *theirs*. The sender connected
        from *address*, and the TLS handshake verified its key, which has *fingerprint*."""
        secret = self.founding_secret
        is_founder = bool(secret) and is_proved(
            secret, theirs.founding, fingerprint, self.fingerprint
        )
        is_other = bool(secret and theirs.founding) and not is_founder
        return peer_of(theirs, address, fingerprint, is_founder, is_other)
