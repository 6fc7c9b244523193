"""A whole node in a terminal: line editing, ctrl-C, ctrl-D, and the terminal after a killed
node."""

import os
import signal
import sys
import termios
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from tests.end_to_end.ports import free_ports
from tests.processes.supervisor.conftest import ROOT, eventually, is_alive
from tests.pty_terminal import PtyTerminal

pytestmark = pytest.mark.long


class Terminal(PtyTerminal):
    """A dns-node in a terminal."""

    def __init__(self, folder: Path):
        config = folder / "dns-config.json"
        ports = free_ports(2)
        config.write_text(
            f'{{"nodes": {{"0": {{"raft_loc": "127.0.0.1:{ports[0]}",'
            f' "query_loc": "127.0.0.1:{ports[1]}"}}}}}}'
        )
        words = ["-n", "0", "-c", str(config), "--workers", "1"]
        super().__init__([sys.executable, "-m", "dns_node", *words], folder, PYTHONPATH=str(ROOT))

    def children(self) -> list[int]:
        """Return node and workers."""
        path = f"/proc/{self.popen.pid}/task/{self.popen.pid}/children"
        return [int(word) for word in Path(path).read_text().split()]


def running(folder: Path) -> Iterator[Terminal]:
    made = Terminal(folder)
    try:
        made.wait_for("Starting DNS server on port", 180)
        made.type("\n")
        made.wait_for_line("dns-node>")
        yield made
    finally:
        made.close()


@pytest.fixture
def terminal(tmp_path: Path) -> Iterator[Terminal]:
    """A running node in a terminal; its processes are ended after the test."""
    yield from running(tmp_path)


@pytest.fixture(scope="module")
def shared(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Terminal]:
    """A node for the tests that leave it at its prompt. Each of them has its own zone."""
    yield from running(tmp_path_factory.mktemp("shared"))


def test_pasted_lines_keep_their_tabs(shared: Terminal) -> None:
    shared.paste("ADD:\tpasted.example.net\t60\tIN\tA\t192.0.2.1\rDROP\texample.net")
    shared.type("\n")
    shared.wait_for("OK example.net. serial")
    shared.wait_for("OK example.net. withdrawn")
    shared.wait_for_line("dns-node>")


def test_lines_are_edited_and_quit_ends_the_node(terminal: Terminal) -> None:
    terminal.type("ADX\x7fD: edited.example.net A 192.0.2.1\n")
    terminal.wait_for("OK example.net. serial")
    terminal.wait_for_line("dns-node>")
    terminal.type("\x10\x10\x10\n")  # ctrl-P: the line before, from the history
    terminal.wait_for("exists already")
    terminal.type("QUIT\n")
    assert terminal.popen.wait(15) == 0


def test_typed_tabs_separate_fields(shared: Terminal) -> None:
    shared.type("ADD:\ttabs.example.com\t300\tA\t192.0.2.1\n")
    shared.wait_for("OK example.com. serial")
    shared.type("SHOW\ttabs.example.com\tA\t\n")
    shared.wait_for("tabs.example.com. 300 IN A 192.0.2.1")
    shared.wait_for_line("dns-node>")


def test_tab_completes_verbs_zones_and_names(shared: Terminal) -> None:
    shared.type("ADD: www.completed.example A 192.0.2.1\n")
    shared.wait_for("OK completed.example. serial")
    shared.wait_for_line("dns-node>")
    shared.complete("sho", "SHOW")
    shared.complete("ww", "completed.example")
    shared.type("\n")
    shared.wait_for("www.completed.example. 3600 IN A 192.0.2.1")
    shared.wait_for_line("dns-node>")
    shared.complete("dro", "DROP")
    shared.complete("com", "completed.example")
    shared.type("\n")
    shared.wait_for("OK completed.example. withdrawn")
    shared.wait_for_line("dns-node>")


def test_ctrl_c_clears_the_line_and_asks_before_it_stops_the_node(terminal: Terminal) -> None:
    terminal.type("REMOVE: www.exa")
    terminal.wait_for_line("dns-node> REMOVE: www.exa")
    terminal.type("\x03BEGIN\n")
    terminal.wait_for_line("dns-node (transaction)>")
    for no in ("\x03", "\n"):
        terminal.type("\x03")
        terminal.wait_until(lambda: terminal.rows[-1].endswith("[y/N]"))
        terminal.type(no)
        terminal.wait_for_line("dns-node (transaction)>")
    terminal.type("\x03y\n")
    assert terminal.popen.wait(15) == 0
    assert termios.tcgetattr(terminal.master)[3] & termios.ECHO


def test_another_process_logs_above_the_line_and_sigint_stops(terminal: Terminal) -> None:
    terminal.type("SHOW half")
    terminal.wait_for_line("dns-node> SHOW half")
    os.kill(terminal.children()[-1], signal.SIGKILL)
    terminal.wait_for("worker 0 ended")
    terminal.wait_for_line("dns-node> SHOW half")
    assert sum("SHOW half" in row for row in terminal.rows) == 1
    terminal.popen.send_signal(signal.SIGINT)
    assert terminal.popen.wait(15) == 0


def test_ctrl_d_ends_the_console_and_not_the_node(terminal: Terminal) -> None:
    # Between two prompts the terminal is not the editor's: a key of that moment may be lost.
    terminal.press_until("\x04", "the node keeps running")
    assert terminal.popen.poll() is None


def test_a_closed_window_ends_the_node_and_the_next_start_says_so(
    terminal: Terminal, tmp_path: Path
) -> None:
    terminal.hang_up()
    terminal.popen.wait(15)
    with closing(Terminal(tmp_path)) as again:
        again.wait_for("nohup", 60)


def test_a_killed_node_leaves_the_terminal_with_its_echo(terminal: Terminal) -> None:
    node = terminal.children()[0]
    os.kill(node, signal.SIGKILL)
    eventually(lambda: not is_alive(node), "the node's end")
    terminal.wait_for("the node process ended by signal 9")
    terminal.wait_for_line("dns-node>")
    terminal.type("BEGIN\n")
    terminal.wait_for_line("dns-node (transaction)>")
    os.kill(terminal.children()[-1], signal.SIGKILL)
    terminal.wait_for_line("dns-node (failed transaction)>")
    os.kill(terminal.popen.pid, signal.SIGTERM)
    assert terminal.popen.wait(15) == 0
    assert termios.tcgetattr(terminal.master)[3] & termios.ECHO


def test_a_failed_paste_shows_in_a_summary_and_in_the_prompt(shared: Terminal) -> None:
    shared.paste("BEGIN\rSHWO a\r" + "KV set a 1\r" * 5)
    shared.type("\n")
    shared.wait_for("line 2: SHWO a")
    shared.wait_for_line("dns-node (failed transaction)>")
    shared.type("ABORT\n")
    shared.wait_for_line("dns-node>")


def test_exit_asks_before_it_stops_the_node(shared: Terminal) -> None:
    shared.type("exit\n")
    shared.wait_for("[y/N]")
    shared.type("n\n")
    shared.wait_for_line("dns-node>")
