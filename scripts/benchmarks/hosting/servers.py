"""dns-node, Knot DNS and PowerDNS behind one interface. Their ports are in a network namespace."""

import contextlib
import os
import signal
import sqlite3
import subprocess
import time
from abc import ABC, abstractmethod
from pathlib import Path
from typing import Any, Self
from urllib.parse import urlencode

import dns.query
import dns.update

from scripts.benchmarks import machine
from scripts.benchmarks.hosting.customers import FOLDER_ZONES, Customers, records, zone_text
from scripts.benchmarks.real_cluster import Api, BenchCluster, done, until
from scripts.benchmarks.server import make_directory, write_file

ADDRESS = "192.0.2.7"
SQLITE_SCHEMA = Path("/usr/share/pdns-backend-sqlite3/schema/schema.sqlite3.sql")
FOREVER_S = 86_400.0
"""The timeout of single requests. The time limit of the step ends them earlier."""

_KNOT_ZONE = "  - domain: {}\n    file: {}\n"
_NOTIFY = "# The servers to notify go here.\n"


class Nameserver(ABC):
    """One server, or the nodes of a cluster. As a context manager, it is stopped at the end."""

    name: str

    def __init__(self, directory: Path, ports: list[int]):
        self.directory = directory
        self.ports = ports
        self.data = [directory]
        """The folders with the data of each member."""
        self.http_ports: list[int] = []
        """The ports at which the members answer ``/health/live``."""
        self.processes: list[subprocess.Popen[bytes]] = []
        self.idle_shares = [0.0] * len(ports)
        """The share of a core that each member used when it was last measured at rest."""
        self._is_stopping = False

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop(signal.SIGKILL)

    @abstractmethod
    def start(self) -> None:
        """Start all members. Only the first start of a cluster waits, for a leader."""

    @abstractmethod
    def load(self, customers: Customers) -> None:
        """Become the primary of *customers*. Nodes must be running, and peers are started."""

    @abstractmethod
    def change(self, zone: str, name: str) -> None:
        """Add an address record with *name* to *zone*."""

    def await_ready(self) -> None:  # noqa: B027
        """Wait until a server that answers also accepts changes."""

    def stop(self, how: signal.Signals = signal.SIGTERM) -> None:
        """End all processes with the signal *how*, and wait for them."""
        parents = [each.pid for each in self.processes if each.poll() is None]
        family = [pid for parent in parents for pid in machine.family(parent)]
        self._is_stopping = True
        for pid in family if how == signal.SIGKILL else parents:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, how)
        while any(map(machine.is_running, family)):
            time.sleep(0.01)
        for process in self.processes:
            process.wait()
        self.processes, self._is_stopping = [], False

    def has_ended(self) -> bool:
        """Return whether a member has ended without being stopped."""
        return not self._is_stopping and any(each.poll() is not None for each in self.processes)

    def spent_s(self) -> list[float]:
        """Return the processor time that each member has used since its start."""
        return [machine.spent_s([each.pid]) for each in self.processes]

    def _run(self, *words: str) -> None:
        with open(self.directory / "log", "ab") as log:
            process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.processes = [process]


