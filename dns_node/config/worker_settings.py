"""The configuration sections that are passed to workers, each complete and under its own name.

A new key in one of these sections reaches the workers automatically: Python code finds it in
`WorkerSettings`, and the native core in `native/core/src/config.rs`, which `scripts/generate`
writes.
"""

from dataclasses import dataclass, field
from operator import attrgetter
from typing import Annotated, Any, NewType

from dns_node.config.device_rules import DeviceRules
from dns_node.config.devices_section import DeviceSection, network_or_device, parse_mac
from dns_node.config.encrypted_dns_section import EncryptedDns
from dns_node.config.limits_section import ResourceLimits
from dns_node.config.local_names import LocalNameSection
from dns_node.config.network_ranges import CONNECTED
from dns_node.config.protection import Cookies, RateLimit
from dns_node.config.recursion import RecursionSection
from dns_node.config.schedules import time_zone
from dns_node.config.typed_values import (
    UNREADABLE,
    Networks,
    ParseContext,
    Shape,
    address,
    boolean,
    choice,
    client_network,
    file_path,
    list_of,
    optional,
    plain_name,
    setting,
    text,
    whole,
)
from dns_node.config.upstream import domain_name
from dns_node.config.views_section import Group, ViewSection


def _client() -> Shape:
    inner = client_network()

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if value != CONNECTED:
            return inner.read(value, path, reading)
        return value

    return Shape(f'"{CONNECTED}", {inner.expected}', read)


def _router() -> Shape:
    inner = client_network()

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        found = inner.read(value, path, reading)
        if found in ("any", "0.0.0.0/0", "::/0"):
            what = "this would let every client choose its view."
            return reading.refuse(path, what, "List the addresses of your routers.")
        return found

    return Shape('an address or a network like "192.0.2.0/24"', read)


@dataclass(frozen=True, slots=True)
class Access:
    """`access`: the networks that may use each service.  Entries are addresses, networks or
    `any`."""

    query: Networks = setting(list_of(_client()), ["any"])
    """Only these addresses and networks get answers. Others get REFUSED."""
    recursion: Networks = setting(list_of(_client()), ["127.0.0.0/8", "::1"])
    """These clients may look up names outside the cluster's zones. Others get a referral or
    REFUSED. `127.0.0.1` includes the node's own addresses in `query_loc`."""
    recursion_default: Networks | None = setting(optional(list_of(_client())), None)
    """This node's default for `access.recursion`. Unlike that key in a file, it yields to the
    cluster's setting. The container image lists the loopback addresses here."""
    proxy: Networks = setting(list_of(client_network()), [])
    """Proxies that may name the client in a PROXY header, version 1 or 2; others are refused."""
    client_subnet: Networks = setting(list_of(client_network()), [])
    """Resolvers whose EDNS Client Subnet option (RFC 7871) chooses the view's records and the
    nearest member of a pool. From others, the option is ignored."""
    routers: Networks = setting(list_of(_router()), [])
    """Routers that add their client's address or MAC address to the queries that they forward. That
    client's view applies, including its private zones. From others, these EDNS options are
    ignored."""
    kv: Networks | None = setting(optional(list_of(client_network())), None)
    """Networks that may use the key-value protocol. By default, only loopback may."""


TimeZoneName = NewType("TimeZoneName", str)
"""A name in the IANA time zone database. The native core writes no log, and doesn't get it."""
LogSwitch = Annotated[bool, None]
"""A choice that Python applies to the logs. It has no type in the native core."""
SyslogReceiver = NewType("SyslogReceiver", str)
"""The path of a socket, or an address with a port."""


def _syslog_receiver() -> Shape:
    expected = 'a socket like "/dev/log", or an address like "192.0.2.5:514"'
    remote = address(is_wildcard_allowed=False)

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if isinstance(value, str) and value.startswith("/"):
            return text(expected, size_max=107).read(value, path, reading)
        if not isinstance(value, str) or ":" not in value:
            return reading.refuse(path, f"expected {expected}.")
        found = remote.read(value, path, reading)
        return found if found is UNREADABLE else str(found)

    return Shape(expected, read)


