"""A damaged store is not backed up. Restore and recover save what is sound, and name the rest."""

import mmap
import re
import shutil
import sys
import time
from pathlib import Path
from unittest.mock import Mock

import pytest
from twisted.internet.defer import ensureDeferred

from dns_node.cluster.members.local_keys import read_keys
from dns_node.config.cached_settings import FILE_NAME, compose_cached_settings
from dns_node.diagnostics.errors import DamageError, InputError
from dns_node.dns.answer.visibility import effective_visibility
from dns_node.features.backups.restore import recover, restore
from dns_node.features.members.lost_changes import LostChanges
from dns_node.store import backup_file
from dns_node.store.lmdb_snapshot import SUSPECT, Tables
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrtypes import A
from tests.driver.lone_node import APEX, ZONE, LoneNode, entered, nodes_in
from tests.driver.signatures import find_faults
from tests.features.backups.places import altered, backup_of, is_sound, place, reading
from tests.simulator.namespace import run_isolated
from tests.simulator.running import simulating, world
from tests.worlds import WORLD, InlineReactor

pytestmark = [pytest.mark.long, pytest.mark.needs("namespaces")]

STORE, PAGE = "store/1/data.mdb", mmap.PAGESIZE
WWW, PRIVATE = parse_name(f"www.{ZONE}"), parse_name("secret.org")
ADDRESS, FLIPPED = bytes((203, 0, 113, 77)), bytes((203, 0, 113, 79))


def build(folder):
    """Put a stopped node with a signed zone, a view and a private zone into *folder*."""
    with simulating(seed=1):
        site = LoneNode(ahead_s=time.time() - 600 - world().clock.time())
        site.load(2, "www A 203.0.113.77", *(f"h{n} A 192.0.2.{n}" for n in range(40)))
        site.do(
            "ZONE add secret.org force",
            "ADD: a.secret.org A 10.0.0.1",
            'SETTINGS views [{"name":"office","networks":["10.7.0.0/16"],"zones":["secret.org"]}]',
            f"ADD: inner.{ZONE} A 10.0.0.2 view=office",
            f"DNSSEC {ZONE} on",
            f"DNSSEC {ZONE} nsec3",
            "ADD: b.secret.org A 10.0.0.3",
        )
        site.cluster.stop()
        sockets = shutil.ignore_patterns("*.sock")
        shutil.copytree(site.cluster.data_dir(0), folder, ignore=sockets, dirs_exist_ok=True)


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    run_isolated(build, str(folder := tmp_path_factory.mktemp("site")))
    return folder


@pytest.fixture
def node(original, tmp_path):
    return Path(shutil.copytree(original, tmp_path / "node"))


def replacing(old, new):
    return lambda octets: octets.replace(old, new)


def zeroing(is_hit):
    def change(octets):
        pages = (octets[at : at + PAGE] for at in range(0, len(octets), PAGE))
        return b"".join(bytes(PAGE) if is_hit(page) else page for page in pages)

    return change


def page_with(mark):
    """Zero the pages with *mark* in a row; their unused space may hold anything."""
    return zeroing(lambda page: mark in page[int.from_bytes(page[14:16], sys.byteorder) :])


def damage(node, change):
    before = (node / STORE).read_bytes()
    assert change(before) != before
    (node / STORE).write_bytes(change(before))


def records(node):
    with reading(node) as snapshot:
        zones = (nodes_in(snapshot, apex, "office") for apex, _ in list(snapshot.zones()))
        return {key: rrset for zone in zones for key, rrset in entered(zone).items()}


def validates(node):
    with reading(node) as snapshot:
        versions = (nodes_in(snapshot, APEX, view) for view in ("", "office"))
        return not any(list(find_faults(APEX, nodes, time.time())) for nodes in versions)


def recovered(node):
    damaged = (node / STORE).read_bytes()
    lines, _ = recover(place(node), True, world=WORLD)
    assert is_sound(node) and (node / "damaged/store.1/1/data.mdb").read_bytes() == damaged
    return "\n".join(lines)


def remove_checksums(node):
    tables = Tables((node / STORE).parent, may_write=True)
    with tables.map.write() as transaction:
        state = transaction.get(b"state", db=tables.meta)
        transaction.put(b"state", (11).to_bytes(2) + state[2:], db=tables.meta)
        transaction.drop(tables.checksums, delete=False)
    tables.close()


