"""The supervisor's parts."""

import os
import socket
import sys
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.sd_notify import notify, watchdog_interval_s
from dns_node.processes.supervisor.private_files import PrivateFiles
from dns_node.processes.supervisor.succession import Holdings
from dns_node.processes.supervisor.supervisor import SupervisedNode, Supervisor
from dns_node.system import data_directory, pipe, process
from dns_node.system.restart_backoff import DELAY_S_MAX, RestartBackoff
from dns_node.system.sockets import bind_worker, resolve_ports
from tests.end_to_end.ports import free_ports
from tests.worlds import WORLD


def test_the_first_death_restarts_at_once_the_second_within_ten_seconds_waits() -> None:
    plan = RestartBackoff()
    plan.on_start(0.0)
    assert plan.on_death(100.0) == 0.0 and not plan.is_failing
    plan.on_start(100.0)
    assert plan.on_death(105.0) > 0.0 and plan.is_failing
    plan.on_start(106.0)
    assert plan.on_death(120.0) == 0.0 and not plan.is_failing


@given(st.lists(st.floats(0, 100), max_size=2000))
def test_no_row_of_deaths_waits_longer_than_the_longest_delay(lives_s: list[float]) -> None:
    plan, now_s = RestartBackoff(), 0.0
    for life_s in lives_s:
        plan.on_start(now_s)
        now_s += life_s
        assert 0.0 <= plan.on_death(now_s) <= DELAY_S_MAX


def test_a_message_arrives_whole_and_a_full_channel_drops_instead_of_blocking() -> None:
    pair = pipe.make_pair()
    assert pipe.send(pair.near, {"a": "x" * 1000})
    assert pipe.receive(pair.far) == {"a": "x" * 1000}
    while pipe.send(pair.near, {"b": "y" * 10000}):
        pass
    assert pipe.receive(pair.far) == {"b": "y" * 10000}
    pair.drain(pair.far)
    assert pipe.receive(pair.far) is None
    pair.near.close()
    pair.far.close()


def test_a_data_directory_that_is_a_file_is_one_clear_error(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("")
    with pytest.raises(InputError, match="--data-dir"):
        data_directory.make(str(tmp_path / "file" / "data"), None)
    with pytest.raises(InputError, match="--data-dir"):
        data_directory.check_writable(str(tmp_path / "file"))


def test_a_new_data_directory_is_for_its_owner_only(tmp_path: Path) -> None:
    path = tmp_path / "a" / "b"
    data_directory.make(str(path), None)
    assert path.stat().st_mode & 0o777 == 0o700
    data_directory.check_writable(str(path))
    assert list(path.iterdir()) == []


def test_nodes_that_start_at_once_may_make_the_same_parent(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    mkdir = Path.mkdir

    def mkdir_after_another_node(path: Path, mode: int) -> None:
        mkdir(path, mode)
        mkdir(path, mode)

    monkeypatch.setattr(Path, "mkdir", mkdir_after_another_node)
    data_directory.make(str(tmp_path / "data" / "node-0"), None)
    data_directory.check_writable(str(tmp_path / "data" / "node-0"))


def test_sockets_of_two_workers_share_the_port_and_tcp_does_not_listen_yet() -> None:
    host, port = "127.0.0.1", *free_ports(1)
    first, second = bind_worker(((host, port),)), bind_worker(((host, port),))
    with socket.socket() as client, pytest.raises(ConnectionRefusedError):
        client.connect((host, port))
    first.close()
    second.close()


def test_a_missing_interface_and_an_occupied_port_are_told_together() -> None:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as holder:
        holder.bind(("127.0.0.1", 0))
        port = holder.getsockname()[1]
        with pytest.raises(InputError) as caught:
            resolve_ports((("fe80::1%absent0", 5300), ("127.0.0.1", port)))
    assert len(caught.value.problems) == 2


@pytest.mark.needs("ipv6")
def test_ipv6_and_ipv4_wildcards_can_be_had_together() -> None:
    [port] = free_ports(1)
    addresses = resolve_ports((("0.0.0.0", port), ("::", port)))
    sockets = bind_worker(addresses)
    assert [bound.description()["wildcard"] for bound in sockets.udp] == [True, True]
    sockets.close()


def test_sd_notify_sends_a_datagram_where_it_is_asked_to(tmp_path: Path) -> None:
    assert not notify("READY=1", {})
    path = str(tmp_path / "notify")
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(path)
        assert notify("READY=1", {"NOTIFY_SOCKET": path})
        assert manager.recv(100) == b"READY=1"
    assert not notify("READY=1", {"NOTIFY_SOCKET": path})
    assert watchdog_interval_s({"WATCHDOG_USEC": "30000000"}) == 15.0
    assert watchdog_interval_s({}) is None


def test_a_program_that_this_user_may_not_run_is_one_clear_error(tmp_path: Path) -> None:
    process.check_runnable(sys.executable)
    program = tmp_path / "python"
    program.write_text("")
    program.chmod(0o600)
    with pytest.raises(InputError, match=r"cannot be executed by the user .* Install dns-node"):
        process.check_runnable(str(program))


def test_a_node_that_cannot_be_started_is_tried_again_ever_more_slowly(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(*_: object, **__: object) -> None:
        raise PermissionError(13, "Permission denied")

    monkeypatch.setattr(os, "fork", refuse)
    launch = SupervisedNode("0", None, str(tmp_path), (), 0)
    files = PrivateFiles()
    supervisor, delays_s, now_s = Supervisor(WORLD, launch, files, Holdings(0, (), ())), [], 100.0
    for _ in range(6):
        supervisor._start_due(now_s)
        delays_s.append(supervisor._next_due_s() - now_s)
        now_s += delays_s[-1]
    assert delays_s == [0.5, 0.5, 1.0, 2.0, 4.0, 8.0]
