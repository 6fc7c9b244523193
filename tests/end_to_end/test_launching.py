"""One node as the operating system runs it: its installation, its input and its signals."""

import shutil
import signal
import sys
import time
from pathlib import Path

import pytest

from tests.end_to_end import test_elastic_edges
from tests.end_to_end.cluster import READY, ROOT, ZONE_FILES, environment
from tests.end_to_end.conftest import ClusterOf
from tests.end_to_end.dns_client import NOT_YET, ask, values
from tests.end_to_end.ports import is_free
from tests.end_to_end.processes import NodeProcess, children, cpu_seconds
from tests.end_to_end.test_elastic_edges import edges_of, join_of
from tests.end_to_end.waiting import eventually

pytestmark = pytest.mark.long
edge_of = test_elastic_edges.edge_of


def test_a_killed_supervisor_takes_everything_with_it_and_nothing_holds_the_port(
    cluster_of: ClusterOf,
) -> None:
    cluster = cluster_of(nodes=1, workers=2)
    cluster.start_all()
    process = cluster.processes[0]
    process.remember()
    cluster.kill(0, signal.SIGKILL, "supervisor")
    process.wait(5)
    eventually(lambda: not process.left_over(), 5, "node and workers to end")
    cluster.restart(0)
    cluster.wait_answer(0, "example.com", "A", ["1.2.3.4"])


def test_the_installed_release_takes_over_while_the_node_answers(cluster_of: ClusterOf) -> None:
    one = cluster_of(nodes=1).start_all()
    process = one.processes[0]
    old, said = set(children(process.pid)), process.out.position()
    process.signal(signal.SIGUSR2)

    def has_taken_over() -> bool:
        assert one.values(0, "example.com", "SOA", timeout_s=5)
        return not old & set(children(process.pid))

    eventually(has_taken_over, 60)
    process.out.wait_for(READY, said, 60)
    assert one.done(0, "ADD:", "taken-over.example.com", "60", "A", "192.0.2.3")


def test_the_end_of_stdin_ends_the_console_and_not_the_node_and_burns_no_cpu(
    cluster_of: ClusterOf,
) -> None:
    cluster = cluster_of(nodes=1)
    cluster.start_all()
    process = cluster.processes[0]
    process.write("ADD: last.example.com 60 A 192.0.2.8\n")
    process.close_stdin()
    cluster.wait_answer(0, "last.example.com", "A", ["192.0.2.8"])
    node = process.pid_of("node")
    used_s, since_s = cpu_seconds(node), time.monotonic()
    eventually(lambda: time.monotonic() - since_s > 2.0, 5)
    share = (cpu_seconds(node) - used_s) / (time.monotonic() - since_s)
    assert share < 0.3, f"{share:.0%} of a core without work"
    assert process.is_running()
    assert cluster.ctl(0, "ADD:", "more.example.com", "A", "192.0.2.9").status == 0


def test_without_arguments_a_cluster_of_one_serves_example_com_on_port_10053(
    tmp_path: Path,
) -> None:
    if not (is_free(10053) and is_free(4321)):
        pytest.skip("port 10053 or 4321 is in use here")
    shutil.copytree(ROOT / "dns_node", tmp_path / "dns_node")
    (tmp_path / "native").symlink_to(ROOT / "native")
    shutil.copytree(ZONE_FILES, tmp_path / "zone-files")
    command = [sys.executable, "-m", "dns_node"]
    process = NodeProcess(command, tmp_path, environment(PYTHONPATH=str(tmp_path)))
    try:
        assert process.out.wait_for(READY, deadline_s=30)[1].endswith("port 10053...")
        eventually(
            lambda: len(values(ask(10053, "example.com", "MX"), "MX")) == 3, 10, ignore=NOT_YET
        )
        position = process.out.position()
        process.write("ADD: newdomain.com A 1.3.3.7\n")
        process.out.wait_for(r"^OK newdomain\.com\. serial \d+ revision \d+", position)
        assert values(ask(10053, "newdomain.com")) == ["1.3.3.7"]
    finally:
        assert process.end() == []


def test_parts_that_were_not_built_show_in_the_status_of_a_healthy_node(
    cluster_of: ClusterOf, tmp_path: Path
) -> None:
    package = tmp_path / "site" / "dns_node"
    shutil.copytree(ROOT / "dns_node", package, ignore=shutil.ignore_patterns("*.so", "*.pyc.*"))
    (package / "build-notes").mkdir()
    (package / "build-notes/no-native").write_text("install cargo")
    (package / "build-notes/no-page").write_text("install npm")
    cluster = cluster_of(nodes=1)
    cluster.releases[0] = package.parent
    cluster.variables[0] = {"DNS_NODE_DATA_PATH": ""}
    cluster.start_all()
    expected = {"healthy", "data path: Python (install cargo)", "web page: install npm"}
    eventually(lambda: expected <= set(cluster.say(0, "STATUS").lines), 20)


def test_an_edge_that_changes_its_release_stays_the_same_member(
    cluster_of: ClusterOf, edge_of
) -> None:
    cluster = cluster_of(nodes=1)
    cluster.start_all()
    edge = edge_of(0, join_of(cluster))
    edge.start(DNS_NODE_LEAVE_ON_STOP="true")
    edge.has("example.com", "1.2.3.4")
    [name] = edges_of(cluster)
    assert edge.process is not None
    old = set(children(edge.process.pid))
    edge.process.signal(signal.SIGUSR2, "supervisor")
    eventually(lambda: not old & set(children(edge.process.pid)), 60, "the new release")
    cluster.done(0, "ADD: later.example.com 60 A 192.0.2.9")
    edge.has("later.example.com", "192.0.2.9")
    assert list(edges_of(cluster)) == [name]
    edge.end()
    eventually(lambda: not edges_of(cluster), 30, "the edge to leave")
