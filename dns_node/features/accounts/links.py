"""Single-use links that log in to an account, or reset its password.

Invitations and reset links are stored with the account, as hashes. A plain login link stays in the
memory of its node, so that it lets the operator in when nothing can be written. A new password ends
all of an account's links.
"""

from contextlib import suppress
from typing import Annotated, Final
from urllib.parse import quote, unquote

from msgspec import Meta, Struct
from msgspec.structs import replace

from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.accounts.accounts import (
    SECRET_OCTETS,
    change_account,
    compose_token,
    find_account,
    hash_of,
    require_local,
)
from dns_node.features.accounts.actions import existing_account, refuse_own_session, version_check
from dns_node.features.accounts.browsers import browser_of
from dns_node.features.accounts.logins import LoginRefusal, Logins, OpenSession
from dns_node.features.accounts.open_sessions import (
    SKEW_S,
    AccountVersion,
    StaleAccountError,
    version_of,
)
from dns_node.features.accounts.sessions import Me, NewPassword, OneTimeCode, reply_with_session
from dns_node.service.access.rules import DAY_S, Need
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call, WithHeaders
from dns_node.service.actions.errors import ActionError, from_answer
from dns_node.service.reports.answer import Done
from dns_node.store.rows import AccountRow, StoredLink
from dns_node.wire.account_names import account_name, display_name

LINK_S: Final = 600
LINK_S_MAX: Final = 30 * DAY_S
LOCAL_LINKS_MAX: Final = 100

_INVALID: Final = LoginRefusal(
    "This link was used already, or is too old. Ask an administrator for a new one."
)


class LinkOptions(Struct, forbid_unknown_fields=True):
    """The lifetime of a link (*valid_s*; by default, ten minutes). With *reset_password*, the link
    sets a new password. With *reset_totp* as well, it also turns off one-time passwords."""

    valid_s: Annotated[int, Meta(ge=1, le=LINK_S_MAX)] | None = None
    reset_password: bool = False
    reset_totp: bool = False


class LoginLink(Struct):
    """A single-use code (*link*). To use it, open `/#/login/LINK` on the web page, or
    `/#/reset/LINK` if it resets the password."""

    link: str
    valid_s: int


class Link(Struct, forbid_unknown_fields=True):
    """The code from a *link*. A reset link also needs the new *password*, and the one-time password
    (*code*) if the account keeps using them. *stay* is as for a login with a password."""

    link: Annotated[str, Meta(max_length=1000)]
    password: NewPassword | None = None
    code: OneTimeCode = ""
    stay: bool = False


class Links:
    """Issues links, and logs in the people who open them."""

    def __init__(self, logins: Logins):
        self._logins = logins
        self._local: dict[str, tuple[float, AccountVersion]] = {}
        """The expiry (monotonic) and the account version of each plain login link, by its hash."""

    @action(
        "POST /v1/accounts/{name}/login-link",
        LoginLink,
        right=Need("accounts"),
        query=LinkOptions,
        is_versioned=True,
    )
    async def make_link(self, call: Call[LinkOptions]) -> LoginLink:
        """Create a single-use link with which somebody can log in to the given account.

        Without parameters, the link works only on this node. With them, it works on every voter,
        and replaces the account's previous invitation or reset link.
        """
        wanted = call.query
        if wanted.reset_totp and not wanted.reset_password:
            raise ActionError.of(Code.INVALID, "reset_totp needs reset_password.")
        versions = version_check(call)
        if versions.if_match is not None and (behind := await call.api.store.refuse_if_behind()):
            raise from_answer(behind)
        name, row = existing_account(call)
        require_local(name, row)
        secret, valid_s = call.api.rng.randbytes(SECRET_OCTETS), wanted.valid_s or LINK_S
        hashed = hash_of(compose_token(name, secret))
        if wanted == LinkOptions():
            versions.require(call.api.store.shared_snapshot(), name)
            self._local = dict(list(self._local.items())[1 - LOCAL_LINKS_MAX :])
            self._local[hashed] = call.api.clock.monotonic() + valid_s, version_of(row)
        else:
            refuse_own_session(call, name)
            until_ms = call.api.store.now_ms() + valid_s * 1000
            link = StoredLink(hashed, until_ms, wanted.reset_password, wanted.reset_totp)
            await _store_link(call, name, row.identity, link)
        return LoginLink(compose_token(quote(display_name(name), safe=""), secret), valid_s)

    @action("POST /v1/session/link", Me, right=Access.ANYBODY, body=Link)
    async def follow_link(self, call: Call[object, Link]) -> WithHeaders:
        """Begin a session with a single-use link. A reset link also sets the password, and ends
        the account's other sessions and links."""
        found: OpenSession | LoginRefusal = _INVALID
        with suppress(StaleAccountError):
            found = await self._follow(call, call.body)
        return reply_with_session(call, found)

    async def _follow(self, call: Call, asked: Link) -> OpenSession | LoginRefusal:
        quoted, _, secret = asked.link.rpartition("_")
        token = f"{account_name(unquote(quoted))}_{secret}"
        with call.api.store.snapshot() as snapshot:
            name, row = find_account(snapshot, token)
        if row is None:
            return _INVALID
        hashed, browser = hash_of(token), browser_of(call, stays=asked.stay)
        link = _find_link(row, hashed, call.api.store.now_ms())
        if link is not None and link.resets_password:
            if asked.password is None:
                raise ActionError.of(Code.INVALID, "This link needs a new password.")
            return await self._logins.reset_password(
                name, row, link, asked.password, asked.code, call.origin(), browser
            )
        if link is None and hashed not in self._local:
            return _INVALID
        if asked.password is not None or asked.code:
            raise ActionError.of(Code.FORBIDDEN, "This link can't reset a password.")
        if link is not None:
            return await self._logins.begin(name, version_of(row), browser, link=link)
        until_s, version = self._local.pop(hashed)
        is_valid = call.api.clock.monotonic() < until_s
        return await self._logins.begin(name, version, browser) if is_valid else _INVALID


def _find_link(row: AccountRow, hashed: str, now_ms: int) -> StoredLink | None:
    """Return the valid link with this hash. One that lasts too long is from a wrong clock."""
    for link in row.links:
        if link.code_hash == hashed and 0 < link.until_ms - now_ms <= (LINK_S_MAX + SKEW_S) * 1000:
            return link
    return None


async def _store_link(call: Call, name: str, identity: str, link: StoredLink) -> None:
    """Store *link* in place of the account's link of the same kind. Raises ActionError."""

    def edit(row: AccountRow | None) -> AccountRow:
        if row is None or row.identity != identity:
            raise ActionError.of(Code.CONFLICT, "The account was deleted a moment ago.")
        others = (each for each in row.links if each.resets_password != link.resets_password)
        return replace(row, links=(*others, link))

    answer = await change_account(
        call.api.store, call.actor, name, edit, versions=version_check(call)
    )
    if not isinstance(answer, Done):
        raise from_answer(answer)
