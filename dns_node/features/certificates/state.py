"""What the cluster stores about its certificate.

The certificate, its key and the progress of the next order are one secret. It is sealed with the
key that all members have, because edges serve TLS too. The key of the account at the authority is
another secret, which only voters can open.
"""

from collections.abc import Mapping
from dataclasses import fields, replace
from hashlib import sha256
from random import Random
from typing import Final, Self

import msgspec
from cryptography import x509
from msgspec import Struct

from dns_node.cluster.operations.conditions import SecretIs
from dns_node.cluster.operations.sealing import NONCE_SIZE_OCTETS, seal, sealing_key_id, unseal
from dns_node.cluster.operations.secrets import PutSecret
from dns_node.config.acme_section import AcmeSection
from dns_node.config.list_passwords import hide_keys
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import is_in_file, read_shared
from dns_node.diagnostics.errors import StoreError
from dns_node.service.requests.request import Edits
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.rrset import WireName

SECRET: Final = "acme certificate"  # noqa: S105
SETTINGS: Final = {f"acme.{field.name}": field.name for field in fields(AcmeSection)}
"""The fields of `AcmeSection` by the names of their settings."""


class KeyMissingError(StoreError):
    """This node lacks the cluster key that seals a secret."""

    def __init__(self) -> None:
        super().__init__("this node does not have the cluster key that encrypts the certificate.")


class OrderError(Exception):
    """An attempt to get a certificate has failed; the text says why. *wait_s* is the time for which
    the authority wants no further request."""

    def __init__(self, text: str, wait_s: float = 0.0):
        super().__init__(text)
        self.wait_s = wait_s


class Request(Struct, frozen=True):
    """The settings that determine a certificate. If they change, a new one is needed."""

    names: tuple[str, ...]
    directory: str
    profile: str | None

    def __post_init__(self) -> None:
        # It is the same authority, whether the keys in its URL are hidden or not.
        msgspec.structs.force_setattr(self, "directory", hide_keys(self.directory))

    @classmethod
    def of(cls, section: AcmeSection) -> Self:
        """Return what *section* asks for."""
        return cls(tuple(sorted(section.names)), section.directory or "", section.profile)


class Issued(Struct, frozen=True):
    """A certificate. *pem* holds its key and its chain. *window* is the period in which the
    authority last suggested to renew it, and *renew_s* the chosen moment. Times are Unix times."""

    request: Request
    pem: bytes
    obtained_s: float
    expires_s: float
    renew_s: float
    window: tuple[float, float] | None = None

    @property
    def lifetime_s(self) -> float:
        """The time for which the certificate was valid when it arrived."""
        return self.expires_s - self.obtained_s

    def certificate(self) -> x509.Certificate:
        """Return the first certificate of the chain."""
        return x509.load_pem_x509_certificates(self.pem)[0]


class Order(Struct, frozen=True):
    """An order at the authority, and the private *key* (PEM) of its future certificate."""

    url: str
    key: bytes


class Attempts(Struct, frozen=True):
    """The attempts to get the certificate for *request*, since the last one was issued.

    *order* is unfinished, and any leader may continue it. *problem* says why the last of *failures*
    attempts failed; *options* identifies the other settings at that time. The next attempt is not
    before *retry_s*, which is our own back-off, nor before *held_until_s*, which the authority set.
    While a challenge of the running attempt is failing, *problem* has the authority's reason.
    """

    request: Request
    order: Order | None = None
    failures: int = 0
    problem: str = ""
    options: str = ""
    retry_s: float = 0.0
    held_until_s: float = 0.0


class Challenge(Struct, frozen=True):
    """A TXT record with *value* that the cluster has added at *owner* in the zone at *apex*."""

    apex: WireName
    owner: WireName
    value: str

    @property
    def rdata(self) -> bytes:
        """The record's data in wire format."""
        return bytes([len(self.value)]) + self.value.encode()


class State(Struct, frozen=True):
    """The contents of the secret. *challenges* lists the records that have yet to be removed.
    *is_renewal_requested* is true from ``CERTIFICATE renew`` until a new certificate arrives."""

    issued: Issued | None = None
    attempts: Attempts | None = None
    challenges: tuple[Challenge, ...] = ()
    is_renewal_requested: bool = False

    def issued_for(self, section: AcmeSection) -> Issued | None:
        """Return the certificate, if it is the one that *section* asks for."""
        return self.issued if self.issued and self.issued.request == Request.of(section) else None

    def attempts_for(self, section: AcmeSection) -> Attempts:
        """Return the attempts to get the certificate that *section* asks for."""
        request, attempts = Request.of(section), self.attempts
        return attempts if attempts and attempts.request == request else Attempts(request)


def effective_section(
    snapshot: StoreSnapshot, settings: Settings, changed: Mapping[str, str | None] | None = None
) -> AcmeSection:
    """Return the section `acme` as it applies to this node, after the *changed* settings (JSON by
    name). Stored values come from *snapshot*, because *settings* may lag behind it."""
    values = {
        field: read_shared(name, (changed or {}).get(name, snapshot.setting(name)))
        for name, field in SETTINGS.items()
        if not is_in_file(settings, name)
    }
    return replace(settings.acme, **values)


def read_state(snapshot: StoreSnapshot, keys: Mapping[str, bytes]) -> State:
    """Return the stored state. Raises KeyMissingError if none of *keys* is the one that seals
    it."""
    plain = read_secret(snapshot, SECRET, keys)
    return State() if plain is None else msgspec.msgpack.decode(plain, type=State)


def write_state(
    snapshot: StoreSnapshot, state: State, keys: Mapping[str, bytes], rng: Random
) -> Edits:
    """Return the change that replaces the state in *snapshot*. Raises KeyMissingError."""
    keyring = snapshot.keyring()
    key = keys.get(keyring.members) if keyring else None
    return write_secret(snapshot, SECRET, msgspec.msgpack.encode(state), key, rng=rng)


def read_secret(snapshot: StoreSnapshot, name: str, keys: Mapping[str, bytes]) -> bytes | None:
    """Return the secret *name*, or None if it is absent or damaged. Raises KeyMissingError, so that
    a secret that other members can open is never mistaken for an absent one."""
    sealed = snapshot.secret(name)
    if sealed is not None and sealing_key_id(sealed) not in keys:
        raise KeyMissingError
    return None if sealed is None else unseal(sealed, name, keys)


def write_secret(
    snapshot: StoreSnapshot,
    name: str,
    plain: bytes,
    key: bytes | None,
    *,
    rng: Random,
) -> Edits:
    """Return the change that replaces the secret *name* in *snapshot* with *plain*, sealed with
    *key*. Raises KeyMissingError if there is no key."""
    if key is None:
        raise KeyMissingError
    sealed = seal(plain, name, key, rng.randbytes(NONCE_SIZE_OCTETS))
    return Edits((PutSecret(name, sealed),), (SecretIs(name, snapshot.secret(name)),))


def account_secret(section: AcmeSection) -> str:
    """Return the name of the secret with the account key. Each authority and each external account
    has its own, because the credentials of an external account may work only once."""
    key_id = section.external_account.key_id if section.external_account else ""
    return f"acme account {sha256(f'{section.directory} {key_id}'.encode()).hexdigest()[:16]}"
