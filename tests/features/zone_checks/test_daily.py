"""When the daily check runs, and when its alarms begin and end."""

import asyncio
from collections import Counter
from dataclasses import replace

import pytest
from twisted.internet.defer import Deferred

from dns_node.cluster.event import Event
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.note_keys import acknowledgement_key
from dns_node.config.schema import ZoneChecksSection
from dns_node.features.zone_checks.daily import CONFIRM_S, RECHECK_S, RUNNING_MAX, DailyChecks
from dns_node.features.zone_checks.findings import FindingKind, finding
from dns_node.service.alarms import Audience, Place
from dns_node.service.requests.request import Actor, Edits
from dns_node.service.zone_rounds import DAY_S, LATE_S
from dns_node.wire.names import name_text, parse_name
from tests.features.zone_checks.test_check import do
from tests.service.background import run_tasks
from tests.work import count_calls

ALARM, INCOMPLETE = "zone check a.example.", "zone checks incomplete"
SERVER = parse_name("ns.example.")
SILENT = finding(FindingKind.SERVER_SILENT, "servers", SERVER, "It is silent.", "", "192.0.2.1")
NO_IPV6 = finding(FindingKind.SERVER_UNCHECKED, "servers", SERVER, "No IPv6.", "", "2001:db8::1")
OFFLINE = finding(FindingKind.PARENT_UNCHECKED, "delegation", SERVER, "No Internet.", "")


class Run:
    """A leader with two zones, whose checks find what `findings` says."""

    def __init__(self, node):
        self.node, self.now_s, self.is_leading = node, 0.0, True
        self.findings, self.checks, self.checked = {}, Counter(), Event()
        self.hanging = {}
        do(node, "ADD: a.example TXT here", "ADD: b.example TXT here")
        self.configure(daily=True)
        self.daily = DailyChecks(lambda: self.now_s, node, lambda: self.is_leading, self)

    def configure(self, **keys):
        self.node.settings = replace(self.node.settings, zone_checks=ZoneChecksSection(**keys))

    async def check(self, apex, account, may_cache):
        self.checks[name_text(apex)] += 1
        if name_text(apex) in self.hanging:
            await self.hanging[name_text(apex)]
        return self.findings.get(name_text(apex), []), 0

    def after(self, seconds):
        """Return the subjects of the alarms once the work that is due by then has been done."""
        self.now_s += seconds
        for _ in range(20):
            run_tasks(self.node, self.daily)
        assert not self.node.alarms.texts()
        return set(self.daily.problems())

    def raise_alarm(self):
        self.findings["a.example."] = [SILENT]
        assert self.after(0) == set()
        assert self.after(CONFIRM_S) == {ALARM}


@pytest.fixture
def run(node, no_threads):
    return Run(node)


def test_only_the_leader_checks_each_zone_once_a_day_and_only_if_asked_to(run):
    run.configure()
    run.after(0)
    run.configure(daily=True)
    run.is_leading = False
    run.after(DAY_S)
    assert not run.checks
    run.is_leading = True
    for seconds, checks in ((0, 1), (DAY_S - 1, 1), (1, 2)):
        run.after(seconds)
        assert run.checks == {"a.example.": checks, "b.example.": checks}


def test_a_passing_fault_raises_no_alarm(run):
    run.findings["a.example."] = [SILENT]
    run.after(0)
    run.findings.clear()
    assert run.after(CONFIRM_S) == run.after(RECHECK_S) == set()


def test_the_alarm_is_shared_and_ends_with_the_fault_also_on_a_former_leader(run):
    run.raise_alarm()
    (subject,) = run.daily.problems()
    assert subject.kind.audience is Audience.CLUSTER
    assert subject.place == Place("zone_check", "a.example.")
    run.is_leading = False
    assert run.after(RECHECK_S) == {ALARM}
    run.findings["a.example."] = [NO_IPV6]
    assert run.after(RECHECK_S) == set()


def test_a_check_that_cannot_tell_keeps_the_alarm_and_raises_its_own(run):
    run.raise_alarm()
    run.findings["a.example."] = [OFFLINE]
    assert run.after(RECHECK_S) == {ALARM}
    assert run.after(CONFIRM_S) == {ALARM, INCOMPLETE}
    run.findings.clear()
    assert run.after(RECHECK_S) == set()


def test_a_change_of_the_zone_is_checked_soon(run):
    run.raise_alarm()
    run.findings.clear()
    assert run.after(CONFIRM_S) == {ALARM}
    do(run.node, "ADD: www.a.example A 192.0.2.1")
    assert run.after(1) == set()


@pytest.mark.parametrize(
    "end",
    [
        lambda run: run.configure(),
        lambda run: run.configure(daily=True, ignored_zones=("example.",)),
        lambda run: do(run.node, "DROP a.example force"),
        lambda run: run.checked.emit(parse_name("a.example."), []),
    ],
    ids=["turned off", "ignored", "deleted", "checked by a user"],
)
def test_the_alarm_ends_without_waiting_for_the_next_check(run, end):
    run.raise_alarm()
    end(run)
    assert run.after(1) == set()


def test_many_faulty_zones_share_an_alarm(run):
    for number in range(14):
        do(run.node, f"ADD: z{number}.example TXT here")
        run.findings[f"z{number}.example."] = [SILENT]
    run.after(0)
    assert run.after(CONFIRM_S) == {"zone checks of other zones"}


def test_an_acknowledgement_from_any_node_stops_the_alarm_for_that_finding_only(run):
    def replicate(operation):
        asyncio.run(run.node.store.change(Actor("ctl"), Edits((operation,))))

    key = acknowledgement_key(parse_name("a.example."), SILENT.id)
    run.raise_alarm()
    replicate(PutKey(key, "{}"))
    assert run.after(1) == run.after(DAY_S) == set()
    replicate(DeleteKey(key))
    assert run.after(1) == {ALARM}
    replicate(PutKey(key, "{}"))
    run.findings["a.example."] += [finding(SILENT.kind, "servers", SERVER, "", "", "192.0.2.2")]
    run.after(DAY_S)
    assert run.after(CONFIRM_S) == {ALARM}


def test_a_check_that_hangs_holds_up_no_other_zone(run):
    run.hanging = {"a.example.": Deferred(), "b.example.": Deferred()}
    do(run.node, "ADD: c.example TXT here")
    run.after(0)
    assert len(run.checks) == 3


def test_an_alarm_lasts_while_the_checks_cannot_keep_up(run):
    run.hanging = {f"z{number}.example.": Deferred() for number in range(RUNNING_MAX + 1)}
    do(run.node, *(f"ADD: {zone} TXT here" for zone in run.hanging))
    assert run.after(0) == run.after(0) == set()
    assert run.after(DAY_S + LATE_S) == {"zone checks late"}
    for each in run.hanging.values():
        each.callback(None)
    assert run.after(1) == set()


def test_an_idle_second_costs_the_same_with_ten_times_the_faulty_zones(run):
    def idle_calls(numbers):
        for number in numbers:
            do(run.node, f"ADD: z{number}.example TXT here")
            run.findings[f"z{number}.example."] = [SILENT]
        for seconds in [DAY_S, *[0] * 20, CONFIRM_S, *[0] * 20]:
            run.after(seconds)
        return count_calls(lambda: run.after(30))

    assert idle_calls(range(20)) * 1.1 > idle_calls(range(20, 200))
