"""Encrypt ("seal") secrets, so that logs, stores and backups reveal nothing without the cluster's
keys.

A sealed text is ``v1.``, the key's id (16 hexadecimal digits), ``.``, and base64 of a 12-octet
nonce and the AES-256-GCM ciphertext; the associated data is the name of the secret.  Each node
keeps its keys in a separate file (mode 0600) next to its store. A backup contains the voters' key
only until the first export. `keyring` describes the keys, `members.key_exchange` how nodes
exchange them.
"""

import base64
import binascii
import hmac
import re
from collections.abc import Iterator, Mapping
from hashlib import sha256

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

KEY_SIZE_OCTETS = 32
NONCE_SIZE_OCTETS = 12
KEY_ID_SIZE_OCTETS = 8

_SEALED = re.compile(r"v1\.([0-9a-f]{16})\.([A-Za-z0-9+/=]+)")


def key_id(key: bytes) -> str:
    """Return the id of a key: 16 hexadecimal digits that reveal nothing about it."""
    return sha256(b"dns-node cluster key\0" + key).digest()[:KEY_ID_SIZE_OCTETS].hex()


def authentication_key(key: bytes) -> bytes:
    """Return the 32 octets that authenticate backups.  They are derived from *key* and useless for
    anything else."""
    return hmac.digest(key, b"dns-node backup", "sha256")


def shared_cache_key(key: bytes) -> bytes:
    """Derive the HMAC key for shared cache entries from the *key* that all members hold."""
    return hmac.digest(key, b"dns-node shared cache", "sha256")


def sealing_key_id(sealed: str) -> str | None:
    """Return the id of the key that encrypted *sealed*, or None if the text is malformed."""
    match = _SEALED.fullmatch(sealed)
    return match[1] if match is not None else None


def seal(plain: bytes, name: str, key: bytes, nonce: bytes) -> str:
    """Encrypt *plain* as the value of the secret *name*; *nonce* is 12 fresh random octets."""
    assert len(key) == KEY_SIZE_OCTETS and len(nonce) == NONCE_SIZE_OCTETS
    octets = nonce + AESGCM(key).encrypt(nonce, plain, name.encode())
    return f"v1.{key_id(key)}.{base64.b64encode(octets).decode()}"


def unseal(sealed: str, name: str, keys: Mapping[str, bytes]) -> bytes | None:
    """Decrypt the secret *name* with the matching key in *keys* (by id); return None on failure."""
    match = _SEALED.fullmatch(sealed)
    key = keys.get(match[1]) if match is not None else None
    if match is None or key is None:
        return None
    try:
        octets = base64.b64decode(match[2], validate=True)
        nonce, hidden = octets[:NONCE_SIZE_OCTETS], octets[NONCE_SIZE_OCTETS:]
        return AESGCM(key).decrypt(nonce, hidden, name.encode())
    except InvalidTag, binascii.Error, ValueError:
        return None


def compose_keys(keys: Mapping[str, bytes]) -> bytes:
    """Return the contents of a key file: one hexadecimal line for each of *keys*, the newest
    last."""
    head = b"# Keys of the cluster: they open its secrets.\n"
    return head + b"".join(key.hex().encode() + b"\n" for key in keys.values())


def parse_keys(octets: bytes) -> dict[str, bytes]:
    """Return the keys in a key file by id, the newest last; malformed lines are skipped."""
    return {key_id(key): key for key in _keys_in(octets)}


def _keys_in(octets: bytes) -> Iterator[bytes]:
    for line in octets.split(b"\n"):
        if re.fullmatch(rb"[0-9a-f]{64}", line.strip()):
            yield bytes.fromhex(line.decode())
