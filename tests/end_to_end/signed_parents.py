"""What a signed zone needs around it: a signed root and a signed domain, each served by an NSD, and
Unbounds that validate from that root down."""

import subprocess
import time
from pathlib import Path

import dns.exception
import dns.message
import dns.query

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.integrations.backends.servers import Server
from tests.needs import missing

VALID_S = 3 * 365 * 86_400
"""The signatures of the parent zones outlast the time that any test lets pass."""


class SignedDomain(Server):
    """NSD at port 53 of *address* with the zone at *apex*, signed with a key of its own."""

    def __init__(self, folder: Path, apex: str, address: str):
        super().__init__(folder)
        self.apex, self.address = apex, address
        self.address_record = f"{'AAAA' if ':' in address else 'A'} {address}"
        self._serial = 0
        self.records = ""
        self._key = self._run("ldns-keygen", "-a", "ECDSAP256SHA256", "-k", apex)
        self.ds = self._run("ldns-key2ds", "-n", "-2", f"{self._key}.key")
        """Its DS record, for the zone above or as a trust anchor."""
        (folder / "nsd.conf").write_text(
            f'server:\n  ip-address: {address}@53\n  username: ""\n  zonesdir: ""\n  pidfile: ""\n'
            f'  database: ""\n  server-count: 1\n  zonelistfile: "{folder}/zone.list"\n'
            f'  xfrdfile: "{folder}/xfrd.state"\n  xfrdir: "{folder}"\n  rrl-ratelimit: 0\n'
            f'remote-control:\n  control-enable: yes\n  control-interface: "{folder}/control"\n'
            f'zone:\n  name: "{apex}"\n  zonefile: "{folder}/signed"\n'
        )

    def _run(self, *words: str) -> str:
        done = subprocess.run(words, cwd=self.folder, capture_output=True, text=True, check=True)
        return done.stdout.strip()

    def command(self) -> list[str]:
        return ["nsd", "-d", "-c", str(self.folder / "nsd.conf")]

    def is_up(self) -> bool:
        """Say whether it serves what was written last."""
        try:
            reply = dns.query.udp(dns.message.make_query(self.apex, "SOA"), self.address, 1)
        except OSError, dns.exception.DNSException:
            return False
        return any(f" {self._serial} " in each.to_text() for each in reply.answer)

    def write(self, records: str) -> None:
        """Put *records* (as in a zone file) into the zone, in place of those of before."""
        self.records = records
        self._serial += 1
        (self.folder / "zone").write_text(
            f"$ORIGIN {self.apex}\n$TTL 3600\n@ SOA ns h {self._serial} 3600 600 86400 60\n"
            f"@ NS ns\nns {self.address_record}\n{records}\n"
        )
        until = time.strftime("%Y%m%d", time.gmtime(time.time() + VALID_S))
        self._run(
            "ldns-signzone", "-e", until, "-o", self.apex, "-f", "signed.new", "zone", self._key
        )
        (self.folder / "signed.new").rename(self.folder / "signed")

    def reload(self) -> None:
        """Have it serve what was written last; it may take a moment."""
        self._run("nsd-control", "-c", "nsd.conf", "reload")


class Parents:
    """The root and the domain example, which delegates z.example to the nodes of *cluster*.  These
    answer at port 53 too, and resolve from the same root.  With *is_ipv6*, the domain answers only
    at ::1, which only one test module can use."""

    def __init__(self, folder: Path, cluster: Cluster, *, is_ipv6: bool = False):
        [number] = free_ports(1)  # No other test has the loopback addresses that it stands for.
        network = f"127.{number >> 8}.{number & 255}"
        addresses = {n: f"{network}.{10 + n}" for n in cluster.ports}
        self.addresses = addresses
        """The address at which each node answers on port 53."""
        self.root = SignedDomain(folder / "root", ".", f"{network}.1")
        self.domain = SignedDomain(
            folder / "domain", "example.", "::1" if is_ipv6 else f"{network}.2"
        )
        self.root.write(
            f"example. NS ns.example.\nns.example. {self.domain.address_record}\n{self.domain.ds}"
        )
        self.name_servers = "".join(
            f"z.example. 3600 NS ns{n}.z.example.\nns{n}.z.example. 3600 A {address}\n"
            for n, address in addresses.items()
        )
        """The records that delegate the zone; it has them too."""
        (folder / "hints").write_text(f". 3600000 NS ns.\nns. 3600000 A {self.root.address}\n")
        (folder / "anchor").write_text(f"{self.root.ds}\n")
        for n, address in addresses.items():
            node = cluster.config["nodes"][str(n)]
            node["query_loc"] = [node["query_loc"], f"{address}:53"]
        cluster.config["access"] = {"recursion": ["127.0.0.0/8"]}
        cluster.config["recursion"] = {
            "root_hints": str(folder / "hints"),
            "trust_anchors": str(folder / "anchor"),
            "local_name_servers": ["127.0.0.0/8", "::1/128"],
        }
        cluster.write_config()

    def start(self, ds: str) -> None:
        """Start both servers, with *ds* for the zone."""
        self.domain.write(self.name_servers + ds)
        self.root.start()
        self.domain.start()

    def replace_ds(self, ds: str) -> None:
        """Serve *ds* in place of the record of before."""
        self.domain.write(self.name_servers + ds)
        self.domain.reload()
        eventually(self.domain.is_up, 30, "the new DS record")

    def stop(self) -> None:
        """End both servers."""
        self.domain.stop()
        self.root.stop()


class Unbound(Server):
    """Unbound, which resolves from *root* down and validates; *clock* are variables for its
    environment, and *more* is appended to its configuration."""

    def __init__(self, folder: Path, root: SignedDomain, clock: dict[str, str], more: str = ""):
        super().__init__(folder)
        [self.port] = free_ports(1)
        self._clock = [f"{name}={value}" for name, value in clock.items()]
        (folder / "hints").write_text(f". 3600000 NS ns.\nns. 3600000 A {root.address}\n")
        (folder / "unbound.conf").write_text(
            f'server:\n  interface: 127.0.0.1@{self.port}\n  directory: "{folder}"\n  chroot: ""\n'
            '  username: ""\n  pidfile: ""\n  use-syslog: no\n  do-not-query-localhost: no\n'
            f"  do-ip6: {'no' if missing('ipv6') else 'yes'}\n"
            f'  num-threads: 1\n  root-hints: hints\n  trust-anchor: "{root.ds}"\n'
            '  module-config: "validator iterator"\n  val-log-level: 2\n'
            f'remote-control:\n  control-enable: yes\n  control-interface: "{folder}/control"\n'
            f"  control-use-cert: no\n{more}"
        )

    def command(self) -> list[str]:
        return ["env", *self._clock, "unbound", "-d", "-c", str(self.folder / "unbound.conf")]

    def is_up(self) -> bool:
        try:
            dns.query.udp(dns.message.make_query(".", "SOA"), "127.0.0.1", 1, self.port)
        except OSError, dns.exception.DNSException:
            return False
        return True

    def flush(self) -> None:
        """Empty its caches."""
        subprocess.run(
            ["unbound-control", "-c", str(self.folder / "unbound.conf"), "flush_zone", "."],
            check=True,
            capture_output=True,
        )
