"""The keys of one node: its addresses, its role and its zone files."""

import ipaddress
from dataclasses import dataclass
from typing import Any

from dns_node.config.address import Address
from dns_node.config.section import section_shape
from dns_node.config.typed_values import (
    ParseContext,
    Shape,
    address,
    choice,
    file_path,
    list_of,
    optional,
    plain_name,
    setting,
    shown_json,
    text,
)


@dataclass(frozen=True, slots=True)
class ZoneFile:
    """A zone file that the node loads and keeps in sync, or a glob pattern for several such
    files."""

    file: str = setting(file_path("a path or a glob"))
    """The file, or a pattern for several."""
    origin: str | None = setting(optional(plain_name(text("a domain name"))), None)
    """The name of the zone, if neither `$ORIGIN` nor the file name gives it. A file may be listed
    with several origins."""


def zone_file() -> Shape:
    """Return the parser for an entry of `zone_files`: a path, or an object with the keys `file` and
    `origin`."""
    inner = section_shape(ZoneFile)

    def read(value: object, path: str, reading: ParseContext) -> object:
        return inner.read({"file": value} if isinstance(value, str) else value, path, reading)

    return Shape('a path, a glob or {"origin": …, "file": …}', read)


def source_address() -> Shape:
    """Return the parser for an IP address of this machine, without a port."""
    expected = 'an IP address like "192.0.2.1" or "2001:db8::1"'

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        try:
            address = ipaddress.ip_address(str(value).removeprefix("[").removesuffix("]"))
        except ValueError:
            hint = 'Write the address alone, without a port. For "*" or "any", write "0.0.0.0".'
            return reading.refuse(path, f"expected {expected}, found {shown_json(value)}.", hint)
        is_mapped = getattr(address, "ipv4_mapped", None) is not None
        if address.is_multicast or address.is_link_local or is_mapped or "%" in value:
            what = f"{shown_json(value)} can't be the source of connections to other servers."
            return reading.refuse(path, what, "Write an IPv4 or IPv6 address that they can reach.")
        return str(address)

    return Shape(expected, read)


