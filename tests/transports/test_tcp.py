"""A real worker over TCP: RFC 7766 and the bounds on every connection."""

import contextlib
import socket
import struct

import dns.message
import pytest

from dns_node.transports.tcp import BATCHES_BEFORE_FAST_PATH
from dns_node.wire.transport import TCP
from tests.dns.answer.dict_view import zone_from_text
from tests.end_to_end.hierarchy.namespace import Namespace
from tests.resolver.pipeline.clients import until
from tests.resolver.pipeline.upstream import Upstream, forward
from tests.transports.proxy_header import compose_header
from tests.transports.test_kept_queries import read_lines
from tests.transports.worker_process import (
    DEADLINE_S,
    WorkerProcess,
    fill,
    framed,
    receive_messages,
)

QUERY = dns.message.make_query("web.example.", "A", flags=0)


def query(number, name="web.example.", qtype="A"):
    made = dns.message.make_query(name, qtype, flags=0)
    made.id = number
    return framed(made.to_wire())


def numbers(messages):
    return [struct.unpack("!H", message[:2])[0] for message in messages]


def test_rfc7766_many_queries_in_one_segment_are_all_answered(worker):
    with worker.connect() as connection:
        connection.sendall(b"".join(query(number) for number in range(300)))
        assert sorted(numbers(receive_messages(connection, 300))) == list(range(300))


def test_a_query_in_segments_of_one_octet_is_answered(worker):
    with worker.connect() as connection:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for octet in query(5):
            connection.sendall(bytes([octet]))
        assert numbers(receive_messages(connection, 1)) == [5]


def test_a_client_that_closed_its_half_gets_all_its_answers(worker):
    with worker.connect() as connection:
        connection.sendall(b"".join(query(number) for number in range(200)))
        connection.shutdown(socket.SHUT_WR)
        assert len(receive_messages(connection)) == 200


def test_a_half_closed_connection_with_half_a_query_is_closed(worker):
    with worker.connect() as connection:
        connection.sendall(query(1) + query(2)[:-3])
        connection.shutdown(socket.SHUT_WR)
        assert numbers(receive_messages(connection)) == [1]


def test_an_answer_that_is_cut_over_udp_is_whole_over_tcp(worker):
    with worker.connect() as connection:
        connection.sendall(query(1, "many.example.", "TXT"))
        (octets,) = receive_messages(connection, 1)
        assert len(octets) > 1232
        assert len(dns.message.from_wire(octets).answer[0]) == 6


def test_a_connection_takes_any_number_of_queries(worker):
    batch = b"".join(query(number) for number in range(30))
    with worker.connect() as connection:
        for _ in range(100):
            connection.sendall(batch)
            assert numbers(receive_messages(connection, 30)) == list(range(30))


def test_a_response_or_a_message_without_a_header_ends_the_connection(worker):
    for octets in (b"", b"\0" * 11, b"\0\1\x80\0" + bytes(8)):
        with worker.connect() as connection:
            connection.sendall(framed(octets))
            assert receive_messages(connection) == []


def test_a_reader_that_takes_nothing_does_not_block_others(worker):
    with worker.connect() as slow:
        slow.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        slow.setblocking(False)
        many = query(1, "many.example.", "TXT") * 900
        sent = 0
        try:
            while sent < len(many):
                sent += slow.send(many[sent:])
        except BlockingIOError:
            assert sent
        for number in range(50):
            with worker.connect() as connection:
                connection.sendall(query(number))
                assert numbers(receive_messages(connection, 1)) == [number]


def test_an_idle_connection_is_closed_even_if_octets_trickle(data_directory):
    with WorkerProcess(data_directory, tcp_idle_s=1) as worker, worker.connect() as connection:
        connection.sendall(query(1))
        assert numbers(receive_messages(connection, 1)) == [1]
        connection.sendall(b"\0")
        assert receive_messages(connection) == []
        assert worker.count()["tcp_idle_closed"] == 1


def is_answered(connection):
    """Whether a further query on *connection* gets its answer."""
    connection.sendall(query(2))
    return numbers(receive_messages(connection, 1)) == [2]


def long_lived(worker, header=b""):
    """Return a connection that has had so many queries that the native core reads from it."""
    connection = worker.connect()
    connection.sendall(header)
    assert all(is_answered(connection) for _ in range(BATCHES_BEFORE_FAST_PATH))
    return connection


def test_long_lived_connections_keep_their_split_queries_apart(worker):
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(long_lived(worker)) for _ in range(20)]
        for number, connection in enumerate(connections):
            connection.sendall(query(99) + query(number)[:number])
        for number, connection in enumerate(connections):
            assert numbers(receive_messages(connection, 1)) == [99]
            connection.sendall(query(number)[number:])
            assert numbers(receive_messages(connection, 1)) == [number]
        assert all(map(is_answered, connections))


