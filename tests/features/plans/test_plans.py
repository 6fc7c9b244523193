"""EXPORT all, PLAN and APPLY on a folder of zone files."""

import json
import shutil
from pathlib import Path

import pytest

from dns_node.features.zone_files.one_revision import ZONES_MAX
from dns_node.interfaces.console.file_transfer import answer_node
from dns_node.service.actions.replies import DIFFERS
from dns_node.service.changes.preparation import EDITS_MAX
from tests.features.plans.conftest import HEAD, User, edit, write_zone
from tests.resolver.signed_zone import SignedZone

A, B = "zones/a.test.zone", "zones/b.test.zone"
VIEW = "zones/views/lan/a.test.zone"


@pytest.fixture
def exported(me: User) -> User:
    """Two zones, one with a view and a comment, and their export."""
    me.do(
        "ADD: www.a.test 300 A 192.0.2.1", "ADD: Mail.a.test 300 A 192.0.2.25",
        "ADD: www.b.test 300 A 192.0.2.1", "COMMENT www.a.test A the shop",
        "VIEW add lan 10.0.0.0/8", "ADD: www.a.test A 10.0.0.1 view=lan",
        "HIDE mail.a.test view=lan", "EXPORT all zones",
    )  # fmt: skip
    return me


def assert_settled(user: User) -> None:
    before = user.revision
    user.do("PLAN zones prune", "APPLY zones prune")
    assert user.revision == before


def test_an_export_that_is_applied_again_changes_nothing(exported):
    assert Path(VIEW).exists()
    assert_settled(exported)


def test_an_export_brings_back_deleted_zones_with_views_and_comments(exported):
    exported.do("DROP a.test force", "DROP b.test force", "APPLY zones")
    assert exported.values("www.a.test", "A", "view=lan") == ["10.0.0.1"]
    assert exported.values("mail.a.test", "A", "view=lan") == []
    assert "the shop" in exported.do("SHOW www.a.test")
    assert_settled(exported)


def test_files_as_people_save_them_are_the_same(exported):
    for path in map(Path, (A, VIEW)):
        text = path.read_text().replace("www ", "WWW ").replace("\n", "\r\n")
        path.write_bytes(text.encode("utf-8-sig"))
    assert_settled(exported)


def test_all_zones_change_in_one_revision_that_one_undo_reverses(exported):
    for path in A, B:
        edit(path, "192.0.2.1", "198.51.100.1")
    edit(VIEW, "$HIDE mail.a.test.", "")
    write_zone("c.test")
    before = exported.revision
    assert exported.run("PLAN zones").exit_status == DIFFERS and exported.revision == before
    exported.do("APPLY zones")
    assert exported.revision == before + 1
    assert exported.values("www.b.test") == ["198.51.100.1"] and exported.values("www.c.test")
    assert exported.values("mail.a.test", "A", "view=lan")
    assert_settled(exported)
    exported.do("UNDO")
    assert exported.values("www.b.test") == ["192.0.2.1"] and not exported.values("www.c.test")
    assert not exported.values("mail.a.test", "A", "view=lan")


@pytest.mark.parametrize("line", ["bad A nonsense", "www CNAME other", "; dns-node: ignor x"])
def test_one_bad_file_stops_all(exported, line):
    edit(A, "192.0.2.1", "198.51.100.1")
    Path(B).write_text(f"{Path(B).read_text()}{line}\n")
    for verb in "PLAN", "APPLY":
        assert "b.test.zone:" in exported.refuses(f"{verb} zones")


def test_a_plan_shows_every_record(me):
    write_zone("a.test", "".join(f"h{n} A 10.0.0.{n}\n" for n in range(208)))
    me.do("APPLY zones")
    edit(A, "10.0.0.", "10.0.1.")
    lines = me.run("PLAN zones").lines
    assert [sum(line.startswith(sign) for line in lines) for sign in ("  -", "  +")] == [208, 208]
    status, plan = me.document("PLAN zones")
    assert (status, len(plan["changes"])) == (DIFFERS, 208)
    assert not any(each["drift"] for each in plan["changes"])


def test_a_drift_names_its_author_and_an_edit_of_a_file_is_none(exported):
    anna = User(exported.node, name="anna", interface="http")
    anna.do("REPLACE: www.b.test A 192.0.2.9", "ADD: new.b.test A 192.0.2.8")
    anna.do("REMOVE: www.a.test A view=lan")
    edit(A, "192.0.2.25", "192.0.2.26")
    changes = exported.document("PLAN zones")[1]["changes"]
    drifts = {c["name"]: c["last_change"]["actor"] for c in changes if c["drift"]}
    assert drifts == dict.fromkeys(["www.b.test.", "new.b.test.", "www.a.test."], "anna")
    assert sum("anna" in line for line in exported.run("PLAN zones").lines) == 3


