"""Notes move from the table `kv` to the table `notes` when the schema rises to 5."""

import asyncio
import gzip
import subprocess
import sys
import tarfile
from contextlib import closing

import pytest

from dns_node.cluster.members.local_keys import write_keys
from dns_node.cluster.operations.comments import find_comment
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.members import RaiseSchema
from dns_node.store.audit import audit
from dns_node.store.backup_file import copy_out, read_tail
from dns_node.store.reader import LmdbReader
from dns_node.store.writer import StoreWriter
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import A
from tests import released
from tests.features.backups.make_fixture import FIXTURES
from tests.features.backups.places import KEYS, backup_of, place, reading, restore
from tests.features.records.test_disabled_records import ONE, TWO, change, comment, put, www
from tests.interfaces.fake_node import FakeNode
from tests.interfaces.http.conftest import Client

OLD = parse_name("made.example"), parse_name("old.made.example"), A
"""The RRset that has a comment in the data of the release with schema 3."""

MIGRATE = """
import sys
from dns_node.store.writer import StoreWriter
with StoreWriter(sys.argv[1]).begin() as transaction:
    transaction.put_schema(5)
"""


def keys_in(snapshot, table):
    return {key[1:].decode() for key, _ in snapshot.rows_of(table) if key.startswith(b"k")}


@pytest.fixture(params=[3, 4])
def client(request, tmp_path):
    """A client of a node at an older schema, with a comment and a disabled record."""
    (tmp_path / "node").mkdir()
    with closing(FakeNode(tmp_path / "node", request.param)) as node:
        client = Client(node, "allow all")
        added = {"do": "add", "name": "www.a.test", "type": "A", "records": [ONE], "ttl": 60}
        assert change(client, added)[0] == 200
        assert change(client, put([ONE], [TWO]), comment("shop"))[0] == 200
        yield client


def migrate(node):
    asyncio.run(node.apply(RaiseSchema(5)))
    node.replica.schema = 5


def test_all_notes_and_nothing_else_move_and_read_as_before(client):
    node, others = client.node, {"a", "powerdns", "powerdns!", "z"}
    notes = [PutKey(f"powerdns a.test. n{n}.a.test. A", f"not JSON {n}") for n in range(600)]
    asyncio.run(node.apply(*notes, PutKey("powerdns ", ""), *(PutKey(k, "v") for k in others)))
    with node.store.snapshot() as snapshot:
        before = list(snapshot.values())
        assert len(before) == 606 and not keys_in(snapshot, "notes")
    migrate(node)
    with node.store.snapshot() as snapshot:
        assert keys_in(snapshot, "kv") == others
        assert list(snapshot.values()) == before
        assert all(snapshot.value(key) == value for key, value in before)
        assert snapshot.key_octets() > sum(len(key + value) for key, value in before)
        assert audit(snapshot) == []
    assert www(client) == (60, [ONE], [TWO], "shop")


def test_a_change_from_before_the_migration_can_be_undone(client):
    revision = change(client, put([TWO], [ONE]), comment("moved"))[1]["revision"]
    migrate(client.node)
    assert client.ask("POST", f"/v1/history/{revision}/undo")[0] == 200
    assert www(client) == (60, [ONE], [TWO], "shop")


@pytest.mark.parametrize("keys", [KEYS, None], ids=["verified", "unverified"])
def test_a_backup_restores_notes_as_of_before_the_migration(client, tmp_path, keys):
    with client.node.store.snapshot() as snapshot:
        revision, before = snapshot.revision(), list(snapshot.values())
    assert change(client, comment("before"))[0] == 200
    migrate(client.node)
    assert change(client, comment("after"))[0] == 200
    client.node.close()
    write_keys(tmp_path / "node", KEYS)
    file = backup_of(tmp_path / "node", tmp_path / "backup")
    restore(file, place(tmp_path / "new"), str(revision), keys, is_forced=not keys)
    with reading(tmp_path / "new") as snapshot:
        assert list(snapshot.values()) == before
        assert not keys_in(snapshot, "kv") and audit(snapshot) == []


def test_a_reader_of_released_data_follows_a_migration_by_another_process(tmp_path):
    with tarfile.open(released.FOLDER / "8fee8308" / "data.tar.gz") as archive:
        for member in archive:
            if member.isfile() and member.name.startswith("data/store/"):
                (tmp_path / member.name).parent.mkdir(parents=True, exist_ok=True)
                (tmp_path / member.name).write_bytes(archive.extractfile(member).read())
    with closing(LmdbReader(tmp_path / "data")) as reader:
        before = list(reader.values())
        assert reader.meta().schema == 3 and audit(reader) == []
        subprocess.run([sys.executable, "-c", MIGRATE, tmp_path / "data"], check=True)
        assert find_comment(reader, *OLD) == "ticket 4711"
        reader.renew()
        assert find_comment(reader, *OLD) == "ticket 4711"
        assert keys_in(reader, "notes") and list(reader.values()) == before
        assert audit(reader) == []


def test_a_snapshot_from_a_release_without_the_table_is_installed_and_migrates(tmp_path):
    file, copy = tmp_path / "backup", tmp_path / "copy"
    file.write_bytes(gzip.decompress((FIXTURES / "store-schema-4.backup.gz").read_bytes()))
    manifest = read_tail(file).manifest
    copy.mkdir()
    with open(copy / "data.mdb", "wb") as target:
        copy_out(file, manifest, target)
    with closing(StoreWriter(tmp_path)) as writer:
        writer.install(copy)
        with writer.begin() as transaction:
            assert transaction.digest() == manifest.digest
            transaction.put_value("powerdns example.com.", "{}")
            transaction.put_schema(5)
        with writer.reader() as reader:
            assert keys_in(reader, "notes") == {"powerdns example.com."} and audit(reader) == []
