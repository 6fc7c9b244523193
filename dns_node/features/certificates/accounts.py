"""Opens sessions with the certificate authority, and keeps the key of the cluster's account."""

import dataclasses
from collections.abc import Callable
from dataclasses import replace
from typing import Any

from dns_node.config.acme_section import AcmeSection
from dns_node.config.list_passwords import find_mark
from dns_node.diagnostics.messages import Message
from dns_node.features.certificates.state import (
    KeyMissingError,
    OrderError,
    account_secret,
    read_secret,
    write_secret,
)
from dns_node.service.changes.replicated_store import ReplicatedStore
from dns_node.service.node import NodeApi
from dns_node.service.own_lookups import fallback_resolver
from dns_node.service.requests.request import Edits
from dns_node.service.requests.sealed_settings import UrlSecrets, find_password
from dns_node.store.rows import StoreSnapshot
from dns_node.system.threads import run_in_thread
lazy from dns_node.features.certificates.authority import Authority


async def in_thread[Result](api: NodeApi, work: Callable[..., Result], *arguments: Any) -> Result:
    """Call the blocking function *work* without blocking the reactor, and return its result."""
    return await run_in_thread(api.world, api.reactor, lambda: work(*arguments))


def _with_keys(section: AcmeSection, api: NodeApi) -> AcmeSection:
    """Return *section* with the keys that are hidden in the URL of its directory."""
    if not find_mark(url := section.directory or ""):
        return section
    with api.store.snapshot() as snapshot:
        whole = UrlSecrets(snapshot, api.store.keys(), api.settings).with_keys(url)
    return dataclasses.replace(section, directory=whole or url)


async def connect(section: AcmeSection, api: NodeApi) -> Authority:
    """Return a session with the authority of *section*, without an account. Raises OrderError."""
    section = _with_keys(section, api)

    def work() -> Authority:
        return Authority(api.world, section, fallback_resolver(api.reactor, api))

    return await in_thread(api, work)


async def log_in(authority: Authority, section: AcmeSection, api: NodeApi) -> Edits | None:
    """Use the cluster's account at *authority*. If there is none, register one, and return the
    change that stores its key. The store must be current. Raises OrderError or StoreError."""
    store, external = api.store, section.external_account
    name = account_secret(_with_keys(section, api))
    with store.snapshot() as snapshot:
        _voters_key(snapshot, store)  # Don't register an account whose key can't be stored.
        stored = read_secret(snapshot, name, store.keys())
        mac_key = find_password(snapshot, external, store.keys()) if external else ""
    if external and not mac_key and stored is None:
        raise OrderError("the key of the external account is missing; set its password again.")
    key = await in_thread(api, authority.log_in, stored, mac_key or "")
    return None if key == stored else write_key(key, section, api)


async def replace_key(section: AcmeSection, api: NodeApi) -> Edits:
    """Replace the account's key at the authority, and return the change that stores the new key.
    If the stored key does not work, register a new account. Raises OrderError or StoreError."""
    authority = await connect(section, api)
    if registered := await log_in(authority, section, api):
        note = Message.warning(
            "new_acme_account",
            "the authority knew no account with the old key; a new one is registered.",
        )
        return replace(registered, notes=(note,))
    return write_key(await in_thread(api, authority.change_key), section, api)


def write_key(key: bytes, section: AcmeSection, api: NodeApi) -> Edits:
    """Return the change that stores *key* for the account of *section*. Raises KeyMissingError."""
    name = account_secret(_with_keys(section, api))
    with api.store.snapshot() as snapshot:
        voters_key = _voters_key(snapshot, api.store)
        return write_secret(snapshot, name, key, voters_key, rng=api.rng)


def _voters_key(snapshot: StoreSnapshot, store: ReplicatedStore) -> bytes:
    keyring, keys = snapshot.keyring(), store.keys()
    if keyring is None or keyring.voters not in keys:
        raise KeyMissingError
    return keys[keyring.voters]
