"""The writer, its transactions, readers beside it, and generations."""

import random
import re
import resource
import shutil
import struct
import subprocess
import sys
import threading

import pytest

from dns_node.diagnostics.errors import StoreError
from dns_node.dns.dnssec.nsec3 import LIST_BIT, Parameters, encode_hash, hash_name, list_name
from dns_node.dns.zone.snapshot import Tally, ZoneHeader
from dns_node.store import growing_map
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import DeadZone
from dns_node.store.writer import StoreWriter
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import NSEC3
from tests.worlds import WORLD

APEX = parse_name("z.test")
A = {1: RRset(1, 60, (b"\xc0\0\2\1",))}
OWNERS = [parse_name(text) for text in ("z.test", "a.z.test", "*.b.z.test", "x.y.z.test")]


@pytest.fixture
def writer(tmp_path):
    opened = StoreWriter(tmp_path)
    yield opened
    opened.close()


def header(zone_id, tally=Tally()):  # noqa: B008 - a frozen value
    return ZoneHeader(
        zone_id, 1, 0, "primary", 60, tally.names, tally.records, tally.cuts, tally.dnames,
        tally.wildcards, tally.digest, "",
    )  # fmt: skip


def write_zone(writer, apex, owners, zone_id=1):
    with writer.begin() as transaction:
        tally = transaction.put_rows(zone_id, Tally(), dict.fromkeys(owners, A))
        transaction.put_zone(apex, header(zone_id, tally))


def test_a_transaction_sees_its_own_writes_and_others_see_them_after_the_commit(writer):
    reader = writer.reader()
    with writer.begin() as transaction:
        transaction.put_value("k", "v")
        assert transaction.value("k") == "v"
        reader.renew()
        assert reader.value("k") is None
    assert reader.value("k") is None, "a reader stays at its revision"
    reader.renew()
    assert reader.value("k") == "v"


def test_an_exception_leaves_nothing_behind(writer):
    before = writer.reader().digest()
    with pytest.raises(ZeroDivisionError), writer.begin() as transaction:
        transaction.put_value("k", "v")
        transaction.put_applied(9, 9)
        raise ZeroDivisionError
    assert writer.reader().digest() == before and writer.reader().applied() == (0, 0)


def test_the_digest_forgets_what_is_deleted(writer):
    empty = writer.reader().digest()
    with writer.begin() as transaction:
        transaction.put_value("k", "v")
        transaction.put_value("k", "w")
        transaction.put_value("k", None)
    assert writer.reader().digest() == empty


def test_names_are_walked_in_canonical_order_and_neighbours_stay_within_the_zone(writer):
    write_zone(writer, OWNERS[0], OWNERS, 1)
    write_zone(writer, OWNERS[1], OWNERS[:2], 2)
    snapshot = writer.reader()
    apex, a, wildcard, x = OWNERS
    assert [owner for owner, _ in snapshot.walk(1)] == [apex, a, wildcard, x]
    assert snapshot.successor(1, parse_name("b.z.test")) == wildcard
    assert snapshot.successor(1, x) is None and snapshot.predecessor(1, apex) is None
    assert snapshot.predecessor(1, parse_name("zz.test")) == x
    assert snapshot.predecessor(2, parse_name("zz.test")) == a
    assert snapshot.zone(apex).wildcards == 1


def test_the_enclosing_zone_is_the_longest_one_and_the_root_counts(writer):
    write_zone(writer, OWNERS[0], OWNERS[:1], 1)
    write_zone(writer, OWNERS[1], OWNERS[1:2], 2)
    snapshot = writer.reader()
    assert snapshot.enclosing_zone(parse_name("q.a.z.test"))[0] == OWNERS[1]
    assert snapshot.enclosing_zone(parse_name("q.b.z.test"))[0] == OWNERS[0]
    assert snapshot.enclosing_zone(parse_name("xz.test")) is None
    write_zone(writer, b"\0", [b"\0"], 3)
    snapshot.renew()
    assert snapshot.enclosing_zone(parse_name("xz.test"))[0] == b"\0"
    assert snapshot.enclosing_zone(b"\0")[1].zone_id == 3


def test_a_store_is_there_again_after_it_was_closed(tmp_path):
    first = StoreWriter(tmp_path)
    write_zone(first, OWNERS[0], OWNERS)
    digest = first.reader().digest()
    first.sync()
    first.close()
    second = StoreWriter(tmp_path)
    assert second.reader().digest() == digest
    second.close()


READ = """
import sys
from dns_node.store.reader import LmdbReader
reader = LmdbReader(sys.argv[1])
for line in sys.stdin:
    if line.strip() == "renew":
        reader.renew()
    else:
        reader.reopen()
    print(reader.value("k"), reader.path.name, flush=True)
    reader.reset()
"""


def test_a_reader_in_another_process_follows_renew_and_a_new_generation(writer, tmp_path):
    with subprocess.Popen(
        [sys.executable, "-c", READ, str(tmp_path)],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    ) as process:

        def ask(verb):
            process.stdin.write(verb + "\n")
            process.stdin.flush()
            return process.stdout.readline().split()

        assert ask("renew") == ["None", "1"]
        with writer.begin() as transaction:
            transaction.put_value("k", "v")
        assert ask("renew") == ["v", "1"]
        copy = tmp_path / "copy"
        copy.mkdir()
        writer.copy(WORLD, copy)
        with writer.begin() as transaction:
            transaction.put_value("k", "later")
        shared = writer.reader()
        writer.install(copy)
        assert shared.value("k") == "later", "until it is renewed"
        shared.renew()
        assert shared.value("k") == "v" and shared.path.name == "2"
        assert ask("renew") == ["later", "1"]
        assert ask("reopen") == ["v", "2"]
        writer.remove_old_generations()
        assert sorted(p.name for p in (tmp_path / "store").iterdir()) == ["2", "CURRENT"]
        with writer.begin() as transaction:
            transaction.put_value("k", "new")
        assert ask("renew") == ["new", "2"]
        process.stdin.close()


