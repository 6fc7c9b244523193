"""What the node says about turns of its reactor that took long."""

from types import SimpleNamespace

from dns_node.processes.node.reactor_delays import RECENT_S, Pauses


class Machine:
    """A reactor whose clock and processor time are moved by hand."""

    def __init__(self):
        self.now_s = self.cpu_s = self.late_s = 0.0
        self._poller = SimpleNamespace(poll=self.sleep, register=0, modify=0, unregister=0)
        self.pauses = Pauses(lambda: self.now_s, lambda: self.cpu_s)
        self.pauses.watch(self)

    def sleep(self, seconds, _):
        self.now_s += seconds + self.late_s

    def idle(self, seconds):
        """Let the reactor wait for its next timer."""
        self._poller.poll(seconds, 1)

    def block(self, seconds, cpu_s):
        """Let one turn take long."""
        self.now_s += seconds
        self.cpu_s += cpu_s
        self.idle(0)


def test_a_reactor_that_is_in_time_has_no_pauses():
    machine = Machine()
    machine.idle(1)
    machine.idle(1)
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
    machine.idle(RECENT_S + 1)
    status = machine.pauses.status()
    assert status["longest pause ms"] == 300 and status["recent pause ms"] == 0


def test_a_sleep_that_lasts_too_long_is_a_pause():
    machine = Machine()
    machine.late_s = 2
    machine.idle(1)
    machine.idle(1)
    status = machine.pauses.status()
    assert (status["longest pause ms"], status["own ms"]) == (2000, 0)