@pytest.mark.parametrize("is_json", [False, True])
def test_a_saved_plan_holds_only_while_its_data_does(exported, is_json):
    edit(A, "192.0.2.1", "198.51.100.1")
    lines = exported.run("PLAN zones").lines
    text = json.dumps(exported.document("PLAN zones")[1]) if is_json else "\n".join([*lines, ""])
    Path("saved").write_text(text)
    exported.do("REPLACE: www.a.test A 192.0.2.2")
    exported.refuses("APPLY zones plan=saved")
    exported.do("UNDO")
    edit(B, "192.0.2.1", "192.0.2.3")
    exported.refuses("APPLY zones plan=saved")
    edit(B, "192.0.2.3", "192.0.2.1")
    exported.refuses(f"APPLY zones plan={A}")
    User(exported.node, interface="dns").do("ADD: laptop.a.test A 10.0.0.7")
    exported.do("APPLY zones plan=saved")
    assert exported.values("www.a.test") == ["198.51.100.1"]


DHCID = "AAIBY2/AuCccgoJbsaxcQc9TUapptP69lOjxfNuVAA2kjEA="
MAINTAINED = {
    "lease": ("http", "ADD: pc.a.test A 10.0.0.7", f"ADD: pc.a.test DHCID {DHCID}"),
    "update": ("dns", "ADD: pc.a.test A 10.0.0.7"),
    "challenge": ("http", "ADD: _acme-challenge.a.test TXT token"),
    "pool": ("ctl", "POOL pc.a.test 192.0.2.7"),
}  # fmt: skip


@pytest.mark.parametrize("kind", MAINTAINED)
def test_maintained_records_are_neither_exported_nor_removed(exported, kind):
    interface, *lines = MAINTAINED[kind]
    User(exported.node, interface=interface).do(*lines)
    assert_settled(exported)
    exported.do("EXPORT all zones")
    records = [line for line in Path(A).read_text().splitlines() if not line.startswith(";")]
    assert not any(line.startswith(("pc", "_acme")) for line in records)
    assert_settled(exported)


def test_a_lease_stays_one_when_a_person_changes_its_ttl(exported):
    User(exported.node, interface="dns").do("ADD: pc.a.test 600 A 10.0.0.7")
    exported.do("REPLACE: pc.a.test 60 A 10.0.0.7")
    assert_settled(exported)


def test_an_export_protects_a_lease_whatever_the_history_says_later(exported):
    User(exported.node, interface="dns").do("ADD: pc.a.test A 10.0.0.7")
    exported.do("EXPORT all zones", "REPLACE: pc.a.test A 10.0.0.8")
    assert_settled(exported)


def test_a_file_can_ignore_names(exported):
    exported.do("ADD: pc.dhcp.a.test A 10.0.0.7", "ADD: dhcp.a.test A 10.0.0.8")
    Path(A).write_text(f"{Path(A).read_text()}; dns-node: ignore *.dhcp\n")
    exported.do("APPLY zones")
    assert exported.values("pc.dhcp.a.test") and not exported.values("dhcp.a.test")


def test_ptr_records_follow_a_renumbering(exported):
    write_zone("2.0.192.in-addr.arpa", "")
    exported.do("APPLY zones", "REVERSE a.test on", "EXPORT all zones")
    edit(A, "192.0.2.25", "192.0.2.26")
    exported.do("APPLY zones")
    assert exported.values("192.0.2.1", "PTR") and not exported.values("192.0.2.25", "PTR")
    assert_settled(exported)


def test_a_zone_signed_here_stays_signed(exported, signing, admin):
    exported.do("DNSSEC a.test on", "DELEGATE sub.a.test", "EXPORT all zones")
    assert "RRSIG" not in Path(A).read_text()
    assert_settled(exported)
    edit(A, "192.0.2.1", "198.51.100.1")
    edit(VIEW, "10.0.0.1", "10.0.0.2")
    exported.do("APPLY zones")
    assert exported.values("www.a.test", "RRSIG")
    assert_settled(exported)
    for query, is_signed in ("", False), ("?signatures=true", True):
        assert (b"RRSIG" in admin.raw("GET", f"/v1/zones/a.test/file{query}").octets) == is_signed


def test_the_signatures_of_another_signer_are_left_out_only_on_request(me, admin):
    Path(A).write_text(SignedZone("a.test.", "www A 192.0.2.1").text())
    me.do("APPLY zones")
    for query, is_signed in ("", True), ("?signatures=false", False):
        assert (b"RRSIG" in admin.raw("GET", f"/v1/zones/a.test/file{query}").octets) == is_signed


def test_a_zone_signed_elsewhere_is_replaced_whole_and_never_unsigned(me):
    Path(A).write_text(SignedZone("a.test.", "www A 192.0.2.1").text())
    me.do("APPLY zones", "EXPORT all zones")
    assert_settled(me)
    Path(A).write_text(SignedZone("a.test.", "www A 192.0.2.2", serial=2).text())
    me.do("APPLY zones")
    assert me.values("www.a.test") == ["192.0.2.2"]
    assert_settled(me)
    write_zone("a.test")
    me.refuses("APPLY zones")


