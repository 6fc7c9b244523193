"""The scenarios: a primary, a secondary, and a leader with edges."""

import contextlib
import re
import select
import signal
import socket
import time
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path

from scripts.benchmarks import machine
from scripts.benchmarks.hosting.customers import Customers
from scripts.benchmarks.hosting.servers import Knot, Nameserver, Nodes, PowerDns
from scripts.benchmarks.hosting.steps import Steps, await_answers, await_name, shares

SAMPLE = 1000
"""Number of zones that are checked after loading. After transfers, all are."""
DEAD_REFRESH_S = 10
EDGE_CHANGES = 50


def primary(steps: Steps, directory: Path) -> None:
    """Measure each server as the primary, one after the other."""
    with Nodes(directory / "nodes", steps.options.nodes) as nodes:
        if steps.attempt("start", nodes, nodes.start):
            _as_primary(steps, nodes)
    for peer, kind, port in (("knot", Knot, 5310), ("pdns", PowerDns, 5320)):
        if peer in steps.options.peers:
            with kind(directory / peer, port) as server:
                _as_primary(steps, server)


def _as_primary(steps: Steps, server: Nodes | Knot | PowerDns) -> None:
    if not _load(steps, "loading", server, steps.customers):
        return
    steps.settle("busy after loading", server)
    steps.memory("memory after loading", server)
    steps.disk(server)
    if not steps.restart(server, server):
        return
    steps.settle("busy after the restart", server)
    steps.idle("idle", server)
    steps.memory("memory after the restart", server)
    steps.repeat("one change", server, partial(steps.change, server, server), 20)
    if not isinstance(server, Knot) and "pdns" in steps.options.peers:
        steps.repeat("search", server, partial(steps.search, server), 2)
    if not isinstance(server, PowerDns) and "knot" in steps.options.peers:
        with Knot(server.directory.with_suffix(".secondary"), 5330) as secondary:
            _with_secondary(steps, server, secondary)


def _load(steps: Steps, row: str, server: Nameserver, customers: Customers) -> bool:
    return steps.fill(row, server, partial(server.load, customers), customers.names(SAMPLE))


def _with_secondary(steps: Steps, server: Nodes | Knot, secondary: Knot) -> None:
    customers = steps.customers
    if isinstance(server, Nodes):
        if not steps.attempt("catalog", server, partial(server.publish, customers)):
            return
        steps.settle("busy with a new catalog", server)
    if not steps.attempt("setting up NOTIFY", server, partial(server.notify, secondary)):
        return
    begin = partial(secondary.follow, server, customers)
    if not steps.fill("first copy by Knot DNS", server, begin, customers.names(), secondary):
        return
    steps.settle("busy after the first copy", server)
    steps.idle("idle, with a catalog and a secondary", server)
    change = partial(steps.change, server, secondary)
    steps.repeat("one change, until the secondary has it", server, change, 5)
    add = partial(steps.add_zone, server, secondary)
    steps.repeat("a new zone, until the secondary has it", server, add, 3)
    steps.memory("memory with a catalog and a secondary", server)


def secondary(steps: Steps, directory: Path) -> None:
    """Measure dns-node and Knot DNS as secondaries of the same Knot DNS, one after the other."""
    with Knot(directory / "primary", 5310) as source:
        if not _load(steps, "loading the primary", source, steps.customers):
            return
        with Nodes(directory / "nodes", steps.options.nodes) as nodes:
            if steps.attempt("start", nodes, nodes.start) and _as_secondary(steps, nodes, source):
                _beside_dead_primary(steps, nodes, source, directory)
        if "knot" in steps.options.peers:
            with Knot(directory / "knot", 5330) as knot:
                _as_secondary(steps, knot, source)


def _as_secondary(steps: Steps, server: Nodes | Knot, source: Knot) -> bool:
    customers, change = steps.customers, partial(steps.change, source, server)
    if not (
        steps.attempt("setting up NOTIFY", server, partial(source.notify, server))
        and steps.fill(
            "first copy", server, partial(server.follow, source, customers), customers.names()
        )
    ):
        return False
    steps.settle("busy after the first copy", server)
    steps.idle("idle", server)
    steps.memory("memory", server)
    steps.repeat("a change at rest", server, change, 10)
    add = partial(steps.add_zone, source, server)
    steps.repeat("a new zone in the catalog", server, add, 2)
    if not steps.restart(server, source):
        return False
    steps.repeat("a change just after the restart", server, change, 5, gap_s=0.5)
    steps.settle("busy after the restart", server)
    steps.memory("memory after the restart", server)
    return True


