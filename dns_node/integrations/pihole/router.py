"""Serves Pi-hole's paths: logins, sessions, CORS, and the format of errors.

A request with a session runs as if it had the session's token, so the token's validity and rules
are checked each time. No request waits for a majority before its action runs.
"""

from collections.abc import Callable, Mapping
from functools import partial
from math import ceil
from random import Random
from typing import Any, Final, NamedTuple
from urllib.parse import parse_qsl

import msgspec
from cachetools import TTLCache
from msgspec.structs import replace

from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.accounts.accounts import SECRET_OCTETS, hash_of
from dns_node.features.accounts.login_limits import network_of
from dns_node.features.accounts.logins import Logins
from dns_node.features.statistics.actions import StatisticsActions
from dns_node.integrations.pihole import blocking
from dns_node.integrations.pihole.figures import Figures
from dns_node.interfaces.http.json_body import parse_body
from dns_node.interfaces.http.router import HttpReply, HttpRequest, Router
from dns_node.interfaces.refusal_statuses import STATUSES
from dns_node.service.access.rules import Need
from dns_node.service.actions.endpoint import Call, Endpoint
from dns_node.service.actions.errors import ActionError, from_exception
from dns_node.service.features import Features
from dns_node.service.node import NodeApi
from dns_node.version import VERSION

INTERFACE: Final = "Pi-hole API"
AUTH: Final = "/api/auth"

_ERROR_KEYS: Final = {
    400: "bad_request",
    401: "unauthorized",
    403: "forbidden",
    404: "not_found",
    429: "rate_limiting",
}
_ANY_ORIGIN: Final = ("Access-Control-Allow-Origin", "*")
"""Dashy calls from a browser. With `*`, browsers share no reply to a request that has cookies."""
_PREFLIGHT: Final = (
    _ANY_ORIGIN,
    ("Access-Control-Allow-Methods", "GET, POST, DELETE"),
    ("Access-Control-Allow-Headers", "Content-Type, X-FTL-SID, X-FTL-CSRF, sid"),
)
SESSION_VALIDITY_S: Final = 300
"""The lifetime that clients are told. After a restart of the node, Homepage keeps sending its lost
session id for this long."""
GRACE_S: Final = 30
"""Added to the lifetime, because clients count it from the arrival of the reply."""
SESSIONS_MAX: Final = 1000
TOKEN_SESSIONS_MAX: Final = 50
"""Dashy logs in at every refresh and never logs out, which must not end the sessions of others."""


class _Session(NamedTuple):
    token: str
    network: str


class Sessions:
    """The open sessions, in this node's memory only. *seconds* is a monotonic clock."""

    def __init__(self, seconds: Callable[[], float], rng: Random):
        self._rng = rng
        self._open: TTLCache[str, _Session] = TTLCache(
            SESSIONS_MAX, SESSION_VALIDITY_S + GRACE_S, seconds
        )
        """By the hash of the session id, the oldest first."""

    def begin(self, token: str, address: str) -> str:
        """Return the id of a new session that stands for *token* in requests from *address*."""
        own = [key for key, session in self._open.items() if session.token == token]
        if len(own) >= TOKEN_SESSIONS_MAX:
            self._open.pop(own[0], None)
        sid = self._rng.randbytes(SECRET_OCTETS).hex()
        self._open[hash_of(sid)] = _Session(token, network_of(address))
        return sid

    def token_of(self, sid: str, address: str) -> str:
        """Return the token of the session *sid*; '' unless it is open for *address*."""
        session = self._open.get(hash_of(sid))
        return session.token if session and session.network == network_of(address) else ""

    def end(self, sid: str) -> None:
        """End the session *sid*, if it is open."""
        self._open.pop(hash_of(sid), None)


class Login(msgspec.Struct):
    """The body of a login, whose *password* is a token."""

    password: str


