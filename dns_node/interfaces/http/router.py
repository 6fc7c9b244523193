"""Handles an HTTP request: routing, authentication, parsing of parameters and body, and errors."""

import base64
import binascii
import dataclasses
import functools
import ipaddress
import os
import socket
from collections.abc import AsyncGenerator, Iterable, Mapping, Sequence
from contextlib import suppress
from types import NoneType
from typing import Any, BinaryIO, cast, get_args
from urllib.parse import parse_qsl, unquote, urlsplit

import msgspec
from msgspec.structs import replace

from dns_node.diagnostics.errors import DnsNodeError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.accounts.accounts import find_account, find_actor, is_token_of
from dns_node.features.accounts.logins import Logins
from dns_node.features.accounts.session_cookies import KEY_HEADER, find_secrets, refuse_other_sites
from dns_node.interfaces.http import idempotency, jobs
from dns_node.interfaces.http.json_body import parse_body
from dns_node.interfaces.http.openapi import ONCE, STALE_HEADER, UPLOADED
from dns_node.interfaces.http.searches import RequestLimiter
from dns_node.interfaces.refusal_statuses import CONTENT_TYPE, problem_document
from dns_node.service.access.local_user import Place
from dns_node.service.actions.action import Action
from dns_node.service.actions.endpoint import (
    FIXED_PARTS,
    Call,
    Endpoint,
    Stream,
    Text,
    Upload,
    WithHeaders,
)
from dns_node.service.actions.errors import (
    ActionError,
    from_answer,
    from_exception,
    from_validation,
)
from dns_node.service.actions.messages import ProblemItem
from dns_node.service.actions.retries import retrying
from dns_node.service.alarms import REMOVAL
from dns_node.service.features import Features
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Refused, answer_to
from dns_node.service.requests.operation_ids import resolve_id
from dns_node.service.requests.read_set import ReadSet, run_optimistically
from dns_node.service.requests.request import Actor
from dns_node.store.reader import LmdbReader

JSON = "application/json"
REFUSED = (Code.UNAUTHENTICATED, Code.FORBIDDEN, Code.RATE_LIMITED)
"""The status codes for failed authentication or missing permissions."""
OPTIMISTIC_OCTETS_MAX = 64 * 1024
"""A request with a larger body catches up first, because running it twice would take too long."""
_encoder = msgspec.json.Encoder()


# Checks the Host header to prevent DNS rebinding. A malicious web page can make its own name
# resolve to a loopback address. A browser on this machine would then let the page read whatever the
# node serves without a token.
def check_host(header: str) -> None:
    """Raise ActionError unless the Host *header* is empty, an IP address, localhost or the name of
    this machine."""
    try:
        name = (urlsplit(f"//{header}").hostname or "").removesuffix(".")
    except ValueError:
        raise ActionError.of(Code.MALFORMED, "The Host header is malformed.") from None
    own = socket.gethostname().lower()
    if name in ("", "localhost", own, own.partition(".")[0]):
        return
    try:
        ipaddress.ip_address(name)
    except ValueError:
        what = f'Requests to a loopback address can\'t use the host name "{name[:255]}".'
        hint = "Use the address or localhost. If a proxy sent this, list it in http.proxies."
        raise ActionError.of(Code.MISDIRECTED, what, hint) from None


class HttpRequest(msgspec.Struct, frozen=True):
    """An HTTP request. *target* is the path with the query string, and *headers* have lower-case
    names. *is_at_loopback*: it arrived at a loopback address, and not through a known proxy."""

    method: str
    target: str
    headers: Mapping[str, str]
    body: bytes
    address: str
    is_at_loopback: bool = False
    is_secure: bool = False
    file: BinaryIO | None = None
    """The body if it is a file; *body* is empty then."""
    ends: tuple[Place, Place] | None = None
    """The client's and the server's socket addresses, or None if the request came through a
    proxy."""


class HttpReply(msgspec.Struct, frozen=True):
    """An HTTP reply. *octets* is the body, or a stream of it whose length is *size_octets* if
    known. With status 101, the Twisted *protocol* takes over the connection."""

    status: int
    octets: bytes | AsyncGenerator[bytes]
    content_type: str = JSON
    headers: tuple[tuple[str, str], ...] = ()
    size_octets: int | None = None
    protocol: Any = None


_NOT_PLAIN = (WithHeaders, HttpReply, Stream, Text)