def test_the_export_of_a_legacy_zone_with_a_cname_beside_data_is_readable(me):
    Path("zf0.txt").write_text("www.a.test A 192.0.2.1\nwww.a.test CNAME b.test\n")
    me.do("LOAD zf0.txt", "EXPORT all zones")
    assert_settled(me)


def test_zones_and_views_without_files_go_only_with_prune(exported):
    Path(B).unlink()
    shutil.rmtree("zones/views")
    before = exported.revision
    exported.do("PLAN zones", "APPLY zones")
    assert exported.revision == before
    exported.do("APPLY zones prune")
    assert not exported.values("www.b.test")
    assert exported.values("www.a.test", "A", "view=lan") == ["192.0.2.1"]
    Path(A).unlink()
    exported.refuses("APPLY zones prune force")
    exported.refuses("APPLY missing prune force")


def test_a_mass_removal_is_planned_but_needs_force(me):
    write_zone("a.test", "$GENERATE 1-200 h$ A 10.0.0.$\n")
    me.do("APPLY zones")
    write_zone("a.test")
    assert me.run("PLAN zones").exit_status == DIFFERS
    me.refuses("APPLY zones")
    me.do("APPLY zones force")


def test_too_many_zones_are_refused(me):
    for number in range(ZONES_MAX + 1):
        write_zone(f"z{number}.test", "")
    me.refuses("APPLY zones")


def test_more_record_sets_than_a_transaction_takes_fit(me):
    for zone in "a.test", "b.test":
        write_zone(zone, f"$GENERATE 0-{EDITS_MAX // 2} h$ A 10.0.0.1\n")
    me.do("APPLY zones")
    User(me.node, interface="dns").do("ADD: pc.a.test A 10.0.0.7")
    for path in A, B:
        edit(path, "10.0.0.1", "10.0.0.2")
    me.do("APPLY zones")
    assert me.values("h7.b.test") == ["10.0.0.2"] and me.values("pc.a.test")
    assert_settled(me)


def test_an_account_works_within_its_rights(exported):
    team = User(exported.node, "allow read on a.test", "allow update on a.test names www.a.test")
    assert "192.0.2.1" not in team.refuses("PLAN zones")
    shutil.rmtree("zones")
    team.do("EXPORT all zones")
    assert not Path(B).exists() and "b.test" not in team.do("PLAN zones prune")
    edit(A, "192.0.2.1", "198.51.100.1")
    team.do("APPLY zones prune")
    edit(A, "192.0.2.25", "192.0.2.26")
    assert team.run("PLAN zones").exit_status == DIFFERS
    team.refuses("APPLY zones")
    assert exported.values("www.b.test")


def test_the_http_interface_takes_the_files_that_it_gives(exported, admin):
    files = admin.ask("GET", "/v1/zone-files")[1]["files"]
    assert admin.ask("POST", "/v1/plan", {"files": files})[1]["differs"] is False
    files["b.test.zone"] += "$INCLUDE parts/more\n"
    files["parts/more"] = "more 60 A 192.0.2.4\n"
    plan = admin.ask("POST", "/v1/plan", {"files": files})[1]
    assert admin.ask("POST", "/v1/apply", {"files": files, "plan": "0" * 32})[0] == 409
    status, applied = admin.ask("POST", "/v1/apply", {"files": files, "plan": plan["id"]})
    assert (status, applied["change"]["changed"]) == (200, True)
    assert exported.values("more.b.test")


def test_an_account_can_include_no_file_of_the_node(admin, tmp_path):
    (tmp_path / "part").write_text("secret A 192.0.2.1\n")
    files = {"a.test.zone": f"{HEAD}$INCLUDE {tmp_path}/part\n"}
    assert admin.ask("POST", "/v1/plan", {"files": files})[0] == 422


@pytest.mark.parametrize(
    ("line", "folder", "path"),
    [
        ("EXPORT all zones", "zones", "../a.zone"),
        ("EXPORT all zones", "zones", "link/a.zone"),
        ("EXPORT all zones", "zones", ".git/a.zone"),
        ("EXPORT all zones", "zones", "Makefile"),
        ("EXPORT all zones", "other", "a.zone"),
        ("PLAN zones", "zones", "a.zone"),
    ],
)
def test_ctl_writes_only_zone_files_into_the_named_folder(admin, tmp_path, line, folder, path):
    (tmp_path / "other").mkdir()
    Path("zones/link").symlink_to(tmp_path / "other")
    wanted = {"send": folder, "octets_max": 0, "is_folder": True, "write": {path: "text"}}
    assert next(answer_node(line, wanted, 0))["omission"]
    assert not Path(folder, path).exists()
