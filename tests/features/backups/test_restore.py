"""`restore` starts a new cluster with the data of any revision that the history reaches."""

import os

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from dns_node.cluster.members.identity import open_identity
from dns_node.cluster.members.node_key import open_key
from dns_node.cluster.operations import members
from dns_node.cluster.operations.command import Applied
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.members import PutToken, Trim
from dns_node.cluster.operations.records import Add
from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.operations.undo import undo_command_parts
from dns_node.cluster.operations.zones import DropZone
from dns_node.config.cached_settings import read_cached_settings
from dns_node.config.cluster_settings import QUIET
from dns_node.diagnostics.errors import InputError, StoreError
from dns_node.features.backups import restore as restoring
from dns_node.store.domain_sets import compose_row, find_set, row_name_of
from dns_node.store.reader import LmdbReader
from dns_node.store.reseed import GAP_MAX, GAP_MIN, Seed, known_serials, reseed
from dns_node.store.rows import AccountRow, LoginSession, Member, StoredLink
from dns_node.wire.names import parse_name, spell_name
from dns_node.wire.rrtypes import CNAME
from dns_node.wire.soa import is_later, serial_after, with_serial
from tests.cluster.operations.commands import NOW_MS, add, candidates, command, remove
from tests.cluster.operations.test_copied_zones import change, copy
from tests.cluster.operations.test_undo import plain
from tests.cluster.operations.test_zone_files import whole, zone_file
from tests.features.backups.places import (
    CLUSTER,
    KEYS,
    backup_of,
    exported,
    is_sound,
    place,
    reading,
    restore,
    starting,
    store_in,
)
from tests.fork_server import run
from tests.model.test_store_against_dict import QUICK, commands
from tests.other_user import nobody, reachable_folder
from tests.worlds import WORLD

APEX = parse_name("example.com")
EXAMPLE = candidates("example.com")


@pytest.fixture
def made(tmp_path):
    """A backup of four changes: revisions 2 to 5, an hour apart."""
    with store_in(tmp_path / "old") as store:
        for hours, operation in enumerate((
            add("www.example.com A 192.0.2.1"),
            add("www.example.com A 192.0.2.2"),
            PutKey("k", "v"),
            remove("www.example.com A"),
        )):  # fmt: skip
            at_ms = NOW_MS + hours * 3_600_000
            store.apply(command(operation, candidates=EXAMPLE, proposed_at_ms=at_ms))
        # The clock of the node that made it was behind.
        store.do(PutToken(b"t" * 32, NOW_MS * 2))
    return backup_of(tmp_path / "old", tmp_path / "b")


def addresses(view):
    header = view.zone(APEX)
    node = None if header is None else view.node(header.zone_id, parse_name("www.example.com"))
    return [] if not node else [rdata[-1] for rdata in node[1].rdatas]


def test_the_first_start_has_the_settings_of_the_cluster(tmp_path):
    with store_in(tmp_path / "old") as store:
        store.do(PutSetting("access.query", '["10.0.0.0/8"]'))
    restore(str(backup_of(tmp_path / "old", tmp_path / "b")), place(tmp_path / "new"), None)
    assert read_cached_settings(str(tmp_path / "new")) == {"access.query": '["10.0.0.0/8"]'}


def test_a_restored_directory_is_a_new_cluster_of_one_that_a_node_starts_on(made, tmp_path):
    new = tmp_path / "new"
    restore(str(made), place(new), None)
    identity, key = open_identity(new, "0"), open_key(new, WORLD.rng).fingerprint
    with starting(new) as (machine, journal):
        assert machine.members() == {"0": (key, "voter")}
        assert journal.voters() == {"0"} and not journal.is_new
        assert journal.last_index == machine.applied()[0]
    with reading(new) as snapshot:
        assert snapshot.cluster_uuid() == identity.cluster_uuid not in ("", CLUSTER)
        assert list(snapshot.members()) == [Member("0", key, "voter", "127.0.0.1:4321")]
        assert list(snapshot.tokens()) == [], "a token of the old cluster opens no door here"
        assert snapshot.value("k") == "v" and addresses(snapshot) == []
        last = snapshot.history(snapshot.revision())
        assert last.interface == "restore" and CLUSTER in last.others[0]
    assert is_sound(new)


