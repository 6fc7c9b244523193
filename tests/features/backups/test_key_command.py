"""``dns-node key``: the exported cluster key survives the loss of every node."""

import os

import pytest

from dns_node.cli.key_command import export, import_keys, read_exported
from dns_node.cluster.members.local_keys import read_keys, write_keys
from dns_node.cluster.operations.keyring import open_keyring, renew_keyring
from dns_node.diagnostics.errors import InputError
from tests.cluster.operations.keyrings import first_keyring, fresh
from tests.features.backups.places import CLUSTER, KEYS, VOTERS_KEY, reading, store_in
from tests.fork_server import run
from tests.worlds import WORLD


@pytest.fixture
def node(tmp_path):
    with store_in(tmp_path / "node"):
        pass
    (tmp_path / "passphrase").write_text("correct horse\n")
    return tmp_path / "node"


def exported(node, name="exported"):
    file = node.parent / name
    export(WORLD, str(node), "0", str(file), str(node.parent / "passphrase"))
    return file


@pytest.mark.long
def test_an_export_holds_every_voters_key_and_its_file_is_private(node):
    with store_in(node.parent / "later") as store:
        store.do(renew_keyring(first_keyring()[0], {}, KEYS, fresh(1, True)))
        ring = store.reader.keyring()
    write_keys(node.parent / "later", {ring.voters: fresh(1, True).voters})
    file = exported(node.parent / "later")
    found = read_exported(str(file), str(node.parent / "passphrase"))
    assert list(found) == [VOTERS_KEY, ring.voters], "the one in force comes last"
    assert file.stat().st_mode & 0o777 == 0o600
    assert CLUSTER in file.read_text()


@pytest.mark.long
def test_the_command_exports_once_and_says_how_to_end_the_reminder(node):
    how = "--passphrase-file", node.parent / "passphrase", "--data-dir", node
    done = run("key", "export", node.parent / "k", *how)
    assert done.returncode == 0 and f"KEY-EXPORTED {VOTERS_KEY}" in done.stdout, done
    again = run("key", "export", node.parent / "k", *how)
    assert again.returncode == 78 and "exists already" in again.stderr
    printed = run("key", "export", "-", *how)
    assert printed.stdout.startswith("{") and printed.stdout.endswith("}\n"), "nothing else"
    missing = run("key", "export", node.parent / "other", "--data-dir", node)
    assert missing.returncode == 78 and "DNS_NODE_PASSPHRASE" in missing.stderr


def test_a_short_passphrase_is_refused(node):
    (node.parent / "passphrase").write_text("short\n")
    with pytest.raises(InputError, match="shorter than 8 characters"):
        exported(node)
    assert not (node.parent / "exported").exists()


def test_a_node_without_the_key_names_the_voters(node, monkeypatch):
    monkeypatch.setattr("dns_node.features.backups.awaited_key.KEY_S", 0.0)
    write_keys(node, {})
    with pytest.raises(InputError, match=r"Run this on a voter \(0, 1, 2\)"):
        exported(node)


@pytest.mark.long
def test_an_imported_key_opens_the_store_again(node):
    file = exported(node)
    write_keys(node, {})
    import_keys(str(node), str(file), str(node.parent / "passphrase"))
    with reading(node) as snapshot:
        assert open_keyring(snapshot.keyring(), read_keys(node)) is not None
    assert (node / "cluster.keys").stat().st_mode & 0o777 == 0o600
    assert (node / "cluster.keys").stat().st_uid == os.stat(node).st_uid


@pytest.mark.long
def test_the_key_of_another_time_or_cluster_is_not_imported(node):
    file = exported(node)
    with store_in(node.parent / "later") as store:
        store.do(renew_keyring(first_keyring()[0], {}, KEYS, fresh(1, True)))
    with pytest.raises(InputError, match="does not contain the current key"):
        import_keys(str(node.parent / "later"), str(file), str(node.parent / "passphrase"))
