"""Parses the configuration of directdnsonly, a gateway that receives zones from DirectAdmin
servers.

Environment variables, such as ``DADNS_APP_AUTH_PASSWORD``, override the file.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

from dns_node.diagnostics.errors import InputError, Problem

PREFIX: Final = "DADNS_"
_DEFAULTS: Final[Mapping[str, Any]] = {
    "app.auth_username": "directdnsonly",
    "app.auth_password": "changeme",
    "app.ssl_enable": False,
    "app.check_subdomain_owner_in_cluster_domainowners": 1,
    "datastore.type": "sqlite",
    "datastore.db_location": "data/directdns.db",
    "datastore.host": "127.0.0.1",
    "datastore.port": 3306,
    "datastore.name": "directdnsonly",
    "datastore.user": "directdnsonly",
    "datastore.pass": "",
    "dns.backends.bind.zones_dir": "",
    "dns.backends.nsd.zones_dir": "",
    "reconciliation.enabled": False,
    "reconciliation.dry_run": False,
    "reconciliation.interval_minutes": 60,
    "reconciliation.verify_ssl": True,
}
"""The keys that are imported, with their defaults. Each can also be set by an environment
variable."""
_MYSQL: Final = "coredns_mysql"
_NO: Final = ("", "0", "no", "false", "off", "none")


@dataclass(frozen=True, slots=True)
class Database:
    """The location of directdnsonly's database: an SQLite *path*, or else a MySQL server."""

    path: str = ""
    host: str = ""
    port: int = 0
    name: str = ""
    username: str = ""
    password: str = ""


@dataclass(frozen=True, slots=True)
class Gateway:
    """The imported configuration: the credentials that the DirectAdmin servers use, whether they
    use HTTPS, the *database*, the directories with *zone_files*, and the equivalent dns-node
    *settings* by name. *notes* describe what was not imported."""

    username: str
    password: str
    has_https: bool
    database: Database
    zone_files: tuple[str, ...]
    settings: Mapping[str, Any]
    notes: tuple[str, ...]


def read_gateway(document: Any, environment: Mapping[str, str]) -> Gateway:
    """Read the gateway's configuration from *document* and *environment*. Raises InputError that
    lists every problem."""
    document = {} if document is None else document
    if not isinstance(document, Mapping):
        raise InputError([Problem("", "the configuration is not a mapping of keys to values.")])
    found = _Values(document, environment)
    servers = tuple(_servers(found, document))
    settings: dict[str, Any] = {
        "directadmin.has_owner_check": found.is_on(
            "app.check_subdomain_owner_in_cluster_domainowners"
        )
    }
    notes = []
    if found.is_on("reconciliation.enabled") and servers:
        if found.is_on("reconciliation.dry_run"):
            notes.append("reconciliation was a dry run; set directadmin.servers to enable it.")
        else:
            settings["directadmin.servers"] = list(servers)
            minutes = found.number("reconciliation.interval_minutes")
            settings["directadmin.look_every_s"] = max(1, minutes) * 60
    backends = _backends(document)
    if databases := [_database_backend(*each) for each in backends if _type_of(*each) == _MYSQL]:
        settings["backends.servers"] = databases
    if others := [name for name, row in backends if _type_of(name, row) != _MYSQL]:
        names = ", ".join(others)
        notes.append(f"these backends are not taken over: {names}; see docs/backends.md.")
    if "peer_sync" in document:
        notes.append("peer_sync is not needed: the nodes of a cluster have the same zones.")
    folders = (found.text(f"dns.backends.{name}.zones_dir") for name in ("bind", "nsd"))
    gateway = Gateway(
        found.text("app.auth_username").lower(),
        found.text("app.auth_password"),
        found.is_on("app.ssl_enable"),
        _database(found),
        tuple(filter(None, folders)),
        settings,
        tuple(notes),
    )
    if found.problems:
        raise InputError(found.problems)
    return gateway


