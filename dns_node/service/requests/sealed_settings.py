"""Passwords in settings: stored in the log encrypted, and separately from their setting.

Each password is bound to a user name, a server address and the way that server is authenticated.
Editing the setting therefore can't redirect the password to another server.
"""

import json
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import asdict, replace
from hashlib import sha256
from random import Random
from typing import Any, Final

import msgspec

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.sealing import NONCE_SIZE_OCTETS, seal, unseal
from dns_node.cluster.operations.secrets import PutSecret
from dns_node.cluster.operations.settings import PutSetting, changed_settings
from dns_node.config.acme_section import ExternalAccount
from dns_node.config.backends_section import BackendSection, port_of
from dns_node.config.cluster_settings import PRIVATE
from dns_node.config.directadmin_section import DirectAdminServer
from dns_node.config.list_passwords import HIDDEN, take_list_passwords
from dns_node.config.openid_section import Provider
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint, Message
from dns_node.service.requests.request import Edits
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import StoreSnapshot

PLACE_OCTETS_MAX: Final = 200

_BACKEND: Final = BackendSection(
    name="default", type="coredns_mysql", node=None, host="127.0.0.1", port=None, zones=("*",),
    database="coredns", username="coredns", password=None, tls=False, remove_others=False,
)  # fmt: skip
"""Default values for keys that a backend entry omits."""


def _of_panel(server: Mapping[str, Any]) -> str:
    checks = "" if server.get("verify_certificate", True) else ", whoever that is"
    return _secret("directadmin", f"{server['username']} at {server['url']}{checks}")


def _of_backend(server: Mapping[str, Any]) -> str:
    username, host = server.get("username", _BACKEND.username), server.get("host", _BACKEND.host)
    port = server.get("port") or port_of(_BACKEND)
    checks = " with TLS" if server.get("tls") else ""
    return _secret("backend", f"{username}@{host}:{port}{checks}")


def _of_provider(server: Mapping[str, Any]) -> str:
    return _secret("openid", f"{server['client_id']} at {server['issuer']}")


def _of_external_account(account: Mapping[str, Any]) -> str:
    # This key only signs requests and is never sent, so it need not be bound to a server.
    return _secret("acme", account["key_id"])


def _secret(kind: str, place: str) -> str:
    if len(place.encode()) > PLACE_OCTETS_MAX:
        place = sha256(place.encode()).hexdigest()
    return f"{kind} password of {place}"


_SECRET_OF: Final[dict[str, Callable[[Mapping[str, Any]], str]]] = {
    "acme.external_account": _of_external_account,
    "directadmin.servers": _of_panel,
    "backends.servers": _of_backend,
    "openid.provider": _of_provider,
}
"""For each setting that holds servers with passwords, a function that names a server's secret."""
_NAMES: Final = {"directadmin.servers": "hostname", "backends.servers": "name"}
"""For each list-valued setting, the key that identifies a server."""


def _servers(value: Any) -> list[dict[str, Any]]:
    """Return the servers in a setting's *value*, which is a list, a single server or None."""
    return [value] if isinstance(value, dict) else value or []


def take_passwords(setting: str, text: str) -> tuple[str, dict[str, str]]:
    """Split the JSON value *text* of *setting* into the value without passwords, and the passwords
    by secret name."""
    value = json.loads(text)
    passwords = {}
    for server in _servers(value):
        if (password := server.pop("password", None)) is not None:
            passwords[_SECRET_OF[setting](server)] = password
    return json.dumps(value, separators=(",", ":")), passwords


def _check_given(
    snapshot: StoreSnapshot, setting: str, text: str, given: Mapping[str, str]
) -> None:
    """Raise InputError if the password of a server in the JSON value *text* must be entered again,
    but is not in *given*. A stored password no longer applies once the server's address, user name
    or authentication method changes."""
    secret_of, key = _SECRET_OF[setting], _NAMES.get(setting, "")
    before = _servers(json.loads(snapshot.setting(setting) or "[]"))
    had = {server.get(key) for server in before if snapshot.secret(secret_of(server)) is not None}
    for number, server in enumerate(_servers(json.loads(text))):
        secret = secret_of(server)
        if server.get(key) in had and secret not in given and snapshot.secret(secret) is None:
            what = (
                f"is needed again: {server.get(key, 'the server')} has a different address, user "
                "or TLS setting."
            )
            where = f"{setting}.{number}" if key else setting
            hint = 'If it needs none, write "".'
            raise InputError([Problem(f"{where}.password", what, hint)])


def has_passwords(operations: Iterable[Operation]) -> bool:
    """Return whether *operations* change a setting that may contain passwords."""
    changed = changed_settings(operations).items()
    return any(name in _SECRET_OF or _may_have_list_logins(name, text) for name, text in changed)


def has_stored_passwords(snapshot: LmdbSnapshot) -> bool:
    """Return whether the store has the password of any server or list."""
    kinds = "acme", "backend", "directadmin", "list", "openid", *PRIVATE
    return any(snapshot.secrets(_secret(kind, "")) for kind in kinds)


