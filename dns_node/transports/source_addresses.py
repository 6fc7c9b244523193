"""Chooses the address from which a node contacts another server.

Other servers know a node by the address on which it answers DNS, and list that address in their
access rules.  The operating system may prefer another one.  So a request leaves from the service
address first; if that fails, it is repeated from the address that the operating system chooses.
Configured source addresses take the place of both.
"""

import ipaddress
import logging
import socket
from collections.abc import Callable, Sequence
from typing import Final

from dns_node.config.nodes import NodeSettings

ANY_SOURCE: Final = ""
"""Stands for the address that the operating system chooses."""
PEERS_MAX: Final = 10_000
"""Maximum number of servers for which the working source address is remembered."""

_log = logging.getLogger("dns_node.sources")


class Sources:
    """Chooses source addresses for a node's outgoing requests. *configured* are the addresses in
    `source_addresses`, and *service* those on which the node answers DNS (`query_loc`). Threads may
    share one object."""

    def __init__(self, configured: Sequence[str] = (), service: Sequence[str] = ()):
        self.addresses = tuple(configured), tuple(service)
        """The constructor's arguments, from which another process can build an equal object."""
        self._working: dict[str, str] = {}

    @classmethod
    def of_node(cls, node: NodeSettings) -> Sources:
        """Return the source addresses that the settings of *node* call for."""
        return cls(node.source_addresses, [address.host for address in node.query_loc])

    def candidates(self, peer: str) -> list[str]:
        """Return the addresses to try for the server at the IP address *peer*, at least one.  The
        address that worked last time comes first."""
        configured, service = (_suitable(each, peer) for each in self.addresses)
        found = configured or _service_candidates(service, peer)
        return sorted(found, key=lambda source: source != self._working.get(peer))

    def has_worked(self, peer: str) -> bool:
        """Return whether a request to *peer* has succeeded from any source address."""
        return peer in self._working

    def note_success(self, peer: str, source: str) -> None:
        """Remember that *peer* has accepted a request from *source*."""
        if self._working.get(peer) == source:
            return
        if source == ANY_SOURCE and len(self.candidates(peer)) > 1:
            _log.info(
                "a request to %s failed from this node's own address, and worked from the address "
                "that the operating system chose. Set source_addresses to choose one.",
                peer,
            )
        if len(self._working) >= PEERS_MAX:
            self._working.clear()
        self._working[peer] = source

    def attempt[Result](
        self, peer: str, request: Callable[[str], Result], errors: tuple[type[Exception], ...]
    ) -> Result:
        """Call *request* with each candidate source address for *peer* in turn, and return the
        first result. An exception in *errors* moves on to the next address. If all addresses fail,
        raise the first error."""
        failures = []
        for source in self.candidates(peer):
            try:
                result = request(source)
            except errors as error:
                failures.append(error)
                if isinstance(error, TimeoutError) and is_always_reachable(peer):
                    break
            else:
                self.note_success(peer, source)
                return result
        raise failures[0]


def is_always_reachable(peer: str) -> bool:
    """Return whether *peer* is a loopback address. Every source address reaches it, so after a
    timeout there is no point in trying another."""
    return ipaddress.ip_address(peer).is_loopback


def bind_address(source: str, peer: str) -> tuple[str, int]:
    """Return the address to which a socket for *peer* is bound, so that it sends from *source*.
    Raises OSError with a hint if this machine does not have the address."""
    if source == ANY_SOURCE:
        return "::" if ":" in peer else "0.0.0.0", 0
    with socket.socket(_family(peer), socket.SOCK_DGRAM) as probe:
        try:
            probe.bind((source, 0))
        except OSError as error:
            why = f"can't send from {source} ({error.strerror}); check source_addresses"
            raise OSError(why) from None
    return source, 0


def _suitable(sources: Sequence[str], peer: str) -> list[str]:
    """Return the *sources* that have the IP version and the scope of *peer*, with `ANY_SOURCE` in
    place of a wildcard address."""
    if not sources:
        return []
    target = ipaddress.ip_address(peer)
    scope = target.is_loopback, target.is_link_local
    return [
        ANY_SOURCE if address.is_unspecified else str(address)
        for address in map(ipaddress.ip_address, sources)
        if address.version == target.version
        and (address.is_unspecified or (address.is_loopback, address.is_link_local) == scope)
    ]


def _service_candidates(service: list[str], peer: str) -> list[str]:
    """Return the source addresses to try for *peer*: the first *service* address with a route to
    *peer*, then `ANY_SOURCE`.

    Return only `ANY_SOURCE` if the operating system would choose a service address anyway, or if
    none has a route.
    """
    if not service or ANY_SOURCE in service or _routed_source(ANY_SOURCE, peer) in service:
        return [ANY_SOURCE]
    routed = next((source for source in service if _routed_source(source, peer)), None)
    return [ANY_SOURCE] if routed is None else [routed, ANY_SOURCE]


def _routed_source(source: str, peer: str) -> str | None:
    """Return the address from which a socket bound to *source* sends to *peer*; None if it can't.
    Nothing is sent."""
    try:
        with socket.socket(_family(peer), socket.SOCK_DGRAM) as probe:
            probe.bind((source, 0))
            probe.connect((peer, 53))
            return str(probe.getsockname()[0])
    except OSError:
        return None


def _family(address: str) -> socket.AddressFamily:
    return socket.AF_INET6 if ":" in address else socket.AF_INET
