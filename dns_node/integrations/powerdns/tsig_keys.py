"""The PowerDNS API endpoints for TSIG keys, which are the keys of accounts."""

import logging
from collections.abc import Mapping
from typing import Any, Final

from dns_node.cluster.operations.conditions import AccountIs
from dns_node.cluster.operations.needs import names_principals
from dns_node.cluster.operations.secrets import ACCOUNT_OCTETS_MAX, TSIG_SECRETS, PutAccount
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.accounts.tsig_keys import (
    SharedSecret,
    make_tsig_key,
    new_secret,
    open_key,
    parse_secret,
    tsig_accounts,
)
from dns_node.integrations.powerdns import replies
from dns_node.integrations.powerdns.changes import answered, make, options_of
from dns_node.integrations.powerdns.lookup import AnyQuery
from dns_node.interfaces.http.router import HttpReply
from dns_node.service.access.rules import NO_RIGHT, Need
from dns_node.service.actions.endpoint import Call, Endpoint
from dns_node.service.actions.errors import ActionError
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import AccountRow
from dns_node.wire.key_names import canonical_key_name, is_key_text
from dns_node.wire.tsig import algorithm_text

_MADE_HERE: Final = " (PowerDNS API)"
"""The end of `made_by` for the keys whose secrets this API shows. Others are shown only once."""
_ACCOUNTS: Final = Need("accounts")
_log = logging.getLogger("dns_node.http")


def key_id(name: str) -> str:
    """Return the id of the key of the account *name*."""
    return replies.compose_id(f"{name}.")


def _open(call: Call, snapshot: LmdbReader, name: str) -> SharedSecret | None:
    is_valid = is_key_text(name) and len(name) <= ACCOUNT_OCTETS_MAX
    sealed = snapshot.secret(TSIG_SECRETS + name) if is_valid else None
    key = open_key(snapshot, name, sealed, call.api.store.keys()) if sealed else None
    return None if key is None else SharedSecret(algorithm_text(key.algorithm), key.secret)


def find_key_name(call: Call, snapshot: LmdbReader, text: str) -> str:
    """Return the account of the key with the name or id *text*. Raises ActionError if there is no
    such key, or if the caller may not manage accounts."""
    call.require(_ACCOUNTS)
    name = canonical_key_name(replies.parse_id(text))
    if _open(call, snapshot, name) is None:
        what = f"A TSIG key with the name '{text[:300]}' does not exist"
        raise ActionError.of(Code.INVALID, what)
    return name


def _find(call: Call) -> tuple[str, AccountRow, SharedSecret]:
    call.require(_ACCOUNTS)
    name = canonical_key_name(replies.parse_id(call.path["key"]))
    with call.api.store.snapshot() as snapshot:
        if (shared := _open(call, snapshot, name)) and (row := snapshot.account(name)):
            return name, row, shared
    raise ActionError.of(Code.NOT_FOUND, "Not Found")


def _describe(name: str, shared: SharedSecret, *, has_secret: bool) -> dict[str, str]:
    return {
        "algorithm": shared.algorithm, "id": key_id(name), "key": shared.text if has_secret else "",
        "name": name, "type": "TSIGKey",
    }  # fmt: skip


async def list_keys(call: Call) -> HttpReply:
    """List the TSIG keys without their secrets; none for an account that may not manage them."""
    with call.api.store.snapshot() as snapshot:
        names = dict(tsig_accounts(snapshot)) if call.may(_ACCOUNTS) else {}
        found = [(name, _open(call, snapshot, name)) for name in names]
    return replies.reply([_describe(name, key, has_secret=False) for name, key in found if key])


async def show_key(call: Call) -> HttpReply:
    """Return a TSIG key, with its secret if it was created through this API."""
    name, row, shared = _find(call)
    return replies.reply(_describe(name, shared, has_secret=row.made_by.endswith(_MADE_HERE)))


async def create_key(call: Call) -> HttpReply:
    """Create an account that has a TSIG key and no rights."""
    call.require(_ACCOUNTS)
    name = canonical_key_name(_member(call, "name"))
    with call.api.store.snapshot() as snapshot:
        if len(name.encode(errors="replace")) <= ACCOUNT_OCTETS_MAX and snapshot.account(name):
            raise ActionError.of(Code.ALREADY_EXISTS, "Conflict")
    shared = _parse(_member(call, "algorithm"), _member(call, "key", new_secret(call.api.rng).text))
    await _store(call, name, shared, is_new=True)
    return replies.reply(_describe(name, shared, has_secret=True), 201)


async def change_key(call: Call) -> HttpReply:
    """Change the algorithm or the secret of a TSIG key, which keeps its rights."""
    name, _, old = _find(call)
    if canonical_key_name(_member(call, "name", name)) != name:
        raise ActionError.of(Code.INVALID, "A TSIG key can't be renamed.", "Create another key.")
    new = _parse(_member(call, "algorithm", old.algorithm), _member(call, "key", old.text))
    if new != old:
        await _store(call, name, new, is_new=False)
    return await show_key(call)


async def delete_key(call: Call) -> HttpReply:
    """Delete a TSIG key with its account, and so with all its rights."""
    name, row, _ = _find(call)
    if row.token_hash or row.password or row.sessions or any(map(names_principals, row.rules)):
        what = f"The account {name} has other credentials besides this key."
        raise ActionError.of(Code.INVALID, what, f"DELETE /v1/accounts/{name} deletes them all.")
    await make(call, (PutAccount(name, None),), (AccountIs(name, row),))
    return replies.NO_CONTENT


def _member(call: Call, name: str, default: str = "") -> str:
    given = call.body.get(name) if isinstance(call.body, Mapping) else None
    text = default if given in (None, "") else given
    if not text or not isinstance(text, str):
        raise ActionError.of(Code.INVALID, f"Key '{name}' not present or not a String")
    return text


def _parse(algorithm: str, secret: str) -> SharedSecret:
    try:
        return parse_secret(f"{algorithm}:{secret}")
    except InputError as error:
        raise ActionError(Code.INVALID, *error.problems) from None


async def _store(call: Call, name: str, shared: SharedSecret, *, is_new: bool) -> None:
    rules, made_by = (NO_RIGHT,) if is_new else (), call.actor.name + _MADE_HERE
    try:
        answer = await make_tsig_key(
            call.api, call.actor, name, rules, shared, options_of(call),
            is_new=is_new, made_by=made_by,
        )  # fmt: skip
    except InputError as error:
        raise ActionError(Code.INVALID, *error.problems) from None
    answered(answer)
    for warning in shared.warnings:
        _log.warning("TSIG key %s: %s", name, warning)


_KEYS: Final = "/api/v1/servers/localhost/tsigkeys"
ENDPOINTS: Final = (
    Endpoint("GET", _KEYS, list_keys, None, AnyQuery),
    Endpoint("POST", _KEYS, create_key, None, AnyQuery, Any),
    Endpoint("GET", f"{_KEYS}/{{key}}", show_key, None, AnyQuery),
    Endpoint("PUT", f"{_KEYS}/{{key}}", change_key, None, AnyQuery, Any),
    Endpoint("DELETE", f"{_KEYS}/{{key}}", delete_key, None, AnyQuery),
)
