"""A simulated cluster with its surroundings, and the ways in which clients reach it."""

import http.client
import json
import shutil
import signal
from contextlib import suppress
from math import inf
from pathlib import Path

import dns.flags
import dns.message
import dns.rrset

from tests.driver.servers import Internet, Primary, Secondary
from tests.driver.violation import check
from tests.end_to_end import dns_client
from tests.end_to_end.cluster import Cluster, CtlAnswer
from tests.end_to_end.http_client import connect
from tests.simulator.namespace import FOLDER, mount_disk
from tests.simulator.running import simulation, world

DISK_OCTETS = 4 << 30
ROOT, UPSTREAM, SECONDARY = "203.0.113.1", "192.0.2.53", "203.0.113.53"
CATALOG = "catalog.example"
START_S = 120
"""The time within which a cluster without faults accepts changes."""
PROCESSES = {
    "all": "dns_node.__main__",
    "node": "processes.node",
    "worker": "processes.worker",
    "exchange": "transfers.processes.process",
    "copying": "transfers.processes.copying",
}
"""A part of the module's name for each process. With the supervisor, all processes end."""

SETTINGS = {
    "access": {"query": ["any"], "recursion": ["127.0.0.0/8"]},
    "auto_zones": {"name_servers": ["ns1.example.net."]},
    "cluster": {"log_size_max_mib": 4},
    "history": {"size_max_mib": 1},
    "recursion": {
        "root_hints": str(FOLDER / "root.hints"),
        "validation": False,
        "local_name_servers": ["any"],
    },
    "transfers": {
        "rules": ["allow transfer from 127.0.0.1", "allow update from 127.0.0.1"],
        "notify_ns": False,
    },
}
"""Requests can't change what the configuration file says, so the test keeps its access."""


def make_cluster(folder: Path, nodes: int, network: str) -> Cluster:
    """Return a cluster whose nodes also answer at port 53 in *network*, each on its own disk."""
    cluster = Cluster(folder, nodes, settings=SETTINGS)
    for n, port in cluster.ports.items():
        places = [f"127.0.0.1:{port}", f"{network}.{10 + n}:53"]
        cluster.config["nodes"][str(n)] |= {
            "query_loc": places,
            "http_loc": f"127.0.0.1:{port + 100}",
        }
        mount_disk(cluster.data_dir(n), DISK_OCTETS)
        cluster.arguments[n] = []
    cluster.write_config()
    return cluster


