"""Carries IP packets between TUN devices, with delay, loss and a rate limit.

It does the work of netem in user space, because not every kernel has netem.
"""

import contextlib
import math
import os
import random
import select
import time
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass
from multiprocessing.connection import Connection

QUEUE_S = 0.1
"""A packet that would have to wait longer for its link is dropped."""
_PACKET_OCTETS_MAX = 2048

Route = tuple[bytes, bytes]
"""A source and a destination, as packed IPv4 addresses."""


@dataclass(frozen=True)
class Shape:
    """The properties of one direction of a link. *loss* is the share of packets that it drops."""

    delay_s: float = 0.0
    loss: float = 0.0
    rate_bits_s: float = math.inf


class Link:
    """One direction of a link: a queue with tail drop, a transmitter, and a lossy line."""

    def __init__(self, shape: Shape, rng: random.Random):
        self.shape = shape
        self.sent_octets = 0
        """The size of all packets that left the queue, including those that the line lost."""
        self._rng = rng
        self._idle_at_s = 0.0
        self._packets: deque[tuple[float, bytes]] = deque()

    @property
    def due_s(self) -> float:
        """The time at which the next packet arrives; infinite if none is under way."""
        return self._packets[0][0] if self._packets else math.inf

    def send(self, packet: bytes, now_s: float) -> None:
        """Put *packet* on the link, which may drop it."""
        start_s = max(now_s, self._idle_at_s)
        if start_s - now_s > QUEUE_S:
            return
        self._idle_at_s = start_s + 8 * len(packet) / self.shape.rate_bits_s
        self.sent_octets += len(packet)
        if self._rng.random() >= self.shape.loss:
            self._packets.append((self._idle_at_s + self.shape.delay_s, packet))

    def receive(self, now_s: float) -> Iterator[bytes]:
        """Yield the packets that have arrived by *now_s*, in the order in which they were sent."""
        while self.due_s <= now_s:
            yield self._packets.popleft()[1]


def run(devices: dict[bytes, int], control: Connection, seed: int) -> None:
    """Relay between *devices*, which are non-blocking descriptors by IPv4 address.

    Each message on *control* is a dictionary of new shapes by route, and is answered with the
    octets that all links have sent. Returns when *control* is closed.
    """
    routes = [(source, target) for source in devices for target in devices if source != target]
    links = {route: Link(Shape(), random.Random(f"{seed} {route}")) for route in routes}
    sources = [control.fileno(), *devices.values()]
    while True:
        wait_s = min(link.due_s for link in links.values()) - time.monotonic()
        # Unlike poll and epoll, select does not round its timeout up to a millisecond.
        readable, _, _ = select.select(sources, [], [], min(max(wait_s, 0.0), 1.0))
        for source in readable:
            if source != control.fileno():
                _read_packets(source, links)
                continue
            try:
                shapes = control.recv()
            except EOFError:
                return
            for route, shape in shapes.items():
                links[route].shape = shape
            control.send(sum(link.sent_octets for link in links.values()))
        now_s = time.monotonic()
        for (_, target), link in links.items():
            for packet in link.receive(now_s):
                os.write(devices[target], packet)


def _read_packets(device: int, links: dict[Route, Link]) -> None:
    with contextlib.suppress(BlockingIOError):
        while True:
            packet = os.read(device, _PACKET_OCTETS_MAX)
            link = links.get((packet[12:16], packet[16:20]))
            if link and packet[0] >> 4 == 4:
                link.send(packet, time.monotonic())
