"""Answers the queries that the node makes for itself: for the targets of ALIAS records, and for
the names of clients.

If these queries were sent over a socket, they would be answered from the view of the node's address
and filtered by the block lists.
"""

import time
from collections.abc import Callable
from ipaddress import ip_address
from typing import TYPE_CHECKING, Any

import dns.message
from msgspec.structs import replace

from dns_node.dns.answer.access import ANYONE
from dns_node.dns.answer.respond import Recurse, Reply, respond
from dns_node.resolver.pipeline.explain_views import simulate_client_in
from dns_node.transports.worker_requests import AnswerQuery, FindHostName
from dns_node.wire.codes import NOERROR, NXDOMAIN, RD, REFUSED
from dns_node.wire.names import ancestors, parse_name
from dns_node.wire.rrtypes import PTR
from dns_node.wire.transport import TCP

if TYPE_CHECKING:
    from dns_node.resolver.pipeline.worker_resolver import Resolving


def answer_in_no_view(
    resolving: "Resolving", request: AnswerQuery, answer: Callable[[dict[str, Any]], None]
) -> None:
    """Answer `request.query` as for a client in no view, and call *answer* once with the result
    under the key ``reply``. Query and reply are in hexadecimal; the reply is empty if there is
    none."""
    octets = bytes.fromhex(request.query)
    _ask(resolving, "", octets, lambda reply: answer({"reply": (reply or b"").hex()}))


def find_host_name(
    resolving: "Resolving", request: FindHostName, answer: Callable[[dict[str, Any]], None]
) -> None:
    """Look up the PTR record of `request.address` in that client's view. Call *answer* once, with
    the result under the key ``name``: '' if there is no name, and None if the lookup failed."""
    settings, address = resolving.answering.settings, ip_address(request.address)
    view_name = settings.views.name_of(request.address)
    query = dns.message.make_query(address.reverse_pointer, "PTR")
    routes = settings.routes_of(view_name)
    if routes.isdisjoint(ancestors(parse_name(address.reverse_pointer))):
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

    _ask(resolving, view_name, query.to_wire(), send)


def _ask(
    resolving: "Resolving", view_name: str, octets: bytes, send: Callable[[bytes | None], None]
) -> None:
    """Call *send* once with the unfiltered reply that the view *view_name* gets to *octets*."""
    answering = resolving.answering
    asking, reader = simulate_client_in(answering.settings, view_name), answering.reader
    client = replace(asking.client, transport=TCP, is_own=True)
    has_resolver = answering.recursion is not None
    settings = replace(asking.settings, recursion=ANYONE, has_resolver=has_resolver)
    if reader is None:
        send(None)
        return
    reader.renew()
    try:
        decision = respond(octets, reader, client, time.time(), settings)
    finally:
        reader.reset()
    if isinstance(decision, Recurse) and resolving.pipelines is not None:
        place = client.address, client.port
        resolving.pipelines.by_view[view_name].take_unfiltered(decision, octets, place, send)
    else:
        send(decision.octets if isinstance(decision, Reply) else None)
