"""A part that declares a task, an alarm check, a hook or a reported field needs no other wiring."""

from types import SimpleNamespace

import pytest
from twisted.internet.task import Clock

from dns_node.diagnostics.errors import StoreError
from dns_node.service.alarms import AlarmChecks, Alarms, alarm_check
from dns_node.service.features import Feature, Features
from dns_node.service.lifecycle import Hooks, NodeEvent, on
from dns_node.service.scheduler import AWAKE_S, BackgroundTasks, Scheduler, task
from dns_node.service.status import NodeStatus, ReportedFields, reports


class Sweeper:
    """Counts its runs, and fails while it has a *problem*."""

    def __init__(self):
        self.runs, self.problem, self.is_dirty = 0, "", False

    @task("sweeping", interval_s=1.0, has_work=lambda self: self.is_dirty, follows_settings=True)
    def sweep(self):
        self.runs += 1
        if self.problem:
            raise StoreError(self.problem)

    @alarm_check(may_begin=lambda self: self.is_dirty)
    def problems(self):
        return {"floor": self.problem}

    @on(NodeEvent.STOP)
    @reports(NodeStatus, "server_reminder")
    def farewell(self):
        return "goodbye"


@pytest.fixture
def node():
    features, clock, alarms = Features([Feature("sweeping", (Sweeper,))]), Clock(), Alarms()
    scheduler, replica = Scheduler(clock), SimpleNamespace(followers=[], failure="")
    api = SimpleNamespace(alarms=alarms, settings=None, waiting=str)
    return SimpleNamespace(
        features=features,
        clock=clock,
        alarms=alarms,
        scheduler=scheduler,
        sweeper=features.get(Sweeper),
        tasks=BackgroundTasks(scheduler, api, replica, features, lambda: True),
    )


def test_an_idle_node_runs_a_task_only_while_it_has_work(node):
    node.scheduler.start()
    node.clock.pump([0.25] * round(4 * (AWAKE_S + 1)))
    node.sweeper.runs = 0
    node.clock.pump([0.25] * 20)
    assert node.sweeper.runs == 0
    node.sweeper.is_dirty = True
    node.clock.pump([0.25] * 20)
    assert node.sweeper.runs == 5


def test_a_task_that_fails_is_an_alarm_until_it_works_again(node):
    node.sweeper.problem = "no broom"
    node.scheduler.start()
    assert node.alarms.is_on("duty sweeping")
    node.sweeper.problem = ""
    node.clock.pump([0.25] * 5)
    assert not node.alarms.listed()


def test_a_task_follows_new_settings_at_once_but_only_while_the_scheduler_runs(node):
    node.tasks.follow_settings()
    assert node.sweeper.runs == 0
    node.scheduler.start()
    node.tasks.follow_settings()
    assert node.sweeper.runs == 2


def test_alarm_checks_return_only_the_subjects_that_have_a_text(node):
    checks = AlarmChecks(node.features)
    assert (checks.run(), checks.may_begin()) == ({}, False)
    node.sweeper.problem, node.sweeper.is_dirty = "no broom", True
    assert (checks.run(), checks.may_begin()) == ({"floor": "no broom"}, True)


def test_hooks_run_for_their_event_and_fields_are_reported_for_their_record(node):
    hooks = Hooks(node.features)
    assert (hooks.run(NodeEvent.STARTED), hooks.run(NodeEvent.STOP)) == ([], ["goodbye"])
    assert ReportedFields(node.features, NodeStatus).read() == {"server_reminder": "goodbye"}
    assert ReportedFields(node.features, Alarms).read() == {}
