"""A cluster of real processes on 127.0.0.1, in a folder of its own.

While a simulation runs (`tests.simulator`), the cluster and its clients are in simulated time.
"""

import io
import json
import re
import signal
from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import dns.flags
import dns.message

from dns_node.interfaces.console.ctl import run_ctl
from tests.end_to_end import dns_client
from tests.end_to_end.ports import free_ports
from tests.end_to_end.processes import NodeProcess, SimulatedNodeProcess
from tests.end_to_end.waiting import eventually
from tests.fork_server import PROGRAM, environment, start_command
from tests.simulator.running import simulation, world
from tests.simulator.simulation import Machine

ROOT = Path(__file__).resolve().parents[2]
ZONE_FILES = ROOT / "zone-files"
READY = r"^Starting DNS server on port \d+\.\.\."
HEALTHY, NEEDS_ATTENTION = 0, 1
"""Exit statuses of `ctl STATUS`."""
REPLY = r"^(OK\b|REFUSED\b|UNKNOWN\b|ERROR\b|NOT |Some error prevented parsing line)"
"""A console's last line for one command (the legacy lines come before it)."""


@dataclass(frozen=True, slots=True)
class CtlAnswer:
    """What `dns-node ctl` said: exit status (0 done, 1 refused, 2 unknown, 3 no node), texts."""

    status: int
    out: str
    err: str

    @property
    def lines(self) -> list[str]:
        """The lines of standard output."""
        return self.out.splitlines()


def start_node(
    words: list[str], folder: Path, program: Sequence[str] = PROGRAM, **variables: str
) -> NodeProcess:
    """Start a node that is in no configuration file."""
    if simulation():
        return SimulatedNodeProcess(Machine(), words, folder, environment(**variables))
    return NodeProcess([*program, *words], folder, environment(**variables))


def run_program(
    words: Iterable[object],
    folder: Path,
    machine: Machine | None = None,
    text: str = "",
    deadline_s: float = 60.0,
    program: Sequence[str] = PROGRAM,
    **variables: str,
) -> CtlAnswer:
    """Run `dns-node` with *words* in *folder*, with *text* as its input."""
    words, where = [*map(str, words)], environment(**variables)
    if running := simulation():
        child = running.run_program(machine or Machine(), words, folder, where)
    else:
        child = start_command([*program, *words], folder, where)
    with child:
        try:
            out, err = child.communicate(text.encode(), deadline_s)
        finally:
            child.kill()
    return CtlAnswer(child.returncode, out.decode(), err.decode())


