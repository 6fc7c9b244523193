"""Derives the number of workers from a node's settings and its budget."""

from collections.abc import Iterator
from typing import Final

from dns_node.config.budget import FILES_RESERVED, client_connections_max
from dns_node.config.launch import Launch
from dns_node.diagnostics.printable import counted
from dns_node.wire.transport import TRANSPORTS

WORKER_MIB: Final = 20
"""Memory that one more worker needs."""

SLOTS_BEYOND_BUDGET_MAX: Final = 16
"""`workers` can be raised to this number at run time even if the budget is for fewer. There is a
bound because each unused slot takes sockets and shared memory."""


def worker_count(launch: Launch) -> int:
    """Return how many workers the node runs on this machine."""
    if launch.node.is_witness:
        return 0
    return min(launch.settings.workers or _default_count(launch), _count_by_files(launch))


def slot_count(launch: Launch) -> int:
    """Return the number of workers for which the supervisor binds sockets."""
    if launch.node.is_witness or not launch.budget.can_steer:
        return worker_count(launch)
    wanted = max(_default_count(launch), SLOTS_BEYOND_BUDGET_MAX)
    return max(worker_count(launch), min(wanted, launch.budget.cores, _count_by_files(launch)))


def describe_limits(launch: Launch, running: int) -> Iterator[str]:
    """Yield a line for each way in which the budget limits a node with *running* workers."""
    if launch.node.is_witness:
        return
    if shortfall := describe_shortfall(launch, running):
        yield shortfall
    files, wanted = launch.budget.files, launch.settings.limits.tcp_connections
    if (possible := running * client_connections_max(files)) < wanted:
        yield f"{possible} TCP connections instead of {wanted}, because {_file_limit(launch)}"
    if not launch.budget.can_steer:
        yield "adding workers takes a restart, because this kernel can't steer queries to sockets"


def describe_shortfall(launch: Launch, running: int) -> str:
    """Return why the *running* workers are fewer than configured, or than one per core; or ''."""
    budget, number = launch.budget, worker_count(launch)
    wanted = launch.settings.workers or budget.cores
    if running < number:
        return f"takes a restart: {number} workers; until then, {running} run"
    if number in (0, wanted):
        return ""
    if number == _count_by_files(launch):
        reason = _file_limit(launch)
    elif number == budget.processors:
        reason = f"the CPU quota is at most {counted(number, 'core')}"
    else:
        reason = f"the node may use only {budget.memory_octets >> 20} MiB of memory"
    return f"{counted(number, 'worker')} instead of {wanted}, because {reason}"


def _file_limit(launch: Launch) -> str:
    return f"the limit of open files is {launch.budget.files}"


def _default_count(launch: Launch) -> int:
    cache = launch.settings.recursion.cache
    caches_mib = cache.messages_mib + cache.rrsets_mib if launch.settings.is_resolving else 0
    return min(launch.budget.processors, launch.budget.processes_in_memory(WORKER_MIB, caches_mib))


def _count_by_files(launch: Launch) -> int:
    """Return for how many workers the supervisor can hold descriptors; at least one."""
    each = 4  # The counters, both ends of a channel, and the old channel during an upgrade
    each += 3 * len(launch.node.query_loc)  # UDP, TCP, and the guard of the TCP port
    for name, places in launch.node.encrypted.items():
        each += len(places) * (1 if TRANSPORTS[name].is_quic else 2)
    return max(1, (launch.budget.files - FILES_RESERVED) // each)
