"""Until the cluster key is exported for the first time, a backup is enough to restore all."""

import pytest

from dns_node.cli.key_command import import_keys
from dns_node.cluster.members.local_keys import read_keys, write_keys
from dns_node.cluster.operations.keyring import renew_keyring
from dns_node.cluster.operations.needs import secret_name
from dns_node.cluster.operations.sealing import seal, unseal
from dns_node.cluster.operations.secrets import NoteExport, PutAccount, PutSecret
from dns_node.diagnostics.errors import InputError
from dns_node.features.backups.backup import HAS_KEY, NEEDS_EXPORT, back_up, verify
from dns_node.features.backups.restore import restore
from dns_node.store.layout import STORE_SCHEMA
from dns_node.store.rows import AccountRow
from dns_node.wire.names import parse_name
from tests.cluster.operations.keyrings import fresh
from tests.features.backups.places import KEYS, VOTERS_KEY, backup_of, place, reading, store_in
from tests.worlds import WORLD

ACCOUNT = PutAccount("anna", AccountRow("", ("allow read",)))
SCHEMA_OF_1_4 = 18


def secret(name):
    return PutSecret(name, seal(b"private", name, KEYS[VOTERS_KEY], bytes(12)))


def backup_with(folder, *operations):
    with store_in(folder / "old") as store:
        store.do(*operations)
    return str(backup_of(folder / "old", folder / "b"))


def rotate(store, directory, number):
    made = fresh(number, True)
    change = renew_keyring(store.reader.keyring(), {}, read_keys(directory), made)
    write_keys(directory, {change.after.voters: made.voters})
    assert store.do(change).changed


def has_key(directory, file):
    """Make a backup, and return whether a key of the node is in it."""
    is_said = HAS_KEY in back_up(str(directory), "0", str(file), world=WORLD)
    octets, keys = file.read_bytes(), read_keys(directory).values()
    assert is_said == any(key in octets or key.hex().encode() in octets for key in keys)
    assert file.stat().st_mode & 0o777 == 0o600
    return is_said


def test_the_backup_alone_restores_accounts_and_secrets(tmp_path):
    file = backup_with(tmp_path, ACCOUNT, secret("tsig anna"))
    assert HAS_KEY in verify(file, None)
    restore(file, place(tmp_path / "new"), None, None, world=WORLD)
    with reading(tmp_path / "new") as snapshot:
        sealed = snapshot.secret("tsig anna")
        assert unseal(sealed, "tsig anna", read_keys(tmp_path / "new")) == b"private"
        assert snapshot.account("anna")
    assert has_key(tmp_path / "new", tmp_path / "next")


def test_a_given_key_is_never_replaced_by_the_one_in_the_backup(tmp_path):
    file, other = backup_with(tmp_path, ACCOUNT), {"0123456789abcdef": bytes(32)}
    with pytest.raises(InputError):
        restore(file, place(tmp_path / "new"), None, other, world=WORLD)


def test_a_lost_key_file_is_replaced_from_a_backup(tmp_path):
    file = backup_with(tmp_path, ACCOUNT)
    (tmp_path / "old" / "cluster.keys").unlink()
    import_keys(str(tmp_path / "old"), file, None)
    assert VOTERS_KEY in read_keys(tmp_path / "old")


def test_after_an_export_the_restore_needs_the_key_and_later_backups_lack_it(tmp_path):
    file = backup_with(tmp_path, NoteExport(VOTERS_KEY))
    with pytest.raises(InputError, match="--key"):
        restore(file, place(tmp_path / "new"), None, None, world=WORLD)
    restore(file, place(tmp_path / "new"), None, KEYS, world=WORLD)
    assert not has_key(tmp_path / "new", tmp_path / "next")


@pytest.mark.parametrize("schema", [SCHEMA_OF_1_4, STORE_SCHEMA])
@pytest.mark.parametrize("is_exported", [False, True])
def test_rotations_do_not_forget_an_export(tmp_path, schema, is_exported):
    directory = tmp_path / "node"
    with store_in(directory, schema) as store:
        if is_exported:
            store.do(NoteExport(VOTERS_KEY))
        rotate(store, directory, 1)
        rotate(store, directory, 2)
        assert store.reader.keyring().was_exported == (is_exported and schema == STORE_SCHEMA)
    assert has_key(directory, tmp_path / "b") != is_exported
    report = back_up(str(directory), "0", str(tmp_path / "c"), world=WORLD)
    assert (NEEDS_EXPORT in report) == is_exported


@pytest.mark.parametrize("kept", [ACCOUNT, secret(secret_name(parse_name("example.com")))])
def test_a_restore_that_loses_accounts_or_dnssec_keys_must_be_forced(tmp_path, kept):
    arguments = backup_with(tmp_path, kept), place(tmp_path / "new"), None, None
    with pytest.raises(InputError, match="--force"):
        restore(*arguments, world=WORLD, is_unverified=True)
    restore(*arguments, world=WORLD, is_unverified=True, is_forced=True)
