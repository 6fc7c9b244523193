"""Three nodes, a secondary server, the parent zones and six resolvers, and the time they share."""

import json
import shutil
import subprocess
import sys
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import dns.query
import dns.rdatatype

from tests.end_to_end.clocks import clock_variables, set_clock
from tests.end_to_end.cluster import ROOT, Cluster, environment
from tests.end_to_end.dns_client import NOT_YET
from tests.end_to_end.signed_parents import Parents
from tests.end_to_end.waiting import eventually
from tests.end_to_end.year.servers import APEX, MixingCache, Resolver, Secondary, serial_at
from tests.rpl.resolvers import Clock

HOUR_S, DAY_S = 3600, 86_400
EXPIRE_S = 14 * DAY_S
ZONE = f"""$TTL 300
$ORIGIN {APEX}.
@ SOA ns0 h 1 {DAY_S} {HOUR_S} {EXPIRE_S} 300
www A 192.0.2.1
long {6 * HOUR_S} A 192.0.2.2
*.wild TXT "w"
sub NS ns.sub
ns.sub A 192.0.2.9
"""
SECONDARY, OLD_RECORDS, OLD_KEYS = "secondary", "secondary's records", "secondary's keys"
"""The resolvers that ask the secondary server. The last two take all other records from a node."""
PASSPHRASE = "several random words, long enough"  # noqa: S105


