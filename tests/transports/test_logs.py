"""Query log and dnstap: what is written, what is dropped, and that answers never wait."""

import contextlib
import json
import os
import socket
import threading
import time

import dns.message
import dns.query
import pytest

from dns_node.dns.answer.client import Client
from dns_node.query_log import dnstap
from dns_node.query_log.events import RING_SIZE_MAX, Event, EventRing
from dns_node.query_log.lines import QueryLog, line_of
from dns_node.system.privileges import acting_as
from tests.other_user import nobody, reachable_folder
from tests.transports.worker_process import DEADLINE_S, WorkerProcess
from tests.worlds import WORLD

QUERY = dns.message.make_query("web.example.", "A", flags=0)
CLIENT, LOCAL = Client("192.0.2.9", 4711), ("192.0.2.1", 53)
EVENT = Event(1_700_000_000.25, CLIENT, LOCAL, QUERY.to_wire(), b"r" * 12)


def until(condition, every_s=0.01):
    """Return the condition's value once it is true."""
    deadline_s = time.monotonic() + DEADLINE_S
    while not (value := condition()):
        assert time.monotonic() < deadline_s
        time.sleep(every_s)
    return value


def fields(octets):
    """Yield (number, value) of a protocol buffer; an independent reading of its encoding."""
    offset = 0

    def varint():
        nonlocal offset
        number = shift = 0
        while True:
            octet = octets[offset]
            offset += 1
            number |= (octet & 127) << shift
            shift += 7
            if octet < 128:
                return number

    while offset < len(octets):
        tag = varint()
        if tag & 7 == 0:
            yield tag >> 3, varint()
        else:
            size = 4 if tag & 7 == 5 else varint()
            yield tag >> 3, octets[offset : offset + size]
            offset += size


class Collector:
    """A dnstap collector: takes one stream and keeps its data frames."""

    def __init__(self, path, hangs=False):
        self.frames, self.controls, self._hangs = [], [], hangs
        self._listener = socket.socket(socket.AF_UNIX)
        self._listener.bind(str(path))
        self._listener.listen(1)
        self._listener.settimeout(DEADLINE_S)
        threading.Thread(target=self._run, daemon=True).start()

    def _run(self):
        if self._hangs:  # It reads nothing from its first connection.
            self._hung, _ = self._listener.accept()
            self._hung.sendall(dnstap.control_frame(1, dnstap.CONTENT_TYPE))
        stream, _ = self._listener.accept()
        stream.settimeout(DEADLINE_S)
        with contextlib.suppress(OSError), stream.makefile("rb") as octets:
            while head := octets.read(4):
                size = int.from_bytes(head, "big")
                if size:
                    self.frames.append(octets.read(size))
                    continue
                body = octets.read(int.from_bytes(octets.read(4), "big"))
                kind = int.from_bytes(body[:4], "big")
                self.controls.append(kind)
                if kind == 4:
                    stream.sendall(dnstap.control_frame(1, dnstap.CONTENT_TYPE))
                if kind == 3:
                    stream.sendall(dnstap.control_frame(5))
        stream.close()


def test_a_dnstap_message_has_the_fields_of_its_schema():
    outer = dict(fields(dnstap.compose_message(dnstap.AUTH_RESPONSE, EVENT, b"node-0", b"1.0")))
    assert (outer[1], outer[2], outer[15]) == (b"node-0", b"1.0", 1)
    assert dict(fields(outer[14])) == {
        1: 2, 2: 1, 3: 1, 4: bytes([192, 0, 2, 9]), 5: bytes([192, 0, 2, 1]), 6: 4711, 7: 53,
        8: 1_700_000_000, 9: (250_000_000).to_bytes(4, "little"),
        12: 1_700_000_000, 13: (250_000_000).to_bytes(4, "little"), 14: b"r" * 12,
    }  # fmt: skip
    outer = dict(fields(dnstap.compose_message(dnstap.AUTH_QUERY, EVENT, b"", b"")))
    assert dict(fields(outer[14]))[10] == EVENT.query


def test_a_dnstap_stream_begins_and_ends_as_frame_streams_wants_it(tmp_path):
    collector = Collector(tmp_path / "tap")
    tap = dnstap.Dnstap(WORLD, str(tmp_path / "tap"), b"", b"")
    tap.write([EVENT, EVENT])
    tap.close()
    until(lambda: collector.controls == [4, 2, 3])
    assert len(collector.frames) == 4