class Nodes(Nameserver):
    """A cluster of *count* voters. Changes go to the one that was elected first."""

    name = "dns-node"

    def __init__(self, directory: Path, count: int):
        self._ids = [str(number) for number in range(count)]
        settings = {"transfers": {"notify_ns": False}}  # The peers don't notify NS records either.
        self.cluster = BenchCluster(make_directory(directory), {}, settings, self._ids)
        super().__init__(directory, list(self.cluster.query_ports.values()))
        self.data = [Path(self.cluster.data_dir(node)) for node in self._ids]
        self.http_ports = list(self.cluster.http_ports.values())
        self._leader = self._token = ""

    def start(self) -> None:
        for node in self._ids:
            self.cluster.start(node)
        self.processes = list(self.cluster.processes.values())
        if not self._token:
            self._leader = self.cluster.leader()
            self._token = self.cluster.make_token(self._leader)

    def await_ready(self) -> None:
        until(lambda: self.run("KV set ready yes"))

    def load(self, customers: Customers) -> None:
        for folder in sorted(customers.directory.iterdir()):
            began_s, before_s = time.monotonic(), sum(self.spent_s())
            self.run(f"LOAD {folder}/*.zone")
            if customers.count > FOLDER_ZONES:
                took_s, used_s = time.monotonic() - began_s, sum(self.spent_s()) - before_s
                print(
                    f"  folder {folder.name}: {took_s:.1f} s, processor {used_s:.1f} s", flush=True
                )

    def change(self, zone: str, name: str) -> None:
        self._ask("PUT", f"/v1/rrsets/{name}/A", {"records": [ADDRESS]})

    def add_zone(self, zone: str) -> None:
        """Create *zone* with its ten records."""
        self._ask("POST", "/v1/zones", {"name": zone, "file": zone_text(zone)})

    def search(self, text: str) -> int:
        """Send the requests of the web page's search, and return the number of RRsets found."""
        self._ask("GET", f"/v1/zones?search={text}&limit=8")
        self._ask("GET", f"/v1/entries?search={text}&limit=30")
        query, found = {"search": text, "disabled": "true", "limit": 500}, 0
        while True:
            page = self._ask("GET", f"/v1/records?{urlencode(query)}")
            found += len(page["rrsets"])
            if not page.get("next"):
                return found
            query["after"] = page["next"]

    def publish(self, customers: Customers) -> None:
        """List all zones in a catalog, and allow their transfer."""
        self.run('SETTINGS transfers.rules add ["allow transfer from 127.0.0.1"]')
        self.run(f"SETTINGS transfers.catalog {customers.catalog}")

    def notify(self, secondary: Nameserver) -> None:
        """Send NOTIFY to *secondary* from now on."""
        self.run(f'SETTINGS transfers.notify add ["127.0.0.1:{secondary.ports[0]}"]')

    def follow(self, primary: Nameserver, customers: Customers) -> None:
        """Become a secondary for the catalog of *primary*."""
        source = f'"primaries": ["127.0.0.1:{primary.ports[0]}"]'
        entry = f'{{"zone": "{customers.catalog}", "catalog": true, {source}}}'
        self.run(f"SETTINGS transfers.secondaries add [{entry}]")

    def add_edges(self, count: int) -> list[int]:
        """Start *count* edges with one worker each, and return their ports for queries."""
        token = self.run("MEMBER add many edge").split()[0]
        edges = [f"edge-{number}" for number in range(count)]
        self.cluster.variables = {"DNS_NODE_ROLE": "edge", "DNS_NODE_WORKERS": "1"}
        for edge in edges:
            self.cluster.start_joiner(edge, self._leader, token)
            self.processes.append(self.cluster.processes[edge])
        return [self.cluster.query_ports[edge] for edge in edges]

    def run(self, line: str) -> str:
        """Return the reply to a console command. Raises ValueError unless it succeeds."""
        with contextlib.closing(self.cluster.control(self._leader)) as talk:
            talk.timeout(FOREVER_S)
            done(reply := talk.run(line))
        return reply[1]

    def _ask(self, method: str, target: str, body: Any = None) -> Any:
        port = self.cluster.http_ports[self._leader]
        with contextlib.closing(Api(port, self._token, FOREVER_S)) as api:
            return api.ask(method, target, body)


