"""Runs a helper process: ``python -m dns_node.system.helper_start MODULE PARENT_PID``.

A helper's imports take seconds on a busy machine. It must end with its parent during that time too.
"""

import runpy
import sys

from dns_node.system.out_of_memory import (
    HELPER_OOM_SCORE,
    raise_oom_score,
    report_failed_allocations,
)
from dns_node.system.process import die_with

if __name__ == "__main__":
    module, parent_pid = sys.argv[1:]
    die_with(int(parent_pid))
    raise_oom_score(HELPER_OOM_SCORE)
    report_failed_allocations()
    runpy.run_module(module, run_name="__main__", alter_sys=True)
