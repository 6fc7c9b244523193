"""A fault on the way of a batch: it is said, and the socket is read again."""

import socket

from twisted.internet.task import Clock

from dns_node.diagnostics.metrics import Counters
from dns_node.dns.answer.settings import AnswerSettings
from dns_node.transports.answering import Answering
from dns_node.transports.datagram_batch import BATCH_SIZE_MAX
from dns_node.transports.udp import UdpReader
from tests.worlds import WORLD


class Reactor(Clock):
    """A clock that keeps which readers it has."""

    def __init__(self):
        super().__init__()
        self.readers = set()
        self.addReader = self.readers.add
        self.removeReader = self.readers.discard


class UnreadableStore(Answering):
    """Finds a fault in the store with every second batch."""

    batches = 0

    def begin(self):
        self.batches += 1
        if self.batches % 2 == 0:
            raise OSError(f"fault {self.batches}")
        super().begin()


def test_a_fault_leaves_the_socket_watched():
    reports = []
    answering = UnreadableStore(
        Counters(), lambda what, error: reports.append(str(error)), clock=WORLD.clock
    )
    answering.settings = AnswerSettings()
    reactor = Reactor()
    with (
        socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as udp,
        socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client,
    ):
        udp.bind(("127.0.0.1", 0))
        udp.setblocking(False)
        reader = UdpReader(udp, answering, is_wildcard=False)
        reader.start(reactor)
        for faults in (["fault 2"], ["fault 2", "fault 4"]):
            for _ in range(BATCH_SIZE_MAX + 1):
                client.sendto(b"x", udp.getsockname())
            reader.doRead()  # busy: it takes turns in place of being watched
            assert not reactor.readers
            reactor.advance(1)
            assert reactor.readers == {reader} and reports == faults


def test_what_waits_at_a_socket_is_counted_about():
    with (
        socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as udp,
        socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client,
    ):
        udp.bind(("127.0.0.1", 0))
        reader = UdpReader(udp, Answering(Counters(), print, clock=WORLD.clock), is_wildcard=False)
        assert reader.waiting() == 0
        for _ in range(100):
            client.sendto(b"x" * 40, udp.getsockname())
        assert 50 <= reader.waiting() <= 200
