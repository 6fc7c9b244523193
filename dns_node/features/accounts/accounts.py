"""Accounts for programs, which authenticate with a token, and for people, who use a password.

An account's name is stored in the form of the name of its TSIG key (`wire.account_names`).
A token or session cookie consists of the account name, ``_`` and 48 hexadecimal digits. The cluster
stores only its SHA-256 hash, which is sufficient for a random secret.
"""

import hmac
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from hashlib import sha256
from random import Random

from msgspec.structs import replace

from dns_node.cluster.operations.conditions import AccountIs, Precondition, SecretIs
from dns_node.cluster.operations.secrets import (
    ACCOUNT_OCTETS_MAX,
    TSIG_SECRETS,
    PutAccount,
    PutSecret,
)
from dns_node.cluster.operations.well_formed import is_id
from dns_node.diagnostics.errors import InputError, Problem, StoreError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.accounts.versions import VersionCheck, compute_version
from dns_node.service.access.rule_warnings import check_new_rules
from dns_node.service.access.rules import parse_rule
from dns_node.service.changes.replicated_store import ReplicatedStore
from dns_node.service.reports.answer import TOKEN_ALREADY_SHOWN, Answer, Done, Refused
from dns_node.service.requests.request import NO_OPTIONS, Actor, Edits, Options, actor_of
from dns_node.service.requests.resources import Resource
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import OF_PROVIDER, AccountRow
from dns_node.wire.account_names import display_name, is_mail_address
from dns_node.wire.key_names import is_key_text

RULES_OCTETS_MAX = 4000
SECRET_OCTETS = 24
IDENTITY_OCTETS = 8

ADMINISTRATOR = "admin"
"""The account that the LOGIN command creates on first use."""

_FIRST_NAMES = re.compile(r"[a-z0-9](?:[a-z0-9.-]{0,61}[a-z0-9])?", re.ASCII)
"""Account names that release 0.1.0 allowed. Some, like ``a..b``, are not valid domain names."""


@dataclass(frozen=True, slots=True)
class NewAccount:
    """A newly created account. Its *token* ('' if it has none) is shown once and never stored."""

    name: str
    token: str
    done: Done


def check_account(name: str, rules: Sequence[str]) -> None:
    """Validate an account's *name* and *rules*. Raises InputError with every problem."""
    problems = []
    if not _is_name(name):
        what = "the name is too long, has an empty part between dots, or has invalid characters."
        hint = "For example: anna, anna@example.org, dhcp_key, ns2.example.com"
        problems.append(Problem(display_name(name)[:63], what, hint))
    if not rules:
        problems.append(Problem("", "an account needs a rule.", "For example: allow read"))
    for rule in rules:
        try:
            parse_rule(rule)
        except InputError as error:
            problems += error.problems
    if sum(len(rule.encode()) for rule in rules) > RULES_OCTETS_MAX:
        problems = [Problem("", f"the rules have more than {RULES_OCTETS_MAX} octets together.")]
    if problems:
        raise InputError(problems)


def is_provider_account(row: AccountRow) -> bool:
    """Return whether the user of the account *row* logs in through an external identity provider
    (single sign-on)."""
    return row.identity.startswith(OF_PROVIDER)


def require_local(name: str, row: AccountRow | None) -> None:
    """Raise InputError if the account is managed by the identity provider. A password, token or
    login link would keep working after the provider has revoked the user's access."""
    if row is not None and is_provider_account(row):
        what = f"{name} logs in through the identity provider, whose groups decide the rights."
        raise InputError([Problem("", what, "Change openid.groups, or use another account.")])


def _is_name(name: str) -> bool:
    if _FIRST_NAMES.fullmatch(name):
        return True
    return len(name) <= ACCOUNT_OCTETS_MAX and (is_key_text(name) or is_mail_address(name))


