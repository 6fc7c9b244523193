"""Answers the queries that the node makes for itself, for the targets of ALIAS records.

The results are published to all clients. If these queries were sent over a socket, they would be
answered from the view of the node's address and filtered by the block lists.
"""

import time
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from dns_node.dns.answer.access import ANYONE
from dns_node.dns.answer.respond import Recurse, Reply, respond
from dns_node.resolver.service.explain_views import simulate_client_in
from dns_node.transports.worker_requests import AnswerQuery
from dns_node.wire.transport import TCP

if TYPE_CHECKING:
    from dns_node.resolver.service.worker_resolver import Resolving


def answer_in_no_view(
    resolving: "Resolving", request: AnswerQuery, answer: Callable[[dict[str, Any]], None]
) -> None:
    """Answer `request.query` as for a client in no view, and call *answer* once with the result
    under the key ``reply``. Query and reply are in hexadecimal; the reply is empty if there is
    none."""
    answering, octets = resolving.answering, bytes.fromhex(request.query)
    asking, reader = simulate_client_in(answering.settings, ""), answering.reader
    client = replace(asking.client, transport=TCP)
    has_resolver = answering.recursion is not None
    settings = replace(asking.settings, recursion=ANYONE, has_resolver=has_resolver)

    def send(reply: bytes | None) -> None:
        answer({"reply": (reply or b"").hex()})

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
        resolving.pipelines.first.take_unfiltered(decision, octets, place, send)
    else:
        send(decision.octets if isinstance(decision, Reply) else None)
