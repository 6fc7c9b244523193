"""`recover` starts a new cluster from the data of one stopped node, which then is never in both."""

import json
import os
import shutil

import lmdb
import msgspec
import pytest

from dns_node.cluster.members.identity import open_identity
from dns_node.cluster.members.node_key import open_key
from dns_node.cluster.operations.codec import NO_OP, REGULAR_TYPE, parse_payload
from dns_node.cluster.operations.command import compose_entry
from dns_node.cluster.replication.journal import Journal
from dns_node.cluster.replication.recovery_journal import begin_journal
from dns_node.config.cluster_settings import QUIET
from dns_node.diagnostics.errors import InputError, StoreError
from dns_node.features.backups import restore as restoring
from dns_node.features.backups.restore import recover
from dns_node.store.damaged_files import kept_versions
from dns_node.store.domain_sets import compose_row, row_name_of
from dns_node.store.item_edits import ID_PREFIX
from dns_node.store.writer import StoreWriter
from dns_node.system import data_directory
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset
from tests.cluster.operations.commands import add, candidates, command
from tests.cluster.replication.test_journal import open_journal
from tests.end_to_end.damage.harms import zero_pages_with
from tests.features.backups.places import (
    CLUSTER,
    is_sound,
    make_node,
    place,
    reading,
    starting,
    store_in,
)
from tests.fork_server import run
from tests.other_user import nobody, reachable_folder
from tests.worlds import WORLD

APEX = parse_name("example.com")
EXAMPLE = candidates("example.com")


@pytest.fixture
def node(tmp_path):
    """A stopped node whose journal contains two more changes than its store, in a later term."""
    directory = tmp_path / "node"
    with store_in(directory) as store:
        store.do(add("www.example.com A 192.0.2.1"), candidates=EXAMPLE, serial_floor=2026112100)
    make_node(directory)
    journal: Journal = open_journal(directory / "journal")
    journal.set_base_voters(frozenset("012"))
    journal.setCurrentTerm(7, "2")
    journal.add(NO_OP, journal.last_index + 1, 7)
    for text in ("www.example.com A 192.0.2.2", "www.example.com A 192.0.2.3"):
        entry = compose_entry((command(add(text)),))
        journal.add(entry_command(entry), journal.last_index + 1, 7)
    journal.close()
    return directory


def entry_command(payload):
    """Return the core's encoding of a call with *payload*."""
    octets = bytes((REGULAR_TYPE,)) + msgspec.msgpack.encode((0, (payload,)))
    assert parse_payload(octets) == payload
    return octets


def addresses(directory):
    with reading(directory) as snapshot:
        found = snapshot.node(snapshot.zone(APEX).zone_id, parse_name("www.example.com"))
        return [rdata[-1] for rdata in found[1].rdatas]


def test_without_agreement_nothing_is_done_and_the_loss_is_spelt_out(node):
    before = {path: path.read_bytes() for path in node.rglob("data.mdb")}
    lines, is_done = recover(place(node), False, world=WORLD)
    text = "\n".join(lines)
    assert not is_done and "LOST" in text and "3 further entries" in text and "(1, 2)" in text
    assert {path: path.read_bytes() for path in node.rglob("data.mdb")} == before
    assert open_identity(node).cluster_uuid == CLUSTER


def test_the_node_becomes_a_cluster_of_one_with_all_that_its_journal_has(node):
    lines, is_done = recover(place(node), True, world=WORLD)
    assert is_done and addresses(node) == [1, 2, 3]
    identity = open_identity(node, "0")
    assert identity.cluster_uuid not in ("", CLUSTER)
    with starting(node) as (machine, journal):
        assert machine.members() == {"0": (open_key(node, WORLD.rng).fingerprint, "voter")}
        assert journal.voters() == {"0"} and journal.getCurrentTerm() == 7
        assert machine.applied() == (journal.last_index, 7)
    with reading(node) as snapshot:
        assert snapshot.cluster_uuid() == identity.cluster_uuid
        assert snapshot.zone(APEX).serial >= 2026112100 + 1_000_000
        assert snapshot.setting(QUIET.name) is None, (
            "it replaces the old cluster, so it is not quiet"
        )
    assert is_sound(node)
    assert identity.cluster_uuid in "\n".join(lines)


def test_a_journal_of_a_newer_release_is_refused_before_anything_is_moved(node):
    journal = open_journal(node / "journal")
    journal.add(bytes((REGULAR_TYPE,)) + b"unknown", journal.last_index + 1, 7)
    journal.close()
    with pytest.raises(StoreError):
        recover(place(node), True, world=WORLD)
    with starting(node):
        assert open_identity(node).cluster_uuid == CLUSTER
    assert addresses(node) == [1]


def test_an_empty_store_is_refused_before_anything_is_moved(node):
    shutil.rmtree(node / "store")
    StoreWriter(node).close()
    for is_agreed in False, True:
        with pytest.raises(InputError, match="dns-node restore"):
            recover(place(node), is_agreed, world=WORLD)
    assert (node / "journal").exists()


def test_a_second_recovery_keeps_the_journal_of_the_first(node):
    recover(place(node), True, world=WORLD)
    first = (node / "journal.before-recover/data.mdb").read_bytes()
    recover(place(node), True, world=WORLD)
    assert first in [path.read_bytes() for path in node.rglob("data.mdb")]


