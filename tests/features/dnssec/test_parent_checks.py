"""A new leader compares each signed zone with the DS records of its parent, at a bounded rate."""

from contextlib import closing
from dataclasses import replace

import pytest

from dns_node.features.dnssec.rollovers import FIRST_PAUSE_S, LOOKUPS_MAX
from dns_node.service.keys.parent_ds import ParentDs
from tests.service.background import run_tasks
from tests.service.signed_node import DAY_S, HOUR_S, SignedNode

ZONE = "z.example"
ALARM = f"rollover {ZONE}."
RECORDS = frozenset([bytes.fromhex("30390d02" + "ab" * 32)])
WRONG = ParentDs(RECORDS, RECORDS, HOUR_S)


@pytest.fixture
def node(tmp_path, monkeypatch):
    """A node with a zone that has long been signed, and whose parent has a wrong DS record."""
    with closing(SignedNode(tmp_path, monkeypatch)) as made:
        made.do(f"ADD: www.{ZONE} 60 A 192.0.2.1", f"DNSSEC {ZONE} on")
        for _ in range(2):
            made.wait(DAY_S)
        made.parents[ZONE] = WRONG
        yield made


def pass_seconds(node, seconds):
    """Let *seconds* pass, in the intervals of the leader's tasks."""
    for _ in range(int(seconds) // 5):
        node.wait(5)


@pytest.mark.parametrize("is_member_lost", [False, True])
def test_a_new_leader_has_an_alarm_until_the_ds_record_fits(node, is_member_lost):
    if is_member_lost:
        own, other = (status := node.replica.status()).members
        members = own, replace(other, is_connected=False, silence_s=HOUR_S)
        node.replica.status = lambda: replace(status, members=members)
    node.restart_tasks()
    pass_seconds(node, FIRST_PAUSE_S)
    assert not node.alarms.texts()
    pass_seconds(node, 10)
    assert node.alarms.is_on(ALARM)
    node.publish_ds(ZONE)
    node.wait(60)
    assert not node.alarms.texts()


def test_a_node_that_leads_again_asks_again(node):
    run_tasks(node, *node.tasks, is_leading=False)
    pass_seconds(node, FIRST_PAUSE_S + 10)
    assert node.alarms.is_on(ALARM)


def test_a_parent_that_has_answered_is_not_asked_again(node):
    for _ in range(2):
        node.wait(DAY_S)
    assert not node.alarms.texts()


def test_a_parent_that_fails_is_asked_again_later(node):
    node.parents[ZONE] = ParentDs(problem="timeout")
    node.restart_tasks()
    pass_seconds(node, FIRST_PAUSE_S + 5)
    node.parents[ZONE] = WRONG
    pass_seconds(node, 30)
    assert not node.alarms.texts()
    pass_seconds(node, 60)
    assert node.alarms.is_on(ALARM)


def test_a_new_leader_asks_about_few_zones_at_a_time(node):
    for number in range(2 * LOOKUPS_MAX):
        zone = f"z{number}.example"
        node.do(f"ADD: www.{zone} 60 A 192.0.2.1", f"DNSSEC {zone} on")
        node.parents[zone] = WRONG
    node.wait(DAY_S)
    node.restart_tasks()
    pass_seconds(node, FIRST_PAUSE_S + 10)
    assert (
        0
        < sum(f"{zone}." in " ".join(node.alarms.texts()) for zone in node.parents)
        <= 2 * LOOKUPS_MAX
    )
    pass_seconds(node, 10)
    assert all(f"{zone}." in " ".join(node.alarms.texts()) for zone in node.parents)