def test_dnstap_tells_resolved_queries_from_authoritative_ones_and_has_their_latency(tmp_path):
    collector = Collector(tmp_path / "tap")
    tap = dnstap.Dnstap(WORLD, str(tmp_path / "tap"), b"", b"")
    own, cached = (b"\0\0" + flags + bytes(8) for flags in (b"\x85\x80", b"\x81\x80"))
    events = [
        Event(100.0, CLIENT, LOCAL, EVENT.query, reply, resolving_s=resolving_s)
        for reply, resolving_s in ((own, None), (cached, None), (own, 2.0))
    ]
    tap.write(events)
    tap.close()
    messages = [dict(fields(dict(fields(frame))[14])) for frame in collector.frames]
    assert [(each[1], each[8], each.get(12)) for each in messages] == [
        (1, 100, None), (2, 100, 100), (5, 100, None), (6, 100, 100), (5, 98, None), (6, 98, 100),
    ]  # fmt: skip


def test_a_connection_that_the_collector_does_not_read_is_replaced(tmp_path):
    collector = Collector(tmp_path / "tap", hangs=True)
    tap = dnstap.Dnstap(
        WORLD, str(tmp_path / "tap"), b"", b"", timeout_s=3
    )  # It limits handshakes too.
    # No write may fail: the connection is replaced long before its buffer is full.
    until(lambda: tap.write([EVENT]) or collector.frames, every_s=0.1)
    tap.close()


def test_a_new_collector_takes_over_from_one_that_hangs_at_once(tmp_path):
    Collector(tmp_path / "tap", hangs=True)
    tap = dnstap.Dnstap(WORLD, str(tmp_path / "tap"), b"", b"")
    tap.write([EVENT])
    (tmp_path / "tap").rename(tmp_path / "old")
    collector = Collector(tmp_path / "tap")
    tap.write([EVENT])
    tap.close()
    with socket.socket(socket.AF_UNIX) as last:
        last.connect(str(tmp_path / "old"))  # This ends the first collector's thread.
    assert len(collector.frames) == 2


def test_a_full_ring_drops_and_never_blocks(tmp_path):
    gate = threading.Event()

    class Stuck:
        def write(self, events):
            gate.wait(DEADLINE_S)

        def close(self):
            pass

    ring = EventRing(WORLD, Stuck(), "stuck", lambda number, error: None)
    taken = sum(ring.put(EVENT) for _ in range(RING_SIZE_MAX * 2))
    gate.set()
    ring.close()
    assert RING_SIZE_MAX <= taken < RING_SIZE_MAX * 2


def test_events_that_the_writer_can_not_take_are_reported():
    lost = []

    class Broken:
        def write(self, events):
            raise OSError("full")

        def close(self):
            pass

    ring = EventRing(WORLD, Broken(), "broken", lambda number, error: lost.append(number))
    for _ in range(3):
        ring.put(EVENT)
    ring.close(DEADLINE_S)
    assert sum(lost) == 3


def test_the_query_log_is_one_json_line_per_query_and_survives_rotation(tmp_path):
    path = tmp_path / "queries.log"
    log = QueryLog(str(path), "0", 1)
    log.write([EVENT])
    line = json.loads(path.read_text())
    assert (line["name"], line["type"], line["client"]) == ("web.example.", "A", "192.0.2.9")
    os.rename(path, tmp_path / "queries.log.1")
    log.write([EVENT, EVENT])
    log.close()
    assert len(path.read_text().splitlines()) == 2


def lines_in(folder):
    """Return file name -> number of whole lines."""
    return {path.name: len([json.loads(line) for line in path.read_text().splitlines()])
            for path in folder.iterdir()}  # fmt: skip


def test_the_query_log_and_its_predecessors_stay_within_their_space(tmp_path):
    size = len(line_of(EVENT, "0", 1)) * 10
    logs = [QueryLog(str(tmp_path / "q"), "0", worker, size * 5) for worker in (1, 2)]
    for count in range(1, 200):
        for log in logs:
            log.write([EVENT])
        found = lines_in(tmp_path)
        assert sum(found.values()) >= min(2 * count, 40), "only the oldest go"
        assert max(found.values()) <= 11
    assert found.keys() - {"q"} == {"q.1", "q.2", "q.3", "q.4"}
    for log in logs:
        log.close()