def test_a_store_whose_rows_do_not_fit_its_digest_is_said_to_be_damaged(node):
    writer = StoreWriter(node)
    with writer.begin() as transaction:
        transaction.put_untallied_rows(
            transaction.zone(APEX).zone_id, {APEX: {16: RRset(16, 60, (b"\1x",))}}
        )
    writer.close()
    lines, is_done = recover(place(node), False, world=WORLD)
    assert not is_done and any("DAMAGED: zone example.com." in line for line in lines)


def test_settings_of_every_kind_are_saved_without_their_checksums(tmp_path):
    settings = {
        row_name_of("example.net"): compose_row({"example.net": "@far"}),
        ID_PREFIX + "a": "1",
    }
    with store_in(tmp_path) as store:
        store.do(add("www.example.com A 192.0.2.1"), candidates=EXAMPLE)
        with store.writer.begin() as transaction:
            transaction.put_settings(settings)
        with (tables := store.writer.tables).map.write() as transaction:
            transaction.drop(tables.checksums, delete=False)
    begin_journal(tmp_path, "0", 2, 1, WORLD.rng)
    assert recover(place(tmp_path), True, world=WORLD)[1] and kept_versions(tmp_path, "store")
    with reading(tmp_path) as snapshot:
        assert {name: snapshot.setting(name) for name in settings} == settings


def test_a_node_starts_whose_last_election_brought_no_entry(node):
    journal = open_journal(node / "journal")
    journal.setCurrentTerm(9, "0")
    journal.close()
    assert recover(place(node), True, world=WORLD)[1]
    with starting(node) as (machine, journal):
        assert machine.applied() == (journal.last_index, journal.getCurrentTerm())


def test_a_backup_is_recommended_if_the_lost_names_are_unknown(tmp_path):
    with store_in(tmp_path) as store:
        store.do(*(add(f"h{n}x.example.com A 192.0.2.1") for n in range(900)), candidates=EXAMPLE)
        store.do(add("www.example.com A 192.0.2.1"))
    make_node(tmp_path)
    zero_pages_with(tmp_path / "store/1/data.mdb", b"h500x")
    assert "dns-node restore" in "".join(recover(place(tmp_path), False, world=WORLD)[0])


def test_it_is_done_again_without_harm(node):
    recover(place(node), True, world=WORLD)
    first = open_identity(node).cluster_uuid
    recover(place(node), True, world=WORLD)
    assert open_identity(node).cluster_uuid != first and addresses(node) == [1, 2, 3]
    assert is_sound(node)


def test_a_running_node_and_another_node_s_directory_are_refused(node):
    lock = data_directory.lock(str(node), clock=WORLD.clock)
    with pytest.raises(InputError, match="in use by another node"):
        recover(place(node), True, world=WORLD)
    os.close(lock)
    other = restoring.FirstNode("1", str(node), "127.0.0.1:4322")
    with pytest.raises(InputError, match="of node 0, not of node 1"):
        recover(other, True, world=WORLD)


def test_a_directory_without_a_store_has_nothing_to_recover(tmp_path):
    with pytest.raises(InputError, match="no store"):
        recover(place(tmp_path), True, world=WORLD)


def test_entries_behind_a_hole_in_the_journal_are_not_applied(node):
    with reading(node) as snapshot:
        index = snapshot.applied()[0]
    with lmdb.open(str(node / "journal"), max_dbs=3, lib_version=0) as journal:
        log = journal.open_db(b"log")
        with journal.begin(log, write=True) as transaction:
            assert transaction.delete((index + 2).to_bytes(8))
    assert recover(place(node), True, world=WORLD)[1] and addresses(node) == [1]
    assert kept_versions(node, "journal")


@pytest.mark.parametrize("name", ["store/CURRENT", "node.key", "node.json", "journal/data.mdb"])
@pytest.mark.parametrize("is_missing", [False, True])
def test_a_new_cluster_needs_no_other_file_than_the_store(node, name, is_missing):
    (node / name).unlink()
    if not is_missing:
        (node / name).write_bytes(b"\xff garbage")
    assert recover(place(node), True, world=WORLD)[1]
    assert addresses(node) == ([1] if "journal" in name else [1, 2, 3])
    with starting(node) as (machine, _):
        assert machine.members() == {"0": (open_key(node, WORLD.rng).fingerprint, "voter")}
    kept = [path.read_bytes() for path in node.glob("damaged/**/*") if path.is_file()]
    assert is_missing or b"\xff garbage" in kept


def test_the_restore_command_is_named_if_nothing_can_be_saved(node):
    os.truncate(node / "store/1/data.mdb", 100)
    with pytest.raises(InputError, match="dns-node restore"):
        recover(place(node), True, world=WORLD)
    assert (node / "journal").exists()


def test_the_command_line_wants_both_words(node):
    assert run("recover", "--data-dir", node).returncode == 64
    asked = run("recover", "--force-new-cluster", "--data-dir", node)
    assert asked.returncode == 1 and "Nothing was done" in asked.stdout, asked
    done = run("recover", "--force-new-cluster", "--yes", "--data-dir", node)
    assert done.returncode == 0 and "the new cluster" in done.stdout, done
    assert json.loads((node / "node.json").read_text())["cluster_uuid"] in done.stdout


@pytest.mark.needs("root")
def test_root_leaves_all_files_to_the_owner_of_the_node(node):
    with reachable_folder() as folder:
        directory = shutil.copytree(node, folder / "node")
        for path in (directory, *directory.rglob("*")):
            os.chown(path, nobody().uid, nobody().gid)
        assert recover(place(directory), True, world=WORLD)[1]
        assert {path.stat().st_uid for path in directory.rglob("*")} == {nobody().uid}
