"""The OpenID Connect login flow, from the redirect to the provider to the new session.

Nodes keep no state for a login in progress.  The browser holds it as a *ticket*, sealed with the
cluster key, so the login can finish on any voter.  The ticket contains the state, the nonce and the
PKCE verifier: an authorization code is useless without the ticket of the browser that requested it.
"""

import hmac
import logging
from base64 import urlsafe_b64encode
from collections.abc import Callable
from random import Random
from typing import Any, Final

import msgspec
from msgspec.structs import replace

from dns_node.cluster.operations.sealing import NONCE_SIZE_OCTETS, key_id, seal, unseal
from dns_node.config.openid_section import Provider
from dns_node.diagnostics.errors import InputError, StoreError
from dns_node.diagnostics.logs import LineLimit
from dns_node.features.accounts.accounts import ADMINISTRATOR, change_account, check_account
from dns_node.features.accounts.browsers import Browser
from dns_node.features.accounts.login_limits import network_of
from dns_node.features.accounts.login_queue import LoginQueue
from dns_node.features.accounts.logins import LoginRefusal, Logins, OpenSession
from dns_node.features.accounts.openid.errors import ProviderError, SetupError, StaleCodeError
from dns_node.features.accounts.openid.people import Person, explain_no_rights, rules_of
from dns_node.features.accounts.openid.provider import (
    Attempt,
    compose_login_url,
    discover,
    find_person,
)
from dns_node.service.alarms import AlarmKind, Place, Urgency
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.requests.request import Actor
from dns_node.service.requests.sealed_settings import find_password
from dns_node.service.scheduler import task
from dns_node.store.rows import AccountRow
from dns_node.system.threads import run_in_pool

ATTEMPT_S: Final = 900
LOOK_AGAIN_S: Final = 30.0
ALARM: Final = AlarmKind("openid", place=Place("accounts"), urgency=Urgency.OUTAGE).about()
SETUP_ALARM_S: Final = 3600.0
"""Duration of the alarm about a misconfiguration.  It expires because only another login can test
the configuration."""

_STALE_LOGIN: Final = "This login is too old, or began in another browser tab. Log in again."

_log = logging.getLogger("dns_node.logins")


class _NameTakenError(Exception):
    """The account name is already used by a different identity."""


