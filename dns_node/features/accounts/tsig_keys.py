"""TSIG keys (RFC 8945): secrets that an account shares with another server or an update client.

A key has the name and the permissions of its account. The secret is stored in the Raft log,
encrypted with a key that only voters have, so edge nodes (non-voting replicas) can't read it.
"""

import base64
import binascii
import json
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from random import Random
from typing import Final

from msgspec.structs import replace

from dns_node.cluster.operations.sealing import unseal
from dns_node.cluster.operations.secrets import TSIG_SECRETS, PutSecret
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.features.accounts.accounts import (
    IDENTITY_OCTETS,
    change_account,
    check_account,
    require_local,
)
from dns_node.features.accounts.versions import VersionCheck
from dns_node.service.access.rule_warnings import check_new_rules
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Answer
from dns_node.service.requests.request import NO_OPTIONS, Actor, Options
from dns_node.service.requests.sealed_settings import seal_for_voters
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import AccountRow
from dns_node.wire.key_names import is_key_text
from dns_node.wire.names import parse_name
from dns_node.wire.tsig import ALGORITHMS, TsigKey, algorithm_text, parse_algorithm

ALGORITHM: Final = "hmac-sha256"
MD5: Final = "hmac-md5"
SECRET_OCTETS: Final = 32
SECRET_OCTETS_MIN: Final = 10
SECRET_OCTETS_MAX: Final = 512

_TEXT = re.compile(r"(?:(hmac-[a-z0-9.-]+):)?([a-z0-9+/]+={0,2})", re.ASCII | re.IGNORECASE)


@dataclass(frozen=True, slots=True)
class SharedSecret:
    """The *secret* of a key and its *algorithm*, such as ``hmac-sha256``."""

    algorithm: str
    secret: bytes

    @property
    def text(self) -> str:
        """The secret in Base64."""
        return base64.b64encode(self.secret).decode()

    @property
    def warnings(self) -> tuple[str, ...]:
        """Warnings for the person who stores this key."""
        what = f"{MD5} is obsolete (RFC 8945). Change to {ALGORITHM} if the client supports it."
        return (what,) if self.algorithm == MD5 else ()

    def clause(self, name: str) -> str:
        """Return the key as a BIND ``key`` statement."""
        return f'key "{name}" {{ algorithm {self.algorithm}; secret "{self.text}"; }};'

    def option(self, name: str) -> str:
        """Return the key in the format of ``dig -y`` and Knot's tools."""
        return f"{self.algorithm}:{name}:{self.text}"


def new_secret(rng: Random, algorithm: str = ALGORITHM) -> SharedSecret:
    """Return a new random secret."""
    return SharedSecret(algorithm, rng.randbytes(SECRET_OCTETS))


def parse_secret(text: str) -> SharedSecret:
    """Parse a secret of the form ``[ALGORITHM:]BASE64``. Raises InputError if it is invalid."""
    match = _TEXT.fullmatch(text)
    algorithm = parse_algorithm((match and match[1]) or ALGORITHM)
    known = ", ".join(map(algorithm_text, ALGORITHMS))
    if match is None or algorithm is None:
        what = "is not a TSIG secret: expected ALGORITHM:BASE64, without the name of the key."
        raise InputError([Problem("the secret", what, f"Algorithms: {known}.")])
    try:
        secret = base64.b64decode(match[2], validate=True)
    except binascii.Error:
        raise InputError([Problem("the secret", "is not in Base64.")]) from None
    if not SECRET_OCTETS_MIN <= len(secret) <= SECRET_OCTETS_MAX:
        what = f"has {len(secret)} octets; expected {SECRET_OCTETS_MIN} to {SECRET_OCTETS_MAX}."
        raise InputError([Problem("the secret", what)])
    return SharedSecret(algorithm_text(algorithm), secret)


async def make_tsig_key(
    api: NodeApi,
    actor: Actor,
    name: str,
    rules: Sequence[str],
    shared: SharedSecret,
    options: Options = NO_OPTIONS,
    *,
    is_new: bool = False,
    made_by: str = "",
    versions: VersionCheck | None = None,
) -> Answer:
    """Set the TSIG key *shared* and the *rules* of the account *name*, creating the account if
    needed. Empty *rules* keep the current ones. With *is_new*, an existing account is not changed.
    *made_by* describes the creator. Raises InputError for an invalid name or rule."""
    if not is_key_text(name):
        raise InputError([Problem(name[:63], "the name of a TSIG key must be a domain name.")])
    texts = tuple(" ".join(rule.split()) for rule in rules)
    store = api.store
    await store.begin()
    with store.snapshot() as snapshot:
        before = snapshot.account(name)
        require_local(name, before)
        check_account(name, rules or (() if before is None else before.rules))
        check_new_rules(texts, before.rules if before else ())
        identity = before.identity if before else api.rng.randbytes(IDENTITY_OCTETS).hex()
        plain = json.dumps([identity, shared.algorithm, shared.text]).encode()
        sealed = seal_for_voters(snapshot, name, TSIG_SECRETS + name, plain, store.keys(), api.rng)

    def edit(row: AccountRow | None) -> AccountRow:
        row = row or AccountRow("", (), made_by or str(actor))
        return replace(row, rules=texts or row.rules, identity=identity)

    secret = PutSecret(TSIG_SECRETS + name, sealed)
    return await change_account(
        store, actor, name, edit, secret, options=options, is_new=is_new, versions=versions
    )


def tsig_accounts(snapshot: LmdbReader) -> Iterator[tuple[str, str]]:
    """Yield (account name, encrypted secret) for each account that was given a TSIG key."""
    for name, sealed in snapshot.secrets(TSIG_SECRETS):
        yield name.removeprefix(TSIG_SECRETS), sealed


def open_key(
    snapshot: LmdbReader, name: str, sealed: str, keys: Mapping[str, bytes]
) -> TsigKey | None:
    """Decrypt the TSIG key of the account *name* from *sealed*, using the cluster *keys*. Return
    None if this node can't decrypt it, or if it belonged to an earlier account with the same
    name."""
    account, plain = snapshot.account(name), unseal(sealed, TSIG_SECRETS + name, keys)
    if account is None or plain is None or not is_key_text(name):
        return None
    identity, algorithm, text = json.loads(plain)
    if identity != account.identity or (known := parse_algorithm(algorithm)) is None:
        return None
    return TsigKey(parse_name(name), known, base64.b64decode(text))
