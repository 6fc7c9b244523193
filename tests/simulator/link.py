"""The messages between the simulation and one of its processes."""

import socket

import msgspec

from tests.simulator.child import Program

MESSAGE_OCTETS_MAX = 1 << 17
DESCRIPTORS_MAX = 250


class Turn(msgspec.Struct, array_like=True):
    """Lets a process run, and tells it the state of its machine."""

    now_s: float
    ahead_s: float
    cut_ports: tuple[int, ...]
    signals: list[int]
    reports_files: bool


class Pause(msgspec.Struct, tag=True, array_like=True):
    """Ends a turn."""

    due_s: float


class Start(msgspec.Struct, tag=True, array_like=True):
    """`Kernel.start`. The descriptors with these *numbers* are attached, and then the pipe."""

    program: Program
    numbers: list[int]


class Kill(msgspec.Struct, tag=True, array_like=True):
    """`Kernel.kill`."""

    pid: int
    number: int


class ChangeFile(msgspec.Struct, tag=True, array_like=True):
    """Announces a call that creates, moves or deletes a file. *call* has its name and its path."""

    call: str


class Link:
    """One end of the connection, which receives messages of the type *incoming*."""

    def __init__(self, end: socket.socket, incoming):
        self._end, self._decode = end, msgspec.msgpack.Decoder(incoming).decode
        self.close = end.close

    def send(self, message, descriptors=()):
        """Send *message*, with copies of *descriptors*."""
        socket.send_fds(self._end, [msgspec.msgpack.encode(message)], descriptors)

    def receive(self):
        """Return the next message and its descriptors. Raises EOFError or ConnectionError."""
        octets, descriptors, _, _ = socket.recv_fds(self._end, MESSAGE_OCTETS_MAX, DESCRIPTORS_MAX)
        if not octets:
            raise EOFError
        return self._decode(octets), descriptors
