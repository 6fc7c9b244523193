"""Logins by password, and the sessions that they create.

Sessions are stored in the cluster, so they are valid on every node.  If a session can't be written,
because there is no majority or the node is an edge, it is valid only on the node that created it,
until that node can save it (`open_sessions`).

A session secret has two halves.  The first is a cookie, which browsers send to every port of the
host.  The second, the key, is known only to the web page served on this port.
"""

import hmac
import logging
import re
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from typing import Final

from msgspec.structs import replace
from twisted.internet.defer import DeferredLock

from dns_node.cluster.operations.sealing import NONCE_SIZE_OCTETS, seal, unseal
from dns_node.cluster.operations.secrets import PutSecret
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.accounts.accounts import (
    SECRET_OCTETS,
    actor_of,
    change_account,
    compose_token,
    find_account,
    hash_of,
    is_token_of,
    require_local,
)
from dns_node.features.accounts.browsers import Browser
from dns_node.features.accounts.login_limits import LoginLimits, network_of
from dns_node.features.accounts.login_queue import LoginQueue
from dns_node.features.accounts.open_sessions import (
    LONG_SESSION_S,
    SESSION_S,
    AccountVersion,
    OpenSessions,
    StaleAccountError,
    began_ms,
    version_of,
)
from dns_node.features.accounts.passwords import (
    NOBODYS,
    SALT_OCTETS,
    check_new_password,
    find_totp_step,
    hash_password,
    is_password,
)
from dns_node.service.actions.errors import from_answer
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Answer, Done, Refused
from dns_node.service.requests.request import Actor
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import AccountRow, LoginSession, StoredLink, totp_secret
from dns_node.system.threads import run_in_pool

_WRONG: Final = "The name, the password or the one-time password is wrong."
"""A failed login does not reveal which part was wrong."""
VERIFIED_MAX: Final = 100
"""Size of the cache of verified passwords, for programs that send theirs with every request."""

_TOKEN: Final = re.compile(rf"(.{{1,255}})_[0-9a-f]{{{2 * SECRET_OCTETS}}}")

_log = logging.getLogger("dns_node.logins")


@dataclass(frozen=True, slots=True)
class OpenSession:
    """A login session of *account*, valid for *lifetime_s*. To authenticate a request,
    the web page sends *key* in a header and the browser adds *cookie*."""

    account: str
    cookie: str
    key: str
    lifetime_s: int


@dataclass(frozen=True, slots=True)
class LoginRefusal:
    """A rejected login and its reason.  *wait_s* is the delay before a retry (0: none).  *name* is
    the requested account, which the interface logs for the operator."""

    why: str
    wait_s: float = 0.0
    name: str = ""


