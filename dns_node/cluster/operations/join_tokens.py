"""Join tokens and the founding secret, with which a new node proves that it may join.

A join token is the seed of an Ed25519 key (RFC 8032).  The cluster stores only the public key, so
the contents of a store, log or backup are not enough to join.  The joining node signs the
certificate fingerprints of both ends of its connection, so the signature is useless on any other
connection.

The member signs with the same key in return.  Only a voter can do that: one half of the token is a
nonce, which the joining node sends; the other half is derived from the nonce with the voters' key.
So an edge can't impersonate the cluster.

Before a member table exists, the founding nodes share the founding secret.  Each proves that it
knows the secret with an HMAC over the same two fingerprints.
"""

import hmac
import re
from collections.abc import Iterable
from dataclasses import dataclass
from hashlib import sha256
from ipaddress import ip_network

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import (
    Ed25519PrivateKey,
    Ed25519PublicKey,
)

from dns_node.dns.answer.access import Networks
from dns_node.store.rows import TokenRow

TTL_S = 3600
TTL_S_MAX = 30 * 86_400
REUSABLE_TTL_S_MAX = 3650 * 86_400
TOKEN_ROLES = ("", "edge")
"""The roles to which a token can be restricted ('': any).  The remaining roles differ only in the
node's configuration."""
TOKEN_NETWORKS_MAX = 64
NONCE_OCTETS = 16
KEY_OCTETS = 32

_TOKEN = re.compile(r"[0-9a-f]{64}")


@dataclass(frozen=True, slots=True)
class TokenLimits:
    """The requested lifetime and restrictions of a new token; see `TokenRow`.  A *ttl_s* of 0 means
    that a reusable token never expires."""

    ttl_s: int = TTL_S
    is_reusable: bool = False
    role: str = ""
    networks: tuple[str, ...] = ()


def read_limits(
    ttl_s: int | None, is_reusable: bool, role: str, networks: Iterable[str]
) -> TokenLimits:
    """Validate and return the limits of a new token, with the default lifetime if *ttl_s* is None.
    Raises ValueError with a message for the user."""
    most_s = REUSABLE_TTL_S_MAX if is_reusable else TTL_S_MAX
    if ttl_s is None:
        ttl_s = 0 if is_reusable else TTL_S
    elif not 1 <= ttl_s <= most_s:
        raise ValueError(f"the token's lifetime must be 1 second to {most_s // 86_400} days")
    if role not in TOKEN_ROLES:
        raise ValueError('a token can be limited to the role "edge" only')
    found = tuple(str(ip_network(text)) for text in networks)
    if len(found) > TOKEN_NETWORKS_MAX:
        raise ValueError(f"a token has at most {TOKEN_NETWORKS_MAX} networks")
    return TokenLimits(ttl_s, is_reusable, role, found)


def make_token(voters_key: bytes, nonce: bytes) -> str:
    """Derive a join token, in hexadecimal, from the voters' secret key and a random *nonce*."""
    assert len(nonce) == NONCE_OCTETS
    code = hmac.digest(voters_key, b"dns-node token\0" + nonce, "sha256")
    return (nonce + code[:NONCE_OCTETS]).hex()


def is_unexpired(row: TokenRow, now_ms: int) -> bool:
    """Return whether the token of *row* is still valid at *now_ms* (cluster time). A token whose
    expiry is further away than the maximum lifetime is invalid, because it was created by a node
    whose clock was ahead."""
    if row.is_reusable and not row.expires_at_ms:
        return True
    ttl_s_max = REUSABLE_TTL_S_MAX if row.is_reusable else TTL_S_MAX
    return 0 < row.expires_at_ms - now_ms <= ttl_s_max * 1000


def token_role_mismatch(row: TokenRow, role: str, known_role: str) -> str:
    """Return why the token of *row* does not admit a node with *role*, or '' if it does.
    *known_role* is the role of the existing member with the same node id ('' if there is none)."""
    if row.role not in ("", role):
        return f"the join token admits only nodes with the role {row.role}"
    if row.role and known_role not in ("", row.role):
        return f"the id belongs to a {known_role}, and the join token admits only new nodes"
    return ""


def admits_address(row: TokenRow, address: str) -> bool:
    """Return whether the token of *row* admits nodes that connect from the IP *address*."""
    return not row.networks or Networks(row.networks).lists(address)


def token_nonce(token: str) -> bytes:
    """Return the nonce: the non-secret first half of *token*."""
    return bytes.fromhex(token.strip())[:NONCE_OCTETS]


def reconstruct_token(key: bytes, nonce: bytes, voters_keys: Iterable[bytes]) -> str:
    """Reconstruct the token with the public key *key* from its *nonce* and one of the
    *voters_keys*.  Return '' if none of them produces it."""
    if len(nonce) != NONCE_OCTETS:
        return ""
    made = (make_token(voters_key, nonce) for voters_key in voters_keys)
    return next((token for token in made if token_key(token) == key), "")


def is_token(text: str) -> bool:
    """Return whether *text* has the form of a join token."""
    return _TOKEN.fullmatch(text) is not None


def token_key(token: str) -> bytes:
    """Return the 32-octet public key of *token*.  Raises ValueError if *token* is malformed."""
    return _private_key(token).public_key().public_bytes_raw()


def token_id(key: bytes) -> bytes:
    """Return the 32-octet identifier of the token with the public key *key*."""
    return sha256(b"dns-node token\0" + key).digest()


def sign_claim(token: str, signer: str, other: str) -> bytes:
    """Return a signature that proves to the node *other* that the node *signer* has *token*. Both
    nodes are given as certificate fingerprints. A joining node sends this proof to a member, and a
    voter sends it to a joining node."""
    return _private_key(token).sign(_statement(b"join", signer, other))


def verify_claim(key: bytes, signature: bytes, signer: str, other: str) -> bool:
    """Verify a *signature* from `sign_claim` against the token's public key *key*."""
    try:
        public_key = Ed25519PublicKey.from_public_bytes(key)
        public_key.verify(signature, _statement(b"join", signer, other))
    except InvalidSignature, ValueError:
        return False
    return True


def prove(secret: bytes, prover: str, verifier: str) -> bytes:
    """Return an HMAC that proves to the node *verifier* that the node *prover* knows the *secret*
    shared by the cluster's founding nodes. Both nodes are given as certificate fingerprints."""
    return hmac.digest(secret, _statement(b"know", prover, verifier), "sha256")


def is_proved(secret: bytes, code: bytes, prover: str, verifier: str) -> bool:
    """Return whether *code* is the HMAC that `prove` returns for these arguments."""
    return hmac.compare_digest(code, prove(secret, prover, verifier))


def _private_key(token: str) -> Ed25519PrivateKey:
    text = token.strip()
    if not is_token(text):
        raise ValueError("a join token is 64 hexadecimal digits")
    return Ed25519PrivateKey.from_private_bytes(bytes.fromhex(text))


def _statement(purpose: bytes, one: str, other: str) -> bytes:
    return b"\0".join((b"dns-node", purpose, one.encode(), other.encode()))