class ProviderLogins:
    """Handles logins through the identity provider on one node.  Use it on the reactor's thread
    only.

    Its methods raise StoreError with the reason when no login is possible at the moment.
    """

    def __init__(self, api: NodeApi, logins: Logins):
        self._api, self._store, self._alarms, self._logins = api, api.store, api.alarms, logins
        self._queue, self._lines = LoginQueue(), LineLimit()
        self._is_watching = False
        self._wrong_setup: tuple[object, str, float] | None = None
        """The misconfiguration that the last login revealed, as ((provider, client secret), reason,
        time); None if there was none."""

    async def begin(self, provider: Provider, redirect_uri: str, address: str) -> tuple[str, str]:
        """Return the URL at which a person logs in, and the ticket for `finish`."""
        key = await self._ticket_key()
        metadata = await self._ask(provider, address, discover)
        state, nonce, verifier = (_random_text(self._api.rng) for _ in range(3))
        until_ms = self._store.now_ms() + ATTEMPT_S * 1000
        attempt = Attempt(redirect_uri, state, nonce, verifier, until_ms)
        plain, salt = msgspec.json.encode(attempt), self._api.rng.randbytes(NONCE_SIZE_OCTETS)
        ticket = seal(plain, _ticket_name(provider), key, salt)
        return compose_login_url(provider, metadata, attempt), ticket

    async def finish(
        self, provider: Provider, ticket: str, state: str, code: str, address: str, browser: Browser
    ) -> OpenSession | LoginRefusal:
        """Complete the login that `begin` issued *ticket* for, and begin a session. *state* and
        *code* come from the provider's redirect back to the web page."""
        key, now_ms = await self._ticket_key(), self._store.now_ms()
        plain = unseal(ticket, _ticket_name(provider), {key_id(key): key})
        attempt = None if plain is None else msgspec.json.decode(plain, type=Attempt)
        if attempt is None or attempt.until_ms <= now_ms:
            return LoginRefusal(_STALE_LOGIN)
        if not hmac.compare_digest(attempt.state.encode(), state.encode(errors="replace")):
            return LoginRefusal(_STALE_LOGIN)
        if (secret := self._read_secret(provider)) is None:
            raise StoreError("This node can't read the client secret; try again in a moment.")
        try:
            person = await self._ask(
                provider, address, find_person, secret, attempt, code, now_ms // 1000
            )
        except StaleCodeError as error:
            return LoginRefusal(f"The identity provider refuses this login: {error}. Log in again.")
        self._wrong_setup = None
        return await self._admit(provider, person, browser)

    def _read_secret(self, provider: Provider) -> str | None:
        with self._store.snapshot() as snapshot:
            return find_password(snapshot, provider, self._store.keys())

    async def _ticket_key(self) -> bytes:
        """Return the key that encrypts login tickets (the login state that the browser holds).

        It is derived from the voters' key rather than being that key, because unauthenticated
        clients can request any number of tickets, and AES-GCM limits the number of messages per
        key."""
        await self._store.begin()
        with self._store.snapshot() as snapshot:
            keyring = snapshot.keyring()
        key = None if keyring is None else self._store.keys().get(keyring.voters)
        if key is None:
            raise StoreError("Only voters log people in through the provider; ask another node.")
        return hmac.digest(key, b"openid tickets", "sha256")

    # The provider

    async def _ask(
        self, provider: Provider, address: str, function: Callable[..., Any], *arguments: Any
    ) -> Any:
        """Call *function* with *provider* in a thread, and return its result.  Calls run one at a
        time, so an unresponsive provider blocks only one thread, and password logins still work."""
        api = self._api
        if not await self._queue.enter(network_of(address), is_known=False):
            raise StoreError("Too many logins are in progress; try again.")
        try:
            return await run_in_pool(api.reactor, function, api.world, provider, *arguments)
        except StaleCodeError:
            raise
        except ProviderError as error:
            text = _failure(provider, error)
            for line in self._lines.lines(text, text, api.clock.monotonic()):
                _log.warning("%s", line)
            if isinstance(error, SetupError):
                setup = provider, self._read_secret(provider)
                self._wrong_setup = setup, text, self._api.reactor.seconds()
            self._is_watching = True
            raise StoreError(text) from None
        finally:
            self._queue.leave()

    @task("checking the identity provider", interval_s=LOOK_AGAIN_S)
    async def recheck(self) -> None:
        """After a failed login, keep an alarm raised while the provider is unreachable or known to
        be misconfigured."""
        if not self._is_watching:
            return
        provider, text = self._api.settings.openid.provider, ""
        try:
            if provider is not None:
                await run_in_pool(self._api.reactor, discover, self._api.world, provider)
                text = self._recall_wrong_setup(provider)
        except ProviderError as error:
            assert provider is not None
            text = _failure(provider, error)
        self._is_watching = bool(text)
        self._alarms.note(ALARM, text, "logins through the identity provider no longer fail")

    def _recall_wrong_setup(self, provider: Provider) -> str:
        """Return the misconfiguration that made a recent login fail. Return '' if there is none, if
        it was seen more than `SETUP_ALARM_S` ago, or if the provider's settings have changed
        since."""
        if self._wrong_setup is None:
            return ""
        setup, why, tried_s = self._wrong_setup
        is_recent = self._api.reactor.seconds() < tried_s + SETUP_ALARM_S
        return why if is_recent and setup == (provider, self._read_secret(provider)) else ""

    # The account

    async def _admit(
        self, provider: Provider, person: Person, browser: Browser
    ) -> OpenSession | LoginRefusal:
        """Update the rules of *person*'s account from their current groups, and begin a session."""
        with self._store.snapshot() as snapshot:
            own = (each for each in snapshot.accounts() if each[1].identity == person.identity)
            name, row = next(own, (person.name, None))
        if not name:
            return LoginRefusal(
                f"The identity provider sent no usable name in the claim {provider.name_claim}; it "
                f"sent {person.claim_names}. Ask an administrator to check name_claim and scopes."
            )
        groups = self._api.settings.openid.groups
        if rules := rules_of(person.groups or (), groups):
            refusal = _account_error(name, rules)
        else:
            refusal = f"{name} gets no rights here. {explain_no_rights(provider, person, groups)}"
        rules = () if refusal else rules
        if rules != (() if row is None else row.rules):
            try:
                await self._put(provider, person, name, rules)
            except _NameTakenError:
                why = f"The name {name} belongs to another account here."
                hint = "Ask an administrator to delete that account, or to rename you."
                return LoginRefusal(f"{why} {hint}", name=name)
        if refusal:
            return LoginRefusal(refusal, name=name)
        return await self._logins.admit(name, person.identity, browser)

    async def _put(
        self, provider: Provider, person: Person, name: str, rules: tuple[str, ...]
    ) -> None:
        """Create the account or update its *rules*; empty rules also end its sessions.  Raises
        _NameTakenError if the name is reserved or belongs to another identity."""

        def edit(row: AccountRow | None) -> AccountRow:
            row = row or AccountRow("", (), provider.issuer[:200], identity=person.identity)
            # LOGIN must always be able to make its account.
            if row.identity != person.identity or name == ADMINISTRATOR:
                raise _NameTakenError
            return replace(row, rules=rules, sessions=row.sessions if rules else ())

        answer = await change_account(self._store, Actor("openid", name), name, edit)
        if not isinstance(answer, Done):
            why = " ".join(answer.reasons) if isinstance(answer, Refused) else answer.why
            raise StoreError(f"The rights of {name} can't be stored at the moment: {why}")


def _account_error(name: str, rules: tuple[str, ...]) -> str:
    """Return an error message if the account's *name* or *rules* are invalid, otherwise ''."""
    try:
        check_account(name, rules)
    except InputError as error:
        return f"The groups of {name} can't be used: {error}"
    return ""


def _random_text(rng: Random) -> str:
    return urlsafe_b64encode(rng.randbytes(32)).rstrip(b"=").decode()


def _ticket_name(provider: Provider) -> str:
    """Return the associated data for encrypting login tickets. It binds a ticket to one provider,
    so that an authorization code is never sent to another provider."""
    return f"login of {provider}"


def _failure(provider: Provider, error: ProviderError) -> str:
    return f"Logins through {provider.issuer} fail: {error}. Passwords and links still work."