@dataclass(frozen=True, slots=True)
class NodeEntry:
    """One node under `nodes`; the key is its id."""

    raft_loc: Address = setting(
        address(is_wildcard_allowed=False, may_be_name=True), needs_restart=True
    )
    """The address at which the other nodes reach this one (TCP with TLS 1.3). A name is looked up
    at each connection. A cluster of one listens here only while a join token is valid."""
    query_loc: tuple[Address, ...] = setting(
        list_of(address(is_wildcard_allowed=True), may_be_single=True), needs_restart=True
    )
    """The addresses for DNS over UDP and TCP. On a wildcard address, replies come from the address
    that was queried. If the machine does not have an address yet, the node answers there once it
    appears. Every node except a witness needs this key."""
    raft_listen: Address | None = setting(
        optional(address(is_wildcard_allowed=True)), None, needs_restart=True
    )
    """Where the node listens for the other nodes, if not at `raft_loc`. Behind NAT, for example,
    `0.0.0.0:4321`. The container image falls back to all addresses by itself."""
    tls_loc: tuple[Address, ...] = setting(
        list_of(address(is_wildcard_allowed=True), may_be_single=True), [], needs_restart=True
    )
    """DNS over TLS (RFC 7858), usually on port 853."""
    https_loc: tuple[Address, ...] = setting(
        list_of(address(is_wildcard_allowed=True), may_be_single=True), [], needs_restart=True
    )
    """DNS over HTTPS (RFC 8484) at `/dns-query`, usually on port 443."""
    quic_loc: tuple[Address, ...] = setting(
        list_of(address(is_wildcard_allowed=True), may_be_single=True), [], needs_restart=True
    )
    """DNS over QUIC (RFC 9250), usually on UDP port 853."""
    http3_loc: tuple[Address, ...] = setting(
        list_of(address(is_wildcard_allowed=True), may_be_single=True), [], needs_restart=True
    )
    """DNS over HTTP/3 at `/dns-query`, usually on UDP port 443."""
    kv_loc: tuple[Address, ...] = setting(
        list_of(address(is_wildcard_allowed=True), may_be_single=True), [], needs_restart=True
    )
    """The key-value protocol (TCP). Addresses other than loopback also need `access.kv`."""
    http_loc: tuple[Address, ...] = setting(
        list_of(address(is_wildcard_allowed=True), may_be_single=True), [], needs_restart=True
    )
    """The HTTP interface and the web page. Other machines must use HTTPS, on the same port."""
    metrics_loc: tuple[Address, ...] = setting(
        list_of(address(is_wildcard_allowed=True), may_be_single=True), [], needs_restart=True
    )
    """Metrics and health checks, without authentication."""
    directadmin_loc: tuple[Address, ...] = setting(
        list_of(address(is_wildcard_allowed=True), may_be_single=True), [], needs_restart=True
    )
    """The interface for DirectAdmin servers (HTTP and HTTPS), usually on port 2222."""
    source_addresses: tuple[str, ...] = setting(
        list_of(source_address(), may_be_single=True), [], needs_restart=True
    )
    """The IPv4 and IPv6 addresses from which the node sends NOTIFY, transfers zones and checks
    other servers. `0.0.0.0` and `::` let the operating system choose. If you list no address for
    IPv4 or for IPv6, the node first tries the address in `query_loc`."""
    data_dir: str | None = setting(optional(file_path("a directory")), None, needs_restart=True)
    """Overrides the general `data_dir`."""
    role: str = setting(choice("voter", "witness", "learner", "edge"), "voter", needs_restart=True)
    """Only voters vote and count towards the majority. A witness is a voter that answers no DNS and
    lets others lead. A learner keeps the Raft log but has no vote. An edge has neither the log nor
    a vote. To make a learner a voter, change its role in its own configuration and in the leader's.
    For any other change, remove the node and let it join again."""
    zone_files: tuple[ZoneFile, ...] = setting(list_of(zone_file()), [])
    """Zone files that this node loads when it starts and reads again on `RELOAD`."""


def member_role(role: str) -> str:
    """Return the membership role for a configured *role*: a witness counts as a voter."""
    return "voter" if role == "witness" else role


@dataclass(frozen=True, slots=True)
class NodeSettings:
    """The effective settings of one node.

    *encrypted* holds its addresses for encrypted DNS, by transport. *zone_files* are the zone files
    that it manages: first the top-level ones, then those in its own entry. *server_id* is its name
    in id.server and NSID answers.
    """

    id: str
    raft_loc: Address
    raft_listen: Address
    query_loc: tuple[Address, ...]
    encrypted: dict[str, tuple[Address, ...]]
    kv_loc: tuple[Address, ...]
    http_loc: tuple[Address, ...]
    metrics_loc: tuple[Address, ...]
    directadmin_loc: tuple[Address, ...]
    data_dir: str
    role: str
    zone_files: tuple[ZoneFile, ...]
    server_id: str | None
    source_addresses: tuple[str, ...] = ()

    @property
    def is_witness(self) -> bool:
        """Whether the node only votes and serves no DNS."""
        return self.role == "witness"

    @property
    def is_reachable(self) -> bool:
        """Whether other machines can query the node."""
        places = (*self.query_loc, *(place for each in self.encrypted.values() for place in each))
        return not all(place.is_loopback for place in places)

    @property
    def hosts(self) -> tuple[str, ...]:
        """The addresses at which clients reach the node, to be listed in its certificate."""
        encrypted = [place for places in self.encrypted.values() for place in places]
        found = (*self.http_loc, *self.directadmin_loc, *encrypted)
        places = (*found, *self.query_loc) if encrypted else found
        return tuple(dict.fromkeys(place.host for place in places if not place.is_wildcard))

    @property
    def listeners(self) -> dict[str, tuple[Address, ...]]:
        """The addresses on which the node process listens, by service name."""
        return {
            "kv": self.kv_loc,
            "http": self.http_loc,
            "metrics": self.metrics_loc,
            "directadmin": self.directadmin_loc,
        }