async def make_account(
    store: ReplicatedStore,
    actor: Actor,
    name: str,
    rules: Sequence[str],
    secret: bytes | None,
    password: str | None = None,
    resets_totp: bool = False,
    options: Options = NO_OPTIONS,
    *,
    rng: Random,
    is_new: bool = False,
    versions: VersionCheck | None = None,
) -> NewAccount | Answer:
    """Create the account *name*, or replace its *rules*. With *is_new*, it must not exist yet.

    *secret* is `SECRET_OCTETS` random octets for a new token, or None to keep the current token.
    *password* is the hash of a new password, and *resets_totp* turns off one-time passwords.
    A dry run returns no token. A retry of a request that already created a token is
    refused, because a token is shown only once. Raises InputError for an invalid name or rule.
    """
    check_account(name, rules)
    token = "" if secret is None else compose_token(name, secret)
    texts = tuple(" ".join(rule.split()) for rule in rules)

    identity = rng.randbytes(IDENTITY_OCTETS).hex()

    def edit(row: AccountRow | None) -> AccountRow:
        require_local(name, row)
        row = row or AccountRow("", (), str(actor), identity=identity)
        check_new_rules(texts, row.rules)
        row = replace(
            row,
            rules=texts,
            token_hash=hash_of(token) if token else row.token_hash,
            has_totp=row.has_totp and not resets_totp,
        )
        return row if password is None else replace(row, password=password, sessions=(), links=())

    answer = await change_account(
        store, actor, name, edit, options=options, is_new=is_new, versions=versions
    )
    if not isinstance(answer, Done):
        return answer
    if options.is_dry_run:
        return NewAccount(name, "", answer)
    with store.snapshot() as snapshot:
        row = snapshot.account(name)
    if options.operation and token and (row is None or row.token_hash != hash_of(token)):
        return Refused.because(Code.CONFLICT, f"{TOKEN_ALREADY_SHOWN}.")
    return NewAccount(name, token, answer)


async def change_account(
    store: ReplicatedStore,
    actor: Actor,
    name: str,
    edit: Callable[[AccountRow | None], AccountRow | None],
    *secrets: PutSecret,
    options: Options = NO_OPTIONS,
    is_new: bool = False,
    versions: VersionCheck | None = None,
) -> Answer:
    """Replace the account *name* with the result of *edit*, atomically with its *secrets*. For
    *edit*, None stands for an account that does not exist. With *is_new*, an existing account is
    not changed. Raises ActionError if the account does not have a version that *versions* expects.
    """
    key_name = TSIG_SECRETS + name

    async def plan() -> Edits:
        snapshot = store.shared_snapshot()
        if versions is not None:
            versions.require(snapshot, name)
        before, key = None if is_new else snapshot.account(name), snapshot.secret(key_name)
        after = edit(before)
        if versions is not None and after is not None:
            new_key = next((each.sealed for each in secrets if each.name == key_name), key)
            versions.saved = compute_version(after, new_key)
        conditions: tuple[Precondition, ...] = (AccountIs(name, before),)
        # A precondition can't name the key of an account whose name is of the greatest length.
        if versions is not None and versions.if_match is not None and is_id(key_name):
            conditions += (SecretIs(key_name, key),)
        return Edits((*secrets, PutAccount(name, after)), conditions)

    return await store.change_as_planned(actor, (Resource.account(name),), plan, options)


def find_actor(snapshot: LmdbReader, token: str, interface: str, address: str) -> Actor | None:
    """Authenticate *token*, which a client at *address* sent to *interface*. Return the client's
    identity and permissions, or None if the token is invalid."""
    name, account = find_account(snapshot, token)
    if account is None or not is_token_of(account, token):
        return None
    return actor_of(name, account, interface, address, account.token_hash)


def is_token_of(account: AccountRow | None, token: str) -> bool:
    """Return whether *account* exists and has this *token*."""
    return account is not None and hmac.compare_digest(account.token_hash, hash_of(token))


def find_account(snapshot: LmdbReader, token: str) -> tuple[str, AccountRow | None]:
    """Return the account name at the start of *token*, and the stored account (None if there is
    none). The token is not verified. Raises StoreError if this node has no cluster yet."""
    name, _, _ = token.rpartition("_")
    account = snapshot.account(name) if _is_name(name) else None
    if account is None:
        require_cluster(snapshot)
    return name, account


def require_cluster(snapshot: LmdbReader) -> None:
    """Raise StoreError if this node has not joined a cluster yet, and so has no accounts."""
    if not snapshot.cluster_uuid():
        raise StoreError("This node does not know its cluster yet; try again.")


def compose_token(name: str, rng: bytes) -> str:
    """Return a token for the account *name* from `SECRET_OCTETS` random octets."""
    assert len(rng) == SECRET_OCTETS
    return f"{name}_{rng.hex()}"


def hash_of(token: str) -> str:
    """Return the hash of *token* that the cluster stores."""
    return sha256(token.encode(errors="replace")).hexdigest()
