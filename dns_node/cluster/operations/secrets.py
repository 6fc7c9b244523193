"""Change secrets, the keys that seal them, and accounts.

The history says that a secret has changed but never holds its value, so UNDO can't restore one.
"""

from collections.abc import Iterator, Sequence

import msgspec

from dns_node.cluster.operations.conditions import RESEAL_SINCE, renewed_at_once
from dns_node.cluster.operations.draft import Draft
from dns_node.cluster.operations.needs import (
    DENIALS_SINCE,
    EXCEPTIONS,
    PAUSE,
    PAUSE_SINCE,
    PRINCIPALS_SINCE,
    SIGNING,
    AuthorizationContext,
    Need,
    is_denial,
    names_principals,
    names_verb,
)
from dns_node.cluster.operations.operation import LogOperation
from dns_node.cluster.operations.sealing import sealing_key_id
from dns_node.cluster.operations.well_formed import ID_OCTETS_MAX, TEXT_OCTETS_MAX, is_id
from dns_node.store.history import SecretChanged
from dns_node.store.rows import AccountRow, Keyring, totp_secret
from dns_node.wire.key_names import is_key_text

TSIG_SECRETS = "tsig "
"""Name prefix of the secrets that hold the accounts' TSIG keys (`features.accounts.tsig_keys`)."""
ACCOUNT_OCTETS_MAX = ID_OCTETS_MAX
"""Maximum length of an account name.  The names of an account's secrets add a prefix, and need
schema 2 if they exceed this length."""
SESSIONS_MAX = 20
"""Maximum number of sessions per account."""
LINKS_MAX = 2
"""An account has at most one invitation and one reset link."""
PEOPLE_SINCE = 14
"""The first schema with stored links, the right `exceptions`, and mail addresses as account names
that are too long for DNS."""
EARLIER_EXPORTS_SINCE = 20
"""The first schema with `Keyring.was_exported`."""
KEY_EXPORTED = "cluster key exported"
"""The line that an export leaves in the history."""

_OF_ACCOUNTS = TSIG_SECRETS, totp_secret("")


class PutSecret(LogOperation, frozen=True, tag="secret"):
    """Store the encrypted value *sealed* as the secret *name*. It must be encrypted with a current
    key, because a removed member may know an earlier one."""

    name: str
    sealed: str

    def validation_error(self) -> str:
        return "" if _is_secret(self.name, self.sealed) else "name or sealed text is malformed"

    def needed_schema(self) -> int:
        return _schema_for_secret(self.name)

    def execute(self, draft: Draft) -> None:
        if not is_in_force(_keyring(draft), self.sealed):
            draft.refuse(
                f"the keys were renewed while the secret {self.name} was written; try again"
            )
            return
        draft.effects.secrets[self.name] = self.sealed
        draft.others.append(str(SecretChanged(self.name)))

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        if self.name.startswith(SIGNING):
            return  # It has no effect without the accompanying `PutSigned`, which is checked.
        yield Need("accounts" if self.name.startswith(TSIG_SECRETS) else "all")


class PutKeyring(LogOperation, frozen=True, tag="keyring"):
    """Replace the keyring *before* (None if there is none yet) with *after*, and re-encrypt the
    secrets.

    *secrets* holds (name, value encrypted with the new keys); the value is None for a secret that
    was lost because no key could decrypt it. The command is refused if the keyring has changed
    meanwhile, or if one of `renewed_at_once` would keep an earlier key. The precondition
    `SecretsAre` keeps it from overwriting a secret that has changed meanwhile.
    """

    before: Keyring | None
    after: Keyring
    secrets: tuple[tuple[str, str | None], ...] = ()

    def validation_error(self) -> str:
        is_right = all(_is_secret(name, sealed) for name, sealed in self.secrets)
        is_right = is_right and sealing_key_id(self.after.sealed) == self.after.voters
        return "" if is_right else "keyring or secret is malformed"

    def needed_schema(self) -> int:
        return max((_schema_for_secret(name) for name, _ in self.secrets), default=1)

    def execute(self, draft: Draft) -> None:
        if _keyring(draft) != self.before:
            draft.refuse("the cluster's keys have changed meanwhile; try again")
            return
        secrets = dict(renewed_at_once(draft.snapshot)) | draft.effects.secrets | dict(self.secrets)
        if not all(is_in_force(self.after, each) for each in secrets.values() if each is not None):
            draft.refuse("a secret has changed while the keys were renewed; try again")
            return
        was_exported = self.after.was_exported and draft.meta.schema >= EARLIER_EXPORTS_SINCE
        draft.effects.keyring = msgspec.structs.replace(self.after, was_exported=was_exported)
        removed = ", ".join(node for node, _ in self.before.stale) if self.before else ""
        is_replaced = self.before is not None and draft.meta.schema >= 8
        why = "replaced" if is_replaced else "created"
        if removed:
            why = f"renewed after the removal of {removed}"
        draft.others.append(f"cluster keys {why}")
        _put_secrets(draft, self.secrets)


class Reseal(LogOperation, frozen=True, tag="reseal"):
    """Replace those of *secrets* (as in `PutKeyring`) that still have an earlier key; the others
    have been written meanwhile. It has no effect unless *key* is the id of the voters' key."""

    key: str
    secrets: tuple[tuple[str, str | None], ...]

    since = RESEAL_SINCE
    is_alone = True

    def validation_error(self) -> str:
        is_right = all(_is_secret(*each) for each in self.secrets)
        keys = {sealing_key_id(sealed) for _, sealed in self.secrets if sealed}
        return "" if is_right and keys <= {self.key} else "a secret is malformed"

    def execute(self, draft: Draft) -> None:
        keyring, stored = _keyring(draft), draft.snapshot.secret
        if keyring is None or keyring.voters != self.key:
            return
        old = {n for n, _ in self.secrets if (text := stored(n)) and not is_in_force(keyring, text)}
        _put_secrets(draft, [each for each in self.secrets if each[0] in old])