class Router:
    """Routes requests to *endpoints* on the node of *api*. *interface* is the name used in the
    log."""

    def __init__(
        self, api: NodeApi, logins: Logins, endpoints: Iterable[Endpoint], interface: str = "HTTP"
    ):
        self._api, self._logins, self._interface = api, logins, interface
        self._endpoints: dict[tuple[str, ...], list[Endpoint]] = {}
        # A fixed part of a path takes precedence over a variable one.
        for endpoint in sorted(endpoints, key=lambda each: each.path.count("{")):
            self._endpoints.setdefault(endpoint.parts[:FIXED_PARTS], []).append(endpoint)
        self._searches, self._surveys = RequestLimiter(), RequestLimiter()

    async def answer(self, request: HttpRequest) -> HttpReply:
        """Run the endpoint that matches *request* and return its reply; never raises."""
        behind: Refused | bool = False
        try:
            path, _, query = request.target.partition("?")
            endpoint, parts = _find(self._endpoints, request.method, path)

            async def catch_up() -> None:
                nonlocal behind
                behind = await self._catch_up(endpoint, request)

            async def run(read_set: ReadSet | None) -> Any:
                return await self._run(request, endpoint, parts, query, behind, read_set)

            if endpoint.is_optimistic and len(request.body) <= OPTIMISTIC_OCTETS_MAX:
                reply = _reply_with(await run_optimistically(run, catch_up))
            else:
                await catch_up()
                reply = _reply_with(await run(None))
        except Exception as error:
            reply = self._refuse(request, error)
        return replace(reply, headers=(*reply.headers, (STALE_HEADER, "true"))) if behind else reply

    async def _catch_up(self, endpoint: Endpoint, request: HttpRequest) -> Refused | bool:
        """Wait until the local store has caught up with the leader, if the request needs current
        data.

        Return False if the request needs no catching up or the store is current. If the store is
        still behind, return True for a read, which is answered from stale data, and a `Refused` for
        a change.
        """
        store = self._api.store
        if endpoint.is_open:
            is_needed = endpoint.body is not None  # A login.
        else:  # An unknown token may be one that was just made on another node.
            is_needed = not endpoint.may_lag or not self.find_account(request.headers)
        if not is_needed:
            return False
        if endpoint.may_be_local:
            refusal = await store.refuse_if_behind()
            return refusal is not None and (self._api.lacks_majority() or refusal)
        if endpoint.reply in ONCE:
            return await store.refuse_if_behind() or False
        if endpoint.reply is None and endpoint.method != "GET":  # APIs that emulate other products.
            return await retrying(store.refuse_if_behind, self._api.reactor) or False
        return not await store.is_current()

    def _refuse(self, request: HttpRequest, error: Exception) -> HttpReply:
        """Return the error reply for a request that raised *error*."""
        answer = from_exception(error)
        self._log_denial(request, answer)
        return _refusal(answer)

    def _log_denial(self, request: HttpRequest, error: ActionError) -> None:
        """Log and count *error* if it is an authentication or permission failure."""
        if error.code not in REFUSED:
            return
        headers, path = request.headers, request.target.partition("?")[0]
        token = _token(headers.get("authorization", ""))
        is_visit = (request.method, path) == ("GET", "/v1/session")
        is_browser = is_visit or bool(headers.get(KEY_HEADER))
        if error.code is Code.UNAUTHENTICATED and is_browser and not token and not error.who:
            return  # A browser without a session is simply shown the login page.
        who = error.who or self.find_account(headers) or self._find_claimed(token)
        why = f"{request.method} {path}: {error.summary}"
        self._api.refusals.note(self._interface, who, request.address, why)

    def _find_claimed(self, token: str) -> str:
        """Return the account named in an invalid *token*. Returns '' if no such account exists,
        because the supposed name may then be part of a secret."""
        with suppress(DnsNodeError):
            name, row = find_account(self._api.store.shared_snapshot(), token)
            return "" if row is None else name
        return ""

    async def _run(
        self, request: HttpRequest, endpoint: Endpoint, parts: dict[str, str], query: str,
        behind: Refused | bool, read_set: ReadSet | None,
    ) -> Any:  # fmt: skip
        operation, session = None, ""
        if endpoint.is_open:
            actor = Actor("http", address=request.address)
            if endpoint.body is not None:
                self._require_membership()
            if request.is_at_loopback:
                check_host(request.headers.get("host", ""))
            refuse_other_sites(request.method, request.headers)
        else:
            snapshot = self._api.store.shared_snapshot()
            if read_set is None:
                actor, session = self._authenticate(snapshot, request)
            else:
                actor, session = self._authenticate(read_set.watch(snapshot), request)
                actor = dataclasses.replace(actor, read_set=read_set)
            key = request.headers.get("idempotency-key")
            if key and request.method != "GET":
                operation, again = await self._find_earlier(endpoint, actor, key, request)
                if again is not None:
                    return again
        if isinstance(behind, Refused):
            raise from_answer(behind)
        body = None
        if endpoint.body is Upload:
            body = request.file
            if body is None:
                what = f"The body is a file: send it with Content-Type: {UPLOADED}"
                raise ActionError.of(Code.INVALID, what)
        elif endpoint.body is not None and (
            request.body or NoneType not in get_args(endpoint.body)
        ):
            body = await parse_body(self._api.reactor, request.body, endpoint.body)
        # A proxy may not report that the browser uses HTTPS, but the session cookie should then
        # still be marked Secure.
        is_secure = request.is_secure or request.headers.get("origin", "").startswith("https://")
        call = Call(
            self._api, actor, parts, _parameters(endpoint, query), body, operation,
            request.headers, session, is_secure, request.ends,
        )  # fmt: skip
        if endpoint.is_long and jobs.is_wanted(request.headers.get("prefer", "")):
            name = f"{endpoint.method} {request.target.partition('?')[0]}"
            return self._begin_job(endpoint, call, request, name)
        if endpoint.is_search or endpoint.is_survey:
            turns = self._searches if endpoint.is_search else self._surveys
            return await turns.run(actor.name, functools.partial(endpoint.respond, call))
        return await endpoint.respond(call)

    async def _find_earlier(
        self, endpoint: Endpoint, actor: Actor, key: str, request: HttpRequest
    ) -> tuple[bytes, Any]:
        """Return the operation id for the Idempotency-Key *key*, and the reply to repeat if the
        request has already been executed (otherwise None)."""
        digest = await idempotency.digest_request(
            self._api.reactor, endpoint, request.method, request.target, request.body, request.file
        )
        with self._api.store.snapshot() as snapshot:
            watched = snapshot if actor.read_set is None else actor.read_set.watch(snapshot)
            operation = idempotency.find_operation(watched, actor.name, key, digest)
            outcome = resolve_id(snapshot, operation)
        if isinstance(outcome, bytes):
            return operation, None
        answer = self._api.store.readable(actor, answer_to(outcome))
        return operation, idempotency.repeat_reply(endpoint, answer)

    def _begin_job(
        self, endpoint: Endpoint, call: Call, request: HttpRequest, name: str
    ) -> HttpReply:
        """Run the request as a job. Return a 202 reply, or the final reply if it finishes
        immediately."""
        known, key = self._api.jobs, call.operation
        job = None if key is None else known.find_by_key(key)
        if job is None:
            if not known.has_room():
                raise ActionError.of(
                    Code.UNAVAILABLE, "Too many jobs are running.", "Try again later."
                )
            if endpoint.body is Upload:
                # The server closes the file with the request, which ends before the job.
                upload = cast(BinaryIO, call.body)
                call = replace(call, body=os.fdopen(os.dup(upload.fileno()), "rb"))
            job = known.start(
                call.actor.name,
                name,
                lambda job: self._run_job(endpoint, replace(call, progress=job.note), request),
                key,
                call.actor.account,
            )
            if isinstance(job.outcome, HttpReply):
                return job.outcome
        headers = ("Location", f"/v1/jobs/{job.number}"), ("Preference-Applied", "respond-async")
        return HttpReply(202, _encoder.encode(jobs.describe_job(job)), headers=headers)

    async def _run_job(self, endpoint: Endpoint, call: Call, request: HttpRequest) -> HttpReply:
        """Run *endpoint* and return its reply, then close the uploaded file in *call*, if any.
        Never raises."""
        try:
            return _reply_with(await endpoint.respond(call))
        except Exception as error:
            return self._refuse(request, error)
        finally:
            if endpoint.body is Upload:
                cast(BinaryIO, call.body).close()

    def _require_membership(self) -> None:
        """Raise ActionError if this node was removed from its cluster, since it would then not
        learn about deleted accounts."""
        if self._api.alarms.is_on(REMOVAL):
            raise ActionError.of(
                Code.UNAVAILABLE, "This node was removed from its cluster; ask another one."
            )

    def _authenticate(self, snapshot: LmdbReader, request: HttpRequest) -> tuple[Actor, str]:
        """Return the request's actor and its session secret ('' if it used a token). Raises
        ActionError if authentication fails."""
        self._require_membership()
        token = _token(request.headers.get("authorization", ""))
        if token and (actor := find_actor(snapshot, token, "http", request.address)) is not None:
            return actor, ""
        for secret in [] if token else find_secrets(snapshot, request.headers):
            actor = self._logins.find_actor(snapshot, secret, "http", request.address)
            if actor is not None:
                refuse_other_sites(request.method, request.headers)
                return actor, secret
        what = "The token is not valid." if token else "There is no token, and no open session."
        raise ActionError.of(
            Code.UNAUTHENTICATED, what, "Send a token as: Authorization: Bearer TOKEN"
        )

    def find_account(self, headers: Mapping[str, str]) -> str:
        """Return the account whose token, or whose session's cookie, is in *headers*; '' if there
        is none."""
        token = _token(headers.get("authorization", ""))
        with suppress(DnsNodeError):
            snapshot = self._api.store.shared_snapshot()
            if token:
                name, account = find_account(snapshot, token)
                return name if is_token_of(account, token) else ""
            for secret in find_secrets(snapshot, headers):
                if self._logins.is_open(snapshot, secret):
                    return secret.rpartition("_")[0]
        return ""


