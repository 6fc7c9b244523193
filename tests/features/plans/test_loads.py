"""LOAD of several files and of tables, and `dns-node check` of zone files."""

import json
from pathlib import Path

import pytest

from dns_node.cli.check_command import check_command
from dns_node.diagnostics.errors import InputError
from dns_node.features.zone_files.one_revision import ZONES_MAX
from tests.features.plans.conftest import User, write_zone
from tests.worlds import WORLD


def write_zones(count: int, address: str = "192.0.2.1") -> list[str]:
    return [str(write_zone(f"z{n}.test", f"www A {address}\n")) for n in range(count)]


@pytest.mark.parametrize("rules", [(), ("allow all",)])
def test_names_from_a_shell_make_one_revision(me, rules):
    user, before = User(me.node, *rules), me.revision
    for address in "192.0.2.1", "192.0.2.2":
        assert user.run("LOAD", *write_zones(3, address)).exit_status == 0
    assert me.revision == before + 2 and me.values("www.z2.test") == ["192.0.2.2"]
    user.do("UNDO")
    assert me.values("www.z0.test") == me.values("www.z2.test") == ["192.0.2.1"]


def test_a_name_with_spaces_is_still_one_file(me):
    write_zone("a.test").rename("my zone")
    assert me.run("LOAD", "my", "zone").exit_status == 0


def test_a_bad_or_missing_file_stops_all_unless_they_are_loaded_separately(me):
    me.refuses("LOAD", *write_zones(2), "missing.zone")
    write_zone("bad.test", "www A nonsense\n")
    me.refuses("LOAD zones/*.zone")
    assert me.run("LOAD zones/*.zone separately").exit_status == 1 and me.values("www.z1.test")


def test_a_guarded_load_takes_all_files_or_none(me):
    write_zones(2)
    me.do("LOAD zones/*.zone")
    write_zones(2, "192.0.2.2")
    me.refuses(f"LOAD zones/*.zone if-revision={me.revision - 1}")
    me.do(f"LOAD zones/*.zone if-revision={me.revision}")
    assert me.values("www.z0.test") == me.values("www.z1.test") == ["192.0.2.2"]


def test_too_many_files_are_refused_if_guarded_and_otherwise_loaded_in_batches(me):
    write_zones(ZONES_MAX + 1)
    me.refuses(f"LOAD zones/*.zone if-revision={me.revision}")
    status, loaded = me.document("LOAD zones/*.zone")
    assert status == 0 and loaded["notes"] and loaded["extent"]["zones_created"] == ZONES_MAX + 1


def test_a_preview_shows_every_record_and_no_change_where_there_is_none(me):
    write_zones(40)
    me.do("LOAD zones/*.zone")
    (change,) = me.document("LOAD zones/*.zone replace dry-run")[1]["changes"]
    assert not change["changed"]
    write_zones(40, "192.0.2.2")
    assert len(me.document("LOAD zones/*.zone replace dry-run")[1]["extent"]["first"]) == 80


def test_several_files_for_a_view_make_one_revision(me):
    write_zones(2)
    me.do("LOAD zones/*.zone", "VIEW add lan 10.0.0.0/8")
    before = me.revision
    assert me.run("LOAD", *write_zones(2, "10.0.0.1"), "view=lan").exit_status == 0
    assert me.revision == before + 1 and me.values("www.z1.test", "A", "view=lan") == ["10.0.0.1"]


def test_an_account_loads_only_its_own_zones_and_files(me):
    team = User(me.node, "allow create, apex, update on z0.test")
    own, other = write_zones(2)
    me.do(f"LOAD {other}")
    team.refuses(f"LOAD {other}")
    team.do(f"LOAD {own}")
    # `ctl` sends no file from outside the folder, although this node could open it.
    Path("part").write_text("secret A 192.0.2.1\n")
    write_zone("z0.test", "$INCLUDE link\n")
    Path("zones/link").symlink_to("../part")
    team.refuses(f"LOAD {own}")


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("a.test.csv", "\ufeffName,Type,Value,TTL\r\nnew,A,192.0.2.7,60\r\n"),
        ("a.test.tsv", "new\tA\t192.0.2.7\n"),
        ("a.test.md", "| Name | Type | Value |\n|---|---|---|\n| new | A | 192.0.2.7 |\n"),
        ("records.csv", "Zone;Name;Type;Value\nb.test;new;A;192.0.2.8\na.test;new;A;192.0.2.7\n"),
        ("records.csv", "Name,Type,Value\nnew.a.test,A,192.0.2.7\n"),
    ],
)
def test_a_table_is_merged_and_leaves_the_soa_and_ns_records(me, name, text):
    me.do(f"LOAD {write_zone('a.test')}")
    Path(name).write_text(text, newline="")
    me.do(f"LOAD {name} merge")
    assert me.values("new.a.test") == ["192.0.2.7"] and me.values("www.a.test")
    assert me.values("a.test", "NS") == ["ns.example.net."]
    assert "admin.a.test." in me.values("a.test", "SOA")[0]


def test_a_wrong_row_is_named(me):
    Path("a.test.csv").write_text("Name,Type,Value\nwww,A,192.0.2.1\nbad,A,nonsense\n")
    assert "a.test.csv:3" in me.refuses("LOAD a.test.csv")


@pytest.mark.parametrize("words", [["zones"], ["zones/a.test.zone"], ["-c", "config.json"]])
def test_check_finds_mistakes_in_zone_files(admin, words):
    node = {"query_loc": "127.0.0.1:5300", "raft_loc": "127.0.0.1:5301"}
    config = {"nodes": {"0": node}, "zone_files": ["zones/*.zone"]}
    Path("config.json").write_text(json.dumps(config))
    write_zone("a.test")
    assert check_command(words, WORLD) == 0
    write_zone("a.test", "www A nonsense\n")
    with pytest.raises(InputError, match="a.test.zone:5"):
        check_command(words, WORLD)
