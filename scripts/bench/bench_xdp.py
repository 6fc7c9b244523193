"""Processor time per answer with sockets and with AF_XDP; ``scripts/bench-xdp`` runs it, as root.

Each server has one worker and a veth pair of its own, in a network namespace that ends with this
program.  The generator sends bursts of frames and then sleeps, on the server's processor, so each
server gets full batches, as under its highest load.  On veth the kernel receives a frame in the
sender's time, so a server's own time is only a part of its cost.  The whole cost is what server and
generator take together, less what the generator takes when its frames are for nobody.
"""

import argparse
import contextlib
import itertools
import os
import socket
import statistics
import struct
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import dns.message

sys.path[:0] = [str(Path(__file__).resolve().parent)]

import machine  # noqa: E402
import peers  # noqa: E402
import report  # noqa: E402
import zones  # noqa: E402
from own import HOME, OwnNode  # noqa: E402
from server import StartError  # noqa: E402

NAMES = ["no server", "dns-node", "prototype, XDP", "knot", "knot, XDP"]
PORT = 5300
BURSTS = 160
PAUSE_S = 15e-6
"""After a burst, the generator sleeps this long for each query."""
SERVER_MAC, CLIENT_MAC, NOBODYS_MAC = (f"02:00:00:00:00:0{number}" for number in (1, 2, 3))
ETHERNET_IPV4 = 0x0800
HEADERS_OCTETS = 14 + 20 + 8


@dataclass(frozen=True)
class Link:
    """The veth pair of one server."""

    interface: str
    address: str
    client: str

    @classmethod
    def make(cls, number: int) -> "Link":
        """Return a new pair.  The client's end has neither of the client's addresses, so the
        kernel counts the replies there and drops them."""
        link = cls(f"veth{number}", f"198.18.{number}.1", f"198.18.{number}.2")
        ours, theirs = link.interface, f"{link.interface}c"
        commands = f"""link add {ours} address {SERVER_MAC} type veth peer name {theirs}
            link set {theirs} up
            link set {ours} up
            address add {link.address}/24 dev {ours}
            neighbour add {link.client} lladdr {CLIENT_MAC} dev {ours}"""
        subprocess.run(["ip", "-batch", "-"], input=commands, text=True, check=True)
        return link

    def frame(self, query: bytes, mac: str) -> bytes:
        """Return *query* with the headers of Ethernet, IPv4 and UDP, addressed to *mac*."""
        addresses = socket.inet_aton(self.client) + socket.inet_aton(self.address)
        start = struct.pack("!BxH4xBB", 0x45, 28 + len(query), 64, socket.IPPROTO_UDP)
        checksum = -int.from_bytes(start + addresses) % 0xFFFF
        ethernet = bytes.fromhex(f"{mac}{CLIENT_MAC}{ETHERNET_IPV4:04x}".replace(":", ""))
        udp = struct.pack("!HHH2x", 40_000, PORT, 8 + len(query))
        return ethernet + start + checksum.to_bytes(2) + addresses + udp + query

    def open(self, protocol: int = 0) -> socket.socket:
        """Return a socket at the client's end that receives the frames of *protocol*."""
        made = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
        made.bind((f"{self.interface}c", protocol))
        return made

    def replies(self) -> int:
        """Return how many frames have reached the client's end."""
        counts = Path("/proc/net/dev").read_text().partition(f"{self.interface}c:")[2]
        return int(counts.split()[1])


@dataclass(frozen=True)
class Run:
    """Microseconds of processor time per query, and the share that was answered."""

    server_us: float
    generator_us: float
    machine_us: float
    answered: float


