"""Steers queries away from a worker that is not running, without closing its sockets.

Queries that arrive at an open socket that nobody reads are lost. But a closed socket can't be bound
again below port 1024 after the supervisor has dropped root. QUIC datagrams are always steered,
because each must reach the worker that owns its connection.
"""

import contextlib
import ctypes
import socket
import struct
from collections.abc import Sequence
from typing import Final

from dns_node.config.budget import SO_ATTACH_REUSEPORT_CBPF
from dns_node.system.sockets import WorkerSockets

_SO_DETACH_REUSEPORT_BPF: Final = 68

# Instructions of the classic packet filter (linux/filter.h): operation, two jumps, operand
_LOAD_WORD, _MODULO, _JUMP_IF_EQUAL, _RETURN = 0x20, 0x94, 0x15, 0x06
_LOAD_HALF, _LOAD_OCTET, _JUMP, _JUMP_IF_SET = 0x28, 0x30, 0x05, 0x45
_RANDOM: Final = 0xFFFFF000 + 56

DROPPED_MAX: Final = 100_000
"""Maximum number of datagrams drained from one socket. It exceeds the capacity of a receive buffer,
and keeps a flood from occupying the supervisor forever."""

Instruction = tuple[int, int, int, int]


def rest(sockets: WorkerSockets) -> None:
    """Deactivate the sockets of a worker that has ended: stop listening on TCP, and drop waiting
    datagrams.  Call `steer` first, or new ones keep arriving."""
    stop_listening(sockets)
    for bound in (*sockets.udp, *sockets.quic):
        with contextlib.suppress(OSError):  # nothing is waiting
            for _ in range(DROPPED_MAX):
                bound.socket.recv(1)


def listening_sockets(sockets: WorkerSockets) -> list[socket.socket]:
    """Return the TCP sockets that are listening."""
    streams = (bound.socket for bound in sockets.streams)
    return [each for each in streams if each.getsockopt(socket.SOL_SOCKET, socket.SO_ACCEPTCONN)]


def stop_listening(sockets: WorkerSockets) -> None:
    """Stop listening on TCP, which resets waiting connections."""
    # Shut down only listening sockets. On any other socket, the kernel would remember the shutdown,
    # and apply it to every connection that a later worker accepts.
    for each in listening_sockets(sockets):
        each.shutdown(socket.SHUT_RDWR)


def steer(
    workers: Sequence[WorkerSockets], living: Sequence[int], leaving: Sequence[int] = ()
) -> None:
    """Have the kernel distribute datagrams only to the *living* workers (their indexes) out of all
    *workers*.  Workers that are *leaving* still get the datagrams of their QUIC connections.

    The sockets of each address were bound in the order of *workers*, and the kernel numbers them in
    that order.
    """
    for bound in workers[0].udp if workers else ():
        if not living or len(living) == len(workers):
            _detach(bound.socket)
        else:
            _attach(bound.socket, choice_among(living))
    for bound in workers[0].quic if living else ():
        _attach(bound.socket, choice_by_connection_id(living, leaving))


def _detach(udp: socket.socket) -> None:
    try:
        udp.setsockopt(socket.SOL_SOCKET, _SO_DETACH_REUSEPORT_BPF, 0)
    except FileNotFoundError:
        pass  # No filter was attached.
    except OSError:  # Before Linux 5.3. An invalid index leaves the choice to the kernel.
        _attach(udp, [(_RETURN, 0, 0, 0xFFFFFFFF)])


def _attach(udp: socket.socket, instructions: Sequence[Instruction]) -> None:
    code = b"".join(struct.pack("HBBI", *one) for one in instructions)
    octets = ctypes.create_string_buffer(code, len(code))
    program = struct.pack("HP", len(instructions), ctypes.addressof(octets))
    udp.setsockopt(socket.SOL_SOCKET, SO_ATTACH_REUSEPORT_CBPF, program)


def choice_among(numbers: Sequence[int]) -> list[Instruction]:
    """Return a filter program that picks one of *numbers* at random."""
    return [(_LOAD_WORD, 0, 0, _RANDOM), *_choice_by_remainder(numbers)]


def choice_by_connection_id(numbers: Sequence[int], leaving: Sequence[int]) -> list[Instruction]:
    """Return a filter program that picks one of *numbers* by the first two octets of a QUIC
    packet's destination connection ID (RFC 8999 section 5).

    Each worker writes its number into these octets (`transports.quic_state`). A client's first
    packets carry a random ID, which maps all of them to the same worker. Workers that are *leaving*
    get only the packets that carry their number.
    """
    program: list[Instruction] = [
        (_LOAD_OCTET, 0, 0, 0),
        (_JUMP_IF_SET, 0, 2, 0x80),
        (_LOAD_HALF, 0, 0, 6),  # a long header
        (_JUMP, 0, 0, 1),
        (_LOAD_HALF, 0, 0, 1),  # a short one
    ]
    for number in (*numbers, *leaving):
        program += [(_JUMP_IF_EQUAL, 0, 1, number), (_RETURN, 0, 0, number)]
    return [*program, *_choice_by_remainder(numbers)]


def _choice_by_remainder(numbers: Sequence[int]) -> list[Instruction]:
    program: list[Instruction] = [(_MODULO, 0, 0, len(numbers))]
    for at, number in enumerate(numbers):
        program += [(_JUMP_IF_EQUAL, 0, 1, at), (_RETURN, 0, 0, number)]
    return [*program, (_RETURN, 0, 0, numbers[0])]