def _may_have_list_logins(setting: str, text: str | None) -> bool:
    has_urls = setting in ("views", "alarms.webhook") or setting.endswith("_lists")
    return has_urls and "@" in (text or "")


def _of_url(setting: str, url: str) -> str:
    if setting in PRIVATE:  # The history shows the names of secrets.
        return _secret(setting, sha256(url.encode()).hexdigest())
    return _secret("list", url)


def _seal_lists(
    snapshot: StoreSnapshot, change: PutSetting, keys: Mapping[str, bytes], rng: Random
) -> Iterator[Operation]:
    """Yield a secret for each new password in the URLs of *change*, then *change* without the
    passwords. Raises InputError."""
    passwords: dict[str, str] = {}
    value = take_list_passwords(change.name, json.loads(change.value or "null"), passwords)
    keyring = snapshot.keyring()
    # Edges download lists too, so this is the key that all members have.
    key = None if keyring is None else keys.get(keyring.members)
    for url, password in passwords.items():
        name = _of_url(change.name, url)
        if password == HIDDEN:
            if snapshot.secret(name) is None:
                hint = f"Write the password in place of {HIDDEN}."
                fallback = "a list has no stored password."
                missing = Message.quoting("{url} has no stored password.", fallback, url=url)
                raise InputError([Problem(change.name, missing, hint)])
        elif key is None:
            what = "this node does not have the key yet with which passwords are encrypted."
            raise InputError([Problem(change.name, what, "Try again in a few seconds.")])
        else:
            yield PutSecret(
                name, seal(password.encode(), name, key, rng.randbytes(NONCE_SIZE_OCTETS))
            )
    text = json.dumps(value, separators=(",", ":"))
    yield msgspec.structs.replace(change, value=text) if passwords else change


def find_list_password(
    snapshot: StoreSnapshot, url: str, keys: Mapping[str, bytes], setting: str = ""
) -> str | None:
    """Return the stored password of *url*, or None if this node can't read one. Name the *setting*
    unless it is a list."""
    name = _of_url(setting, url)
    plain = unseal(snapshot.secret(name) or "", name, keys)
    return None if plain is None else plain.decode()


def seal_settings(
    snapshot: StoreSnapshot, edits: Edits, keys: Mapping[str, bytes], rng: Random
) -> Edits:
    """Return *edits* with the passwords in settings moved into encrypted secrets.

    *keys* are the cluster keys that this node has. Raises InputError if the required key is
    missing, or if a server's address changed and its password was not given again.
    """
    if not has_passwords(edits.operations):
        return edits
    operations: list[Operation] = []
    for operation in edits.operations:
        if isinstance(operation, PutSetting) and _may_have_list_logins(
            operation.name, operation.value
        ):
            operations += _seal_lists(snapshot, operation, keys, rng)
            continue
        if isinstance(operation, PutSetting) and operation.name in _SECRET_OF and operation.value:
            setting = operation.name
            value, passwords = take_passwords(setting, operation.value)
            _check_given(snapshot, setting, value, passwords)
            operations += (
                PutSecret(name, seal_for_voters(snapshot, setting, name, plain.encode(), keys, rng))
                for name, plain in passwords.items()
            )
            operation = msgspec.structs.replace(operation, value=value)
        operations.append(operation)
    return replace(edits, operations=tuple(operations))


def seal_for_voters(
    snapshot: StoreSnapshot,
    where: str,
    name: str,
    plain: bytes,
    keys: Mapping[str, bytes],
    rng: Random,
) -> str:
    """Encrypt *plain* as the secret *name* with the key that only voters have. Raises InputError,
    located at *where*, if this node lacks that key."""
    keyring = snapshot.keyring()
    # Edges don't have this key, because they often run where they are easier to compromise.
    key = None if keyring is None else keys.get(keyring.voters)
    if key is None:
        what = "this node does not have the cluster key, with which passwords are encrypted."
        hint = Hint(
            "Do it on a voter (see MEMBER list); a new voter gets the key within seconds.",
            page="Do it on a voter; a new voter gets the key within seconds.",
        )
        raise InputError([Problem(where, what, hint)])
    return seal(plain, name, key, rng.randbytes(NONCE_SIZE_OCTETS))


def find_password(
    snapshot: StoreSnapshot,
    server: BackendSection | DirectAdminServer | ExternalAccount | Provider,
    keys: Mapping[str, bytes],
) -> str | None:
    """Return the password for *server*, '' if none was set, and None if this node can't read it."""
    if server.password is not None:
        return server.password
    if isinstance(server, DirectAdminServer):
        name = _of_panel(asdict(server))
    elif isinstance(server, ExternalAccount):
        name = _of_external_account(asdict(server))
    elif isinstance(server, Provider):
        name = _of_provider(asdict(server))
    else:
        name = _of_backend(asdict(server))
    sealed = snapshot.secret(name)
    plain = b"" if sealed is None else unseal(sealed, name, keys)
    return None if plain is None else plain.decode()
