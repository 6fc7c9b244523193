"""All nodes of a configuration in one terminal; ``scripts/cluster`` prepares and runs this.

A line typed here goes to the node whose id it begins with, else to the first.  The lines of a
transaction go to the node that got its BEGIN.  EXIT, ctrl-D or ctrl-C stops all nodes together; on
a terminal it asks first, and ctrl-C on a half-typed line only clears the line.
"""

import argparse
import contextlib
import ctypes
import os
import queue
import shlex
import signal
import subprocess
import sys
import threading
from collections import deque
from collections.abc import Iterator
from pathlib import Path
from typing import NoReturn

from dns_node.config.load import load
from dns_node.config.schema import Settings
from dns_node.diagnostics.errors import DnsNodeError
from dns_node.interfaces.console.ctl import completions
from dns_node.interfaces.console.final_semicolon import without_final_semicolon
from dns_node.interfaces.console.line_reader import prompt_for
from dns_node.interfaces.console.script_position import INTERRUPTED
from dns_node.interfaces.console.shared_terminal import (
    ANSWERED,
    ASK_MARK,
    NEEDS_CONFIRMATION,
    PROGRESS_MARK,
    share_terminal,
)
from dns_node.interfaces.console.transaction_lines import (
    ends_transaction,
    fails_transaction,
    is_meant_as_begin,
)
from dns_node.interfaces.console.verb_table import verb_table
from dns_node.processes.node.features import FEATURES
from dns_node.system.running_nodes import listening, running_nodes
from dns_node.system.world import World
from scripts.lib.cluster_terminal import OutputFilter, Terminal, labelled
from scripts.lib.sample_zones import find_conflicts, find_sample

READY_LINE = "Starting DNS server on port"
STOP_TIMEOUT_S = 20
REPLY_POLL_S = 0.1
NODE_PROGRAM = (sys.executable, "-P", "-m", "dns_node")
PR_SET_PDEATHSIG = 1


class _Stopped(SystemExit):
    """The cluster is to stop without a question. The editor's event loop lets SystemExit pass."""


class RunningNode:
    """One node as a child process, and the thread that labels its lines."""

    def __init__(self, node_id: str, words: list[str], cluster: RunningCluster):
        self.node_id = node_id
        self._cluster = cluster
        self._unanswered: deque[queue.SimpleQueue[bool]] = deque()
        """For each line with `ASK_MARK`, the queue that learns whether it needs confirmation."""
        shared = share_terminal(
            len(f"[{node_id}] "), is_interactive=cluster.terminal.is_interactive
        )
        self.process = subprocess.Popen(
            words,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            env={**os.environ, **shared, "PYTHONUNBUFFERED": "1"},
            # Its own session: ctrl-C must reach the nodes as one orderly stop, not by itself.
            start_new_session=True,
            preexec_fn=_die_with_parent,
        )
        self.thread = threading.Thread(target=self._copy_lines, daemon=True)
        self.thread.start()

    def _copy_lines(self) -> None:
        assert self.process.stdout is not None
        for octets in self.process.stdout:
            line = octets.decode(errors="replace").rstrip("\r\n")
            if line.startswith(PROGRESS_MARK):
                self._cluster.terminal.show_progress(self.node_id, line[1:])
            elif line in (NEEDS_CONFIRMATION, ANSWERED) and self._unanswered:
                self._unanswered.popleft().put(line == NEEDS_CONFIRMATION)
            elif self._cluster.output.is_shown(self.node_id, line):
                self._cluster.say(labelled(self.node_id, line))
            if INTERRUPTED in line and not self._cluster.terminal.is_interactive:
                self._cluster.has_failed = True
            if READY_LINE in line:
                self._cluster.on_ready(self.node_id)
        self._cluster.terminal.show_progress(self.node_id, "")
        self._cluster.on_exit(self, self.process.wait())

    def type_line(self, line: str) -> None:
        """Give the node's console one line. On a terminal, a risky one has to be confirmed."""
        terminal = self._cluster.terminal
        if terminal.is_interactive and _may_ask(line):
            self._write_confirmed(line, terminal)
        else:
            self._write(line)

    def _write_confirmed(self, line: str, terminal: Terminal) -> None:
        needs_confirmation: queue.SimpleQueue[bool] = queue.SimpleQueue()
        self._unanswered.append(needs_confirmation)
        self._write(ASK_MARK + line)
        while self.thread.is_alive():
            with contextlib.suppress(queue.Empty):
                if needs_confirmation.get(timeout=REPLY_POLL_S) and terminal.confirm_change():
                    self._write(line)
                return
            if terminal.poll_interrupt():
                terminal.notify("The command goes on, unless it needs confirmation.")
                return

    def _write(self, line: str) -> None:
        assert self.process.stdin is not None
        try:
            self.process.stdin.write(line.encode(errors="surrogateescape") + b"\n")
            self.process.stdin.flush()
        except OSError:
            self._cluster.say(f"[{self.node_id}] is not running")


