"""Replies of another process: zone transfers, and what waits for a commit."""

import socket
import struct
import subprocess
import sys
from types import SimpleNamespace

import dns.message
import pytest

from dns_node.transports.native_core import PYTHON
from dns_node.wire.codes import NOTIFY
from tests.resolver.pipeline.clients import until
from tests.transports.scripted_worker import MESSAGE_SIZE_OCTETS, MESSAGES, WAITING_MAX
from tests.transports.worker_process import DEADLINE_S, framed, receive_messages


@pytest.fixture(scope="module", autouse=True)
def data_path():
    """The native core hands all of this up."""
    return PYTHON


@pytest.fixture
def worker():
    command = (sys.executable, "-P", "-m", "tests.transports.scripted_worker")
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        udp_port, tcp_port = map(int, process.stdout.readline().split())
        asker = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        asker.settimeout(DEADLINE_S)
        asker.connect(("127.0.0.1", udp_port))
        yield SimpleNamespace(asker=asker, tcp_port=tcp_port)
        asker.close()
        process.kill()


def query(name, number=1):
    made = dns.message.make_query(name, "A")
    made.id = number
    return made.to_wire()


def facts(worker, name="facts."):
    """Return (messages composed, whether the transfer has ended, clients that wait)."""
    worker.asker.send(query(name, 99))
    while (reply := worker.asker.recv(4096))[:2] != b"\0\x63":
        pass
    return struct.unpack("!IHH", reply[4:])


def connect(worker):
    return socket.create_connection(("127.0.0.1", worker.tcp_port), DEADLINE_S)


def test_a_transfer_arrives_whole_and_in_order_before_the_next_reply(worker):
    with connect(worker) as client, client.makefile("rb") as replies:
        client.sendall(framed(query("transfer.")) + framed(query("facts.", 2)))
        for number in range(MESSAGES):
            assert int.from_bytes(replies.read(2), "big") == MESSAGE_SIZE_OCTETS
            assert int.from_bytes(replies.read(MESSAGE_SIZE_OCTETS)[-4:], "big") == number
        assert replies.read(14)[2:4] == b"\0\2"


def test_no_more_of_a_transfer_is_composed_than_the_client_takes(worker):
    with connect(worker) as client:
        client.sendall(framed(query("transfer.")))
        until(lambda: facts(worker)[0] > 0, "the transfer has not begun")
        for _ in range(MESSAGES // 4):  # a turn of the reactor each, in which more could be sent
            composed, is_ended, _ = facts(worker)
        assert composed < MESSAGES // 2 and not is_ended  # sockets hold 10 MB at most
    until(lambda: facts(worker)[1], "it goes on without its client")


def test_the_reply_to_an_update_follows_the_commit(worker):
    with connect(worker) as client:
        client.sendall(framed(query("update.", 1)) + framed(query("facts.", 2)))
        worker.asker.send(query("update.", 3))
        until(lambda: facts(worker)[2] == 2, "both wait")
        worker.asker.send(query("commit.", 4))
        assert {worker.asker.recv(4096)[:2] for _ in range(2)} == {b"\0\3", b"\0\4"}
        assert [reply[:2] for reply in receive_messages(client, 2)] == [b"\0\1", b"\0\2"]


def test_requests_beyond_the_limit_are_answered_servfail_at_once(worker):
    for number in range(WAITING_MAX + 1):
        worker.asker.send(query("update.", number))
    reply = worker.asker.recv(4096)
    assert reply[:2] == WAITING_MAX.to_bytes(2, "big") and reply[3] & 15 == 2
    assert facts(worker, "commit.")[2] == 0


def test_a_notify_beyond_the_limit_gets_no_reply_so_that_it_is_repeated(worker):
    for number in range(WAITING_MAX):
        worker.asker.send(query("update.", number))
    notify = bytearray(query("update.", 77))
    notify[2] |= NOTIFY << 3
    worker.asker.send(notify)
    worker.asker.send(query("update.", 78))
    assert worker.asker.recv(4096)[:2] == (78).to_bytes(2, "big")
