"""A part that declares a task, an alarm check, a hook or a reported field needs no other wiring."""

from types import SimpleNamespace

import pytest
from twisted.internet.defer import Deferred
from twisted.internet.task import Clock

from dns_node.diagnostics.errors import StoreError
from dns_node.service.alarms import AlarmChecks, AlarmKind, Alarms, Audience, alarm_check
from dns_node.service.features import Feature, Features
from dns_node.service.lifecycle import Hooks, NodeEvent, on
from dns_node.service.scheduler import AWAKE_S, BackgroundTasks, Scheduler, task
from dns_node.service.status import NodeStatus, ReportedFields, reports
from tests.worlds import WORLD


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
        return {AlarmKind("floor").about(): self.problem}

    @on(NodeEvent.STOP)
    @reports(NodeStatus, "server_reminder")
    def farewell(self):
        return "goodbye"


@pytest.fixture
def node():
    features, clock, alarms = (
        Features([Feature("sweeping", (Sweeper,))]),
        Clock(),
        Alarms(WORLD.clock),
    )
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


class Mover:
    """A task of the leader, with a node of its own. The test ends each of its *runs*."""

    def __init__(self):
        self.runs, self.is_leading, self.steps_down = [], True, 0
        self.clock, self.alarms, self.settings, self.waiting = (
            Clock(),
            Alarms(WORLD.clock),
            None,
            str,
        )

    def _step_down(self):
        self.steps_down += 1

    @task("moving", interval_s=1.0, is_leader_only=True, on_step_down=_step_down)
    async def move(self):
        self.runs.append(Deferred())
        return await self.runs[-1]


@pytest.fixture
def mover():
    features = Features([Feature("moving", (Mover,))])
    made = features.get(Mover)
    scheduler, replica = Scheduler(made.clock), SimpleNamespace(followers=[], failure="")
    made.tasks = BackgroundTasks(scheduler, made, replica, features, lambda: made.is_leading)
    scheduler.start()
    return made


def test_runs_never_overlap_and_go_on_at_once_while_work_remains(mover):
    mover.clock.pump([1] * 5)
    assert len(mover.runs) == 1
    for has_more in (True, True, False):
        mover.runs[-1].callback(has_more)
        mover.clock.advance(0)
    assert len(mover.runs) == 3


def test_remaining_work_ends_with_the_node(mover):
    mover.tasks.stop()
    mover.runs[-1].callback(True)
    mover.clock.advance(5)
    assert len(mover.runs) == 1


def test_a_failing_task_backs_off_and_its_alarm_ends_with_the_leadership(mover):
    for _ in range(50):
        if not mover.runs[-1].called:
            mover.runs[-1].errback(StoreError("it is closed."))
        mover.clock.advance(1)
    (alarm,), runs = mover.alarms.listed(), len(mover.runs)
    assert alarm.kind.audience is Audience.CLUSTER and 4 < runs < 10
    mover.is_leading = False
    mover.clock.pump([1] * 3)
    assert (mover.alarms.listed(), mover.steps_down, len(mover.runs)) == ([], 1, runs)
    mover.is_leading = True
    mover.clock.pump([1] * 2)
    assert len(mover.runs) == runs + 1
