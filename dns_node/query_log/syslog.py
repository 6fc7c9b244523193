"""Sends the lines of the query log to syslog, one datagram each.

`logging.handlers.SysLogHandler` is not used, because it blocks without a limit and hides losses.
"""

import contextlib
import socket
from collections.abc import Sequence
from typing import Any, Final

from dns_node.config.address import parse_address
from dns_node.query_log.events import Lines, PartlyWrittenError
from dns_node.system.world import World

HEADER: Final = b"<30>dns-node-queries: "
"""The facility daemon, the severity info, and the tag. The receiver adds the time and the host
(RFC 3164 section 4.3.2)."""
_TIMEOUT_S: Final = 0.25


class Syslog:
    """Writes to *receiver*: the path of a UNIX socket, or the address and port for UDP."""

    def __init__(self, world: World, receiver: str):
        self._world = world
        self._socket: socket.socket | None = None
        self._has_sent = False
        self._family = socket.AF_UNIX
        self._target: Any = receiver
        if not receiver.startswith("/"):
            address = parse_address(receiver)
            self._family = socket.AF_INET6 if address.is_ipv6 else socket.AF_INET
            self._target = address.host, address.port

    def write(self, events: Sequence[Lines]) -> None:
        """Send each line. Raises OSError if the receiver is missing or does not read."""
        lines = [line for each in events for line in each.octets.splitlines()]
        sent = 0
        try:
            connection = self._connect()
            for line in lines:
                try:
                    connection.send(HEADER + line)
                except ConnectionRefusedError:
                    if self._family != socket.AF_UNIX:
                        raise
                    self.close()  # A receiver that was restarted has a new socket.
                    connection = self._connect()
                    connection.send(HEADER + line)
                sent += 1
            if sent and not self._has_sent and self._family != socket.AF_UNIX:
                # Sending over UDP succeeds even without a receiver. The refusal comes later.
                sent = 0
                with contextlib.suppress(TimeoutError):
                    connection.recv(1)
                self._has_sent = True
        except OSError as error:
            self.close()
            rest = [Lines(line + b"\n", 1) for line in lines[sent:]]
            raise PartlyWrittenError(error.strerror or str(error), rest) from error

    def close(self) -> None:
        """Close the socket."""
        if self._socket is not None:
            self._socket.close()
            self._socket, self._has_sent = None, False

    def _connect(self) -> socket.socket:
        if self._socket is None:
            self._socket = self._world.new_socket(self._family, socket.SOCK_DGRAM)
            self._socket.settimeout(_TIMEOUT_S)
            self._socket.connect(self._target)
        return self._socket