@pytest.mark.parametrize(
    "change",
    [replacing(ADDRESS, FLIPPED), page_with(ADDRESS), lambda o: o[: 4 * PAGE]],
)
def test_a_damaged_store_is_not_backed_up_and_the_node_is_told(node, tmp_path, change):
    damage(node, change)
    with pytest.raises(DamageError):
        backup_of(node, tmp_path / "b")
    assert list(tmp_path.iterdir()) == [node] and (node / STORE).with_name(SUSPECT).exists()


def test_lost_changes_in_a_damaged_store_are_kept_and_reported(original, node):
    api, member, backups = Mock(), Mock(), Mock()
    api.launch.node.data_dir, backups.write.side_effect = node, DamageError("a row")
    lost = LostChanges(InlineReactor(), api, member, backups)
    assert ensureDeferred(lost.set_aside(8, 9)).result is None
    (kept,) = node.glob("lost-changes/*")
    assert str(kept) in str(member.replica.set_losses.call_args)
    assert recover(place(kept), True, world=WORLD)[1] and records(kept) == records(original)


EXACT = {
    "a bit of a value": replacing(ADDRESS, FLIPPED),
    "a bit of a key": replacing(b"\0www\0\0\0\0\1", b"\0wwv\0\0\0\0\1"),
    "the meta pages": lambda octets: bytes(2 * PAGE) + octets[2 * PAGE :],
    "the branch pages of the records": zeroing(lambda p: p[10] == 1 and b"o\0\0\0" not in p),
    "the state of the store": zeroing(re.compile(rb"cluster[0-9a-f]{8}").search),
    "the headers of the zones": replacing(b"\7primary", bytes(8)),
}


@pytest.mark.parametrize("what", EXACT)
def test_no_record_is_lost_with(original, node, what):
    damage(node, EXACT[what])
    recovered(node)
    assert records(node) == records(original)


@pytest.mark.parametrize("mark", [ADDRESS, b"\2ns\7example\3net"], ids=["records", "apex"])
def test_a_zeroed_page_loses_only_the_names_that_are_announced(original, node, mark):
    damage(node, page_with(mark))
    announced = recover(place(node), False, world=WORLD)[0][:-1]
    report = recovered(node)
    lost = {owner for (owner, _), _ in records(original).items() - records(node).items()}
    assert lost and all(name_text(owner) in report for owner in lost)
    assert report.startswith("\n".join(announced)) and len(records(node)) > 20 and validates(node)


def test_lost_rows_are_taken_from_a_kept_backup(original, node):
    (node / "backups").mkdir()
    backup_of(node, node / "backups/0-20270101T000000Z.backup")
    damage(node, page_with(ADDRESS))
    recovered(node)
    assert records(node) == records(original)


@pytest.mark.parametrize("has_copy", [False, True])
def test_a_private_zone_stays_private_when_its_view_is_lost(node, has_copy):
    with reading(node) as snapshot:
        copy = compose_cached_settings(dict(snapshot.settings()) if has_copy else {})
    (node / FILE_NAME).write_bytes(copy)
    damage(node, replacing(b"10.7.0.0", bytes(8)))
    assert "views" in recovered(node)
    with reading(node) as snapshot:
        visibility = effective_visibility(snapshot, None)
    assert visibility.private == {PRIVATE}
    assert visibility.is_visible(PRIVATE, "office") == has_copy


@pytest.mark.parametrize(("has_key", "back"), [(True, 0), (True, 1), (False, 1)])
def test_an_old_backup_of_a_damaged_store_is_restored_only_by_force(node, tmp_path, has_key, back):
    remove_checksums(node)
    file, keys, new = backup_of(node, tmp_path / "b"), read_keys(node), tmp_path / "new"
    altered(file, replacing(ADDRESS, FLIPPED), keys)
    assert not backup_file.is_sound(WORLD, file)
    as_of = str(backup_file.read_tail(file).manifest.revision - back)
    arguments = str(file), place(new), as_of, keys if has_key else None
    with pytest.raises(InputError, match="--force"):
        restore(*arguments, world=WORLD, is_unverified=not has_key)
    lines = restore(*arguments, world=WORLD, is_unverified=not has_key, is_forced=True)
    assert any(f"zone {ZONE}" in line for line in lines) and is_sound(new)
    assert not any("secret.org" in line for line in lines)
    if has_key:
        assert (WWW, A) not in records(new) and validates(new)
        assert any(name_text(WWW) in line for line in lines)