def test_a_copy_holds_each_row_only_once(writer, tmp_path):
    rng = random.Random(1)
    values = {f"{rng.getrandbits(64):x}": f"<{rng.randbytes(100).hex()}>" for _ in range(15_000)}
    for batch in (list(values)[at::10] for at in range(10)):
        with writer.begin() as transaction:
            for key in batch:
                transaction.put_value(key, values[key])
    copy = tmp_path / "copy"
    copy.mkdir()
    writer.copy(WORLD, copy)
    octets = (copy / "data.mdb").read_bytes()
    assert sorted(re.findall(rb"<[0-9a-f]{200}>", octets)) == sorted(
        map(str.encode, values.values())
    )


def test_a_copy_keeps_a_large_value_that_looks_like_pages(writer, tmp_path):
    leaf_header = struct.pack("=10xHHH", 2, 0x10, 0x110).decode()
    # Whatever precedes the value in its row, some headers are at the start of a page.
    value = (leaf_header + "x") * 200_000
    with writer.begin() as transaction:
        transaction.put_value("k", value)
    copy = tmp_path / "copy"
    copy.mkdir()
    writer.copy(WORLD, copy)
    writer.install(copy)
    with writer.reader() as reader:
        assert reader.value("k") == value


def test_a_reader_without_a_store_says_so(tmp_path):
    with pytest.raises(StoreError, match="no store"):
        LmdbReader(tmp_path)


def test_a_pointer_to_nothing_is_told_and_no_empty_store_is_made(tmp_path):
    StoreWriter(tmp_path).close()
    shutil.rmtree(tmp_path / "store" / "1")
    with pytest.raises(StoreError, match="generation 1"):
        StoreWriter(tmp_path)


def test_a_store_that_is_closed_ends_long_reading_in_another_thread(tmp_path):
    writer, is_reading, seen = StoreWriter(tmp_path), threading.Event(), []

    def read():
        with writer.lend(WORLD) as snapshot, pytest.raises(StoreError):
            while True:
                seen.append(snapshot.revision())
                is_reading.set()

    thread = threading.Thread(target=read)
    thread.start()
    assert is_reading.wait(10)
    writer.close()
    thread.join(10)
    assert not thread.is_alive() and set(seen) == {0}


def test_a_store_that_is_closed_lends_no_reader(tmp_path):
    writer = StoreWriter(tmp_path)
    writer.close()
    with pytest.raises(StoreError, match="closed"), writer.lend(WORLD):
        pass


def test_installing_what_is_no_store_keeps_the_old_one(writer, tmp_path):
    with pytest.raises(StoreError):
        writer.install(tmp_path / "nothing")
    (tmp_path / "broken").mkdir()
    (tmp_path / "broken" / "data.mdb").write_bytes(b"x" * 100)
    with pytest.raises(StoreError):
        writer.install(tmp_path / "broken")
    assert writer.path.name == "1" and writer.reader().revision() == 0


def fill(writer):
    """Write until the store refuses; nothing of the failed transaction may remain."""
    digest = writer.reader().digest()
    with pytest.raises(StoreError) as refusal, writer.begin() as transaction:
        for number in range(5000):
            transaction.put_value(f"k{number}", "v" * 400)
    assert "Nothing was changed" in str(refusal.value)
    assert writer.reader().digest() == digest
    with writer.begin() as transaction:
        transaction.put_value("small", "v")
    assert writer.reader().value("small") == "v"
    return str(refusal.value)


def test_a_full_map_refuses_clearly_and_smaller_changes_go_on(tmp_path, monkeypatch):
    monkeypatch.setattr(growing_map, "HEADROOM_OCTETS", 1 << 19)
    writer = StoreWriter(tmp_path)
    assert "address space is full" in fill(writer)
    writer.close()


def test_a_full_disk_refuses_clearly_and_smaller_changes_go_on(tmp_path):
    writer = StoreWriter(tmp_path)
    soft, hard = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (1 << 20, hard))
    try:
        assert "the disk is full" in fill(writer)
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, (soft, hard))
    writer.close()


def hashed_rows(count):
    """Return the NSEC3 records of *count* names of z.test, in random order, and their owners."""
    parameters = b"\1\0\0\0\0"
    owners = [
        b"\x20" + encode_hash(hash_name(b"%d" % number, b"", 0)) + APEX for number in range(count)
    ]
    return dict.fromkeys(owners, {NSEC3: RRset(NSEC3, 60, (parameters + b"\x14" + bytes(20),))})


def test_the_hashes_of_nsec3_records_are_listed_in_their_order_and_go_with_them(writer):
    nodes = hashed_rows(20)
    owners = sorted(nodes)
    with writer.begin() as transaction:
        tally = transaction.put_rows(1, Tally(), {**nodes, parse_name("0.z.test"): A})
        below = list_name(APEX, Parameters(0, b""))
        found = [transaction.predecessor(1 | LIST_BIT, owner[:33] + below) for owner in owners]
        assert found == [None] + [owner[:33] + below for owner in owners[:-1]]
        digest = tally.digest
        tally = transaction.put_rows(1, tally, dict.fromkeys(owners[:10]))
        assert transaction.predecessor(1 | LIST_BIT, owners[10][:33] + below) is None
        assert transaction.put_rows(1, tally, nodes).digest == digest
        transaction.put_dead(1, DeadZone(0))
    while writer.collect_garbage(7):
        pass
    assert not list(writer.reader().rows_of("names"))