class PiholeRouter:
    """Answers the requests of Pi-hole's clients on the node of *api*."""

    def __init__(self, api: NodeApi, features: Features):
        self._api, self._logins = api, features.get(Logins)
        self._sessions = Sessions(api.clock.monotonic, api.rng)
        figures = Figures(features.get(StatisticsActions))
        endpoint = partial(Endpoint, reply=None, query=dict, may_lag=True)
        endpoints = (
            endpoint("POST", AUTH, self._begin_session),
            endpoint("GET", AUTH, _show_session),
            endpoint("DELETE", AUTH, self._end_session),
            endpoint("GET", "/api/info/version", _show_version),
            *blocking.ENDPOINTS,
            *figures.endpoints(),
        )
        self._router = Router(api, self._logins, endpoints, INTERFACE)

    async def answer(self, request: HttpRequest) -> HttpReply:
        """Return the reply to *request*; never raises."""
        if request.method == "OPTIONS":
            return HttpReply(204, b"", "", _PREFLIGHT)
        try:
            is_login = (request.method, request.target.partition("?")[0]) == ("POST", AUTH)
            headers = await self._log_in(request) if is_login else self._find_session(request)
        except Exception as error:
            refusal = from_exception(error)
            reply = _error(STATUSES[refusal.code], refusal.summary)
            if refusal.retry_after_s:
                reply = replace(reply, headers=(("Retry-After", str(refusal.retry_after_s)),))
        else:
            reply = await self._router.answer(replace(request, headers=headers))
            if reply.status >= 400:
                assert isinstance(reply.octets, bytes), "an error is a problem document"
                detail = msgspec.json.decode(reply.octets)["detail"]
                reply = replace(_error(reply.status, detail), headers=reply.headers)
        return replace(reply, headers=(*reply.headers, _ANY_ORIGIN))

    async def _log_in(self, request: HttpRequest) -> Mapping[str, str]:
        """Return the headers with which a login goes on. Raises ActionError if it fails."""
        token = (await parse_body(self._api.reactor, request.body, Login)).password.strip()
        if refusal := await self._logins.check_token(token, request.address):
            self._api.refusals.note(INTERFACE, refusal.name, request.address, refusal.why)
            error = ActionError.of(
                Code.RATE_LIMITED if refusal.wait_s else Code.UNAUTHENTICATED, refusal.why
            )
            error.retry_after_s = ceil(refusal.wait_s)
            raise error
        return {"authorization": f"Bearer {token}"}

    def _find_session(self, request: HttpRequest) -> Mapping[str, str]:
        """Return the headers with which a request goes on. Raises ActionError if it has no session.
        That is not logged, because clients find out in this way when to log in."""
        query = dict(parse_qsl(request.target.partition("?")[2]))
        sid = request.headers.get("x-ftl-sid") or request.headers.get("sid") or query.get("sid", "")
        token = self._sessions.token_of(sid, request.address)
        headers = {"authorization": f"Bearer {token}", "sid": sid}
        if not token or not self._router.find_account(headers):
            hint = f"Send a token as the password to {AUTH}."
            raise ActionError.of(Code.UNAUTHENTICATED, "There is no open session.", hint)
        return headers

    async def _begin_session(self, call: Call) -> dict[str, Any]:
        call.require(Need("read"))
        token = call.headers["authorization"].removeprefix("Bearer ")
        sid = self._sessions.begin(token, call.actor.address)
        # Dashy insists on a CSRF token. It protects only cookies, which these paths ignore.
        session = {"valid": True, "totp": False, "sid": sid, "csrf": "unused"}
        return {"session": {**session, "validity": SESSION_VALIDITY_S}}

    async def _end_session(self, call: Call) -> HttpReply:
        self._sessions.end(call.headers["sid"])
        return HttpReply(204, b"", "")


async def _show_session(call: Call) -> dict[str, Any]:
    return {"session": {"valid": True, "totp": False}}


async def _show_version(call: Call) -> dict[str, Any]:
    """Return this node's version as both the installed and the latest one, so that no client offers
    an update to a release of Pi-hole."""
    call.require(Need("read"))
    version = {"version": f"v{VERSION}", "hash": VERSION}
    part = {"local": version, "remote": version}
    return {"version": dict.fromkeys(("core", "web", "ftl"), part)}


def _error(status: int, message: str) -> HttpReply:
    status = 400 if status == STATUSES[Code.INVALID] else status
    error = {"key": _ERROR_KEYS.get(status, "failed"), "message": message, "hint": None}
    # Glance shows the reason of a failed login from the session.
    session = {"session": {"valid": False, "message": message}} if status == 401 else {}
    return HttpReply(status, msgspec.json.encode({"error": error, **session}))
