"""The README's sequence, with each node in a terminal of 80 columns."""

import itertools
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from tests.end_to_end.cluster import NEEDS_ATTENTION, ROOT, Cluster, environment
from tests.end_to_end.waiting import eventually
from tests.pty_terminal import PtyTerminal

pytestmark = [pytest.mark.slow, pytest.mark.needs("dig")]

DEADLINE_S = 120
PROMPT = "dns-node>"
ORDER_IN_CI = (2, 0, 1)


def from_readme(beginning: str) -> str:
    """Return the README's command that has this *beginning*."""
    return re.findall(rf"{re.escape(beginning)}[^`\n]*", (ROOT / "README.md").read_text())[0]


class Desktop:
    """The terminals of a user, in a folder like a checkout whose nodes have free ports."""

    def __init__(self, folder: Path):
        self.cluster = Cluster(folder)
        self.terminals: dict[int, PtyTerminal] = {}
        self._folder = folder
        (folder / "metrics").symlink_to(ROOT / "metrics")
        shutil.copytree(ROOT / "zone-files", folder / "zone-files")
        launcher = folder / "dns-node"
        launcher.write_text(f'#!/bin/sh\nexec {shlex.quote(sys.executable)} -m dns_node "$@"\n')
        launcher.chmod(0o755)

    def start(self, node: int) -> None:
        """Start *node* in a new terminal."""
        words = shlex.split(from_readme(f"./dns-node -n {node}"))
        variables = environment(DNS_NODE_HOME=str(self._folder))
        self.terminals[node] = PtyTerminal(words, self._folder, **variables)

    def start_script(self) -> PtyTerminal:
        """Start the program behind ``scripts/cluster`` in a new terminal."""
        script = ROOT / "scripts/lib/run_cluster.py"
        words = [sys.executable, "-P", str(script), "-c", "dns-config.json"]
        return PtyTerminal(words, self._folder, **environment())

    def start_in_order(self, order: tuple[int, ...]) -> None:
        """Start each node when the one before has asked for it, and check all terminals."""
        first, second, third = order
        self.start(first)
        self.wait_for(first, from_readme(f"./dns-node -n {min(second, third)}"))
        self.start(second)
        self.wait_for(second, from_readme(f"./dns-node -n {third}"))
        # Pause for as long as the alarm about a lost node takes.
        eventually(lambda: self._misses(second, third), DEADLINE_S, "a missing node", 0.5)
        self.start(third)
        for node in order:
            self.check_start(node)

    def _misses(self, node: int, other: int) -> bool:
        answer = self.cluster.say(node, "STATUS")
        address = f":{self.cluster.raft_ports[other]}"
        return answer.status == NEEDS_ATTENTION and address in answer.lines[0]

    def wait_for(self, node: int, text: str) -> None:
        """Wait until the screen of *node* shows *text* above the prompt."""
        terminal = self.terminals[node]
        terminal.wait_until(
            lambda: text in terminal.seen and terminal.rows[-1] == PROMPT, DEADLINE_S
        )

    def check_start(self, node: int) -> None:
        """Check the screen of a node that has started, and run what its last line suggests."""
        terminal = self.terminals[node]
        self.wait_for(node, "for example ")
        suggestion = terminal.rows[-2].partition("for example ")[2]
        terminal.type(suggestion)  # The echo follows all earlier output.
        terminal.wait_for_line(f"{PROMPT} {suggestion}")
        rows = terminal.rows
        assert suggestion and rows[-2].endswith(suggestion), rows
        assert not re.search("warning|error|ALARM", terminal.seen), "\n".join(rows)
        released = [
            "Initializing raft...",
            "Raft initialized!",
            "Loading zonefile...",
            f"Starting DNS server on port {self.cluster.ports[node]}...",
        ]
        assert [row for row in rows if row in released] == released
        assert not re.search(r"[ -~]{81}", re.sub(r"\x1b\[[\d?;]*\w", "\n", terminal.seen)), rows
        terminal.type("\x15")  # Ctrl-U clears the line.
        self.cluster.done(node, *suggestion.split())

    def change(self, node: int, line: str) -> None:
        """Type *line* into *node*, and wait for an acknowledgement without a warning."""
        terminal = self.terminals[node]
        terminal.type(f"{line}\n")
        terminal.wait_until(lambda: "OK " in terminal.seen, DEADLINE_S)
        assert "warning:" not in terminal.seen
        terminal.wait_for("OK ")

    def run(self, command: str) -> subprocess.CompletedProcess[str]:
        """Run *command* in a shell."""
        return subprocess.run(
            command, shell=True, cwd=self._folder, env=environment(), capture_output=True, text=True
        )

    def wait_for_answer(self, node: int, addresses: list[str]) -> None:
        """Wait until the README's dig, at the port of *node*, prints *addresses*."""
        command = from_readme("dig @").replace("10073", str(self.cluster.ports[node]))
        command += " -4"
        eventually(lambda: self.run(command).stdout.split() == addresses, DEADLINE_S, command, 0.2)

    def close(self) -> None:
        """Kill all nodes."""
        while self.terminals:
            self.terminals.popitem()[1].close()


