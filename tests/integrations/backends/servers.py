"""Real backends on 127.0.0.1: MariaDB, BIND and NSD, each in a folder of its own."""

import contextlib
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pymysql

from dns_node.config.backends_section import BackendSection, BackendsSection
from dns_node.config.section import read_section
from dns_node.config.typed_values import ParseContext
from dns_node.integrations.backends.zone_file_server import ask_serials
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.worlds import WORLD

USER, PASSWORD = "coredns", "it's 100% \\secret"
ANSWER = """SELECT data FROM records JOIN zones ON zones.id = zone_id
    WHERE online != 0 AND zone_name = %s AND hostname = %s AND type = %s ORDER BY data"""
"""The query of CoreDNS's plugin for a name, joined with its query for the zones."""


class Server:
    """A program that can be stopped and started again."""

    def __init__(self, folder: Path):
        self.folder = folder
        folder.mkdir(parents=True, exist_ok=True)
        self._process: subprocess.Popen[bytes] | None = None

    def command(self) -> list[str]:
        """Return how it is started."""
        raise NotImplementedError

    def is_up(self) -> bool:
        """Say whether it answers."""
        raise NotImplementedError

    def start(self) -> None:
        """Start it, and wait until it answers."""
        with (self.folder / "log").open("ab") as log:
            self._process = subprocess.Popen(
                self.command(), stdout=log, stderr=log, stdin=subprocess.DEVNULL
            )
        try:
            eventually(self.is_up, 60, f"{self.command()[0]} to answer")
        except AssertionError as error:
            self.stop()
            raise AssertionError((self.folder / "log").read_text()[-3000:]) from error

    def stop(self) -> None:
        """End it."""
        process, self._process = self._process, None
        if process is not None:
            process.terminate()
            try:
                process.wait(30)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()


class MariaDb(Server):
    """A database server with an empty database for CoreDNS."""

    def __init__(self, folder: Path):
        super().__init__(folder)
        (self.port,) = free_ports(1)
        subprocess.run(
            ["mariadb-install-db", "--no-defaults", f"--datadir={folder}/data", "--skip-test-db",
             "--auth-root-authentication-method=normal"],
            check=True, capture_output=True, stdin=subprocess.DEVNULL,
        )  # fmt: skip
        self.start()
        with self.connection(user="root", password="", database=None) as cursor:
            cursor.execute("CREATE DATABASE coredns CHARACTER SET utf8mb4")
            cursor.execute("CREATE USER %s@'%%' IDENTIFIED BY %s", (USER, PASSWORD))
            cursor.execute("GRANT ALL ON coredns.* TO %s@'%%'", (USER,))

    def command(self) -> list[str]:
        return [
            "mariadbd", "--no-defaults", f"--datadir={self.folder}/data", f"--port={self.port}",
            "--bind-address=127.0.0.1", f"--socket={self.folder}/socket", "--user=root",
            f"--pid-file={self.folder}/pid", "--skip-name-resolve",
        ]  # fmt: skip

    def is_up(self) -> bool:
        try:
            with self.connection(user="root", password="", database=None):
                return True
        except pymysql.MySQLError:
            return False

    @contextlib.contextmanager
    def connection(
        self, user: str = USER, password: str = PASSWORD, database: str | None = "coredns"
    ) -> Iterator[Any]:
        """Yield a cursor; what it did is committed."""
        connection = pymysql.connect(
            host="127.0.0.1", port=self.port, user=user, password=password, database=database,
            autocommit=True,
        )  # fmt: skip
        with connection, connection.cursor() as cursor:
            yield cursor

    def ask(self, sql: str, *values: object) -> list[tuple[Any, ...]]:
        """Return the rows of one statement."""
        with self.connection() as cursor:
            cursor.execute(sql, values)
            return list(cursor.fetchall())

    def answer(self, zone: str, hostname: str, rrtype: str) -> list[str]:
        """Return the data that CoreDNS would find."""
        return [data for (data,) in self.ask(ANSWER, zone, hostname, rrtype)]

    def backend(self, name: str = "db", **more: Any) -> dict[str, Any]:
        """Return the entry for the setting."""
        return {
            "name": name, "type": "coredns_mysql", "port": self.port, "password": PASSWORD, **more
        }  # fmt: skip


