"""The listening TCP sockets of the node process's interfaces. The supervisor opens them before it
drops root, and keeps them open until it exits.

While the node process restarts, its clients wait in the kernel's queue, and no other user of the
machine can take the ports and receive their requests.
"""

import contextlib
import socket
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from dns_node.system.sockets import listen

Addresses = Mapping[str, Sequence[tuple[str, int]]]
"""(host, port) pairs by interface, such as ``kv``."""


class ListenerSockets:
    """The listening sockets that each node process inherits. An address that is already in use is
    skipped; the node reports that and runs without it."""

    def __init__(self, addresses: Addresses, inherited: Iterable[Mapping[str, Any]] = ()):
        """Listen at *addresses*, reusing the sockets *inherited* across an in-place upgrade."""
        self._wanted = [
            (listener, place) for listener, places in addresses.items() for place in places
        ]
        self._open: dict[tuple[str, tuple[str, int]], socket.socket] = {}
        for each in inherited:
            place = each["door"], (each["address"], each["port"])
            made = socket.socket(fileno=each["fd"])
            if place in self._wanted:
                self._open[place] = made
            else:
                made.close()
        self._listen()

    def _listen(self) -> None:
        for wanted in self._wanted:
            if wanted not in self._open:
                with contextlib.suppress(OSError):
                    self._open[wanted] = listen(*wanted[1])

    def hand_over(self) -> list[dict[str, object]]:
        """Describe the listening sockets as JSON for the process that inherits them. Addresses that
        were in use earlier are tried again first."""
        self._listen()
        return [
            {"door": listener, "address": host, "port": port, "fd": made.fileno()}
            for (listener, (host, port)), made in self._open.items()
        ]

    def descriptors(self) -> list[int]:
        """Return the descriptors that the node process inherits."""
        return [made.fileno() for made in self._open.values()]

    def close(self) -> None:
        """Close all sockets."""
        for made in self._open.values():
            made.close()