def _put_secrets(draft: Draft, secrets: Sequence[tuple[str, str | None]]) -> None:
    draft.effects.secrets.update(secrets)
    if lost := [name for name, sealed in secrets if sealed is None]:
        draft.others.append(f"secrets lost with their key: {', '.join(lost)}")


class PutAccount(LogOperation, frozen=True, tag="account"):
    """Create or change the account *name*, or delete it if *account* is None.  The history records
    what changed, but no token, password or hash."""

    name: str
    account: AccountRow | None

    is_repeatable = True

    def validation_error(self) -> str:
        return "" if _is_account(self.name, self.account) else "name or rules are too long"

    def needed_schema(self) -> int:
        if self.account is not None and any(names_verb(each, PAUSE) for each in self.account.rules):
            return PAUSE_SINCE
        if self.account is not None and (
            self.account.links
            or any(names_verb(each, EXCEPTIONS) for each in self.account.rules)
            or ("\\064" in self.name and not is_key_text(self.name))
        ):
            return PEOPLE_SINCE
        if self.account is not None and any(map(names_principals, self.account.rules)):
            return PRINCIPALS_SINCE
        if self.account is not None and any(map(is_denial, self.account.rules)):
            return DENIALS_SINCE
        return 1 if self.account is None else _schema_for_secret(totp_secret(self.name))

    def execute(self, draft: Draft) -> None:
        name, account = self.name, self.account
        accounts = draft.effects.accounts
        before = accounts[name] if name in accounts else draft.snapshot.account(name)
        accounts[name] = account
        draft.others += [f"account {name} {what}" for what in _describe(before, account)]
        if account is None or not account.has_totp:
            secret = totp_secret(name)
            if draft.snapshot.secret(secret) is not None:
                draft.effects.secrets[secret] = None

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        yield Need("accounts")


def _describe(before: AccountRow | None, account: AccountRow | None) -> Iterator[str]:
    if account is None:
        yield "deleted"
        return
    before = before or AccountRow("", ())
    if account.rules != before.rules:
        yield f"may: {'; '.join(account.rules)}"
    if account.token_hash != before.token_hash:
        yield "has a new token" if account.token_hash else "has no token any more"
    if account.password != before.password:
        yield "has a new password" if account.password else "has no password any more"
    if account.has_totp != before.has_totp:
        yield f"needs {'a' if account.has_totp else 'no'} one-time password"
    for link in account.links:
        if link not in before.links:
            yield "has a link to reset its password" if link.resets_password else "was invited"
    old, new = ({each.cookie_hash for each in row.sessions} for row in (before, account))
    if new - old:
        yield "logged in"
    elif old - new:
        yield "logged out"


class NoteExport(LogOperation, frozen=True, tag="exported"):
    """Record that the operator has exported the voters' encryption key with the id *key*."""

    key: str

    def validation_error(self) -> str:
        return "" if len(self.key) <= ID_OCTETS_MAX else "the key's id is malformed"

    def execute(self, draft: Draft) -> None:
        keyring = _keyring(draft)
        if keyring is None or keyring.voters != self.key:
            draft.refuse("this is not the cluster key in force; export it again")
        elif keyring.is_exported:
            draft.note("the cluster key was exported before")
        else:
            draft.effects.keyring = msgspec.structs.replace(keyring, is_exported=True)
            draft.others.append(KEY_EXPORTED)


def mark_stale(draft: Draft, node: str, role: str) -> None:
    """Mark the cluster keys as needing renewal, because *node* was removed and still knows the keys
    that members with its *role* have."""
    keyring = _keyring(draft)
    if keyring is not None:
        stale = (*keyring.stale, (node, role))
        draft.effects.keyring = msgspec.structs.replace(keyring, stale=stale)


def _keyring(draft: Draft) -> Keyring | None:
    return draft.effects.keyring or draft.snapshot.keyring()


def is_in_force(keyring: Keyring | None, sealed: str) -> bool:
    """Return whether *sealed* was encrypted with a current key."""
    return keyring is not None and sealing_key_id(sealed) in (keyring.voters, keyring.members)


def _schema_for_secret(name: str) -> int:
    return 2 if len(name.encode()) > ID_OCTETS_MAX else 1


def _is_secret(name: str, sealed: str | None) -> bool:
    is_named = is_id(name) or (name.startswith(_OF_ACCOUNTS) and is_id(name.partition(" ")[2]))
    return is_named and (sealed is None or sealing_key_id(sealed) is not None)


def _is_account(name: str, account: AccountRow | None) -> bool:
    if account is None:
        return is_id(name)
    hashes = (account.token_hash, *(session.cookie_hash for session in account.sessions))
    hashes += tuple(link.code_hash for link in account.links)
    details = (text for each in account.sessions for text in (each.address, each.browser))
    return (
        len(name.encode()) <= ACCOUNT_OCTETS_MAX
        and sum(len(rule.encode()) for rule in account.rules) <= TEXT_OCTETS_MAX
        and len(account.password.encode()) <= ID_OCTETS_MAX
        and len(account.sessions) <= SESSIONS_MAX
        and len(account.links) <= LINKS_MAX
        and all(len(text.encode()) <= ID_OCTETS_MAX for text in (*hashes, *details))
        and 0 <= account.totp_step < 1 << 63
    )
