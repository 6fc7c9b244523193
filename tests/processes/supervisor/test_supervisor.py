"""The supervisor: it starts, relays, restarts and stops."""

import json
import os
import signal
import socket
import subprocess
import sys
from pathlib import Path

import msgspec
import pytest

from dns_node.config.worker_settings import Logging, WorkerSettings
from dns_node.system.out_of_memory import REPORT
from dns_node.system.process import allow_descriptors
from tests.end_to_end.hierarchy.namespace import Namespace
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import always
from tests.processes.supervisor.conftest import Supervised, ask, eventually, is_alive


def test_workers_start_only_when_the_node_says_that_it_serves(supervised: Supervised) -> None:
    supervised.start()
    supervised.wait("node")
    assert supervised.events("worker") == []
    port = supervised.serve()
    assert ask(port, 5.0) in (b"0", b"1")


def test_when_there_is_a_store_workers_start_first_and_the_node_once_one_answers(
    supervised: Supervised,
) -> None:
    (supervised.folder / "data" / "store").mkdir(parents=True)
    (supervised.folder / "data" / "store" / "CURRENT").write_text("1\n")
    supervised.touch("slow")
    supervised.start(first_worker_s=60.0)
    port = supervised.wait("worker", count=2)[0]["start"]["tcp"][0]["port"]
    socket.create_connection(("127.0.0.1", port), 5).close()  # waits for a worker
    always(lambda: not supervised.events("node"), 1.0, "the node waits")
    (supervised.folder / "slow").unlink()
    supervised.wait("node")


def test_the_node_starts_although_no_worker_does(supervised: Supervised) -> None:
    (supervised.folder / "data" / "store").mkdir(parents=True)
    (supervised.folder / "data" / "store" / "CURRENT").write_text("1\n")
    for number in (0, 1):
        supervised.touch(f"die-{number}")
    supervised.start()
    supervised.wait("node")


def test_the_node_has_stdin_and_the_group_and_workers_have_their_own(
    supervised: Supervised,
) -> None:
    supervised.start()
    supervised.serve()
    node = supervised.wait("node")[0]
    assert node["group"] == os.getpgid(supervised.pid)
    assert "pipe" in node["stdin"]
    groups = {event["group"] for event in supervised.wait("worker", count=2)}
    assert len(groups) == 2 and node["group"] not in groups


def test_children_are_told_what_they_inherit(supervised: Supervised) -> None:
    supervised.start(worker_settings={"a": 1}, arguments={"silent": True})
    port = supervised.serve()
    start = supervised.wait("worker", worker=1)[0]["start"]
    assert start["udp"][0] | {"fd": 0} == {
        "fd": 0, "address": "127.0.0.1", "port": port, "wildcard": False}  # fmt: skip
    assert start["tcp"][0]["port"] == port
    assert start["settings"] == {"a": 1}
    assert start["store"] == str(supervised.folder / "data" / "store")
    node = supervised.wait("node")[0]["start"]
    assert node["arguments"] == {"silent": True} and len(node["workers"]) == 2


def test_a_dead_worker_is_started_again_at_once_with_its_sockets(supervised: Supervised) -> None:
    supervised.start()
    port = supervised.serve()
    first = supervised.wait("worker", worker=0)[0]
    os.kill(first["pid"], signal.SIGKILL)
    second = supervised.wait("worker", count=2, worker=0)[1]
    assert second["start"]["udp"][0]["fd"] == first["start"]["udp"][0]["fd"]
    supervised.wait("node-message", count=4)
    states = [event["message"].get("state") for event in supervised.events("node-message")]
    assert states.count("ended") == 1 and states.count("started") == 3
    assert ask(port, 5.0) is not None


@pytest.mark.long
def test_after_a_second_death_the_others_get_all_queries_until_the_worker_runs_again(
    supervised: Supervised,
) -> None:
    supervised.start()
    port = supervised.serve()
    supervised.touch("die-0")
    os.kill(supervised.wait("worker", worker=0)[0]["pid"], signal.SIGKILL)
    supervised.wait("worker", count=3, worker=0)

    # Between two starts of the dying worker all answers come from the other.
    def only_the_other_answers() -> bool:
        return {ask(port, 0.2) for _ in range(12)} == {b"1"}

    eventually(only_the_other_answers, "the living worker to get all queries")
    (supervised.folder / "die-0").unlink()
    eventually(lambda: ask(port) == b"0", "the restarted worker to answer", 30)


