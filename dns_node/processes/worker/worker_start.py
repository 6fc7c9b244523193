"""The program of a worker.

Supervisors of other releases run this module, so its name must stay.
"""

import gc
import os
import sys

from dns_node.processes.worker.worker import run_worker
from dns_node.system.launch import read_start
from dns_node.system.out_of_memory import report_failed_allocations
from dns_node.system.process import set_title
from dns_node.system.world import World


def main(world: World) -> int:
    """Run a worker as the supervisor describes it; return the exit status."""
    start = read_start(os.environ)  # type: ignore[arg-type]
    set_title(f"dns-worker-{start['worker']}")
    report_failed_allocations()
    gc.disable()  # The worker collects garbage on a timer.
    run_worker(world, world.install_reactor(), start)
    return 0


if __name__ == "__main__":
    sys.exit(main(World()))
