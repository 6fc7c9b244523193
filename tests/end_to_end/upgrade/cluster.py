"""A cluster whose nodes run either the previous release or the working tree."""

import json
import signal
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing
from functools import reduce
from pathlib import Path
from typing import Any

import dns.message

from tests.end_to_end import dns_client
from tests.end_to_end.cluster import Cluster, CtlAnswer, run_program
from tests.end_to_end.http_client import connect
from tests.end_to_end.load import REFUSED
from tests.end_to_end.ports import free_ports
from tests.end_to_end.processes import NodeProcess
from tests.end_to_end.upgrade.releases import Installed, old_variables
from tests.end_to_end.waiting import eventually
from tests.fork_server import PROGRAM
from tests.resolver.pipeline.upstream import Upstream

DEADLINE_S = 120.0
"""The limit of every wait. It is generous, because the machine may be busy."""

PUBLIC = "192.0.2.1"
"""The address that the default upstream gives to every name."""

ROOT_HINTS = ". 3600 NS root.invalid.\nroot.invalid. 3600 A 127.53.255.1\n"

Configure = Callable[["UpgradeCluster", int], dict[str, Any]]


def merge(first: Any, second: Any) -> Any:
    """Return the union of two parts of a configuration, which must not contradict each other."""
    if isinstance(first, dict):
        return first | {k: merge(first[k], v) if k in first else v for k, v in second.items()}
    if isinstance(first, list):
        return first + second
    assert first == second, f"{first!r} conflicts with {second!r}: set OWN_CLUSTER in the scenario"
    return first


class Upstreams(ExitStack):
    """Mock resolvers on loopback, which start at first use and stop when this context ends."""

    def __init__(self) -> None:
        super().__init__()
        self._running: dict[str, Upstream] = {}

    def __getitem__(self, address: str) -> Upstream:
        """Return the one that answers with *address*."""
        if address not in self._running:
            self._running[address] = self.enter_context(Upstream())
            self._running[address].address = address
        return self._running[address]


