"""The origin of a backup: a backup of unknown origin restores zones and grants nothing."""

import os
import socket
import subprocess
import sys
from contextlib import suppress
from hashlib import sha256

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.cluster.members.local_keys import read_keys, write_keys
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.keyring import open_keyring
from dns_node.cluster.operations.members import PutMember, PutToken
from dns_node.cluster.operations.sealing import authentication_key, seal, unseal
from dns_node.cluster.operations.secrets import PutSecret
from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.cluster_settings import QUIET
from dns_node.diagnostics.errors import InputError
from dns_node.features.backups import backup
from dns_node.features.backups.backup import back_up
from dns_node.store import lmdb_snapshot as lmdb_view
from dns_node.store.backup_file import MAGIC, compose_tail, read_tail
from dns_node.store.rows import Member
from dns_node.store.writer import StoreWriter
from dns_node.system.running_nodes import RunningNode, announce
from dns_node.system.unix_socket import NAME, bind_privately
from dns_node.wire.names import parse_name
from dns_node.wire.rdata import parse_rdata
from dns_node.wire.rrset import RRset
from tests.cluster.operations.commands import NOW_MS, add, candidates
from tests.cluster.operations.keyrings import first_keyring
from tests.examples import first_is_quick
from tests.features.backups.places import (
    KEYS,
    VOTERS_KEY,
    altered,
    backup_of,
    is_sound,
    make_node,
    place,
    reading,
    restore,
    starting,
    store_in,
    verify,
)
from tests.fork_server import ROOT, run
from tests.worlds import WORLD

APEX = parse_name("example.com")
WWW = parse_name("www.example.com")
RECORDS = "limits.records_per_type"
RING = first_keyring()[0]


@pytest.fixture
def node(tmp_path):
    """A voter with records, keys, a join token and secrets of both kinds."""
    with store_in(tmp_path / "node") as store:
        store.do(add("www.example.com A 192.0.2.1"), candidates=candidates("example.com"))
        store.do(PutKey("k", "v"), PutToken(b"t" * 32, NOW_MS * 2))
        cookies = seal(b"for all", "cookies", KEYS[RING.members], bytes(12))
        signing = seal(b"for voters", "signing", KEYS[RING.voters], bytes(12))
        store.do(PutSecret("cookies", cookies), PutSecret("signing", signing))
        store.do(PutSetting(RECORDS, "2"), add("www.example.com A 192.0.2.2"))
    return tmp_path / "node"


def forge(file, change=None, key=b""):
    """Give the backup *file* a tail with matching checksums, as anybody can."""
    tail = read_tail(file)
    manifest = msgspec.structs.replace(tail.manifest, **(change or {}))
    data = file.read_bytes()[: manifest.size_octets]
    file.write_bytes(data + compose_tail(manifest, key))


def addresses(view):
    return [rdata[-1] for rdata in view.node(view.zone(APEX).zone_id, WWW)[1].rdatas]


def test_a_restore_with_the_exported_key_brings_all_secrets_under_new_keys(node, tmp_path):
    told = restore(backup_of(node, tmp_path / "b"), place(tmp_path / "new"), None)
    assert told[0] == f"authentic: made by a voter with key {VOTERS_KEY}"
    with reading(tmp_path / "new") as snapshot:
        ring, secrets = snapshot.keyring(), dict(snapshot.secrets())
    keys = read_keys(tmp_path / "new")
    assert unseal(secrets["cookies"], "cookies", {ring.members: keys[ring.members]}) == b"for all"
    assert unseal(secrets["signing"], "signing", {ring.voters: keys[ring.voters]}) == b"for voters"
    assert not {ring.voters, ring.members} & KEYS.keys() and not ring.is_exported
    assert open_keyring(ring, KEYS) is None, "the old cluster's keys open nothing here"
    assert VOTERS_KEY in open_keyring(ring, keys), "and its backups can still be opened"
    assert (tmp_path / "new" / "cluster.keys").stat().st_mode & 0o777 == 0o600
    assert is_sound(tmp_path / "new")
    # Secrets are not part of history: an earlier revision gets those of the backup.
    restore(tmp_path / "b", place(tmp_path / "earlier"), "2")
    with reading(tmp_path / "earlier") as snapshot:
        assert [name for name, _ in snapshot.secrets()] == ["cookies", "signing"]


def test_an_unverified_restore_brings_zones_and_keys_and_nothing_that_grants_rights(node, tmp_path):
    file = backup_of(node, tmp_path / "b")
    forge(file)
    with pytest.raises(InputError, match="is FORGED or damaged"):
        restore(file, place(tmp_path / "refused"), None)
    told = "\n".join(restore(file, place(tmp_path / "new"), None, keys=None))
    assert "not verified: zones" in told
    with reading(tmp_path / "new") as snapshot:
        assert addresses(snapshot) == [1, 2] and snapshot.value("k") == "v"
        assert [*snapshot.settings()] == [(RECORDS, "2"), (QUIET.name, "true")]
        assert snapshot.keyring() is None and list(snapshot.secrets()) == [] == list(
            snapshot.tokens()
        )
        assert [member.node for member in snapshot.members()] == ["0"]
        assert snapshot.zone(APEX).serial > read_serial(node) + 999_999
    assert not (tmp_path / "new" / "unverified.mdb").exists()
    assert is_sound(tmp_path / "new")
    with starting(tmp_path / "new") as (machine, _):
        assert list(machine.members()) == ["0"]
    restore(file, place(tmp_path / "earlier"), "2", keys=None)
    with reading(tmp_path / "earlier") as snapshot:
        assert addresses(snapshot) == [1] and snapshot.value("k") is None
        assert [*snapshot.settings()] == [(QUIET.name, "true")]


