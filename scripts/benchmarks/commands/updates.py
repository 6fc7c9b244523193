"""Dynamic updates and piped console lines of dns-node, beside BIND and Knot DNS.

Each update adds a record with a new name.  Piped lines add and remove records; the other servers
get them from nsupdate.  The changes go to the leader of three nodes, to a follower, and to a node
that is alone.  Costs are for one change, in all processes of all nodes.

The part "time" measures rates and processor time.  The servers take turns, with new ones in each
round, and the figures are the medians of the rounds.  The part "calls" counts the calls of Python
and built-in functions, with changes on a fixed schedule.  The count includes timers, and hardly
depends on the machine's speed unless its row says "behind schedule".

Both parts split the cost by place.  Applying includes flushing the store, and the rest is mainly
the log's thread and the console's.

With ``--signed``, dns-node and Knot DNS sign the zone: one ECDSA P-256 key, and NSEC.
"""

import argparse
import shutil
import sys

from scripts.benchmarks import machine
from scripts.benchmarks.real_cluster import checkout_python
from scripts.benchmarks.updates import loads, tables
from scripts.benchmarks.updates.servers import ALONE, PEERS, ROLES, Nodes, Peer, Target
from scripts.benchmarks.updates.tables import OTHER, THIS, Key, Results

PARTS = ("time", "calls")


class _Measurement:
    """Collects the `results` of one part."""

    def __init__(self, options: argparse.Namespace, *, is_counting: bool):
        self._options, self._is_counting = options, is_counting
        self.results: Results = {}

    def run_nodes(self) -> None:
        """Measure new nodes of each checkout in turn."""
        options = self._options
        for count in (3, 1):
            if roles := [role for role in options.at if (role == ALONE) == (count == 1)]:
                self._run_cluster(THIS, sys.executable, count, roles)
                if options.checkout:
                    self._run_cluster(OTHER, options.checkout, count, roles)

    def run_peers(self) -> None:
        """Measure the other nameservers in turn."""
        for program in self._options.peers:
            with (
                machine.workplace() as folder,
                Peer(folder / program, program, is_signed=self._options.signed).running() as target,
            ):
                self._run_loads(target, "")

    def _run_cluster(self, checkout: str, python: str, count: int, roles: list[str]) -> None:
        with machine.workplace() as folder:
            nodes = Nodes(folder, python, count, is_counting=self._is_counting)
            with nodes.running(is_signed=self._options.signed):
                for role in roles:
                    self._run_loads(nodes.target(role), checkout)

    def _run_loads(self, target: Target, checkout: str) -> None:
        options = self._options
        send_updates = loads.count_updates if self._is_counting else loads.time_updates
        send_lines = loads.count_lines if self._is_counting else loads.time_lines
        loads.warm_up(target)
        found = {
            f"updates, {clients} in flight": send_updates(target, clients, options.seconds)
            for clients in options.clients
        }
        if options.lines:
            found["piped lines"] = send_lines(target, options.lines)
        for load, figures in found.items():
            self.results.setdefault(Key(load, target.name, checkout), []).append(figures)


def _print_times(options: argparse.Namespace) -> None:
    for program in ("dnsperf", "nsupdate", *options.peers) if options.peers else ("dnsperf",):
        if not shutil.which(program):
            sys.exit(f"bench updates: needs {program} (apt install dnsperf dnsutils bind9 knot).")
    measurement = _Measurement(options, is_counting=False)
    for _ in range(options.rounds):
        measurement.run_nodes()
        measurement.run_peers()
    print(f"\n{tables.speed(measurement.results)}")
    print(f"\nProcessor time per change, in ms:\n\n{tables.places(measurement.results, '.2f')}")


def _print_calls(options: argparse.Namespace) -> None:
    measurement = _Measurement(options, is_counting=True)
    measurement.run_nodes()
    print(f"\nCalls per change:\n\n{tables.places(measurement.results, ',.0f')}")


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    add = parser.add_argument
    add("parts", nargs="*", metavar="PART", help=f"{', '.join(PARTS)}; by default both")
    add("--checkout", type=checkout_python, help="also measure another checkout, with its .venv")
    add("--at", nargs="+", choices=ROLES, default=ROLES, help="the nodes that get the changes")
    add("--clients", type=int, nargs="*", default=(1, 64), help="how many; none skips the updates")
    add("--seconds", type=int, default=5, help="for each number of clients")
    add("--lines", type=int, default=1500, help="the number of lines to pipe; 0 skips them")
    add("--rounds", type=int, default=3, help="how often to measure the times")
    add("--peers", nargs="*", choices=PEERS, default=list(PEERS), help="the other nameservers")
    add("--own", dest="peers", action="store_const", const=[], help="leave out BIND and Knot DNS")
    add("--signed", action="store_true", help="in a signed zone; without BIND")
    options = parser.parse_args(arguments)
    parts = options.parts or PARTS
    if unknown := set(parts) - set(PARTS):
        parser.error(f"unknown part {min(unknown)}; choose from {', '.join(PARTS)}")
    if options.signed:
        options.peers = [program for program in options.peers if program != "named"]
    print(machine.describe())
    if "time" in parts:
        _print_times(options)
    if "calls" in parts:
        _print_calls(options)