class Knot(Nameserver):
    """Knot DNS at *port*, either as a primary that generates a catalog, or as a secondary."""

    name = "Knot DNS"

    def __init__(self, directory: Path, port: int):
        super().__init__(make_directory(directory), [port])
        self._config = directory / "knot.conf"
        self._zones = ""
        """The sections of the configuration that depend on the role."""

    def start(self) -> None:
        self._run("knotd", "-c", str(self._config))

    def load(self, customers: Customers) -> None:
        self.data.append(customers.directory)
        # Other servers read the same zone files, so changes go only to the journal.
        self._zones = f"""template:
  - id: default
    acl: local
    zonefile-sync: -1
    catalog-role: member
    catalog-zone: {customers.catalog}
{_NOTIFY}  - id: catalog
    acl: local
    storage: {self.directory}
    catalog-role: generate
{_NOTIFY}zone:
  - domain: {customers.catalog}
    template: catalog
"""
        self._zones += "".join(_KNOT_ZONE.format(*each) for each in customers.files())
        self._configure([])
        self.start()

    def follow(self, primary: Nameserver, customers: Customers) -> None:
        """Start as a secondary for the catalog of *primary*."""
        self._zones = f"""template:
  - id: default
    master: [{", ".join(map(str, primary.ports))}]
    acl: local
    storage: {self.directory}
zone:
  - domain: {customers.catalog}
    catalog-role: interpret
    catalog-template: default
"""
        self._configure(primary.ports)
        self.start()

    def change(self, zone: str, name: str) -> None:
        update = dns.update.UpdateMessage(zone)
        update.add(f"{name}.", 3600, "A", ADDRESS)
        if rcode := dns.query.tcp(update, "127.0.0.1", FOREVER_S, self.ports[0]).rcode():
            raise ValueError(f"the update got the response code {rcode}")

    def add_zone(self, zone: str) -> None:
        """Create *zone* with its ten records, and reload the configuration."""
        # A transaction would be cheaper, but Knot DNS 3.2.6 crashes after conf-commit.
        entry = _KNOT_ZONE.format(zone, write_file(self.directory / zone, zone_text(zone)))
        self._zones += entry
        with self._config.open("a") as file:
            file.write(entry)
        self._reload()

    def notify(self, secondary: Nameserver) -> None:
        """Send NOTIFY to all members of *secondary* from now on, and to no other server."""
        self._configure(secondary.ports)
        self._reload()

    def _configure(self, remotes: list[int]) -> None:
        """Write the configuration. The *remotes* are the ports of the primaries or secondaries."""
        text = f"""server:
  listen: 127.0.0.1@{self.ports[0]}
  rundir: {self.directory}
database:
  storage: {self.directory}
log:
  - target: stderr
    any: warning
acl:
  - id: local
    address: 127.0.0.1
    action: [transfer, notify, update]
remote:
"""
        text += "".join(f"  - id: {port}\n    address: 127.0.0.1@{port}\n" for port in remotes)
        notify = "".join(f"    notify: {port}\n" for port in remotes)
        self._config.write_text(text + self._zones.replace(_NOTIFY, notify))

    def _reload(self) -> None:
        command = ["knotc", "-s", str(self.directory / "knot.sock"), "-t", "0", "reload"]
        reply = subprocess.run(command, capture_output=True, text=True, check=False)
        done((reply.returncode, reply.stdout + reply.stderr))


class PowerDns(Nameserver):
    """PowerDNS with SQLite at *port*, and with its API at the next port."""

    name = "PowerDNS"

    def __init__(self, directory: Path, port: int):
        super().__init__(make_directory(directory), [port])

    def start(self) -> None:
        self._run(
            "pdns_server",
            "--no-config",
            "--launch=gsqlite3",
            f"--gsqlite3-database={self.directory}/zones.db",
            f"--socket-dir={self.directory}",
            f"--local-address=127.0.0.1:{self.ports[0]}",
            f"--webserver-port={self.ports[0] + 1}",
            "--api=yes",
            "--api-key=bench",
            "--security-poll-suffix=",
        )

    def load(self, customers: Customers) -> None:
        with contextlib.closing(sqlite3.connect(self.directory / "zones.db")) as database:
            database.executescript(SQLITE_SCHEMA.read_text())
            for number, zone in enumerate(customers.names(), 1):
                insert = "INSERT INTO domains (id, name, type) VALUES (?, ?, 'NATIVE')"
                database.execute(insert, (number, zone))
                for name, rrtype, data in records(zone):
                    priority, data = data.split() if rrtype == "MX" else (0, data)
                    database.execute(
                        "INSERT INTO records (domain_id, name, type, content, prio, ttl)"
                        " VALUES (?, ?, ?, ?, ?, 3600)",
                        (number, name, rrtype, data.rstrip("."), priority),
                    )
            database.commit()
        self.start()

    def change(self, zone: str, name: str) -> None:
        rrset = {"name": f"{name}.", "type": "A", "ttl": 3600, "changetype": "REPLACE"}
        self._ask(
            "PATCH", f"zones/{zone}", {"rrsets": [rrset | {"records": [{"content": ADDRESS}]}]}
        )

    def search(self, text: str) -> int:
        """Return the number of zones and records that contain *text*."""
        return len(self._ask("GET", f"search-data?q=*{text}*&max=500"))

    def _ask(self, method: str, target: str, body: Any = None) -> Any:
        with contextlib.closing(Api(self.ports[0] + 1, timeout_s=FOREVER_S)) as api:
            api.headers["X-API-Key"] = "bench"
            return api.ask(method, f"/api/v1/servers/localhost/{target}", body)
