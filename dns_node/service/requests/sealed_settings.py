"""Passwords and keys in settings: stored in the log encrypted, and separately from their setting.

Each password is bound to a user name, a server address and the way that server is authenticated.
Editing the setting therefore can't redirect the password to another server.
"""

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import asdict, replace
from functools import cached_property
from hashlib import sha256
from random import Random
from typing import Any, Final

import msgspec

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.overlays import PutInOverlay
from dns_node.cluster.operations.sealing import NONCE_SIZE_OCTETS, seal, unseal
from dns_node.cluster.operations.secrets import PutSecret
from dns_node.cluster.operations.settings import PutSetting, changed_settings
from dns_node.config.acme_section import ExternalAccount
from dns_node.config.backends_section import BackendSection, port_of
from dns_node.config.cluster_settings import PRIVATE
from dns_node.config.directadmin_section import DirectAdminServer
from dns_node.config.list_passwords import (
    HIDDEN,
    find_mark,
    find_urls,
    has_password,
    hide_keys,
    hide_password,
    hide_secrets,
    may_have_urls,
    replace_urls,
    take_list_passwords,
)
from dns_node.config.openid_section import Provider
from dns_node.config.schema import Settings
from dns_node.config.stored_json import compose_value
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint, Message
from dns_node.dns.zone.pool import compose_pool, parse_pool, validate_pool
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.service.requests.request import Edits
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import name_text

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


def has_passwords(operations: Sequence[Operation]) -> bool:
    """Return whether *operations* change a setting or a pool that may contain passwords or keys."""
    if any(isinstance(each, PutInOverlay) and _has_check_keys(each) for each in operations):
        return True
    changed = changed_settings(operations).items()
    return any(name in _SECRET_OF or _has_secret_urls(name, text) for name, text in changed)


def has_stored_passwords(snapshot: LmdbSnapshot) -> bool:
    """Return whether the store has the password of any server or list."""
    kinds = "acme", "backend", "directadmin", "list", "openid", "url", *PRIVATE
    return any(snapshot.secrets(_secret(kind, "")) for kind in kinds)


def _has_secret_urls(setting: str, text: str | None) -> bool:
    urls = find_urls(text) if may_have_urls(setting) else ()
    return any(has_password(url) or find_mark(hide_keys(url, setting)) for url in urls)


def _of_url(setting: str, url: str) -> str:
    if setting in PRIVATE:  # The history shows the names of secrets.
        return _secret(setting, sha256(url.encode()).hexdigest())
    return _secret("list", url)


def _of_keys(url: str, owner: str = "") -> str:
    return _secret("url", f"{owner} {find_mark(url)}".lstrip())


def find_url(
    snapshot: StoreSnapshot, url: str, keys: Mapping[str, bytes], owner: str = ""
) -> str | None:
    """Return the stored form of *url* with its keys, or None if this node can't read one. *owner*
    names the pool whose check has the URL."""
    name = _of_keys(url, owner)
    plain = unseal(snapshot.secret(name) or "", name, keys)
    return None if plain is None else plain.decode()


class UrlSecrets:
    """Reads and encrypts the secrets of the URLs in *setting*, which only matters for the webhook.
    *keys* are the cluster keys that this node has, and *settings* its own settings."""

    def __init__(
        self, snapshot: LmdbSnapshot, keys: Mapping[str, bytes], settings: Settings,
        setting: str = "",
    ):  # fmt: skip
        self._snapshot, self._keys, self._setting = snapshot, keys, setting
        self._written = settings.written

    @cached_property
    def _unsealed(self) -> dict[str, str]:
        """The URLs whose keys are in this node's file, or were stored by an older release."""
        texts = [text for name, text in self._snapshot.settings() if may_have_urls(name)]
        urls = (url for text in (json.dumps(self._written), *texts) for url in find_urls(text))
        return {hide_secrets(url): hide_password(url) for url in urls if not find_mark(url)}

    def with_keys(self, url: str) -> str | None:
        """Return *url* with the keys that are hidden in it, or None if they are unknown."""
        if not find_mark(url):
            return url
        whole = find_url(self._snapshot, url, self._keys) or self._unsealed.get(hide_password(url))
        # In any other URL, the keys would go to another server.
        return whole if whole and hide_keys(whole, self._setting) == hide_password(url) else None

    def password_of(self, url: str) -> str | None:
        """Return the stored password of *url*, or None if this node can't read one."""
        for each in (url, self.with_keys(url) or url):  # Older releases did not hide the keys.
            name = _of_url(self._setting, each)
            if (plain := unseal(self._snapshot.secret(name) or "", name, self._keys)) is not None:
                return plain.decode()
        return None

    def seal(self, change: PutSetting, rng: Random) -> Iterator[Operation]:
        """Yield a secret for each new password and key in the URLs of *change*, then *change*
        without them. Raises InputError."""
        snapshot, new = self._snapshot, dict[str, str]()
        known, wholes = set(find_urls(snapshot.setting(change.name))), dict[str, str]()

        def stored_form(url: str) -> str:
            hidden = hide_keys(url, change.name)
            if not find_mark(hidden) or (url == hidden and url in known):
                return url
            whole = wholes[hide_password(hidden)] = hide_password(self._require_keys(url))
            if find_url(snapshot, hidden, self._keys) != whole:
                new[_of_keys(hidden)] = whole
            return hidden

        passwords: dict[str, str] = {}
        text = replace_urls(change.value or "null", stored_form)
        value = take_list_passwords(change.name, json.loads(text), passwords)
        for url, password in passwords.items():
            name = _of_url(change.name, url)
            if password != HIDDEN:
                new[name] = password
            elif snapshot.secret(name) is None:
                if (earlier := self.password_of(wholes.get(url, url))) is not None:
                    new[name] = earlier
                elif wholes.get(url, url) not in known:
                    raise _missing(change.name, url, "password")
        for name, plain in new.items():
            yield _seal_for_members(snapshot, change.name, name, plain, self._keys, rng)
        text = compose_value(value)
        yield msgspec.structs.replace(change, value=text) if passwords or wholes else change

    def _require_keys(self, url: str) -> str:
        if (whole := self.with_keys(url)) is None:
            raise _missing(self._setting, hide_password(url), "key")
        return whole