class UpgradeCluster(Cluster):
    """Each node has a configuration file of its own, to which the functions *configures* add."""

    def __init__(
        self,
        folder: Path,
        size: int,
        old: Installed,
        configures: Sequence[Configure],
        upstreams: Upstreams,
    ):
        self.http_ports = dict(enumerate(free_ports(size)))
        locations = {n: {"http_loc": f"127.0.0.1:{port}"} for n, port in self.http_ports.items()}
        super().__init__(folder, size, node_settings=locations)
        self.nodes = range(size)
        self.old, self.upstreams, self._configures = old, upstreams, configures
        self.notes: dict[str, Any] = {}
        """Values that the running scenario keeps from one hook to the next."""
        del self.config["access"]
        self.config["recursion"] = {"root_hints": str(self.write("root.hints", ROOT_HINTS))}

    # ---- for scenarios

    def is_old(self, n: int) -> bool:
        """Return whether node *n* has the previous release."""
        return n in self.releases

    def write(self, name: str, text: str) -> Path:
        """Write a file beside the configuration files, and return its path."""
        (self.folder / name).write_text(text)
        return self.folder / name

    def load_zone(self, apex: str, *records: str) -> None:
        """Create a zone on all nodes. The *records* are lines of a zone file."""
        soa = "@ SOA ns1.example.net. hostmaster.example.net. 1 3600 600 604800 300"
        lines = f"$ORIGIN {apex}.", "$TTL 300", soa, "@ NS ns1.example.net.", *records, ""
        self.done(0, "LOAD", str(self.write(f"{apex}.zone", "\n".join(lines))), "force")
        self.wait_applied()

    def account(self, name: str, *rules: str) -> str:
        """Create an account on all nodes, and return its token."""
        token = self.done(0, "ACCOUNT", name, *rules).lines[0]
        self.wait_applied()
        return token

    def upstream(self, address: str = PUBLIC) -> str:
        """Return IP:PORT of a mock resolver that gives *address* to every name that does not begin
        with "no". ``upstreams[address].asked`` lists its questions."""
        return f"127.0.0.1:{self.upstreams[address].port}"

    def answer(self, n: int, name: str, rrtype: str = "A", source: str = "127.0.0.1") -> str:
        """Ask node *n* from the address *source*, with recursion desired. Return the values,
        separated by spaces, or else the response code or "NODATA"."""
        query = dns.message.make_query(name, rrtype, use_edns=0)
        reply = dns_client.exchange(self.ports[n], query, timeout_s=20, source=source)
        if reply.rcode():
            return dns_client.rcode_text(reply)
        return " ".join(dns_client.values(reply, rrtype)) or "NODATA"

    def expect(self, wanted: str, name: str, rrtype: str = "A", source: str = "127.0.0.1") -> None:
        """Wait until the `answer` of every node is *wanted*."""
        found: dict[int, str] = {}

        def is_answered() -> bool:
            found.update({n: self.answer(n, name, rrtype, source) for n in self.nodes})
            return set(found.values()) == {wanted}

        try:
            eventually(is_answered, 60, f"{wanted} for {name} {rrtype} from {source}")
        except AssertionError as error:
            error.add_note(f"The nodes last answered {found}.")
            raise

    def expect_not_yet(self, *words: str) -> None:
        """Assert that the upgraded nodes refuse a change that needs the new schema."""
        for n in self.nodes:
            if not self.is_old(n):
                answer = self.say(n, *words)
                assert answer.status == REFUSED and "NOT YET" in answer.out, answer

    def http(
        self,
        n: int,
        method: str,
        target: str,
        body: Any = None,
        *,
        token: str,
        headers: dict[str, str] | None = None,
    ) -> tuple[int, Any]:
        """Send node *n* a request with *body* as JSON. Return the status, and the JSON or text."""
        with closing(connect(self.http_ports[n], timeout_s=60)) as connection:
            headers = {"Authorization": f"Bearer {token}", **(headers or {})}
            connection.request(method, target, None if body is None else json.dumps(body), headers)
            reply = connection.getresponse()
            text, kind = reply.read().decode(), reply.headers.get("Content-Type", "")
            return reply.status, json.loads(text) if "json" in kind else text

    def wait_applied(self) -> None:
        """Wait until every node has the changes made so far. This also works under load."""

        def revisions() -> list[int]:
            return [int(self.status(n)["revision"]) for n in self.processes]

        newest = max(revisions())
        eventually(lambda: min(revisions()) >= newest, DEADLINE_S, f"revision {newest} everywhere")

    # ---- for the upgrade

    def config_file_of(self, n: int) -> Path:
        return self.folder / f"node-{n}.json"

    def install(self, n: int, *, is_old: bool) -> None:
        """Choose the release for the next start of node *n*, and write its configuration file."""
        self.releases.pop(n, None)
        self.variables[n], self.programs[n] = {}, PROGRAM
        if is_old:
            self.releases[n], self.programs[n] = self.old.packages, self.old.program
            self.variables[n] = old_variables(self.old.packages)
        config = reduce(merge, (each(self, n) for each in self._configures), self.config)
        self.config_file_of(n).write_text(json.dumps(config, indent=2))

    def launch(self, n: int) -> NodeProcess:
        """Start node *n* without zone files, and return at once."""
        return self.start(n, zones=[])

    def shut_down(self, n: int) -> None:
        """Stop node *n* in an orderly way."""
        self.kill(n, signal.SIGTERM)
        assert self.processes[n].wait(DEADLINE_S) == 0
        self.forget(n)

    def command(self, *words: object, is_old: bool) -> CtlAnswer:
        """Run a subcommand of one of the releases."""
        variables = old_variables(self.old.packages) if is_old else {}
        variables["DNS_NODE_PASSPHRASE"] = "a passphrase for the upgrade"
        program = self.old.program if is_old else PROGRAM
        return run_program(words, self.folder, deadline_s=DEADLINE_S, program=program, **variables)

    def place(self, n: int) -> tuple[object, ...]:
        """Return the options that name node *n*."""
        return "-n", n, "-c", self.config_file_of(n)

    def describe(self) -> str:
        """Return each running node's release and last log lines."""
        lines = []
        for n, process in sorted(self.processes.items()):
            lines.append(f"node {n} ({'old' if self.is_old(n) else 'new'}) in {self.folder}:")
            lines += [f"  {line}" for line in process.err.since()[-12:]]
        return "\n".join(lines)
