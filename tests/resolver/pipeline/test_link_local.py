"""A link-local address with its interface works for listening and for asking."""

from pathlib import Path

import pytest

from dns_node.cli.query.exchange import resolve_host
from dns_node.diagnostics.errors import InputError
from dns_node.resolver.question import Server
from dns_node.resolver.upstreams.datagrams import Datagrams
from dns_node.resolver.upstreams.random_numbers import RandomBits
from dns_node.system.sockets import bind_worker, listen, resolve_ports
from tests.end_to_end.hierarchy.namespace import Namespace
from tests.end_to_end.waiting import eventually
from tests.worlds import WORLD

HOST = "fe80::1%lo"


def _is_local(route: str) -> bool:
    """Return whether a line of ``ipv6_route`` is for fe80::1 and has the flag RTF_LOCAL."""
    fields = route.split()
    return int(fields[0], 16) == (0xFE80 << 112) + 1 and int(fields[8], 16) >> 31 == 1


@pytest.mark.needs("root", "netns", "ipv6")
def test_a_query_reaches_a_listener_at_a_link_local_address() -> None:
    def exchange() -> bytes:
        places = resolve_ports(((HOST, 53),))
        listen(HOST, 8080).close()
        sockets, datagrams = (
            bind_worker(places, {"tls": ((HOST, 853),)}),
            Datagrams(RandomBits(WORLD.rng)),
        )
        try:
            datagrams.send(Server(*resolve_host(HOST, 53)), b"query", print, print)
            sockets.udp[0].socket.settimeout(10)
            return sockets.udp[0].socket.recv(512)
        finally:
            datagrams.close()
            sockets.close()

    with Namespace(("fe80::1",)) as network:
        # The kernel adds the route to a new address a moment later.
        routes = Path(f"/proc/{network.pid}/net/ipv6_route")
        eventually(
            lambda: any(map(_is_local, routes.read_text().splitlines())), 10, "the local route"
        )
        assert network.inside(exchange) == b"query"


@pytest.mark.needs("ipv6")
@pytest.mark.parametrize("host", ["fe80::1", "fe80::1%nosuch0"])
def test_a_listener_without_a_valid_interface_is_refused(host: str) -> None:
    with pytest.raises(InputError):
        resolve_ports(((host, 0),))