def _has_check_keys(change: PutInOverlay) -> bool:
    pools = (parse_pool(each) for _, _, each in change.rrsets) if change.overlay == POOLS else ()
    return any(pool and pool.check and find_mark(hide_keys(pool.check.url)) for pool in pools)


def _seal_checks(
    snapshot: StoreSnapshot, change: PutInOverlay, keys: Mapping[str, bytes], rng: Random
) -> Iterator[Operation]:
    """Like `UrlSecrets.seal`, for the checks of pools. A key is bound to its pool, so that nobody
    can have it sent to the members of another. Raises InputError."""
    rrsets = []
    for owner, rrtype, rrset in change.rrsets:
        pool, name = parse_pool(rrset), name_text(owner)
        if pool and pool.check and find_mark(hidden := hide_keys(url := pool.check.url)):
            whole = find_url(snapshot, hidden, keys, name)
            if url == hidden and hide_keys(whole or "") != url:
                raise _missing(name, url, "key")
            if url not in (hidden, whole):
                yield _seal_for_members(snapshot, name, _of_keys(hidden, name), url, keys, rng)
            check = msgspec.structs.replace(pool.check, url=hidden)
            rrset = compose_pool(validate_pool(msgspec.structs.replace(pool, check=check)))
        rrsets.append((owner, rrtype, rrset))
    yield msgspec.structs.replace(change, rrsets=tuple(rrsets))


def _missing(where: str, url: str, kind: str) -> InputError:
    fallback = f"a URL has no stored {kind}."
    what = Message.quoting("{url} has no stored {kind:word}.", fallback, url=url, kind=kind)
    return InputError([Problem(where, what, f"Write the {kind} in place of {HIDDEN}.")])


def _seal_for_members(
    snapshot: StoreSnapshot, where: str, name: str, plain: str, keys: Mapping[str, bytes],
    rng: Random,
) -> PutSecret:  # fmt: skip
    keyring = snapshot.keyring()
    # Edges download lists too, so this is the key that all members have.
    if (key := None if keyring is None else keys.get(keyring.members)) is None:
        what = "this node does not have the key yet with which passwords are encrypted."
        raise InputError([Problem(where, what, "Try again in a few seconds.")])
    return PutSecret(name, seal(plain.encode(), name, key, rng.randbytes(NONCE_SIZE_OCTETS)))


def seal_settings(
    snapshot: LmdbSnapshot, edits: Edits, keys: Mapping[str, bytes], rng: Random, settings: Settings
) -> Edits:
    """Return *edits* with the passwords in settings moved into encrypted secrets.

    *keys* are the cluster keys that this node has. Raises InputError if the required key is
    missing, or if a server's address changed and its password was not given again.
    """
    if not has_passwords(edits.operations):
        return edits
    operations: list[Operation] = []
    for operation in edits.operations:
        if isinstance(operation, PutSetting) and _has_secret_urls(operation.name, operation.value):
            operations += UrlSecrets(snapshot, keys, settings, operation.name).seal(operation, rng)
            continue
        if isinstance(operation, PutInOverlay) and _has_check_keys(operation):
            operations += _seal_checks(snapshot, operation, keys, rng)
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
