"""Timers run on while the system's clock is set back."""

import subprocess
import sys

from tests.end_to_end.clocks import set_clock
from tests.end_to_end.cluster import ROOT

PROGRAM = """
import sys
from tests.end_to_end.clocks import follow, set_clock
from pathlib import Path
follow(sys.argv[1])
from dns_node.system.world import World
world = World()
reactor = world.install_reactor()
from dns_node.transports.timers import UnixClock
unix = UnixClock(reactor, world.clock)
began_s = unix.seconds()
reactor.callLater(0.02, set_clock, Path(sys.argv[1]), -86400)
reactor.callLater(0.04, lambda: unix.callLater(0.02, reactor.stop))
reactor.run()
print(round(began_s - unix.seconds(), -2))
"""


def test_timers_run_although_the_clock_is_set_back_by_a_day(tmp_path):
    set_clock(tmp_path / "clock", 0)
    done = subprocess.run(
        [sys.executable, "-c", PROGRAM, str(tmp_path / "clock")],
        cwd=ROOT, timeout=60, capture_output=True, text=True, check=True,
    )  # fmt: skip
    assert done.stdout.strip() == "86400.0", "Unix time is what the clock says"
