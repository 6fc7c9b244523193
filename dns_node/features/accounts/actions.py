"""Actions that list, create, change and delete accounts."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Annotated

from msgspec import Meta, Struct, structs

from dns_node.cluster.operations.conditions import AccountIs
from dns_node.cluster.operations.needs import is_denial, names_principals
from dns_node.cluster.operations.secrets import TSIG_SECRETS
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.messages import Hint, Severity
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.accounts import accounts
from dns_node.features.accounts.logins import Logins
from dns_node.features.accounts.missing_zones import warn_of_missing_devices, warn_of_missing_zones
from dns_node.features.accounts.sessions import Password, refusal_of_password
from dns_node.features.accounts.tsig_keys import MD5, make_tsig_key, new_secret, parse_secret
from dns_node.features.accounts.versions import VersionCheck, compute_version
from dns_node.service.access.rules import VERBS, Need, with_fixed_day
from dns_node.service.actions import messages
from dns_node.service.actions.action import action
from dns_node.service.actions.creation import only_new
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError, from_answer
from dns_node.service.actions.messages import Changed
from dns_node.service.actions.results import Result, changed, options_of
from dns_node.service.actions.times import local_now
from dns_node.service.actions.tokens import quote
from dns_node.service.reports.answer import TOKEN_ALREADY_SHOWN, Done
from dns_node.service.requests.request import Actor
from dns_node.store.rows import AccountRow
from dns_node.wire.account_names import account_name, display_name


class Account(Struct):
    """A program or person that may use this API, with its access rules. *display_name* is *name*
    without escapes; paths and logins accept both. To change the account only if nobody else has,
    send *version* in the header `If-Match`."""

    name: str
    rules: list[str]
    made_by: str = ""
    has_token: bool = True
    has_password: bool = False
    has_totp: bool = False
    has_tsig: bool = False
    has_provider: bool = False
    display_name: str = ""
    version: str = ""


class Accounts(Struct):
    """All accounts."""

    accounts: list[Account]


class NewAccount(Struct, forbid_unknown_fields=True):
    """The access rules (at least one) and credentials of an account.

    *token*: true issues a new token, false keeps the current one, and null issues one only for a
    new account.  *password* sets a login password and ends the account's sessions.  *reset_totp*
    turns off one-time passwords.  *tsig* gives the account a TSIG key, either with the given secret
    (`ALGORITHM:BASE64`) or, if empty, with a generated one; the token is then left unchanged.
    `hmac-md5` alone generates a key with that obsolete algorithm.
    """

    rules: Annotated[list[str], Meta(min_length=1)]
    token: bool | None = None
    password: Annotated[str, Meta(min_length=10, max_length=1000)] | None = None
    reset_totp: bool = False
    tsig: Annotated[str, Meta(max_length=800)] | None = None


class TokenRenewal(Struct, forbid_unknown_fields=True):
    """The account's *password*, which a login session without the right `accounts` must send."""

    password: Password = ""


@dataclass(frozen=True, slots=True)
class AccountSaved(Result):
    """An account that was created or changed. *effects* describe the change. *tsig_clause* is its
    new TSIG key, formatted for the configuration files of other servers."""

    credentials: messages.Credentials
    done: Done
    effects: tuple[str, ...]
    tsig_clause: str = ""
    keeps_token: bool = False

    def document(self) -> messages.Credentials:
        """Return the account with its new secrets."""
        return self.credentials


@dataclass(frozen=True, slots=True)
class AccountDeleted(Result):
    """The deletion of an account that had *rules*."""

    done: Done
    rules: tuple[str, ...]

    def document(self) -> Changed:
        """Return the API representation of the change."""
        return changed(self.done)


@action("GET /v1/accounts", Accounts, right=Need("accounts"))
async def list_accounts(call: Call) -> Accounts:
    """List the accounts and their rules."""
    with call.api.store.snapshot() as snapshot:
        return Accounts([
            Account(
                name,
                list(row.rules),
                row.made_by,
                bool(row.token_hash),
                bool(row.password),
                row.has_totp,
                snapshot.secret(f"{TSIG_SECRETS}{name}") is not None,
                accounts.is_provider_account(row),
                display_name(name),
                compute_version(row, snapshot.secret(f"{TSIG_SECRETS}{name}")),
            )
            for name, row in snapshot.accounts()
            if call.path.get("name", name) == name
        ])  # fmt: skip


@action(right=Need("accounts"))
async def show_account(call: Call) -> Accounts:
    """List one account, which must exist."""
    existing_account(call)
    return await list_accounts(call)


def unless_own_account(call: Call) -> list[Need]:
    """Require the right `accounts`, except for the caller's account. A token that may do nothing
    here, for example from another network or after its last day, can't lock its owner out."""
    actor, now_ms = call.actor, call.api.store.now_ms()
    is_own = actor.account is not None and actor.name == account_name(call.path["name"])
    is_in_force = is_own and any(actor.may_in_some_zone(verb, now_ms) for verb in VERBS)
    return [] if is_in_force else [Need("accounts")]


