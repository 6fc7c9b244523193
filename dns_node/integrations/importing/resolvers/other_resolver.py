"""A program-independent model of another resolver, which the readers fill in."""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import lru_cache
from ipaddress import ip_address, ip_network
from typing import Any, Final

from dns_node.config.block_lists import block_list
from dns_node.config.devices_section import parse_mac, printable_name
from dns_node.config.list_passwords import has_password
from dns_node.config.spellings import reverse_zones
from dns_node.config.typed_values import ParseContext, Shape, web_address
from dns_node.config.upstream import upstream
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.features.blocking.name_checks import check_name
from dns_node.integrations.importing.model.clients import Addresses
from dns_node.integrations.importing.model.differences import Difference, Gap
from dns_node.integrations.importing.model.statements import (
    Imported,
    Irrelevant,
    Reported,
    StatementTable,
    check_statement,
)
from dns_node.resolver.policy.list_rules import BLOCK, EXEMPT, keys_for
from dns_node.resolver.policy.rpz_rules import Action, RuleKey, Trigger, address_key
from dns_node.wire.names import ROOT, ancestors, name_text, parse_name
from dns_node.wire.rdata import parse_rdata, parse_type
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, PTR, A

TTL_S: Final = 60
"""The TTL of local records for which the old server names none."""
LOG_DAYS_MAX: Final = 365
WILDCARD: Final = b"\1*"
NO_DHCP: Final = Reported(
    "dns-node is not a DHCP server, so devices get no addresses from it, and their names are "
    "not resolved.",
    "Keep the old DHCP server, or use that of your router. Add a route to it for your domain, "
    "and remove that domain's NXDOMAIN entries from the local names.",
    ("false",),
)
OWN_ADDRESSES: Final = Reported(
    "the node listens on its own addresses and ports.", "See nodes.ID.query_loc.", ("53",)
)
NO_PRIVACY: Final = Reported(
    "the statistics show the most frequent clients and names.",
    "To keep none, set logging.top_lists to false.",
    ("false", "0"),
)
OWN_LIMITS: Final = Reported("the limits of dns-node apply.", "See recursion.limits.")
ENCRYPTED_DNS: Final = Reported(
    "clients can't use encrypted DNS yet.",
    'See "Encrypted DNS" in docs/guides/resolving.md.',
    ("false",),
)
FILTER_AAAA: Final = "recursion.policy.filter_aaaa"
FILTER_AAAA_NAMES: Final = "recursion.policy.filter_aaaa_names"
RESOLVE_SHORT_NAMES: Final = "recursion.policy.resolve_short_names"
_NAME_CHARACTERS_MAX: Final = 56
"""The longest name of an imported device. It leaves room for a number."""
_JOINER: Final = "\u200d"
_CONTINUATION: Final = re.compile("[\u200d\ufe0f\U0001f3fb-\U0001f3ff\U000e0020-\U000e007f]")
"""The characters that belong to the emoji before them."""

Keys = dict[str, Any]
"""Keys of the configuration, with their JSON values."""
Records = dict[int, dict[bytes, int]]
"""The records of one name: for each type, the TTL of each rdata."""


@dataclass(slots=True)
class Rules:
    """Blocking rules that the user wrote: *actions* by trigger, and *lines* in the syntax of block
    lists."""

    actions: dict[RuleKey, Action] = field(default_factory=dict)
    lines: list[str] = field(default_factory=list)

    def block(self, name: WireName, *, has_below: bool) -> None:
        """Block *name*, unless it is allowed."""
        for key in keys_for(name, has_name=name != ROOT, has_below=has_below):
            self.actions.setdefault(key, BLOCK)

    def block_address(self, text: str) -> None:
        """Block the names with an address in the network *text*. Raises ValueError."""
        network = ip_network(text, strict=False)
        key = address_key(Trigger.IP, network.prefixlen, network.network_address.packed)
        self.actions[key] = BLOCK

    def allow(self, name: WireName, *, has_below: bool) -> None:
        """Exempt *name* from these rules, and from the lists after them."""
        keys = keys_for(name, has_name=name != ROOT, has_below=has_below)
        self.actions |= dict.fromkeys(keys, EXEMPT)


