"""Plans that are applied later, and plans while other changes are pending."""

import json
from contextlib import closing
from pathlib import Path

import pytest

from dns_node.features.schedule.steps import LOW_TTL_S
from tests.features.plans.conftest import User, edit, write_zone
from tests.features.schedule.test_schedule import Node
from tests.interfaces.http.conftest import Client
from tests.service.signed_node import DAY_S, HOUR_S

A, B = "zones/a.test.zone", "zones/b.test.zone"
OLD, NEW = "192.0.2.1", "192.0.2.2"


@pytest.fixture
def me(tmp_path, monkeypatch):
    with closing(Node(tmp_path, monkeypatch)) as node:
        monkeypatch.chdir(tmp_path)
        Path("zones").mkdir()
        write_zone("a.test", f"www A {OLD}\nold TXT kept\n")
        write_zone("b.test")
        user = User(node)
        user.do("APPLY zones")
        yield user


def applies_nothing(me):
    before = me.revision
    me.do("PLAN zones", "APPLY zones")
    return me.revision == before


def test_a_plan_is_applied_at_its_time_and_not_by_a_later_apply(me):
    node = me.node
    edit(A, OLD, NEW)
    edit(B, OLD, f"{NEW}\n; comment www.b.test. A: moved")
    me.do("APPLY zones at in 1d")
    for seconds, expected in (
        (HOUR_S, (300, OLD)),
        (23 * HOUR_S - 400, (LOW_TTL_S, OLD)),
        (400, (300, NEW)),
    ):
        node.wait(seconds)
        assert node.has() == node.has(zone="b.test") == expected
        assert applies_nothing(me)
    assert node.is_over() and "moved" in me.do("EXPORT b.test")
    edit(A, NEW, "192.0.2.3")
    assert [each["drift"] for each in me.document("PLAN zones")[1]["changes"]] == [False]


def test_a_plan_for_a_while_is_reversed(me):
    edit(A, "old TXT", "new TXT")
    me.do("APPLY zones for 1h")
    assert me.values("new.a.test", "TXT") and not me.values("old.a.test", "TXT")
    me.node.wait(HOUR_S)
    assert me.values("old.a.test", "TXT") and not me.values("new.a.test", "TXT")


def test_a_plan_with_a_new_zone_is_not_scheduled(me):
    write_zone("c.test")
    me.refuses("APPLY zones at tomorrow")


def test_temporary_changes_are_neither_exported_nor_taken_back(me):
    me.do(
        "ADD: www.a.test A 192.0.2.7 for 1h",
        "ADD: www.a.test A 192.0.2.8 for 2h",
        "REMOVE: old.a.test TXT for=2h",
        "REPLACE: www.b.test A 192.0.2.9 at in 400s for 1d",
    )
    for seconds in (1, 400, HOUR_S, DAY_S):
        me.node.wait(seconds)
        assert applies_nothing(me)
        me.do("EXPORT all zones")
    assert me.node.has() == me.node.has(zone="b.test") == (300, OLD) and me.node.is_over()
    assert me.values("old.a.test", "TXT")


def test_a_record_that_somebody_has_changed_meanwhile_is_a_drift(me):
    me.do(f"REPLACE: www.a.test A {NEW} for 1h", "REPLACE: www.a.test A 192.0.2.66", "APPLY zones")
    assert me.values("www.a.test") == [OLD]


@pytest.mark.parametrize(
    "line", ["PLAN zones", "APPLY zones", "REMOVE: www.a.test A dry-run", "REMOVE: www.a.test A"]
)
def test_a_change_that_dooms_a_pending_one_says_so_at_once(me, line):
    me.do(f"REPLACE: www.a.test A {NEW} at in 1d")
    (pending,) = me.node.pending()
    assert pending.id not in me.do("ADD: www.a.test TXT harmless")
    edit(A, OLD, "192.0.2.66")
    before = me.revision
    assert pending.id in "".join(me.run(line).lines)
    (listed,) = me.document("SCHEDULE list")[1]["changes"]
    assert bool(listed["problem"]) == (me.revision > before)


def drifts(me):
    return [each["drift"] for each in me.document("PLAN zones")[1]["changes"]]


def test_edits_of_files_are_no_drift_after_a_revert_an_undo_or_a_cancelled_change(me):
    edit(A, OLD, NEW)
    me.do("APPLY zones")
    edit(A, NEW, OLD)
    assert drifts(me) == [False]
    me.do(f"UNDO {me.revision}")
    edit(A, OLD, NEW)
    assert drifts(me) == [True]
    edit(A, NEW, "192.0.2.3")
    assert drifts(me) == [False]
    me.do("APPLY zones at in 400s")
    me.do(f"SCHEDULE cancel {me.node.pending()[0].id}")
    assert drifts(me) == [False]


def test_a_team_finds_its_own_scheduling_in_the_history_as_an_event(me):
    rule = "allow read, update on a.test names *.pay.a.test"
    team = Client(me.node, rule, name="pay")
    path = "/v1/rrsets/x.pay.a.test/A?at=tomorrow"
    change = team.ask("PUT", path, {"records": [NEW]})[1]["scheduled"]
    for user in me, User(me.node, rule, name="pay"):
        reply = user.do(f"HISTORY revision={me.revision} format=json")
        (row,) = json.loads(reply)["changes"]
        assert row["kind"] == "event" and change in row["description"]
    assert change not in User(me.node, rule, name="other").do("HISTORY format=json")
    assert "a.test." in User(me.node, rule).do("EXPORT all part")