async def _renew_own_token(call: Call, name: str, before: AccountRow) -> AccountSaved:
    """Replace the token of the caller's account, which was *before*, and nothing else."""
    caller, options = call.actor, options_of(call)
    token = accounts.compose_token(name, call.api.rng.randbytes(accounts.SECRET_OCTETS))

    def edit(row: AccountRow | None) -> AccountRow:
        proof = row and (row.password if call.session else row.token_hash)
        if row is None or (row.identity, proof) != (caller.account, caller.proof):
            raise ActionError.of(Code.CONFLICT, "The account's credentials have just changed.")
        if not row.token_hash:
            what = "This account has no token, and only an administrator can give it one."
            raise ActionError.of(Code.FORBIDDEN, what)
        return structs.replace(row, token_hash=accounts.hash_of(token))

    # The write path would ask for the right `accounts`.
    actor, versions = Actor(caller.interface, name, reader=caller), version_check(call)
    answer = await accounts.change_account(
        call.api.store, actor, name, edit, options=options, versions=versions
    )
    if not isinstance(answer, Done):
        raise from_answer(answer)
    stored = call.api.store.shared_snapshot().account(name)
    if options.operation and not (options.is_dry_run or accounts.is_token_of(stored, token)):
        raise ActionError.of(Code.CONFLICT, f"{TOKEN_ALREADY_SHOWN}.")
    shown = None if options.is_dry_run else token
    credentials = messages.Credentials(name, shown, list(before.rules), version=versions.saved)
    return AccountSaved(
        credentials, answer, tuple(_describe_secret(call, "token", is_replaced=True))
    )


class AccountActions:
    """Actions that save accounts; *logins* hashes their passwords."""

    def __init__(self, logins: Logins):
        self._logins = logins

    @action(
        "PUT /v1/accounts/{name}",
        messages.Credentials,
        right=Need("accounts"),
        body=NewAccount,
        may_create=True,
        is_versioned=True,
    )
    async def put_account(self, call: Call[object, NewAccount]) -> AccountSaved:
        """Create an account, or give it new rules, a new token or a new password."""
        name = account_name(call.path["name"])
        with only_new(call, f"The account {display_name(name)[:63]}", AccountIs(name, None)):
            return await self._put_account(call, name, call.body, is_new=call.is_new_only)

    @action(right=Need("accounts"))
    async def add_account(self, call: Call[object, NewAccount]) -> AccountSaved:
        """Create an account, unless it exists."""
        name = call.path["name"]
        with call.api.store.snapshot() as snapshot:
            if snapshot.account(name) is not None:
                shown = quote(display_name(name))
                hint = Hint(
                    f"ACCOUNT set {shown} RULES replaces its rules.", page="Edit that account."
                )
                raise ActionError.of(Code.ALREADY_EXISTS, f"The account {shown} exists.", hint)
        return await self._put_account(call, name, call.body, is_new=True)

    @action(right=Need("accounts"))
    async def set_account(self, call: Call[object, NewAccount]) -> AccountSaved:
        """Change an account, which must exist."""
        name, _ = existing_account(call)
        return await self._put_account(call, name, call.body)

    @action(
        "POST /v1/accounts/{name}/token",
        messages.Credentials,
        right=unless_own_account,
        body=TokenRenewal | None,
    )
    async def renew_token(self, call: Call[object, TokenRenewal | None]) -> AccountSaved:
        """Replace the token of an account, keeping its rules. An account that has a token may
        replace it without the right `accounts`."""
        name, row = existing_account(call)
        if call.may(Need("accounts")):
            return await self._put_account(call, name, NewAccount(list(row.rules), token=True))
        if call.session:
            # A stolen session must not yield a token, which would outlive it.
            password = call.body.password if call.body else ""
            if refusal := await self._logins.confirm(name, password, call.origin()):
                raise refusal_of_password(refusal)
        return await _renew_own_token(call, name, row)

    async def _put_account(
        self, call: Call, name: str, asked: NewAccount, *, is_new: bool = False
    ) -> AccountSaved:
        rules = [with_fixed_day(rule, local_now(call)) for rule in asked.rules]
        if asked.tsig is not None:
            return await _share_key(call, name, rules, asked.tsig, is_new=is_new)
        with call.api.store.snapshot() as snapshot:
            before = snapshot.account(name)
        if before is not None and (
            (asked.password and before.password) or (asked.reset_totp and before.has_totp)
        ):
            refuse_own_session(call, name)
        # A token would have no rights if all rules are for Kerberos principals.
        is_usable = not all(names_principals(rule) or is_denial(rule) for rule in rules)
        wants_token = before is None and is_usable if asked.token is None else asked.token
        secret = call.api.rng.randbytes(accounts.SECRET_OCTETS) if wants_token else None
        password = None if asked.password is None else await self._logins.hash(asked.password)
        versions = version_check(call)
        try:
            made = await accounts.make_account(
                call.api.store, call.actor, name, rules, secret, password, asked.reset_totp,
                options_of(call), rng=call.api.rng, is_new=is_new, versions=versions,
            )  # fmt: skip
        except InputError as error:
            raise ActionError(Code.INVALID, *error.problems, pointer="/rules") from error
        if not isinstance(made, accounts.NewAccount):
            assert not isinstance(made, Done), "success is reported as a NewAccount"
            raise from_answer(made)
        effects = tuple(_describe_rules(call, name, before, rules))
        had_token = before is not None and bool(before.token_hash)
        if wants_token:
            effects += tuple(_describe_secret(call, "token", is_replaced=had_token))
        credentials = messages.Credentials(
            made.name, made.token or None, rules, version=versions.saved
        )
        _add_warnings(credentials, "no_such_zone", await warn_of_missing_zones(call, rules))
        _add_warnings(credentials, "no_such_device", warn_of_missing_devices(call, rules))
        keeps_token = had_token and not wants_token
        return AccountSaved(credentials, made.done, effects, keeps_token=keeps_token)


