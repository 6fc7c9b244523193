"""The cluster's keys with real nodes: everything lost and brought back, a member shut out."""

import re
import shutil
from pathlib import Path

import pytest

from dns_node.cluster.members.local_keys import read_keys
from dns_node.cluster.operations.keyring import open_keyring
from dns_node.cluster.operations.sealing import unseal
from tests.end_to_end.conftest import ClusterOf
from tests.end_to_end.test_backup import back_up, command, of_node, stop
from tests.end_to_end.test_limits import is_good, learn
from tests.end_to_end.waiting import eventually
from tests.features.backups.places import reading

pytestmark = [pytest.mark.simulated, pytest.mark.long]


def test_all_machines_lost_and_a_backup_with_the_exported_key_brings_everything_back(
    cluster_of: ClusterOf, tmp_path: Path
) -> None:
    old = cluster_of("old", nodes=2)
    old.start_all()
    old.done(0, "ADD:", "kept.example.com", "A", "192.0.2.5", "wait=all")
    cookie = learn(old, 0)
    assert "dns-node key export" in old.status(1)["reminder"]
    passphrase, exported, file = (tmp_path / name for name in ("passphrase", "exported", "backup"))
    passphrase.write_text("correct horse battery staple\n")
    how = "--passphrase-file", str(passphrase)
    said = command(old, "key", "export", str(exported), *how, *of_node(old, 0))
    assert "KEY-EXPORTED" not in said
    for n in old.ports:
        eventually(lambda: "reminder" not in old.status(n), 10, "the reminder to end")  # noqa: B023
    back_up(old, 1, file)
    assert "authentic: made by a voter" in command(old, "backup", "verify", str(file),
                                                   "--key", str(exported), *how)  # fmt: skip
    secrets = [key for n in old.ports for key in read_keys(old.data_dir(n)).values()]
    assert not any(key in file.read_bytes() or key.hex().encode() in file.read_bytes()
                   for key in secrets)  # fmt: skip
    for n in old.ports:
        stop(old, n)
        shutil.rmtree(old.data_dir(n))

    new = cluster_of("new", nodes=2)
    said = command(new, "restore", str(file), "--key", str(exported), *how, *of_node(new, 0))
    assert "authentic: made by a voter" in said and "export the new cluster key" in said
    for n in new.ports:
        new.start(n, zones=[])
        new.wait_answer(n, "kept.example.com", "A", ["192.0.2.5"], 30)
        eventually(lambda n=n: new.status(n), 30, "its control door", ignore=(AssertionError,))
        learn(new, n)
        assert is_good(new, n, cookie), "clients notice nothing"
    assert "dns-node key export" in new.status(0)["reminder"], "the new keys have no copy yet"
    eventually(lambda: not set(secrets) & set(read_keys(new.data_dir(1)).values()), 1, "new keys")


def test_what_a_removed_node_has_opens_nothing_new(cluster_of: ClusterOf) -> None:
    cluster = cluster_of()
    cluster.start_all()
    for n in cluster.ports:
        learn(cluster, n)
    cookie = learn(cluster, 2)
    with reading(cluster.data_dir(0)) as snapshot:
        before = snapshot.keyring()
    eventually(lambda: before.voters in read_keys(cluster.data_dir(2)), 10, "node 2's key")
    cluster.done(0, "REMOVE-MEMBER", "2")

    def renewed() -> bool:
        with reading(cluster.data_dir(0)) as snapshot:
            return snapshot.keyring().voters != before.voters and not snapshot.keyring().stale

    eventually(renewed, 20, "new keys")
    known = read_keys(cluster.data_dir(2))
    with reading(cluster.data_dir(0)) as snapshot:
        assert open_keyring(snapshot.keyring(), known) is None
        secrets = dict(snapshot.secrets())
        assert secrets and all(unseal(text, name, known) is None for name, text in secrets.items())
    for n in (0, 1):
        eventually(lambda: not is_good(cluster, n, cookie), 20, "the old cookie to end")  # noqa: B023
        assert is_good(cluster, n, learn(cluster, n))
    assert re.search("cluster keys renewed after the removal of 2", cluster.done(0, "HISTORY").out)
    assert read_keys(cluster.data_dir(2)) == known
