"""The resolver recovers when a clock that was ahead is set right."""

from twisted.internet.testing import MemoryReactorClock

from dns_node.diagnostics.metrics import Counters
from dns_node.resolver.pipeline.housekeeping import TICK_S
from dns_node.resolver.pipeline.worker_resolver import Resolving
from dns_node.transports.answering import Answering
from tests.resolver.pipeline.test_view_pipelines import use
from tests.resolver.world import question
from tests.worlds import WORLD


class SettableClock:
    """A reactor whose timers are not affected when its time is set, as in a worker."""

    def __init__(self):
        self.reactor, self.offset_s = MemoryReactorClock(), 1_800_000_000.0

    def seconds(self):
        return self.reactor.seconds() + self.offset_s

    def __getattr__(self, name):
        return getattr(self.reactor, name)


def test_failures_are_not_cached_until_the_clock_reaches_its_old_time_again():
    clock, asked = SettableClock(), question("www.example.")
    resolving = Resolving(
        Answering(Counters(), lambda *_: None, clock=WORLD.clock), clock, world=WORLD
    )
    pipelines = use(resolving, lab={"upstreams": ["127.0.0.1:5"]}).values()
    for each in pipelines:
        each.resolver.cache.put_failure(asked, 5, clock.seconds())
    clock.advance(TICK_S)
    assert all(each.resolver.cache.find_failure(asked, clock.seconds()) for each in pipelines)
    clock.offset_s -= 86_400
    clock.advance(TICK_S)
    assert not any(each.resolver.cache.find_failure(asked, clock.seconds()) for each in pipelines)
    resolving.begin_stop()
