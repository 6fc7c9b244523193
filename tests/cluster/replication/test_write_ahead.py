"""The write-ahead file of a journal, on a real disk: torn, damaged and stale records."""

import os
import shutil

import lmdb
import msgspec
import pytest

from dns_node.cluster.replication.journal_disk import JournalDamageError, JournalDisk
from dns_node.cluster.replication.write_ahead import BLOCK_OCTETS, FILE_NAME, FILE_OCTETS
from dns_node.diagnostics.errors import StoreError
from tests.cluster.replication.test_journal import fill, open_journal
from tests.worlds import WORLD


def killed(path, last=5):
    """Leave a journal as a killed node does, and return its write-ahead file.  The first new entry
    is in LMDB, and the next ones in the blocks of the file from 1 on."""
    disk = JournalDisk(path, WORLD.rng)
    for index in range(len(indexes_of(disk)) + 1, last + 1):
        disk.write([(b"\0entry", index, 1)])
    disk.close()
    return path / FILE_NAME


def indexes_of(disk):
    return [index for index, *_ in disk.scan()]


def found(path):
    disk = JournalDisk(path, WORLD.rng)
    try:
        return indexes_of(disk)
    finally:
        disk.close()


def spoil(file, offset):
    octets = bytearray(file.read_bytes())
    octets[offset] ^= 0x40
    file.write_bytes(octets)


def stored(path):
    """Return the format, and the number of entries that a release without the file would see."""
    with lmdb.open(str(path), max_dbs=2, lib_version=0) as environment:
        meta, log = environment.open_db(b"meta"), environment.open_db(b"log")
        with environment.begin() as transaction:
            number = msgspec.msgpack.decode(transaction.get(b"format", db=meta))
            return number, transaction.stat(log)["entries"]


IN_EACH_FIELD = [0, 10, 27, 28, 31, 40]


@pytest.mark.parametrize("offset", IN_EACH_FIELD)
def test_a_torn_last_record_is_ignored_and_the_journal_goes_on(tmp_path, offset):
    file = killed(tmp_path)
    spoil(file, 4 * BLOCK_OCTETS + offset)
    # Nothing is written after a write that was torn.
    file.write_bytes(file.read_bytes()[: 5 * BLOCK_OCTETS].ljust(FILE_OCTETS, b"\0"))
    assert found(tmp_path) == [1, 2, 3, 4]
    killed(tmp_path, 6)
    assert found(tmp_path) == [1, 2, 3, 4, 5, 6]


@pytest.mark.parametrize("offset", IN_EACH_FIELD)
def test_a_damaged_last_record_is_not_taken_for_a_torn_one(tmp_path, offset):
    spoil(killed(tmp_path), 4 * BLOCK_OCTETS + offset)
    with pytest.raises(JournalDamageError):
        JournalDisk(tmp_path, WORLD.rng)


@pytest.mark.parametrize("block", [0, 1, 3])
@pytest.mark.parametrize("offset", IN_EACH_FIELD[:2])
def test_damage_before_a_later_record_is_refused(tmp_path, block, offset):
    spoil(killed(tmp_path), block * BLOCK_OCTETS + offset)
    with pytest.raises(StoreError, match="journal is damaged"):
        JournalDisk(tmp_path, WORLD.rng)


@pytest.mark.parametrize(
    "harm",
    [
        os.unlink,
        lambda file: os.truncate(file, 3 * BLOCK_OCTETS),
        lambda file: file.write_bytes(bytes(FILE_OCTETS)),
        lambda file: shutil.copy(killed(file.parent / "other"), file),
    ],
    ids=["missing", "cut", "zeroed", "of another journal"],
)
def test_the_file_is_needed_after_a_kill_but_not_after_a_clean_stop(tmp_path, harm):
    harm(killed(tmp_path / "killed"))
    with pytest.raises(StoreError, match="journal is damaged"):
        JournalDisk(tmp_path / "killed", WORLD.rng)
    file = killed(tmp_path / "stopped")
    open_journal(file.parent).close()
    harm(file)
    killed(file.parent, 8)
    assert found(file.parent) == list(range(1, 9))


def test_an_environment_that_is_older_than_the_file_is_refused(tmp_path):
    killed(tmp_path)
    older = (tmp_path / "data.mdb").read_bytes()
    killed(tmp_path, 8)
    (tmp_path / "data.mdb").write_bytes(older)
    with pytest.raises(StoreError, match="journal is damaged"):
        JournalDisk(tmp_path, WORLD.rng)


def test_the_file_keeps_its_size_and_earlier_laps_do_not_come_back(tmp_path):
    file = killed(tmp_path, 300)
    assert file.stat().st_size == FILE_OCTETS
    assert found(tmp_path) == list(range(1, 301))


@pytest.mark.parametrize("block", [2, 4])
def test_a_record_of_another_journal_is_ignored(tmp_path, block):
    theirs = killed(tmp_path / "other").read_bytes()[block * BLOCK_OCTETS :][:BLOCK_OCTETS]
    with killed(tmp_path / "own", 2).open("r+b") as file:
        file.seek(block * BLOCK_OCTETS)
        file.write(theirs)
    assert found(tmp_path / "own") == [1, 2]


def test_the_format_is_1_only_while_lmdb_has_every_entry(tmp_path):
    killed(tmp_path)
    assert stored(tmp_path) == (2, 1)
    open_journal(tmp_path).close()
    assert stored(tmp_path) == (1, 5)
    journal = open_journal(tmp_path)
    fill(journal, 9)
    journal.close()
    assert stored(tmp_path) == (1, 9)


def test_looking_at_a_journal_does_not_change_when_it_was_last_written(tmp_path):
    files = killed(tmp_path), tmp_path / "data.mdb"
    for file in files:
        os.utime(file, (1, 1))
    found(tmp_path)
    assert [file.stat().st_mtime for file in files] == [1, 1]
