"""Dynamic updates in the first moments of a key, and of a node."""

from collections.abc import Iterator
from pathlib import Path

import dns.update
import pytest

from dns_node.features.transfers.processes.messages import SOCKET
from scripts.benchmarks import machine
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.test_updates import ZONE, ask, send
from tests.end_to_end.waiting import eventually
from tests.simulator.running import simulation

pytestmark = pytest.mark.simulated


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """One node with a zone, and no key yet."""
    cluster = Cluster(tmp_path_factory.mktemp("first-updates"), nodes=1)
    try:
        cluster.start_all(zones=False)
        path = cluster.folder / "u.example.zone"
        path.write_text(ZONE)
        cluster.done(0, "LOAD", str(path))
        yield cluster
    finally:
        cluster.stop()


def test_the_first_key_of_a_cluster_works_once_it_is_told(cluster: Cluster) -> None:
    words = ("ACCOUNT", "ddns", "tsig", "allow update")
    clause = cluster.done_with_keys(0, *words).lines[0]
    (cluster.folder / "ddns.key").write_text(clause)
    assert send(cluster, 0, "www", "A") == "NOERROR"


def exchange_processes() -> list[int]:
    pids = (each.pid for each in simulation().processes())
    return [pid for pid in pids if machine.title(pid) == "dns-exchange"]


def test_an_update_after_a_pause_waits_for_no_process(cluster: Cluster) -> None:
    before = exchange_processes()
    simulation().skip(3600)
    assert send(cluster, 0, "b", "A") == "NOERROR"
    assert len(before) == 1 and exchange_processes() == before
    assert cluster.values(0, "b.u.example") == []


def test_an_update_that_comes_while_a_node_starts_is_made(cluster: Cluster) -> None:
    cluster.down(0)
    cluster.start(0, zones=[])
    cluster.wait_answer(0, "mail.u.example", "A", None)
    assert send(cluster, 0, "mail", "A") == "NOERROR"
    assert cluster.values(0, "mail.u.example") == []


def test_updates_are_refused_at_once_when_the_last_key_is_gone(cluster: Cluster) -> None:
    cluster.done(0, "ACCOUNT", "ddns", "delete")
    socket = Path(cluster.data_dir(0), SOCKET)
    eventually(lambda: not socket.exists(), 10, "the process for updates to end")
    assert not exchange_processes()
    update = dns.update.UpdateMessage("u.example")
    update.delete("www", "A")
    eventually(lambda: ask(cluster, 0, update) == "REFUSED", 5, "a refusal")