@pytest.fixture
def desktop(tmp_path: Path) -> Iterator[Desktop]:
    made = Desktop(tmp_path)
    yield made
    made.close()


@pytest.mark.parametrize(
    "order",
    [
        pytest.param(
            order,
            id="".join(map(str, order)),
            marks=() if order == ORDER_IN_CI else pytest.mark.soak,
        )
        for order in itertools.permutations(range(3))
    ],
)
def test_the_readme_works_in_any_order_of_starting(
    desktop: Desktop, order: tuple[int, ...]
) -> None:
    desktop.start_in_order(order)
    desktop.change(order[0], from_readme("ADD:"))
    for node in order:
        desktop.wait_for_answer(node, ["192.0.2.7"])

    desktop.run(from_readme("kill -9")).check_returncode()
    desktop.wait_for(0, "ALARM")
    desktop.terminals.pop(2).close()
    desktop.change(1, from_readme("ADD: www.example.com A 192.0.2.8"))
    desktop.change(1, from_readme("REMOVE:"))
    desktop.start(2)
    desktop.check_start(2)
    desktop.wait_for_answer(2, ["192.0.2.8"])

    desktop.terminals.pop(0).close()
    desktop.wait_for(1, "ALARM: node 0")  # Node 2 may not have met node 0 since its restart.
    desktop.change(2, "REMOVE: www.example.com A")  # The only zone ends with this record.
    script = from_readme("./metrics/")
    done = desktop.run(f"{shlex.quote(sys.executable)} {script} --seconds 0.1 --rounds 2")
    assert set(re.findall(r"at node (\d)", done.stdout)) == {"1", "2"}, done
    assert max(map(len, (done.stdout + done.stderr).splitlines())) <= 80
    assert (desktop.cluster.folder / "metrics.svg").exists()
    assert "metrics" not in desktop.cluster.say(1, "ZONE", "list").out

    desktop.close()
    desktop.start_in_order(order[::-1])

    desktop.change(0, from_readme("ADD:"))
    with closing(desktop.start_script()) as refused:
        refused.wait_for("exit", DEADLINE_S)
        assert refused.popen.wait(DEADLINE_S) == 1
    desktop.close()
    script_terminal = desktop.terminals[0] = desktop.start_script()
    script_terminal.wait_until(lambda: "ready:" in script_terminal.seen, DEADLINE_S)
    assert not re.search("warning|REFUSED", script_terminal.seen), script_terminal.rows
    assert "cats.com" in desktop.cluster.say(2, "ZONE", "list").out
    script_terminal.type(next(row for row in script_terminal.rows if " LOAD " in row) + "\n")
    script_terminal.wait_for("OK example.com.", DEADLINE_S)
    desktop.wait_for_answer(0, ["192.0.2.7"])
    script_terminal.popen.terminate()
    assert script_terminal.popen.wait(DEADLINE_S) == 0
