"""Carries out the requests that the node's main process sends to the resolver of a worker
(`control.worker_requests`).

The replies hold lines of text or numbers, which the main process combines over all workers.
"""

from collections.abc import Callable
from typing import Any, Final, assert_never

import msgspec

from dns_node.config.route_names import is_set_key
from dns_node.control.worker_requests import (
    AnswerQuery,
    CheckExistence,
    Explain,
    FindHostName,
    FlushCache,
    ListLostServers,
    ListPolicyZones,
    ListUpstreams,
    ManageAnchors,
    ManageCache,
    ResolverRequest,
    TryRoute,
)
from dns_node.resolver.cache.invalidations import Invalidation
from dns_node.resolver.cache.negative_answers import WHOLE_NAME
from dns_node.resolver.cache.rrset_entry import key_of
from dns_node.resolver.cache.shared_store import Kind
from dns_node.resolver.feeds.generated_zones import CANARY
from dns_node.resolver.feeds.policy_builder import devices_by_zone
from dns_node.resolver.feeds.policy_tables import zone_row
from dns_node.resolver.from_config import wire_name
from dns_node.resolver.iterator.control_queries import round_trips
from dns_node.resolver.pipeline.existing_names import check_existence
from dns_node.resolver.pipeline.explain import explain
from dns_node.resolver.pipeline.housekeeping import SLOTS_MAX
from dns_node.resolver.pipeline.own_queries import answer_in_no_view, find_host_name
from dns_node.resolver.pipeline.route_trial import try_route
from dns_node.resolver.pipeline.view_pipelines import Pipelines
from dns_node.resolver.pipeline.worker_resolver import Resolving
from dns_node.resolver.question import Server, UrlServer
from dns_node.resolver.upstreams.name_servers import NameServer
from dns_node.wire.names import name_text
from dns_node.wire.rrtypes import AAAA, CAA, CNAME, DNSKEY, DS, HTTPS, MX, NS, PTR, SOA, SRV, TXT, A
from dns_node.wire.transport import UDP, Transport

SendReply = Callable[[dict[str, Any]], None]

SERVERS_SHOWN: Final = 100
"""Maximum number of servers that one worker reports: configured ones first, then the most
queried."""

BAD_COPY_S: Final = 900
"""How long a failed validation of a copied zone is reported."""

_COMMON_TYPES: Final = A, AAAA, CAA, CNAME, DNSKEY, DS, HTTPS, MX, NS, PTR, SOA, SRV, TXT


def answer_request(resolving: Resolving, request: ResolverRequest, answer: SendReply) -> None:
    """Carry out *request*, and call *answer* once with the result, now or later. Never raises: an
    exception is passed to *answer* as text under the key ``error``."""
    try:
        _dispatch(resolving, request, answer)
    except Exception as error:
        answer({"error": f"{type(error).__name__}: {error}"})


def _dispatch(resolving: Resolving, request: ResolverRequest, answer: SendReply) -> None:
    pipelines, settings = resolving.pipelines, resolving.answering.settings
    if isinstance(request, AnswerQuery):
        answer_in_no_view(resolving, request, answer)
        return
    if isinstance(request, FindHostName):
        find_host_name(resolving, request, answer)
        return
    # The node's own lookups use the caches and the anchors, even if no client does.
    if isinstance(request, FlushCache):
        answer({"removed": _flush(resolving, request)})
        return
    if isinstance(request, ManageAnchors):
        answer(_manage_anchors(resolving, request))
        return
    if pipelines is None or not resolving.has_had_clients:
        # Without a resolver, there is still something to explain about views and clients.
        if isinstance(request, Explain) and (
            settings.views or (request.address, request.view, request.device) != (None,) * 3
        ):
            explain(resolving, request, answer)
        else:
            answer({"is_off": True})
        return
    match request:
        case Explain():
            explain(resolving, request, answer)
        case CheckExistence():
            check_existence(pipelines.of_any_client(settings), resolving, request, answer)
        case TryRoute():
            try_route(resolving, request, answer)
        case ManageCache():
            answer(_manage_cache(resolving, pipelines, request))
        case ListUpstreams():
            answer(_list_upstreams(resolving, pipelines))
        case ListLostServers():
            answer(_list_lost_servers(resolving, pipelines))
        case ListPolicyZones():
            answer(_list_policy_zones(resolving, pipelines))
        case _:
            assert_never(request)


def _flush(resolving: Resolving, request: FlushCache) -> int:
    """Flush the caches of all workers, and return the number of RRsets removed, or 0 if another
    worker was first. No cache is searched, so the number is an estimate if the cache is large."""
    flush = Invalidation(request.what, wire_name(request.name or "."), request.type)
    resolvers = [] if resolving.pipelines is None else resolving.pipelines.resolvers
    table = resolvers[0].shared_table(Kind.RRSET) if resolvers else None
    if flush.what == "name":
        keys = [key_of(flush.name, rrtype) for rrtype in (WHOLE_NAME, *_COMMON_TYPES)]
        found = sum(resolver.has_entry(key) for resolver in resolvers for key in keys)
        return found if resolving.flush(flush, request.at_ms) else 0
    before = 0 if table is None else table.size()[0]
    if not resolving.flush(flush, request.at_ms):
        return 0
    if table is not None:
        return max(0, before - table.size()[0])
    removed = 0
    for resolver in resolvers:
        entries, sample = len(resolver.cache), SLOTS_MAX // len(resolvers) + 1
        swept = resolver.cache.sweep(resolving.now_s, sample)
        removed += entries if flush.what == "all" else swept * max(entries, sample) // sample
    return removed


