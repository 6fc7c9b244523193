"""Answers queries for transports such as HTTP and QUIC, where each query arrives in a separate
request."""

from collections.abc import Callable
from typing import Final

from dns_node.diagnostics.metrics import INDEX
from dns_node.dns.answer.client import Client
from dns_node.transports.answering import Answering, Local, Send
from dns_node.transports.framing import frame, take_message

_QUERIES: Final = INDEX["queries_tcp"]
_REPLIES: Final = INDEX["replies_tcp"]


def answer_all[Request](
    answering: Answering,
    asked: list[tuple[Request, bytes]],
    client: Client,
    local: Local,
    send: Callable[[Request, bytes | None], None],
    defer: Callable[[Request], Send],
    served: tuple[int, bytes, str] | None = None,
) -> None:
    """Answer the queries in *asked* with the native core, falling back to Python where needed.

    *send* is called with each request and its immediate reply, or None if it gets no reply. For a
    deferred reply, *defer(request)* returns the callback that will receive it. If the native core
    has already processed the queries, *served* is its result: the number answered, their framed
    replies, and the reason for stopping (`Answering.serve_stream`).
    """
    while asked:
        if served is None and answering.native is not None:
            octets = b"".join([frame(query) for _, query in asked])
            _, done, replies, end, tickets = answering.serve_stream(
                octets, client, local, len(asked), len(asked)
            )
            asked = asked.copy()
            for index, ticket in reversed(tickets):
                request, _ = asked.pop(index)
                answering.await_ticket(
                    ticket, client, local, counted(answering, client, defer(request))
                )
            served = done - len(tickets), replies, end
        done, fallbacks = 0, len(asked)
        if served is not None:
            (done, replies, end), served = served, None
            left, fallbacks = bytearray(replies), int(end == "punt")
            for request, _ in asked[:done]:
                send(request, take_message(left))
        if fallbacks:
            _answer_in_python(answering, asked[done : done + fallbacks], client, local, send, defer)
        asked = asked[done + fallbacks :]


def counted(answering: Answering, client: Client, send: Send) -> Send:
    """Return a callback that counts a deferred reply and its latency, and passes it to *send*."""
    counters, began_s = answering.counters_for(client), answering.clock.monotonic()

    def count_and_send(reply: bytes | None) -> None:
        if reply is not None:
            counters.add(_REPLIES)
            counters.add_latency(answering.clock.monotonic() - began_s, 1)
        send(reply)

    return count_and_send


def _answer_in_python[Request](
    answering: Answering,
    asked: list[tuple[Request, bytes]],
    client: Client,
    local: Local,
    send: Callable[[Request, bytes | None], None],
    defer: Callable[[Request], Send],
) -> None:
    counters, began_s, replies = answering.counters, answering.clock.monotonic(), 0
    counters.add(_QUERIES, len(asked))
    answering.begin()
    try:
        for request, query in asked:
            reply = answering.answer(query, client, local)
            if reply is None or isinstance(reply, bytes):
                replies += reply is not None
                send(request, reply)
            else:
                # A zone transfer is refused, as over UDP: the reply is one message.
                answering.reply_later(
                    reply, query, local, counted(answering, client, defer(request))
                )
    finally:
        answering.end()
    if replies:
        counters.add(_REPLIES, replies)
        answering.counters_for(client).add_latency(answering.clock.monotonic() - began_s, replies)
