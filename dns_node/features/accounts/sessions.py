"""HTTP actions for logging in and out, and for managing the user's own password and one-time
passwords."""

import base64
import binascii
import math
from typing import Annotated

from msgspec import Meta, Struct

from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.accounts.accounts import is_provider_account
from dns_node.features.accounts.browsers import browser_of
from dns_node.features.accounts.logins import LoginRefusal, Logins, OpenSession
from dns_node.features.accounts.passwords import (
    LENGTH_MAX,
    LENGTH_MIN,
    TOTP_SECRET_OCTETS,
    totp_uri,
)
from dns_node.features.accounts.session_cookies import compose_cookie
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call, WithHeaders
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed, ProblemItem
from dns_node.service.actions.results import changed
from dns_node.service.reports.answer import Answer
from dns_node.service.requests.request import actor_of
from dns_node.wire.account_names import account_name, display_name

Password = Annotated[str, Meta(max_length=LENGTH_MAX)]
NewPassword = Annotated[str, Meta(min_length=LENGTH_MIN, max_length=LENGTH_MAX)]
OneTimeCode = Annotated[str, Meta(max_length=20, description="a one-time password: six digits")]

_ISSUER = "dns-node"


class Login(Struct, forbid_unknown_fields=True):
    """A login with a password; *code* is needed if the account has one-time passwords. With
    *stay*, it lasts 180 days instead of 12 hours, provided that the cluster can store it."""

    name: Annotated[str, Meta(max_length=300)]
    password: Password
    code: OneTimeCode = ""
    stay: bool = False


class Me(Struct):
    """The authenticated account and its access rules.

    *reads_all*: it may read everything, not only some zones.  *key* is returned when a session
    begins; send it in the `X-Session-Key` header of every request, along with the cookie.
    *lifetime_s* is returned with it, and says how long the session lasts.
    *has_provider*: the account logs in through the identity provider.  *display_name* is *name*
    without escapes.  *identity* distinguishes the account from others that had the same name.
    """

    name: str
    rules: list[str]
    has_password: bool
    has_totp: bool
    key: str | None = None
    reads_all: bool = False
    has_provider: bool = False
    display_name: str = ""
    identity: str = ""
    has_token: bool = False
    lifetime_s: int | None = None


class ChangePassword(Struct, forbid_unknown_fields=True):
    """A new password for the authenticated account.  *current* may be empty if the account has no
    password yet."""

    new: NewPassword
    current: Password = ""


class TotpSecret(Struct):
    """A base32 secret for one-time passwords, and its provisioning *uri*, to be shown as a QR code
    for authenticator apps.  The secret takes effect once it is confirmed."""

    secret: str
    uri: str


class TotpBegin(Struct, forbid_unknown_fields=True):
    """A request to enable one-time passwords: the secret that the node generated, and a code
    computed from it as confirmation."""

    secret: Annotated[str, Meta(max_length=64)]
    code: OneTimeCode


class TotpEnd(Struct, forbid_unknown_fields=True):
    """A request to disable one-time passwords, confirmed by a current code."""

    code: OneTimeCode = ""


def reply_with_session(call: Call, found: OpenSession | LoginRefusal) -> WithHeaders:
    """Return the reply that hands the new session *found* to the browser. Raises ActionError if
    *found* is a rejected login."""
    if isinstance(found, LoginRefusal):
        raise _refusal(found)
    with call.api.store.snapshot() as snapshot:
        header = compose_cookie(snapshot, found.cookie, found.lifetime_s, call.is_secure)
    me = _me(call, found.account)
    me.key, me.lifetime_s = found.key, found.lifetime_s
    return WithHeaders(me, (header,))


def _refusal(refusal: LoginRefusal) -> ActionError:
    code = Code.RATE_LIMITED if refusal.wait_s else Code.UNAUTHENTICATED
    retry_after_s = math.ceil(refusal.wait_s) or None
    item = ProblemItem(refusal.why)
    return ActionError(code, item, retry_after_s=retry_after_s, who=refusal.name)


def refusal_of_password(refusal: LoginRefusal) -> ActionError:
    """Return the error for a wrong password in an open session, which stays valid."""
    if refusal.wait_s:
        return _refusal(refusal)
    return ActionError(Code.FORBIDDEN, ProblemItem("The password is wrong.", "/password"))


