"""A program-independent model of another nameserver's configuration."""

import ipaddress
import re
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import count
from typing import Any, Final, Protocol

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.contents import ZoneContents
from dns_node.integrations.importing.model.clients import EVERYBODY, Addresses, Clients
from dns_node.integrations.importing.model.differences import Difference, Gap
from dns_node.integrations.importing.model.geo_records import DynamicAnswers
from dns_node.integrations.importing.model.key_store import KeyStore
from dns_node.transfers.tsig_key import TsigKeyText
from dns_node.wire.names import ParseError, name_text, parse_name
from dns_node.wire.rrset import WireName

FILES_MAX: Final = 10_000
"""Maximum number of files that a configuration may include."""

ReadFiles = Callable[[str], Sequence[tuple[str, str]]]
"""Returns the path and text of each file that matches a glob pattern. Raises InputError if a file
can't be read, or if a path without wildcards does not exist."""
ReadOctets = Callable[[str], bytes | None]
"""Returns the contents of a file, or None if it does not exist. Raises InputError if it can't be
read."""


@dataclass(frozen=True, slots=True)
class Grant:
    """Permission for the operation *verb* (transfer, update or notify), for clients that are in
    *networks* and sign with *key*. *names* and *types* restrict updates. An empty field means no
    restriction.

    A zone's grants are ordered: of those with the client's key ('' if it has none), the first that
    matches decides. It refuses the request if it *is_denial*. *needs_tls* restricts a grant to
    encrypted connections.

    A grant with *principals* is for the Kerberos clients that match these patterns. Its *key* names
    the account that gets such grants; a denial of that account without principals is for them all.
    """

    verb: str
    networks: tuple[str, ...] = ()
    key: str = ""
    names: tuple[str, ...] = ()
    types: tuple[str, ...] = ()
    is_denial: bool = False
    needs_tls: bool = False
    principals: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class OtherServer:
    """A server to transfer from or to notify: IP address, port, and the name of a TSIG key."""

    host: str
    port: int = 53
    key: str = ""

    @property
    def with_port(self) -> str:
        """The server as ``host:port``, with an IPv6 address in brackets."""
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    def __str__(self) -> str:
        return f"{self.with_port} with key {self.key}" if self.key else self.with_port


class ZoneDatabase(Protocol):
    """A database of the old server that supplements or replaces a zone file."""

    def read(
        self, apex: WireName, place: Callable[[str], str], read_file: Callable[[], ZoneContents]
    ) -> ZoneContents:
        """Return the current contents of the zone at *apex*; raises InputError. *place* returns the
        actual path of a file of the old server, and *read_file* reads the zone file."""


@dataclass(frozen=True, slots=True)
class ConfiguredZone:
    """A zone as configured on the old server: either a *file* with its contents, or the *primaries*
    of a secondary zone. If the records are inline in the configuration, they are in *text*, and
    *file* describes their location.

    *where* is the zone's position in the configuration. Relative includes in the zone file are
    resolved against *include_dir* ('' for the directory of the file).

    If the contents differ between clients, the variants are in *versions*. Clients without a
    variant get this zone, unless it *is_private*. *tailoring* holds the geo records and pools that
    the configuration adds to the file.
    """

    apex: WireName
    where: str
    file: str = ""
    include_dir: str = ""
    primaries: tuple[OtherServer, ...] = ()
    grants: tuple[Grant, ...] = ()
    notified: tuple[OtherServer, ...] = ()
    text: str = ""
    versions: tuple[Version, ...] = ()
    is_private: bool = False
    tailoring: DynamicAnswers = DynamicAnswers()
    key_store: KeyStore | None = None
    """The location of the DNSSEC keys, if the old server signs the zone."""
    is_raw: bool = False
    """Whether *file* is in BIND's raw format."""
    journal: str = ""
    """The path at which BIND keeps changes that are not yet in *file*."""
    database: ZoneDatabase | None = None
    inherited: frozenset[str] = frozenset()
    """The verbs whose grants all come from the server's defaults, which any new zone gets too."""
    is_catalog: bool = False
    """Whether the zones that this secondary zone lists (RFC 9432) come from its primaries too."""
    old_view: str = field(default="", compare=False)
    """The name of the BIND view that has this zone, as it is written in ``named.conf``."""
    note: str = ""
    """The attributes that PowerDNS keeps for the zone, such as its account, as a stored note."""

    @property
    def has_public_base(self) -> bool:
        """Whether all clients in no view get this zone, even if it is hidden from some views."""
        return not self.is_private or any(each.is_for_everybody for each in self.versions[:1])


