"""scripts/cluster: all nodes in one terminal, with stand-ins for the nodes."""

import json
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from tests.end_to_end.ports import free_ports
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.pty_terminal import PtyTerminal

ROOT = Path(__file__).resolve().parents[1]

STAND_IN = """
import sys
words = sys.argv[1:]
node = words[words.index("-n") + 1]
print("Initializing raft...", *[word for word in words if "zf" in word], flush=True)
if node == "bad":
    sys.exit("cannot listen")
print("Starting DNS server on port 53...", flush=True)
for line in sys.stdin:
    print("got", line.strip(), flush=True)
    if line.startswith("set "):
        print(f"2026-01-01T00:00:0{node}Z info dns_node: set for the cluster:", line, end="")
        print("applied")
    if line.strip() == "die":
        sys.exit(3)
"""

RUN = """
import sys
sys.path.insert(0, {root!r})
from scripts.lib import run_cluster
sys.exit(run_cluster.main((sys.executable, {stand_in!r})))
"""


def write_stand_ins(folder: Path, node_ids) -> None:
    """Write the configuration, and the program that stands for each node."""
    nodes = {
        node_id: {"raft_loc": f"127.0.0.1:{number}", "query_loc": f"127.0.0.1:{number + 100}"}
        for number, node_id in enumerate(node_ids, 2000)
    }
    (folder / "conf.json").write_text(json.dumps({"nodes": nodes}))
    (folder / "zone-files").mkdir()
    (folder / "zone-files" / "zf1.txt").write_text("example.com A 192.0.2.1\n")
    (folder / "stand_in.py").write_text(STAND_IN)


def words(folder: Path) -> list[str]:
    """Return the program that runs the stand-ins, and its arguments."""
    stand_in = str(folder / "stand_in.py")
    program = RUN.format(root=str(ROOT), stand_in=stand_in)
    return [program, "-c", str(folder / "conf.json")]


