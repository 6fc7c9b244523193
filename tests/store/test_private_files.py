"""Store, journal, snapshots and backups are accessible to their owner only, whatever the umask."""

import os

import pytest

from dns_node.cluster.members.snapshot import _begin_partial
from dns_node.cluster.members.snapshot_messages import SnapshotManifest
from dns_node.cluster.replication.journal_disk import JournalDisk
from dns_node.resolver.pipeline.cache_persistence import ResolverFiles
from dns_node.resolver.settings import ResolverSettings
from dns_node.store.private_files import new_file, write_file
from tests.features.backups.places import backup_of, make_node, place, restore, store_in
from tests.worlds import WORLD


@pytest.fixture(autouse=True)
def open_umask():
    """Set a umask that masks nothing."""
    old = os.umask(0)
    yield
    os.umask(old)


def modes(folder):
    """Return path -> mode of all that lies in *folder*."""
    return {str(path.relative_to(folder)): path.lstat().st_mode & 0o777
            for path in folder.rglob("*")}  # fmt: skip


def test_no_file_of_a_node_is_for_others(tmp_path):
    node = tmp_path / "node"
    with store_in(node) as store:
        copy = node / "snapshots" / "1"
        copy.mkdir(parents=True, mode=0o700)
        (node / "snapshots").chmod(0o700)
        store.writer.copy(WORLD, copy)
    make_node(node)
    JournalDisk(node / "other" / "journal", WORLD.rng).close()
    _begin_partial(node / "incoming", SnapshotManifest("s", 1, 1, "c", ("0",), 9, bytes(32)))
    ResolverFiles(node, None, None, world=WORLD).dump((), ResolverSettings())
    backup_of(node, node / "backup")
    restore(str(node / "backup"), place(node / "restored"), None)
    found = modes(node)
    assert {"store/1/data.mdb", "store/1/lock.mdb", "store/CURRENT", "snapshots/1/data.mdb",
            "journal/data.mdb", "journal/lock.mdb", "journal/write-ahead",
            "incoming/partial/data.mdb",
            "resolver/cache-0", "backup", "restored/store/1/data.mdb",
            "restored/lock"} <= found.keys()  # fmt: skip
    wrong = {path: oct(mode) for path, mode in found.items()
             if mode != (0o700 if (node / path).is_dir() else 0o600)}  # fmt: skip
    assert not wrong


def test_a_new_file_takes_the_place_of_a_link_and_leaves_its_target(tmp_path):
    target, link = tmp_path / "target", tmp_path / "link"
    target.write_text("precious")
    link.symlink_to(target)
    write_file(link, b"new")
    assert (target.read_text(), link.read_bytes()) == ("precious", b"new")
    assert not link.is_symlink()
    with new_file(link) as file:
        assert file.read() == b""
