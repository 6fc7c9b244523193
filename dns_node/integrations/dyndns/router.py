"""Serves ``/nic/update``.

A reply has only the protocol's codes, because clients search its whole text for them. The reason
for a failure goes to the log, and into an alarm.
"""

import re
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from ipaddress import IPv6Network
from itertools import islice, takewhile
from typing import Final

import msgspec
from msgspec.structs import replace

from dns_node.cluster.operations.conditions import RRsetIs
from dns_node.cluster.operations.needs import Need, plain
from dns_node.cluster.operations.records import Replace
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.accounts.logins import Logins
from dns_node.features.alarms.refused_changes import RefusedChanges, refusal_key
from dns_node.features.pools.stored import find_obstacle
from dns_node.integrations.dyndns.old_prefix import Site, find_old_prefixes, renumbering_reason
from dns_node.integrations.dyndns.parameters import INTERFACE, Address, DynDnsError, Parameters
from dns_node.interfaces.http.router import HttpReply, HttpRequest, Router
from dns_node.service.actions.endpoint import Call, Endpoint
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.retries import change_with_retries
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Answer, Done, Refused, Unknown
from dns_node.service.requests.request import Edits, Options
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.transports.clients import FORWARDING_FIELDS, UNKNOWN, parse_proxies
from dns_node.wire.names import ParseError, is_subdomain, name_text, parse_name
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import AAAA, A

NEW_TTL_S: Final = 60
TRY_LATER: Final = "911"
_HOST_NAME: Final = re.compile(r"(\*\.)?([\w-]+\.){2,}")
_ERROR_STATUSES: Final = {
    "notfqdn": 400,
    "numhost": 400,
    "badagent": 400,
    "!donator": 400,
    "nohost": 403,
    "dnserr": 409,
    TRY_LATER: 503,
}
"""The HTTP status of each failure, if `http.dyndns_error_status` is on."""
_CHALLENGE: Final = (("WWW-Authenticate", 'Basic realm="dyndns2"'),)
PREFIX_NAMES_MAX: Final = 1000
"""Maximum number of names below the name of a router."""


def plan_renumbering(
    snapshot: LmdbSnapshot,
    zone: tuple[WireName, ZoneHeader],
    router: WireName,
    prefix: IPv6Network,
    may_move: Callable[[WireName], bool],
) -> Edits:
    """Return the edits that move the hosts at and below the name *router* into *prefix*, as far as
    *may_move* allows. Raises DynDnsError if it is unclear which hosts are behind the router."""
    apex, header = zone
    hosts = {owner: node for owner, node in _find_hosts(snapshot, zone, router) if may_move(owner)}
    site = Site(apex, router, snapshot.node(header.zone_id, router) or {}, prefix, hosts)
    networks = find_old_prefixes(snapshot, site) | {prefix}
    operations = []
    conditions = []
    for owner, node in hosts.items():
        rrset = node[AAAA]
        old = {rdata for rdata in rrset.rdatas if site.network_of(rdata) in networks}
        if not old:
            continue
        rdatas = (set(rrset.rdatas) - old) | {prefix[site.host_part(each)].packed for each in old}
        edit = Replace.of(rrset.spelled_owner or owner, AAAA, rrset.ttl_s, sorted(rdatas))
        operations.append(edit.in_zone(apex))
        conditions.append(RRsetIs(apex, owner, AAAA, rrset))
    return Edits(tuple(operations), tuple(conditions))


def _find_hosts(
    snapshot: LmdbSnapshot, zone: tuple[WireName, ZoneHeader], router: WireName
) -> Iterator[tuple[WireName, Node]]:
    """Yield the nodes with AAAA records at and below *router*, except pools, ALIAS records and
    delegations. Raises DynDnsError if there are too many names."""
    apex, header = zone
    following = islice(snapshot.walk(header.zone_id, router), PREFIX_NAMES_MAX + 1)
    nodes = dict(takewhile(lambda each: is_subdomain(each[0], router), following))
    if len(nodes) > PREFIX_NAMES_MAX:
        why = f"A prefix applies to at most {PREFIX_NAMES_MAX} names, and "
        why += f"{name_text(router)} has more."
        raise DynDnsError("numhost", why)
    nodes[router] = snapshot.node(header.zone_id, router) or {}
    pools = header.overlay(POOLS)
    for owner, node in nodes.items():
        has_pool = pools is not None and snapshot.node(pools.zone_id, owner)
        if AAAA in node and not has_pool and not find_obstacle(snapshot, apex, header, owner):
            yield owner, node


