"""Which node a command talks to. The tests see only the sockets that they have opened."""

import os
import socket
import subprocess
import sys
import tempfile
from argparse import Namespace
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from dns_node.diagnostics.errors import InputError
from dns_node.interfaces.console.node_selection import AmbiguousNodeError, select_data_dir
from dns_node.system.running_nodes import (
    SOCKET_TABLE,
    RunningNode,
    announce,
    running_nodes,
    withdraw,
)
from dns_node.system.unix_socket import NAME, bind_privately, path_to_bind


class Machine:
    """Control sockets below *root*, of nodes whose configuration file is broken."""

    def __init__(self, root: Path, sockets: ExitStack):
        self.root, self.sockets = root, sockets
        self.config, self.default = str(root / "config.json"), str(root / "data" / "alone")
        Path(self.config).write_text("{")

    def start(self, node: str, **more: Any) -> str:
        """Open the socket of *node*, and return its data directory."""
        os.mkdir(folder := str(self.root / f"node {node}"), 0o700)
        self.sockets.enter_context(bind_privately(folder, NAME, socket.SOCK_STREAM)).listen()
        announce(RunningNode(folder, node, self.config, **more))
        return folder

    def select(self, node: str | None = None, config: str | None = None) -> str:
        """Return the data directory that these options select."""
        rows, table = Path(SOCKET_TABLE).read_bytes().splitlines(True), self.root / "table"
        table.write_bytes(b"".join(row for row in rows if bytes(self.root) in row))
        options = Namespace(node=node, config=config, data_dir=None)
        return select_data_dir(options, running_nodes(str(table)))


@pytest.fixture
def machine(monkeypatch: pytest.MonkeyPatch) -> Iterator[Machine]:
    """A machine without nodes."""
    with tempfile.TemporaryDirectory() as root, ExitStack() as sockets:
        monkeypatch.setenv("DNS_NODE_HOME", root)
        yield Machine(Path(root), sockets)


def test_the_only_node_is_found_while_it_runs(machine: Machine) -> None:
    assert machine.start("a") == machine.select() == machine.select("a", machine.config)
    machine.sockets.close()
    assert machine.select() == machine.default


def test_another_process_finds_a_node_with_a_long_path(machine: Machine) -> None:
    os.mkdir(folder := str(machine.root / ("long" * 30)), 0o700)
    announce(RunningNode(folder, "a"))
    program = f"import {running_nodes.__module__} as m; print(m.running_nodes('/dev/stdin'))"
    with path_to_bind(folder) as path, socket.socket(socket.AF_UNIX) as listener:
        listener.bind(path)
        rows = Path(SOCKET_TABLE).read_bytes().splitlines(True)
        table = b"".join(row for row in rows if path.encode() in row)
        assert folder.encode() in subprocess.check_output(
            [sys.executable, "-c", program], input=table
        )


def test_the_socket_of_another_program_is_not_taken_for_a_node(machine: Machine) -> None:
    withdraw(machine.start("a"))
    assert machine.select() == machine.default


def test_several_nodes_are_listed_and_an_id_selects_one(machine: Machine) -> None:
    first, second = machine.start("a"), machine.start("b")
    with pytest.raises(AmbiguousNodeError, match=f"(?s){first}.*{second}"):
        machine.select()
    assert machine.select("b") == second


def test_the_default_directory_and_variables_win(
    machine: Machine, monkeypatch: pytest.MonkeyPatch
) -> None:
    machine.start("a")
    os.makedirs(machine.default)
    assert machine.select() == machine.default
    monkeypatch.setenv("DNS_NODE_DATA_DIR", str(machine.root / "other"))
    assert machine.select() == str(machine.root / "other")


def test_options_never_select_a_node_that_was_started_with_others(machine: Machine) -> None:
    machine.start("a")
    machine.start("b", has_data_dir_option=True)
    for node, config in (("a", "other.json"), ("b", machine.config), ("c", machine.config)):
        with pytest.raises(InputError):
            machine.select(node, config)


def test_a_directory_that_others_can_replace_is_ignored(machine: Machine) -> None:
    machine.start("a")
    machine.root.chmod(0o777)
    assert machine.select() == machine.default


@pytest.mark.needs("root")
def test_what_another_user_has_planted_is_not_used(
    machine: Machine, monkeypatch: pytest.MonkeyPatch
) -> None:
    os.chown(machine.start("planted"), 65534, 65534)
    assert machine.start("a") == machine.select()
    monkeypatch.delenv("DNS_NODE_HOME")
    monkeypatch.chdir(machine.root)
    os.makedirs(machine.default)
    os.chown(machine.default, 65534, 65534)
    with pytest.raises(AmbiguousNodeError):
        machine.select()
