"""How long the audit of a large store takes, and its repair after one bit has flipped.

Three nodes load one large zone. A follower is killed, an address in its store is changed, and it
starts again.
"""

import argparse
import os
import time
from pathlib import Path

from dns_node.store.audit_process import AuditProcess
from dns_node.store.generation import current_generation, generation_path
from dns_node.system.world import World
from scripts.benchmarks import machine
from scripts.benchmarks.real_cluster import (
    NODES,
    BenchCluster,
    done,
    until,
    wait_revision,
    write_zone,
)
from scripts.benchmarks.report import print_rows
from tests.end_to_end import dns_client
from tests.end_to_end.damage.harms import replace_octets

WAIT_S = 600


def _measure_audit(store: Path) -> list[tuple[str, str]]:
    before, began_s = os.times(), time.perf_counter()
    assert not AuditProcess(store, world=World(), is_paced=True).wait()
    after, elapsed_s = os.times(), time.perf_counter() - began_s
    processor_s = after.children_user - before.children_user
    processor_s += after.children_system - before.children_system
    return [
        ("the store's file", f"{(store / 'data.mdb').stat().st_size >> 20} MiB"),
        ("an audit", f"{elapsed_s:.1f} s, with {processor_s:.1f} s of processor time"),
    ]


def _measure_repair(cluster: BenchCluster, node: str, store: Path) -> list[tuple[str, str]]:
    def wait_for(expected: str) -> str:
        def ask() -> None:
            reply = dns_client.ask(cluster.query_ports[node], "www.big.example", timeout_s=0.1)
            assert expected in (*dns_client.values(reply), dns_client.rcode_text(reply))

        began_s = time.perf_counter()
        until(ask, WAIT_S)
        return f"{time.perf_counter() - began_s:.1f} s"

    cluster.kill(node)
    replace_octets(store / "data.mdb", bytes([203, 0, 113, 77]), bytes([203, 0, 113, 79]))
    cluster.start(node)
    return [
        ("from the start until the damage is found", wait_for("SERVFAIL")),
        ("from then until the right answer", wait_for("203.0.113.77")),
    ]


def run(records: int, directory: Path) -> None:
    """Measure, and print the table."""
    cluster = BenchCluster(directory, {})
    try:
        for node in NODES:
            cluster.start(node)
        leader = cluster.leader()
        talk = cluster.control(leader)
        talk.timeout(WAIT_S)
        write_zone(path := directory / "big.example.zone", records)
        until(lambda: done(talk.run(f"LOAD {path}")))
        done(talk.run("ADD: www.big.example A 203.0.113.77"))
        wait_revision(cluster, int(cluster.status(leader)["revision"]))
        follower = next(node for node in NODES if node != leader)
        data = Path(cluster.data_dir(follower))
        store = generation_path(data, current_generation(data) or 0)
        print_rows(_measure_audit(store) + _measure_repair(cluster, follower, store))
    finally:
        cluster.stop()


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    parser.add_argument("--records", type=int, default=1_000_000, help="of the zone")
    options = parser.parse_args(arguments)
    with machine.workplace() as directory:
        run(options.records, directory)
