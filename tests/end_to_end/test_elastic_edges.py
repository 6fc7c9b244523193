"""Edges that come and go by themselves: one token, no names, no configuration."""

import re
import signal
from collections.abc import Callable, Iterator
from itertools import count
from pathlib import Path

import pytest

from dns_node.cluster.members.join_service import REMOVED
from tests.end_to_end.cluster import Cluster, start_node
from tests.end_to_end.conftest import ClusterOf
from tests.end_to_end.dns_client import NOT_YET, ask, values
from tests.end_to_end.ports import free_ports
from tests.end_to_end.processes import NodeProcess
from tests.end_to_end.waiting import eventually, repeating

pytestmark = [pytest.mark.simulated, pytest.mark.soak]

ABSENCE_S_MAX = 10


class Edge:
    """A node that is told nothing but where to join; each start gives it another address."""

    def __init__(self, folder: Path, join: str):
        self.folder, self._join = folder, join
        folder.mkdir(parents=True)
        self.port = 0
        self.process: NodeProcess | None = None

    def start(self, **more: str) -> None:
        """Start it with *more* variables; returns at once."""
        [self.port] = free_ports(1)
        self.process = start_node(
            ["-s"],
            self.folder,
            DNS_NODE_JOIN=self._join,
            DNS_NODE_QUERY_LOC=f"127.0.0.1:{self.port}",
            DNS_NODE_WORKERS="1",
            **more,
        )

    def has(self, name: str, address: str) -> None:
        """Wait until it answers *address* for *name*."""
        eventually(
            lambda: values(ask(self.port, name, timeout_s=1)) == [address],
            40,
            f"the edge in {self.folder.name} to answer {name}",
            ignore=NOT_YET,
        )

    def end(self, number: int = signal.SIGTERM) -> None:
        """Stop it as *number* does."""
        assert self.process is not None
        process, self.process = self.process, None
        process.signal(number, "supervisor" if number == signal.SIGTERM else "all")
        process.wait(15)
        assert process.end() == []


def edges_of(cluster: Cluster) -> dict[str, str]:
    """Return the state of each edge in the list of members, by its name."""
    rows = (line.split(None, 3) for line in cluster.done(0, "MEMBERS").lines[1:])
    return {row[0]: row[3] for row in rows if row[1] == "edge"}


def join_of(cluster: Cluster) -> str:
    """Return what edges need to join *cluster*."""
    lines = cluster.done(0, "JOIN-TOKEN many edge from 127.0.0.0/8").lines
    found = re.search(r"DNS_NODE_JOIN=(\S+)", "\n".join(lines))
    assert found and lines[0] in found[1], lines
    return found[1]


@pytest.fixture()
def edge_of(tmp_path: Path) -> Iterator[Callable[[int, str], Edge]]:
    """A maker of edges, which are ended afterwards."""
    made: list[Edge] = []

    def make(number: int, join: str) -> Edge:
        made.append(Edge(tmp_path / f"edge-{number}", join))
        return made[-1]

    yield make
    for edge in made:
        if edge.process is not None:
            edge.process.end()


def test_twenty_edges_come_and_go_while_records_change(
    cluster_of: ClusterOf, edge_of: Callable[[int, str], Edge]
) -> None:
    cluster = cluster_of(settings={"members": {"edge_absence_s_max": ABSENCE_S_MAX}})
    cluster.start_all()
    join, numbers, made, staying = join_of(cluster), count(1), [], []

    def write() -> None:
        name = f"w{(number := next(numbers))}.example.com"
        if cluster.say(number % 3, f"ADD: {name} 60 A 192.0.2.1").status == 0:
            made.append(name)

    with repeating(0.05, write):
        for wave in range(4):
            edges = [edge_of(5 * wave + number, join) for number in range(5)]
            for edge in edges:
                edge.start()
            eventually(lambda: made, 10, "the first change")
            newest = made[-1]
            for edge in edges:
                edge.has(newest, "192.0.2.1")
            edges[0].end(signal.SIGKILL)
            edges[1].end()
            staying += edges[2:]
        staying[0].end()
        staying[0].start()
    assert len(made) > 50
    for number, edge in enumerate(staying):
        edge.has(made[-1], "192.0.2.1")
        some = made[number :: len(staying)]
        assert all(values(ask(edge.port, name)) == ["192.0.2.1"] for name in some)
    eventually(
        lambda: (
            len(edges_of(cluster)) == len(staying)
            and all("connected yes" in state for state in edges_of(cluster).values())
        ),
        ABSENCE_S_MAX + 20,
        "a list of members without those that left",
        0.3,
    )


def test_an_edge_that_has_left_rejoins_without_advice_to_repair_it(
    cluster_of: ClusterOf, edge_of: Callable[[int, str], Edge]
) -> None:
    cluster = cluster_of(nodes=1)
    cluster.start_all()
    edge = edge_of(0, join_of(cluster))
    for start in ("first", "second"):
        cluster.done(0, f"ADD: {start}.example.com 60 A 192.0.2.9")
        edge.start(DNS_NODE_LEAVE_ON_STOP="true")
        edge.has(f"{start}.example.com", "192.0.2.9")
        [name] = edges_of(cluster)
        process = edge.process
        assert process is not None
        edge.end()
        output = process.output()
        assert REMOVED.format(node=name) not in output
        assert "revision=" not in output
        assert not edges_of(cluster)


def test_a_forgotten_edge_comes_back_by_itself_until_its_token_is_revoked(
    cluster_of: ClusterOf, edge_of: Callable[[int, str], Edge]
) -> None:
    cluster = cluster_of(settings={"members": {"edge_absence_s_max": ABSENCE_S_MAX}})
    cluster.start_all()
    edge = edge_of(0, join_of(cluster))
    edge.start()
    edge.has("example.com", "1.2.3.4")
    [name] = edges_of(cluster)
    for is_valid in (True, False):
        edge.end()
        eventually(lambda: not edges_of(cluster), ABSENCE_S_MAX + 10, "the edge forgotten", 0.3)
        assert cluster.console(1, f"ADD: {is_valid}.example.com A 192.0.2.9")[-1].startswith("OK")
        if not is_valid:
            cluster.done(0, "REVOKE-TOKENS")
        edge.start()
        if is_valid:
            edge.has("true.example.com", "192.0.2.9")
            assert list(edges_of(cluster)) == [name]
    assert edge.process is not None
    edge.process.out.wait_for("REMOVED: .* Stop this node", deadline_s=20)
    assert not edges_of(cluster)
