"""The writer sees the rows as LMDB will have them, and asks LMDB for each of them once."""

from concurrent.futures import ThreadPoolExecutor
from threading import Barrier, Event
from unittest.mock import patch

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.dns.zone.snapshot import Tally
from dns_node.store import write_buffer
from dns_node.store.layout import STORE_SCHEMA
from dns_node.store.lmdb_snapshot import Tables
from dns_node.store.rows import NOTE_PREFIX
from dns_node.store.write_buffer import WriteBuffer
from dns_node.store.writer import StoreWriter
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import NS, SOA
from tests.examples import examples

KEYS = st.sampled_from([b"a", b"b", b"c", b"d"])
STEPS = st.lists(
    st.one_of(
        st.tuples(st.just("put"), KEYS, st.one_of(st.none(), st.binary(max_size=9))),
        st.tuples(st.just("put new"), st.just(b""), st.binary(max_size=9)),
        st.tuples(st.just("get"), KEYS, st.none()),
        st.tuples(
            st.sampled_from(["walk", "commit", "abort", "roll_back"]), st.just(b""), st.none()
        ),
    ),
    max_size=40,
)


def present(rows):
    return sorted((key, value) for key, value in rows.items() if value is not None)


@examples(200)
@given(STEPS, st.sampled_from([0, 500, 1 << 20]))
def test_a_buffer_is_the_table_with_all_writes_so_far(tmp_path_factory, script, room_octets):
    tables = Tables(tmp_path_factory.mktemp("store"), may_write=True)
    buffer, committed, rows = WriteBuffer(tables), {}, {}
    buffer.begin()
    with patch.object(write_buffer, "CACHE_OCTETS_MAX", room_octets):
        for kind, key, value in script:
            if kind == "put":
                buffer.put(key, value, tables.kv)
                rows = {**rows, key: value}
            elif kind == "put new" and rows.get(b"n") is None:
                buffer.put_new([(b"n", value)], tables.kv)
                rows = {**rows, b"n": value}
            elif kind == "get":
                assert buffer.get(key, None, tables.kv) == rows.get(key)
            elif kind in ("commit", "abort", "roll_back"):
                getattr(buffer, kind)()
                committed = rows = rows if kind == "commit" else committed
                buffer.begin()
            elif kind == "walk":
                assert list(buffer.cursor(tables.kv)) == present(rows)
    buffer.commit()
    with tables.environment.begin() as transaction:
        assert list(transaction.cursor(tables.kv)) == present(rows)
    tables.close()


@pytest.mark.parametrize("reaches_lmdb", ["never", "for a cursor", "in bulk"])
def test_a_trial_leaves_nothing_behind(tmp_path, reaches_lmdb):
    tables = Tables(tmp_path, may_write=True)
    buffer = WriteBuffer(tables)
    buffer.begin()
    assert buffer.stat(tables.kv)["entries"] == 0
    if reaches_lmdb == "in bulk":
        buffer.put_new([(b"key", b"tried")], tables.kv)
    else:
        buffer.put(b"key", b"tried", tables.kv)
    if reaches_lmdb == "for a cursor":
        buffer.cursor(tables.kv)
    assert buffer.get(b"key", None, tables.kv) == b"tried"
    assert buffer.stat(tables.kv)["entries"] == (reaches_lmdb != "never")
    buffer.roll_back()
    buffer.begin()
    assert buffer.get(b"key", None, tables.kv) is None
    assert buffer.stat(tables.kv)["entries"] == 0
    buffer.abort()
    tables.close()


def test_decoded_values_follow_writes_and_end_with_a_rollback(tmp_path):
    def read(snapshot):
        node = snapshot.node(1, b"\0") or {}
        return snapshot.value(NOTE_PREFIX), snapshot.secret("s"), list(node.values())

    writer = StoreWriter(tmp_path)
    with writer.begin() as transaction:
        transaction.put_schema(STORE_SCHEMA)
    for _ in range(2):
        transaction, tally = writer.begin(), Tally()
        assert read(transaction) == (None, None, [])
        for text in "ab":
            ns, soa = (RRset(each, 60, (text.encode(),)) for each in (NS, SOA))
            transaction.put_value(NOTE_PREFIX, text)
            transaction.put_secret("s", text)
            tally = transaction.put_rows(1, tally, {b"\0": {SOA: soa, NS: ns}})
            assert read(transaction) == (text, text, [ns, soa])
        transaction.roll_back()
    writer.close()


@pytest.mark.parametrize("reaches_lmdb", [False, True])
def test_a_rollback_returns_to_the_decoded_values_of_the_last_commit(tmp_path, reaches_lmdb):
    writer = StoreWriter(tmp_path)
    for text, end in (("kept", "commit"), ("tried", "roll_back")):
        transaction = writer.begin()
        transaction.put_value("k", text)
        if reaches_lmdb:
            assert list(transaction.values()) == [("k", text)]
        assert transaction.value("k") == text
        getattr(transaction, end)()
    with writer.begin() as transaction:
        assert transaction.value("k") == "kept"
    writer.close()


def test_what_a_transaction_has_read_or_written_is_forgotten_when_it_is_aborted(tmp_path):
    writer = StoreWriter(tmp_path)
    with writer.begin() as transaction:
        transaction.put_value("k", "v")
    with writer._tables.environment.begin(write=True) as usurper:
        usurper.put(b"kk", b"w", db=writer._tables.kv)
    with writer.begin() as transaction:
        assert transaction.value("k") == "v"
    writer.begin().abort()
    with writer.begin() as transaction:
        assert transaction.value("k") == "w"
    writer.close()


def test_a_trial_ends_while_other_threads_keep_reading(tmp_path):
    tables = Tables(tmp_path, may_write=True)
    buffer, is_over, reading = WriteBuffer(tables), Event(), Barrier(7)

    def read():
        with tables.environment.begin() as transaction:
            reading.wait()
            while not is_over.is_set():
                transaction.get(b"a", None, tables.kv)

    def try_changes():
        reading.wait()
        for _ in range(50):
            buffer.begin()
            buffer.put(b"a", b"value", tables.kv)
            assert list(buffer.cursor(tables.kv)) == [(b"a", b"value")]
            buffer.roll_back()

    with ThreadPoolExecutor(7) as threads:
        readers = [threads.submit(read) for _ in range(6)]
        try:
            threads.submit(try_changes).result(timeout=30)
        finally:
            is_over.set()
    assert not any(each.exception() for each in readers)
    tables.close()