@dataclass(frozen=True, slots=True)
class Logging:
    """`logging`: the log on standard error, and the query logs."""

    level: str = setting(choice("debug", "info", "warning", "error"), "info")
    """The least severe messages to log."""
    format: str = setting(choice("text", "json"), "text", needs_restart=True)
    """Human-readable lines, or one JSON object per line."""
    time_zone: TimeZoneName = setting(time_zone(), "UTC")
    """The time zone of the log on standard error. The query log and the history use UTC."""
    keep_queries: bool = setting(boolean(), False)
    """Each node stores the queries that it answers in its data directory. Turning this off deletes
    them."""
    query_log_days: int = setting(whole(1, 365, "days"), 7)
    """Older queries are deleted from the cluster's query log."""
    query_log: str | None = setting(optional(file_path("a file", is_per_node=True)), None)
    """A file to log all queries to, one JSON object per line. It never delays answers: queries that
    can't be written in time are left out and counted."""
    query_log_mib: int = setting(whole(0, 1_048_576, "MiB"), 1024)
    """Disk space on each node for the cluster's query log. The file `query_log` with FILE.1 to
    FILE.4 may take as much, and rotates at a fifth of it. 0 means no limit and no rotation, as
    logrotate needs."""
    syslog: SyslogReceiver | None = setting(optional(_syslog_receiver()), None)
    """Send the lines of the query log to syslog: to a local socket, or to a host over UDP. It never
    delays answers: lines that can't be sent in time are left out and counted."""
    only_blocked: LogSwitch = setting(boolean(), False)
    """The query logs, dnstap and the top names have only blocked queries. Turning this on deletes
    the other queries."""
    without_clients: LogSwitch = setting(boolean(), False)
    """The query logs, dnstap and the statistics don't say who asked. Turning this on deletes the
    clients from them."""
    ignored_clients: tuple[str, ...] = setting(list_of(network_or_device()), [])
    """The query logs and top lists leave out these clients."""
    uncounted_clients: tuple[str, ...] = setting(list_of(network_or_device()), [])
    """Totals, charts and top lists leave out these clients. The query logs, alarms and Prometheus
    still include them."""
    ignored_names: tuple[str, ...] = setting(
        list_of(plain_name(domain_name(), "An entry includes all names below it.")), []
    )
    """The query logs and top lists leave out these names and all names below them."""
    top_lists: bool = setting(boolean(), True)
    """Keep the most frequent clients and names for 30 days. Turning this off deletes them."""
    dnstap: str | None = setting(optional(file_path("a UNIX socket")), None)
    """The UNIX socket of a dnstap collector (Frame Streams)."""

    @property
    def has_top_clients(self) -> bool:
        """Whether the statistics may name clients."""
        return self.top_lists and not self.without_clients


def _server_id() -> Shape:
    inner = text("a string; {id} in it is the node's id")

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if value == "hostname":  # A keyword of BIND.
            reading.warn(path, '"hostname" is taken literally.', 'Write the name, or "{id}".')
        return inner.read(value, path, reading)

    return Shape(inner.expected, read)


@dataclass(frozen=True, slots=True)
class Identity:
    """`identity`: what a node reveals about itself.

    These keys set the version and the server id that clients can ask for.
    """

    version: str | None = setting(optional(text()), "dns-node")
    """The answer to a CHAOS TXT query for `version.bind`."""
    server_id: str | None = setting(optional(_server_id()), "{id}")
    """The answer to a CHAOS TXT query for `id.server`, and the NSID (RFC 5001)."""


@dataclass(frozen=True, slots=True, kw_only=True)
class WorkerSettings:
    """The settings of one node's workers.

    These are the configuration sections with node-specific values filled in: the node's
    `server_id`, its own addresses in `access.recursion`, and its certificate. *ports* holds its
    addresses for encrypted DNS, by transport. *internal_zones* is as in `list_internal_zones`.
    """

    access: Access = field(default_factory=Access)
    limits: ResourceLimits = field(default_factory=ResourceLimits)
    rate_limit: RateLimit = field(default_factory=RateLimit)
    cookies: Cookies = field(default_factory=Cookies)
    recursion: RecursionSection = field(default_factory=RecursionSection)
    logging: Logging = field(default_factory=Logging)
    encrypted_dns: EncryptedDns = field(default_factory=EncryptedDns)
    identity: Identity = field(default_factory=Identity)
    views: Annotated[tuple[ViewSection, ...], "Views"] = ()
    devices: Annotated[tuple[DeviceSection, ...], "Devices"] = ()
    device_rules: Annotated[tuple[DeviceRules, ...], "DeviceRules"] = ()
    local_names: tuple[LocalNameSection, ...] = ()
    round_robin: bool = False
    geo_database: str | None = None
    http_proxies: tuple[str, ...] = ()
    internal_zones: tuple[str, ...] = ()
    ports: dict[str, tuple[tuple[str, int], ...]] = field(default_factory=dict)

    @property
    def groups(self) -> tuple[Group, ...]:
        """The views, and the rules of single devices."""
        return (*self.views, *self.device_rules)

    @property
    def has_macs(self) -> bool:
        """Whether any client is listed by its MAC address."""
        items = [item for view in self.views for item in view.devices]
        items += [each.device for each in self.device_rules]
        items += self.logging.ignored_clients + self.logging.uncounted_clients
        return any(map(attrgetter("macs"), self.devices)) or any(map(parse_mac, items))