def version_check(call: Call) -> VersionCheck:
    """Return the check of the header `If-Match` of *call*."""
    return VersionCheck(call.if_match)


def refuse_own_session(call: Call, name: str) -> None:
    """Raise ActionError if *call* comes from a session of the account *name*. The session may be
    stolen, so it must not replace the account's credentials without knowing them."""
    if call.session and call.actor.name == name:
        what = "You can't reset or invite the account with which you are logged in."
        raise ActionError.of(Code.FORBIDDEN, what, "Ask another administrator, or use the shell.")


def _add_warnings(credentials: messages.Credentials, code: str, texts: Iterable[str]) -> None:
    for text in texts:
        credentials.warnings.append(text)
        item = messages.MessageItem(code, Severity.WARNING, text)
        credentials.messages = [*(credentials.messages or ()), item]


def _describe_rules(
    call: Call, name: str, before: AccountRow | None, rules: Sequence[str]
) -> Iterator[str]:
    """Yield the old and new rules in full if they differ, because their order matters."""
    texts = tuple(" ".join(rule.split()) for rule in rules)
    if before is None and options_of(call).is_dry_run:
        shown = display_name(name)
        yield f"the account {shown} would be created with the rules: {'; '.join(texts)}"
    elif before is not None and texts and texts != before.rules:
        yield f"old rules: {'; '.join(before.rules)}"
        yield f"new rules: {'; '.join(texts)}"


def _describe_secret(call: Call, kind: str, *, is_replaced: bool) -> Iterator[str]:
    if options_of(call).is_dry_run:
        yield f"the {kind} would be replaced" if is_replaced else f"the account would get a {kind}"
    elif is_replaced:
        yield f"this replaces the account's previous {kind}"


async def _share_key(
    call: Call, name: str, rules: list[str], text: str, *, is_new: bool
) -> AccountSaved:
    # A retry with the same operation id would show a new secret without storing it.
    options = structs.replace(options_of(call), operation=None)
    versions = version_check(call)
    with call.api.store.snapshot() as snapshot:
        before = snapshot.account(name)
        had_key = before is not None and snapshot.secret(f"{TSIG_SECRETS}{name}") is not None
    try:
        if text.lower() == MD5:
            shared = new_secret(call.api.rng, MD5)
        else:
            shared = parse_secret(text) if text else new_secret(call.api.rng)
        made = await make_tsig_key(
            call.api, call.actor, name, rules, shared, options, is_new=is_new, versions=versions
        )
    except InputError as error:
        raise ActionError(Code.INVALID, *error.problems, pointer="/rules") from error
    if not isinstance(made, Done):
        raise from_answer(made)
    effects = (
        *_describe_rules(call, name, before, rules),
        *_describe_secret(call, "TSIG key", is_replaced=had_key),
    )
    credentials = messages.Credentials(name, None, rules, version=versions.saved)
    _add_warnings(credentials, "weak_key", shared.warnings)
    _add_warnings(credentials, "no_such_zone", await warn_of_missing_zones(call, rules))
    if options.is_dry_run:
        return AccountSaved(credentials, made, effects)
    credentials = structs.replace(credentials, tsig=shared.option(name))
    return AccountSaved(credentials, made, effects, shared.clause(name))


@action("DELETE /v1/accounts/{name}", Changed, right=Need("accounts"), is_versioned=True)
async def delete_account(call: Call) -> AccountDeleted:
    """Delete an account; its token is refused from now on."""
    name, row = existing_account(call)
    answer = await accounts.change_account(
        call.api.store, call.actor, name, lambda _: None,
        options=options_of(call), versions=version_check(call),
    )  # fmt: skip
    if not isinstance(answer, Done):
        raise from_answer(answer)
    return AccountDeleted(answer, row.rules)


def existing_account(call: Call) -> tuple[str, AccountRow]:
    """Return the name and the stored row of the account named in the request path. Raises
    ActionError if there is no such account."""
    name = account_name(call.path["name"])
    with call.api.store.snapshot() as snapshot:
        row = snapshot.account(name)
    if row is None:
        raise ActionError.of(Code.NOT_FOUND, f"There is no account {display_name(name)[:63]}.")
    return name, row
