"""Answers the queries that the node makes for itself; see `service.own_lookups`.

If these queries were sent over a socket, they would be subject to the access lists, answered from
the view of the node's address, and filtered by the block lists.
"""

from collections.abc import Callable
from ipaddress import ip_address
from typing import Any

import dns.message
from msgspec.structs import replace

from dns_node.control.worker_requests import AnswerQuery, FindHostName
from dns_node.dns.answer.access import ANYONE
from dns_node.dns.answer.decisions import DROP, Decision, Recurse, Reply
from dns_node.dns.answer.respond import respond
from dns_node.dns.answer.visibility import stored_privacy
from dns_node.resolver.pipeline.explain_views import simulate_client_in
from dns_node.wire.codes import NOERROR, NXDOMAIN, RD, REFUSED
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import PTR
from dns_node.wire.transport import TCP
lazy from dns_node.resolver.pipeline.worker_resolver import Resolving


def answer_in_no_view(
    resolving: Resolving, request: AnswerQuery, answer: Callable[[dict[str, Any]], None]
) -> None:
    """Answer `request.query` as for a client in no view, and call *answer* once with the result
    under the key ``reply``. Query and reply are in hexadecimal; the reply is empty if there is
    none. If a name in a private zone would have to be resolved, the key is ``is_private``."""
    octets = bytes.fromhex(request.query)
    decision = _decide(resolving, "", octets)
    if (
        isinstance(decision, Recurse)
        and not (request.is_published and decision.name == decision.query.qname)
        and is_private_name(resolving, decision.name)
    ):
        answer({"is_private": True})
    else:
        _reply(resolving, decision, octets, lambda reply: answer({"reply": (reply or b"").hex()}))


def is_private_name(resolving: Resolving, name: WireName) -> bool:
    """Return whether resolving *name* would reveal a private zone to other servers."""
    settings, reader = resolving.answering.settings, resolving.answering.reader
    if reader is None:
        return settings.views.closest_private(name) is not None
    reader.renew()
    try:
        views = settings.views.hiding(stored_privacy(reader))
        return views.is_private_name(reader, name, settings.routes_of(""))
    finally:
        reader.reset()


def find_host_name(
    resolving: Resolving, request: FindHostName, answer: Callable[[dict[str, Any]], None]
) -> None:
    """Look up the PTR record of `request.address` in that client's view. Call *answer* once, with
    the result under the key ``name``: '' if there is no name, and None if the lookup failed."""
    settings, address = resolving.answering.settings, ip_address(request.address)
    view_name = settings.views.name_of(request.address)
    query = dns.message.make_query(
        address.reverse_pointer, "PTR", id=resolving.world.rng.getrandbits(16)
    )
    routes = settings.routes_of(view_name)
    if not routes.covers(parse_name(address.reverse_pointer)):
        # Without a route, only our zones are searched: the Internet must not learn who our clients
        # are.
        query.flags &= ~RD

    def send(reply: bytes | None) -> None:
        if reply is None or reply[3] & 15 not in (NOERROR, NXDOMAIN, REFUSED):
            answer({"name": None})
            return
        rrsets = [each for each in dns.message.from_wire(reply).answer if each.rdtype == PTR]
        names = [str(rdata).removesuffix(".") for rrset in rrsets for rdata in rrset]
        answer({"name": min(names, default="")})

    octets = query.to_wire()
    _reply(resolving, _decide(resolving, view_name, octets), octets, send)


def _decide(resolving: Resolving, view_name: str, octets: bytes) -> Decision:
    """Decide how to answer the query *octets* in the view *view_name*, without access lists."""
    answering = resolving.answering
    asking, reader = simulate_client_in(answering.settings, view_name), answering.reader
    if reader is None:
        return DROP
    client = replace(asking.client, transport=TCP, is_own=True, may_transfer=False)
    reader.renew()
    try:
        # The worker's settings may lag behind the store.
        views = asking.settings.views.hiding(stored_privacy(reader))
        settings = replace(asking.settings, recursion=ANYONE, views=views)
        return respond(octets, reader, client, resolving.world.clock.time(), settings)
    finally:
        reader.reset()


def _reply(
    resolving: Resolving, decision: Decision, octets: bytes, send: Callable[[bytes | None], None]
) -> None:
    """Carry out the *decision* about the query *octets*; call *send* with the unfiltered reply."""
    if isinstance(decision, Recurse):
        client = decision.client
        pipeline = resolving.start_for_own_lookups().by_view[client.view_name]
        pipeline.take_unfiltered(decision, octets, (client.address, client.port), send)
    else:
        send(decision.octets if isinstance(decision, Reply) else None)
