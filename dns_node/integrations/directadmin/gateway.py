"""Parses the configuration of directdnsonly, a gateway that receives zones from DirectAdmin
servers.

Environment variables, such as ``DADNS_APP_AUTH_PASSWORD``, override the file.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from dns_node.config.address import Address
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.logs import find_time_zone

PREFIX: Final = "DADNS_"
_DEFAULT_PASSWORD: Final = "changeme"  # noqa: S105
_DEFAULTS: Final[Mapping[str, Any]] = {
    "app.auth_username": "directdnsonly",
    "app.auth_password": _DEFAULT_PASSWORD,
    "app.ssl_enable": False,
    "app.check_subdomain_owner_in_cluster_domainowners": 1,
    "datastore.type": "sqlite",
    "datastore.db_location": "data/directdns.db",
    "datastore.host": "127.0.0.1",
    "datastore.port": 3306,
    "datastore.name": "directdnsonly",
    "datastore.user": "directdnsonly",
    "datastore.pass": "",
    "reconciliation.enabled": False,
    "reconciliation.dry_run": False,
    "reconciliation.interval_minutes": 60,
    "reconciliation.verify_ssl": True,
}
"""The defaults of the imported keys; those of other keys are empty."""
_NAME_SERVERS: Final = {
    "bind": ("/etc/named/zones", "named_conf", "/etc/named.conf.local"),
    "nsd": ("/etc/nsd/zones", "nsd_conf", "/etc/nsd/nsd.conf.d/zones.conf"),
}
"""By backend type: the default `zones_dir`, and the key and default of the file that lists the
zones."""
_MYSQL: Final = "coredns_mysql"
_DNS_PORT: Final = 53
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
class NameServer:
    """A BIND or NSD on the gateway's machine. The gateway lists its zones in the file
    *zone_list*."""

    type: str
    zone_list: str


@dataclass(frozen=True, slots=True)
class Gateway:
    """The imported configuration: the credentials that the DirectAdmin servers use, whether they
    use HTTPS, the *database*, the directories with *zone_files*, and the equivalent dns-node
    *settings* by name. *notes* describe what was not imported. *name_server* served the zones."""

    username: str
    password: str
    has_https: bool
    database: Database
    zone_files: tuple[str, ...]
    settings: Mapping[str, Any]
    notes: tuple[str, ...]
    name_server: NameServer | None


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
    rows = _backends(document)
    backends = [each for each in rows if found.of_backend(*each, "enabled").lower() not in _NO]
    if databases := [_database_backend(*each) for each in backends if _type_of(*each) == _MYSQL]:
        settings["backends.servers"] = databases
    # The file has no addresses of name servers, and only one of them can have the default address.
    first = next((each for each in backends if _type_of(*each) in _NAME_SERVERS), None)
    if others := [each[0] for each in backends if _type_of(*each) != _MYSQL and each != first]:
        names = ", ".join(others)
        notes.append(f"these backends are not taken over: {names}; see docs/guides/backends.md.")
    if "peer_sync" in document:
        notes.append("peer_sync is not needed: the nodes of a cluster have the same zones.")
    if find_time_zone(time_zone := found.text("timezone").strip()):
        settings["logging.time_zone"] = time_zone
    elif time_zone:
        notes.append(f"timezone {time_zone} is unknown on this machine; set logging.time_zone.")
    folders = (_zones_directory(found, *each, is_on=each in backends) for each in rows)
    gateway = Gateway(
        found.text("app.auth_username").lower(),
        _password(found),
        found.is_on("app.ssl_enable"),
        _database(found),
        tuple(filter(None, folders)),
        settings,
        tuple(notes),
        None if first is None else _name_server(found, *first),
    )
    if found.problems:
        raise InputError(found.problems)
    return gateway


class _Values:
    """Looks up the values of configuration keys, and collects the problems with them."""

    def __init__(self, document: Mapping[str, Any], environment: Mapping[str, str]):
        self._document, self._environment = document, environment
        self.problems: list[Problem] = []

    def _find(self, key: str) -> Any:
        given = self._environment.get(_variable(key))
        if given is not None:
            return given
        value: Any = self._document
        for part in key.split("."):
            value = value.get(part) if isinstance(value, Mapping) else None
        return _DEFAULTS.get(key, "") if value is None else value

    def text(self, key: str) -> str:
        """Return the value of *key* as a string."""
        value = self._find(key)
        if isinstance(value, str | int | float):
            return str(value)
        self.problems.append(Problem(key, "expected a string."))
        return ""

    def of_backend(self, name: str, row: Mapping[str, Any], key: str) -> str:
        """Return the value of *key* for the backend *name*, whose section of the file is *row*."""
        variable = _variable(f"dns.backends.{name}.{key}")
        return self._environment.get(variable, str(row.get(key) or "")).strip()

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


def _variable(key: str) -> str:
    return PREFIX + key.upper().replace(".", "_")


def _password(found: _Values) -> str:
    key = "app.auth_password"
    password = found.text(key)
    if password.strip().lower() in ("", _DEFAULT_PASSWORD):
        what = "is missing or is the well-known default, so anybody could change your zones."
        hint = (
            f"Set a secret password there or in {_variable(key)}, and on your DirectAdmin servers."
        )
        found.problems.append(Problem(key, what, hint))
    return password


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
    """Return all backends by name, including the two that exist without a section in the file."""
    section = document.get("dns")
    rows = section.get("backends") if isinstance(section, Mapping) else None
    found = {"bind": {}, "nsd": {}, **(rows if isinstance(rows, Mapping) else {})}
    return [(str(name), row) for name, row in found.items() if isinstance(row, Mapping)]


def _name_server(found: _Values, name: str, row: Mapping[str, Any]) -> NameServer:
    kind = _type_of(name, row)
    _, key, default = _NAME_SERVERS[kind]
    return NameServer(kind, found.of_backend(name, row, key) or default)


def _zones_directory(found: _Values, name: str, row: Mapping[str, Any], *, is_on: bool) -> str:
    """Return the directory with the zone files of a backend, or '' if it has none."""
    defaults = _NAME_SERVERS.get(_type_of(name, row))
    return found.of_backend(name, row, "zones_dir") or (defaults[0] if defaults and is_on else "")


def plan_name_server(
    server: NameServer,
    node_id: str,
    query_loc: Sequence[Address],
    backends: Sequence[Mapping[str, Any]],
) -> tuple[dict[str, Any] | None, str]:
    """Return the entry of `backends.servers` that makes a node feed *server*, and a message for the
    user. The entry is None if the node has the server's address, or has it among *backends*."""
    if any((each["type"], each.get("node")) == (server.type, node_id) for each in backends):
        return None, f"This node already has a {server.type} backend, which stays as it is."
    if any(
        place.port == _DNS_PORT and (place.is_wildcard or place.host == "127.0.0.1")
        for place in query_loc
    ):
        return None, f"The {server.type} backend is not needed: this node answers on port 53."
    name = _backend_name(f"{server.type}-{node_id}")
    return {"name": name, "type": server.type, "node": node_id, "port": _DNS_PORT}, (
        f"Added the backend {name}, at 127.0.0.1:53. It serves the old zone files until you "
        f"replace the zones in {server.zone_list} with an include of {name}/zones.conf in "
        "backends.directory; see docs/guides/backends.md."
    )


def _backend_name(text: str) -> str:
    return re.sub("[^a-z0-9]+", "-", text.lower()).strip("-")[:32]


def _type_of(name: str, row: Mapping[str, Any]) -> str:
    """Return the type of a backend; without an explicit type, infer it from the name."""
    return str(row.get("type") or (_MYSQL if "mysql" in name.lower() else name))


def _database_backend(name: str, row: Mapping[str, Any]) -> dict[str, Any]:
    """Return the entry of `backends.servers` for a database."""
    port = row.get("port", 3306)
    return {
        "name": _backend_name(name) or "mysql",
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