@dataclass(slots=True)
class Filters:
    """Everything that decides which names are blocked for a group of clients."""

    block_lists: list[str] = field(default_factory=list)
    allow_lists: list[str] = field(default_factory=list)
    rules: Rules = field(default_factory=Rules)
    client_lines: list[str] = field(default_factory=list)
    """The rules for certain clients that became local or allowed names of their groups."""


@dataclass(slots=True)
class Device:
    """A client that has a *name*; it becomes an entry of the setting `devices`."""

    name: str
    addresses: list[str] = field(default_factory=list)
    macs: list[str] = field(default_factory=list)
    ids: list[str] = field(default_factory=list)
    roaming: bool = False


@dataclass(slots=True)
class DhcpServer:
    """The old resolver's DHCP server, whose *options* are lines for dnsmasq."""

    options: list[str] = field(default_factory=list)
    networks: list[str] = field(default_factory=list)
    """The network of each range, or its first address if it has no netmask."""
    domains: list[str] = field(default_factory=list)
    reserved: list[Device] = field(default_factory=list)
    """The reservations that have a MAC address; names may be empty."""
    ipv6_interface: str = ""
    """The interface on which the server sends router advertisements, if it does."""
    leases: str = field(default="", compare=False)
    """The text of the lease file, which differs in each export."""


@dataclass(slots=True)
class ClientGroup:
    """Clients that are treated alike. They have the resolver's filters if *filters* is None.
    *settings* are further keys of their view."""

    name: str
    filters: Filters | None = None
    networks: list[str] = field(default_factory=list)
    devices: list[Device] = field(default_factory=list)
    settings: Keys = field(default_factory=dict)
    services: Keys | None = None
    """The keys for the services that are blocked in place of the common ones."""
    records: dict[WireName, Records] = field(default_factory=dict)
    """The local names that differ from the common ones. A name without records is resolved."""
    allowed_names: list[str] = field(default_factory=list)
    is_implied: bool = False
    """Whether the group exists only because a rule names its network."""
    client: str = ""
    """The name by which the old server's rules refer to these clients."""

    @property
    def device_addresses(self) -> list[str]:
        """The IP addresses of its devices."""
        return [address for device in self.devices for address in device.addresses]


