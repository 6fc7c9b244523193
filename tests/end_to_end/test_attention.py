"""What a node tells its operator when others are gone, and when they are back."""

import itertools
import re
import signal
from pathlib import Path

import pytest

from tests.end_to_end.conftest import ClusterOf
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually

pytestmark = [pytest.mark.simulated, pytest.mark.long]

LINES_MAX = 24


def test_the_loss_of_the_majority_is_logged_once_and_status_says_what_to_do(
    cluster_of: ClusterOf,
) -> None:
    cluster = cluster_of()
    cluster.start_all()
    answer = cluster.say(0, "STATUS")
    assert (answer.status, answer.lines[0]) == (0, "healthy")
    assert len(answer.lines) <= LINES_MAX and "worker" not in answer.out

    log = cluster.processes[0].err
    gone = log.position()
    cluster.down(1)
    cluster.down(2)
    eventually(lambda: cluster.say(0, "STATUS").lines[0].startswith("NO MAJORITY"), 10, "an alarm")
    answer = cluster.say(0, "STATUS")
    assert answer.status == 1
    facts, _, command = answer.lines[0].partition(" If the majority is lost for good")
    assert "recover --force-new-cluster -n 0" in command
    assert facts == (
        "NO MAJORITY: 1 of 3 voters is connected. No lasting changes are accepted; "
        "DNS is answered from this node's store. Start node 1 and node 2, or repair the network."
    )
    assert "leader: none" in answer.lines
    cluster.wait_answer(0, "example.com", "SOA", None)
    for node in "12":
        log.wait_for(
            f"ALARM: node {node} is not reachable at .* No lasting changes are accepted", gone, 15
        )

    back = log.position()
    for n in (1, 2):
        cluster.forget(n) if n in cluster.processes else None
        cluster.start(n)
    log.wait_for("the majority is back: . of 3 voters are connected", back, 30)
    log.wait_for("leads the cluster: changes are accepted", back, 30)
    for node in "12":
        log.wait_for(f"node {node} is connected again: 3 of 3 voters", back, 30)
    eventually(lambda: cluster.say(0, "STATUS").status == 0, 10, "a healthy cluster")

    lines = log.since(gone)
    for text in ("ALARM: NO MAJORITY", "ALARM: node 1 ", "ALARM: node 2 ", "the majority is back"):
        assert sum(text in line for line in lines) == 1, lines
    assert all(re.match(r"\d{4}-\d\d-\d\dT[\d:.]+Z ", line) for line in lines), lines


def test_nodes_that_were_all_renumbered_find_each_other_by_the_configuration(
    cluster_of: ClusterOf,
) -> None:
    cluster = cluster_of()
    cluster.start_all()
    revision = cluster.status(0)["revision"]
    cluster.stop()
    for n, port in zip(cluster.ports, free_ports(3), strict=True):
        cluster.config["nodes"][str(n)]["raft_loc"] = f"127.77.2.{n + 1}:{port}"
    old = f"127.0.0.1:{cluster.raft_ports[1]}"
    new = cluster.config["nodes"]["1"]["raft_loc"]
    cluster.write_config()
    cluster.start_all()
    tried = f"node 1 is not reachable at {old}; also trying its configured address {new}"
    logs = [line for process in cluster.processes.values() for line in process.err.since()]
    assert any(tried in line for line in logs), logs
    assert int(cluster.status(2)["revision"]) >= int(revision)
    eventually(lambda: new in cluster.done(0, "MEMBERS").out, 10, "the new address in the table")
    eventually(lambda: "127.0.0.1" not in cluster.done(2, "MEMBERS").out, 10, "no old address")
    assert cluster.console(1, "ADD: moved.example.com A 192.0.2.9 wait=all")[-1].startswith("OK")


def test_a_zone_file_that_is_not_loaded_needs_attention_until_it_is(
    cluster_of: ClusterOf, tmp_path: Path
) -> None:
    good = "$ORIGIN x.test.\n@ 60 SOA ns h 1 2 3 4 5\n@ 60 NS ns\nns 60 A 192.0.2.1\n"
    path = tmp_path / "x.test.zone"
    path.write_text(good + "www 60 A 192.0.2\n")
    cluster = cluster_of(nodes=1)
    cluster.start(0, zones=[path])
    cluster.wait_ready(0)
    answer = cluster.say(0, "STATUS")
    assert answer.status == 1
    assert answer.lines[0].startswith(f"ZONE FILES are not all loaded: {path}:5: "), answer
    path.write_text(good)
    cluster.done(0, "RELOAD")
    assert cluster.done(0, "STATUS").lines[0] == "healthy"


def test_workers_log_in_the_common_form_and_a_quiet_node_logs_errors_only(
    cluster_of: ClusterOf,
) -> None:
    cluster = cluster_of(nodes=1, settings={"logging": {"level": "error"}})
    cluster.start_all()
    process = cluster.processes[0]
    assert process.err.since() == []
    cluster.config["logging"] = {"level": "info", "query_log": "/proc/no/such/file"}
    cluster.write_config()
    cluster.done(0, "RELOAD")
    said = re.compile(r"Z error worker 0: queries are not logged: ")

    def is_noted() -> bool:
        cluster.values(0, "example.com", "MX")
        return any(map(said.search, process.err.since()))

    eventually(is_noted, 20, "the worker to have the settings, and a query to log", 0.1)


def test_no_change_is_called_visible_on_a_node_whose_workers_hang(cluster_of: ClusterOf) -> None:
    cluster = cluster_of().start_all()
    numbers = itertools.count()

    def unreachable(n: int) -> str:
        name = f"h{next(numbers)}.example.com"
        reply = cluster.done(n, "ADD:", name, "A", "192.0.2.1", "wait=all").lines[-1]
        return reply.partition("unreachable: ")[2]

    cluster.kill(2, signal.SIGSTOP, "worker")
    try:
        eventually(lambda: unreachable(2) == "2", 18, "the node to notice", 0.2)
        assert [unreachable(0), unreachable(1)] == ["2", "2"]
    finally:
        cluster.kill(2, signal.SIGCONT, "worker")
    eventually(lambda: not any(map(unreachable, range(3))), 10, "all to serve again", 0.2)