@pytest.mark.parametrize("count", [0, 1, 3000])
def test_a_long_lived_connection_is_answered_to_its_end(worker, count):
    with long_lived(worker) as connection:
        connection.sendall(b"".join(map(query, range(count))))
        connection.shutdown(socket.SHUT_WR)
        assert numbers(receive_messages(connection)) == list(range(count))


def test_a_long_lived_connection_ends_at_a_reset_or_a_message_without_a_header(data_directory):
    with WorkerProcess(data_directory, tcp_idle_s=600) as worker:
        with long_lived(worker) as connection:
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        with long_lived(worker) as connection:
            connection.sendall(query(1) + framed(b"\0") + query(2))
            assert numbers(receive_messages(connection)) == [1]
        until(lambda: not worker.count()["tcp_open"], "both connections are closed")


def test_a_long_lived_connection_that_reads_late_gets_whole_replies(tmp_path):
    texts = "".join(f"@ TXT {number:0200}\n" for number in range(250))
    fill(tmp_path, zone_from_text("big.", f"@ SOA . . 1 2 3 4 60\n@ NS ns.other.\n{texts}"))
    with WorkerProcess(tmp_path) as worker, long_lived(worker) as slow, long_lived(worker) as other:
        slow.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for number in range(300):
            slow.sendall(query(number, "big.", "TXT"))
            assert is_answered(other)
        assert numbers(receive_messages(slow, 300)) == list(range(300))
        assert is_answered(slow)


def test_of_long_lived_connections_the_idlest_makes_room(data_directory):
    with (
        WorkerProcess(data_directory, tcp_connections=2) as worker,
        long_lived(worker) as first,
        long_lived(worker) as second,
    ):
        assert is_answered(first)
        with long_lived(worker) as third:
            assert receive_messages(second) == []
            assert is_answered(first) and is_answered(third)


def test_a_miss_on_a_long_lived_connection_delays_no_other_query_and_counts_once(data_directory):
    miss = framed(dns.message.make_query("www.example.com.", "A", id=7).to_wire())
    with (
        Upstream() as upstream,
        WorkerProcess(data_directory, **forward(upstream)) as worker,
        long_lived(worker) as connection,
    ):
        upstream.holds, before = True, worker.count()
        connection.sendall(query(1) + miss + query(3))
        assert numbers(receive_messages(connection, 2)) == [1, 3]
        upstream.holds = False
        assert numbers(receive_messages(connection, 1)) == [7]
        assert is_answered(connection)
        after = worker.count()
        names = "queries_tcp", "replies_tcp", "message_cache_misses"
        assert [after[name] - before[name] for name in names] == [4, 4, 1]


def test_a_long_lived_connection_of_a_proxy_is_logged_with_the_inner_address(tmp_path):
    fill(tmp_path, zone_from_text("example.", "@ SOA . . 1 2 3 4 60\n@ NS ns.other."))
    header = compose_header(("192.0.2.9", 4711), ("192.0.2.1", 53), TCP)
    with (
        WorkerProcess(tmp_path, proxy=["127.0.0.1"], logging={"keep_queries": True}) as worker,
        long_lived(worker, header) as connection,
    ):
        connection.sendall(query(1) + query(2, "elsewhere."))
        lines = read_lines(tmp_path, BATCHES_BEFORE_FAST_PATH + 2)[-2:]
    found = [(line["client"], line["rcode"]) for line in lines]
    assert found == [("192.0.2.9", "NXDOMAIN"), ("192.0.2.9", "REFUSED")]


def ask_from(worker, source, host="127.0.0.1"):
    """Return a connection from the address *source* that has had its answer."""
    connection = socket.create_connection((host, worker.port), DEADLINE_S, (source, 0))
    connection.sendall(query(1))
    assert numbers(receive_messages(connection, 1)) == [1]
    return connection


def test_where_there_are_too_many_connections_the_idlest_makes_room(data_directory):
    settings = {"tcp_connections": 4, "tcp_connections_per_address": 2}
    with WorkerProcess(data_directory, **settings) as worker, contextlib.ExitStack() as stack:

        def ask(source):
            return stack.enter_context(ask_from(worker, source))

        first, second = ask("127.0.0.2"), ask("127.0.0.2")
        assert is_answered(first)
        third = ask("127.0.0.2")
        assert receive_messages(second) == []
        others = [ask("127.0.0.3"), ask("127.0.9.1")]
        newcomer = ask("127.0.8.1")
        assert receive_messages(first) == []
        assert all(is_answered(one) for one in (third, *others, newcomer))
        counted = worker.count()
        assert (counted["tcp_open"], counted["tcp_displaced"], counted["tcp_refused"]) == (4, 2, 0)