class RunningCluster:
    """All nodes of *settings*."""

    def __init__(self, settings: Settings, program: tuple[str, ...]):
        self._settings = settings
        self._program = program
        self._is_stopping = False
        self.has_failed = False
        self._lock = threading.Lock()
        self._ready: set[str] = set()
        self.nodes: dict[str, RunningNode] = {}
        self._samples: dict[str, Path] = {}
        self._default = next(iter(settings.nodes))
        self._in_transaction: str | None = None
        """The node that has an open transaction."""
        self._has_failed_transaction = False
        history = os.path.join(settings.node(self._default).data_dir, "cluster-history")
        self.terminal = Terminal(self._complete, history)
        self.output = OutputFilter(is_brief=self.terminal.is_interactive)
        self.say = self.terminal.say

    def start(self) -> None:
        """Start every node; returns at once."""
        if self.terminal.is_interactive:
            self.say(f"starting nodes {', '.join(self._settings.nodes)} ...")
        self._samples = dict(self._choose_samples())
        for node_id in self._settings.nodes:
            self.nodes[node_id] = RunningNode(node_id, self._words(node_id), self)

    def _choose_samples(self) -> Iterator[tuple[str, Path]]:
        """Yield the nodes that load a sample, each with its file, and offer the other samples."""
        for node_id in self._settings.nodes:
            sample = find_sample(self._settings, node_id)
            if sample is None:
                continue
            if zones := ", ".join(find_conflicts(self._settings, sample)):
                offer = f"Your zone {zones} is kept. To add the sample records to it, type:"
                self.terminal.notify(offer)
                self.say(f"  {node_id} LOAD {os.path.relpath(sample)} merge")
            else:
                yield node_id, sample

    def _words(self, node_id: str) -> list[str]:
        words = [*self._program, "-n", node_id, "-c", self._settings.source]
        sample = self._samples.get(node_id)
        return words + (["-z", str(sample)] if sample else [])

    def on_ready(self, node_id: str) -> None:
        """Say so when the last node serves."""
        with self._lock:
            is_news = node_id not in self._ready
            self._ready.add(node_id)
        if is_news and self._ready == set(self._settings.nodes):
            self.output.is_starting = False
            addresses = ", ".join(
                f"{node_id} on {entry.query_loc[0]}"
                for node_id, entry in self._settings.nodes.items()
            )
            ready = f"ready: all nodes are serving ({addresses})."
            gap = "\n" if self.terminal.is_interactive else " "
            self.terminal.notify(
                f"{ready}{gap}Type SETUP, HELP, or for example ADD: www.example.com A 192.0.2.7"
            )
            may_type = self.terminal.is_interactive and self._in_transaction is None
            if may_type and self._settings.node(node_id).http_loc:
                self.nodes[node_id].type_line("LOGIN")

    def on_exit(self, node: RunningNode, status: int) -> None:
        """Say that *node* ended; one that never served, or the last one, ends the whole."""
        if self._is_stopping:
            return
        self.say(f"[{node.node_id}] ended with status {status}")
        is_last = all(other.process.poll() is not None for other in list(self.nodes.values()))
        if is_last or node.node_id not in self._ready:
            self.has_failed = True
            os.kill(os.getpid(), signal.SIGTERM)
            return
        program = str(Path(__file__).resolve().parents[2] / "dns-node")
        again = shlex.join([program, *self._words(node.node_id)[len(self._program) :]])
        self.say(f"To start it again, run this in another terminal: {again}")

    def type_line(self, line: str) -> None:
        """Hand one line to the node that it names first, else to the first node."""
        self.output.is_starting = False  # A reply may look like a routine line.
        first, rest = (*line.split(None, 1), "", "")[:2]
        is_addressed = first in self.nodes and bool(rest)
        if (node_id := self._in_transaction) is not None:
            # A line for another node keeps its number, so that it fails the transaction.
            line = rest if is_addressed and first == node_id else line
            self._in_transaction = None if ends_transaction(verb_table(FEATURES), line) else node_id
            self._has_failed_transaction |= fails_transaction(verb_table(FEATURES), line)
            self.nodes[node_id].type_line(line)
            return
        node_id, line = (first, rest.strip()) if is_addressed else (self._default, line)
        if is_meant_as_begin(verb_table(FEATURES), line):
            self._in_transaction = node_id
            self._has_failed_transaction = fails_transaction(
                verb_table(FEATURES), line, is_first=True
            )
            if not self.terminal.is_interactive:
                self._default = node_id  # Only this node knows whether the transaction fails.
        if is_addressed or self._in_transaction is not None:
            self.nodes[node_id].type_line(line)
            return
        if first in self.nodes:
            self.terminal.notify(f"what is node {first} to do? For example: {first} ZONE list")
            return
        if first.isdigit():
            self.terminal.notify(f"there is no node {first}; the nodes are {', '.join(self.nodes)}")
            return
        if line.strip().upper() in ("HELP", "?"):
            other = list(self.nodes)[-1]
            self.terminal.notify(
                f"Lines go to node {node_id}, or to the node whose id they begin with: "
                f"{other} ZONE list. EXIT stops all nodes. The verbs:"
            )
        self.nodes[node_id].type_line(line)

    def _prompt(self) -> str:
        return prompt_for(
            "cluster",
            is_in_transaction=self._in_transaction is not None,
            has_failed=self._has_failed_transaction,
        )

    def _complete(self, line: str) -> list[str]:
        first, blank, rest = line.replace("\t", " ").partition(" ")
        if not blank or first not in self.nodes:
            first, rest = self._in_transaction or self._default, line
        found = completions(self._settings.node(first).data_dir, rest, "console", world=World())
        return found if blank else [f"{one} " for one in self.nodes if one.startswith(line)] + found

    def run(self) -> str:
        """Start, and hand on what is typed until all nodes are to stop; return why, if needed."""
        self.start()
        while True:
            reason = ""
            try:
                for line in self.terminal.lines(self._prompt):
                    if self.terminal.is_interactive:
                        line = without_final_semicolon(verb_table(FEATURES), line)
                    if line.strip().upper() in ("QUIT", "EXIT"):
                        break
                    self.type_line(line)  # Blank lines count in the node's line numbers.
                else:
                    reason = "standard input has ended: "
            except KeyboardInterrupt:
                pass
            except OSError as error:
                self.has_failed = True
                return f"cannot read standard input ({error.strerror}): "
            if not self.terminal.is_interactive:
                if self._in_transaction is not None:
                    self.say("REFUSED BEGIN: nothing changed. The input has ended inside a "
                             "transaction. End it with COMMIT or ABORT.")  # fmt: skip
                    self.has_failed = True
                return reason
            if self.terminal.agrees(f"Stop all {len(self.nodes)} nodes?"):
                return ""

    def stop(self) -> None:
        """Stop all nodes in an orderly way, together; those that do not, at once."""
        self._is_stopping = True
        for node in self.nodes.values():
            if node.process.poll() is None:
                node.process.terminate()
        for node in self.nodes.values():
            try:
                node.process.wait(STOP_TIMEOUT_S)
            except subprocess.TimeoutExpired:
                self.say(f"[{node.node_id}] did not stop in {STOP_TIMEOUT_S} s and was killed")
                node.process.kill()
            node.thread.join(1)


