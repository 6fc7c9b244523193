"""The TCP ports of a listener, inherited from the supervisor or otherwise opened here."""

import socket
from collections.abc import Sequence
from typing import Any, Final

from twisted.internet.error import CannotListenError

from dns_node.system.local_addresses import location

RETRY_S: Final = 5.0
BACKLOG: Final = 256

Place = tuple[str, int]


class Ports:
    """The ports of one *listener*, at the addresses *places*.

    *inherited* lists the sockets that the supervisor passed for all listeners. If an address cannot
    be bound, the node runs without it, reports that in `problem`, and retries.
    """

    def __init__(
        self,
        reactor: Any,
        listener: str,
        places: Sequence[Place],
        inherited: Sequence[dict[str, Any]] = (),
    ):
        self._reactor, self.listener = reactor, listener
        self._missing = list(places)
        self._inherited = {
            (item["address"], item["port"]): item["fd"]
            for item in inherited
            if item["door"] == listener
        }
        self._ports: list[Any] = []
        self._retry: Any = None
        self.problem = ""
        """The alarm text while an address cannot be bound."""

    def start(self, factory: Any) -> list[int]:
        """Serve *factory* on every address that can be bound; return the port numbers."""
        self._retry = None
        problems, places, self._missing = [], self._missing, []
        for place in places:
            try:
                self._ports.append(self._listen(place, factory))
            except CannotListenError as error:
                self._missing.append(place)
                problems.append(f"{location(*place)} ({error.socketError.strerror})")
        self.problem = ""
        if problems:
            self._retry = self._reactor.callLater(RETRY_S, self.start, factory)
            port = self._missing[0][1]
            self.problem = (
                f"{self.listener} requests are not answered on {', '.join(problems)}. It is tried "
                f"again; `ss -ltnp 'sport = :{port}'` shows who holds the port."
            )
        return [int(port.getHost().port) for port in self._ports]

    def _listen(self, place: Place, factory: Any) -> Any:
        host, port = place
        descriptor = self._inherited.get(place)
        if descriptor is None:
            return self._reactor.listenTCP(port, factory, backlog=BACKLOG, interface=host)
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        return self._reactor.adoptStreamPort(descriptor, family, factory)

    async def stop(self) -> None:
        """Accept no more connections."""
        if self._retry is not None:
            self._retry.cancel()
            self._retry = None
        ports, self._ports = self._ports, []
        for port in ports:
            await port.stopListening()
