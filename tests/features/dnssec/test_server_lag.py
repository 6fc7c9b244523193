"""A key step waits for the secondary servers that are known to be behind."""

from contextlib import closing

import pytest

from dns_node.features.transfers.processes.exchange_control import SerialsFound, ServerSerial
from dns_node.features.transfers.secondary_serials import SecondarySerials
from dns_node.wire.soa import soa_serial
from tests.service.background import run_tasks
from tests.service.signed_node import DAY_S, HOUR_S, SignedNode

ZONE, SERVER = "z.example", "192.0.2.53:53"


class NodeWithSecondary(SignedNode):
    """A node whose secondary server is up to date, unless a test sets its `answer`."""

    def __init__(self, folder, monkeypatch):
        super().__init__(folder, monkeypatch)
        self.answer = None
        self._serials = self.features.get(SecondarySerials)
        self._serials.is_in_use = True
        self._serials.asking.add_listener(self._reply)

    def _reply(self, asked):
        answer = self.answer or self.current()
        self._serials.take(SerialsFound(asked.number, [[answer] for _ in asked.apexes]))

    def current(self, **more):
        """Return the answer of a server that has the zone as it is now."""
        return ServerSerial(SERVER, soa_serial(self.rdatas(ZONE, "SOA")[0]), **more)

    def count_keys(self):
        """Return the number of DNSKEY records."""
        return len(self.rdatas(ZONE, "DNSKEY"))


@pytest.fixture
def node(tmp_path, monkeypatch):
    """A node with a zone that has a KSK and a ZSK, and has long been signed."""
    with closing(NodeWithSecondary(tmp_path, monkeypatch)) as made:
        made.do(f"ADD: www.{ZONE} {DAY_S} A 192.0.2.1", f"DNSSEC {ZONE} on separate")
        made.wait(2 * DAY_S)
        yield made


@pytest.mark.parametrize(("is_listed", "has_new_leader"), [(True, True), (False, False)])
def test_the_wait_begins_when_the_last_server_has_the_step(node, is_listed, has_new_leader):
    node.answer = node.current(is_listed=is_listed)
    node.do(f"DNSSEC {ZONE} roll zsk")
    for _ in range(3):
        node.wait(DAY_S)
    assert node.count_keys() == 2
    assert SERVER in node.alarms.by_subject()[f"rollover {ZONE}."]
    assert SERVER in node.do(f"DNSSEC {ZONE}")[2]
    node.answer = None
    if has_new_leader:
        node.restart_tasks()
    node.wait(60)
    node.wait(DAY_S)
    assert node.count_keys() == 2 and not node.alarms.texts()
    node.wait(HOUR_S)
    assert node.count_keys() == 3


@pytest.mark.parametrize(("lag_s", "has_alarm"), [(300, False), (HOUR_S, True)])
def test_a_new_leader_has_the_alarm_of_the_former_one_at_once(node, lag_s, has_alarm):
    node.answer = node.current()
    node.do(f"DNSSEC {ZONE} roll zsk")
    node.wait()
    node.wait(lag_s)
    assert node.alarms.is_on(f"rollover {ZONE}.") == has_alarm
    run_tasks(node, *node.tasks, is_leading=False)
    assert not node.alarms.texts()
    node.restart_tasks()
    node.wait()
    assert node.alarms.is_on(f"rollover {ZONE}.") == has_alarm


def test_a_leader_that_steps_down_does_not_report_a_recovery(node):
    endings = []
    node.alarms.withdrawn.add_listener(lambda *_: endings.append("withdrawn"))
    node.alarms.cleared.add_listener(lambda *_: endings.append("cleared"))
    node.answer = node.current()
    node.do(f"DNSSEC {ZONE} roll zsk")
    node.wait()
    node.wait(HOUR_S)
    run_tasks(node, *node.tasks, is_leading=False)
    node.wait()
    node.wait(HOUR_S)
    node.answer = None
    node.wait(60)
    assert endings == ["withdrawn", "cleared"]


def test_a_new_leader_waits_too(node):
    node.answer = node.current()
    node.do(f"DNSSEC {ZONE} roll zsk")
    node.now_s += 2 * DAY_S
    node.restart_tasks()
    node.wait()
    assert node.count_keys() == 2


@pytest.mark.parametrize(("has_step", "keys"), [(False, 2), (True, 3)])
def test_one_check_of_a_new_leader_finds_out_whether_a_server_lacks_the_step(node, has_step, keys):
    node.now_s += 1
    before = node.current()
    node.do(f"DNSSEC {ZONE} roll zsk")
    node.answer = node.current() if has_step else before
    node.now_s += 2 * DAY_S
    node.do(f"ADD: new.{ZONE} 60 A 192.0.2.2")
    node.restart_tasks()
    node.wait()
    node.answer = None
    node.restart_tasks()
    node.wait(60)
    assert node.count_keys() == keys
    node.wait(DAY_S + HOUR_S)
    assert node.state(ZONE).since_ms == node.now_s * 1000


@pytest.mark.parametrize(
    ("answer", "keys"),
    [
        (ServerSerial(SERVER, None), 2),
        (ServerSerial(SERVER, None, is_refused=True), 3),
        (ServerSerial(SERVER, None, is_listed=False), 3),
    ],
)
def test_a_server_without_a_serial_counts_only_if_it_is_listed_and_silent(node, answer, keys):
    node.answer = answer
    node.do(f"DNSSEC {ZONE} roll zsk")
    node.wait(2 * DAY_S)
    assert node.count_keys() == keys


@pytest.mark.parametrize(("offset", "keys"), [(-(2**31) + 1000, 2), (2**31 - 1000, 3)])
def test_rfc1982_serials_of_servers_are_compared_across_the_wraparound(node, offset, keys):
    node.do(f"DNSSEC {ZONE} roll zsk")
    node.answer = ServerSerial(SERVER, (node.current().serial + offset) % 2**32)
    node.wait(2 * DAY_S)
    assert node.count_keys() == keys


def test_a_server_that_is_always_one_change_behind_does_not_stop_a_rollover(node):
    node.do(f"DNSSEC {ZONE} roll zsk")
    for number in range(3):
        node.answer = node.current()
        node.do(f"ADD: n{number}.{ZONE} 60 A 192.0.2.2")
        node.wait(2 * DAY_S if not number else 5)
    assert node.count_keys() == 3


def test_a_manual_step_needs_force_while_a_server_is_behind(node):
    node.answer = node.current()
    node.do(f"DNSSEC {ZONE} manual", f"DNSSEC {ZONE} roll zsk")
    for _ in range(3):
        node.wait(DAY_S)
    refused = node.say(f"DNSSEC {ZONE} step")
    assert refused.exit_status == 1 and SERVER in " ".join(refused.lines)
    node.do(f"DNSSEC {ZONE} step force")
    assert node.count_keys() == 3


def test_no_ds_record_is_asked_for_while_a_server_has_the_unsigned_zone(node):
    node.do(f"DNSSEC {ZONE} off force")
    node.answer = node.current()
    node.do(f"DNSSEC {ZONE} on")
    node.wait(2 * DAY_S)
    assert not node.rdatas(ZONE, "CDS")


def test_the_step_names_the_server_in_place_of_saying_that_nobody_has_to_act(node):
    node.answer = node.current()
    node.do(f"DNSSEC {ZONE} roll zsk")
    *_, who_acts = node.do(f"DNSSEC {ZONE}")[2].split(";")
    node.wait()
    node.wait(HOUR_S)
    step = node.do(f"DNSSEC {ZONE}")[2]
    assert SERVER in step and who_acts not in step