@pytest.mark.long
def test_workers_come_and_go_without_a_lost_query(supervised: Supervised) -> None:
    supervised.start(workers=1, workers_max=2)
    supervised.touch("serve")
    port = int(supervised.wait("worker", worker=0)[0]["start"]["udp"][0]["port"])
    assert ask(port, 5.0) == b"0"
    supervised.touch("die-1")
    supervised.touch("workers", "2")
    seen = set()
    while len(supervised.events("worker", worker=1)) < 3:
        seen.add(ask(port, 5.0))
    assert seen == {b"0"}, "a new worker that does not come up gets no queries"
    (supervised.folder / "die-1").unlink()
    while b"1" not in seen:
        seen.add(ask(port, 5.0))
    supervised.touch("workers", "1")
    (last,) = supervised.wait("worker-ready", worker=1)
    while is_alive(last["pid"]):
        seen.add(ask(port, 5.0))
    assert seen == {b"0", b"1"}
    assert {ask(port, 5.0) for _ in range(20)} == {b"0"}


def test_a_dead_node_is_started_again_and_workers_live_on_with_a_working_channel(
    supervised: Supervised,
) -> None:
    supervised.start()
    supervised.serve()
    workers = {event["pid"] for event in supervised.wait("worker", count=2)}
    os.kill(supervised.wait("node")[0]["pid"], signal.SIGKILL)
    second = supervised.wait("node", count=2)[1]["pid"]
    for number in (0, 1):
        supervised.wait("worker-message", worker=number, message={"hello": second})
    assert {event["pid"] for event in supervised.events("worker")} == workers


def test_the_node_may_have_a_worker_replaced(supervised: Supervised) -> None:
    supervised.start()
    supervised.serve()
    supervised.touch("replace")
    supervised.wait("worker", count=2, worker=0)


def test_the_log_level_follows_new_settings(supervised: Supervised) -> None:
    supervised.start(log_level="error", log_format="json")
    supervised.serve()
    settings = WorkerSettings(logging=Logging(level="info"))
    supervised.touch("settings", msgspec.json.encode(settings).decode())
    supervised.touch("workers", "1")
    retired = supervised.wait("worker", worker=1)[0]["pid"]
    eventually(lambda: not is_alive(retired), "the second worker to stop")
    os.kill(supervised.pid, signal.SIGTERM)
    assert "info" in {json.loads(line)["level"] for line in supervised.end()[1].splitlines()}


def test_kill_9_of_the_supervisor_leaves_nothing_and_the_next_one_starts(
    supervised: Supervised,
) -> None:
    supervised.start()
    supervised.serve()
    os.kill(supervised.pid, signal.SIGKILL)
    old = supervised.pids()
    assert supervised.popen is not None
    supervised.popen.communicate(timeout=10)
    supervised.start()
    supervised.wait("node", count=2)
    assert not any(is_alive(pid) for pid in old)


def test_sigterm_stops_the_node_first_and_then_everything_with_status_0(
    supervised: Supervised,
) -> None:
    supervised.start()
    supervised.serve()
    os.kill(supervised.pid, signal.SIGTERM)
    assert supervised.end()[0] == 0
    assert supervised.events("node-signal", signal="TERM")
    assert not supervised.events("supervisor-end")[0]["has_reactor"]
    assert not any(is_alive(pid) for pid in supervised.pids())


def test_a_second_signal_kills_what_has_not_stopped_and_says_why(supervised: Supervised) -> None:
    supervised.touch("linger")
    supervised.start()
    supervised.serve()
    os.kill(supervised.pid, signal.SIGINT)
    supervised.wait("node-signal", signal="TERM")
    os.kill(supervised.pid, signal.SIGINT)
    status, err = supervised.end()
    assert status == 0
    assert "is killed after a second stop signal" in err and "in time" not in err


def test_sighup_reaches_the_node(supervised: Supervised) -> None:
    supervised.start()
    supervised.serve()
    os.kill(supervised.pid, signal.SIGHUP)
    supervised.wait("node-signal", signal="HUP")


def test_sighup_during_the_start_reaches_the_node_afterwards(supervised: Supervised) -> None:
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGHUP})
    try:
        supervised.start()
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)
    os.kill(supervised.pid, signal.SIGHUP)
    supervised.serve()
    supervised.wait("node-signal", signal="HUP")


