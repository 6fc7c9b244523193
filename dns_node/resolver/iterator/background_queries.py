"""Queries that stay outstanding although no step of their resolution waits for them.

They have lost a race (`hedging`), and only serve to measure their servers. Or they are *early*, and
a later step will use their replies (`ask_zone`).
"""

from dns_node.resolver.iterator.handover import Exchange
from dns_node.resolver.question import Event, Failed, Fault, Replied
from dns_node.wire.transport import UDP


def is_server_fault(event: Event) -> bool:
    """Return whether *event* is a failure that counts against the server of a background query."""
    return isinstance(event, Failed) and not event.near_misses and event.fault is not Fault.NOT_SENT


def finish_background_query(exchange: Exchange, event: Event, now_s: float) -> None:
    """Keep the reply to an early query. Record any other *event* in the state of the server."""
    server = exchange.name_server
    server.in_flight -= 1
    server.read_shared()
    if not isinstance(event, Replied) or event.near_misses:
        exchange.is_early = False
        # A server that has replied in the meantime has merely lost a packet.
        if is_server_fault(event) and server.replied_s <= exchange.sent_s:
            server.note_failure(now_s, exchange.sent_s, exchange.kind)
    elif exchange.is_early:
        exchange.reply = event
    else:
        server.demote()  # Another server was quicker, so a slow reply counts in full.
        is_udp = exchange.ask.transport is UDP
        server.note_reply(event.rtt_s if is_udp else event.rtt_s / 2, exchange.kind)
        server.replied_s = now_s
    server.write_shared()