@dataclass(slots=True)
class OtherResolver:
    """The old resolver's configuration. *name* is a valid label, and the same in each import."""

    name: str
    program: str = ""
    """The start of *name*, if the rest comes from the name of the file."""
    settings: dict[str, Any] = field(default_factory=dict)
    """Cluster settings by their dotted names, except for those that follow from other fields."""
    upstreams: list[str] = field(default_factory=list)
    routes: dict[WireName, dict[str, Any]] = field(default_factory=dict)
    """The keys of each route, by suffix. A route without servers leads to the upstreams."""
    short_name_servers: list[str] = field(default_factory=list)
    """The servers for names without a dot."""
    unvalidated: list[str] = field(default_factory=list)
    """The domains whose answers are not validated."""
    records: dict[WireName, Records] = field(default_factory=dict)
    local_domains: set[WireName] = field(default_factory=set)
    """Domains in which no names exist but those in *records*."""
    exempt: list[WireName] = field(default_factory=list)
    """Names to which the wildcards in *records* don't apply."""
    common_rules: Rules = field(default_factory=Rules)
    """Rules for all clients, whatever their group."""
    filters: Filters = field(default_factory=Filters)
    disabled_lists: list[str] = field(default_factory=list)
    """The lists in any of the filters that are switched off."""
    services: Keys = field(default_factory=dict)
    """The keys with which a view would block the common services."""
    allowed_names: list[str] = field(default_factory=list)
    """Domains that neither lists nor services block."""
    groups: list[ClientGroup] = field(default_factory=list)
    devices: list[Device] = field(default_factory=list)
    leases: list[Device] = field(default_factory=list)
    """Known pairs of addresses and MAC addresses, the most reliable first; names may be empty."""
    dhcp: DhcpServer | None = None
    """The DHCP server, if dnsmasq is to take it over."""
    serves_clients: bool = True
    """Whether the source configures a server, which a hosts file does not."""
    is_recursive: bool = False
    """Whether the old server asks the root servers itself if it has no upstreams."""
    allowed: list[str] | None = None
    """The networks that may ask; None if the configuration has no access list."""
    admits_connected: bool = False
    """Whether the old server answers the networks that its machine is connected to."""
    denied: Addresses = Addresses()
    home_networks: list[str] = field(default_factory=list)
    """Networks that the configuration shows to be local, such as that of its DHCP range."""
    listen_addresses: list[str] = field(default_factory=list)
    """The only addresses at which the old server answers; empty if there is no such limit."""
    _left: dict[tuple[str, str, Gap | None, bool], list[str]] = field(default_factory=dict)

    def leave(
        self,
        where: str,
        what: str,
        hint: str = "",
        *,
        gap: Gap | None = None,
        is_loss: bool = False,
    ) -> None:
        """Report *what* is not taken over from the place *where*, and the *gap* that it leaves."""
        self._left.setdefault((what, hint, gap, is_loss), []).append(where)

    def problems(self) -> Iterator[Problem]:
        """Yield each report once, with its first place and the number of further ones."""
        for (what, hint, gap, is_loss), places in self._left.items():
            first, *others = dict.fromkeys(places)
            where = f"{first} and {len(others)} more" if others else first
            yield Difference(where, what, hint, gap=gap, is_loss=is_loss)

    def check(self, table: StatementTable, where: str, name: str, value: object) -> bool:
        """Report the statement *name* if *table* says so; return whether the reader converts it."""
        if problem := check_statement(table, where, name[:80], str(value)):
            what, hint = str(problem.what), str(problem.hint)
            self.leave(problem.where, what, hint, gap=problem.gap, is_loss=problem.is_loss)
        return isinstance(table.get(name.lower()), Imported)

    @contextmanager
    def reading(self, where: str, name: str, *, gap: Gap | None = None) -> Iterator[None]:
        """Report the statement *name* if its value turns out to be malformed. The value is not
        shown, since it may be a secret."""
        try:
            yield
        except ValueError, TypeError, LookupError, AttributeError, OverflowError:
            what = f"{name} is not imported: its value can't be read."
            self.leave(where, what, gap=gap, is_loss=True)

    def add_record(self, name: WireName, rrtype: int | str, text: str, ttl_s: int = TTL_S) -> None:
        """Add a local record with the data *text*. Raises ValueError."""
        number = parse_type(rrtype) if isinstance(rrtype, str) else rrtype
        rdata = parse_rdata(number, text, ROOT)
        if name == ROOT or not 0 <= ttl_s < 1 << 31:
            raise ValueError(text)
        self.records.setdefault(name, {}).setdefault(number, {}).setdefault(rdata, ttl_s)

    def add_address(self, name: WireName, address: str, ttl_s: int = TTL_S) -> None:
        """Add an A or AAAA record. Raises ValueError."""
        self.add_record(name, AAAA if ":" in address else A, address.partition("%")[0], ttl_s)

    def add_host(self, names: Iterable[WireName], address: str, ttl_s: int = TTL_S) -> None:
        """Give *address* to *names*. The first name that ever gets an address is the answer to its
        reverse lookup. Raises ValueError."""
        parsed = ip_address(address.partition("%")[0])
        reverse = parse_name(parsed.reverse_pointer)
        for name in names:
            self.add_address(name, address, ttl_s)
            if reverse not in self.records and not (parsed.is_loopback or parsed.is_unspecified):
                self.add_record(reverse, PTR, name_text(name), ttl_s)

    def add_route(self, suffix: WireName, servers: Iterable[str], **keys: Any) -> None:
        """Send the questions at and below *suffix* to *servers* too."""
        route = self.routes.setdefault(suffix, {"servers": []})
        route |= {**keys, "servers": list(dict.fromkeys((*route["servers"], *servers)))}

    def check_server(self, where: str, server: str) -> list[str]:
        """Return [*server*] if it is valid as an upstream here; otherwise report it."""
        if not _is_upstream(server):
            what = f"the server {shown_url(server)} can't be used, so it is not asked."
            hint = "docs/guides/resolving.md lists the kinds of upstreams."
            self.leave(where, what, hint, is_loss=True)
            return []
        if re.match(r"(\w+://)?(127\.|\[?::1\b|localhost\b)", server):
            what = f"the server {shown_url(server)} is kept, and now means each node's own machine."
            hint = (
                "Run it on every node. To replace an Unbound instead, set recursion.validation to "
                "true and recursion.mode to recursive."
            )
            self.leave(where, what, hint)
        return [server]

    def check_list(self, where: str, url: str, *, gap: Gap | None) -> list[str]:
        """Return [*url*] if the nodes can download a list from it; otherwise report it."""
        if has_password(url):
            why, hint = "its URL has a password", "Add it to the setting yourself."
        elif check_shape(web_address(), url):
            why, hint = (
                "it has no http or https URL",
                "Upload its file: see docs/guides/blocking.md.",
            )
        elif check_shape(block_list(), url):
            why, hint = "its URL is not that of a list", "Add it with LIST add to see why."
        else:
            return [url]
        self.leave(where, f"the list {shown_url(url)} is not used: {why}.", hint, gap=gap)
        return []

    def check_name(self, where: str, text: str) -> bool:
        """Return whether BLOCK and ALLOW accept the name *text*; otherwise report why not."""
        try:
            check_name(text)
        except InputError as error:
            for problem in error.problems:
                self.leave(where, f"the rule may not match what you expect: {problem.what}")
            return False
        return True

    def block_with(self, where: str, mode: str, addresses: Iterable[str | None]) -> None:
        """Set the blocking *mode*; *addresses* are the answers in the mode ``address``. Raises
        ValueError."""
        given = [str(ip_address(each)) for each in addresses if each and mode == "address"]
        if mode == "address" and not given:
            self.leave(where, "blocked names get 0.0.0.0, not the address of the old server.")
            mode = "null"
        self.settings["recursion.policy.blocking_mode"] = mode
        self.settings["recursion.policy.blocking_addresses"] = given

    def keep_log_for(self, where: str, days: int) -> None:
        """Have the query log keep queries for *days*, or as long as it can if that is negative."""
        if not 0 <= days <= LOG_DAYS_MAX:
            self.leave(where, f"the query log keeps queries for only {LOG_DAYS_MAX} days.")
            days = LOG_DAYS_MAX
        self.settings["logging.query_log_days"] = max(days, 1)

    def find_addresses(self, host: str) -> list[str]:
        """Return the addresses that the leases have for the name *host*: the best one
        for IPv4, and all for IPv6."""
        addresses = [
            str(ip_address(address))
            for lease in self.leases
            if host.lower() == lease.name.lower()
            for address in lease.addresses
        ]
        ipv4 = [each for each in addresses if ":" not in each]
        return [*ipv4[:1], *(each for each in addresses if ":" in each)]

    def add_device(self, device: Device) -> Device | None:
        """Add *device* under a unique name, without the identifiers that other devices have.
        Return it, or None if it has no identifier left."""
        taken = {each for d in self.devices for each in (*d.addresses, *d.macs, *d.ids)}
        addresses, macs, ids = (
            [each for each in dict.fromkeys(keys) if each not in taken]
            for keys in (device.addresses, device.macs, device.ids)
        )
        if not (addresses or macs or ids):
            return None
        name = _shortened(" ".join(printable_name(device.name).split()))
        if not name or is_address(name) or parse_mac(name):
            name = f"Device {[*addresses, *macs, *ids][0]}"[:_NAME_CHARACTERS_MAX]
        names = {each.name.casefold() for each in self.devices} | taken
        numbered = (f"{name} {n}" if n > 1 else name for n in range(1, len(names) + 2))
        name = next(each for each in numbered if each.casefold() not in names)
        if macs and not addresses:
            what = "a MAC address is recognized only by a node in the same network as the device."
            self.leave(name, what, "Behind a router or in Docker, add the device's IP address.")
        self.devices.append(Device(name, addresses, macs, ids))
        return self.devices[-1]


