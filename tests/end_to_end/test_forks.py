"""What the supervisor's children share with it and with each other, and what they don't."""

import os
import re
import signal
import socket
from contextlib import suppress
from pathlib import Path

import dns.message
import pytest

from tests.end_to_end.cluster import ROOT, Cluster
from tests.end_to_end.waiting import eventually

pytestmark = pytest.mark.new_interpreters
DEADLINE_S = 90
SETTING = "a-version-of-today"
PASSWORD, LIST_PASSWORD = "an administrator's own words", "sesame-for-a-list"


@pytest.fixture(scope="module")
def upstream():
    with socket.socket(type=socket.SOCK_DGRAM) as silent:
        silent.bind(("127.0.0.1", 0))
        silent.settimeout(DEADLINE_S)
        yield silent


@pytest.fixture(scope="module")
def one(tmp_path_factory, upstream):
    address = f"127.0.0.1:{upstream.getsockname()[1]}"
    recursion = {
        "mode": "forwarding", "upstreams": [address], "validation": False, "fallback": False,
        "policy": {"block_lists": [f"http://me:{LIST_PASSWORD}@{address}/hosts"]},
    }  # fmt: skip
    settings = {"recursion": recursion, "access": {"recursion": ["127.0.0.1"]}}
    cluster = Cluster(tmp_path_factory.mktemp("one"), nodes=1, settings=settings)
    cluster.variables[0] = {"DNS_NODE_ADMIN_PASSWORD": PASSWORD}
    try:
        yield cluster.start_all(DEADLINE_S)
    finally:
        cluster.stop()


def open_files(pid):
    found = {}
    for path in Path(f"/proc/{pid}/fd").iterdir():
        with suppress(FileNotFoundError):
            found[path] = os.readlink(path)
    return found


def memory_contains(pid, text):
    ranges = re.findall(r"^(\w+)-(\w+) rw-p", Path(f"/proc/{pid}/maps").read_text(), re.M)
    with open(f"/proc/{pid}/mem", "rb") as memory:
        for first, end in ((int(first, 16), int(end, 16)) for first, end in ranges):
            with suppress(OSError):
                if text.encode() in os.pread(memory.fileno(), end - first, first):
                    return True
    return False


def shares_memory(pid):
    sizes = dict(re.findall(r"(\w+): +(\d+)", Path(f"/proc/{pid}/smaps_rollup").read_text()))
    return int(sizes["Pss_Anon"]) < int(sizes["Anonymous"]) - 2048


def restart_worker(one):
    process = one.processes[0]
    old = process.pid_of("worker")
    os.kill(old, signal.SIGKILL)
    (new,) = eventually(lambda: set(process.workers()) - {old}, DEADLINE_S, "a new worker")
    assert one.values(0, "example.com", "SOA", timeout_s=DEADLINE_S)
    return new


def test_the_children_share_memory_with_a_parent_without_thread_reactor_or_store(one):
    process = one.processes[0]
    assert shares_memory(process.pid_of("worker")) and shares_memory(process.pid_of("node"))
    assert len(os.listdir(f"/proc/{process.pid}/task")) == 1
    assert not re.search(r"eventpoll|\.mdb", " ".join(open_files(process.pid).values()))


def test_a_secret_reaches_only_the_processes_that_need_it(one):
    one.done(0, "SETTINGS", "identity.version", SETTING)
    supervisor, worker = one.processes[0].pid, restart_worker(one)
    assert memory_contains(worker, SETTING) and not memory_contains(supervisor, SETTING)
    assert memory_contains(one.processes[0].pid_of("node"), LIST_PASSWORD)
    assert not memory_contains(supervisor, LIST_PASSWORD)
    assert not memory_contains(supervisor, PASSWORD) and not memory_contains(worker, PASSWORD)
    files = [path for path, name in open_files(worker).items() if name.startswith("/memfd:")]
    for path in files:
        with path.open("rb") as file:
            assert PASSWORD.encode() not in file.read(1 << 16)


@pytest.mark.needs("dig")
def test_a_new_worker_has_the_latest_settings_without_the_node_process(one):
    one.done(0, "SETTINGS", "identity.version", "latest")
    one.processes[0].signal(signal.SIGSTOP, "node")
    try:
        restart_worker(one)
        assert '"latest"' in one.dig(0, "version.bind", "CH", "TXT")
    finally:
        one.processes[0].signal(signal.SIGCONT, "node")


def test_only_the_supervisor_has_the_command_line_of_the_node(one):
    for which in "supervisor", "node", "worker":
        words = Path(f"/proc/{one.processes[0].pid_of(which)}/cmdline").read_text().split("\0")
        assert (str(one.config_file) in words) == (which == "supervisor")


def test_new_workers_choose_different_query_ids(one, upstream):
    ids = set()
    for name in "first.example.net.", "second.example.net.", "third.example.net.":
        restart_worker(one)
        query = dns.message.make_query(name, "A")
        with socket.socket(type=socket.SOCK_DGRAM) as client:
            client.sendto(query.to_wire(), ("127.0.0.1", one.ports[0]))
        while (sent := dns.message.from_wire(upstream.recv(4096))).question != query.question:
            pass
        ids.add(sent.id)
    assert len(ids) > 1


def test_a_child_starts_afresh_after_the_installed_code_has_changed(cluster_of):
    cluster = cluster_of(nodes=1)
    module = cluster.folder / "sitecustomize.py"
    module.touch()
    cluster.variables[0] = {"PYTHONPATH": f"{ROOT}:{cluster.folder}"}
    cluster.start_all(DEADLINE_S)
    assert shares_memory(restart_worker(cluster))
    module.write_text("RELEASE = 2")
    assert not shares_memory(restart_worker(cluster))
