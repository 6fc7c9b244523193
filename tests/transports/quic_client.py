"""A client of QUIC that a test drives packet by packet, so that it can break the rules."""

import select
import socket
import ssl
import time

import dns.message
from aioquic.quic import events
from aioquic.quic.configuration import QuicConfiguration
from aioquic.quic.connection import QuicConnection

from tests.transports.worker_process import DEADLINE_S, framed


def question(name="www.example.", rrtype="A", **keys) -> bytes:
    """Return a query with the ID 0."""
    return dns.message.make_query(name, rrtype, id=0, **keys).to_wire()


class QuicClient:
    """One connection to *port*; a context manager.  It begins with the first `send`."""

    def __init__(self, port, host="127.0.0.1", source="127.0.0.1", alpn="doq", **configuration):
        self.server = host, port
        self.quic = QuicConnection(
            configuration=QuicConfiguration(
                alpn_protocols=[alpn], verify_mode=ssl.CERT_NONE, **configuration
            )
        )
        self.quic.connect(self.server, time.monotonic())
        self.events, self.datagrams = [], []
        self.socket, self.sent_octets = None, 0
        self.move(source)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.quic.close()
        self.send()
        self.socket.close()

    def move(self, source="127.0.0.1"):
        """Go on from a new port of *source*.  Only datagrams of the server's address arrive."""
        old, self.socket = self.socket, socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind((source, 0))
        self.socket.connect(self.server)
        if old:
            old.close()

    def send(self):
        """Send what is due."""
        for octets, _ in self.quic.datagrams_to_send(time.monotonic()):
            self.sent_octets += self.socket.send(octets)

    def until(self, condition):
        """Exchange packets until *condition* returns something; return that."""
        deadline_s = time.monotonic() + DEADLINE_S
        while not (found := condition()):
            assert time.monotonic() < deadline_s, self.events
            self.send()
            wait_s = min(self.quic.get_timer() or deadline_s, deadline_s) - time.monotonic()
            if select.select([self.socket], [], [], min(max(wait_s, 0), 0.1))[0]:
                self.datagrams.append(self.socket.recv(65535))
                self.quic.receive_datagram(self.datagrams[-1], self.server, time.monotonic())
            else:
                self.quic.handle_timer(time.monotonic())
            self.events += iter(self.quic.next_event, None)
        return found

    def seen(self, kind, stream=None):
        """Return the events of this *kind*, of *stream* if one is named."""
        found = [each for each in self.events if isinstance(each, kind)]
        return [each for each in found if stream is None or each.stream_id == stream]

    def connect(self):
        """Complete the handshake; return the client."""
        self.until(lambda: self.seen(events.HandshakeCompleted))
        return self

    def begin(self, octets, *, is_whole=True, is_unidirectional=False):
        """Put *octets* on a new stream; return its number."""
        stream = self.quic.get_next_available_stream_id(is_unidirectional)
        self.quic.send_stream_data(stream, octets, is_whole)
        return stream

    def reply(self, stream):
        """Return the one message on *stream*."""
        parts = events.StreamDataReceived, stream
        self.until(lambda: any(each.end_stream for each in self.seen(*parts)))
        octets = b"".join(each.data for each in self.seen(*parts))
        assert octets == framed(octets[2:])
        return octets[2:]

    def ask(self, query=None):
        """Return the parsed reply to *query*."""
        return dns.message.from_wire(self.reply(self.begin(framed(query or question()))))

    def end(self):
        """Wait for the end of the connection; return its error code."""
        return self.until(lambda: self.quic.closing_event).error_code

    def was_reset(self):
        """Return whether a Stateless Reset has come, which aioquic itself ignores."""
        token = self.quic._peer_cid.stateless_reset_token
        return any(octets.endswith(token) for octets in self.datagrams)
