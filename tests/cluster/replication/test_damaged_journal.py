"""A journal that lost a part of its file: one clear error, never a crash of the process."""

import os

import pytest

from dns_node.cluster.replication.executor import SynchronousExecutor
from dns_node.cluster.replication.journal import Journal
from dns_node.diagnostics.errors import StoreError
from dns_node.store import cut_file
from tests.worlds import WORLD

PAGE_OCTETS = 4096


def open_journal(directory):
    return Journal(
        directory / "journal",
        WORLD.rng,
        SynchronousExecutor(),
        lambda call, *arguments: call(*arguments),
    )


def fill(directory):
    journal = open_journal(directory)
    journal.set_base_voters(frozenset("0"))
    for index in range(1, 60):
        journal.add(b"\0" + b"x" * 300, index, 1)
    journal.close()
    return directory / "journal" / cut_file.FILE_NAME


@pytest.mark.parametrize("missing", [10, 4 * PAGE_OCTETS, 12 * PAGE_OCTETS + 1])
def test_a_journal_whose_file_was_cut_is_refused(tmp_path, missing):
    file = fill(tmp_path)
    os.truncate(file, file.stat().st_size - missing)
    with pytest.raises(StoreError, match="journal is damaged"):
        open_journal(tmp_path)


def test_a_file_without_its_unused_end_is_whole(tmp_path, monkeypatch):
    file = fill(tmp_path)
    os.truncate(file, file.stat().st_size + PAGE_OCTETS)

    class Environment:
        """LMDB may count pages at the end that it has never written."""

        def stat(self):
            return {"psize": PAGE_OCTETS}

        def info(self):
            return {"last_pgno": file.stat().st_size // PAGE_OCTETS + 1}

    assert not cut_file.is_cut(Environment(), file)


def test_octets_that_are_no_journal_are_refused(tmp_path):
    file = fill(tmp_path)
    with open(file, "r+b") as opened:
        opened.write(bytes(2 * PAGE_OCTETS))
    with pytest.raises(StoreError, match="journal is damaged"):
        open_journal(tmp_path)
