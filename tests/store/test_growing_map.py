"""The maps of the store and the journal grow with their contents, and disturb no reader."""

import subprocess
import sys
import threading
from contextlib import closing

import lmdb
import pytest

from dns_node.cluster.replication.journal_disk import JournalDisk
from dns_node.diagnostics.errors import StoreError
from dns_node.store import growing_map
from dns_node.store.reader import LmdbReader
from dns_node.store.shared_store import SharedStore
from dns_node.store.writer import StoreWriter
from tests.model.native import native
from tests.worlds import WORLD

VALUE = "v" * 60_000
WRITE = """
import sys
from dns_node.store.writer import StoreWriter
writer = StoreWriter(sys.argv[1])
with writer.begin() as transaction:
    for number in range(int(sys.argv[2]), int(sys.argv[3])):
        transaction.put_value(f"k{number}", "v" * 60_000)
"""
READ_IN_39_BITS = """
import resource, sys
from pathlib import Path
resource.setrlimit(resource.RLIMIT_AS, (1 << 39, 1 << 39))
from dns_node.native_module import find_module
from dns_node.store.reader import LmdbReader
from dns_node.store.writer import StoreWriter
for open_store in (LmdbReader, lambda path: StoreWriter(path).reader()):
    reader = open_store(sys.argv[1])
    assert all(reader.value(f"k{number}") for number in range(10))
    path = reader.path
    del reader
if native := find_module():
    native.Core().open(str(path))
"""


@pytest.fixture(autouse=True)
def small_headroom(monkeypatch):
    """Let maps begin with 2 MiB, which hold about 30 values."""
    monkeypatch.setattr(growing_map, "HEADROOM_OCTETS", 1 << 20)


@pytest.fixture
def writer(tmp_path):
    with closing(StoreWriter(tmp_path)) as opened:
        yield opened


def write(writer, numbers):
    with writer.begin() as transaction:
        for number in numbers:
            transaction.put_value(f"k{number}", VALUE)
        transaction.put_value("last", str(numbers[-1]))


def write_in_another_process(directory, start, stop):
    subprocess.run([sys.executable, "-c", WRITE, directory, str(start), str(stop)], check=True)


def test_the_store_grows_while_another_thread_reads(writer):
    write(writer, [0])
    has_read, is_over, failures = threading.Semaphore(0), threading.Event(), []
    may_read = threading.Semaphore(0)

    def read():
        while may_read.acquire() and not is_over.is_set():
            try:
                with writer.lend(WORLD) as snapshot:
                    assert snapshot.value(f"k{snapshot.value('last')}") == VALUE
                writer.reusable_octets()
                writer.readers()
            except Exception as error:
                failures.append(error)
            has_read.release()

    thread = threading.Thread(target=read)
    thread.start()
    try:
        for number in range(1, 300):
            may_read.release()
            if number % 2:  # Every second write is sure to begin without a reader.
                has_read.acquire()
            write(writer, [number])
            if not number % 2:
                has_read.acquire()
    finally:
        is_over.set()
        may_read.release()
        thread.join()
    assert failures == []
    assert all(writer.reader().value(f"k{number}") == VALUE for number in range(300))


def test_an_open_snapshot_stays_readable_and_the_refused_write_succeeds_after_it(writer):
    write(writer, [0])
    with writer.reader() as snapshot:
        with pytest.raises(StoreError):
            for number in range(1, 100):
                write(writer, [number])
        assert (snapshot.value("last"), snapshot.value("k0")) == ("0", VALUE)
    assert writer.reader().value("last") == str(number - 1)
    write(writer, [number])
    assert writer.reader().value(f"k{number}") == VALUE


def test_a_transaction_that_is_larger_than_the_map_succeeds_when_it_is_repeated(writer):
    with pytest.raises(StoreError):
        write(writer, range(80))
    assert writer.reader().value("k0") is None
    write(writer, range(80))
    assert writer.reader().value("k79") == VALUE


def test_a_large_transaction_that_is_announced_succeeds_at_once(writer):
    writer.tables.map.expect(200 * len(VALUE))
    write(writer, range(200))


def test_a_reader_follows_a_store_that_has_outgrown_its_map(tmp_path):
    StoreWriter(tmp_path).close()
    with closing(LmdbReader(tmp_path)) as reader:
        write_in_another_process(tmp_path, 0, 100)
        assert reader.value("k0") is None
        reader.renew()
        assert reader.value("k99") == VALUE


@pytest.mark.parametrize("was_reading", [False, True])
@pytest.mark.long
def test_a_shared_reader_grows_early_so_that_a_long_snapshot_is_not_in_the_way(
    tmp_path, was_reading
):
    StoreWriter(tmp_path).close()
    store = SharedStore(tmp_path)
    with store.snapshot():
        write_in_another_process(tmp_path, 0, 25)
        if was_reading:  # This one finds the map nearly full, but can't replace it.
            with store.snapshot():
                pass
    with store.snapshot() as long:
        write_in_another_process(tmp_path, 25, 60)
        with store.snapshot() as newer:
            assert (long.value("k59"), newer.value("k59")) == (None, VALUE)


@pytest.mark.needs("native")
@pytest.mark.long
def test_the_native_reader_follows_a_store_that_has_outgrown_its_maps(tmp_path):
    with closing(StoreWriter(tmp_path)) as writer:
        path = writer.path
    core = native.Core()
    core.open(str(path))
    core.renew()
    write_in_another_process(tmp_path, 0, 1300)
    assert core.get(b"kv", b"kk0") is None
    core.renew()
    assert {core.get(b"kv", b"kk%d" % number) for number in range(1300)} == {VALUE.encode()}


def test_a_store_whose_header_records_a_map_of_1_tib_opens_in_39_bits(tmp_path):
    with closing(StoreWriter(tmp_path)) as writer:
        write(writer, range(10))
        path = writer.path
    with lmdb.open(str(path), map_size=1 << 40, max_dbs=16, lib_version=0) as older:
        for value in (b"first meta page", b"second meta page"):
            with older.begin(older.open_db(b"meta"), write=True) as transaction:
                transaction.put(b"unused", value)
    subprocess.run([sys.executable, "-c", READ_IN_39_BITS, tmp_path], check=True)


def test_the_journal_grows(tmp_path):
    entries = [(bytes([index]) * 200_000, index, 1) for index in range(1, 60)]
    with closing(JournalDisk(tmp_path, WORLD.rng)) as journal:
        for entry in entries:
            journal.write([entry])
        assert journal.read(1, 59, 1 << 30) == entries
