"""BIND, NSD and Knot as secondary servers, configured as docs/guides/transfers.md says."""

from collections.abc import Sequence
from pathlib import Path

import dns.message
import dns.query
import dns.rdatatype
import dns.zone

from dns_node.integrations.backends.zone_file_server import ask_serials
from tests.end_to_end.ports import free_ports
from tests.integrations.backends.servers import Server
from tests.worlds import WORLD

KEY, SECRET = "secondaries", "c2VjcmV0IG9mIHRoZSB0ZXN0cw=="
TSIG = f"hmac-sha256:{SECRET}"


class SecondaryServer(Server):
    """A server that copies *zone* from the nodes at *ports*, of which it asks the first first."""

    def __init__(self, folder: Path, zone: str, ports: Sequence[int], key: str = KEY):
        super().__init__(folder)
        self.zone, self.key = zone, key
        (self.port,) = free_ports(1)
        (folder / "conf").write_text(self.configuration(ports))

    def configuration(self, ports: Sequence[int]) -> str:
        """Return its configuration file."""
        raise NotImplementedError

    def is_up(self) -> bool:
        try:
            return bool(ask_serials("127.0.0.1", self.port, ["."], world=WORLD))
        except OSError:
            return False

    def serial(self) -> int | None:
        """Return the serial that it serves, None if it has not got the zone yet."""
        return ask_serials("127.0.0.1", self.port, [self.zone], world=WORLD).get(self.zone)

    def records(self) -> set[tuple[str, str]]:
        """Return the owner and text of each RRset that it serves."""
        return fetch_records(self.port, self.zone)


def fetch_records(port: int, zone: str, **options: object) -> set[tuple[str, str]]:
    """Return the owner and text of each RRset of *zone* in an AXFR from *port*."""
    fetched = dns.zone.Zone(zone)
    query = dns.message.make_query(zone, "AXFR")
    if options:
        query.use_tsig(**options)  # type: ignore[arg-type]
    with dns.query.socket_factory(2, 1, 0) as stream:
        stream.connect(("127.0.0.1", port))
        dns.query.inbound_xfr("127.0.0.1", fetched, query, port=port, timeout=20)
    to_text = dns.rdatatype.to_text
    return {
        (str(name), f"{to_text(rdataset.rdtype)} {rdataset.ttl} {sorted(map(str, rdataset))}")
        for name, rdataset in fetched.iterate_rdatasets()
    }


class BindSecondary(SecondaryServer):
    """BIND."""

    def configuration(self, ports: Sequence[int]) -> str:
        primaries = " ".join(f"127.0.0.1 port {port} key {self.key};" for port in ports)
        return (
            f'key "{self.key}" {{ algorithm hmac-sha256; secret "{SECRET}"; }};\n'
            f'options {{ directory "{self.folder}"; pid-file none; session-keyfile none;\n'
            f"listen-on port {self.port} {{ 127.0.0.1; }}; listen-on-v6 {{ none; }};\n"
            "recursion no; dnssec-validation no; notify no; allow-transfer { any; }; };\n"
            "controls { };\n"
            f'zone "{self.zone}" {{ type secondary; file "copy"; primaries {{ {primaries} }}; }};\n'
        )

    def command(self) -> list[str]:
        return ["named", "-g", "-n", "1", "-c", str(self.folder / "conf")]


class NsdSecondary(SecondaryServer):
    """NSD."""

    def configuration(self, ports: Sequence[int]) -> str:
        primaries = "".join(f"  request-xfr: 127.0.0.1@{port} {self.key}\n" for port in ports)
        return (
            f'server:\n  ip-address: 127.0.0.1@{self.port}\n  username: ""\n  zonesdir: ""\n'
            f'  pidfile: ""\n  database: ""\n  server-count: 1\n  verbosity: 2\n'
            f'  zonelistfile: "{self.folder}/zone.list"\n  xfrdfile: "{self.folder}/xfrd.state"\n'
            f'  xfrdir: "{self.folder}"\nremote-control:\n  control-enable: no\n'
            f'key:\n  name: "{self.key}"\n  algorithm: hmac-sha256\n  secret: "{SECRET}"\n'
            f"zone:\n  name: {self.zone}\n  zonefile: {self.folder}/copy\n{primaries}"
            f"  allow-notify: 127.0.0.1 {self.key}\n  provide-xfr: 127.0.0.1 NOKEY\n"
        )

    def command(self) -> list[str]:
        return ["nsd", "-d", "-c", str(self.folder / "conf")]


class KnotSecondary(SecondaryServer):
    """Knot DNS."""

    def configuration(self, ports: Sequence[int]) -> str:
        remotes = "".join(
            f"  - id: node{n}\n    address: 127.0.0.1@{port}\n    key: {self.key}\n"
            for n, port in enumerate(ports)
        )
        names = ", ".join(f"node{n}" for n in range(len(ports)))
        return (
            f"server:\n    listen: 127.0.0.1@{self.port}\n    rundir: {self.folder}\n"
            "    udp-workers: 1\n    tcp-workers: 1\n    background-workers: 1\n"
            f"database:\n    storage: {self.folder}\n"
            "log:\n  - target: stderr\n    any: info\n"
            f"key:\n  - id: {self.key}\n    algorithm: hmac-sha256\n    secret: {SECRET}\n"
            f"remote:\n{remotes}"
            "acl:\n  - id: nodes\n    address: 127.0.0.1\n"
            f"    key: {self.key}\n    action: notify\n"
            "  - id: copies\n    address: 127.0.0.1\n    action: transfer\n"
            f"zone:\n  - domain: {self.zone}\n    storage: {self.folder}\n"
            f"    master: [{names}]\n    acl: [nodes, copies]\n"
        )

    def command(self) -> list[str]:
        return ["knotd", "-c", str(self.folder / "conf")]