class Terminal:
    """The script with stand-ins, and its lines so far."""

    def __init__(self, folder: Path, node_ids=("0", "1", "2")):
        write_stand_ins(folder, node_ids)
        self.process = subprocess.Popen(
            [sys.executable, "-c", *words(folder)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
        )  # fmt: skip
        self.lines: list[str] = []

    def until(self, part: str) -> str:
        """Read up to the line with *part* in it, and return it."""
        for line in self.process.stdout:
            self.lines.append(line.rstrip("\n"))
            if part in line:
                return self.lines[-1]
        raise AssertionError(f"no {part!r} in {self.lines}")

    def type(self, line: str) -> None:
        self.process.stdin.write(line + "\n")
        self.process.stdin.flush()

    def end(self) -> int:
        """Read the rest; return the exit status."""
        self.lines += [line.rstrip("\n") for line in self.process.stdout]
        return self.process.wait(20)


@pytest.fixture
def terminal(tmp_path):
    one = Terminal(tmp_path)
    yield one
    one.process.kill()
    one.process.wait(10)


def test_every_line_is_labelled_and_it_says_when_all_nodes_serve(terminal):
    terminal.until("ready: all nodes are serving")
    assert sorted(line for line in terminal.lines if "Starting" in line) == [
        f"[{number}] Starting DNS server on port 53..." for number in range(3)
    ]


def test_a_node_gets_the_zone_file_of_its_number_when_there_is_one(terminal):
    terminal.until("ready:")
    with_file = [line for line in terminal.lines if line.endswith("zone-files/zf1.txt")]
    assert [line[:3] for line in with_file] == ["[1]"]


@pytest.mark.parametrize(("zone", "is_loaded"), [("example.com", False), ("example.net", True)])
def test_a_sample_is_only_offered_if_any_node_has_its_zone_already(tmp_path, zone, is_loaded):
    node = FakeNode(tmp_path / "data" / "node-2")
    assert ask(session_at(node), f"ADD: www.{zone} A 192.0.2.7").exit_status == 0
    node.close()
    terminal = Terminal(tmp_path)
    terminal.until("ready:")
    terminal.type("exit")
    assert terminal.end() == 0
    (mention,) = (line for line in terminal.lines if "zf1.txt" in line)
    assert mention.startswith("[1]") == is_loaded


def test_a_line_goes_to_the_node_that_it_names_or_to_the_first(terminal):
    terminal.until("ready:")
    terminal.type("2 ADD:\tnewdomain.com A 1.3.3.7")
    assert terminal.until("got") == "[2] got ADD:\tnewdomain.com A 1.3.3.7"
    terminal.type("ZONES")
    assert terminal.until("got") == "[0] got ZONES"


@pytest.mark.parametrize("begin", ["BEGIN", "begin;"])
def test_all_lines_of_a_transaction_go_to_the_node_that_got_its_begin(terminal, begin):
    terminal.until("ready:")
    for line in (f"1 {begin}", "1 DROP a", "DROP b", "2 DROP c", "COMIT", "COMMIT"):
        terminal.type(line)
        assert terminal.until("got") == f"[1] got {line.removeprefix('1 ')}"
    terminal.type("2 ZONES")
    assert terminal.until("got") == "[2] got ZONES"


def test_it_fails_if_the_input_ends_inside_a_transaction(terminal):
    terminal.until("ready:")
    terminal.type("\ufeffBEGIN\rDROP a")
    terminal.process.stdin.close()
    assert terminal.end() == 1


@pytest.mark.parametrize("how", ["quit", "end of input", "ctrl-C", "SIGTERM"])
def test_it_stops_all_nodes_together(terminal, how):
    terminal.until("ready:")
    if how == "quit":
        terminal.type("quit")
    elif how == "end of input":
        terminal.process.stdin.close()
    else:
        terminal.process.send_signal(signal.SIGINT if how == "ctrl-C" else signal.SIGTERM)
    assert terminal.end() == 0
    reason = "standard input has ended: " if how == "end of input" else ""
    assert terminal.lines[-1] == f"{reason}stopping all nodes ..."


def test_a_node_that_can_not_start_ends_the_whole_and_is_named(tmp_path):
    terminal = Terminal(tmp_path, ("0", "bad"))
    assert terminal.end() == 1
    assert "[bad] cannot listen" in terminal.lines
    assert "[bad] ended with status 1" in terminal.lines


def test_the_others_go_on_when_a_node_that_served_ends(terminal, tmp_path):
    terminal.until("ready:")
    terminal.type("1 die")
    assert terminal.until("ended") == "[1] ended with status 3"
    again = terminal.until("start it again")
    assert f"/dns-node -n 1 -c {tmp_path}/conf.json -z {tmp_path}/zone-files/zf1.txt" in again
    terminal.type("1 ZONES")
    assert terminal.until("not running") == "[1] is not running"
    terminal.type("2 ZONES")
    assert terminal.until("got") == "[2] got ZONES"


def test_a_configuration_with_mistakes_starts_nothing(tmp_path):
    (tmp_path / "c.json").write_text("{}")
    done = subprocess.run(
        [sys.executable, ROOT / "scripts/lib/run_cluster.py", "-c", tmp_path / "c.json"],
        capture_output=True, text=True, env={"PYTHONPATH": str(ROOT)},
    )  # fmt: skip
    assert done.returncode == 78
    assert "nodes: expected an object" in done.stderr


def test_it_stops_at_sigterm_where_a_shell_had_sigint_ignored(tmp_path):
    before = signal.signal(signal.SIGINT, signal.SIG_IGN)
    try:
        terminal = Terminal(tmp_path)
    finally:
        signal.signal(signal.SIGINT, before)
    try:
        terminal.until("ready:")
        terminal.process.send_signal(signal.SIGTERM)
        assert terminal.end() == 0
    finally:
        terminal.process.kill()
        terminal.process.wait(10)


def test_each_change_of_a_setting_is_logged_once(terminal):
    terminal.until("ready:")
    for value in "aba":
        for node in "012":
            terminal.type(f"{node} set {value}")
            terminal.until("applied")
    assert [line[-1] for line in terminal.lines if " info " in line] == list("aba")


# ---- on a terminal


@pytest.fixture
def typed(tmp_path):
    """The script with three stand-ins, on a terminal."""
    write_stand_ins(tmp_path, ("0", "1", "2"))
    window = PtyTerminal([sys.executable, "-c", *words(tmp_path)], tmp_path)
    yield window
    window.close()


def test_the_start_is_brief_and_the_prompt_shows_a_transaction(typed):
    typed.wait_for("ready:")
    assert not [row for row in typed.rows if row.startswith("[")]
    typed.type("1 BEGIN;\n")
    typed.wait_for_line("cluster (transaction)>")
    typed.type("rollback;\n")
    typed.wait_for_line("cluster>")


def test_a_terminal_gets_no_log_line_about_a_setting(typed):
    typed.wait_for("ready:")
    typed.type("set a\n")
    typed.wait_for("applied")
    assert not [row for row in typed.rows if " info " in row]


def test_pasted_lines_keep_their_tabs(typed):
    typed.wait_for("ready:")
    typed.wait_for_line("cluster>")
    typed.paste("1 ADD:\tpasted.example.net\tA\t192.0.2.1\r1 ZONES")
    typed.type("\n")
    typed.wait_for("[1] got ADD:\tpasted.example.net\tA\t192.0.2.1")
    typed.wait_for("[1] got ZONES")


@pytest.mark.parametrize("leave", ["exit\n", "Quit\n", "\x04", "\x03"])
def test_on_a_terminal_it_asks_before_it_stops_all_nodes(typed, leave):
    typed.wait_for("ready:")
    typed.wait_for_line("cluster>")
    typed.press_until(leave, "Stop all 3 nodes? [y/N]")
    typed.type("\n")
    typed.wait_for_line("cluster>")
    typed.type("1 ZONES\n")
    typed.wait_for("[1] got ZONES")
    typed.wait_for_line("cluster>")
    typed.press_until(leave, "Stop all 3 nodes? [y/N]")
    typed.type("y\n")
    typed.wait_for("stopping all nodes ...")
    assert typed.popen.wait(20) == 0


@pytest.mark.parametrize("again", ["\x03", "\x04"])
def test_ctrl_c_or_ctrl_d_at_the_question_means_yes(typed, again):
    typed.wait_for("ready:")
    typed.press_until("\x03", "Stop all 3 nodes? [y/N]")
    typed.press_until(again, "stopping all nodes ...")
    assert typed.popen.wait(20) == 0


def test_sigterm_stops_it_without_a_question(typed):
    typed.wait_for("ready:")
    typed.popen.terminate()
    typed.wait_for("stopping all nodes ...")
    assert typed.popen.wait(20) == 0


def test_a_number_that_is_no_node_is_not_sent_to_one(terminal):
    terminal.until("ready:")
    terminal.type("3 ZONES")
    assert terminal.until("no node") == "there is no node 3; the nodes are 0, 1, 2"


def test_tab_and_confirmations_reach_the_node_that_the_line_is_for(tmp_path):
    raft, query = (f"127.0.0.1:{port}" for port in free_ports(2))
    node = {"raft_loc": raft, "query_loc": query}
    (tmp_path / "conf.json").write_text(json.dumps({"nodes": {"one": node}, "workers": 1}))
    script = ROOT / "scripts/lib/run_cluster.py"
    window = PtyTerminal(
        [sys.executable, "-P", script, "-c", tmp_path / "conf.json"], tmp_path, PYTHONPATH=str(ROOT)
    )
    try:
        window.wait_for("ready:", 40)
        window.complete("on", "one")
        window.complete("ad", "ADD")
        window.type("www.completed.example A 192.0.2.1\n")
        window.wait_for("OK completed.example. serial")
        window.wait_for_line("cluster>")
        window.complete("sho", "SHOW")
        window.complete("ww", "completed.example")
        window.type("\n")
        window.wait_for("www.completed.example. 3600 IN A 192.0.2.1")
        window.type("BLOCK add own.example device=192.0.2.7\n")
        for answer, outcome in (("n", "REFUSED"), ("y", "OK revision")):
            window.type("one BLOCKING pause lift-own-rules\nSHOW www.completed.example\n")
            window.wait_for("[y/N]")
            window.type(f"{answer}\n")
            window.wait_for(outcome)
            window.wait_for("IN A 192.0.2.1")
        window.popen.terminate()
        assert window.popen.wait(20) == 0
    finally:
        window.close()