class Logins:
    """Authenticates users and manages their sessions. Use it on the reactor thread only."""

    def __init__(self, seconds: Callable[[], float], api: NodeApi, sessions: OpenSessions):
        self._store, self._reactor, self._rng = api.store, api.reactor, api.rng
        self._seconds = seconds
        self._limits = LoginLimits()
        self._checks = LoginQueue()
        self._sessions = sessions
        self._steps: dict[str, int] = {}
        self._programs: dict[str, DeferredLock] = {}
        self._hmac_key = self._rng.randbytes(32)
        self._verified: dict[bytes, None] = {}

    def find_actor(
        self, snapshot: LmdbReader, secret: str, interface: str, address: str
    ) -> Actor | None:
        """Return the actor for the session *secret* (cookie plus key), or None if the session is
        unknown or has ended."""
        name, row = find_account(snapshot, secret)
        if row is None or (session := self._sessions.find(row, hash_of(secret))) is None:
            return None
        self._sessions.note_use(name, session, address)
        return actor_of(name, row, interface, address, row.password)

    def is_open(self, snapshot: LmdbReader, secret: str) -> bool:
        """Return whether *secret* belongs to an active session."""
        return self._find_session(snapshot, secret) is not None

    def is_long(self, secret: str) -> bool:
        """Return whether *secret* belongs to an active session whose user stays logged in."""
        found = self._find_session(self._store.shared_snapshot(), secret)
        return found is not None and found.until_ms - began_ms(found) > SESSION_S * 1000

    def _find_session(self, snapshot: LmdbReader, secret: str) -> LoginSession | None:
        _, row = find_account(snapshot, secret)
        return None if row is None else self._sessions.find(row, hash_of(secret))

    # Logging in

    async def log_in(
        self, name: str, password: str, code: str, address: str, browser: Browser
    ) -> OpenSession | LoginRefusal:
        """Begin a session of the account *name*; *code* is a one-time password, '' for none."""
        await self._store.begin()
        row = self._find(name)
        refusal = await self._check(name, row, password, address)
        if refusal is not None:
            return refusal
        assert row is not None
        step = self._verify_totp(name, row, code) if row.has_totp else 0
        if step is None:
            return self._refuse(name)
        try:
            session = await self.begin(name, version_of(row), browser, step)
        except StaleAccountError:
            return self._refuse(name)
        self._limits.note_success(address, name)
        return session

    async def admit(self, name: str, identity: str, browser: Browser) -> OpenSession | LoginRefusal:
        """Begin a session for a user whom the identity provider has authenticated."""
        with suppress(StaleAccountError):
            return await self.begin(name, (identity, ""), browser)
        return LoginRefusal(
            f"The account {name} was changed a moment ago. Log in again.", name=name
        )

    async def _check(
        self, name: str, row: AccountRow | None, password: str, address: str, why: str = _WRONG
    ) -> LoginRefusal | None:
        """Verify *password* under the rate limits.  Return None on success, otherwise the
        refusal. *why* is the reason that it gives for a wrong password."""
        now_s = self._seconds()
        if wait_s := self._limits.wait_s(address, name, now_s):
            return LoginRefusal("There were too many failed logins.", wait_s, name)
        # Count the failure in advance, so that parallel attempts can't bypass the limit.
        self._limits.note_failure(address, name, now_s)
        hashed = row.password if row is not None and row.password else NOBODYS
        is_known, client = self._limits.is_known(address, name), network_of(address)
        if not await self._checks.enter(f"{name} {client}" * is_known or client, is_known=is_known):
            self._limits.forgive(address, name)
            return LoginRefusal("Too many logins are in progress.", 1.0, name)
        try:
            is_right = await run_in_pool(self._reactor, is_password, password, hashed)
        finally:
            self._checks.leave()
        return None if is_right else LoginRefusal(why, name=name)

    def _refuse(self, name: str) -> LoginRefusal:
        return LoginRefusal(_WRONG, name=name)

    def _verify_totp(self, name: str, row: AccountRow, code: str) -> int | None:
        """Verify the one-time password *code* of the account *name*, mark it as used, and return
        its time step. Return None if the code is wrong or was used before, or if this node can't
        decrypt the account's secret."""
        with self._store.snapshot() as snapshot:
            sealed = snapshot.secret(totp_secret(name))
        secret = unseal(sealed or "", totp_secret(name), self._store.keys())
        if secret is None:
            _log.error("a login as %s failed: only voters can check one-time passwords", name)
            return None
        after = max(row.totp_step, self._steps.get(name, 0))
        step = find_totp_step(secret, code, self._store.now_ms() // 1000, after)
        if step is not None:
            self._steps[name] = step
        return step

    async def begin(
        self,
        name: str,
        version: AccountVersion,
        browser: Browser,
        step: int = 0,
        password: str | None = None,
        link: StoredLink | None = None,
    ) -> OpenSession:
        """Begin a session of the account *name*. If *password* is given, it is stored as the
        account's new password hash, and all other sessions and links end. *link* is used up.
        The session is long only if *browser* asks for that, and the cluster stores it.

        Raises StaleAccountError if the account no longer matches *version*, or if the TOTP *step*
        or the *link* was already used. Raises ActionError if the link's use can't be stored.
        """
        secret, now_ms = (
            compose_token(name, self._rng.randbytes(SECRET_OCTETS)),
            self._store.now_ms(),
        )
        lifetime_s = LONG_SESSION_S if browser.stays else SESSION_S
        session = LoginSession(
            hash_of(secret),
            now_ms + lifetime_s * 1000,
            now_ms,
            now_ms,
            browser.address,
            browser.name,
        )

        def edit(row: AccountRow | None) -> AccountRow:
            if row is None or version_of(row) != version or 0 < step <= row.totp_step:
                raise StaleAccountError
            if link is not None:
                if link not in row.links:
                    raise StaleAccountError
                others = tuple(each for each in row.links if each != link)
                row = replace(row, links=others, has_totp=row.has_totp and not link.resets_totp)
            sessions = self._sessions.of_account(name, row)
            if password is not None:
                row, sessions = replace(row, password=password, links=()), []
            stored = self._sessions.to_store(sessions, session)
            return replace(row, sessions=stored, totp_step=max(row.totp_step, step))

        answer = await change_account(self._store, Actor("http", name), name, edit)
        if not isinstance(answer, Done):
            if link is not None:
                raise from_answer(answer)
            if password is not None:
                why = " ".join(answer.reasons) if isinstance(answer, Refused) else answer.why
                raise InputError([Problem("", f"the password was not changed: {why}")])
            lifetime_s = SESSION_S
            short = replace(session, until_ms=now_ms + lifetime_s * 1000)
            self._sessions.keep_here(name, version, short)
        half = len(secret) - SECRET_OCTETS
        return OpenSession(name, secret[:half], secret[half:], lifetime_s)

    def _find(self, name: str) -> AccountRow | None:
        with self._store.snapshot() as snapshot:
            return find_account(snapshot, f"{name}_")[1]

    async def log_out(self, secret: str) -> bool:
        """End a session; return whether it has ended on all nodes, and not only on this one."""
        name = secret.rpartition("_")[0]
        if (row := self._find(name)) is None:
            return True
        hashed = hash_of(secret)
        is_stored = any(each.cookie_hash == hashed for each in row.sessions)
        with suppress(StaleAccountError):
            answer = await self._sessions.end(Actor("http", name), name, row, [hashed])
            return isinstance(answer, Done) or not is_stored
        return True

    async def check_token(self, token: str, address: str) -> LoginRefusal | None:
        """Verify a *token* that a program logs in with, under the rate limits. Return None on
        success, otherwise the refusal."""
        found = _TOKEN.fullmatch(token)
        if found is None:  # Not a guess. Home Assistant sends such a text to detect the API.
            return LoginRefusal("The password must be the token of an account.")
        # A name of its own, so that a program with an old token does not lock out a person.
        counted, now_s = f"the token of {found[1]}", self._seconds()
        name = found[1] if self._find(found[1]) else ""
        if wait_s := self._limits.wait_s(address, counted, now_s):
            return LoginRefusal("There were too many failed logins.", wait_s, name)
        self._limits.note_failure(address, counted, now_s)
        if not is_token_of(self._find(found[1]), token):
            await self._store.is_current()  # It may just have been made on another node.
            if not is_token_of(self._find(found[1]), token):
                return LoginRefusal("The token is not valid.", name=name)
        self._limits.note_success(address, counted)
        return None

    # Programs that send a password with each request

    def is_proven(self, name: str, password: str) -> bool:
        """Return whether *password* was already verified for the account *name* (a cache
        lookup)."""
        row = self._find(name)
        if row is None or row.has_totp:
            return False
        return self._cache_key(row, password) in self._verified

    def may_check(self, name: str, address: str) -> bool:
        """Return whether to try password authentication for the account *name*: the account has a
        password and no TOTP, and the client at *address* is not rate limited."""
        row = self._find(name)
        if row is None or not row.password or row.has_totp:
            return False
        return not self._limits.wait_s(address, name, self._seconds())

    async def authenticate_program(
        self, name: str, password: str, interface: str, address: str
    ) -> Actor | LoginRefusal:
        """Authenticate a program as the account *name* with *password*, and return its actor.

        Verification is slow, so this process caches successful results.  Programs can't use
        accounts that require one-time passwords.
        """
        # A cached password skips the lock. Of several concurrent requests, only the first verifies
        # it.
        client = f"{name} {network_of(address)}"
        if not self.is_proven(name, password):
            lock = self._programs.setdefault(client, DeferredLock())
            await lock.acquire()
            try:
                if not self.is_proven(name, password):
                    refusal = await self._check_program(name, password, address)
                    if refusal is not None:
                        return refusal
            finally:
                lock.release()
                if not lock.locked:
                    self._programs.pop(client, None)
        row = self._find(name)
        if row is None or not self.is_proven(name, password):  # It was changed a moment ago.
            return self._refuse(name)
        return actor_of(name, row, interface, address)

    async def _check_program(self, name: str, password: str, address: str) -> LoginRefusal | None:
        """Verify and cache *password*.  Return None on success, otherwise the refusal."""
        row = self._find(name)
        usable = row if row is not None and not row.has_totp else None
        refusal = await self._check(name, usable, password, address)
        if refusal is not None or usable is None:
            return refusal or self._refuse(name)
        self._limits.note_success(address, name)
        self._verified = dict.fromkeys(list(self._verified)[1 - VERIFIED_MAX :])
        self._verified[self._cache_key(usable, password)] = None
        return None

    def _cache_key(self, row: AccountRow, password: str) -> bytes:
        """Return the cache key for *password*: an HMAC that also covers the account's version."""
        text = "\0".join((*version_of(row), password)).encode(errors="replace")
        return hmac.digest(self._hmac_key, text, "sha256")

    # Changing the user's own password and one-time passwords

    async def hash(self, password: str) -> str:
        """Return the hash of a new password. Raises InputError if the password is too short or too
        long."""
        check_new_password(password)
        salt = self._rng.randbytes(SALT_OCTETS)
        return await run_in_pool(self._reactor, hash_password, password, salt)

    async def confirm(self, name: str, password: str, address: str) -> LoginRefusal | None:
        """Verify the *password* of a user who is logged in as *name*, under the limits for logins.
        Return None if it is right, or if the account has no password yet."""
        row = self._find(name)
        if row is not None and not row.password:
            return None
        refusal = await self._check(name, row, password, address, "The current password is wrong.")
        if refusal is None:
            self._limits.note_success(address, name)
        return refusal

    async def change_password(
        self, name: str, current: str, new: str, address: str, browser: Browser
    ) -> OpenSession | LoginRefusal:
        """Set the password of the account *name* to *new*, and end its other sessions.  *current*
        is not required if the account has no password yet (the user logged in with a link)."""
        check_new_password(new)
        row = self._find(name)
        require_local(name, row)
        if refusal := await self.confirm(name, current, address):
            return refusal
        hashed = await self.hash(new)
        try:
            return await self.begin(
                name, version_of(_existing(name, row)), browser, password=hashed
            )
        except StaleAccountError:
            return LoginRefusal("The account was changed a moment ago. Try again.", name=name)

    async def reset_password(
        self,
        name: str,
        row: AccountRow,
        link: StoredLink,
        new: str,
        code: str,
        address: str,
        browser: Browser,
    ) -> OpenSession | LoginRefusal:
        """Use the reset *link* of the account *row* to set its password to *new*. *code* is its
        one-time password. Raises the errors of `begin`."""
        step: int | None = 0
        now_s = self._seconds()
        if row.has_totp and not link.resets_totp:
            if wait_s := self._limits.wait_s(address, name, now_s):
                return LoginRefusal("There were too many failed logins.", wait_s, name)
            step = self._verify_totp(name, row, code)
        if step is None:
            self._limits.note_failure(address, name, now_s)
            hint = "If you have lost its device, ask for a link that resets it too."
            return LoginRefusal(f"The one-time password is missing or wrong. {hint}", name=name)
        return await self.begin(name, version_of(row), browser, step, await self.hash(new), link)

    async def begin_totp(self, name: str, secret: bytes, code: str) -> Answer:
        """Turn on one-time passwords for the account *name*, using *secret*.  Raises InputError if
        the confirmation *code* is wrong, or if they are already on."""
        require_local(name, self._find(name))
        if _existing(name, self._find(name)).has_totp:
            what = "the account has one-time passwords already."
            raise InputError([Problem("", what, "Turn them off first.")])
        now_s = self._store.now_ms() // 1000
        step = find_totp_step(secret, code, now_s)
        if step is None:
            raise InputError([Problem("", "the one-time password is wrong.", "Check the clock.")])
        with self._store.snapshot() as snapshot:
            keyring = snapshot.keyring()
        # Edges don't have this key, because they often run in exposed places.
        key = None if keyring is None else self._store.keys().get(keyring.voters)
        if key is None:
            return Refused.because(
                Code.CONFLICT, "this node does not have the cluster key; do it on a voter"
            )
        sealed = seal(secret, totp_secret(name), key, self._rng.randbytes(NONCE_SIZE_OCTETS))
        return await change_account(
            self._store,
            Actor("http", name),
            name,
            lambda row: replace(_existing(name, row), has_totp=True, totp_step=step),
            PutSecret(totp_secret(name), sealed),
        )

    async def end_totp(self, name: str, code: str, address: str) -> Answer | LoginRefusal:
        """Turn off one-time passwords for the account *name*.  A valid *code* is required, so that
        access to an unlocked browser is not enough."""
        row, now_s = _existing(name, self._find(name)), self._seconds()
        if wait_s := self._limits.wait_s(address, name, now_s):
            return LoginRefusal("There were too many wrong passwords.", wait_s, name)
        if row.has_totp and self._verify_totp(name, row, code) is None:
            self._limits.note_failure(address, name, now_s)
            return LoginRefusal("The one-time password is wrong.", name=name)
        return await change_account(
            self._store,
            Actor("http", name),
            name,
            lambda row: replace(_existing(name, row), has_totp=False),
        )


def _existing(name: str, row: AccountRow | None) -> AccountRow:
    if row is None:
        raise InputError([Problem("", f"there is no account {name} any more.")])
    return row