def _me(call: Call, name: str) -> Me:
    with call.api.store.snapshot() as snapshot:
        row = snapshot.account(name)
    if row is None:
        raise ActionError.of(Code.UNAUTHENTICATED, f"There is no account {name} any more.")
    actor = actor_of(name, row, "http", call.actor.address)
    reads_all = actor.may(Need("read"), call.api.store.now_ms())
    return Me(
        name, list(row.rules), bool(row.password), row.has_totp,
        reads_all=reads_all, has_provider=is_provider_account(row), display_name=display_name(name),
        identity=row.identity, has_token=bool(row.token_hash),
    )  # fmt: skip


@action("GET /v1/session", Me, right=Access.ANY_ACCOUNT)
async def show_me(call: Call) -> Me:
    """Return the authenticated account and its access rules."""
    return _me(call, call.actor.name)


def _session_only(call: Call) -> list[Need]:
    """Require a browser session, but no particular right.  Tokens are rejected, because a token
    must not be able to create a login that outlives it."""
    if not call.session:
        raise ActionError.of(Code.FORBIDDEN, "This action requires a login session, not a token.")
    return []


@action("POST /v1/session/totp", TotpSecret, right=Access.ANY_ACCOUNT)
async def offer_totp(call: Call) -> TotpSecret:
    """Generate a secret for one-time passwords, to be added to an authenticator app and then
    confirmed."""
    secret = call.api.rng.randbytes(TOTP_SECRET_OCTETS)
    uri = totp_uri(secret, display_name(call.actor.name), _ISSUER)
    return TotpSecret(base64.b32encode(secret).decode(), uri)


class SessionActions:
    """Logs people in and out, and changes their credentials."""

    def __init__(self, logins: Logins):
        self._logins = logins

    @action("POST /v1/session", Me, right=Access.ANYBODY, body=Login)
    async def log_in(self, call: Call[object, Login]) -> WithHeaders:
        """Log in with a password.  The session's cookie and key authenticate later requests."""
        asked = call.body
        name, browser = account_name(asked.name), browser_of(call, stays=asked.stay)
        found = await self._logins.log_in(name, asked.password, asked.code, call.origin(), browser)
        return reply_with_session(call, found)

    @action("DELETE /v1/session", Me, right=_session_only)
    async def log_out(self, call: Call) -> WithHeaders:
        """End the session."""
        if not await self._logins.log_out(call.session):
            what = "You are logged out at this node, but the others can't be told at the moment."
            raise ActionError.of(Code.UNAVAILABLE, what, "A new password ends all your sessions.")
        with call.api.store.snapshot() as snapshot:
            return WithHeaders(
                _me(call, call.actor.name), (compose_cookie(snapshot, "", 0, call.is_secure),)
            )

    @action("PUT /v1/session/password", Me, right=_session_only, body=ChangePassword)
    async def change_password(self, call: Call[object, ChangePassword]) -> WithHeaders:
        """Change the authenticated account's password, and end its other sessions."""
        asked = call.body
        name, address = call.actor.name, call.origin()
        browser = browser_of(call, stays=self._logins.is_long(call.session))
        found = await self._logins.change_password(name, asked.current, asked.new, address, browser)
        return reply_with_session(call, found)

    @action("PUT /v1/session/totp", Changed, right=_session_only, body=TotpBegin)
    async def begin_totp(self, call: Call[object, TotpBegin]) -> Changed:
        """Require a one-time password at every login from now on."""
        asked = call.body
        try:
            secret = base64.b32decode(asked.secret, casefold=True)
        except binascii.Error, ValueError:
            secret = b""
        if len(secret) < TOTP_SECRET_OCTETS:
            raise ActionError(
                Code.INVALID, ProblemItem("This is not the secret that was offered.", "/secret")
            )
        return changed(await self._logins.begin_totp(call.actor.name, secret, asked.code))

    @action("DELETE /v1/session/totp", Changed, right=_session_only, query=TotpEnd)
    async def end_totp(self, call: Call[TotpEnd]) -> Changed:
        """Stop requiring one-time passwords."""
        found: Answer | LoginRefusal = await self._logins.end_totp(
            call.actor.name, call.query.code, call.origin()
        )
        if isinstance(found, LoginRefusal):
            raise _refusal(found)
        return changed(found)