def parse() -> argparse.Namespace:
    """Return the options."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=3.0, help="of each run")
    parser.add_argument("--batch", type=int, default=64, help="queries that are sent at once")
    parser.add_argument("--work", default="", metavar="DIR", help="keep the zone and tools there")
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    return parser.parse_args()


def build_prototype(directory: Path) -> Path:
    """Return the program of xdp.rs, linked with the libraries that scripts/build-native made."""
    program, source = directory / "xdp", Path(__file__).with_name("xdp.rs")
    if program.exists() and program.stat().st_mtime > source.stat().st_mtime:
        return program
    built = HOME / "native" / os.environ.get("CARGO_TARGET_DIR", "target") / "release"
    words = ["rustc", "--edition=2021", "-O", "-Clto", "-o", str(program), str(source)]
    words += [f"-L{folder}" for folder in (built / "deps", *built.glob("build/*/out"))]
    for crate in ("dns_node_core", "libc"):
        found = sorted(built.glob(f"deps/lib{crate}-*.rlib"), key=os.path.getmtime)
        if not found:
            sys.exit(f"bench-xdp: {crate} is not in {built}; scripts/build-native builds it.")
        words.append(f"--extern={crate}={found[-1]}")
    subprocess.run(words, check=True)
    return program


@contextlib.contextmanager
def servers(
    zone: zones.BenchZone, directory: Path, links: dict[str, Link], processor: str
) -> Iterator[dict[str, list[int]]]:
    """Start the servers, each on its link; yield the processes of those that run, by name."""
    program = build_prototype(directory)
    with contextlib.ExitStack() as stack:
        link = links["dns-node"]
        node = OwnNode(zone, directory, processor, settings={"rate_limit": {"mode": "off"}})
        node.node_settings["query_loc"] = [f"127.0.0.1:{node.port}", f"{link.address}:{PORT}"]
        node.serve()
        stack.callback(node.stop)
        print(f"dns-node: data path {node.data_path()}")
        processes = {"no server": [], "dns-node": node.workers()}
        for name, more in (
            ("knot", f"server:\n  listen: {links['knot'].address}@{PORT}\n"),
            ("knot, XDP", f"xdp:\n  listen: {links['knot, XDP'].interface}@{PORT}\n"),
        ):
            place = directory / links[name].interface
            try:
                knot = peers.start("knot", zone, place, processor, more=more)
            except StartError as error:  # some kernels refuse Knot's BPF program
                print(f"Left out: {name}.  {error}")
                continue
            stack.callback(knot.stop)
            processes[name] = knot.processes()
        store = next(Path(node.data_directory).glob("**/store/*/data.mdb")).parent
        words = ["taskset", "-c", processor, program, store, links["prototype, XDP"].interface]
        prototype = stack.enter_context(subprocess.Popen(words, stdout=subprocess.PIPE))
        stack.callback(prototype.kill)
        if not prototype.stdout.readline():
            sys.exit("bench-xdp: the prototype did not start.")
        machine.prefer(prototype.pid)
        yield {**processes, "prototype, XDP": [prototype.pid]}


def verify(name: str, link: Link, zone: zones.BenchZone) -> None:
    """Raise SystemExit unless the server on *link* answers what *zone* says."""
    with link.open(ETHERNET_IPV4) as client:
        client.settimeout(2)
        for qname, kind, records in zone.sample(40):
            client.send(link.frame(dns.message.make_query(qname, kind).to_wire(), SERVER_MAC))
            reply = dns.message.from_wire(client.recv(2048)[HEADERS_OCTETS:])
            if [rrset.to_text() for rrset in reply.answer] != records:
                sys.exit(f"bench-xdp: {name} answers {reply.answer}, not {records}")


def _clocks_s(processes: list[int]) -> tuple[float, float, float]:
    """Return the processor time of *processes*, of this process, and of the machine."""
    # The kernel measures idle time exactly, but only samples the other kinds.
    ticks = [int(word) for word in Path("/proc/stat").read_text().split()[1:9]]
    unused_s = (ticks[3] + ticks[4] + ticks[7]) / os.sysconf("SC_CLK_TCK")
    return (
        machine.processor_time(processes).all_s,
        time.process_time(),
        time.monotonic() * (os.cpu_count() or 1) - unused_s,
    )


def measure(link: Link, processes: list[int], bursts: list[list[bytes]], seconds: float) -> Run:
    """Return one run, which sends *bursts* in turn."""
    # With this policy, a server that wakes up does not interrupt the burst.
    os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
    with link.open() as client:
        sent, replies, before = 0, link.replies(), _clocks_s(processes)
        end_s = time.monotonic() + seconds
        for burst in itertools.cycle(bursts):
            for frame in burst:
                client.send(frame)
            sent += len(burst)
            time.sleep(len(burst) * PAUSE_S)
            if time.monotonic() > end_s:
                break
        after = _clocks_s(processes)
    os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))
    spent_s = (end - start for start, end in zip(before, after, strict=True))
    return Run(*(each / sent * 1e6 for each in spent_s), (link.replies() - replies) / sent)


def table(runs: dict[str, list[Run]]) -> str:
    """Return the medians, in microseconds per answer."""
    rows = []
    for name, found in runs.items():
        pairs = list(zip(found, runs["no server"], strict=True))
        costs_us = [run.server_us + run.generator_us - alone.generator_us for run, alone in pairs]
        rows.append([
            name, f"{statistics.median(run.server_us for run in found):.2f}",
            f"{statistics.median(run.generator_us for run in found):.2f}",
            f"{statistics.median(costs_us):.2f}", f"{min(costs_us):.2f}..{max(costs_us):.2f}",
            f"{statistics.median(run.machine_us for run in found):.2f}",
            f"{min(run.answered for run in found):.1%}",
        ])  # fmt: skip
    head = ["us per answer", "server", "generator", "whole cost", "min..max",
            "all programs of the machine", "answered"]  # fmt: skip
    return report.table(head, rows)


def main() -> None:
    """Run the command line."""
    options, processor = parse(), min(os.sched_getaffinity(0))
    if os.geteuid() or peers.missing(["knot"]):
        sys.exit("bench-xdp: needs root and Knot DNS; on Debian: apt install knot")
    if not options.inside:
        os.execvp("unshare", ["unshare", "--net", *sys.orig_argv, "--inside"])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    links = {name: Link.make(number) for number, name in enumerate(NAMES)}
    runs: dict[str, list[Run]] = {}
    with machine.workplace(options.work) as directory:
        zone = zones.make(directory, "10k", 10_000)
        lines = zone.question_files["existing"].read_text().splitlines()[: BURSTS * options.batch]
        queries = [dns.message.make_query(*line.split()).to_wire() for line in lines]
        with servers(zone, directory, links, str(processor)) as running:
            os.sched_setaffinity(0, {processor})
            for name, processes in list(running.items()) * options.rounds:
                link, mac = links[name], SERVER_MAC if processes else NOBODYS_MAC
                if processes:
                    verify(name, link, zone)
                frames = [link.frame(query, mac) for query in queries]
                bursts = [frames[start::BURSTS] for start in range(BURSTS)]
                runs.setdefault(name, []).append(measure(link, processes, bursts, options.seconds))
    print(f"{machine.describe()}\n{peers.version('knot')}")
    print(f"{options.batch} queries at once\n\n{table(runs)}")


if __name__ == "__main__":
    main()