class DynDnsRouter:
    """Answers dyndns2 requests on the node of *api*. Only a token authenticates a client."""

    def __init__(self, api: NodeApi, logins: Logins, refused: RefusedChanges):
        update = partial(update_hosts, refused)
        endpoint = Endpoint("POST", "/nic/update", update, None, dict, is_optimistic=True)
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
            return _with_status(reply) if self._api.settings.http.dyndns_error_status else reply
        if reply.status == 401:
            return replace(_reply(401, "badauth"), headers=_CHALLENGE)
        assert isinstance(reply.octets, bytes), "an error is a problem document"
        return self._refuse(request, reply.status, msgspec.json.decode(reply.octets)["detail"])

    def _refuse(self, request: HttpRequest, status: int, why: str) -> HttpReply:
        account = self._router.find_account(request.headers)
        self._api.refusals.note(INTERFACE, account, request.address, why)
        return _reply(status, TRY_LATER if status >= 500 else "badagent")


def _with_status(reply: HttpReply) -> HttpReply:
    """Return *reply* with the HTTP status of its first failure, if it has one."""
    assert isinstance(reply.octets, bytes)
    statuses = map(_ERROR_STATUSES.get, reply.octets.decode().splitlines())
    return replace(reply, status=next(filter(None, statuses), 200))


def _as_change(request: HttpRequest) -> HttpRequest:
    """Return *request* as a POST, which is never answered from stale data. The fields of a form
    join the query string, and a browser's session is left out."""
    path, _, query = request.target.partition("?")
    headers = {name: value for name, value in request.headers.items() if name != "cookie"}
    target = f"{path}?{query}&{request.body.decode(errors='replace')}"
    return replace(request, method="POST", target=target, headers=headers, body=b"")


async def update_hosts(refused: RefusedChanges, call: Call[dict[str, str]]) -> HttpReply:
    """Update each host name on its own; reply with a line for each."""
    parameters = Parameters(call.query)
    lines: list[str] = []
    hosts = [""]
    try:
        hosts = parameters.hosts()
        parameters.check_options()
        addresses = parameters.addresses(_client_address(call))
    except DynDnsError as error:
        code = await _log_failure(call, error)
        for host in hosts:
            _raise_alarm(refused, call, host, "", error)
        return _reply(200, code)
    # Some routers send a request for each address family, and only one of them may be refused.
    families = sorted({f"/IPv{each.version}" for each in addresses}) or ["/prefix"]
    for host in hosts:
        if TRY_LATER in lines:  # Without a leader, each name would wait for the same timeout.
            lines.append(TRY_LATER)
            continue
        try:
            lines.append(await _update(call, _parse_host(host), addresses, parameters))
        except DynDnsError as error:
            lines.append(await _log_failure(call, error))
            if error.code != TRY_LATER:
                _raise_alarm(refused, call, host, families[0], error)
        else:
            for item in (("", ""), (host, ""), *((host, family) for family in families)):
                refused.end(_key(call, *item))
    if ignored := next(parameters.describe_ignored(), ""):
        _log(call, ignored)
    return _reply(200, *lines)


def _key(call: Call, host: str, family: str) -> str:
    return refusal_key(INTERFACE, call.actor.name, host.lower().removesuffix(".") + family)


def _raise_alarm(
    refused: RefusedChanges, call: Call, host: str, family: str, error: DynDnsError
) -> None:
    text = (
        f"A router (dyndns2, account {call.actor.name}) could not update {host[:255] or 'a name'}: "
        f"{str(error).removesuffix('.')}. Correct that, and have the router send its address again."
    )
    refused.note(_key(call, host, family), call.actor.name, text)


def _client_address(call: Call) -> str | None:
    """Return the address of the client, or None if only that of a proxy is known."""
    address = call.actor.address
    is_direct = call.ends is not None
    if any(name.decode() in call.headers for name in FORWARDING_FIELDS):
        is_proxy = is_direct
    else:
        proxies = parse_proxies(call.api.settings.access.proxy, call.api.settings.http.proxies)
        is_proxy = proxies.http.lists(address) or (is_direct and proxies.protocol.lists(address))
    return None if is_proxy or address == UNKNOWN else address


