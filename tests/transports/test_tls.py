"""A real worker over TLS: RFC 7858, and what strangers can do who never say anything sensible."""

import contextlib
import os
import socket
import ssl

import dns.edns
import dns.message
import pytest

from dns_node.dns.answer.padding import BLOCK_OCTETS
from dns_node.transports.server_certificate import FILE_NAME
from dns_node.wire.transport import TCP
from tests.resolver.pipeline.clients import until
from tests.transports.proxy_header import compose_header
from tests.transports.secure_client import connect, make_certificate, secure, trusting
from tests.transports.test_tcp import numbers, query
from tests.transports.worker_process import WorkerProcess, framed, receive_messages


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_rfc7858_queries_are_answered_over_tls(secure_worker, certificate, version):
    before = secure_worker.count()
    with secure(secure_worker, trusting(certificate, version)) as connection:
        assert connection.selected_alpn_protocol() == "dot"
        connection.sendall(b"".join(query(number) for number in range(300)))
        assert sorted(numbers(receive_messages(connection, 300))) == list(range(300))
    assert secure_worker.count()["queries_tls"] - before["queries_tls"] == 300


def test_large_replies_come_whole(secure_worker, certificate):
    with secure(secure_worker, trusting(certificate)) as connection:
        connection.sendall(query(1, "many.example.", "TXT") * 500)
        replies = receive_messages(connection, 500)
        assert len(replies) == 500 and len({*replies}) == 1 and len(replies[0]) > 1232


def test_a_client_that_says_it_is_done_gets_its_answers(secure_worker, certificate):
    with secure(secure_worker, trusting(certificate)) as connection:
        connection.sendall(b"".join(query(number) for number in range(200)))
        found = receive_messages(connection, 200)
        plain = connection.unwrap()  # the worker says so too
        assert len(found) == 200 and plain.recv(1) == b""


def test_a_damaged_record_ends_only_its_own_connection(secure_worker, certificate):
    context = trusting(certificate)
    query = framed(dns.message.make_query("web.example.", "A", flags=0).to_wire())
    with secure(secure_worker, context) as damaged, secure(secure_worker, context) as other:
        damaged.sendall(query)
        assert receive_messages(damaged, 1)
        os.write(damaged.fileno(), b"\x17\3\3\0\x20" + bytes(32))
        other.sendall(query)
        with pytest.raises(ssl.SSLError, match="BAD_RECORD_MAC"):
            damaged.recv(1)
        assert receive_messages(other, 1)


def test_a_session_is_resumed(secure_worker, certificate):
    context = trusting(certificate)
    with secure(secure_worker, context) as connection:
        connection.sendall(query(1))
        receive_messages(connection, 1)
        session = connection.session
    before = secure_worker.count()["tls_resumed"]
    with secure(secure_worker, context, session=session) as connection:
        assert connection.session_reused
        connection.sendall(query(1))
        assert len(receive_messages(connection, 1)) == 1
    assert secure_worker.count()["tls_resumed"] == before + 1


def test_rfc8467_replies_to_padded_queries_are_padded(secure_worker, certificate):
    padding = dns.edns.GenericOption(dns.edns.OptionType.PADDING, bytes(20))
    sizes = set()
    with secure(secure_worker, trusting(certificate)) as connection:
        for qname, qtype in (("web.example.", "A"), ("many.example.", "TXT"), ("no.example.", "A")):
            for options in ([], [padding]):
                made = dns.message.make_query(qname, qtype, use_edns=0, options=options, flags=0)
                connection.sendall(framed(made.to_wire()))
                (octets,) = receive_messages(connection, 1)
                found = dns.message.from_wire(octets)
                assert bool(options) == any(
                    option.otype == dns.edns.OptionType.PADDING for option in found.options
                )
                assert bool(options) == (len(octets) % BLOCK_OCTETS == 0)
                sizes.add(len(octets))
    assert len(sizes) > 3