def _may_ask(line: str) -> bool:
    try:
        request = verb_table(FEATURES).parse(line)
    except DnsNodeError:
        return False
    return request is not None and request.invocation.may_ask


def _find_running(settings: Settings) -> Iterator[str]:
    """Yield the ids of the running nodes that occupy a DNS address of this cluster."""
    wanted = {(each.host, each.port) for node in settings.nodes.values() for each in node.query_loc}
    for running in running_nodes():
        with contextlib.suppress(OSError):
            if wanted.intersection(listening(running.data_dir)):
                yield running.id


def _die_with_parent() -> None:
    # Else a cluster whose terminal was killed would keep its ports.
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGTERM)


def _raise_stopped(*_: object) -> NoReturn:
    raise _Stopped


def main(program: tuple[str, ...] = NODE_PROGRAM) -> int:
    """Run the cluster until it is told to stop; returns the exit status.  *program* is what runs
    as a node."""
    parser = argparse.ArgumentParser(prog="scripts/cluster", description=__doc__)
    parser.add_argument("-c", "--config", metavar="FILE", help="default: dns-config.json")
    options = parser.parse_args()
    home = Path(__file__).resolve().parents[2]
    try:
        settings = load(options.config or str(home / "dns-config.json"))
    except DnsNodeError as error:
        print(error, file=sys.stderr)
        return 78
    # A script may have stopped the old nodes a moment ago. The new nodes wait for them to end.
    if sys.stdin.isatty() and (running := ", ".join(_find_running(settings))):
        print(f"These nodes are still running on the cluster's ports: {running}.", file=sys.stderr)
        print("Type exit in their terminals, and try again. They keep their data.", file=sys.stderr)
        return 1
    # A shell that starts this in the background has SIGINT ignored; whoever sends it means it.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGTERM, _raise_stopped)
    cluster = RunningCluster(settings, program)
    reason = ""
    # readline misses a signal that arrives just before it begins to wait, until another one comes.
    signal.signal(signal.SIGALRM, lambda *_: None)
    signal.setitimer(signal.ITIMER_REAL, 1, 1)
    with contextlib.suppress(KeyboardInterrupt, _Stopped), contextlib.closing(cluster.terminal):
        reason = cluster.run()
    signal.setitimer(signal.ITIMER_REAL, 0)
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.SIG_IGN)
    cluster.say(f"{reason}stopping all nodes ...")
    cluster.stop()
    return 1 if cluster.has_failed else 0


if __name__ == "__main__":
    sys.exit(main())