def _reply_with(found: Any) -> HttpReply:
    """Convert an endpoint's return value *found* into an `HttpReply`."""
    if not isinstance(found, _NOT_PLAIN):
        return HttpReply(200, _encoder.encode(found))
    headers: tuple[tuple[str, str], ...] = ()
    if isinstance(found, WithHeaders):
        found, headers = found.reply, found.headers
    match found:
        case HttpReply():
            return found
        case Stream(parts, content_type, size_octets):
            return HttpReply(200, parts, content_type, headers, size_octets)
        case Text(octets, content_type):
            return HttpReply(200, octets, content_type, headers)
    return HttpReply(200, _encoder.encode(found), JSON, headers)


def _find(
    endpoints: Mapping[tuple[str, ...], Sequence[Endpoint]], method: str, path: str
) -> tuple[Endpoint, dict[str, str]]:
    """Return the endpoint for a request and the variable parts of its path."""
    if not path.isascii():
        raise ActionError.of(
            Code.MALFORMED, "The path has non-ASCII octets.", "Escape them, as in %C3%BC."
        )
    try:
        parts = path.split("/")
        if "%" in path:
            parts = [unquote(part, errors="strict") for part in parts]
    except UnicodeDecodeError:
        raise ActionError.of(Code.MALFORMED, "The path is not UTF-8.") from None
    wanted = "GET" if method == "HEAD" else method
    alike = endpoints.get(tuple(parts[:FIXED_PARTS]), ())
    for endpoint in alike:
        if endpoint.method == wanted and (found := endpoint.match(parts)) is not None:
            return endpoint, found
    methods = [each.method for each in alike if each.match(parts) is not None]
    if methods:
        what = f"{path[:80]} supports only {', '.join(methods)}."
        raise ActionError(Code.METHOD_NOT_ALLOWED, ProblemItem(what), allowed=methods)
    raise ActionError.of(
        Code.NOT_FOUND, f"There is nothing at {path[:80]}.", "See /v1/openapi.json."
    )