def test_the_installed_release_takes_over_without_a_lost_query(supervised: Supervised) -> None:
    place = "127.0.0.1", *free_ports(1)
    # The variable was removed from the environment of the supervisor: it has a secret.
    environment = {**os.environ, "DNS_NODE_JOIN": "192.0.2.1:4321/token"}
    supervised.start(listeners={"kv": [place]}, environment=environment)
    port = supervised.serve()
    (supervised.folder / "data" / "store").mkdir(parents=True)
    (supervised.folder / "data" / "store" / "CURRENT").write_text("1\n")
    old = {event["pid"] for event in supervised.wait("worker-ready", count=2)}
    os.kill(supervised.pid, signal.SIGUSR2)

    def have_followed() -> bool:
        assert ask(port, 5.0) in (b"0", b"1")
        socket.create_connection(place, 5.0).close()
        return not any(map(is_alive, old))

    eventually(have_followed, "the workers of the new release to follow")
    node = supervised.wait("node", count=2)[1]
    assert node["join"] == environment["DNS_NODE_JOIN"]
    # A node that is stopped by SIGTERM may leave its cluster.
    assert [event["signal"] for event in supervised.events("node-signal")] == ["USR2"]
    start = node["start"]
    assert start["addresses"] == [["127.0.0.1", port]]
    assert [listener["port"] for listener in start["doors"]] == [place[1]]
    os.kill(supervised.pid, signal.SIGTERM)
    assert supervised.end()[0] == 0


def take_over_at(
    supervised: Supervised, *addresses: tuple[str, int], workers: int = 2
) -> list[list[object]]:
    """Have the installed release take over with *addresses*; return those that it uses."""
    (supervised.folder / "data" / "store").mkdir(parents=True, exist_ok=True)
    (supervised.folder / "data" / "store" / "CURRENT").write_text("1\n")
    before = len(supervised.wait("node"))
    old = {event["pid"] for event in supervised.wait("worker-ready", count=2 * before)}
    supervised.touch("options.json", json.dumps({"addresses": addresses, "workers": workers}))
    os.kill(supervised.pid, signal.SIGUSR2)
    eventually(lambda: not any(map(is_alive, old)), "the workers of the new release to follow")
    return list(supervised.wait("node", count=before + 1)[-1]["start"]["addresses"])


@pytest.mark.long
def test_the_installed_release_opens_new_addresses_and_closes_old_ones(
    supervised: Supervised,
) -> None:
    first, second = free_ports(2)
    supervised.start(addresses=[("127.0.0.1", first)]).serve()
    used = take_over_at(supervised, ("127.0.0.1", second), ("127.0.0.1", first))
    assert used == [["127.0.0.1", second], ["127.0.0.1", first]]
    assert ask(first, 5.0) and ask(second, 5.0)
    take_over_at(supervised, ("0.0.0.0", second))
    assert ask(second, 5.0)
    for kind in (socket.SOCK_DGRAM, socket.SOCK_STREAM):
        with socket.socket(type=kind) as free:
            free.bind(("127.0.0.1", first))


def test_the_installed_release_takes_over_many_sockets_with_fewer_workers(
    supervised: Supervised,
) -> None:
    allow_descriptors(4096)
    (port,) = free_ports(1)
    addresses = [(f"127.0.0.{number}", port) for number in range(1, 11)]
    supervised.start(addresses=addresses, workers_max=110).serve()
    take_over_at(supervised, *addresses, workers=1)
    assert {ask(port, 5.0) for _ in range(20)} == {b"0"}
    listening = f"0100007F:{port:04X} 00000000:0000 0A"
    assert Path("/proc/net/tcp").read_text().count(listening) == 1


def test_a_restarted_node_learns_of_an_earlier_lack_of_memory(supervised: Supervised) -> None:
    first = supervised.start().wait("node")[0]["pid"]
    os.kill(supervised.pid, REPORT)
    message = supervised.wait("node-message")[0]["message"]
    assert "memory" in message["current"]
    os.kill(first, signal.SIGKILL)
    supervised.wait("node-message", count=2, message=message)


