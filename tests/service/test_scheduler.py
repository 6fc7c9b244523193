"""When duties take their turns."""

from twisted.internet.task import Clock

from dns_node.service.alarms import Alarms
from dns_node.service.features import Feature, declarations
from dns_node.service.scheduler import AWAKE_S, BUSY_S, SPARE_S, Scheduler, Task, TaskRunner, task
from tests.worlds import WORLD


def rested():
    """Return a rota at rest, its clock, and when a duty with work and one without were called."""
    clock, working, spare = Clock(), [], []
    scheduler = Scheduler(clock)
    scheduler.add(lambda: working.append(clock.seconds()), 1.0)
    scheduler.add(lambda: spare.append(clock.seconds()), 0.25, lambda: False)
    scheduler.start()
    clock.pump([0.01] * round((AWAKE_S + SPARE_S) * 100))
    working.clear()
    spare.clear()
    return scheduler, clock, working, spare


def test_at_rest_only_duties_with_work_keep_their_interval_and_all_share_the_wake_ups():
    _, clock, working, spare = rested()
    wake_ups = round(2 * SPARE_S)
    for _ in range(wake_ups):
        (call,) = clock.getDelayedCalls()
        clock.advance(call.getTime() - clock.seconds() + 1e-6)
    assert len(working) == wake_ups and round(working[-1] - working[0]) == wake_ups - 1
    assert len(spare) == wake_ups / SPARE_S


def test_after_a_change_every_duty_keeps_its_interval():
    scheduler, clock, _, spare = rested()
    scheduler.ticker.wake()
    clock.pump([0.01] * 30)
    assert spare
    clock.pump([0.01] * 200)
    assert len(spare) >= 8


def test_at_rest_a_duty_takes_its_turn_with_the_one_that_gives_it_work():
    clock, found, turns = Clock(), [], []
    scheduler = Scheduler(clock)
    scheduler.add(lambda: clock.seconds() > SPARE_S + 3 and found.append(clock.seconds()), 1.0)
    scheduler.add(lambda: turns.append(clock.seconds()), 1.0, lambda: found)
    scheduler.start()
    clock.pump([0.01] * round((SPARE_S + 6) * 100))
    assert found and turns[-len(found) :] == found


def test_a_frequent_task_does_not_make_an_idle_scheduler_ask_the_others_more_often():
    clock, runs, questions = Clock(), [], []
    scheduler = Scheduler(clock)
    scheduler.add(lambda: runs.append(clock.seconds()), 0.25, lambda: True)
    scheduler.add(lambda: None, 1.0, lambda: questions.append(clock.seconds()))
    scheduler.start()
    clock.pump([0.01] * round((AWAKE_S + 1.1) * 100))
    del runs[:], questions[:]
    clock.pump([0.01] * 1000)
    assert (len(runs), len(questions)) == (40, 10)


def test_nothing_is_called_once_it_is_stopped():
    scheduler, clock, _, _ = rested()
    scheduler.ticker.stop()
    scheduler.ticker.wake()
    assert clock.getDelayedCalls() == []


def test_a_task_that_is_busy_for_many_intervals_has_only_one_run_waiting():
    class Busy:
        @task("working", interval_s=1.0)
        def work(self):
            return True

    ((declared, _, _),) = declarations([Feature("", (Busy,))], Task)
    runner = TaskRunner(declared, Busy().work, clock := Clock(), Alarms(WORLD.clock), lambda: True)
    for _ in range(3):
        runner.start()
    assert len(clock.getDelayedCalls()) == 1


def test_tasks_with_much_work_share_the_reactor_with_others():
    clock, runs = Clock(), []
    scheduler = Scheduler(clock)

    class Slow:
        @task("working", interval_s=BUSY_S)
        def work(self):
            clock.rightNow += 0.03
            runs.append(self)
            return True

    ((declared, _, _),) = declarations([Feature("", (Slow,))], Task)
    for _ in range(8):
        alarms = Alarms(WORLD.clock)
        runner = TaskRunner(
            declared, Slow().work, clock, alarms, lambda: True, queue=scheduler.queue
        )
        scheduler.add(runner.start, BUSY_S)
    scheduler.ticker.start()
    for _ in range(40):
        calls, before = clock.getDelayedCalls()[:], len(runs)
        clock.rightNow = max(clock.rightNow, min(each.getTime() for each in calls))
        for call in [each for each in calls if each.getTime() <= clock.rightNow]:  # One iteration.
            clock.calls.remove(call)
            call.called = 1
            call.func()
        assert len(runs) - before <= 2
    assert min(runs.count(each) for each in runs) >= 4 and len(set(runs)) == 8