def test_a_client_that_takes_no_replies_holds_no_place(tmp_path):
    # The kernel takes some megabytes of replies for a client.
    texts = "".join(f"@ TXT {number:0200}\n" for number in range(250))
    fill(tmp_path, zone_from_text("big.", f"@ SOA . . 1 2 3 4 60\n@ NS ns.other.\n{texts}"))
    with WorkerProcess(tmp_path, tcp_connections=1) as worker, worker.connect() as slow:
        slow.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        slow.sendall(query(1, "big.", "TXT") * 900)
        until(lambda: worker.count()["queries_tcp"], "its queries are being answered")

        def is_another_served():
            with worker.connect() as other, contextlib.suppress(ConnectionError):
                other.sendall(query(2))
                return bool(receive_messages(other, 1))
            return False

        # As long as there is room for its replies its queries are being answered.
        until(is_another_served, "another client has the place")
        counted = worker.count()
        assert (counted["tcp_displaced"], counted["tcp_idle_closed"]) == (1, 0)
        # What it has not taken is thrown away at once, and holds no memory.
        with pytest.raises(ConnectionResetError):
            while slow.recv(65536):
                pass


ATTACKERS = {
    "127.0.0.1": [f"127.0.1.{number}" for number in range(1, 11)],
    "fd00::1": [f"fd00:0:0:1::{number:x}" for number in range(1, 41)],
}
NEWCOMERS = {"127.0.0.1": "127.0.2.1", "fd00::1": "fd00:0:0:200::1"}


@pytest.mark.needs("root", "netns")
@pytest.mark.parametrize("host", ATTACKERS)
def test_clients_that_hold_every_place_keep_nobody_out(data_directory, host):
    """Ten IPv4 addresses, or one IPv6 /64, whose connections all stay active."""
    attackers, newcomer = ATTACKERS[host], NEWCOMERS[host]
    per_address = 4 if "." in host else 50
    settings = {
        "tcp_connections": 40, "tcp_connections_per_address": per_address, "tcp_idle_s": 60
    }  # fmt: skip
    with contextlib.ExitStack() as stack:
        namespace = stack.enter_context(Namespace((host, newcomer, *attackers)))
        worker = stack.enter_context(
            WorkerProcess(data_directory, host, namespace=namespace, **settings)
        )

        def ask(source):
            return stack.enter_context(namespace.inside(lambda: ask_from(worker, source, host)))

        held = [ask(attackers[number % len(attackers)]) for number in range(40)]
        assert worker.count()["tcp_open"] == 40
        for _ in range(3):
            assert all(map(is_answered, held))
            served = ask(newcomer)
            lost = held.pop(0)
            assert receive_messages(lost) == []
            # The attacker comes back for the place, and takes it from another one.
            held.append(ask(lost.getsockname()[0]))
            assert receive_messages(held.pop(0)) == []
            assert is_answered(served)


def test_behind_a_listed_proxy_the_inner_address_is_the_client(data_directory):
    settings = {"proxy": ["127.0.0.1"], "query": ["192.0.2.0/24"]}
    with WorkerProcess(data_directory, **settings) as worker:
        for source, expected in (("192.0.2.9", 0), ("198.51.100.9", 5)):
            with worker.connect() as connection:
                header = compose_header((source, 4711), ("192.0.2.1", 53), TCP)
                connection.sendall(header[:7])
                connection.sendall(header[7:] + query(1) + query(2))
                assert [m[3] & 15 for m in receive_messages(connection, 2)] == [expected] * 2


def test_behind_a_listed_proxy_connections_count_as_those_of_the_inner_address(data_directory):
    settings = {"proxy": ["127.0.0.1"], "tcp_connections_per_address": 1}
    with WorkerProcess(data_directory, **settings) as worker, contextlib.ExitStack() as stack:

        def ask(source):
            connection = stack.enter_context(worker.connect())
            connection.sendall(compose_header((source, 4711), ("192.0.2.1", 53), TCP))
            assert is_answered(connection)
            return connection

        first, other = ask("198.51.100.1"), ask("198.51.100.2")
        again = ask("198.51.100.1")
        assert receive_messages(first) == []
        assert is_answered(other) and is_answered(again)


def test_a_proxy_header_of_an_unlisted_sender_ends_the_connection(worker):
    with worker.connect() as connection:
        header = compose_header(("192.0.2.9", 4711), ("192.0.2.1", 53), TCP)
        connection.sendall(header + query(1))
        assert receive_messages(connection) == []
