"""Serves ``/nic/update``.

A reply has only the protocol's codes, because clients search its whole text for them. The reason
for a failure goes to the log.
"""

import re
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from typing import Final

import msgspec
from msgspec.structs import replace

from dns_node.cluster.operations.records import Replace
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.accounts.logins import Logins
from dns_node.integrations.dyndns.parameters import Address, DynDnsError, Parameters
from dns_node.interfaces.http.router import HttpReply, HttpRequest, Router
from dns_node.service.actions.endpoint import Call, Endpoint
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.retries import change_with_retries
from dns_node.service.changes.answer import Refused, Unknown
from dns_node.service.changes.request import Edits, Options
from dns_node.service.node import NodeApi
from dns_node.transports.clients import FORWARDING_FIELDS, UNKNOWN
from dns_node.wire.names import ParseError, name_text, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, A

INTERFACE: Final = "dyndns2"
NEW_TTL_S: Final = 60
TRY_LATER: Final = "911"
_HOST_NAME: Final = re.compile(r"(\*\.)?([\w-]+\.){2,}")
_CHALLENGE: Final = (("WWW-Authenticate", 'Basic realm="dyndns2"'),)


class DynDnsRouter:
    """Answers dyndns2 requests on the node of *api*. Only a token authenticates a client."""

    def __init__(self, api: NodeApi, logins: Logins):
        endpoint = Endpoint(
            "POST", "/nic/update", update_hosts, None, Parameters, is_optimistic=True
        )
        self._api, self._router = api, Router(api, logins, (endpoint,), INTERFACE)

    async def answer(self, request: HttpRequest) -> HttpReply:
        """Return the reply to *request*; never raises."""
        if request.method not in ("GET", "POST"):
            return replace(_reply(405, "badagent"), headers=(("Allow", "GET, POST"),))
        # A browser remembers the password, and would send it for an image on any page.
        if request.headers.get("sec-fetch-site", "none") != "none":
            return self._refuse(request, 403, "A web page caused this request.")
        reply = await self._router.answer(_as_change(request))
        if reply.status == 200:
            return reply
        if reply.status == 401:
            return replace(_reply(401, "badauth"), headers=_CHALLENGE)
        assert isinstance(reply.octets, bytes), "an error is a problem document"
        return self._refuse(request, reply.status, msgspec.json.decode(reply.octets)["detail"])

    def _refuse(self, request: HttpRequest, status: int, why: str) -> HttpReply:
        account = self._router.find_account(request.headers)
        self._api.refusals.note(INTERFACE, account, request.address, why)
        return _reply(status, TRY_LATER if status >= 500 else "badagent")


def _as_change(request: HttpRequest) -> HttpRequest:
    """Return *request* as a POST, which is never answered from stale data. The fields of a form
    join the query string, and a browser's session is left out."""
    path, _, query = request.target.partition("?")
    headers = {name: value for name, value in request.headers.items() if name != "cookie"}
    target = f"{path}?{query}&{request.body.decode(errors='replace')}"
    return replace(request, method="POST", target=target, headers=headers, body=b"")


async def update_hosts(call: Call[Parameters]) -> HttpReply:
    """Set the addresses of each host name in a change of its own; reply with a line for each."""
    lines: list[str] = []
    try:
        hosts = call.query.hosts()
        call.query.check_options()
        addresses = call.query.addresses(_client_address(call))
    except DynDnsError as error:
        return _reply(200, await _log_failure(call, error))
    for host in hosts:
        try:
            # Without a leader, each further name would wait for the same timeout.
            lines.append(TRY_LATER if TRY_LATER in lines else await _update(call, host, addresses))
        except DynDnsError as error:
            lines.append(await _log_failure(call, error))
    return _reply(200, *lines)


def _client_address(call: Call) -> str | None:
    """Return the address of the client, or None if only that of a proxy is known."""
    is_forwarded = any(name.decode() in call.headers for name in FORWARDING_FIELDS)
    is_from_unlisted_proxy = is_forwarded and call.ends is not None
    return None if is_from_unlisted_proxy or call.actor.address == UNKNOWN else call.actor.address


async def _update(call: Call, host: str, addresses: Sequence[Address]) -> str:
    """Give *host* the *addresses*, and return its line of the reply. Raises DynDnsError."""
    owner, store = _parse_host(host), call.api.store
    with store.snapshot() as snapshot:
        zone = call.watch(snapshot).enclosing_zone(owner)
    if zone is None:
        raise DynDnsError("nohost", f"There is no zone for {host}.")
    operations = tuple(
        Replace.of(owner, rrtype, None, rdatas, NEW_TTL_S).in_zone(zone[0])
        for version, rrtype in ((4, A), (6, AAAA))
        if (rdatas := [each.packed for each in addresses if each.version == version])
    )
    change = partial(store.change, call.actor, Edits(operations))
    answer = await change_with_retries(change, Options(wait="all", reason=INTERFACE))
    if isinstance(answer, Unknown):
        raise DynDnsError(TRY_LATER, f"It is not known whether {host} was changed: {answer.why}")
    if isinstance(answer, Refused):
        code = {Code.FORBIDDEN: "nohost", Code.UNAVAILABLE: TRY_LATER}.get(answer.code, "dnserr")
        raise DynDnsError(code, " ".join(answer.reasons))
    return f"{'good' if answer.has_changed else 'nochg'} {','.join(map(str, addresses))}"


def _parse_host(host: str) -> WireName:
    with suppress(ParseError):
        if _HOST_NAME.fullmatch(name_text(name := parse_name(host))):
            return name
    raise DynDnsError("notfqdn", f"{host[:80]} is not a fully qualified host name.")


async def _log_failure(call: Call, error: DynDnsError) -> str:
    """Log *error*, and return its reply code. Raises ActionError or StoreError if no leader has
    answered during the request."""
    if error.code == TRY_LATER and call.actor.open_reads:
        raise ActionError.of(Code.UNAVAILABLE, str(error))
    await call.api.store.verify_reads(call.actor)
    call.api.refusals.note(INTERFACE, call.actor.name, call.actor.address, str(error))
    return error.code


def _reply(status: int, *lines: str) -> HttpReply:
    return HttpReply(status, "\n".join(lines).encode(), "text/plain")
