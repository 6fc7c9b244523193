"""The file format of ``dns-node key export``: the voters' keys, encrypted with a passphrase.

The file is JSON, so it can be mailed, printed or copied as text::

    {"format": "dns-node keys", "version": 1, "cluster": UUID, "kdf": "scrypt", "log2_n": 17,
    "r": 8, "p": 1, "salt": BASE64, "cipher": "AES-256-GCM", "nonce": BASE64, "sealed": BASE64}

scrypt (RFC 7914) derives a key of 32 octets from the passphrase (UTF-8, Unicode form NFC) and the
salt. That key decrypts *sealed*, with ``dns-node keys 1 `` + the cluster's uuid as associated data.
The plaintext has one key per line as 64 hexadecimal digits, with the current key last.
"""

import unicodedata
from typing import Annotated, Literal

import msgspec
from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.kdf.scrypt import Scrypt

from dns_node.cluster.operations.sealing import KEY_SIZE_OCTETS, compose_keys, parse_keys
from dns_node.diagnostics.errors import InputError, Problem

SALT_SIZE_OCTETS = 16
LOG2_N = 17
"""The scrypt cost parameter, as recommended by OWASP. One passphrase guess costs 128 MiB of memory
and a third of a second."""
FILE_OCTETS_MAX = 1 << 20


class _KeyFile(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    format: Literal["dns-node keys"] = "dns-node keys"
    version: int = 1
    cluster: str
    kdf: Literal["scrypt"] = "scrypt"
    log2_n: Annotated[int, msgspec.Meta(ge=10, le=20)]
    r: Annotated[int, msgspec.Meta(ge=8, le=8)] = 8
    p: Annotated[int, msgspec.Meta(ge=1, le=1)] = 1
    salt: Annotated[bytes, msgspec.Meta(min_length=SALT_SIZE_OCTETS, max_length=64)]
    cipher: Literal["AES-256-GCM"] = "AES-256-GCM"
    nonce: Annotated[bytes, msgspec.Meta(min_length=12, max_length=12)]
    sealed: bytes


def compose_key_file(
    keys: dict[str, bytes], cluster_uuid: str, passphrase: str, salt: bytes, nonce: bytes,
    log2_n: int = LOG2_N,
) -> bytes:  # fmt: skip
    """Encrypt *keys* (the current one last) with *passphrase*, and return the file's contents.
    *salt* (16 octets) and *nonce* (12 octets) must be random."""
    sealing = AESGCM(_derive(passphrase, salt, log2_n))
    sealed = sealing.encrypt(nonce, compose_keys(keys), _associated(cluster_uuid))
    file = _KeyFile(cluster=cluster_uuid, log2_n=log2_n, salt=salt, nonce=nonce, sealed=sealed)
    return msgspec.json.format(msgspec.json.encode(file), indent=2) + b"\n"


def open_key_file(octets: bytes, passphrase: str, where: str) -> dict[str, bytes]:
    """Decrypt a key file and return the voters' keys by id, with the key that was current at export
    last. Raises InputError, naming *where*, when the file is malformed or damaged, or the
    passphrase is wrong."""
    file = _parse(octets, where)
    opening = AESGCM(_derive(passphrase, file.salt, file.log2_n))
    try:
        keys = parse_keys(opening.decrypt(file.nonce, file.sealed, _associated(file.cluster)))
    except InvalidTag, ValueError:
        raise _refusal(where, "the passphrase is wrong, or the file is damaged.") from None
    if not keys:
        raise _refusal(where, "holds no key.")
    return keys


def _parse(octets: bytes, where: str) -> _KeyFile:
    try:
        file = msgspec.json.decode(octets, type=_KeyFile)
    except msgspec.MsgspecError, UnicodeDecodeError, RecursionError:
        what = "is not a key file of this release, or is damaged."
        raise _refusal(where, what, "`dns-node key export FILE` writes one.") from None
    if file.version != 1:
        what = f"is a key file of version {file.version}, and this release reads 1."
        raise _refusal(where, what, "Use the release that wrote it, or a newer one.")
    return file


def _derive(passphrase: str, salt: bytes, log2_n: int) -> bytes:
    # Keyboards differ in whether they combine a letter and its accent into one character.
    octets = unicodedata.normalize("NFC", passphrase).encode()
    return Scrypt(salt=salt, length=KEY_SIZE_OCTETS, n=1 << log2_n, r=8, p=1).derive(octets)


def _associated(cluster_uuid: str) -> bytes:
    return b"dns-node keys 1 " + cluster_uuid.encode()


def _refusal(where: str, what: str, hint: str = "") -> InputError:
    return InputError([Problem(where, what, hint)])