@dataclass(frozen=True, slots=True)
class Version:
    """The variant of a *zone* that the clients of *view* get ('' for clients in no view). *among*
    further restricts it to some addresses; None means no restriction."""

    view: str
    zone: ConfiguredZone
    among: Addresses | None = None

    @property
    def is_for_everybody(self) -> bool:
        """Whether all clients in no view get this variant."""
        return not self.view and self.among in (None, EVERYBODY)


@dataclass(frozen=True, slots=True)
class OtherView:
    """A view of the old server. The *clients* of different views have no address in common.
    *settings* are additional keys for the view's entry in our setting `views`."""

    name: str
    where: str
    clients: Clients
    settings: Mapping[str, Any] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class OtherConfiguration:
    """The parsed configuration of the old server. *settings* are the equivalent dns-node settings;
    *left* lists what could not be imported."""

    zones: tuple[ConfiguredZone, ...] = ()
    keys: tuple[TsigKeyText, ...] = ()
    settings: Mapping[str, Any] = field(default_factory=dict)
    left: tuple[Problem, ...] = ()
    views: tuple[OtherView, ...] = ()
    dropped: Addresses = Addresses()
    """The addresses to which the old server sends no reply at all."""


def view_name(text: str, taken: Collection[str] = ()) -> str:
    """Return a valid view name derived from *text* that is not in *taken*."""
    name = re.sub("[^a-z0-9_]+", "-", text.lower()).strip("-_")[:58] or "view"
    return next(each for n in count(1) if (each := f"{name}-{n}" if n > 1 else name) not in taken)


def read_apex(text: str, where: str) -> WireName:
    """Parse the zone name *text*. Raises InputError with the location *where* if the name is
    invalid."""
    try:
        return parse_name(text)
    except ParseError as error:
        raise InputError([Problem(where, f"{error}.")]) from None


def read_network(text: str) -> str | None:
    """Return the address or network *text* in canonical form, or None if it is invalid. Trailing
    IPv4 octets may be omitted, as in ``10/8``."""
    address, slash, length = text.partition("/")
    if slash and ":" not in address:
        address += ".0" * (3 - address.count("."))
    try:
        network = ipaddress.ip_network(f"{address}{slash}{length}", strict=False)
    except ValueError:
        return None
    return str(network.network_address) if network.num_addresses == 1 else str(network)


def read_server(host: str, port: str = "", key: str = "") -> OtherServer | None:
    """Return the server at *host*, or None if *host* is not an IP address."""
    try:
        address = str(ipaddress.ip_address(host))
    except ValueError:
        return None
    return OtherServer(address, int(port) if port.isdigit() else 53, key)


class ZoneProblem(Difference, frozen=True, kw_only=True):
    """A problem with the zone at *apex*; *text* is the message without the zone's name, for
    grouping."""

    apex: WireName
    text: str


class ProblemReporter(Protocol):
    """Callback that records *what* could not be imported and *where* it is configured, with the
    zone's *apex* if only one zone is affected, and the *gap* that this leaves."""

    def __call__(
        self,
        where: str,
        what: str,
        apex: WireName | None = None,
        *,
        gap: Gap | None = None,
        is_exposing: bool = False,
    ) -> None: ...


def zone_problem(
    where: str, apex: WireName, text: str, hint: str = "", *, gap: Gap | None = None
) -> ZoneProblem:
    """Return a `ZoneProblem` for the zone at *apex*, whose message is *text* prefixed with the
    zone's name. *where* is the location in the configuration."""
    return ZoneProblem(
        where, f"zone {name_text(apex)}: {text}", hint, apex=apex, text=text, gap=gap
    )


def report_into(left: list[Problem]) -> ProblemReporter:
    """Return a callback that records what can't be imported by appending to *left*."""

    def leave(
        where: str,
        what: str,
        apex: WireName | None = None,
        *,
        gap: Gap | None = None,
        is_exposing: bool = False,
    ) -> None:
        if apex is None:
            left.append(Difference(where, what, gap=gap, is_exposing=is_exposing))
        else:
            left.append(zone_problem(where, apex, what, gap=gap))

    return leave


def signing_problem(where: str, apex: WireName, program: str) -> ZoneProblem:
    """Return the warning for a zone that *program* signs, but whose keys are not imported."""
    return zone_problem(
        where,
        apex,
        f"signed by {program}, and only the unsigned contents are imported. If there "
        "is a DS record, validating resolvers will reject the answers after the switch.",
        'To keep it signed, see "Take over a signed zone" in docs/guides/dnssec.md.',
    )


def read_place(text: str, key: str = "") -> OtherServer | None:
    """Return the server in ``192.0.2.1@53``, as NSD and Knot DNS write it; None for other text."""
    host, _, port = text.partition("@")
    return read_server(host, port, key)