@pytest.mark.parametrize("keys", [KEYS, None])
def test_a_restored_cluster_is_quiet_because_the_old_one_may_still_run(made, tmp_path, keys):
    report = restore(str(made), place(tmp_path / "new"), None, keys)
    assert f"SETTINGS {QUIET.name} false" in report[-1]
    with reading(tmp_path / "new") as snapshot:
        assert snapshot.setting(QUIET.name) == "true"


@pytest.mark.parametrize("keys", [KEYS, None])
def test_a_zone_keeps_its_access_list(tmp_path, keys):
    access = PutSetting("zone_access example.com.", '{"transfer_from":["192.0.2.53"]}')
    with store_in(tmp_path / "old") as store:
        store.apply(command(add("www.example.com A 192.0.2.1"), access, candidates=EXAMPLE))
    restore(str(backup_of(tmp_path / "old", tmp_path / "b")), place(tmp_path / "new"), None, keys)
    with reading(tmp_path / "new") as snapshot:
        assert list(snapshot.access_lists()) == [(access.name, access.value)]
    assert is_sound(tmp_path / "new")


@pytest.mark.parametrize("keys", [KEYS, None])
def test_domain_sets_are_restored(tmp_path, keys):
    row = PutSetting(row_name_of("example.net"), compose_row({"example.net": "@far"}))
    with store_in(tmp_path / "old") as store:
        store.apply(command(row))
    restore(str(backup_of(tmp_path / "old", tmp_path / "b")), place(tmp_path / "new"), None, keys)
    with reading(tmp_path / "new") as snapshot:
        assert find_set(snapshot.setting, "example.net") == "@far"
    assert is_sound(tmp_path / "new")


def test_links_and_sessions_end_but_the_account_stays(tmp_path):
    account = AccountRow("", ("zones",), password="hash")
    used = replace(account, links=(StoredLink("a", NOW_MS),), sessions=(LoginSession("b", NOW_MS),))
    with store_in(tmp_path / "old") as store, store.writer.begin() as transaction:
        transaction.put_account("anna", used)
    restore(str(backup_of(tmp_path / "old", tmp_path / "b")), place(tmp_path / "new"), None)
    with reading(tmp_path / "new") as snapshot:
        assert snapshot.accounts() == [("anna", account)]
    assert is_sound(tmp_path / "new")


def test_two_restores_of_one_backup_are_two_clusters(made, tmp_path):
    for name in "xy":
        restore(str(made), place(tmp_path / name), None)
    a, b = (open_identity(tmp_path / name) for name in "xy")
    assert a.cluster_uuid != b.cluster_uuid


@pytest.mark.parametrize(
    ("as_of", "expected"),
    [
        ("0", ([], None)),
        ("2", ([1], None)),
        ("3", ([1, 2], None)),
        ("4", ([1, 2], "v")),
        ("6", ([], "v")),
        ("2026-09-21T14:13:20Z", ([1], None)),
        ("2026-09-21 15:13:19.999", ([1], None)),
        ("2026-09-21T15:13:20", ([1, 2], None)),
        ("2026-09-21T17:13:20+02:00", ([1, 2], None)),
        ("2026-09-21T17:13:19Z", ([1, 2], "v")),
        ("2099-01-01", ([], "v")),
        ("21 Sep 2026 at 17:13 +02:00", ([1], None)),
        ("in 70 years", ([], "v")),
    ],
)
def test_as_of_takes_a_revision_or_a_time(made, tmp_path, as_of, expected):
    new = tmp_path / "new"
    restore(str(made), place(new), as_of)
    with reading(new) as snapshot:
        assert (addresses(snapshot), snapshot.value("k")) == expected
    assert is_sound(new)


@pytest.mark.parametrize(
    ("as_of", "why"),
    [
        ("7", "The last revision here is 6"),
        ("1990-01-01", "before revision 1"),
        ("100y ago", "before revision 1"),
    ],
)
def test_what_history_does_not_reach_is_refused_and_leaves_nothing(made, tmp_path, as_of, why):
    with pytest.raises(InputError, match=why):
        restore(str(made), place(tmp_path / "new"), as_of)
    assert os.listdir(tmp_path / "new") == ["lock"]
    restore(str(made), place(tmp_path / "new"), None)


def test_an_unknown_time_is_refused_before_anything_is_made(made, tmp_path):
    with pytest.raises(InputError):
        restore(str(made), place(tmp_path / "new"), "soon")
    assert not (tmp_path / "new").exists()


