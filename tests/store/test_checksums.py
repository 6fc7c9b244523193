"""Damage to a store's file is noticed by whoever reads it, and by the audit."""

import asyncio
import mmap
import shutil
from contextlib import closing

import dns.message
import pytest

from dns_node.cluster.operations.command import compose_entry, is_intact
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.records import Add
from dns_node.diagnostics.errors import DamageError
from dns_node.service.requests.request import Edits
from dns_node.store.audit import SLICE_ROWS, Audit, audit
from dns_node.store.audit_process import AuditProcess
from dns_node.store.layout import CHECKSUMS_SINCE, STORE_SCHEMA
from dns_node.store.lmdb_snapshot import CHECKSUM_TAGS, SUSPECT, TABLES
from dns_node.store.reader import LmdbReader
from dns_node.store.writer import StoreWriter
from dns_node.transfers.response import TransferRequest, TransferResponse
from dns_node.wire.messages import parse
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import A
from tests.end_to_end.damage.harms import replace_octets, zero_pages_with
from tests.interfaces.fake_node import ME, FakeNode
from tests.simulation.cluster import make_command
from tests.worlds import WORLD

GOOD, BAD = bytes([203, 0, 113, 77]), bytes([203, 0, 113, 79])
ZONE, OTHER, NAME = map(parse_name, ("example.org", "example.net", "h290x.example.org"))


def change(node, *edits):
    assert asyncio.run(node.store.change(ME, Edits(edits))).has_changed


def hosts(count):
    return (Add(parse_name(f"h{n}.example.org"), A, 60, (bytes(4),)) for n in range(count))


def fill(directory, schema=STORE_SCHEMA):
    with closing(FakeNode(directory, schema=schema)) as node:
        change(node, Add(parse_name("www.example.net"), A, 60, (bytes(4),)))
        change(node, Add(NAME, A, 60, (GOOD,)), *hosts(400))
        change(node, PutKey("key", "value"))
        return node.machine.writer.path.parents[1]


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    return fill(tmp_path_factory.mktemp("original"))


@pytest.fixture
def directory(original, tmp_path):
    return shutil.copytree(original, tmp_path / "copy")


def file_in(directory):
    return directory / "store" / "1" / "data.mdb"


def records(snapshot, apex):
    return dict(snapshot.walk(snapshot.zone(apex).zone_id))


def test_every_table_has_a_tag_of_its_own():
    assert len({CHECKSUM_TAGS[table] for table in TABLES}) == len(TABLES)


@pytest.mark.parametrize(
    "harm", [lambda file: replace_octets(file, GOOD, BAD), lambda file: zero_pages_with(file, GOOD)]
)
def test_a_damaged_record_can_not_be_read_but_other_zones_can(directory, harm):
    harm(file_in(directory))
    with closing(LmdbReader(directory)) as snapshot:
        assert len(records(snapshot, OTHER)) > 1
        with pytest.raises(DamageError):
            records(snapshot, ZONE)
        snapshot.renew()
        with pytest.raises(DamageError):
            snapshot.node(snapshot.zone(ZONE).zone_id, NAME)
    assert file_in(directory).with_name(SUSPECT).exists()
    assert {each.apex for each in AuditProcess(file_in(directory), world=WORLD).wait()} - {
        None
    } == {ZONE}


def test_a_damaged_zone_is_not_transferred(directory):
    def transfer(snapshot, zone):
        query = dns.message.make_query(zone, "AXFR").to_wire()
        request = TransferRequest(query, parse(query), None, "")
        return b"".join(TransferResponse(snapshot, request).compose())

    replace_octets(file_in(directory), GOOD, BAD)
    with closing(LmdbReader(directory)) as snapshot:
        assert b"www" in transfer(snapshot, "example.net")
        with pytest.raises(DamageError):
            transfer(snapshot, "example.org")