class NameServerProcess(Server):
    """BIND or NSD, which reads the zones that are written into `fed`/NAME, and has taken.example
    from elsewhere."""

    kind = ""

    def __init__(self, folder: Path):
        super().__init__(folder)
        self.port, self.control_port = free_ports(2)
        self.fed = folder / "fed"
        self.included = self.fed / self.kind / "zones.conf"
        self.included.parent.mkdir(parents=True)
        self.included.touch()
        self.taken = folder / "taken.zone"
        self.taken.write_text("@ 60 SOA ns.net. h.net. 9 1 1 1 1\n@ 60 NS ns.net.\n")

    def is_up(self) -> bool:
        try:
            return bool(ask_serials("127.0.0.1", self.port, ["."], world=WORLD))
        except OSError:
            return False

    def serial(self, zone: str) -> int | None:
        """Return the serial that it serves, None if it does not have the zone."""
        return ask_serials("127.0.0.1", self.port, [zone], world=WORLD).get(zone)

    def backend(self, node: str = "0", **more: Any) -> dict[str, Any]:
        """Return the entry for the setting."""
        return {"name": self.kind, "type": self.kind, "node": node, "port": self.port, **more}


class Bind(NameServerProcess):
    """BIND."""

    kind = "bind"

    def __init__(self, folder: Path):
        super().__init__(folder)
        key = 'key "own" { algorithm hmac-sha256; secret "c2VjcmV0IG9mIHRoZSB0ZXN0cw=="; };\n'
        (folder / "named.conf").write_text(
            f'{key}options {{ directory "{folder}"; pid-file none; session-keyfile none;\n'
            f"listen-on port {self.port} {{ 127.0.0.1; }}; listen-on-v6 {{ none; }};\n"
            "recursion no; dnssec-validation no; notify no;\n"
            # What others want for their own zones must not hold for ours.
            "dnssec-policy default; masterfile-format raw; allow-update { any; }; };\n"
            f"controls {{ inet 127.0.0.1 port {self.control_port} allow {{ any; }} "
            'keys { "own"; }; };\n'
            f'zone "taken.example" {{ type primary; file "{self.taken}"; masterfile-format text; '
            "allow-update { none; }; dnssec-policy none; };\n"
            f'include "{self.included}";\n'
        )
        (folder / "rndc.conf").write_text(
            f'{key}options {{ default-key "own"; default-server 127.0.0.1; '
            f"default-port {self.control_port}; }};\n"
        )
        self.control = ["rndc", "-c", str(folder / "rndc.conf")]

    def command(self) -> list[str]:
        return ["named", "-g", "-n", "1", "-c", str(self.folder / "named.conf")]


class Nsd(NameServerProcess):
    """NSD."""

    kind = "nsd"

    def __init__(self, folder: Path):
        super().__init__(folder)
        (folder / "nsd.conf").write_text(
            f'server:\n  ip-address: 127.0.0.1@{self.port}\n  username: ""\n  zonesdir: ""\n'
            f'  pidfile: ""\n  database: ""\n  server-count: 1\n'
            f'  zonelistfile: "{folder}/zone.list"\n  xfrdfile: "{folder}/xfrd.state"\n'
            f'  xfrdir: "{folder}"\n'
            f'remote-control:\n  control-enable: yes\n  control-interface: "{folder}/control"\n'
            f'zone:\n  name: taken.example\n  zonefile: "{self.taken}"\n'
            f'include: "{self.included}"\n'
        )
        self.control = ["nsd-control", "-c", str(folder / "nsd.conf")]

    def command(self) -> list[str]:
        return ["nsd", "-d", "-c", str(self.folder / "nsd.conf")]


class Coredns(NameServerProcess):
    """CoreDNS."""

    kind = "coredns"
    control = ("none",)

    def command(self) -> list[str]:
        corefile = self.folder / "Corefile"
        corefile.write_text(
            f".:{self.port} {{\n  bind 127.0.0.1\n  auto {{\n"
            f"    directory {self.fed} ^(.*)\\.zone$ {{1}}\n    reload 1s\n  }}\n  errors\n}}\n"
        )
        return ["coredns", "-conf", str(corefile)]


def section_of(backend: dict[str, Any]) -> BackendSection:
    """Return an entry of the setting as the configuration reads it."""
    reading = ParseContext("/")
    found = read_section(BackendsSection, {"servers": [backend]}, "backends", reading)
    assert not reading.problems, reading.problems
    (section,) = found.servers
    return section