def _shortened(name: str) -> str:
    """Return the start of a device's *name*, without cutting a joined emoji in two."""
    end = _NAME_CHARACTERS_MAX
    while 0 < end < len(name) and (name[end - 1] == _JOINER or _CONTINUATION.match(name, end)):
        end -= 1
    return name[:end].rstrip()


def find_group(groups: Iterable[ClientGroup], network: str) -> ClientGroup | None:
    """Return the group with the most specific network that contains the address or *network*."""
    addresses = Addresses.of(network)
    around = [
        (ip_network(each).prefixlen, group)
        for group in groups
        for each in group.networks
        if addresses <= Addresses.of(each)
    ]
    return max(around, key=lambda each: each[0])[1] if around else None


def matching_owners(name: WireName) -> list[WireName]:
    """Return *name* and the wildcards that match it, the closest first."""
    return [name, *(WILDCARD + each for each in list(ancestors(name))[1:])]


def check_shape(shape: Shape, value: Any) -> str:
    """Return why the node would refuse *value* in a setting with *shape*, or ''."""
    reading = ParseContext("/")
    shape.read(value, "", reading)
    return next((str(each.what) for each in (*reading.problems, *reading.warnings)), "")


@lru_cache  # A list of routes repeats its servers on every line.
def _is_upstream(server: str) -> bool:
    return not check_shape(upstream(), server)