def test_trimmed_history_is_said_to_begin_where_it_does(tmp_path, monkeypatch):
    monkeypatch.setattr(members, "NEWEST_KEPT", 1)
    with store_in(tmp_path / "old") as store:
        for number in range(5):
            store.do(PutKey("k", str(number)))
        store.do(Trim(4))
    file = backup_of(tmp_path / "old", tmp_path / "b")
    with pytest.raises(InputError, match=r"earliest .* is 3"):
        restore(str(file), place(tmp_path / "new"), "2")
    restore(str(file), place(tmp_path / "new"), "3")
    with reading(tmp_path / "new") as snapshot:
        assert snapshot.value("k") == "1"


def test_a_directory_that_holds_anything_is_refused_and_left_alone(made, tmp_path):
    new = tmp_path / "new"
    restore(str(made), place(new), None)
    before = {path: path.read_bytes() for path in new.rglob("*") if path.is_file()}
    with pytest.raises(InputError, match="is not empty: it holds cluster.keys, journal, node.json"):
        restore(str(made), place(new), None)
    assert {path: path.read_bytes() for path in new.rglob("*") if path.is_file()} == before


def test_a_damaged_backup_is_refused_and_leaves_nothing(made, tmp_path):
    octets = bytearray(made.read_bytes())
    octets[9000] ^= 1
    made.write_bytes(octets)
    with pytest.raises(InputError, match="is damaged: octets 0 to"):
        restore(str(made), place(tmp_path / "new"), None)
    assert os.listdir(tmp_path / "new") == ["lock"]


@pytest.mark.parametrize("serial", [1, 1_700_000_000, 2021030401, 4_000_000_000])
@pytest.mark.parametrize("gap", [GAP_MIN, GAP_MAX])
def test_a_raised_serial_is_later_than_the_backups_and_than_later_changes(tmp_path, serial, gap):
    today = 2026122901
    with store_in(tmp_path) as store:
        store.do(whole(zone_file(serial)))
        seed = Seed("new", Member("0", "key", "voter", ""), NOW_MS, "", "", "", gap, today)
        with store.writer.begin() as transaction:
            reseed(transaction, seed, known_serials(transaction))
            raised = transaction.zone(APEX).serial
    assert is_later(raised, serial) and is_later(raised, serial_after(serial, today) + 1000)


def test_a_secondary_zone_keeps_the_serial_that_belongs_to_its_restored_contents(tmp_path):
    with store_in(tmp_path / "old") as store:
        first = copy(store, 7, "www A 192.0.2.1").revision
        later = with_serial(store.rrset("example.com SOA"), 8)
        assert store.do(change("follow", [(APEX, later)])).changed
    file = backup_of(tmp_path / "old", tmp_path / "b")
    for as_of, serial in ((None, 8), (str(first), 7)):
        restore(str(file), place(tmp_path / str(serial)), as_of)
        with reading(tmp_path / str(serial)) as snapshot:
            assert snapshot.zone(APEX).serial == serial


def test_a_zone_that_is_made_anew_after_a_restore_goes_on_from_its_last_serial(tmp_path):
    with store_in(tmp_path / "old") as store:
        store.do(add("www.example.com A 192.0.2.1"), candidates=EXAMPLE, serial_floor=2026112100)
        store.do(DropZone(APEX))
    file = backup_of(tmp_path / "old", tmp_path / "b")
    restore(str(file), place(tmp_path / "new", serial_gap=500), None)
    with reading(tmp_path / "new") as snapshot:
        assert snapshot.retired_serial(APEX) == 2026112100 + 500
    restore(str(file), place(tmp_path / "earlier"), "2")
    with reading(tmp_path / "earlier") as snapshot:
        assert snapshot.zone(APEX).serial >= 2026112100 + 1_000_000


def test_a_full_disk_is_said_and_leaves_nothing(made, tmp_path, monkeypatch):
    def full(*_):
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(restoring, "sync_directory", full)
    with pytest.raises(StoreError, match="No space left"):
        restore(str(made), place(tmp_path / "new"), None)
    assert os.listdir(tmp_path / "new") == ["lock"]


@pytest.mark.needs("root")
def test_what_root_restores_belongs_to_the_user_that_the_node_becomes(made, tmp_path, monkeypatch):
    assert made.stat().st_mode & 0o077 == 0, "only root reads the backup"
    with reachable_folder() as folder:
        new = folder / "new"
        restore(str(made), place(new, user=nobody().name), None)
        assert {path.stat().st_uid for path in [new, *new.rglob("*")]} == {nobody().uid}