class Cluster:
    """Writes `dns-config.json` and starts, asks, kills and stops its nodes.

    *nodes* are numbered "0", "1", …; *settings* are further top-level keys of the configuration,
    *node_settings* further keys per node.  Without *workers*, the configuration says how many run.
    `stop` must be called (the fixtures do).
    """

    def __init__(
        self,
        folder: Path,
        nodes: int = 3,
        workers: int | None = 1,
        settings: dict[str, Any] | None = None,
        node_settings: dict[int, dict[str, Any]] | None = None,
    ):
        self.folder = folder
        folder.mkdir(parents=True, exist_ok=True)
        self.workers = workers
        ports = free_ports(2 * nodes)
        self.raft_ports = dict(enumerate(ports[:nodes]))
        self.ports = dict(enumerate(ports[nodes:]))
        self.config_file = folder / "dns-config.json"
        self.config = {
            "nodes": {
                str(n): {
                    "raft_loc": f"127.0.0.1:{self.raft_ports[n]}",
                    "query_loc": f"127.0.0.1:{self.ports[n]}",
                    **(node_settings or {}).get(n, {}),
                }
                for n in range(nodes)
            },
            **(settings or {}),
        }
        # A test asks the Internet for nothing unless it says so.
        self.config["access"] = {"recursion": [], **(settings or {}).get("access", {})}
        self.write_config()
        self.processes: dict[int, NodeProcess] = {}
        self.arguments: dict[int, list[str]] = {}
        self.ended: list[NodeProcess] = []
        self.programs: dict[int, Sequence[str]] = {}
        """The command for each node that has a Python of its own."""
        self.releases: dict[int, Path] = {}
        """Where the package of a node lies that runs another release than this one."""
        self.variables: dict[int, dict[str, str]] = {}
        """What the environment of a node has beside that of the others."""
        self.wrapper: list[str] = []
        """A command that executes each node, such as `nsenter`."""
        self.machines: dict[int, Machine] = defaultdict(Machine)
        """The clock and the network of each node in a simulation."""

    def write_config(self) -> None:
        """Write `config` to the configuration file."""
        self.config_file.write_text(json.dumps(self.config, indent=2))

    def config_file_of(self, n: int) -> Path:
        """Return the configuration file of node *n*, which is the same for all."""
        return self.config_file

    def data_dir(self, n: int) -> Path:
        """Return the data directory of node *n*: the default, beside the configuration."""
        return self.folder / "data" / f"node-{n}"

    def is_healthy(self, n: int) -> bool:
        """Return what the health check of node *n* says."""
        return self.run(n, "health").status == 0

    # ---- starting and stopping

    def start(self, n: int, *arguments: str, zones: list[Path] | None = None) -> NodeProcess:
        """Start node *n* (zones: default the shipped zfN.txt, [] for none); returns at once."""
        if zones is None:
            shipped = ZONE_FILES / f"zf{n}.txt"
            zones = [shipped] if shipped.exists() else []
        words = [word for zone in zones for word in ("-z", str(zone))] + list(arguments)
        self.arguments[n] = words
        return self._spawn(n)

    def _spawn(self, n: int) -> NodeProcess:
        assert n not in self.processes, f"node {n} runs already"
        workers = [] if self.workers is None else ["--workers", str(self.workers)]
        words = ["-n", str(n), "-c", str(self.config_file_of(n)), *workers, *self.arguments[n]]
        where = environment(
            **{"PYTHONPATH": str(self.releases.get(n, ROOT)), **self.variables.get(n, {})}
        )
        if simulation():
            assert not self.wrapper and not self.releases, "This test needs real time."
            self.processes[n] = SimulatedNodeProcess(self.machines[n], words, self.folder, where)
        else:
            command = [*self.wrapper, *self.programs.get(n, PROGRAM), *words]
            self.processes[n] = NodeProcess(command, self.folder, where)
        return self.processes[n]

    def start_all(self, deadline_s: float = 60.0, zones: bool = True) -> Cluster:
        """Start every node and wait until each says that it serves and has the zones of all.

        A new cluster makes its keys and its cookie secret a moment later. In real time, this waits
        for those changes too, because they would fall between any two steps of a test.
        """
        is_new = not any(self.data_dir(n).exists() for n in self.ports)
        for n in self.ports:
            self.start(n, zones=None if zones else [])
        for n in self.ports:
            self.wait_ready(n, deadline_s)
        if zones:
            self.wait_zones(deadline_s)
        if is_new and not simulation():
            eventually(self._has_cookie_secret, deadline_s, "the cluster's first secrets")
        return self

    def _has_cookie_secret(self) -> bool:
        return all(" by cookies " in self.say(n, "HISTORY", "1000").out for n in self.ports)

    def wait_ready(self, n: int, deadline_s: float = 60.0) -> None:
        """Wait for the start-up line that ends the start of node *n*."""
        process = self.processes[n]
        try:
            process.out.wait_for(READY, deadline_s=deadline_s)
        except AssertionError as error:
            log = "\n  ".join(process.err.since()[-30:])
            raise AssertionError(f"node {n}: {error}\nand on standard error:\n  {log}") from None

    def wait_zones(self, deadline_s: float = 20.0) -> None:
        """Wait until every running node answers for the shipped zones of all configured nodes."""
        apexes = ["example.com", "cs244b.com", "cats.com"][: len(self.ports)]
        for n in self.processes:
            for apex in apexes:
                self.wait_answer(n, apex, "SOA", None, deadline_s)

    def restart(self, n: int, deadline_s: float = 60.0) -> NodeProcess:
        """Start node *n* again with its arguments of before, and wait until it serves."""
        if n in self.processes:
            self.forget(n)
        process = self._spawn(n)
        self.wait_ready(n, deadline_s)
        return process

    def restart_hard(self, n: int, deadline_s: float = 60.0) -> NodeProcess:
        """`kill -9` all of node *n*, then start it again and wait until it serves."""
        self.down(n)
        return self.restart(n, deadline_s)

    def forget(self, n: int) -> None:
        """Take the ended process of node *n* out of the books; AssertionError if it runs."""
        process = self.processes.pop(n)
        process.wait(10)
        eventually(lambda: not process.left_over(), 10, f"all processes of node {n} to end")
        self.ended.append(process)

    def kill(self, n: int, number: int = signal.SIGKILL, which: str = "supervisor") -> None:
        """Send a signal to the supervisor, node or worker process of node *n*, or to all."""
        self.processes[n].signal(number, which)

    def down(self, n: int) -> None:
        """`kill -9` every process of node *n*; gone on return."""
        self.kill(n, which="all")
        self.forget(n)

    def cut(self, n: int, *others: int) -> None:
        """Cut the links between node *n* and the *others*, in a simulation."""
        for other in others:
            self.machines[n].cut_ports += (self.raft_ports[other],)
            self.machines[other].cut_ports += (self.raft_ports[n],)

    def heal(self) -> None:
        """Restore all links."""
        for machine in self.machines.values():
            machine.cut_ports = ()

    def stop(self) -> None:
        """Stop every node; AssertionError when one needed force or left a process behind."""
        complaints = []
        for n in list(self.processes):
            self.processes[n].remember()
            if self.processes[n].is_running():
                self.processes[n].signal(signal.SIGTERM)
        for n in list(self.processes):
            process = self.processes.pop(n)
            complaints += [f"node {n}: {text}" for text in process.end()]
        for process in self.ended:
            complaints += process.end()
        assert not complaints, "\n".join(complaints)

    # ---- talking

    def console(self, n: int, line: str, reply: str = REPLY, deadline_s: float = 10.0) -> list[str]:
        """Type *line* at node *n*; return the lines printed up to the one that *reply* matches."""
        process = self.processes[n]
        before = process.out.position()
        process.write(line + "\n")
        end, _ = process.out.wait_for(reply, before, deadline_s)
        return process.out.since(before)[: end - before]

    def ctl(self, n: int, *words: str, deadline_s: float = 20.0) -> CtlAnswer:
        """Run `dns-node ctl` for node *n* with *words* as the verb; return status and texts."""
        return self.run(n, "ctl", *words, deadline_s=deadline_s)

    def run(
        self, n: int, command: str, *words: object, text: str = "", deadline_s: float = 60.0
    ) -> CtlAnswer:
        """Run a subcommand of `dns-node` for node *n*, with *text* as its input."""
        options = "-n", n, "-c", self.config_file_of(n)
        words = (command, *options, *words) if command == "ctl" else (command, *words, *options)
        return run_program(words, self.folder, self.machines[n], text, deadline_s)

    def say(self, n: int, *words: str) -> CtlAnswer:
        """Like `ctl`, without a process for it: the same code, in this one."""
        out, err = io.StringIO(), io.StringIO()
        status = run_ctl(str(self.data_dir(n)), words, out, err, world=world())
        return CtlAnswer(status, out.getvalue(), err.getvalue())

    def done(self, n: int, *words: str) -> CtlAnswer:
        """Like `say`; AssertionError unless it answered "done"."""
        answer = self.say(n, *words)
        assert answer.status == 0, f"{words}: {answer}"
        return answer

    def document(self, n: int, *words: str) -> Any:
        """Return the JSON with which node *n* answers a verb."""
        out = io.StringIO()
        run_ctl(str(self.data_dir(n)), words, out, io.StringIO(), output="json", world=world())
        return json.loads(out.getvalue())

    def done_with_keys(self, n: int, *words: str) -> CtlAnswer:
        """Like `done`, once node *n* has the cluster's keys: seconds after the first start."""
        return eventually(
            lambda: answer if (answer := self.say(n, *words)).status == 0 else None,
            30, f"{words} to be done", 0.3,
        )  # type: ignore[return-value]  # fmt: skip

    def status(self, n: int) -> dict[str, str]:
        """Return the `name: value` lines of STATUS; AssertionError while the node is not there."""
        answer = self.say(n, "STATUS", "full")
        assert answer.status in (HEALTHY, NEEDS_ATTENTION), answer
        found = (re.match(r"\s*([\w][\w .-]*?):\s*(.*)$", line) for line in answer.lines)
        return {match[1].lower(): match[2] for match in found if match}

    def ask(self, n: int, name: str, rrtype: str = "A", **options: Any) -> dns.message.Message:
        """Return node *n*'s reply to one question (see `dns_client.ask`)."""
        return dns_client.ask(self.ports[n], name, rrtype, **options)

    def values(self, n: int, name: str, rrtype: str = "A", **options: Any) -> list[str]:
        """Return the rdata texts that node *n* answers with, sorted."""
        return dns_client.values(self.ask(n, name, rrtype, **options), rrtype)

    def dig(self, n: int, *words: str) -> str:
        """Return what the real dig prints when it asks node *n*."""
        return dns_client.dig(self.ports[n], *words)

    def wait_answer(
        self, n: int, name: str, rrtype: str, texts: list[str] | None, deadline_s: float = 10.0
    ) -> None:
        """Wait until node *n* answers, over TCP when it must, with exactly *texts* (None: any)."""
        found: list[str] = []

        def answers() -> bool:
            reply = self.ask(n, name, rrtype, timeout_s=1.0)
            if reply.flags & dns.flags.TC:
                reply = self.ask(n, name, rrtype, timeout_s=1.0, tcp=True)
            found[:] = dns_client.values(reply, rrtype)
            return bool(found) if texts is None else found == sorted(texts)

        what = f"node {n} to answer {name} {rrtype} with {texts}"
        try:
            eventually(answers, deadline_s, what, ignore=dns_client.NOT_YET)
        except AssertionError as error:
            error.add_note(f"It last answered with {found}.")
            raise

    def wait_rcode(self, n: int, name: str, rcode: str, deadline_s: float = 10.0) -> None:
        """Wait until node *n* answers *name* with *rcode*."""
        eventually(
            lambda: dns_client.rcode_text(self.ask(n, name, timeout_s=1.0)) == rcode,
            deadline_s,
            f"node {n} to answer {rcode} for {name}",
            ignore=dns_client.NOT_YET,
        )

    def wait_equal(self, deadline_s: float = 15.0) -> str:
        """Wait until all running nodes report one revision and one digest; return the digest."""

        def equal() -> str:
            states = [self.status(n) for n in self.processes]
            digests = {(state["revision"], state["digest"]) for state in states}
            return states[0]["digest"] if len(digests) == 1 else ""

        return eventually(equal, deadline_s, "equal revision and digest on all nodes", poll_s=0.2)