@pytest.mark.parametrize("fault", ["changed", "missing", "extra"])
def test_reading_backwards_meets_a_wrong_row(directory, fault):
    with closing(StoreWriter(directory)) as writer:
        table = writer.tables.zones
        with writer.tables.map.write() as transaction:
            key, value = next(iter(transaction.cursor(table)))
            if fault == "missing":
                transaction.delete(key, db=table)
            else:
                transaction.put(key if fault == "changed" else key[:1], value + b"x", db=table)
        with writer.reader() as snapshot, pytest.raises(DamageError):
            list(snapshot.search_zones(b"absent", is_backwards=True))


def test_the_query_path_does_not_verify(directory):
    replace_octets(file_in(directory), GOOD, BAD)
    with closing(LmdbReader(directory, verifies=False)) as snapshot:
        assert records(snapshot, ZONE)[NAME][A].rdatas == (BAD,)


@pytest.mark.parametrize("table", ["names", "zones", "history", "kv", "operations", "recorded"])
@pytest.mark.parametrize("end", ["first", "last"])
@pytest.mark.parametrize("fault", ["changed", "missing", "extra"])
def test_the_audit_finds_a_wrong_row_in_any_table(directory, table, end, fault):
    with closing(StoreWriter(directory)) as writer:
        with writer.tables.map.write(getattr(writer.tables, table)) as transaction:
            assert getattr(cursor := transaction.cursor(), end)()
            key, value = cursor.item()
            if fault == "missing":
                transaction.delete(key)
            else:
                transaction.put(key + b"\0" if fault == "extra" else key, value + b"\0")
        with writer.reader() as snapshot:
            assert audit(snapshot)


def test_a_page_that_makes_lmdb_abort_is_a_finding(directory):
    zero_pages_with(file_in(directory), b"h290x")  # The checksums have the name too.
    assert AuditProcess(file_in(directory), world=WORLD).wait()


def test_a_damaged_store_is_not_copied(directory, tmp_path):
    replace_octets(file_in(directory), GOOD, BAD)
    with closing(StoreWriter(directory)) as writer, pytest.raises(DamageError):
        writer.copy(WORLD, tmp_path)


def test_changes_during_an_audit_raise_no_alarm(tmp_path):
    with closing(FakeNode(tmp_path)) as node, node.store.snapshot() as snapshot:
        change(node, *hosts(SLICE_ROWS + 10))
        snapshot.renew()
        before = snapshot.revision()

        def pause():
            change(node, Add(parse_name(f"z{snapshot.revision()}.example.org"), A, 60, (GOOD,)))
            snapshot.renew()

        assert list(Audit(snapshot, pause).findings()) == []
        assert snapshot.revision() > before


def test_the_upgrade_does_not_vouch_for_a_zone_that_is_damaged_already(tmp_path):
    directory = fill(tmp_path, CHECKSUMS_SINCE - 1)
    replace_octets(file_in(directory), GOOD, BAD)
    with closing(StoreWriter(directory)) as writer:
        with writer.begin() as transaction:
            assert not transaction.has_checksums
            transaction.put_schema(CHECKSUMS_SINCE)
        with writer.reader() as snapshot:
            assert len(records(snapshot, OTHER)) > 1
            with pytest.raises(DamageError):
                records(snapshot, ZONE)


def test_a_flipped_bit_in_the_commands_of_an_entry_is_noticed():
    payload = compose_entry([make_command(1)])
    assert is_intact(payload)
    for bit in range(8 * (len(payload) - 1)):
        assert not is_intact((int.from_bytes(payload) ^ 1 << bit).to_bytes(len(payload)))


@pytest.mark.parametrize("offset", [43, 141, 143], ids=["page size", "last page", "overflow"])
def test_a_header_that_asks_for_an_impossible_map_is_damage(directory, offset):
    octets = bytearray(file_in(directory).read_bytes())
    for page in 0, mmap.PAGESIZE:
        octets[page + offset] ^= 0x80
    file_in(directory).write_bytes(octets)
    with pytest.raises(DamageError):
        StoreWriter(directory)