def compose_table(
    imported: str, irrelevant: str, reported: Iterable[tuple[str, Reported]]
) -> StatementTable:
    """Return the table for statements whose names are given as words in strings."""
    classes: list[tuple[str, Imported | Irrelevant | Reported]]
    classes = [(imported, Imported()), (irrelevant, Irrelevant()), *reported]
    return {name.lower(): kind for names, kind in classes for name in names.split()}


def shown_url(text: str) -> str:
    """Return the URL *text* without its login and query, and without a path that may be a token."""
    if "://" not in text:
        return text[:200]
    text = re.sub(r"(?<=://).*@", "", text)
    return re.sub(r"(?<=sdns://).*|(?<=\?).*|(?<=/)[\w-]*\d[\w-]*$", "…", text)[:200]


def is_address(text: str) -> bool:
    """Return whether *text* is an IP address."""
    try:
        ip_address(text)
    except ValueError:
        return False
    return True


def parse_network(text: str) -> str:
    """Return the address or network *text* as a canonical network. Raises ValueError."""
    return str(ip_network(text.partition("%")[0], strict=False))


def reverse_suffixes(network: str) -> list[WireName]:
    """Return the reverse zones of *network*. Raises ValueError."""
    return [parse_name(zone) for zone in reverse_zones(ip_network(network, strict=False))]


@lru_cache
def compose_server(host: str, port: str = "", tls_name: str = "") -> str:
    """Return a server as our settings write it. Raises ValueError if *port* is not a number."""
    text = f"[{host}]" if ":" in host and port else host
    text += f":{int(port)}" if port else ""
    if not is_address(host):
        return f"tls://{text}" if tls_name else f"udp://{text}"
    return f"{text}#{tls_name}" if tls_name else text


def list_keys(
    document: Mapping[Any, Any],
    table: StatementTable,
    opened: Collection[str] = (),
    above: str = "",
) -> Iterator[tuple[str, Any]]:
    """Yield the dotted path and value of each key in *document*. A section that *table* lists
    counts as one key, unless it is among *opened*."""
    for key, value in document.items():
        path = f"{above}{key}"
        if isinstance(value, Mapping) and (path.lower() not in table or path in opened):
            yield from list_keys(value, table, opened, f"{path}.")
        else:
            yield path, value