def test_copytruncate_and_create_of_logrotate_work_without_a_signal(tmp_path):
    path = tmp_path / "q"
    log = QueryLog(str(path), "0", 1)
    log.write([EVENT] * 3)
    os.truncate(path, 0)
    log.write([EVENT])
    assert lines_in(tmp_path) == {"q": 1}, "no hole is left at the start"
    os.rename(path, tmp_path / "q-20261217")
    path.touch(0o640)
    log.write([EVENT] * 2)
    log.close()
    assert lines_in(tmp_path) == {"q": 2, "q-20261217": 1}


@pytest.mark.needs("root")
def test_a_log_in_a_directory_of_others_is_bounded_too():
    with reachable_folder() as folder:
        (folder / "q").touch()
        os.chown(folder / "q", nobody().uid, nobody().gid)
        with acting_as(nobody()):
            log = QueryLog(str(folder / "q"), "0", 1, 5000)
            for _ in range(100):
                log.write([EVENT])
            log.close()
        assert os.listdir(folder) == ["q"]
        assert (folder / "q").stat().st_size < 2000


def test_the_query_log_is_private_and_follows_no_link_that_others_may_have_made(tmp_path):
    target = tmp_path / "target"
    target.write_text("precious")
    folder = tmp_path / "open"
    folder.mkdir()
    (folder / "q").symlink_to(target)
    folder.chmod(0o777)
    with pytest.raises(OSError, match="symbolic links"):
        QueryLog(str(folder / "q"), "0", 1).write([EVENT])
    assert target.read_text() == "precious"
    log = QueryLog(str(folder / "other"), "0", 1)
    log.write([EVENT])
    log.close()
    assert (folder / "other").stat().st_mode & 0o777 == 0o600


def test_each_node_can_have_a_query_log_of_its_own(data_directory, tmp_path):
    with WorkerProcess(data_directory, query_log=str(tmp_path / "q-{id}.log")) as worker:
        assert dns.query.udp(QUERY, "127.0.0.1", DEADLINE_S, worker.port).answer
        until((tmp_path / "q-0.log").exists)


def test_a_full_disk_costs_lines_of_the_log_and_no_answer(data_directory):
    with WorkerProcess(data_directory, query_log="/dev/full") as worker:
        for _ in range(20):
            assert dns.query.udp(QUERY, "127.0.0.1", DEADLINE_S, worker.port).answer
        until(lambda: worker.counters.snapshot()["log_dropped"] >= 20)


def test_after_a_full_disk_the_log_goes_on_with_a_line_of_its_own(tmp_path, monkeypatch):
    log = QueryLog(str(tmp_path / "q"), "0", 1)
    write = os.write

    def fill(file, octets):
        if len(octets) < 100:
            raise OSError(28, "No space left on device")
        return write(file, octets[:-50])

    with monkeypatch.context() as patch:
        patch.setattr(os, "write", fill)
        with pytest.raises(OSError, match="No space"):
            log.write([EVENT])
    log.write([EVENT])
    log.close()
    torn, whole = (tmp_path / "q").read_text().splitlines()
    assert json.loads(whole)["name"] == "web.example." and whole.startswith(torn[:20])


def test_a_worker_writes_both_logs(data_directory, tmp_path):
    collector = Collector(tmp_path / "tap")
    path = tmp_path / "queries.log"
    with WorkerProcess(data_directory, query_log=str(path), dnstap=str(tmp_path / "tap")) as worker:
        for name in ("web.example.", "nosuch.example."):
            query = dns.message.make_query(name, "A")
            dns.query.udp(query, "127.0.0.1", DEADLINE_S, worker.port)
        until(lambda: path.exists() and len(path.read_text().splitlines()) == 2)
        until(lambda: len(collector.frames) == 4)
        titles = set()
        for task in os.listdir(f"/proc/{worker.child.pid}/task"):
            with open(f"/proc/{worker.child.pid}/task/{task}/comm") as comm:
                titles.add(comm.read().strip())
        assert titles == {"dns-worker-0", "query-log-0", "dnstap-0"}
        assert worker.terminate() == 0
    rcodes = [json.loads(line)["rcode"] for line in path.read_text().splitlines()]
    assert rcodes == ["NOERROR", "NXDOMAIN"]
    until(lambda: collector.controls == [4, 2, 3])


def test_a_collector_that_is_away_costs_no_answer(data_directory, tmp_path):
    with WorkerProcess(data_directory, dnstap=str(tmp_path / "nobody")) as worker:
        for _ in range(20):
            assert dns.query.udp(QUERY, "127.0.0.1", DEADLINE_S, worker.port).answer
        until(lambda: worker.counters.snapshot()["log_dropped"] >= 1)
