"""What the node reports about pauses of its reactor."""

from types import SimpleNamespace

from twisted.internet.task import Clock

from dns_node.features.monitoring.reactor_delays import BUSY_INTERVAL_S, RECENT_S, Pauses


class Machine:
    """A reactor whose clock and processor time are moved by hand."""

    def __init__(self):
        self.clock, self.cpu_s = Clock(), 0.0
        self.pauses = Pauses(self.clock, SimpleNamespace(process_time=lambda: self.cpu_s))
        self.pauses.start()

    def _until_due_s(self):
        (call,) = self.clock.getDelayedCalls()
        return call.getTime() - self.clock.seconds()

    def run(self, seconds, cpu_share=0.0):
        """Run all timers on time for at least *seconds*; return how many there were."""
        end_s, count = self.clock.seconds() + seconds, 0
        while self.clock.seconds() < end_s:
            self.cpu_s += self._until_due_s() * cpu_share
            self.clock.advance(self._until_due_s())
            count += 1
        return count

    def block(self, seconds, cpu_s):
        """Block the reactor for *seconds* from the moment at which the next timer is due."""
        self.cpu_s += cpu_s
        self.clock.advance(self._until_due_s() + seconds)


def test_a_reactor_that_is_on_time_has_no_pauses():
    machine = Machine()
    machine.run(3, cpu_share=0.9)
    machine.run(20)
    assert set(machine.pauses.status().values()) == {0}


def test_a_pause_that_the_process_made_itself_is_told_from_one_that_the_machine_made():
    machine = Machine()
    machine.block(0.08, cpu_s=0.01)
    machine.block(0.06, cpu_s=0.2)
    assert machine.pauses.status() == {
        "longest pause ms": 80, "own ms": 60, "recent pause ms": 80, "recent own ms": 60,
        "over 50 ms": 2, "own over 50 ms": 1,
    }  # fmt: skip


def test_after_ten_seconds_a_pause_is_no_longer_recent():
    machine = Machine()
    machine.block(0.3, cpu_s=0.3)
    machine.run(RECENT_S + 1)
    status = machine.pauses.status()
    assert status["longest pause ms"] == 300 and status["recent pause ms"] == 0


def test_an_idle_process_that_is_stopped_has_a_pause():
    machine = Machine()
    machine.run(5)
    machine.block(2, cpu_s=0)
    status = machine.pauses.status()
    assert (status["longest pause ms"], status["own ms"]) == (2000, 0)


def test_a_busy_process_notices_a_short_pause_at_any_moment():
    machine = Machine()
    machine.run(5)
    machine.run(2.3, cpu_share=0.1)
    machine.clock.advance(0.1)
    assert 100 - BUSY_INTERVAL_S * 1000 <= machine.pauses.status()["recent pause ms"] <= 100


def test_a_process_that_has_become_idle_is_woken_once_a_second():
    machine = Machine()
    machine.run(3, cpu_share=0.9)
    machine.run(RECENT_S + 2, cpu_share=0.02)
    assert machine.run(29.5, cpu_share=0.02) == 30