async def _update(
    call: Call, owner: WireName, addresses: Sequence[Address], parameters: Parameters
) -> str:
    """Give *owner* the *addresses*, then give its hosts the prefix, and return the line of the
    reply. These are two changes, so that the prefix can't stop the first. Raises DynDnsError."""
    published = list(map(str, addresses))
    has_changed = False
    if addresses:
        has_changed = await _set_addresses(call, owner, addresses)
    if prefix := parameters.prefix():
        excluded = _valid_hosts(parameters)
        if all(each.version == 4 for each in addresses):
            excluded.remove(owner)
        try:
            has_changed |= await _set_prefix(call, owner, prefix, excluded)
            published = published or [str(prefix)]
        except DynDnsError as error:
            if error.code != "nohost" or not addresses:
                raise
            _log(call, str(error))
    return f"{'good' if has_changed else 'nochg'} {','.join(published)}"


async def _set_addresses(call: Call, owner: WireName, addresses: Sequence[Address]) -> bool:
    """Give *owner* the *addresses*; return whether it had others. Raises DynDnsError."""
    store = call.api.store
    with store.snapshot() as snapshot:
        apex, _ = _find_zone(call.watch(snapshot), owner)
    operations = tuple(
        Replace.of(owner, rrtype, None, rdatas, NEW_TTL_S).in_zone(apex)
        for version, rrtype in ((4, A), (6, AAAA))
        if (rdatas := [each.packed for each in addresses if each.version == version])
    )
    done = await _carry_out(call, owner, partial(store.change, call.actor, Edits(operations)))
    return done.has_changed


async def _set_prefix(
    call: Call, owner: WireName, prefix: IPv6Network, excluded: set[WireName]
) -> bool:
    """Move the hosts at and below *owner* into *prefix*, except the *excluded* names; return
    whether an address has changed. Raises DynDnsError."""
    store = call.api.store

    def may_move(apex: WireName, name: WireName) -> bool:
        return name not in excluded and call.may(Need("update", plain(apex), plain(name), AAAA))

    async def plan() -> Edits:
        with store.snapshot() as snapshot:
            zone = _find_zone(snapshot, owner)
            if call.actor.may_somewhere(Need("update", plain(zone[0])), store.now_ms()):
                edits = plan_renumbering(snapshot, zone, owner, prefix, partial(may_move, zone[0]))
                if edits.operations:
                    return edits
        why = f"{plain(owner)} has no hosts in its old prefix that the account may move to {prefix}"
        raise DynDnsError("nohost", why)

    await store.verify_reads(call.actor)  # A read set can't record the search for hosts.
    change = partial(store.change_as_planned, call.actor, (), plan)
    done = await _carry_out(call, owner, change, renumbering_reason(owner, prefix))
    return done.has_changed


def _find_zone(snapshot: LmdbSnapshot, owner: WireName) -> tuple[WireName, ZoneHeader]:
    if zone := snapshot.enclosing_zone(owner):
        return zone
    raise DynDnsError("nohost", f"There is no zone for {plain(owner)}.")


async def _carry_out(
    call: Call,
    owner: WireName,
    change: Callable[[Options], Awaitable[Answer]],
    reason: str = INTERFACE,
) -> Done:
    """Make the *change* of *owner*, and return when all nodes serve it. Raises DynDnsError."""
    host = plain(owner)
    options = Options(
        wait="all", reason=reason, must_be_served=True, is_foreign=True, is_refresh=True
    )
    answer = await change_with_retries(change, options, call.api.reactor)
    if isinstance(answer, Unknown):
        raise DynDnsError(TRY_LATER, f"It is not known whether {host} was changed: {answer.why}")
    if isinstance(answer, Refused):
        code = {Code.FORBIDDEN: "nohost", Code.UNAVAILABLE: TRY_LATER}.get(answer.code, "dnserr")
        raise DynDnsError(code, " ".join(answer.reasons))
    return answer


def _valid_hosts(parameters: Parameters) -> set[WireName]:
    names = set()
    for host in parameters.hosts():
        with suppress(DynDnsError):
            names.add(_parse_host(host))
    return names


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
    _log(call, str(error))
    return error.code


def _log(call: Call, why: str) -> None:
    call.api.refusals.note(INTERFACE, call.actor.name, call.actor.address, why)


def _reply(status: int, *lines: str) -> HttpReply:
    return HttpReply(status, "\n".join(lines).encode(), "text/plain")
