"""`recursion.policy`: rules that change or block the answers to recursive questions."""

import ipaddress
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from dns_node.config.block_lists import (
    allow_list,
    allowed_name,
    block_list,
    blocked_name,
    has_list,
    service_id,
    services_source,
    whole_domain,
)
from dns_node.config.schedules import instant, time_zone
from dns_node.config.section import read_section, section_shape
from dns_node.config.temporary_rules import TemporaryRule, temporary_rules_setting
from dns_node.config.typed_values import (
    UNREADABLE,
    Networks,
    ParseContext,
    Shape,
    boolean,
    choice,
    file_path,
    list_of,
    network,
    optional,
    plain_name,
    setting,
    shown_json,
    whole,
)
from dns_node.config.upstream import Upstream, domain_name, server_address
from dns_node.diagnostics.errors import Problem

_PREFIX_LENGTHS = (32, 40, 48, 56, 64, 96)
PRIVATE_NETWORKS = [
    "0.0.0.0/8", "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16",
    "172.16.0.0/12", "192.168.0.0/16", "::/128", "::1/128", "fc00::/7", "fe80::/10",
]  # fmt: skip


def dns64_prefix() -> Shape:
    """Return the parser for a DNS64 prefix (RFC 6052 section 2.2)."""
    expected = 'an IPv6 prefix of 32, 40, 48, 56, 64 or 96 bits like "64:ff9b::/96"'

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        why = ""
        try:
            if not isinstance(value, str) or "%" in value:
                raise ValueError("")
            found = ipaddress.IPv6Network(value)
            if found.prefixlen in _PREFIX_LENGTHS and not found.network_address.packed[8]:
                return str(found)
            why = ": bits 64 to 71 have to be 0" if found.network_address.packed[8] else ""
        except ValueError as error:
            why = f": {error}" if str(error) else ""
        return reading.refuse(path, f"expected {expected}, found {shown_json(value)}{why}.")

    return Shape(expected, read)


def _blocking_address() -> Shape:
    expected = 'an IP address like "192.0.2.1"'

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if isinstance(value, str) and "%" not in value:
            with suppress(ValueError):
                return str(ipaddress.ip_address(value))
        return reading.refuse(path, f"expected {expected}, found {shown_json(value)}.")

    return Shape(expected, read)


@dataclass(frozen=True, slots=True)
class PolicyZoneSection:
    """One of `recursion.policy.zones`: a response policy zone (RPZ).  It comes from a file, from
    primaries, or is a zone of this cluster."""

    name: str = setting(plain_name(domain_name()))
    """The name of the zone. If you give neither `file` nor `primaries`, the cluster's own zone of
    this name is used."""
    file: str | None = setting(optional(file_path("a zone file")), None)
    """The zone file; read again whenever it changes."""
    primaries: tuple[Upstream, ...] = setting(list_of(server_address()), [])
    """The servers to transfer the zone from (AXFR, then IXFR); the first that answers is used."""
    tsig_key: str | None = setting(optional(file_path("a key file")), None)
    """The file with the TSIG key for transfers, in the format of `tsig-keygen`."""
    refresh_max_s: int = setting(whole(1, 86_400, "seconds"), 3600)
    """The longest time between two checks for a new version; the SOA may ask for a shorter one."""
    wide_rules: bool = setting(boolean(), False)
    """Whether a zone from primary servers, or a block list in `file`, may have rules for everything
    (`*`), for a top-level domain (`com`) or for another public suffix (`co.uk`). Otherwise they are
    left out."""
    action: str = setting(
        choice("given", "nxdomain", "nodata", "passthru", "drop", "tcp-only", "watch"), "given"
    )
    """`given` follows each rule, `watch` only counts matches, and any other value replaces the
    action of every rule."""
    ttl_max_s: int = setting(whole(0, 86_400, "seconds"), 300)
    """The longest TTL of records that its rules put into answers."""


