"""Real primary servers on 127.0.0.1: NSD, Knot DNS and BIND, each with one zone."""

import datetime
import shutil
import signal
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from cryptography.x509.oid import NameOID

from dns_node.config.secondary_section import PIN
from dns_node.integrations.backends.zone_file_server import ask_serials
from dns_node.transfers.client import pin_of
from tests.end_to_end.ports import free_ports
from tests.integrations.backends.servers import Server
from tests.worlds import WORLD

KEY, SECRET = "moving", "c2l4dGVlbiBvY3RldHMgYW5kIG1vcmUgb2YgdGhlbSE="
CATALOG = "catalog.example"
NAME = "ns.example"
"""The name in the certificates."""


def zone_text(serial: int, *lines: str, timers: str = "3600 600 100000 300") -> str:
    """Return a zone file; *timers* are REFRESH, RETRY, EXPIRE and MINIMUM."""
    head = f"$TTL 300\n@ SOA ns host {serial} {timers}\n@ NS ns\nns A 192.0.2.1\n"
    return head + "".join(f"{line}\n" for line in lines)


def make_certificate(folder: Path) -> None:
    """Write cert.pem, which signs itself, and key.pem."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, NAME)])
    now = datetime.datetime.now(datetime.UTC)
    certificate = (
        x509.CertificateBuilder()
        .subject_name(name)
        .issuer_name(name)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - datetime.timedelta(days=1))
        .not_valid_after(now + datetime.timedelta(days=30))
        .add_extension(x509.SubjectAlternativeName([x509.DNSName(NAME)]), False)
        .add_extension(x509.BasicConstraints(True, None), True)
        .sign(key, hashes.SHA256())
    )
    (folder / "cert.pem").write_bytes(certificate.public_bytes(Encoding.PEM))
    (folder / "key.pem").write_bytes(
        key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    )


class PrimaryServer(Server):
    """A server that has *zone*, gives it to who has the key, and tells *secondaries* (ports on
    127.0.0.1) of new versions."""

    kind = ""

    def __init__(
        self, folder: Path, secondaries: Iterable[int] = (), text: str = "", zone: str = ""
    ):
        super().__init__(folder)
        self.zone = zone or f"{self.kind}.example"
        self.port, self.tls_port = free_ports(2)
        self.zone_file = folder / "zone"
        self.zone_file.write_text(text or zone_text(1, "www A 192.0.2.10"))
        make_certificate(folder)
        self.secondaries = tuple(secondaries)
        self.configure(self.secondaries)

    def configure(self, secondaries: tuple[int, ...]) -> None:
        """Write the configuration."""
        raise NotImplementedError

    def is_up(self) -> bool:
        """Say whether it answers."""
        try:
            return bool(ask_serials("127.0.0.1", self.port, [f"{self.zone}."], world=WORLD))
        except OSError:
            return False

    def entry(self, *, has_tls: bool = False, **more: Any) -> dict[str, Any]:
        """Return the entry for the setting `transfers.secondaries`."""
        port = self.tls_port if has_tls else self.port
        return {"zone": self.zone, "primaries": [f"127.0.0.1:{port}"], "key": KEY, **more}

    def pin(self) -> str:
        """Return what stands for its certificate."""
        certificate = x509.load_pem_x509_certificate((self.folder / "cert.pem").read_bytes())
        return PIN + pin_of(certificate.public_bytes(Encoding.DER))

    def begin_anew(self, text: str) -> None:
        """Lose the zone and all memory of it, and serve *text*."""
        self.stop()
        shutil.rmtree(self.folder / "db", ignore_errors=True)
        (self.folder / "db").mkdir()
        for path in (*self.folder.glob("zone?*"), self.folder / "xfrd.state"):
            path.unlink(missing_ok=True)
        self.zone_file.write_text(text)
        self.start()

    def load(self, text: str) -> None:
        """Have it serve *text* from now on."""
        self.zone_file.write_text(text)
        assert self._process is not None
        self._process.send_signal(signal.SIGHUP)


class NsdPrimary(PrimaryServer):
    """NSD."""

    kind = "nsd"

    def configure(self, secondaries: tuple[int, ...]) -> None:
        """Write the configuration."""
        notify = "".join(f"  notify: 127.0.0.1@{port} {KEY}\n" for port in secondaries)
        (self.folder / "nsd.conf").write_text(
            f"server:\n  ip-address: 127.0.0.1@{self.port}\n"
            f"  ip-address: 127.0.0.1@{self.tls_port}\n"
            f'  tls-port: {self.tls_port}\n  tls-service-key: "{self.folder}/key.pem"\n'
            f'  tls-service-pem: "{self.folder}/cert.pem"\n  username: ""\n  zonesdir: ""\n'
            f'  pidfile: ""\n  database: ""\n  server-count: 1\n  reuseport: no\n'
            f'  zonelistfile: "{self.folder}/zone.list"\n  xfrdfile: "{self.folder}/xfrd.state"\n'
            f'  xfrdir: "{self.folder}"\nremote-control:\n  control-enable: no\n'
            f'key:\n  name: {KEY}\n  algorithm: hmac-sha256\n  secret: "{SECRET}"\n'
            f'zone:\n  name: {self.zone}\n  zonefile: "{self.zone_file}"\n'
            f"  provide-xfr: 127.0.0.1 {KEY}\n  store-ixfr: yes\n  create-ixfr: yes\n{notify}"
        )

    def command(self) -> list[str]:
        """Return how it is started."""
        return ["nsd", "-d", "-c", str(self.folder / "nsd.conf")]


class KnotPrimary(PrimaryServer):
    """Knot DNS, which speaks no TLS yet.  It lists *members*, with the contents of its zone, in the
    catalog `CATALOG`."""

    kind = "knot"
    members: tuple[str, ...] = ()

    def configure(self, secondaries: tuple[int, ...]) -> None:
        """Write the configuration."""
        remotes = "".join(
            f"  - id: s{port}\n    address: 127.0.0.1@{port}\n    key: {KEY}\n"
            for port in secondaries
        )
        names = ", ".join(f"s{port}" for port in secondaries)
        (self.folder / "db").mkdir(exist_ok=True)
        (self.folder / "knot.conf").write_text(
            f"server:\n  rundir: {self.folder}\n  listen: 127.0.0.1@{self.port}\n"
            f"  udp-workers: 1\n  tcp-workers: 1\n  background-workers: 1\n"
            f"log:\n  - target: stderr\n    any: info\ndatabase:\n  storage: {self.folder}/db\n"
            f"key:\n  - id: {KEY}\n    algorithm: hmac-sha256\n    secret: {SECRET}\n"
            + (f"remote:\n{remotes}" if remotes else "")
            + f"acl:\n  - id: out\n    key: {KEY}\n    action: transfer\n"
            f"zone:\n  - domain: {self.zone}\n    file: {self.zone_file}\n    acl: out\n"
            f"    zonefile-load: difference\n    journal-content: changes\n    zonefile-sync: -1\n"
            + (f"    notify: [{names}]\n" if names else "")
            + f"  - domain: {CATALOG}\n    acl: out\n    catalog-role: generate\n"
            + (f"    notify: [{names}]\n" if names else "")
            + "".join(
                f"  - domain: {member}\n    file: {self.zone_file}\n    acl: out\n"
                f"    catalog-role: member\n    catalog-zone: {CATALOG}\n    zonefile-sync: -1\n"
                for member in self.members
            )
        )

    def list_zones(self, *members: str) -> None:
        """Have exactly *members* in the catalog."""
        self.members = members
        self.configure(self.secondaries)
        assert self._process is not None
        self._process.send_signal(signal.SIGHUP)

    def command(self) -> list[str]:
        """Return how it is started."""
        return ["knotd", "-c", str(self.folder / "knot.conf")]


class BindPrimary(PrimaryServer):
    """BIND."""

    kind = "bind"

    def configure(self, secondaries: tuple[int, ...]) -> None:
        """Write the configuration."""
        told = " ".join(f'127.0.0.1 port {port} key "{KEY}";' for port in secondaries)
        (self.folder / "named.conf").write_text(
            f'key "{KEY}" {{ algorithm hmac-sha256; secret "{SECRET}"; }};\n'
            f'tls own {{ cert-file "{self.folder}/cert.pem";\n'
            f'key-file "{self.folder}/key.pem"; }};\n'
            f'options {{ directory "{self.folder}"; pid-file none; session-keyfile none;\n'
            f"listen-on port {self.port} {{ 127.0.0.1; }}; listen-on-v6 {{ none; }};\n"
            f"listen-on port {self.tls_port} tls own {{ 127.0.0.1; }};\n"
            f"recursion no; dnssec-validation no; notify explicit; also-notify {{ {told} }};\n"
            f"notify-delay 0; serial-query-rate 100; }};\ncontrols {{ }};\n"
            f'zone "{self.zone}" {{ type primary; file "{self.zone_file}";\n'
            f'ixfr-from-differences yes; allow-transfer {{ key "{KEY}"; }}; }};\n'
        )

    def command(self) -> list[str]:
        """Return how it is started."""
        return ["named", "-g", "-n", "1", "-c", str(self.folder / "named.conf")]


PRIMARIES = (NsdPrimary, KnotPrimary, BindPrimary)