def _manage_cache(
    resolving: Resolving, pipelines: Pipelines, request: ManageCache
) -> dict[str, Any]:
    if request.what == "dump":
        return {"octets": resolving.dump()}
    if request.what == "load":
        resolving.load(restores_flushed=True)
        return {}
    messages, resolvers = pipelines.first.messages, pipelines.resolvers
    caches = [each.cache for each in resolvers]
    rrsets, rrset_octets = resolving.others.rrsets_size(resolvers)
    cuts = resolving.others.size(resolvers, Kind.DELEGATION)
    return {
        "messages": len(messages),
        "message octets": messages.size_octets,
        "rrsets": rrsets,
        "rrset octets": rrset_octets,
        "rrset hits": sum(cache.hits for cache in caches),
        "rrset misses": sum(cache.misses for cache in caches),
        "evictions": resolving.others.evictions(resolvers),
        "cuts": cuts[0] if cuts else sum(len(each.delegations) for each in resolvers),
        "servers": sum(len(each.name_servers) for each in resolvers),
    }


def _manage_anchors(resolving: Resolving, request: ManageAnchors) -> dict[str, Any]:
    if resolving.pipelines is None and request.what != "add":
        return {"anchors": []} if request.what == "list" else {"is_unknown": True}
    pipelines = resolving.start_for_own_lookups()
    resolvers = pipelines.resolvers
    sets = [each.validator.negative_anchors for each in resolvers if each.validator is not None]
    if not sets:
        return {"error": "validation is off"}
    if request.what != "list":
        name = wire_name(request.name)
        if request.what == "add":
            for anchors in sets:
                anchors.add(name, request.until_s)
        is_known = request.what == "add" or sum(anchors.remove(name) for anchors in sets)
        # Even an unknown or expired anchor may have been in force in an earlier worker.
        resolving.check_trust(name)
        if not is_known:
            return {"is_unknown": True}
    held = [each for each in sets[0].current(resolving.now_s) if not is_set_key(each[0])]
    return {"anchors": [[name_text(name), until_s] for name, until_s in held]}


def _list_upstreams(resolving: Resolving, pipelines: Pipelines) -> dict[str, Any]:
    configured: set[Server] = set()
    known: list[tuple[NameServer, Transport]] = []
    for resolver in pipelines.resolvers:
        settings = resolver.settings
        transports = {one: route.transport for route in settings.routes for one in route.servers}
        for server in (*settings.upstreams, *settings.reserve_upstreams):
            transports[server] = settings.upstream_transport
        configured.update(transports)
        asked = (one for one in resolver.name_servers if one.asked)
        known += ((one, transports.get(one.server, UDP)) for one in asked)
    known.sort(key=lambda pair: (pair[0].server not in configured, -pair[0].asked))
    now_s, shown = resolving.now_s, known[:SERVERS_SHOWN]
    return {"servers": [_server_row(one, transport, now_s) for one, transport in shown]}


def _list_lost_servers(resolving: Resolving, pipelines: Pipelines) -> dict[str, Any]:
    reports = list(pipelines.report_sets(resolving.now_s))
    validator = pipelines.first.resolver.validator
    return {
        "lost": msgspec.to_builtins([one for one in reports if one.cause is not None]),
        "others": msgspec.to_builtins([one for one in reports if one.results and not one.cause]),
        "revoked": [] if validator is None else list(map(name_text, validator.anchors.revoked())),
        "bad_copies": {
            name_text(apex): reason
            for resolver in pipelines.resolvers
            for apex, (at_s, reason) in resolver.bad_copies.items()
            if resolving.now_s < at_s + BAD_COPY_S
        },
    }


def _list_policy_zones(resolving: Resolving, pipelines: Pipelines) -> dict[str, Any]:
    rows, counts = [], pipelines.first.policy_counts
    devices = devices_by_zone(resolving.answering.settings.config.device_rules)
    for tag, uses in enumerate(pipelines.first.messages.take_uses()):
        counts.add(tag, uses)
    for zone in sorted(resolving.policy_zones.values(), key=lambda zone: zone.apex == CANARY):
        if zone.apex == CANARY and not counts.of_zone(zone.apex):
            continue  # Nobody configured this zone, so it matters only once it has blocked a name.
        rows.append(row := zone_row(zone, counts.of_zone(zone.apex)))
        policy = pipelines.first.policy
        if len(pipelines.by_view) > 1 or zone not in (*policy.zones, policy.safe_search):
            users = [
                name
                for name, one in pipelines.by_view.items()
                if zone in (*one.policy.zones, one.policy.safe_search)
            ]
            row |= {"views": list(filter(None, users)), "is_default": "" in users}
            row["devices"] = devices[row["name"]]
    return {"zones": rows}


def _server_row(known: NameServer, configured: Transport, now_s: float) -> dict[str, Any]:
    # For ranking, the measured time was divided by the round trips of the transport.
    measured_s = known.rtt_s * round_trips(known.server.transport_for(configured))
    return {
        "address": known.server.address,
        "port": known.server.port,
        "url": known.server.url if isinstance(known.server, UrlServer) else None,
        "asked": known.asked,
        "answered": known.answered,
        "rtt_ms": round(measured_s * 1000, 1) if known.rtt_s >= 0 else None,
        "in_flight": known.in_flight,
        "timeouts": known.timeouts,
        "is_paused": known.is_paused(now_s),
    }