def policy_zone() -> Shape:
    """Return the parser for a response policy zone, which can't have both a file and primaries."""

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        found = read_section(PolicyZoneSection, value, path, reading)
        if found is UNREADABLE:
            return found
        if found.file is not None and found.primaries:
            return reading.refuse(
                path, "has both a file and primaries.", 'Give "file" or "primaries".'
            )
        if found.tsig_key is not None and not found.primaries:
            what = f"the key of {found.name} is not used, because the zone is not transferred."
            reading.warn(f"{path}.tsig_key", what, 'Give "primaries", or remove the key.')
        for primary in found.primaries:
            # `upstream` reports a port after the #.
            if primary.tls_name and not primary.tls_name.isdigit():
                what = f"{found.name} is transferred from {primary} without TLS."
                reading.warn(f"{path}.primaries", what, f'Remove "#{primary.tls_name}".')
        return found

    return Shape("a policy zone", read)


@dataclass(frozen=True, slots=True)
class PolicySection:
    """`recursion.policy`: names and addresses whose answers are changed."""

    special_names: bool = setting(boolean(), True)
    """The node itself answers for special-use names (localhost, test, onion, …) and locally served
    zones (10.in-addr.arpa, home.arpa, …). See RFC 6303 and RFC 6761."""
    resolved_special_names: tuple[str, ...] = setting(list_of(whole_domain()), [])
    """These special-use names, and all names below them, are resolved like any other."""
    resolve_short_names: bool = setting(boolean(), True)
    """Look up the addresses of names without a dot on the Internet. Otherwise they get NXDOMAIN,
    unless a zone, local name or route answers."""
    rebinding_protection: bool = setting(boolean(), False)
    """Remove addresses in `private_networks` from resolved answers, so that names on the Internet
    can't lead to internal hosts."""
    private_networks: tuple[str, ...] = setting(list_of(network()), PRIVATE_NETWORKS)
    """The networks that rebinding protection treats as internal."""
    private_names: tuple[str, ...] = setting(list_of(whole_domain()), [])
    """Rebinding protection skips these names, all names below them, and names with a route."""
    dns64: Networks = setting(list_of(dns64_prefix()), [])
    """Names with only IPv4 addresses get IPv6 addresses in these prefixes (RFC 6147), in the
    cluster's zones too. Only clients in `access.recursion` get them."""
    zones: tuple[PolicyZoneSection, ...] = setting(list_of(policy_zone()), [])
    """Response policy zones (RPZ). The first one with a matching rule decides."""
    block_lists: tuple[str, ...] = setting(list_of(block_list()), [])
    """Lists of names to block: web addresses, or policy zones of the cluster."""
    block_lists_refresh_s: int = setting(whole(60, 7 * 86_400, "seconds"), 86_400)
    """The time between two downloads of each list."""
    allowed_names: tuple[str, ...] = setting(list_of(allowed_name()), [])
    """Exceptions to the rules for all clients, with all names below them. An entry that ends in
    `lift-own-rules` also lifts the schedules, services and lists of views and devices."""
    allow_lists: tuple[str, ...] = setting(list_of(allow_list()), [])
    """The URLs of exceptions to the lists for all clients, in the formats of block lists."""
    blocked_names: tuple[str, ...] = setting(list_of(blocked_name()), [])
    """Names that are blocked for all clients, with all names below them. If a name also matches
    `allowed_names`, the more specific entry decides."""
    disabled_lists: tuple[str, ...] = setting(list_of(block_list()), [])
    """Block lists and allow lists that are switched off. If a list is for all clients, views and
    devices keep their own subscriptions to it."""
    blocked_services: tuple[str, ...] = setting(list_of(service_id()), [])
    """Services that are blocked for all clients, by their ids in `services_url`."""
    services_url: str | None = setting(optional(services_source()), None)
    """The URL of the list of services that can be blocked. The default is AdGuard's, loaded only
    while a service is blocked."""
    blocking_mode: str = setting(
        choice("nxdomain", "nodata", "null", "refused", "address"), "nxdomain"
    )
    """The answer for a blocked name: `null` gives 0.0.0.0 or ::, and `address` gives
    `blocking_addresses`. It does not apply to `recursion.policy.zones`."""
    blocking_addresses: tuple[str, ...] = setting(list_of(_blocking_address()), [])
    """Blocked names get these addresses in the blocking mode `address`."""
    temporary_rules: tuple[TemporaryRule, ...] = temporary_rules_setting()
    paused_until: str | None = setting(optional(instant()), None)
    """Until this time, block lists and `blocked_names` block nothing, in any view. Schedules, safe
    search and `zones` stay in force."""
    pause_keeps_own_rules: bool | None = setting(optional(boolean()), None)
    """If this is false, a pause also lifts the rules of views and devices."""
    filter_aaaa: bool = setting(boolean(), False)
    """Remove AAAA records from all resolved answers, so that clients use IPv4."""
    filter_aaaa_names: tuple[str, ...] = setting(list_of(whole_domain()), [])
    """Resolved answers for these domains have no AAAA records."""
    safe_search: bool = setting(boolean(), False)
    """Make search engines and YouTube hide adult content."""
    safe_search_youtube: bool = setting(boolean(), True)
    """With safe search, also turn on YouTube's restricted mode."""
    canary_domains: bool = setting(boolean(), True)
    """Tell clients with blocking not to bypass the resolver through Firefox's DNS over HTTPS or
    iCloud Private Relay."""
    time_zone: str | None = setting(optional(time_zone()), None)
    """Schedules follow this time zone, such as `Europe/Oslo`. The first schedule sets it to the
    machine's time zone."""
    rewrite_signed: bool = setting(boolean(), True)
    """Apply block lists and policy zones even if a client asks for signatures (DO). Otherwise any
    client can reach blocked names in signed zones."""

    def has_common_list(self, entry: str) -> bool:
        """Return whether *entry* is among the block lists or allow lists for all clients."""
        return has_list((*self.block_lists, *self.allow_lists), entry)

    def find_ineffective(self) -> Iterator[Problem]:
        """Yield the keys that have no effect because of other keys (see `ineffective`)."""
        has_own_networks = set(self.private_networks) not in (set(PRIVATE_NETWORKS), set())
        if has_own_networks and not self.rebinding_protection:
            what = "answers with addresses in these networks are not filtered."
            yield Problem(
                "private_networks", what, "Set recursion.policy.rebinding_protection to true."
            )
        if self.rebinding_protection and not self.private_networks:
            what = "no address is filtered, because private_networks is empty."
            yield Problem("rebinding_protection", what, "List the internal networks there.")
        if self.blocking_addresses and self.blocking_mode != "address":
            what = "blocked names don't get these addresses."
            yield Problem(
                "blocking_addresses", what, "Set recursion.policy.blocking_mode to address."
            )
        if self.blocking_mode == "address" and not self.blocking_addresses:
            what = "blocked names get empty answers, because blocking_addresses is empty."
            yield Problem("blocking_mode", what, "List the addresses there.")
        listed = {f"{entry.removesuffix('.')}." for entry in self.block_lists}
        for zone in self.zones:
            if zone.name in listed and zone.action in ("watch", "passthru"):
                what = f"{zone.name} blocks nothing, because its action in zones is {zone.action}."
                yield Problem("block_lists", what, "Remove it from zones, or from block_lists.")


def policy_shape() -> Shape:
    """Return the parser for `recursion.policy`, which rejects a policy zone that is listed
    twice."""
    inner = section_shape(PolicySection)

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        found = inner.read(value, path, reading)
        if found is UNREADABLE:
            return found
        names = [zone.name for zone in found.zones]
        twice = sorted({name for name in names if names.count(name) > 1})
        if twice:
            return reading.refuse(f"{path}.zones", f"{twice[0]} is listed twice.")
        return found

    return Shape(inner.expected, read)