def test_a_new_certificate_is_taken_up_and_a_bad_one_changes_nothing(data_directory, tmp_path):
    first, second = tmp_path / "first", tmp_path / "second"
    for directory in (first, second):
        directory.mkdir()
    used = tmp_path / "used.pem"
    used.write_bytes(make_certificate(first).read_bytes())
    settings = {"encrypted_dns": {"certificate": str(used), "key": None}}

    def is_served(directory):
        with contextlib.suppress(ssl.SSLError), secure(worker, trusting(directory / FILE_NAME)):
            return True
        return False

    with WorkerProcess(data_directory, encrypted=True, **settings) as worker:
        assert is_served(first)
        with secure(worker, trusting(first / FILE_NAME)) as earlier:
            new = tmp_path / "new.pem"
            new.write_bytes(make_certificate(second).read_bytes())
            os.replace(new, used)
            until(lambda: is_served(second), "the new certificate is in use")
            earlier.sendall(query(1))
            assert numbers(receive_messages(earlier, 1)) == [1]
        used.write_text("nothing")
        assert is_served(second)


def test_without_the_configured_certificate_that_of_the_node_is_used(data_directory, certificate):
    settings = {"encrypted_dns": {"certificate": "/nonexistent.pem", "key": None}}
    with (
        WorkerProcess(data_directory, encrypted=True, **settings) as worker,
        secure(worker, trusting(certificate)) as connection,
    ):
        connection.sendall(query(1))
        assert numbers(receive_messages(connection, 1)) == [1]


def test_a_worker_that_starts_before_there_is_a_certificate_waits_for_it(tmp_path):
    with WorkerProcess(tmp_path, encrypted=True) as worker:
        with pytest.raises(ConnectionRefusedError):
            connect(worker)
        context = trusting(make_certificate(tmp_path))

        def is_listening():
            with contextlib.suppress(ConnectionRefusedError), secure(worker, context):
                return True
            return False

        until(is_listening, "it listens")


def test_clients_without_tls_get_nothing_and_are_counted(secure_worker):
    before = secure_worker.count()["tls_failed"]
    for octets in (query(1), b"GET / HTTP/1.1\r\n\r\n", b"\x16\x03\x01\xff\xff" + bytes(70_000)):
        with connect(secure_worker) as connection, contextlib.suppress(ConnectionError):
            connection.sendall(octets)
            received = b"".join(iter(lambda: connection.recv(4096), b""))  # noqa: B023
            assert len(received) < 10  # an alert
    assert secure_worker.count()["tls_failed"] == before + 3


def test_half_open_handshakes_hold_no_place_for_long(data_directory, certificate):
    """A thousand clients that say nothing, or only a part of the first message."""
    settings = {"tcp_idle_s": 2, "tcp_connections": 300, "tcp_connections_per_address": 200}
    with (
        WorkerProcess(data_directory, encrypted=True, **settings) as worker,
        contextlib.ExitStack() as stack,
    ):
        for number in range(1000):
            connection = stack.enter_context(connect(worker))
            if number % 2:
                connection.sendall(b"\x16\x03\x01\x02\x00\x01")
        with secure(worker, trusting(certificate)) as client:
            client.sendall(query(1))
            assert numbers(receive_messages(client, 1)) == [1]
        assert worker.count()["tcp_open"] <= 200
        until(lambda: not worker.count()["tcp_open"], "the idle ones are closed")


def test_a_reader_that_takes_nothing_does_not_block_others(secure_worker, certificate):
    context = trusting(certificate)
    with secure(secure_worker, context) as slow:
        slow.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        slow.settimeout(0.2)
        with contextlib.suppress(TimeoutError):
            slow.sendall(query(1, "many.example.", "TXT") * 900)
        with secure(secure_worker, context) as connection:
            connection.sendall(query(7))
            assert numbers(receive_messages(connection, 1)) == [7]


def test_the_header_of_a_listed_proxy_comes_before_the_handshake(data_directory, certificate):
    settings = {"proxy": ["127.0.0.1"], "query": ["192.0.2.0/24"]}
    with WorkerProcess(data_directory, encrypted=True, **settings) as worker:
        for source, expected in (("192.0.2.9", 0), ("198.51.100.9", 5)):
            plain = connect(worker)
            plain.sendall(compose_header((source, 4711), ("192.0.2.1", 853), TCP))
            with secure(worker, trusting(certificate), plain) as connection:
                connection.sendall(query(1))
                assert [m[3] & 15 for m in receive_messages(connection, 1)] == [expected]


def test_the_header_of_a_stranger_ends_the_connection(secure_worker):
    with connect(secure_worker) as connection:
        connection.sendall(compose_header(("192.0.2.9", 4711), ("192.0.2.1", 853), TCP))
        with contextlib.suppress(ConnectionResetError):
            assert connection.recv(1) == b""