class Site:
    """The cluster and the other servers. *transcript* collects all requests and replies."""

    def __init__(self, nodes: int, transcript: list[str]):
        self.transcript = transcript
        (FOLDER / "root.hints").write_text(f". 3600000 NS ns.\nns. 3600000 A {ROOT}\n")
        self.cluster = make_cluster(FOLDER / "cluster", nodes, "198.51.100")
        self.nodes = list(range(nodes))
        self.addresses = [f"198.51.100.{10 + n}" for n in self.nodes]
        self.root, self.upstream = Internet(ROOT), Internet(UPSTREAM)
        self.primaries = [Primary(f"203.0.113.{11 + n}", f"p{n}.invalid.") for n in range(2)]
        self.secondary = Secondary(SECONDARY, self.find_serial)
        self.token = ""

    # Processes

    def is_up(self, n: int) -> bool:
        """Return whether node *n* has been started, and has not ended."""
        return n in self.cluster.processes and self.cluster.processes[n].is_running()

    def processes(self, n: int, which: str):
        """Return the running processes of one kind on node *n*."""
        running = simulation().processes(self.cluster.machines[n])
        return [each for each in running if PROCESSES[which] in each.module]

    def start(self, n: int) -> None:
        """Start node *n* unless it runs, without waiting for it."""
        if not self.is_up(n):
            if n in self.cluster.processes:
                self.cluster.forget(n)
            self.cluster.start(n, zones=[])

    def stop(self, n: int, number: int = signal.SIGKILL) -> None:
        """End node *n*, if it runs."""
        if self.is_up(n):
            self.cluster.kill(n, number)
            self.cluster.processes[n].wait(120)

    def erase(self, n: int) -> None:
        """End node *n*, and empty its disk."""
        self.stop(n)
        for path in self.cluster.data_dir(n).iterdir():
            shutil.rmtree(path) if path.is_dir() else path.unlink()

    def wait_until(self, find_problem, rule: str, limit_s: float) -> None:
        """Wait until `find_problem()` returns nothing; *rule* is broken if that takes too long."""
        clock, pause_s = world().clock, 0.2
        end_s = clock.monotonic() + limit_s
        while problem := find_problem():
            check(clock.monotonic() < end_s, rule, problem)
            clock.sleep(pause_s := min(2 * pause_s, 30))

    # Requests

    def say(self, n: int, line: str) -> CtlAnswer:
        """Send *line* to node *n* as `dns-node ctl` does."""
        answer = self.cluster.say(n, line)
        said = (answer.out + answer.err).splitlines()
        self.transcript += [
            f"    {n}> {line[:200]}",
            *(f"     < {each[:300]}" for each in said[:6]),
        ]
        return answer

    def run_script(self, cluster: Cluster, n: int, lines: list[str]) -> tuple[int, str]:
        """Pipe *lines* into `dns-node ctl`; return its exit status and its output."""
        answer = cluster.run(
            n, "ctl", "-", text="".join(f"{line}\n" for line in lines), deadline_s=inf
        )
        self.transcript.append(f"     < {len(lines)} lines: {answer.status} {answer.err[:300]}")
        return answer.status, answer.out + answer.err

    def command(self, n: int, *words: object) -> None:
        """Run a subcommand on the machine of node *n*, which must succeed."""
        answer = self.cluster.run(n, *words, text="a long passphrase\n")
        self.transcript.append(f"     < {answer.out[:1000]}")
        check(answer.status == 0, "backups and restores work", answer)

    def transfer(self, zone: str) -> list[dns.rrset.RRset]:
        """Return the records of *zone* on node 0."""
        records = []
        for reply in dns_client.replies(
            self.cluster.ports[0], dns.message.make_query(zone, "AXFR", id=0), timeout_s=30
        ):
            records += reply.answer
            if not reply.answer or (len(records) > 1 and records[-1].rdtype == records[0].rdtype):
                break
        return records

    def send(self, n: int, method: str, target: str, body: object = None) -> tuple[int, str]:
        """Return the status and the text of an HTTP reply; status 0 if there is none."""
        status, text = 0, ""
        headers = {"Authorization": f"Bearer {self.token}"}
        headers["Content-Type"] = "text/dns" if isinstance(body, str) else "application/json"
        octets = body if body is None or isinstance(body, str) else json.dumps(body)
        with suppress(OSError, http.client.HTTPException):
            connection = connect(self.cluster.ports[n] + 100, timeout_s=120)
            with connection.sock:
                connection.request(method, target, octets, headers)
                reply = connection.getresponse()
                status, text = reply.status, reply.read().decode(errors="replace")
        self.transcript.append(f"     < {status} {text[:300]}")
        check(status != 500, "there is no internal error", text)
        return status, text

    def ask(self, n: int, name: str, rrtype: str = "A", **options) -> dns.message.Message | None:
        """Return the reply of node *n* from its own zones, or None if it does not answer."""
        query = dns.message.make_query(name, rrtype, flags=0, id=0, **options)
        with suppress(*dns_client.NOT_YET):
            return dns_client.exchange(self.cluster.ports[n], query, tcp=bool(options))
        return None

    def serial(self, n: int, zone: str) -> int | None:
        """Return the serial with which node *n* serves *zone*."""
        reply = self.ask(n, zone, "SOA") if self.is_up(n) else None
        return reply.answer[0][0].serial if reply and reply.answer else None

    def find_serial(self, zone: str) -> int | None:
        """Return the highest serial that a node serves for *zone*."""
        return max(filter(None, (self.serial(n, zone) for n in self.nodes)), default=None)

    def document(self, n: int, line: str):
        """Return the JSON with which node *n* answers *line*, or None if it does not."""
        with suppress(ValueError):
            return self.cluster.document(n, line)
        return None