class _Values:
    """Looks up the values of the keys in `_DEFAULTS`, and collects the problems with them."""

    def __init__(self, document: Mapping[str, Any], environment: Mapping[str, str]):
        self._document, self._environment = document, environment
        self.problems: list[Problem] = []

    def _find(self, key: str) -> Any:
        given = self._environment.get(PREFIX + key.upper().replace(".", "_"))
        if given is not None:
            return given
        value: Any = self._document
        for part in key.split("."):
            value = value.get(part) if isinstance(value, Mapping) else None
        return _DEFAULTS[key] if value is None else value

    def text(self, key: str) -> str:
        """Return the value of *key* as a string."""
        value = self._find(key)
        if isinstance(value, str | int | float):
            return str(value)
        self.problems.append(Problem(key, "expected a string."))
        return ""

    def is_on(self, key: str) -> bool:
        """Return the value of *key* as a boolean."""
        return self.text(key).strip().lower() not in _NO

    def number(self, key: str) -> int:
        """Return the value of *key* as an integer."""
        try:
            return int(self.text(key))
        except ValueError:
            self.problems.append(Problem(key, "expected a whole number."))
            return 0


def _database(found: _Values) -> Database:
    match found.text("datastore.type").lower():
        case "sqlite":
            return Database(found.text("datastore.db_location"))
        case "mysql":
            return Database(
                host=found.text("datastore.host"),
                port=found.number("datastore.port"),
                name=found.text("datastore.name"),
                username=found.text("datastore.user"),
                password=found.text("datastore.pass"),
            )
    found.problems.append(Problem("datastore.type", "expected sqlite or mysql."))
    return Database()


def _backends(document: Mapping[str, Any]) -> list[tuple[str, Mapping[str, Any]]]:
    """Return the backends that are switched on, by name."""
    section = document.get("dns")
    rows = section.get("backends") if isinstance(section, Mapping) else None
    found = rows.items() if isinstance(rows, Mapping) else ()
    return [(str(name), row) for name, row in found
            if isinstance(row, Mapping) and row.get("enabled")]  # fmt: skip


def _type_of(name: str, row: Mapping[str, Any]) -> str:
    """Return the type of a backend; without an explicit type, infer it from the name."""
    return str(row.get("type") or (_MYSQL if "mysql" in name.lower() else name))


def _database_backend(name: str, row: Mapping[str, Any]) -> dict[str, Any]:
    """Return the entry of `backends.servers` for a database."""
    port = row.get("port", 3306)
    plain = re.sub("[^a-z0-9]+", "-", name.lower()).strip("-")[:32]
    return {
        "name": plain or "mysql",
        "type": _MYSQL,
        "host": str(row.get("host", "localhost")),
        "port": int(port) if str(port).isdecimal() else port,  # SETTINGS reports a bad port.
        "database": str(row.get("database", "coredns")),
        "username": str(row.get("username", "coredns")),
        **({"password": str(row["password"])} if row.get("password") else {}),
    }


def _servers(found: _Values, document: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    section = document.get("reconciliation")
    rows = section.get("directadmin_servers") if isinstance(section, Mapping) else None
    for number, row in enumerate(rows if isinstance(rows, list) else ()):
        where = f"reconciliation.directadmin_servers.{number}"
        if not isinstance(row, Mapping) or not row.get("hostname"):
            found.problems.append(Problem(where, "expected a server with its hostname."))
            continue
        scheme = "https" if row.get("ssl", True) else "http"
        password = {"password": str(row["password"])} if row.get("password") else {}
        yield {
            "hostname": str(row["hostname"]),
            "account": found.text("app.auth_username").lower(),
            "url": f"{scheme}://{row['hostname']}:{row.get('port', 2222)}",
            "username": str(row.get("username", "admin")),
            "verify_certificate": found.is_on("reconciliation.verify_ssl"),
            **password,
        }
