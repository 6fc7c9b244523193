"""Plain changes of records run only the tasks that follow the log. All else wakes every task."""

from types import SimpleNamespace

import pytest
from twisted.internet.task import Clock

from dns_node.cluster.replication.activity import STALLED_S, Activity
from dns_node.service.alarms import Alarms
from dns_node.service.features import Feature, Features
from dns_node.service.scheduler import AWAKE_S, BackgroundTasks, Scheduler, never, task
from tests.worlds import WORLD


class Tasks:
    def __init__(self):
        self.ran = set()

    @task("following", interval_s=1.0, has_work=never, follows_log=True)
    def follow(self):
        self.ran.add("following")

    @task("other", interval_s=1.0, has_work=never)
    def other(self):
        self.ran.add("other")


@pytest.fixture
def run():
    """A function that lets time pass on a settled node, and returns the tasks that ran."""
    features, clock, followers = Features([Feature("tasks", (Tasks,))]), Clock(), []
    scheduler, activity = Scheduler(clock), Activity(clock.seconds, followers)
    replica = SimpleNamespace(followers=followers, activity=activity)
    api = SimpleNamespace(alarms=Alarms(WORLD.clock), settings=None, waiting=str)
    BackgroundTasks(scheduler, api, replica, features, lambda: True)
    scheduler.start()

    def run(seconds=2, *, structure=1, state="term 1", is_applying=True, is_busy=True):
        ran = features.get(Tasks).ran = set()
        for _ in range(round(4 * seconds)):
            if is_busy and is_applying:
                activity.note_applied(structure)
            if is_busy:
                activity.note_busy(state)
            clock.advance(0.25)
        return ran

    run(AWAKE_S + 1)
    return run


def test_plain_changes_run_only_the_tasks_that_follow_the_log(run):
    assert run(5) == {"following"}
    assert run(AWAKE_S + 2, is_busy=False) == {"following"}
    assert run(is_busy=False) == set()


@pytest.mark.parametrize("event", [{"structure": 2}, {"state": "term 2"}, {"state": None}])
def test_a_structural_change_or_an_election_among_plain_changes_wakes_all_tasks(run, event):
    assert run(**event) == {"following", "other"}


def test_replication_that_makes_no_progress_wakes_all_tasks(run):
    assert run(STALLED_S + 2, is_applying=False) == {"following", "other"}