def test_a_new_address_that_is_in_use_leaves_the_old_ones_open(supervised: Supervised) -> None:
    port = supervised.start().serve()
    with socket.socket(type=socket.SOCK_DGRAM) as other:
        other.bind(("127.0.0.1", 0))
        taken = other.getsockname()
        assert take_over_at(supervised, taken) == [["127.0.0.1", port]]
    assert ask(port, 5.0)
    os.kill(supervised.pid, signal.SIGTERM)
    assert f"127.0.0.1:{taken[1]}" in supervised.end()[1]


def test_the_nodes_own_end_ends_everything_with_its_status(supervised: Supervised) -> None:
    supervised.start()
    supervised.serve()
    supervised.touch("exit", "78")
    assert supervised.end()[0] == 78


def test_a_later_node_that_can_not_start_leaves_the_workers_alone(supervised: Supervised) -> None:
    supervised.start()
    port = supervised.serve()
    os.kill(supervised.wait("node")[0]["pid"], signal.SIGKILL)
    supervised.wait("node", count=2)
    supervised.touch("exit", "78")
    supervised.wait("node", count=3)
    assert ask(port, 5.0) in (b"0", b"1")


@pytest.mark.long
def test_nobody_else_gets_a_door_while_the_node_restarts(supervised: Supervised) -> None:
    with socket.socket() as held:
        held.bind(("127.0.0.1", 0))
        held.listen(1)
        places = [("127.0.0.1", *free_ports(1)), held.getsockname()]
        supervised.start(listeners={"kv": places})
        first = supervised.wait("node")[0]
        assert [listener["port"] for listener in first["start"]["doors"]] == [places[0][1]]
        supervised.touch("exit", "1")
        supervised.wait("node", count=3)  # from here on there are pauses
        with socket.socket() as squatter, pytest.raises(OSError, match="in use"):
            squatter.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            squatter.bind(places[0])
        waiting = socket.create_connection(places[0], 5.0)
    (supervised.folder / "exit").unlink()
    # The other port is free by now.
    start = supervised.wait("node", count=4)[3]["start"]
    assert [listener["port"] for listener in start["doors"]] == [place[1] for place in places]
    waiting.close()


def test_a_node_that_fails_is_started_again_and_that_is_said(supervised: Supervised) -> None:
    supervised.start()
    supervised.wait("node")
    supervised.touch("exit", "1")
    supervised.wait("node", count=3)
    (supervised.folder / "exit").unlink()
    os.kill(supervised.pid, signal.SIGTERM)
    status, err = supervised.end()
    assert status == 0 and "exit status 1" in err


@pytest.mark.long
def test_a_second_supervisor_on_the_same_data_directory_is_told_who_holds_it(
    supervised: Supervised,
    tmp_path: Path,
) -> None:
    supervised.start()
    supervised.serve()
    second = Supervised(tmp_path).start()
    status, err = second.end()
    assert status == 1 and f"process {supervised.pid}" in err


def test_an_occupied_port_is_one_clear_error(supervised: Supervised) -> None:
    for kind in (socket.SOCK_DGRAM, socket.SOCK_STREAM):
        with socket.socket(socket.AF_INET, kind) as holder:
            holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
            holder.bind(("127.0.0.1", 0))
            if kind == socket.SOCK_STREAM:
                holder.listen()
            port = holder.getsockname()[1]
            status, err = supervised.start(addresses=[["127.0.0.1", port]]).end()
        assert status == 1
        assert err.strip().count("\n") == 0, err
        assert f"127.0.0.1:{port}" in err and "ss -lunp" in err


@pytest.mark.needs("root", "netns")
def test_without_an_ipv6_loopback_it_serves_the_other_addresses_and_says_so_once(
    tmp_path: Path,
) -> None:
    namespace = Namespace()
    supervised = Supervised(tmp_path, (*namespace.prefix, sys.executable))
    try:
        address = ["ip", "address", "del", "::1/128", "dev", "lo"]
        subprocess.run([*namespace.prefix, *address], check=True, timeout=10)
        supervised.start(addresses=[["127.0.0.1", 0], ["::1", 0]])
        supervised.serve()
        start = supervised.wait("worker", worker=0)[0]["start"]
        assert [one["address"] for one in start["udp"] + start["tcp"]] == ["127.0.0.1"] * 2
        os.kill(supervised.pid, signal.SIGTERM)
        status, said = supervised.end()
        assert status == 0 and said.count("no IPv6 loopback") == 1, said
    finally:
        supervised.kill()
        namespace.close()