def _token(authorization: str) -> str:
    kind, _, given = authorization.partition(" ")
    token = given.strip()
    if kind.lower() == "basic":
        try:
            return base64.b64decode(token, validate=True).decode().partition(":")[2]
        except binascii.Error, UnicodeDecodeError:
            return ""
    return token


def _parameters(endpoint: Endpoint, query: str) -> Any:
    try:
        found = {}
        if query:
            pairs = parse_qsl(query, keep_blank_values=True, errors="strict", max_num_fields=50)
            found = dict(pairs)
            if len(found) < len(pairs):
                raise ActionError.of(Code.MALFORMED, "A parameter is given twice.")
        return msgspec.convert(found, endpoint.query, strict=False)
    except msgspec.ValidationError as error:
        raise from_validation(error) from None
    except ValueError:
        raise ActionError.of(Code.MALFORMED, "The parameters are malformed.") from None


def _refusal(error: ActionError) -> HttpReply:
    headers: tuple[tuple[str, str], ...] = ()
    if error.code is Code.UNAUTHENTICATED:
        headers = (("WWW-Authenticate", 'Bearer realm="dns-node"'),)
    if error.code is Code.METHOD_NOT_ALLOWED:
        methods = (*error.allowed, "HEAD") if "GET" in error.allowed else error.allowed
        headers = (("Allow", ", ".join(dict.fromkeys(methods))),)  # RFC 9110 section 15.5.6
    if error.retry_after_s is not None:
        headers = (("Retry-After", str(error.retry_after_s)),)
    document = problem_document(error)
    return HttpReply(document.status, _encoder.encode(document), CONTENT_TYPE, headers)


def endpoints_of(features: Features) -> list[Endpoint]:
    """Return the endpoints of all actions of *features*."""
    return [declared.endpoint(run) for declared, run in features.find(Action) if declared.route]