class World:
    """Everything that runs. Create and use it inside a network namespace, and call `stop`."""

    def __init__(self, folder: Path):
        self.folder = folder
        self.cluster = Cluster(folder / "cluster")
        self.parents = Parents(folder, self.cluster)
        self.addresses = self.parents.addresses
        self.secondary = Secondary(folder / "nsd", "127.0.1.1", list(self.addresses.values()))
        self.parents.name_servers += (
            f"{APEX}. 3600 NS other.{APEX}.\nother.{APEX}. 3600 A {self.secondary.address}\n"
        )
        self._clock, self._passed = Clock(folder / "clock"), folder / "passed"
        set_clock(self._passed, 0)
        for n in self.addresses:
            self.set_error(n, 0)
            self.cluster.variables[n] = clock_variables(self._error(n), str(ROOT), self._passed)
        self._mixers = {
            OLD_RECORDS: MixingCache("127.0.1.2", self.now_s),
            OLD_KEYS: MixingCache("127.0.1.3", self.now_s),
        }
        targets = {f"node {n}": address for n, address in self.addresses.items()}
        targets[SECONDARY] = self.secondary.address
        targets |= {name: mixer.address for name, mixer in self._mixers.items()}
        clock = self._clock.environment()
        self.resolvers = {
            name: Resolver(folder / f"unbound-{address}", self.parents.root, clock, address)
            for name, address in targets.items()
        }

    def start(self) -> None:
        """Start everything, with a zone that has a KSK and a ZSK, and a DS record in its parent."""
        self.cluster.start_all(zones=False)
        file = self.folder / "zone"
        file.write_text(ZONE + self.parents.name_servers)
        self.order("LOAD", str(file))
        self.order("DNSSEC", APEX, "on", "separate")
        address = self.secondary.address
        rules = [f"allow transfer from {each}" for each in (address, "127.0.0.1")]
        self.order("SETTINGS", "transfers.rules", json.dumps(rules))
        self.order("SETTINGS", "transfers.notify", json.dumps([address]))
        self.parents.start(self.signing()["ds"])
        for each in (self.secondary, *self._mixers.values(), *self.resolvers.values()):
            each.start()

    def stop(self) -> None:
        """End everything, and keep the logs of the nodes in the folder."""
        processes = [*self.cluster.ended, *self.cluster.processes.values()]
        for number, process in enumerate(processes):
            node = process.command[process.command.index("-n") + 1]
            (self.folder / f"node-{node}.{number}.log").write_text("\n".join(process.err.since()))
        with ExitStack() as stack:
            others = (*self._mixers.values(), *self.resolvers.values())
            for each in (self.cluster, self.parents, self.secondary, *others):
                stack.callback(each.stop)

    # ---- time

    @property
    def passed_s(self) -> int:
        """The simulated time since the start."""
        return int(self._clock.offset_s)

    def now_s(self) -> float:
        """Return the right time, which the resolvers have."""
        return time.time() + self.passed_s

    def let_pass(self, seconds: int) -> None:
        """Let *seconds* pass at once, as if all machines had been suspended."""
        self._clock.move(seconds)
        set_clock(self._passed, self.passed_s)

    def _error(self, n: int) -> Path:
        return self.folder / f"clock-error-{n}"

    def set_error(self, n: int, ahead_s: int) -> None:
        """Set the system clock of node *n* to the right time and *ahead_s*."""
        set_clock(self._error(n), ahead_s)

    # ---- nodes

    @property
    def running(self) -> list[int]:
        """The nodes that run."""
        return sorted(self.cluster.processes)

    def start_nodes(self, *nodes: int) -> None:
        """Start *nodes*, and wait until they answer for the zone."""
        for n in nodes:
            self.cluster.start(n, zones=[])
        for n in nodes:
            self.cluster.wait_ready(n, 120)
            self.cluster.wait_answer(n, APEX, "SOA", None, 60)

    def wipe(self, n: int) -> None:
        """Delete the data directory of the stopped node *n*."""
        shutil.rmtree(self.cluster.data_dir(n))

    def rejoin(self, *nodes: int) -> None:
        """Have the stopped *nodes* join with empty data directories, and wait until they vote."""
        for n in nodes:
            self.wipe(n)
        self.start_nodes(*nodes)
        eventually(lambda: self.order("MEMBERS").count("voter") == 3, 60, "three voters", 0.3)

    def order(self, *words: str) -> str:
        """Give a console command to a running node until it is done; return the reply."""

        def give() -> str:
            return self.cluster.done(self.running[0], *words).out

        return eventually(give, 60, f"{words} to be done", 0.2, (AssertionError,))

    def run(self, n: int, *words: str) -> str:
        """Run a subcommand of dns-node for node *n*; return what it printed."""
        return self.run_as_given(n, *words, "-n", str(n), "-c", str(self.cluster.config_file))

    def run_as_given(self, n: int, *words: str) -> str:
        """Run dns-node with just the arguments *words*, on the clock of node *n*."""
        done = subprocess.run(
            [sys.executable, "-m", "dns_node", *words],
            env=environment(DNS_NODE_PASSPHRASE=PASSPHRASE, **self.cluster.variables[n]),
            cwd=self.folder, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120,
        )  # fmt: skip
        assert done.returncode == 0, done
        return done.stdout

    def status(self, n: int) -> dict[str, Any]:
        """Return the result of STATUS at node *n*."""
        return self.cluster.document(n, "STATUS")

    def leader(self) -> int:
        """Wait for a leader, and return it."""
        return int(eventually(lambda: self.status(self.running[0])["leader"], 60, "a leader"))

    def signing(self) -> dict[str, Any]:
        """Return the result of DNSSEC for the zone."""
        return self.cluster.document(self.running[0], "DNSSEC", APEX)

    # ---- what the servers have

    def is_in_sync(self) -> bool:
        """Return whether all servers that can follow the cluster have the same serial."""
        addresses = [self.addresses[n] for n in self.running]
        if not self.secondary.is_cut_off:
            addresses.append(self.secondary.address)
        return len(set(map(serial_at, addresses))) == 1

    def first_expiry_s(self) -> int:
        """Return the time at which the first signature in the zone expires."""

        def transfer() -> list[int]:
            messages = dns.query.xfr(self.addresses[self.running[0]], APEX, lifetime=10)
            rrsets = (rrset for message in messages for rrset in message.answer)
            signed = (rrset for rrset in rrsets if rrset.rdtype == dns.rdatatype.RRSIG)
            return [signature.expiration for rrset in signed for signature in rrset]

        return min(eventually(transfer, 30, "a transfer", ignore=NOT_YET))

    def askable(self, turn: int) -> dict[str, list[int]]:
        """Return the resolvers whose servers run, each with the nodes on which its failures need an
        alarm. The number *turn* chooses the node that is mixed with the secondary server."""
        found = {f"node {n}": [n] for n in self.running} | {SECONDARY: self.running}
        if self.running:
            node = self.addresses[self.running[turn % len(self.running)]]
            self._mixers[OLD_RECORDS].keys_from = self._mixers[OLD_KEYS].records_from = node
            self._mixers[OLD_RECORDS].records_from = self.secondary.address
            self._mixers[OLD_KEYS].keys_from = self.secondary.address
            found |= dict.fromkeys(self._mixers, self.running)
        return found

    def find_failures(self, name: str) -> list[str]:
        """Have the resolver *name* ask its questions, and describe each answer that it could not
        validate. Its caches are emptied after a failure, which would otherwise last for its TTL."""
        resolver, mixer = self.resolvers[name], self._mixers.get(name)
        if mixer is not None:
            resolver.flush()  # Otherwise it would validate each record of the mixer only once.
        failures = resolver.find_failures()
        if failures:
            resolver.flush()
            if mixer is not None:
                mixer.flush()
        return failures
