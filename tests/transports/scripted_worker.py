"""A worker process whose other process is scripted, over real sockets; it prints its ports.

``transfer.`` is answered with a stream of messages, ``update.`` when ``commit.`` is asked for.  Any
other name gets a header that tells `Script.composed`, `is_stopped` and how many clients wait.
"""

import socket
import struct
from typing import Any

from twisted.internet import reactor

from dns_node.diagnostics.metrics import Counters
from dns_node.dns.answer.decisions import Relay, Reply
from dns_node.dns.answer.query import parse
from dns_node.transports import answering, relaying
from dns_node.transports.framing import frame
from dns_node.transports.tcp import TcpFactory
from dns_node.transports.udp import UdpReader
from tests.worlds import WORLD

MESSAGES = 1000
MESSAGE_SIZE_OCTETS = 60_000
WAITING_MAX = 3


class Transfer:
    """Sends `MESSAGES` messages, each of which ends with its number."""

    def __init__(self, script, message_id, take, finish):
        self.script, self.message_id, self.take, self.finish = script, message_id, take, finish
        self.number, self.is_paused = 0, False
        reactor.callLater(0, self.go_on)

    def go_on(self):
        """Send one message in a turn of the reactor."""
        if self.is_paused or self.script.is_stopped:
            return
        if self.number == MESSAGES:
            self.finish(True)
            return
        message = self.message_id + bytes(MESSAGE_SIZE_OCTETS - 6) + self.number.to_bytes(4, "big")
        self.number += 1
        self.script.composed += 1
        self.take(frame(message))
        reactor.callLater(0, self.go_on)

    def pause(self):
        """Send no more."""
        self.is_paused = True

    def resume(self):
        """Go on."""
        if self.is_paused:
            self.is_paused = False
            reactor.callLater(0, self.go_on)

    def report_client_gone(self):
        """A transfer ignores this."""

    def stop(self):
        """The client is gone."""
        self.script.is_stopped = True


class Script:
    """Stands for `answer.respond` and for the way to the other process."""

    def __init__(self) -> None:
        self.composed = 0
        self.is_stopped = False
        self.waiting: list[Any] = []

    def respond(self, octets, _view, client, _now_s, _settings):
        """Decide by the name that is asked for."""
        query = parse(octets)
        if query.qname in (b"\x08transfer\0", b"\x06update\0"):
            return Relay(client)
        if query.qname == b"\x06commit\0":
            waiting, self.waiting = self.waiting, []
            for update, take, finish in waiting:
                take(frame(update[:2] + b"\x80\0" + bytes(8)))
                finish(True)
        facts = struct.pack("!IHH", self.composed, self.is_stopped, len(self.waiting))
        return Reply(octets[:2] + b"\x80\0" + facts)

    def catch_up(self, done):
        """Have nothing to wait for."""
        done(True)

    def begin(self, _client, octets, take, finish, _reply):
        """Begin a transfer, or hold an update until ``commit.``."""
        if parse(octets).qname == b"\x08transfer\0":
            return Transfer(self, octets[:2], take, finish)
        self.waiting.append((octets, take, finish))
        return self

    def stop(self):
        """The client of an update is gone."""


def main() -> None:
    """Serve until the process is killed."""
    script = Script()
    answering.respond = script.respond
    relaying.WAITING_MAX = WAITING_MAX
    made = answering.Answering(
        Counters(),
        lambda text, error: print(text, error, flush=True),
        link=script,
        clock=WORLD.clock,
    )
    udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    udp.bind(("127.0.0.1", 0))
    udp.setblocking(False)
    UdpReader(udp, made, is_wildcard=False).start(reactor)
    port = reactor.listenTCP(0, TcpFactory(made, reactor), interface="127.0.0.1")
    print(udp.getsockname()[1], port.getHost().port, flush=True)
    reactor.run()


if __name__ == "__main__":
    main()
