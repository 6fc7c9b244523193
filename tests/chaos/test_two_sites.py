"""Two sites and a witness at a third place: every cable fails once, and at most one side changes
records."""

import sys
import time
from collections.abc import Iterator
from pathlib import Path

import dns.message
import dns.query
import pytest

from tests.chaos.cleanup import Cleanup
from tests.chaos.network import RAFT_PORT, Network
from tests.end_to_end.cluster import Cluster, CtlAnswer, environment
from tests.end_to_end.processes import NodeProcess
from tests.end_to_end.waiting import eventually
from tests.needs import need

pytestmark = pytest.mark.long

PARIS, ROME, WITNESS = SITES = 0, 1, 2
SETTLED_S = 15.0


class Sites(Cluster):
    """Nodes 0 and 1 answer DNS at port 53; node 2 only votes."""

    def __init__(self, folder: Path, network: Network):
        self.network = network
        self.made: list[str] = []
        """The names whose addresses were acknowledged."""
        super().__init__(
            folder,
            settings={
                "auto_zones": {"name_servers": ["ns.example.net"]},
                "members": {"preferred_leaders": ["0"], "sites": {"paris": ["0", "2"]}},
            },
            node_settings={
                n: {"raft_loc": f"{network.address(n)}:{RAFT_PORT}"}
                | ({"query_loc": f"{network.address(n)}:53"} if n != WITNESS else {})
                for n in SITES
            },
        )
        witness = self.config["nodes"][str(WITNESS)]  # type: ignore[index]
        del witness["query_loc"]
        witness["role"] = "witness"
        self.write_config()
        for n in SITES:
            self._spawn(n)

    def _spawn(self, n: int) -> NodeProcess:
        command = [*self.network.inside(n), sys.executable, "-m", "dns_node",
                   "-n", str(n), "-c", str(self.config_file)]  # fmt: skip
        self.processes[n] = NodeProcess(command, self.folder, environment())
        return self.processes[n]

    def add(self, n: int, name: str) -> CtlAnswer:
        """Have node *n* add an address at *name*."""
        answer = self.say(n, f"ADD: {name}.example.com 60 A 192.0.2.1")
        self.made += [name] if answer.status == 0 else []
        return answer

    def takes_changes(self, n: int) -> bool:
        """Return whether node *n* has just made a change."""
        return self.add(n, f"t{time.monotonic_ns()}").status == 0

    def leader(self) -> str:
        """Return who leads according to node 0."""
        return self.status(0)["leader"]

    def has(self, n: int, name: str) -> bool:
        """Return whether node *n* answers with an address for *name*."""
        query = dns.message.make_query(f"{name}.example.com", "A")
        return bool(dns.query.udp(query, self.network.address(n), 3, 53).answer)


@pytest.fixture(scope="module")
def sites(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Sites]:
    """The running cluster, with one record."""
    need("root", "netns", "nft")
    with Cleanup() as cleanup:
        cluster = Sites(tmp_path_factory.mktemp("sites"), Network(len(SITES), cleanup))
        cleanup.later(cluster.stop)
        for n in (PARIS, ROME):
            cluster.wait_ready(n)
        assert cluster.add(PARIS, "www").status == 0
        eventually(lambda: cluster.has(ROME, "www"), 10, "the record at the other site")
        yield cluster


def cut(sites: Sites, *cables: tuple[int, int]) -> None:
    """Let nothing through on *cables* any more."""
    for one, other in cables:
        sites.network.lose(one, other)
        sites.network.lose(other, one)


def test_the_witness_votes_and_hands_over_what_it_leads(sites: Sites) -> None:
    assert [line.split()[1] for line in sites.done(PARIS, "MEMBERS").lines[1:4]] == ["voter"] * 3
    assert sites.processes[WITNESS].workers() == []
    assert "2 of 3 voters are at the site paris" in sites.say(ROME, "STATUS").out
    eventually(lambda: sites.leader() == "0", SETTLED_S, "the preferred leader", 0.2)
    sites.done(ROME, f"MOVE-LEADER {WITNESS}")
    eventually(lambda: sites.leader() == "0", SETTLED_S, "the preferred leader again", 0.2)


@pytest.mark.parametrize(
    ("cables", "has_majority"),
    [
        ([(PARIS, ROME)], {PARIS, WITNESS}),
        ([(PARIS, WITNESS)], {PARIS, ROME}),
        ([(ROME, WITNESS)], {PARIS, ROME, WITNESS}),
        ([(PARIS, ROME), (PARIS, WITNESS)], {ROME, WITNESS}),
        ([(PARIS, ROME), (ROME, WITNESS)], {PARIS, WITNESS}),
        ([(PARIS, WITNESS), (ROME, WITNESS)], {PARIS, ROME}),
    ],
)
def test_one_side_changes_records_and_both_answer(
    sites: Sites, cables: list[tuple[int, int]], has_majority: set[int]
) -> None:
    eventually(lambda: sites.leader() == "0", SETTLED_S, "the preferred leader", 0.2)
    cut(sites, *cables)
    try:
        began_s = time.monotonic()
        for n in has_majority:
            eventually(lambda n=n: sites.takes_changes(n), SETTLED_S, f"changes by node {n}", 0.1)
        print(f"{cables}: {sorted(has_majority)} after {time.monotonic() - began_s:.1f} s")
        for n in set(SITES) - has_majority:
            why = eventually(lambda n=n: refusal_of(sites, n), SETTLED_S, f"node {n} alone", 0.1)
            assert "not made" in why
            print(f"node {n} refuses at once after {time.monotonic() - began_s:.1f} s")
        assert sites.has(PARIS, "www") and sites.has(ROME, "www")
    finally:
        sites.network.heal()
    for n in SITES:
        eventually(lambda n=n: sites.takes_changes(n), SETTLED_S, f"node {n} back", 0.1)
    sites.wait_equal(SETTLED_S)
    assert all(sites.has(PARIS, name) for name in sites.made[-20:]), "nothing is lost"


def refusal_of(sites: Sites, n: int) -> str:
    """Return what node *n* says when it refuses a change within a second, '' otherwise."""
    began_s = time.monotonic()
    answer = sites.add(n, f"r{time.monotonic_ns()}")
    is_quick = time.monotonic() - began_s < 1
    return answer.out + answer.err if answer.status == 1 and is_quick else ""
