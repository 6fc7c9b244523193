"""Requests to other servers leave from the address that those servers know."""

import asyncio
import socket
import threading
from contextlib import contextmanager

import dns.flags
import dns.message
import dns.rcode
import dns.rrset
import pytest

from dns_node.features.transfers.processes.notify_client import NotifyClient
from dns_node.integrations.backends.zone_file_server import ask_serials
from dns_node.transfers.client import Primary, TransferError, fetch_soa
from dns_node.transfers.notify_schedule import Secondary, Task
from dns_node.transports.source_addresses import ANY_SOURCE, Sources
from dns_node.wire.names import parse_name
from tests.end_to_end.ports import free_ports
from tests.worlds import WORLD

APEX = parse_name("example.com.")
PEER, SERVICE, CONFIGURED, DEFAULT = "127.0.0.50", "127.0.0.10", "127.0.0.11", "127.0.0.1"


@pytest.mark.parametrize(
    ("configured", "service", "peer", "expected"),
    [
        ([], [SERVICE], PEER, [SERVICE, ANY_SOURCE]),
        ([], [SERVICE, DEFAULT], PEER, [ANY_SOURCE]),
        ([], ["0.0.0.0"], PEER, [ANY_SOURCE]),
        ([], [SERVICE], "::1", [ANY_SOURCE]),
        ([], [SERVICE, "::1"], "192.0.2.1", [ANY_SOURCE]),
        ([], ["192.0.2.1"], PEER, [ANY_SOURCE]),
        ([CONFIGURED], [SERVICE], PEER, [CONFIGURED]),
        (["0.0.0.0"], [SERVICE], PEER, [ANY_SOURCE]),
        (["192.0.2.1", "2001:db8::1"], [], "2001:db8::53", ["2001:db8::1"]),
        (["2001:db8::1"], [SERVICE], PEER, [SERVICE, ANY_SOURCE]),
    ],
)
def test_the_source_has_the_version_and_scope_of_the_peer(configured, service, peer, expected):
    assert Sources(configured, service).candidates(peer) == expected


@contextmanager
def server_for(allowed):
    """Yield the port of a server that refuses all clients but *allowed*, and the clients so far."""
    clients, (port,) = [], free_ports(1)

    def answer(octets, client):
        clients.append(client)
        reply = dns.message.make_response(dns.message.from_wire(octets))
        reply.flags |= dns.flags.AA
        if client == allowed:
            reply.answer.append(dns.rrset.from_text("example.com.", 1, 1, "SOA", ". . 7 1 1 1 1"))
        else:
            reply.set_rcode(dns.rcode.REFUSED)
        return reply.to_wire()

    def serve_datagrams():
        while (received := udp.recvfrom(4096))[0]:
            udp.sendto(answer(received[0], received[1][0]), received[1])

    def serve_streams():
        while True:
            connection, (client, _) = tcp.accept()
            with connection:
                if not (octets := connection.recv(4096)):
                    return
                reply = answer(octets[2:], client)
                connection.sendall(len(reply).to_bytes(2) + reply)

    with socket.create_server((PEER, port)) as tcp, socket.socket(type=socket.SOCK_DGRAM) as udp:
        udp.bind((PEER, port))
        threads = [threading.Thread(target=each) for each in (serve_datagrams, serve_streams)]
        for thread in threads:
            thread.start()
        try:
            yield port, clients
        finally:
            udp.sendto(b"", (PEER, port))
            socket.create_connection((PEER, port)).close()
            for thread in threads:
                thread.join()


def transfer(port, sources):
    try:
        return bool(fetch_soa(APEX, Primary(PEER, port, None, sources), world=WORLD))
    except TransferError:
        return False


def notify(port, sources):
    async def run():
        asker = NotifyClient(world=WORLD)
        asker.sources = sources
        result = await asker.ask(Task("notify", Secondary(PEER, port, b""), APEX, 7), {})
        asker.stop()
        return not result.error

    return asyncio.run(run())


def check_backend(port, sources):
    return ask_serials(PEER, port, ["example.com."], sources, world=WORLD) == {"example.com.": 7}


REQUESTS = pytest.mark.parametrize("send", [transfer, notify, check_backend])


@REQUESTS
def test_a_request_leaves_from_the_service_address(send):
    with server_for(SERVICE) as (port, clients):
        assert send(port, Sources([], [SERVICE])) and clients == [SERVICE]


@REQUESTS
def test_a_server_that_knows_only_the_default_address_is_still_reached(send):
    sources = Sources([], [SERVICE])
    with server_for(DEFAULT) as (port, clients):
        assert send(port, sources) and send(port, sources)
        assert clients == [SERVICE, DEFAULT, DEFAULT]


@REQUESTS
def test_no_other_address_stands_in_for_a_configured_one(send):
    with server_for(DEFAULT) as (port, clients):
        assert not send(port, Sources([CONFIGURED], [SERVICE])) and clients == [CONFIGURED]