def _beside_dead_primary(steps: Steps, nodes: Nodes, source: Knot, directory: Path) -> None:
    count = steps.options.dead_zones or max(1, steps.customers.count // 20)
    others = Customers(directory / "dead-zones", count, "test", DEAD_REFRESH_S).write()
    with Knot(directory / "dead", 5340) as dead:

        def begin() -> None:
            dead.load(others)
            await_name(dead, others.name(0))
            nodes.follow(dead, others)

        if not steps.fill(f"copying {count:,} more zones", nodes, begin, others.names()):
            return
        dead.stop(signal.SIGKILL)
    row, change = "a change beside their dead primary", partial(steps.change, source, nodes)
    with _silent_sockets(dead.ports[0]) as sockets:

        def await_first_query() -> None:
            select.select(sockets, [], [])

        # The changes span one REFRESH period, in which all zones of the dead primary become due.
        if steps.attempt(row, nodes, await_first_query):
            steps.repeat(row, nodes, change, 10, gap_s=DEAD_REFRESH_S / 10)
            steps.memory("memory beside the dead primary", nodes)


@contextlib.contextmanager
def _silent_sockets(port: int) -> Iterator[list[socket.socket]]:
    """Occupy *port* without answering. A closed port would spare its clients the timeout."""
    address = "127.0.0.1", port
    with socket.create_server(address) as tcp, socket.socket(type=socket.SOCK_DGRAM) as udp:
        udp.bind(address)
        yield [tcp, udp]


def edges(steps: Steps, directory: Path) -> None:
    """Measure a single voter without edges and with them, and divide the difference among them."""
    count, few = steps.options.edges, min(SAMPLE, steps.customers.count)
    customers = replace(steps.customers, directory=directory / "zones", count=few).write()
    steps = Steps(steps.sheet, customers, steps.options)
    costs: list[dict[str, float]] = []
    with Nodes(directory / "nodes", 1) as leader:

        def measure() -> None:
            costs.append(_leader_costs(steps, leader))

        def join() -> None:
            await_answers(leader.add_edges(count), [customers.name(0)] * count, 0.1)

        for row, prepare in (("loading", partial(_start, leader, customers)), ("joining", join)):
            if not steps.attempt(row, leader, prepare):
                return
            steps.settle(f"busy after {row}", leader)
            if not steps.attempt(f"costs after {row}", leader, measure):
                return
        for row, alone in costs[0].items():
            total = costs[1][row]
            figure = f"{(total - alone) / count:,.3f} per edge ({alone:,.2f} with none, "
            steps.sheet.add(row, leader, f"{figure}{total:,.2f} with {count})")
        edge_mib = machine.allocated_mib(machine.family(leader.processes[-1].pid))
        steps.sheet.add("memory of an edge", leader, f"{edge_mib:,.0f} MiB")


def _start(leader: Nodes, customers: Customers) -> None:
    leader.start()
    leader.load(customers)


def _leader_costs(steps: Steps, leader: Nodes) -> dict[str, float]:
    """Return what the leader uses at rest and for a change. The changes are too far apart to share
    a message."""
    steps.change(leader, leader)
    before_octets, before_s, began_s = _loopback_octets(), leader.spent_s()[0], time.monotonic()
    for _ in range(EDGE_CHANGES):
        steps.change(leader, leader)
        time.sleep(0.1)
    passed_s, used_s = time.monotonic() - began_s, leader.spent_s()[0] - before_s
    after_octets = _loopback_octets()
    idle_share = shares(leader, steps.options.idle)[0]
    idle_octets = (_loopback_octets() - after_octets) / steps.options.idle
    used_s -= idle_share * passed_s
    octets = after_octets - before_octets - idle_octets * passed_s
    return {
        "leader at rest, % of a core": 100 * idle_share,
        "traffic at rest, octets/s": idle_octets,
        "leader's processor time for a change, ms": 1000 * used_s / EDGE_CHANGES,
        "traffic for a change, octets": octets / EDGE_CHANGES,
        "leader's memory, MiB": machine.allocated_mib(machine.family(leader.processes[0].pid)),
    }


def _loopback_octets() -> int:
    return int(re.findall(r"\blo: *(\d+)", Path("/proc/self/net/dev").read_text())[0])


PARTS = {"primary": primary, "secondary": secondary, "edges": edges}
