"""The cluster's two encryption keys, and the re-encryption of secrets on key rotation.

The *voters' key* seals secrets that only voters need, and authenticates backups.  The *members'
key* seals secrets that learners and edges need too; it is stored in the keyring row, sealed with
the voters' key.  So the voters' key and the store together open every secret.  The keyring row also
holds earlier voters' keys, for older backups and for the DNSSEC keys that await `Reseal`.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from dns_node.cluster.operations.sealing import (
    compose_keys,
    key_id,
    parse_keys,
    seal,
    sealing_key_id,
    unseal,
)
from dns_node.cluster.operations.secrets import PutKeyring
from dns_node.store.rows import Keyring

EARLIER_KEYS_MAX = 100
"""A backup can be opened with the current key after at most this many renewals."""

_NAME = "keyring"
_KEY_ROLES = ("voter", "learner", "edge")

Rewrite = Callable[[bytes], bytes]


@dataclass(frozen=True, slots=True)
class FreshKeys:
    """New random keys for a renewal.  *voters* is None if the voters' key stays the same.
    *new_nonce()* returns 12 random octets."""

    members: bytes
    voters: bytes | None
    new_nonce: Callable[[], bytes] = field(repr=False)


def open_keyring(keyring: Keyring, keys: Mapping[str, bytes]) -> dict[str, bytes] | None:
    """Return all keys in *keyring* by id: earlier voters' keys, oldest first, then the members'
    key, then the current voters' key.  None when *keys* lacks the current voters' key."""
    plain = unseal(keyring.sealed, _NAME, keys)
    if plain is None:
        return None
    return parse_keys(plain) | {keyring.voters: keys[keyring.voters]}


def voters_keys(keyring: Keyring, keys: Mapping[str, bytes]) -> dict[str, bytes] | None:
    """Return only the voters' keys, the current one last: the contents of a key export."""
    found = open_keyring(keyring, keys)
    return found and {name: key for name, key in found.items() if name != keyring.members}


def key_for(keyring: Keyring, role: str) -> str | None:
    """Return the id of the key that a member of *role* may have; None when it may have none, for
    example while it is leaving."""
    if role not in _KEY_ROLES:
        return None
    return keyring.voters if role == "voter" else keyring.members


def may_have(keyring: Keyring, role: str | None, wanted: str) -> bool:
    """Return whether a member of *role* (None: not a member) may get the key with the id
    *wanted*."""
    if role not in _KEY_ROLES:
        return False
    return wanted == keyring.members or (wanted == keyring.voters and role == "voter")


def was_voter_removed(keyring: Keyring) -> bool:
    """Return whether a removed member still knows the current voters' key."""
    return any(role not in ("learner", "edge") for _, role in keyring.stale)


def renew_keyring(
    keyring: Keyring | None,
    secrets: Mapping[str, str],
    keys: Mapping[str, bytes],
    fresh: FreshKeys,
    rewrites: Mapping[str, Rewrite] | None = None,
) -> PutKeyring:
    """Return the operation that rotates the cluster keys and re-encrypts *secrets*.

    *keys* are the available keys; secrets that none of them opens are lost.  *rewrites* maps secret
    names to functions that return the new plain value, for secrets that should change because a
    removed member knows them.
    """
    known = dict(keys)
    earlier: dict[str, bytes] = {}
    if keyring is not None and (opened := voters_keys(keyring, keys)) is not None:
        known |= open_keyring(keyring, keys) or {}
        earlier = opened
    if fresh.voters is None:
        assert keyring is not None, "the first keys are both new"
        voters = earlier.pop(keyring.voters)
    else:
        voters = fresh.voters
    kept = dict(list(earlier.items())[-EARLIER_KEYS_MAX:]) | {key_id(fresh.members): fresh.members}
    sealed = seal(compose_keys(kept), _NAME, voters, fresh.new_nonce())
    is_exported = keyring is not None and keyring.is_exported and fresh.voters is None
    was_exported = keyring is not None and keyring.is_ever_exported and not is_exported
    after = Keyring(key_id(voters), key_id(fresh.members), sealed, (), is_exported, was_exported)

    def seal_anew(name: str, text: str) -> str | None:
        plain = unseal(text, name, known)
        if plain is None:
            return None
        if rewrites and name in rewrites:
            plain = rewrites[name](plain)
        is_for_all = keyring is None or sealing_key_id(text) == keyring.members
        return seal(plain, name, fresh.members if is_for_all else voters, fresh.new_nonce())

    return PutKeyring(keyring, after, tuple((n, seal_anew(n, text)) for n, text in secrets.items()))
