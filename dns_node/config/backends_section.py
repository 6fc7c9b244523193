"""`backends`: other nameservers and databases that get the zones of the cluster."""

import re
from dataclasses import dataclass
from itertools import combinations
from typing import Any, Final

from dns_node.config.section import read_section
from dns_node.config.typed_values import (
    UNREADABLE,
    ParseContext,
    Shape,
    boolean,
    choice,
    duration,
    file_path,
    host,
    list_of,
    name_pattern,
    optional,
    password,
    setting,
    shown_json,
    text,
    whole,
)

NAME_SERVERS: Final = ("bind", "nsd", "coredns")
"""The backend types that read zone files; all other types are databases."""

_NAME: Final = re.compile(r"[a-z0-9][a-z0-9-]{0,31}")
_MYSQL_PORT: Final = 3306


def _backend_name() -> Shape:
    expected = "a name of up to 32 lower-case letters, digits and hyphens"

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if isinstance(value, str) and _NAME.fullmatch(value):
            return value
        return reading.refuse(path, f"expected {expected}, found {shown_json(value)}.")

    return Shape(expected, read)


@dataclass(frozen=True, slots=True)
class BackendSection:
    """One of `backends.servers`: a nameserver or a database that gets zones."""

    name: str = setting(_backend_name())
    """The name of the backend in `STATUS`, the log and metrics."""
    type: str = setting(choice(*NAME_SERVERS, "coredns_mysql"))
    """`bind`, `nsd` and `coredns` get zone files, `coredns_mysql` gets rows in MySQL or MariaDB."""
    node: str | None = setting(optional(text("the id of a node")), None)
    """The node that feeds the backend; by default, the leader. For a server that gets zone files,
    you must name the node that runs on the server's machine."""
    host: str = setting(
        host("a host name, an IP address or the path of a socket", may_be_path=True), "127.0.0.1"
    )
    """The address of the database, or the address at which the nameserver answers DNS. For a
    database on the same machine, you can give the path of its Unix socket, such as
    `/run/mysqld/mysqld.sock`."""
    port: int | None = setting(optional(whole(1, 65535)), None)
    """The backend's port. It is required for servers that get zone files. For a database, the
    default is 3306."""
    zones: tuple[str, ...] = setting(list_of(name_pattern(), least=1), ["*"])
    """The backend gets the zones whose names match these patterns. Leave out the final dot. `*`
    stands for any characters."""
    database: str = setting(text("the name of a database", size_max=64), "coredns")
    """The name of the database."""
    username: str = setting(text("a user name", size_max=80), "coredns")
    """The user of the database."""
    password: str | None = setting(optional(password()), None)
    """The user's password. The cluster keeps it encrypted, and never shows it again."""
    tls: bool = setting(boolean(), False)
    """Whether to connect to the database with TLS and check its certificate."""
    remove_others: bool = setting(boolean(), False)
    """Whether to delete zones from the database that did not come from this cluster."""

    @property
    def has_socket(self) -> bool:
        """Whether the database is reached by its Unix socket."""
        return self.host.startswith("/")

    def __str__(self) -> str:
        """Describe the backend for logs, without the password."""
        where = self.host if self.has_socket else f"{self.host} port {port_of(self)}"
        return f"{self.name} ({self.type} at {where})"


def _backend() -> Shape:
    def read(value: Any, path: str, reading: ParseContext) -> Any:
        found = read_section(BackendSection, value, path, reading)
        if found is UNREADABLE:
            return found
        if found.type in NAME_SERVERS:
            for key in ("node", "port"):
                if getattr(found, key) is None:
                    return reading.refuse(f"{path}.{key}", f"is missing: {found.type} needs it.")
            for key in ("database", "username", "password", "tls", "remove_others"):
                if key in value:
                    return reading.refuse(f"{path}.{key}", "is only for databases.", "Remove it.")
        if found.has_socket:
            if found.type in NAME_SERVERS:
                return reading.refuse(f"{path}.host", f"must be an address: {found.type} needs it.")
            for key in ("port", "tls"):
                if getattr(found, key):
                    return reading.refuse(
                        f"{path}.{key}", "does not apply to Unix sockets.", "Remove it."
                    )
        return found

    return Shape("a backend", read)


def _backends() -> Shape:
    inner = list_of(_backend())

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        found = inner.read(value, path, reading)
        if found is UNREADABLE:
            return found
        for one, other in combinations(found, 2):
            if why := _find_conflict(one, other):
                return reading.refuse(path, *why)
        return found

    return Shape(inner.expected, read, is_list=True)


def _find_conflict(one: BackendSection, other: BackendSection) -> tuple[str, str] | None:
    """Return (reason, hint) if the two backends conflict with each other, else None."""
    both = f"{one.name} and {other.name}"
    if one.name == other.name:
        return f"{one.name} is listed twice.", "Give each backend a unique name."
    if _server_of(one) != _server_of(other):
        return None
    if one.type in NAME_SERVERS or one.database == other.database:
        what = "server" if one.type in NAME_SERVERS else "database"
        return (
            f"{both} are the same {what}, and each would delete the zones of the other.",
            "Keep one of them, and name the zones of both in it.",
        )
    passwords = {one.password, other.password} - {None}
    if one.username == other.username and len(passwords) > 1:
        return f"{both} have different passwords for the same user.", "Correct one of them."
    return None


def _server_of(backend: BackendSection) -> tuple[str | None, str, int]:
    """Return a key (node, host, port) that is equal for backends on the same server."""
    host = backend.host.lower()
    node = backend.node if backend.has_socket or backend.type in NAME_SERVERS else None
    return node, "127.0.0.1" if host == "localhost" else host, port_of(backend)


def port_of(backend: BackendSection) -> int:
    """Return the port of *backend*."""
    return _MYSQL_PORT if backend.port is None else backend.port


@dataclass(frozen=True, slots=True)
class BackendsSection:
    """`backends`: other nameservers and databases that get the zones of the cluster."""

    servers: tuple[BackendSection, ...] = setting(_backends(), [])
    """Nameservers and databases to which the cluster writes its zones. A new one gets all its zones
    at once."""
    check_every: str = setting(duration(), "10m")
    """How often to compare a backend with the zones. Changes that others made there are reported
    and undone."""
    directory: str | None = setting(optional(file_path("a directory", is_per_node=True)), None)
    """The directory for zone files, with a subdirectory for each backend. The default is `backends`
    in the node's data directory."""
    rndc: tuple[str, ...] = setting(list_of(text("a word of the command"), least=1), ["rndc"])
    """The command that controls BIND on the node's machine. `{name}` stands for the name of the
    backend."""
    nsd_control: tuple[str, ...] = setting(
        list_of(text("a word of the command"), least=1), ["nsd-control"]
    )
    """The command that controls NSD on the node's machine. `{name}` stands for the name of the
    backend."""
