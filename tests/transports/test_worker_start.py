"""What a worker answers while most of it is still being loaded."""

import contextlib
import os
import socket

import dns.message
import pytest

from dns_node.config.child_arguments import worker_settings
from dns_node.config.launch import Arguments, prepare
from dns_node.wire.transport import TCP, UDP
from tests.transports.conftest import WITH_CORE
from tests.transports.proxy_header import compose_header
from tests.transports.worker_process import DEADLINE_S, WorkerProcess, framed, receive_messages

CLIENT, PROXY = ("192.0.2.9", 4711), ("192.0.2.1", 53)

TWISTED = """
import importlib, sys
open({gate!r}).close()  # waits until somebody opens it for writing
sys.path.remove({folder!r})
del sys.modules["twisted"]
importlib.import_module("twisted")
"""
"""Stands in for Twisted until the test lets it be loaded."""


@pytest.mark.parametrize("data_path", [WITH_CORE], indirect=True)
def test_the_core_answers_while_the_rest_is_loaded_and_what_it_hands_up_is_answered_then(
    data_directory, tmp_path, monkeypatch
):
    gate = tmp_path / "gate"
    os.mkfifo(gate)
    (tmp_path / "twisted").mkdir()
    text = TWISTED.format(gate=str(gate), folder=str(tmp_path))
    (tmp_path / "twisted" / "__init__.py").write_text(text)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    settings = worker_settings(prepare(Arguments(home=str(tmp_path))))
    settings["access"]["proxy"] = ["127.0.0.1"]
    query = dns.message.make_query("web.example.", "A").to_wire()
    with contextlib.ExitStack() as clients:

        def ask_over_udp(port: int, octets: bytes) -> socket.socket:
            client = clients.enter_context(socket.socket(type=socket.SOCK_DGRAM))
            client.settimeout(DEADLINE_S)
            client.sendto(octets, ("127.0.0.1", port))
            return client

        early = []
        with WorkerProcess(
            data_directory,
            before_start=lambda port: early.append(ask_over_udp(port, query)),
            **settings,
        ) as worker:
            assert dns.message.from_wire(early[0].recv(4096)).answer
            by_udp, by_tcp = (compose_header(CLIENT, PROXY, kind) for kind in (UDP, TCP))
            proxy = ask_over_udp(worker.port, by_udp + query)
            assert worker.receive() == {"answering": True}
            streams = [clients.enter_context(worker.connect()) for _ in range(2)]
            streams[1].sendall(by_tcp + framed(query))
            for _ in range(3):
                assert dns.message.from_wire(ask_over_udp(worker.port, query).recv(4096)).answer
                streams[0].sendall(framed(query))
                assert has_answer(streams[0])
            streams[0].sendall(framed(query)[:9])

            gate.write_text("")

            worker.await_ready()
            streams[0].sendall(framed(query)[9:])
            assert has_answer(streams[0])
            assert has_answer(streams[1])
            assert dns.message.from_wire(proxy.recv(4096)).answer


def has_answer(stream: socket.socket) -> bool:
    """Return whether the next message of *stream* has records in its answer section."""
    return bool(dns.message.from_wire(receive_messages(stream, 1)[0]).answer)
