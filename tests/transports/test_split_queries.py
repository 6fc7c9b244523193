"""Clients that write a query in two parts. Nagle's algorithm holds the second part back until the
worker has acknowledged the first."""

import fcntl
import struct
import termios

import pytest

from dns_node.transports.tcp import BATCHES_BEFORE_FAST_PATH
from tests.transports.secure_client import secure, trusting
from tests.transports.test_https import QUERY, TYPE, http1
from tests.transports.test_tcp import is_answered, numbers, query
from tests.transports.worker_process import receive_messages

QUERIES = 2 * BATCHES_BEFORE_FAST_PATH


def unacknowledged_octets(worker, connection):
    """Return the size of the send queue of *connection*, after the worker has read from it."""
    with worker.connect() as other:
        assert is_answered(other) and is_answered(other)
    return struct.unpack("i", fcntl.ioctl(connection, termios.TIOCOUTQ, bytes(4)))[0]


@pytest.mark.parametrize("has_tls", [False, True])
def test_the_length_of_a_query_is_acknowledged_at_once(secure_worker, certificate, has_tls):
    worker = secure_worker
    with secure(worker, trusting(certificate)) if has_tls else worker.connect() as connection:
        for number in range(QUERIES):
            connection.sendall(query(number)[:2])
            assert unacknowledged_octets(worker, connection) == 0
            connection.sendall(query(number)[2:])
            assert numbers(receive_messages(connection, 1)) == [number]


def test_the_head_of_a_post_is_acknowledged_at_once(secure_worker, certificate):
    with http1(secure_worker, certificate) as connection:
        for _ in range(QUERIES):
            connection.request("POST", "/dns-query", headers=TYPE | {"Content-Length": len(QUERY)})
            assert unacknowledged_octets(secure_worker, connection.sock) == 0
            connection.send(QUERY)
            response = connection.getresponse()
            assert response.status == 200 and response.read()
