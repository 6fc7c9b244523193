"""Finds the addresses of the servers to which the node sends HTTP requests.

The machine's resolver is asked first, because it knows /etc/hosts and the search domains. It may be
unreachable, though: a container gets no replies from its host if the host uses that container as
its resolver. The node's own resolver is the fallback.
"""

import socket
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from typing import Final

from dns_node.system.world import World

SYSTEM_WAIT_S: Final = 2.0
"""The delay before the fallback is asked too. Some requests end before the machine's timeout."""
FALLBACK_TIMEOUT_S: Final = 12.0

FallbackResolver = Callable[[str], "Future[list[str]]"]
"""Starts to look up a host name, from any thread. The result is empty if the lookup fails."""


def look_up_host(world: World, host: str, fallback: FallbackResolver | None = None) -> list[str]:
    """Return the IP addresses of *host*, which may be an address itself. Blocks. If *fallback*
    finds none either, this raises the error of the machine's resolver: OSError or UnicodeError."""
    if fallback is None:
        return _ask_system(host)
    system: Future[list[str]] = world.new_future()

    def ask_system() -> None:
        try:
            system.set_result(_ask_system(host))
        except (OSError, ValueError) as error:
            system.set_exception(error)

    world.start_thread("host-lookup", ask_system)
    with suppress(TimeoutError, socket.gaierror):
        return system.result(SYSTEM_WAIT_S)
    with suppress(TimeoutError):
        if addresses := fallback(host).result(FALLBACK_TIMEOUT_S):
            return addresses
    return system.result()


def _ask_system(host: str) -> list[str]:
    found = socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)
    # `getnameinfo` keeps the interface of a link-local address.
    return [socket.getnameinfo(each[4], socket.NI_NUMERICHOST)[0] for each in found]
