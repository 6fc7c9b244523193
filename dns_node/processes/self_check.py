"""Checks that this release works, before a running node switches to it.

Supervisors of other releases call `check`, so the names of the module and the function must stay.
"""

import os
import runpy
from importlib import import_module
from importlib.util import find_spec
from typing import Final

from dns_node.system.launch import START_VARIABLE

LIBRARIES: Final = (
    "acme", "aioquic", "cachetools", "cryptography", "dns", "h11", "h2", "hpack", "josepy",
    "joserfc", "lmdb", "maxminddb", "msgspec", "OpenSSL", "prometheus_client", "prompt_toolkit",
    "publicsuffixlist", "pymysql", "pyroute2", "pysyncobj", "re2", "redis", "requests",
    "ruamel.yaml", "service_identity", "siphash24", "twisted", "tzdata", "webencodings",
)  # fmt: skip
"""The required libraries. Importing `_PROGRAMS` would miss those that are loaded on first use."""

_PROGRAMS: Final = (
    "dns_node.processes.node.__main__",
    "dns_node.processes.worker.worker_start",
    "dns_node.processes.node_start",
    "dns_node.processes.supervisor.supervisor",
    "dns_node.processes.command_line",
)


def check() -> None:
    """Raise an exception if a library is missing, or a process's code can't be imported. As the
    child of a supervisor, go on with `upgrade_trial`, which ends the process."""
    if missing := [name for name in LIBRARIES if find_spec(name) is None]:
        raise ModuleNotFoundError(f"not installed: {', '.join(missing)}")
    for name in _PROGRAMS:
        import_module(name)
    if START_VARIABLE in os.environ:
        runpy.run_module("dns_node.processes.upgrade_trial", run_name="__main__")