@pytest.mark.needs("root")
def test_root_follows_no_link_that_the_owner_of_the_data_directory_has_made(made, tmp_path):
    precious = tmp_path / "precious"
    with reachable_folder() as folder:
        new = folder / "new"
        for name in ("lock", "store"):
            precious.write_text("precious")
            new.mkdir()
            (new / name).symlink_to(precious)
            os.chown(new, nobody().uid, nobody().gid)
            with pytest.raises(InputError):
                restore(str(made), place(new), None)
            assert precious.read_text() == "precious"
            (new / name).unlink()
            (new / "lock").unlink(missing_ok=True)
            new.rmdir()


def test_a_gap_that_serial_arithmetic_can_not_bear_is_refused(made, tmp_path):
    for gap in (0, 1 << 31):
        with pytest.raises(InputError, match="serial-gap"):
            restore(str(made), place(tmp_path / "new", serial_gap=gap), None)


@pytest.mark.long
@QUICK
@given(st.lists(st.one_of(commands(), st.integers(1, 8)), min_size=1, max_size=9), st.data())
def test_every_revision_comes_back_as_it_was_with_later_serials(tmp_path_factory, asked, data):
    folder = tmp_path_factory.mktemp("as-of")
    states, published = {}, {}
    with store_in(folder / "old") as store:
        for step in asked:
            if isinstance(step, int):
                # UNDO of an earlier revision brings dropped zones and their rows back.
                try:
                    operations, conditions = undo_command_parts(store.reader, step)
                except InputError:
                    continue
                step = command(*operations, preconditions=conditions)
            assert store.apply(step) is not None
            revision = store.reader.revision()
            states[revision] = plain(store.reader), [store.reader.value(k) for k in "kl"]
            for apex, header in store.reader.zones():
                published.setdefault(apex, set()).add(header.serial)
        states.setdefault(1, ({}, [None, None]))
    revision = data.draw(st.sampled_from(sorted(states)))
    new = folder / "new"
    keys = data.draw(st.sampled_from([KEYS, None]))
    restore(str(backup_of(folder / "old", folder / "b")), place(new), str(revision), keys)
    assert is_sound(new)
    with reading(new) as snapshot:
        assert (plain(snapshot), [snapshot.value(k) for k in "kl"]) == states[revision]
        for apex, header in snapshot.zones():
            assert all(is_later(header.serial, serial) for serial in published[apex])
        for apex, serials in published.items():
            if snapshot.zone(apex) is None:
                assert all(is_later(snapshot.retired_serial(apex), serial) for serial in serials)
    with starting(new) as (machine, _):
        outcome = _apply(machine, add("again.example.com A 192.0.2.9"))
        assert isinstance(outcome, Applied)


@pytest.mark.parametrize("keys", [KEYS, None])
def test_names_come_back_in_their_letter_case(tmp_path, keys):
    owner, host = spell_name("Www.example.com"), spell_name("Host.Example.NET")
    with store_in(tmp_path / "old") as store:
        store.do(Add.of(owner, CNAME, 60, [host]), candidates=EXAMPLE)
    restore(str(backup_of(tmp_path / "old", tmp_path / "b")), place(tmp_path / "new"), None, keys)
    with reading(tmp_path / "new") as snapshot:
        found = snapshot.node(snapshot.zone(parse_name("example.com")).zone_id, owner.lower())[
            CNAME
        ]
    assert (found.spelled_owner, found.spelled_rdatas) == (owner, (host,))


def _apply(machine, operation):
    from dns_node.cluster.operations.command import compose_entry

    index, term = machine.applied()
    entry = compose_entry((command(operation, candidates=EXAMPLE),))
    ((_, outcome),) = machine.apply([(index + 1, term, entry)])
    return outcome


@pytest.mark.long
def test_the_command_line_restores_into_a_new_directory(made, tmp_path):
    new = tmp_path / "new"
    how = exported(tmp_path)
    both = run("restore", made, "--data-dir", new, "--unverified", *how)
    assert both.returncode == 78 and "choose --key FILE" in both.stderr, both
    done = run("restore", made, "--data-dir", new, "--as-of", "3", *how)
    assert done.returncode == 0 and "restored revision 3" in done.stdout, done
    again = run("restore", made, "--data-dir", new, *how)
    assert again.returncode == 78 and "is not empty" in again.stderr
    assert run("restore").returncode == 64
    reader = LmdbReader(new)
    assert addresses(reader) == [1, 2]
    reader.close()
