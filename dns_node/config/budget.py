"""The resources that a node may use: processors, memory, open files, and kernel features."""

import errno
import math
import os
import resource
import socket
from dataclasses import dataclass
from typing import Final

from dns_node.config.cgroups import Cgroups

BASE_MIB: Final = 170
"""Memory that a node needs without its workers and caches, while a helper reads a block list."""

FILES_WANTED: Final = 65_536
"""The supervisor raises its soft limit of open files to this, if the hard limit allows it."""

FILES_RESERVED: Final = 64
"""Descriptors that a process needs for its store, logs, channels and listeners."""

_OUTGOING_FILES_MAX: Final = 4096

SO_ATTACH_REUSEPORT_CBPF: Final = 51


@dataclass(frozen=True, slots=True)
class Budget:
    """The resources of a node, as found when it starts."""

    cores: int
    """Number of cores on which the node may run."""
    processors: int
    """Number of cores that its quota of processor time can keep busy, rounded up."""
    memory_octets: int
    files: int
    """Maximum number of open files of each process."""
    can_steer: bool
    """See `can_steer`."""

    def processes_in_memory(self, each_mib: int, reserved_mib: int = 0) -> int:
        """Return how many processes of *each_mib* fit beside *reserved_mib*; at least one."""
        return max(1, ((self.memory_octets >> 20) - BASE_MIB - reserved_mib) // each_mib)


def read_budget(groups: Cgroups | None = None) -> Budget:
    """Return the budget of this process, which is in the control *groups*."""
    groups = groups or Cgroups()
    cores = len(os.sched_getaffinity(0))
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    return Budget(
        cores=cores,
        processors=math.ceil(min(cores, groups.processors())),
        memory_octets=groups.memory_octets(),
        files=max(soft, min(hard, FILES_WANTED)),
        can_steer=can_steer(),
    )


def can_steer() -> bool:
    """Return whether the kernel can keep datagrams away from some sockets of a port (Linux 4.5)."""
    try:
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
            probe.setsockopt(socket.SOL_SOCKET, SO_ATTACH_REUSEPORT_CBPF, 0)
    except OSError as error:
        return error.errno == errno.EINVAL  # The kernel knows the option, and rejects the value.
    return False  # Some sandboxes ignore unknown options.


def client_connections_max(files: int | None = None) -> int:
    """Return how many connections a process may accept, and still have descriptors for outgoing
    queries. *files* is its limit of open files, by default that of this process."""
    free = (files or resource.getrlimit(resource.RLIMIT_NOFILE)[0]) - FILES_RESERVED
    return max(2, free // 2, free - _OUTGOING_FILES_MAX)
