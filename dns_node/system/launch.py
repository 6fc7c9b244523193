"""Describes a node for its supervisor, and passes start descriptions to child processes.

A start description is a JSON object with a child's parameters, such as its settings and the file
descriptors that it inherits.
"""

import json
import re
import sys
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from dns_node.system.memory_file import write_memory_file

START_VARIABLE = "DNS_NODE_START"
"""The environment variable that contains a child's start description (one JSON object)."""

START_SIZE_OCTETS_MAX = 100_000
"""Maximum size of a start description in the environment, below Linux's limit of 128 KiB per
string. For a longer description, or one that has a URL with a password, the variable holds the
number of a file descriptor to read it from."""

_URL_WITH_LOGIN = re.compile(r"://[^/]*@")

EXIT_DAMAGED = 74
"""Exit status of a node process that can't go on with its store. The next one tries a repair."""
EXIT_REPAIRED = 76
"""Exit status of a node process that has replaced an unusable store, and must start again."""
EXIT_RESTART = 77
"""Exit status of a node process that SIGUSR2 has stopped. The node as a whole goes on."""
EXIT_CONFIGURATION = 78
"""EX_CONFIG of sysexits(3): the node has reported the problem, and a restart can't help."""


def module_command(module: str) -> tuple[str, ...]:
    """Return the command that runs *module* with this process's interpreter."""
    # -P: a file named twisted.py in the current directory must not replace the library.
    return (sys.executable, "-P", "-m", module)


WORKER_COMMAND = module_command("dns_node.processes.worker.worker_start")
"""The command line that starts a worker."""

_UPGRADE_CHECK = """
import dns_node.__main__
from dns_node.processes.self_check import check
check()
"""
"""Fails if the installed release can't take over."""


@dataclass(frozen=True, slots=True)
class SupervisedNode:
    """Everything that the supervisor needs to know about its node.

    *addresses* are the (host, port) pairs from `query_loc`; port 0 (for tests) picks a free one.
    *encrypted* are the addresses for encrypted DNS, by transport. *listeners* are the addresses, by
    interface, where the node process itself accepts connections.

    *workers* is the initial number of workers; sockets are bound for *workers_max*, so that more
    can be started later. *user* is the user to switch to when started as root; *advice* is logged
    at startup. The node process starts when a worker is ready, or after *first_worker_s* at the
    latest. Nothing here is secret.
    Only tests replace the commands.
    """

    node: str
    config: str | None
    data_dir: str
    addresses: tuple[tuple[str, int], ...]
    workers: int
    workers_max: int = 0
    encrypted: dict[str, tuple[tuple[str, int], ...]] = field(default_factory=dict)
    listeners: dict[str, tuple[tuple[str, int], ...]] = field(default_factory=dict)
    user: str | None = None
    log_format: str = "text"
    log_level: str = "info"
    log_time_zone: str = "UTC"
    advice: tuple[str, ...] = ()
    node_command: tuple[str, ...] = module_command("dns_node.processes.node")
    worker_command: tuple[str, ...] = WORKER_COMMAND
    upgrade_check_command: tuple[str, ...] = (sys.executable, "-P", "-c", _UPGRADE_CHECK)
    upgrade_check_s: float = 80.0
    first_worker_s: float = 1.0
    stop_node_s: float = 10.0
    stop_workers_s: float = 16.0


def passed_start(description: Mapping[str, Any]) -> tuple[str, tuple[int, ...]]:
    """Serialize a child process's start parameters. Return the value for its environment variable
    `START_VARIABLE`, and the new descriptors that it must inherit. Raises OSError."""
    text = json.dumps(description, separators=(",", ":"))
    if len(text) <= START_SIZE_OCTETS_MAX and not _URL_WITH_LOGIN.search(text):
        return text, ()
    descriptor = write_memory_file("start", text.encode())
    return str(descriptor), (descriptor,)


def read_start(environment: dict[str, str]) -> dict[str, Any]:
    """Return the start parameters passed by the parent process, and remove them from *environment*.

    Raises KeyError when no supervisor started this process.
    """
    description = json.loads(environment.pop(START_VARIABLE))
    if isinstance(description, int):
        with open(description, "rb") as file:
            description = json.load(file)
    assert isinstance(description, dict)
    return description
