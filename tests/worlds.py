"""The world and the reactor for tests of single parts. Whole nodes run in `tests.simulator`."""

from twisted.internet.task import Clock
from twisted.python.failure import Failure

from dns_node.system.world import World

WORLD = World()


class StillClock:
    """Monotonic and processor time that stand still until a test advances the first."""

    now_s = 0.0

    def advance(self, seconds):
        """Let time pass."""
        self.now_s += seconds

    def monotonic(self):
        """Return the time that has passed."""
        return self.now_s

    def thread_time(self):
        """Return 0."""
        return 0.0


class SetClock:
    """Unix time and monotonic time, both of which are what a test has put into `now_s`."""

    now_s = 0.0

    def time(self):
        """Return the time."""
        return self.now_s

    monotonic = time

    def monotonic_ns(self):
        """Return the time in nanoseconds."""
        return int(self.now_s * 1e9)


class InlineReactor(Clock):
    """A reactor whose time stands still until a test advances it. It is its own thread pool, and
    runs each job at once."""

    def getThreadPool(self):  # noqa: N802
        """Return this object."""
        return self

    def callFromThread(self, function, *arguments):  # noqa: N802
        """Call *function* now."""
        function(*arguments)

    def callInThreadWithCallback(self, on_result, work, *arguments, **named):  # noqa: N802
        """Run *work* now, and pass its result or failure to *on_result*."""
        try:
            result = work(*arguments, **named)
        except Exception:
            on_result(False, Failure())
        else:
            on_result(True, result)
