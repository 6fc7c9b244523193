"""The workers' sockets: how the kernel distributes queries, and what the sockets may send."""

import contextlib
import select
import socket
import time

import pytest

from dns_node.diagnostics.errors import InputError
from dns_node.processes.supervisor.steering import rest
from dns_node.system.privileges import acting_as
from dns_node.system.sockets import BUFFER_OCTETS, bind_worker, resolve_ports
from tests.end_to_end.ports import free_ports
from tests.other_user import nobody

_MTU_DISCOVER = {"127.0.0.1": (socket.IPPROTO_IP, 10), "::1": (socket.IPPROTO_IPV6, 23)}
_OMIT = 5


def reserved(host):
    """Return a tuple of one address, with a port that the kernel gives to no other socket."""
    return ((host, *free_ports(1)),)


def limit_of(name):
    with open(f"/proc/sys/net/core/{name}") as file:
        return int(file.read())


@pytest.fixture(params=["127.0.0.1", "::1"])
def udp(request):
    """Return the UDP socket of a worker, and its address."""
    sockets = bind_worker(reserved(request.param))
    yield sockets.udp[0].socket, request.param
    sockets.close()


def test_buffers_are_as_large_as_the_system_lets_them(udp):
    for option, limit in ((socket.SO_RCVBUF, "rmem_max"), (socket.SO_SNDBUF, "wmem_max")):
        wanted = min(BUFFER_OCTETS, limit_of(limit))
        assert udp[0].getsockopt(socket.SOL_SOCKET, option) >= wanted


def test_rfc9715_icmp_has_no_say_in_the_size_of_replies(udp):
    assert udp[0].getsockopt(*_MTU_DISCOVER[udp[1]]) == _OMIT


def test_clients_are_spread_over_the_workers():
    addresses = reserved("127.0.0.1")
    workers = [bind_worker(addresses) for _ in range(2)]
    clients = [socket.socket(socket.AF_INET, socket.SOCK_DGRAM) for _ in range(200)]
    for client in clients:
        client.sendto(b"?", addresses[0])
    received = [0, 0]
    while sum(received) < len(clients):
        for number, worker in enumerate(workers):
            if select.select([worker.udp[0].socket], [], [], 0)[0]:
                worker.udp[0].socket.recv(16)
                received[number] += 1
    assert min(received) > 40, received
    for made in (*clients, *workers):
        made.close()


def test_a_port_that_a_query_of_a_resolver_has_for_a_moment_is_waited_for(monkeypatch):
    addresses = reserved("127.0.0.1")
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as query:
        query.bind(addresses[0])
        with pytest.raises(InputError, match="already in use"):
            resolve_ports(addresses)
        monkeypatch.setattr(time, "sleep", lambda seconds: query.close())
        assert resolve_ports(addresses) == addresses


def listen_too(address, *options):
    """Bind and listen beside the workers, like a program that wants to take their clients."""
    with socket.socket(socket.AF_INET6 if ":" in address[0] else socket.AF_INET) as thief:
        for option in options:
            thief.setsockopt(socket.SOL_SOCKET, option, 1)
        thief.bind(address)
        thief.listen()


def assert_port_is_kept(address):
    for options in ((socket.SO_REUSEADDR,), (socket.SO_REUSEADDR, socket.SO_REUSEPORT)):
        with acting_as(nobody()), pytest.raises(OSError, match="already in use"):
            listen_too(address, *options)


def test_the_tcp_port_is_not_free_before_the_workers_listen():
    (address,) = reserved("127.0.0.1")
    workers = [bind_worker((address,)) for _ in range(2)]
    with pytest.raises(OSError, match="already in use"):
        listen_too(address, socket.SO_REUSEADDR)
    for worker in workers:
        worker.close()
    listen_too(address, socket.SO_REUSEADDR)


@pytest.mark.needs("root")
@pytest.mark.parametrize(
    ("host", "wanted"),
    [("127.0.0.1", "127.0.0.1"), ("127.0.0.1", "0.0.0.0"), ("0.0.0.0", "127.0.0.1"), ("::1", "::")],
)
def test_another_user_cannot_take_the_tcp_port_while_no_worker_listens(host, wanted):
    ((_, port),) = reserved(host)
    worker = bind_worker(((host, port),))
    assert_port_is_kept((wanted, port))
    worker.tcp[0].socket.listen()
    rest(worker)
    assert_port_is_kept((wanted, port))
    worker.tcp[0].socket.listen()
    worker.close()


@pytest.mark.needs("root")
def test_a_worker_that_ended_several_times_leaves_a_tcp_socket_that_works():
    worker = bind_worker(reserved("127.0.0.1"))
    tcp = worker.tcp[0]
    for _ in range(2):
        tcp.socket.listen(1)
        rest(worker)
        rest(worker)  # the next worker has ended before it listened
    tcp.socket.listen(1)
    with socket.create_connection(("127.0.0.1", tcp.port), 5) as client:
        client.sendall(b"query")
        select.select([tcp.socket], [], [], 5)
        accepted, _ = tcp.socket.accept()
        with accepted:
            accepted.setblocking(True)
            assert accepted.recv(5) == b"query"
    worker.close()


@pytest.mark.needs("root")
def test_replies_that_a_client_has_not_taken_do_not_keep_the_next_run_from_the_port():
    # Linux before 6.17 takes such connections for root's; here they are another user's than ours.
    (address,) = reserved("127.0.0.1")
    with acting_as(nobody()):
        earlier = bind_worker((address,))
    earlier.tcp[0].socket.listen()
    with socket.create_connection(address):
        connection, _ = earlier.tcp[0].socket.accept()
        connection.setblocking(False)
        with connection, contextlib.suppress(BlockingIOError):
            while True:
                connection.send(bytes(65536))
        earlier.close()
        worker = bind_worker(resolve_ports((address,)))
        worker.tcp[0].socket.listen()
        worker.close()
