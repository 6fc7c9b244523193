"""Queries that arrive before a worker has started."""

import contextlib
import socket

import dns.message

from dns_node.config.child_arguments import worker_settings
from dns_node.config.launch import Arguments, prepare
from dns_node.wire.transport import TCP, UDP
from tests.transports.proxy_header import compose_header
from tests.transports.worker_process import DEADLINE_S, WorkerProcess, framed, receive_messages

CLIENT, PROXY = ("192.0.2.9", 4711), ("192.0.2.1", 53)


def test_they_are_answered_when_it_runs(data_directory, tmp_path):
    settings = worker_settings(prepare(Arguments(home=str(tmp_path))))
    settings["access"]["proxy"] = ["127.0.0.1"]
    query = dns.message.make_query("web.example.", "A").to_wire()
    with contextlib.ExitStack() as clients:
        datagrams = clients.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        datagrams.settimeout(DEADLINE_S)

        def ask(port):
            for header in b"", compose_header(CLIENT, PROXY, UDP):
                datagrams.sendto(header + query, ("127.0.0.1", port))

        with WorkerProcess(data_directory, before_start=ask, **settings) as worker:
            worker.sockets.listen()
            streams = [clients.enter_context(worker.connect()) for _ in range(2)]
            streams[0].sendall(framed(query)[:9])
            streams[1].sendall(compose_header(CLIENT, PROXY, TCP) + framed(query))
            worker.await_ready()
            streams[0].sendall(framed(query)[9:])
            assert all(map(has_answer, streams))
            assert all(dns.message.from_wire(datagrams.recv(4096)).answer for _ in range(2))


def has_answer(stream: socket.socket) -> bool:
    """Return whether the next message of *stream* has records in its answer section."""
    return bool(dns.message.from_wire(receive_messages(stream, 1)[0]).answer)
