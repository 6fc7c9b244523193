"""What it costs to verify a large zone that was signed elsewhere, beside dnssec-verify.

BIND signs a zone with ECDSA P-256, and the address of its last name is changed. One node loads the
zone and restarts. The measurement runs from the start until the alarm names that record.
"""

import argparse
import os
import statistics
import subprocess
import time
from pathlib import Path

from scripts.benchmarks import machine
from scripts.benchmarks.report import print_rows
from tests.end_to_end.cluster import Cluster

WAIT_S = 1800
ZONE = "big.example"
RECORDS_PER_NAME = 4
"""An address, an NSEC or NSEC3 record, and their signatures."""


def _write_zone(directory: Path, records: int, is_hashed: bool) -> Path:
    with (directory / "zone").open("w") as file:
        file.write("$TTL 300\n@ SOA ns.example. me 1 3600 600 86400 300\n@ NS ns.example.\n")
        file.writelines(f"h{each} A 192.0.2.1\n" for each in range(records // RECORDS_PER_NAME))
        file.write("zzz A 203.0.113.77\n")
    denial = "-3 -" if is_hashed else ""
    for command in (
        f"dnssec-keygen -a 13 -f KSK {ZONE}",
        f"dnssec-signzone -S -z -P -O full {denial} -o {ZONE} -f signed zone",
        "sed -i s/203.0.113.77$/203.0.113.78/ signed",
    ):
        subprocess.run(command.split(), cwd=directory, capture_output=True, check=True)
    return directory / "signed"


def _measure_bind(path: Path) -> list[tuple[str, str]]:
    words = ["dnssec-verify", "-q", "-z", "-o", ZONE, str(path)]
    _, status, usage = os.wait4(os.posix_spawnp(words[0], words, os.environ), 0)
    assert status
    return [
        ("dnssec-verify: processor time", f"{usage.ru_utime + usage.ru_stime:.0f} s"),
        ("dnssec-verify: peak memory", f"{usage.ru_maxrss >> 10} MiB"),
    ]


def _time_change_ms(cluster: Cluster) -> float:
    began_s = time.perf_counter()
    cluster.done(0, f"REPLACE: www.other.example TXT {began_s}")
    return (time.perf_counter() - began_s) * 1000


def _measure_node(cluster: Cluster, path: Path) -> list[tuple[str, str]]:
    cluster.start_all()
    cluster.done(0, "ADD: www.other.example TXT first")
    idle_ms = statistics.median(_time_change_ms(cluster) for _ in range(20))
    idle_mib = machine.allocated_mib(machine.family(os.getpid())[1:])
    loaded = cluster.ctl(0, "LOAD", str(path), deadline_s=WAIT_S)
    assert loaded.lines[-1].startswith("OK"), loaded
    cluster.restart_hard(0)
    processes = machine.family(os.getpid())[1:]
    began_s, peak_mib, waits_ms = time.monotonic(), 0.0, []
    while "BAD SIGNATURES" not in (status := "".join(cluster.say(0, "STATUS").lines)):
        assert time.monotonic() < began_s + WAIT_S
        peak_mib = max(peak_mib, machine.allocated_mib(processes))
        waits_ms.append(_time_change_ms(cluster))
        time.sleep(1)
    assert f"zzz.{ZONE}" in status, status
    waits = f"median {statistics.median(waits_ms):.0f} ms, at most {max(waits_ms):.0f} ms"
    return [
        ("node: time until the alarm", f"{time.monotonic() - began_s:.0f} s"),
        ("node: processor time", f"{machine.processor_time(processes).all_s:.0f} s"),
        ("node: peak memory", f"{peak_mib:.0f} MiB; {idle_mib:.0f} MiB without the zone"),
        ("node: a change meanwhile", f"{waits}; median {idle_ms:.0f} ms without the zone"),
    ]


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    parser.add_argument("--records", type=int, default=1_000_000, help="including signatures")
    parser.add_argument("--nsec3", action="store_true", help="use NSEC3 in place of NSEC")
    options = parser.parse_args(arguments)
    with machine.workplace() as directory:
        path = _write_zone(directory, options.records, options.nsec3)
        cluster = Cluster(directory, nodes=1)
        try:
            print_rows(_measure_node(cluster, path))
        finally:
            cluster.stop()
        print_rows(_measure_bind(path))