def read_serial(directory):
    with reading(directory) as snapshot:
        return snapshot.zone(APEX).serial


def test_a_forged_backup_is_refused_by_verify_and_by_restore(node, tmp_path):
    file = backup_of(node, tmp_path / "b")
    for key in (authentication_key(bytes(32)), KEYS[VOTERS_KEY]):
        forge(file, {"revision": 1}, key)
        with pytest.raises(InputError, match="is FORGED or damaged"):
            verify(file)
        with pytest.raises(InputError, match="is FORGED or damaged"):
            restore(file, place(tmp_path / "new"), None)
    forge(file, {"key": "0123456789abcdef"})
    with pytest.raises(InputError, match="which is not among the keys given"):
        restore(file, place(tmp_path / "new"), None)
    forge(file, {"key": ""})
    with pytest.raises(InputError, match="anybody may have made it"):
        verify(file)


@given(st.data())
def test_a_tail_with_any_bit_flipped_is_refused_or_not_authentic(small_backup, data):
    whole, size, folder = small_backup
    at = data.draw(st.integers(size * 8, len(whole) * 8 - 1))
    flipped = bytearray(whole)
    flipped[at // 8] ^= 1 << at % 8
    file = folder / "flipped"
    file.write_bytes(flipped)
    with suppress(InputError):
        assert not read_tail(file).is_authentic(authentication_key(KEYS[VOTERS_KEY]))


@pytest.fixture(scope="module")
def small_backup(tmp_path_factory):
    folder = tmp_path_factory.mktemp("small")
    with store_in(folder / "node"):
        pass
    file = backup_of(folder / "node", folder / "b")
    return file.read_bytes(), read_tail(file).manifest.size_octets, folder


def test_verify_says_whether_a_backup_is_authentic(node, tmp_path):
    file = backup_of(node, tmp_path / "b")
    assert f"authentic: made by a voter with key {VOTERS_KEY}" in verify(file)
    assert any("authentication not checked" in line for line in backup.verify(str(file), None))
    later = {VOTERS_KEY: KEYS[VOTERS_KEY], "a later one": bytes(32)}
    assert any("by an earlier key" in line for line in backup.verify(str(file), later))
    assert "authentic: made" in run("backup", "verify", file, "--data-dir", node).stdout
    forge(file, {"key": ""})
    assert any("NOT AUTHENTICATED" in line for line in backup.verify(str(file), None))


def test_a_running_node_of_another_cluster_fails_verify_only_if_it_is_named(tmp_path_factory):
    folder, name = tmp_path_factory.mktemp("v"), f"verifier-{os.getpid()}"
    with store_in(node := folder / "n"):
        announce(RunningNode(str(node), name))
    file = backup_of(node, folder / "b")
    with bind_privately(str(node), NAME, socket.SOCK_STREAM) as control:
        control.listen()
        assert VOTERS_KEY in run("backup", "verify", file, "-n", name).stdout
        forge(file, {"key": "0123456789abcdef"})
        found = run("backup", "verify", file, "-n", name)
        assert found.returncode == 0 and found.stderr and "authentic:" not in found.stdout
        assert run("backup", "verify", file, "--data-dir", node).returncode == 78


def test_a_learner_names_the_nodes_to_back_up_and_does_so_itself_when_told(
    node, tmp_path, monkeypatch
):
    monkeypatch.setattr("dns_node.features.backups.awaited_key.KEY_S", 0.0)
    writer = StoreWriter(node)
    writer.close()
    write_keys(node, {RING.members: KEYS[RING.members]})
    with pytest.raises(InputError, match="Try again while the node runs"):
        # Refuse before copying: a large store would be copied in vain, again and again.
        back_up(str(node), "0", str(tmp_path / "no such folder" / "b"), world=WORLD)
    with store_in(tmp_path / "edge") as store:
        store.do(PutMember(Member("7", "uuid-7", "edge", "127.0.0.1:4329")))
    write_keys(tmp_path / "edge", {RING.members: KEYS[RING.members]})
    make_node(tmp_path / "edge", "7")
    with pytest.raises(InputError, match=r"Back up a voter \(0, 1, 2\), or add --unverified"):
        back_up(str(tmp_path / "edge"), "7", str(tmp_path / "b"), world=WORLD)
    assert not (tmp_path / "b").exists()
    told = back_up(
        str(tmp_path / "edge"), "7", str(tmp_path / "b"), is_unverified=True, world=WORLD
    )
    assert "NOT AUTHENTICATED" in told[-1]
    assert any("NOT AUTHENTICATED" in line for line in backup.verify(str(tmp_path / "b"), None))


# The process that reads a backup of unknown origin.


def test_a_foreign_store_is_never_opened_in_this_process(node, tmp_path, monkeypatch):
    file = backup_of(node, tmp_path / "b")
    opened = []
    really = lmdb_view.lmdb.open

    def watched(path, **options):
        opened.append(path)
        return really(path, **options)

    monkeypatch.setattr(lmdb_view.lmdb, "open", watched)
    verify(file)
    assert opened == []
    restore(file, place(tmp_path / "new"), None, keys=None)
    assert opened and {os.path.basename(path) for path in opened} <= {"1", "journal.new"}


@pytest.mark.parametrize("seed", first_is_quick(range(8)))
def test_a_store_with_forged_pages_harms_nobody(node, tmp_path, seed):
    file = backup_of(node, tmp_path / "b")
    octets = bytearray(file.read_bytes())
    size = read_tail(file).manifest.size_octets
    for at in range(8192 + 10 + seed, size, 61 + seed):
        octets[at] ^= 0xFF if octets[at] else 0
    data = bytes(octets[:size])
    digest = sha256(data).hexdigest()
    forged = msgspec.structs.replace(read_tail(file).manifest, sha256=digest, chunks=(digest,))
    file.write_bytes(data + compose_tail(forged))
    with pytest.raises(InputError):
        backup.verify(str(file), None)
    try:
        restore(file, place(tmp_path / "new"), None, keys=None)
    except InputError as error:
        assert str(error).startswith(str(file)) and os.listdir(tmp_path / "new") == ["lock"]
    else:
        assert is_sound(tmp_path / "new"), "what was forged is not in any row that is taken"


def test_a_forged_manifest_can_not_write_to_the_terminal(node, tmp_path):
    file = backup_of(node, tmp_path / "b")
    forge(file, {"node": "\x1b[2J", "key": ""})
    assert r"on node \x1b[2J" in "\n".join(backup.verify(str(file), None))
    forge(file, {"cluster_uuid": "\x1b[2J"})
    told = "\n".join(restore(file, place(tmp_path / "new"), None, keys=None))
    with reading(tmp_path / "new") as snapshot:
        told += "".join(snapshot.history(snapshot.revision()).others)
    assert "\x1b" not in told
    forge(file, {"key": "\x1b[2J"})
    with pytest.raises(InputError, match="a manifest that can't be read"):
        backup.verify(str(file), None)


@pytest.mark.parametrize(
    ("owner", "rrset", "why"),
    [
        (WWW, RRset(1, 60, (b"\1\2\3",)), "A data"),
        (WWW, RRset(5, 60, (b"\1A\0",)), "not in canonical form"),
        (WWW, RRset(46, 60, (parse_rdata(1, "192.0.2.1"),)), "RRSIG data"),
        (WWW, RRset(1, 60, (b"\2aaa", b"\1aaa")), "not in order"),
        (WWW, RRset(1, 1 << 31, (bytes(4),)), "a record is malformed"),
        (APEX, RRset(2, 60, (b"\1a\0",)), "has no SOA record"),
    ],
)
@pytest.mark.long
def test_rows_that_no_door_would_take_are_refused(node, tmp_path, owner, rrset, why):
    file = backup_of(node, tmp_path / "b")
    writer = StoreWriter(node)
    with writer.begin() as transaction:
        wrong = {owner: {rrset.rrtype: rrset}}
        transaction.put_untallied_rows(transaction.zone(APEX).zone_id, wrong)
    writer.close()
    altered(file, lambda _: (node / "store/1/data.mdb").read_bytes())
    with pytest.raises(InputError, match=why):
        restore(file, place(tmp_path / "new"), None, keys=None)


RIGHTS = """
import os, socket, sys
from dns_node.features.backups.untrusted_reader import give_up_rights
status = open("/proc/self/status")
give_up_rights(4096)
found = [line.split()[1] for line in status if line.startswith(("NoNewPrivs", "Uid", "CapEff"))]
for attempt in (lambda: open("/etc/hostname"), socket.socket, lambda: os.open("x", os.O_CREAT)):
    try:
        attempt()
        found.append("done")
    except OSError as error:
        found.append(error.strerror)
print(found)
"""


def test_the_reading_process_can_open_nothing_and_gain_nothing():
    done = subprocess.run(
        [sys.executable, "-c", RIGHTS], cwd=ROOT, capture_output=True, text=True, timeout=60
    )
    uid = "65534" if os.geteuid() == 0 else str(os.geteuid())
    refused = ["Too many open files"] * 3
    assert done.stdout.strip() == str([uid, "0000000000000000", "1", *refused]), done


def test_the_footer_begins_with_the_same_words_in_every_format(node, tmp_path):
    assert backup_of(node, tmp_path / "b").read_bytes()[-88:].startswith(MAGIC)
