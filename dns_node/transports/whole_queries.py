"""Answers queries for transports such as HTTP and QUIC, where each query arrives in a separate
request."""

import time
from collections.abc import Callable
from functools import partial
from typing import Final, TypeVar

from dns_node.diagnostics.metrics import INDEX
from dns_node.dns.answer.respond import Client
from dns_node.transports.answering import Answering, Local, Send
from dns_node.transports.framing import frame, take_message

_QUERIES: Final = INDEX["queries_tcp"]
_REPLIES: Final = INDEX["replies_tcp"]

Request = TypeVar("Request")


def answer_all(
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
        if served is None and answering.is_native_for(client):
            octets = b"".join([frame(query) for _, query in asked])
            served = answering.serve_stream(octets, client, local, len(asked))[1:]
        done, fallbacks = 0, len(asked)
        if served is not None:
            (done, replies, end), served = served, None
            left, fallbacks = bytearray(replies), int(end == "punt")
            for request, _ in asked[:done]:
                send(request, take_message(left))
        if fallbacks:
            _answer_in_python(answering, asked[done : done + fallbacks], client, local, send, defer)
        asked = asked[done + fallbacks :]


def _answer_in_python(
    answering: Answering,
    asked: list[tuple[Request, bytes]],
    client: Client,
    local: Local,
    send: Callable[[Request, bytes | None], None],
    defer: Callable[[Request], Send],
) -> None:
    counters, began_s, replies = answering.counters, time.perf_counter(), 0

    def send_later(take: Send, reply: bytes | None) -> None:
        if reply is not None:
            counters.add(_REPLIES)
            counters.add_latency(time.perf_counter() - began_s, 1)
        take(reply)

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
                answering.reply_later(reply, query, local, partial(send_later, defer(request)))
    finally:
        answering.end()
    if replies:
        counters.add(_REPLIES, replies)
        counters.add_latency(time.perf_counter() - began_s, replies)
