"""Keys that have a lifetime are replaced without an order."""

import pytest

from tests.service.background import run_tasks
from tests.service.signed_node import DAY_S, HOUR_S, SignedNode

ZONE = "example.com"
ALARM = f"rollover {ZONE}."


@pytest.fixture
def node(tmp_path, monkeypatch):
    made = SignedNode(tmp_path, monkeypatch)
    made.do(f"ADD: www.{ZONE} 60 A 192.0.2.1", f"DNSSEC {ZONE} on separate")
    made.wait(DAY_S)
    made.publish_ds(ZONE)
    yield made
    made.close()


def take_steps(node):
    for _ in range(5):
        node.restart_tasks()
        node.wait(2 * HOUR_S)


@pytest.mark.parametrize(
    "orders",
    [
        (),
        ("lifetime 1d --dry-run",),
        ("lifetime 1d", "lifetime unlimited"),
        ("lifetime 1d", "off force", "on"),
    ],
)
def test_keys_without_a_lifetime_stay(node, orders):
    for order in orders:
        node.do(f"DNSSEC {ZONE} {order}")
    node.wait(1000 * DAY_S)
    assert not node.state(ZONE).step and not node.state(ZONE).schedule


def test_a_zsk_is_replaced_again_and_again_without_the_operator(node):
    node.do(f"DNSSEC {ZONE} lifetime 1y", f"DNSSEC {ZONE} lifetime 30d zsk")
    due_s = node.now_s
    for _ in range(2):
        due_s += 30 * DAY_S
        zsk, ksk = node.rdatas(ZONE, "DNSKEY")
        node.wait(due_s - node.now_s - 1)
        assert not node.state(ZONE).step and not node.alarms.texts()
        node.wait(1)
        assert node.state(ZONE).step
        take_steps(node)
        new_zsk, new_ksk = node.rdatas(ZONE, "DNSKEY")
        assert new_zsk != zsk and new_ksk == ksk and not node.alarms.texts()


def test_a_ksk_rollover_is_announced_and_waits_for_the_registrar(node):
    node.do(f"DNSSEC {ZONE} lifetime 100d ksk")
    _, old = node.rdatas(ZONE, "DNSKEY")
    node.wait(93 * DAY_S - 1)
    assert not node.alarms.texts()
    node.wait(1)
    assert node.alarms.is_on(ALARM) and not node.state(ZONE).step
    run_tasks(node, *node.tasks, is_leading=False)
    assert not node.alarms.texts()
    node.wait(7 * DAY_S)
    take_steps(node)
    assert node.alarms.is_on(ALARM) and node.state(ZONE).is_waiting
    node.wait(50 * DAY_S)
    assert old in node.rdatas(ZONE, "DNSKEY")
    node.publish_ds(ZONE)
    take_steps(node)
    assert old not in node.rdatas(ZONE, "DNSKEY") and not node.alarms.texts()


def test_a_changed_lifetime_counts_from_the_same_time(node):
    node.do(f"DNSSEC {ZONE} lifetime 1y zsk")
    node.wait(10 * DAY_S)
    node.do(f"DNSSEC {ZONE} lifetime 11d zsk")
    assert node.state(ZONE).schedule[0].next_ms == (node.now_s + DAY_S) * 1000


def test_a_combined_key_inherits_the_lifetime_of_the_ksk(node):
    for order in ("lifetime 1y ksk", "lifetime 1d zsk", "roll combined"):
        node.do(f"DNSSEC {ZONE} {order}")
    for words in ("30d zsk", "1h", "6m", "90", "101y"):
        assert node.say(f"DNSSEC {ZONE} lifetime {words}").exit_status
    [only] = node.state(ZONE).schedule
    assert (only.key, only.lifetime_s) == ("csk", 365 * DAY_S)
