"""`respond`, the Python implementation that decides the answer to every request.

Datagrams that are not requests are dropped.  The rest are checked in this order: opcode, question
format, signature, EDNS, client, class, type.  Only then are the zones searched.

A request with a well-formed COOKIE option gets one in every reply, whether or not its server cookie
was valid (RFC 7873 section 5.2.3).  `rate_limit` exempts clients with a valid cookie.

Clients for which `AnswerSettings.may_recurse` is true see RA.  If they set RD, names outside our
zones are resolved for them (`Recurse`), as are names below a zone cut or below a route that is
closer than our zone.  Other clients get a referral, our zone's data, or REFUSED.
"""

import struct
from functools import lru_cache
from typing import Final

import msgspec

from dns_node.config.devices_section import (
    ROAMING_ID_CHARACTERS_MIN,
    Devices,
    Sender,
    hash_id,
    is_hashed_id,
)
from dns_node.config.worker_settings import Identity, WorkerSettings
from dns_node.diagnostics.errors import WireError
from dns_node.dns.answer.access import ANYONE, NOBODY, Networks
from dns_node.dns.answer.closest_zone import NO_ROUTES, closest_zone_for, served_zone
from dns_node.dns.answer.cookies import NO_SECRETS, CookieSecrets, answer_cookie
from dns_node.dns.answer.denial import HashCollisionError
from dns_node.dns.answer.designation import OWNER, Designation, build_designation, designate
from dns_node.dns.answer.dns64 import Prefix, Prefixes, rewrite
from dns_node.dns.answer.domain_sets import NO_SETS, DomainSets, RoutedDomains
from dns_node.dns.answer.edns import compose_opt, reply_size_octets_max
from dns_node.dns.answer.lookup import Scope
from dns_node.dns.answer.neighbours import NO_NEIGHBOURS, Neighbours
from dns_node.dns.answer.pool_answer import PoolClient
from dns_node.dns.answer.query import Query, parse
from dns_node.dns.answer.rate_limit import Kind
from dns_node.dns.answer.round_robin import rotate_addresses
from dns_node.dns.answer.sections import ANSWER, AUTHORITY, Sections, compose, failure
from dns_node.dns.answer.signatures import BadSignature, check_signature
from dns_node.dns.answer.views import NO_VIEWS, FindPlace, Views, unknown_place
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.wire.client_subnet import Subnet, parse_subnet
from dns_node.wire.codes import (
    AA,
    AD,
    BADCOOKIE,
    CD,
    CHAOS,
    FORMERR,
    HEADER_SIZE_OCTETS,
    IN,
    NOERROR,
    NOTAUTH,
    NOTIMP,
    NXDOMAIN,
    OPCODE_MASK,
    QR,
    QUERY,
    RA,
    RD,
    REFUSED,
    SERVFAIL,
    TC,
)
from dns_node.wire.edns import Edns
from dns_node.wire.edns_codes import (
    CLIENT_SUBNET,
    COOKIE,
    INVALID_DATA,
    INVALID_QUERY_TYPE,
    NOT_READY,
    OTHER_ERROR,
    PROHIBITED,
)
from dns_node.wire.names import ROOT, parse_name
from dns_node.wire.netblock import address_octets
from dns_node.wire.router_options import parse_client_address, parse_client_mac
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import (
    AAAA,
    ANY,
    AXFR,
    IXFR,
    MAILA,
    MAILB,
    NXNAME,
    OPT,
    PTR,
    SVCB,
    TKEY,
    TSIG,
    TXT,
)
from dns_node.wire.transport import UDP, Transport

_COPIED: Final = OPCODE_MASK | RD | CD
"""Header bits copied from the query to the reply: opcode, RD and CD.  AD and Z stay 0."""

_HEADER: Final = struct.Struct("!5H")
"""The flags and the four counts of a message."""

IDENTITY_SIZE_OCTETS_MAX: Final = 128
"""Maximum size of the NSID, so that an error reply with the longest question fits in 512 octets."""

_TYPES_WITHOUT_DATA: Final = {
    0: FORMERR,  # reserved (RFC 6895 section 3.1)
    OPT: FORMERR,
    NXNAME: FORMERR,  # RFC 9824 section 3.5
    TKEY: REFUSED,
    TSIG: FORMERR,
    IXFR: REFUSED,
    AXFR: REFUSED,
    MAILB: NOTIMP,  # obsolete
    MAILA: NOTIMP,  # obsolete
}


class Client(msgspec.Struct, frozen=True, gc=False):
    """The sender of a query: its source address, port and transport.  Behind a trusted proxy, the
    address and port are those that the proxy reports.

    - *signature_octets*: the size of the reply's TSIG record; 0 until the query's TSIG is verified.
    - *is_weak_tls*: the connection uses TLS, but does not meet the requirements for transfers.
    - *key_name*: the key of the verified signature, if any.
    - *view_name*: the view of that key or of the address, which controls private zones and
      recursion.  `respond` sets it on the client in the decision that it returns.
    - *may_update*: the key may update the queried zone, so it reads the same records that it writes
      (`Views.records_for`).
    - *may_transfer*: the client may transfer the queried zone; None until that has been checked.
    - *claimed_id*: the device id in the DoH path or the TLS server name. Anybody can send any id.
    - *is_own*: the node asks for itself, so the reply is not counted, logged or rotated.

    `respond` and `identify` also set these fields, which are '' if they don't apply:

    - *forwarded_address*, *mac*: the client that a router in `access.routers` has named.
      Otherwise, *mac* comes from the neighbour table.
    - *device_id*: *claimed_id*, if it is listed and counts at this address.
    - *device*: the client's name in the setting `devices`.
    """

    address: str
    port: int
    transport: Transport = UDP
    signature_octets: int = 0
    is_weak_tls: bool = False
    key_name: WireName | None = None
    view_name: str = ""
    may_update: bool = False
    claimed_id: str = ""
    forwarded_address: str = ""
    mac: str = ""
    device_id: str = ""
    device: str = ""
    is_own: bool = False
    may_transfer: bool | None = None

    @property
    def real_address(self) -> str:
        """The address that a listed router has named, or else the source address."""
        return self.forwarded_address or self.address

    @property
    def sender(self) -> Sender:
        """Everything that may identify the client's device."""
        return Sender(self.real_address, self.mac, self.device_id)

    def reply_size_limit(self, edns: Edns | None) -> int:
        """Return the maximum size of the reply to a query with *edns*, leaving room for its
        TSIG."""
        return reply_size_octets_max(edns, self.transport) - self.signature_octets


class AnswerSettings(msgspec.Struct, frozen=True):
    """The inputs of `respond`: *config*, values derived from it, and runtime state.

    - *query*: the clients that may send queries at all.
    - *recursion*: the clients among them that are allowed recursion.
    - *designated*: the encrypted listeners advertised to recursive clients.
    - *routes*: the suffixes that are forwarded to other servers for recursive clients.
    - *dns64*: the DNS64 prefixes for recursive clients.
    - *expired*: the apexes of expired secondary zones and of damaged zones, which get SERVFAIL.
    - *internal*: the apexes of the zones that the settings use as catalogs or policy zones.
    - *cookie_secrets*: without any, COOKIE options are ignored.
    - *has_relay*: a process is available to handle `Relay` decisions.
    """

    config: WorkerSettings = WorkerSettings(identity=Identity(version=None, server_id=None))
    query: Networks = ANYONE
    recursion: Networks = NOBODY
    cookie_secrets: CookieSecrets = NO_SECRETS
    designated: Designation | None = None
    has_relay: bool = False
    expired: frozenset[WireName] = frozenset()
    routes: frozenset[WireName] = frozenset()
    dns64: Prefixes = ()
    views: Views = NO_VIEWS
    client_subnet: Networks = NOBODY
    routers: Networks = NOBODY
    has_resolver: bool = True
    neighbours: Neighbours = NO_NEIGHBOURS
    domain_sets: DomainSets = NO_SETS
    internal: frozenset[WireName] = frozenset()

    def may_be_named(self, client: Client) -> bool:
        """Return whether more than its address may identify *client*, because it is a listed router
        or a neighbour, or has sent a listed id."""
        has_id = bool(client.claimed_id) and self.views.has_id(self.id_of(client))
        address = client.address
        return has_id or self.routers.lists(address) or bool(self.neighbours.mac_of(address))

    def id_of(self, client: Client) -> str:
        """Return the id that *client* claims, hashed if the settings list it so. Hashes are not
        secret, so a client that sends one gets the hash of that hash, which nothing lists."""
        if len(claimed := client.claimed_id) < ROAMING_ID_CHARACTERS_MIN:
            return claimed
        hashed = hash_id(claimed)
        return hashed if is_hashed_id(claimed) or self.views.has_id(hashed) else claimed

    def may_use_mac(self, address: str, mac: str) -> bool:
        """Return whether the neighbour at *address* is identified by its *mac*.

        A host on any link, including the provider's, can take any MAC address. So it adds private
        zones only at an address that is trusted with the resolver.
        """
        views = self.views
        if (wanted := views.by_identifier.get(mac)) is None:
            return True
        present = views.name_of(address)
        adds_zones = not views.private_zones_of(wanted) <= views.private_zones_of(present)
        return not adds_zones or self.may_recurse(Client(address, 0, view_name=present))

    def may_recurse(self, client: Client) -> bool:
        """Return whether *client* is allowed recursion.  Its view's setting overrides
        `recursion`."""
        override = self.views.recursion.get(client.view_name)
        if override is None:
            override = bool(client.device_id) or self.recursion.lists(client.address)
        return self.has_resolver and override

    def routes_of(self, view_name: str) -> RoutedDomains:
        """Return the domain suffixes that are forwarded for the clients of *view_name*."""
        return RoutedDomains(self.views.routes.get(view_name, self.routes), self.domain_sets)

    @property
    def identity(self) -> bytes:
        """The server ID for NSID and id.server; empty if it is hidden."""
        return (self.config.identity.server_id or "").encode()

    @property
    def version(self) -> bytes:
        """The text for version.bind; empty if it is hidden."""
        return (self.config.identity.version or "").encode()


def answer_settings(
    config: WorkerSettings, find_place: FindPlace = unknown_place
) -> AnswerSettings:
    """Build the answer settings from *config*; *find_place* queries the geo database."""
    return AnswerSettings(
        config=config,
        query=Networks(config.access.query),
        recursion=Networks(config.access.recursion),
        routes=frozenset(parse_name(route.suffix) for route in config.recursion.routes),
        designated=build_designation(config.encrypted_dns.name, config.ports),
        dns64=tuple(map(Prefix, config.recursion.policy.dns64)),
        views=Views(config.views, find_place, Devices(config.devices), config.device_rules),
        client_subnet=Networks(config.access.client_subnet),
        routers=Networks(config.access.routers),
        internal=frozenset(map(parse_name, config.internal_zones)),
    )


class Reply(msgspec.Struct, frozen=True, gc=False):
    """A finished reply to send to the client.

    *kind*, *subject* and *view_number* (`Views.number_of`) select its rate limiting account.
    *has_cookie* means that the reply has a COOKIE option.  *has_good_cookie* means that the query
    had a valid server cookie, which proves that its source address is not spoofed.
    """

    octets: bytes
    kind: Kind = Kind.ERROR
    subject: WireName = b"\0"
    has_cookie: bool = False
    has_good_cookie: bool = False
    view_number: int = 0

    @property
    def may_repeat(self) -> bool:
        """Whether the reply is exempt from the rate limit on identical answers.

        This is true of replies with RA, except errors. They go to stub resolvers, which have no
        cache and so repeat queries for our own names as often as for resolved ones.
        """
        return self.kind is not Kind.ERROR and bool(self.octets[3] & RA)


class Shape(msgspec.Struct, frozen=True, gc=False, cache_hash=True):
    """What the header and the OPT record of a reply say about its records.

    *flags* has the rcode, AA, TC and AD, and *error* is the code of an extended error. The next
    three fields are as in `Reply` and `Sections`. A reply that *is_resolved* comes from the
    resolver, which counts its uses under *tag*.
    """

    flags: int
    answers: int
    authorities: int
    additionals: int
    error: int | None
    kind: Kind = Kind.ERROR
    depends_on_view: bool = False
    depends_on_location: bool = False
    is_resolved: bool = False
    tag: int = 0


shape_of: Final = lru_cache(256)(Shape)
"""Returns a `Shape` that many replies share."""


class Body(msgspec.Struct, frozen=True, gc=False):
    """A reply from the end of the question's name up to the OPT record. Unless it *is_whole*, some
    of its *records* did not fit."""

    shape: Shape
    records: bytes
    is_whole: bool


class Recurse(msgspec.Struct, frozen=True, gc=False):
    """A decision to resolve the question recursively for *client*.

    *name* is resolved with the type and class of *query*.  It is the question name, or the target
    of the aliases from our own zones in *local*.  *cookie* is the data of the reply's COOKIE
    option, or empty; *has_good_cookie* is as in `Reply`.  *waited_s* is the time that the query has
    already spent on the fast path.  *subnet* is the data of the reply's Client Subnet option, which
    is sent only if *local* contains aliases.
    """

    query: Query
    name: WireName
    local: Sections
    client: Client
    cookie: bytes = b""
    has_good_cookie: bool = False
    waited_s: float = 0.0
    subnet: bytes = b""
    handover: object = None
    """The progress of the native core, if the question has fallen back from it."""


class Relay(msgspec.Struct, frozen=True, gc=False):
    """A decision to pass the request to the process that handles transfers and updates and holds
    the TSIG keys (`features.transfers.processes`).  Its reply is one message, or possibly several
    over a stream transport."""

    client: Client


class Signed(msgspec.Struct, frozen=True, gc=False):
    """A decision to have the request's TSIG record verified by the process that holds the keys.

    If the signature is valid, `respond` is called again with `Client.signature_octets` set, and the
    reply is signed (RFC 8945 section 5.3). That process also knows the rules for transfers, so an
    unsigned query for an internal zone takes the same way, and gets `Client.may_transfer`.
    """

    client: Client


class Drop(msgspec.Struct, frozen=True, gc=False):
    """A decision to send nothing: the message is not a request, or a reply would be
    undeliverable."""


DROP: Final = Drop()

Decision = Reply | Relay | Signed | Recurse | Drop
"""The ways to answer a request."""


def respond(
    octets: bytes,
    snapshot: ZoneSnapshot | None,
    client: Client,
    now_s: float,
    settings: AnswerSettings = AnswerSettings(),  # noqa: B008 (it is immutable)
) -> Decision:
    """Decide how to answer the request *octets* from the zones in *snapshot*.

    *snapshot* is None while there is no store yet.  Malformed input never raises.  Exceptions from
    the snapshot propagate, and the caller should then answer with `respond_servfail`.  *now_s* is
    the Unix time, used for cookies and round robin.
    """
    exchange = _begin(octets, client, now_s, settings)
    if not isinstance(exchange, Exchange):
        return exchange
    if (decision := _decide_without_lookup(exchange, octets, snapshot)) is not None:
        return decision
    assert snapshot is not None
    query, client = exchange.query, exchange.client
    sections = exchange.search(
        exchange.zones_of(snapshot), query.qname, query.message_id, client.port
    )
    if sections.is_withheld and settings.has_relay and client.may_transfer is None:
        return Signed(client)
    if sections.onward is not None:
        return exchange.recurse(query, client, sections)
    return exchange.reply(sections)


def begin_lookups(
    octets: bytes, snapshot: ZoneSnapshot, client: Client, now_s: float, settings: AnswerSettings
) -> "Exchange | None":
    """Return the exchange for all queries of *client* that equal *octets* except for their ID and
    their name. Return None unless `respond` answers these by `Exchange.search`."""
    exchange = _begin(octets, client, now_s, settings)
    if not isinstance(exchange, Exchange):
        return None
    # Other records may have compression pointers, whose validity depends on the name.
    if octets[6:12] != b"\0\0\0\0\0%c" % (exchange.query.edns is not None):
        return None
    return exchange if _decide_without_lookup(exchange, octets, snapshot) is None else None


def _decide_without_lookup(
    exchange: "Exchange", octets: bytes, snapshot: ZoneSnapshot | None
) -> Decision | None:
    """Return the decision for a request that is not answered by a search of the zones."""
    query, client, settings = exchange.query, exchange.client, exchange.settings
    refusal = _find_refusal(exchange)
    if query.has_tsig and not client.signature_octets:
        if not settings.has_relay:
            return _refuse_signature(octets, exchange.now_s)
        if refusal is not None or not _is_relayed(query):
            return Signed(client)
    if refusal is not None:
        return refusal
    if settings.has_relay and _is_relayed(query) and not client.signature_octets:
        return Relay(client)
    if query.opcode != QUERY:
        zones = None if snapshot is None else exchange.zones_of(snapshot)
        return exchange.error(_rcode_of_opcode(query, zones))
    if query.qclass != IN:
        return _respond_other_class(exchange)
    rcode = _TYPES_WITHOUT_DATA.get(query.qtype)
    if rcode is not None:
        return exchange.error(rcode, INVALID_QUERY_TYPE if rcode == FORMERR else None)
    return exchange.error(REFUSED, NOT_READY) if snapshot is None else None


def respond_servfail(
    octets: bytes, client: Client, now_s: float, settings: AnswerSettings
) -> Reply | Drop:
    """Return the SERVFAIL reply for a query that could not be answered because of an internal
    error."""
    exchange = _begin(octets, client, now_s, settings)
    return exchange.error(SERVFAIL, OTHER_ERROR) if isinstance(exchange, Exchange) else exchange


def respond_limited(
    octets: bytes, client: Client, now_s: float, settings: AnswerSettings
) -> Reply | Drop:
    """Return the short reply that replaces a rate-limited answer (`rate_limit.Verdict.SLIP`).

    It lets a real client prove its address by retrying: a client that supports cookies gets
    BADCOOKIE with a valid cookie (RFC 7873 section 5.2.3), and any other gets TC and retries over
    TCP.  Apart from that cookie, the reply is no longer than the query.
    """
    exchange = _begin(octets, client, now_s, settings)
    if not isinstance(exchange, Exchange):
        return exchange
    exchange.nsid = b""
    if exchange.cookie:
        return exchange.error(BADCOOKIE)
    return exchange.error(NOERROR, flags=TC)


def find_view_name(
    octets: bytes, client: Client, settings: AnswerSettings, *, is_from_zones: bool = True
) -> str:
    """Return the name of the view that determines the answer to the request *octets* of *client*.

    Client Subnet affects only answers from our own zones (*is_from_zones*).  For other answers the
    result is the client's own view, whose block lists and permissions apply.
    """
    exchange = _begin(octets, client, 0.0, settings)
    if not isinstance(exchange, Exchange):
        return settings.views.name_of(client.address)
    return exchange.records_of if is_from_zones else exchange.client.view_name


def identify(octets: bytes, client: Client, settings: AnswerSettings) -> Client:
    """Return *client* with its view and its device, as `respond` determines them for the request
    *octets*."""
    exchange = _begin(octets, client, 0.0, settings)
    if isinstance(exchange, Exchange):
        return exchange.client
    return msgspec.structs.replace(client, mac=settings.neighbours.mac_of(client.address))


def needs_mac(octets: bytes, client: Client, settings: AnswerSettings) -> bool:
    """Return whether the request *octets* must wait until the MAC address of *client* is known.
    Transfers, updates and requests that are refused in any view don't."""
    if not settings.neighbours.is_unresolved(client.address):
        return False
    exchange = _begin(octets, client, 0.0, settings)
    if not isinstance(exchange, Exchange):
        return False
    return not _is_relayed(exchange.query) and _find_refusal(exchange) is None


def _identify(client: Client, edns: Edns | None, settings: AnswerSettings) -> Client:
    """Return *client* with its view and its device. A key decides the view first, then an id, a MAC
    address, and last the address."""
    views, address, mac = settings.views, "", ""
    if edns is not None and settings.routers.lists(client.address):
        address, mac = parse_client_address(edns.options), parse_client_mac(edns.options)
    if not mac:
        mac = settings.neighbours.mac_of(address or client.address)
    sender, of_key = Sender(address or client.address, mac), views.name_of_key(client.key_name)
    found = views.rules_of(sender)
    client = msgspec.structs.replace(
        client,
        view_name=of_key or found.view_name,
        forwarded_address=address,
        mac=mac,
        device_id="",
        device=found.device,
    )
    if not client.claimed_id or of_key or not _does_id_count(client, settings):
        return client
    device_id = settings.id_of(client)
    found = views.rules_of(sender._replace(device_id=device_id))
    return msgspec.structs.replace(
        client, view_name=found.view_name, device_id=device_id, device=found.device
    )


def _does_id_count(client: Client, settings: AnswerSettings) -> bool:
    """Return whether the id that *client* claims is accepted; *client* has the view that applies
    without the id.

    Ids can be guessed, and a server name is sent in the clear. So an id never adds a private zone,
    and it opens the resolver only to a roaming device. Hiding the zones would not be enough,
    because a view's resolver follows aliases into them.
    """
    views, claimed = settings.views, settings.id_of(client)
    if not views.has_id(claimed):
        return False
    wanted = views.by_identifier.get(claimed, client.view_name)
    if not views.private_zones_of(wanted) <= views.private_zones_of(client.view_name):
        return False
    device = views.devices.find(Sender("", device_id=claimed))
    return (device is not None and device.roaming) or settings.may_recurse(client)


def _begin(
    octets: bytes, client: Client, now_s: float, settings: AnswerSettings
) -> "Exchange | Reply | Drop":
    if len(octets) < HEADER_SIZE_OCTETS or octets[2] & 0x80 or client.port == 0:
        return DROP
    try:
        query = parse(octets, client.transport.has_keepalive)
    except WireError as error:
        return Reply(_header(octets, error.rcode))
    if not query.question and not settings.cookie_secrets:
        return Reply(_header(octets, FORMERR))
    return Exchange(query, client, now_s, settings)


def _find_refusal(exchange: "Exchange") -> Reply | None:
    """Return an early reply for a malformed, prohibited or cookie-only request; otherwise None."""
    query = exchange.query
    if query.rcode != NOERROR:
        return exchange.error(query.rcode)
    if exchange.has_bad_subnet:
        return exchange.error(FORMERR)
    if not exchange.settings.query.lists(exchange.client.address):
        return exchange.error(REFUSED, PROHIBITED)
    if not query.question:
        return exchange.error(BADCOOKIE if exchange.has_bad_cookie else NOERROR)
    return None


def _refuse_signature(octets: bytes, now_s: float) -> Reply:
    """Return the BADKEY reply to a signed request on a node without keys (RFC 8945 section
    5.2.1)."""
    try:
        check_signature(octets, {}, int(now_s))
    except BadSignature as bad:
        return Reply(bad.reply)
    raise AssertionError("a signature can't verify without a key")


def _is_relayed(query: Query) -> bool:
    return query.opcode != QUERY or query.qtype in (AXFR, IXFR, TKEY)


def _rcode_of_opcode(query: Query, snapshot: ZoneSnapshot | None) -> int:
    """Return the rcode that rejects a NOTIFY or UPDATE: NOTAUTH if we don't serve the zone (RFC
    2136 section 3.1.2), otherwise REFUSED."""
    if snapshot is None or query.qclass != IN or served_zone(snapshot, query.qname) is None:
        return NOTAUTH
    # The zone is ours, but the client is not authorized.
    return REFUSED


def _respond_other_class(exchange: "Exchange") -> Reply:
    text, query = b"", exchange.query
    if query.qclass == CHAOS and query.qtype in (TXT, ANY):
        text = _CHAOS_TEXTS.get(query.qname, lambda _: b"")(exchange.settings)
    if not text:
        return exchange.error(REFUSED)
    sections = Sections()
    sections.subject = query.qname
    sections.put(ANSWER, query.qname, RRset(TXT, 0, (bytes([len(text[:255])]) + text[:255],)))
    return exchange.reply(sections)


def _identity(settings: AnswerSettings) -> bytes:
    return settings.identity


def _version(settings: AnswerSettings) -> bytes:
    return settings.version


_CHAOS_TEXTS: Final = {
    b"\x07version\x04bind\0": _version,
    b"\x07version\x06server\0": _version,
    b"\x02id\x06server\0": _identity,
    b"\x08hostname\x04bind\0": _identity,
}


class Exchange:
    """One parsed query, with the parts of its reply that don't depend on the answer. It can also
    answer other queries of its client that differ only in the ID and the name (`begin_lookups`).

    *subnet* is the query's Client Subnet option, if the client is a resolver that is trusted to
    send one. From other clients the option is ignored, even if malformed (RFC 7871 section 7.2.1).

    *records_of* names the view whose records are served. A TSIG key selects that view in preference
    to *subnet*. *view_prefix* is a prefix length: all addresses that share that many leading bits
    with *subnet* are in the same view.
    """

    __slots__ = (
        "_rooms", "client", "cookie", "has_bad_cookie", "has_bad_subnet", "has_good_cookie",
        "is_do", "leads_onward", "may_recurse", "now_s", "nsid", "query", "records_of", "routes",
        "settings", "size_octets_max", "subnet", "view_prefix",
    )  # fmt: skip

    def __init__(self, query: Query, client: Client, now_s: float, settings: AnswerSettings):
        if (
            settings.views
            or settings.views.devices
            or settings.views.device_rules
            or settings.routers.texts
            or settings.neighbours
        ):
            client = _identify(client, query.edns, settings)
        self.query, self.client, self.settings = query, client, settings
        self.now_s = now_s
        self.records_of, self.view_prefix = client.view_name, 0
        if client.may_update:
            self.records_of = settings.views.records_for(
                client.address, client.key_name, may_update=True
            )
        self.subnet: Subnet | None = None
        self.has_bad_subnet = False
        if query.edns is not None and CLIENT_SUBNET in query.edns.options:
            self._take_subnet(query.edns.options[CLIENT_SUBNET])
        self.may_recurse = settings.may_recurse(client)
        self.leads_onward = self.may_recurse and bool(query.flags & RD)
        self.routes = settings.routes_of(client.view_name) if self.leads_onward else NO_ROUTES
        self.is_do = query.edns is not None and query.edns.is_do
        self.size_octets_max = client.reply_size_limit(query.edns)
        self._rooms: dict[int | None, int] = {}
        self.nsid = settings.identity[:IDENTITY_SIZE_OCTETS_MAX]
        self.cookie = b""
        self.has_good_cookie = self.has_bad_cookie = False
        edns, secrets = query.edns, settings.cookie_secrets
        if not secrets or edns is None or (option := edns.options.get(COOKIE)) is None:
            return
        if len(option) != 8 and not 16 <= len(option) <= 40:
            return  # the FORMERR of RFC 7873 section 5.2.2
        address = address_octets(client.address)
        self.cookie, self.has_good_cookie = answer_cookie(option, address, int(now_s), secrets)
        self.has_bad_cookie = len(option) > 8 and not self.has_good_cookie

    def _take_subnet(self, data: bytes) -> None:
        views, client, query = self.settings.views, self.client, self.query
        if _is_relayed(query) or query.rcode != NOERROR:
            return
        if not self.settings.client_subnet.lists(client.address):
            return
        self.subnet = parse_subnet(data)
        self.has_bad_subnet = self.subnet is None
        is_chosen_by_key = client.may_update or views.name_of_key(client.key_name)
        is_router = self.settings.routers.lists(client.address)
        forwarded_mac = is_router and query.edns and parse_client_mac(query.edns.options)
        if client.forwarded_address or forwarded_mac or client.device_id:
            self.view_prefix = self.subnet.data[2] if self.subnet else 0
        elif self.subnet and self.subnet.address and not is_chosen_by_key:
            self.records_of, self.view_prefix = views.find(self.subnet.address)

    def echo_subnet(self, sections: Sections | Shape | None) -> bytes:
        """Return the Client Subnet option data for a reply with *sections*, or empty to omit the
        option.  The scope covers all address bits that the answer may depend on."""
        if self.subnet is None:
            return b""
        scope = self.view_prefix if sections and sections.depends_on_view else 0
        if sections and sections.depends_on_location and self.subnet.address:
            scope = max(scope, self.settings.views.find_place(self.subnet.address).prefix)
        return self.subnet.echo(scope)

    def zones_of(self, snapshot: ZoneSnapshot) -> ZoneSnapshot:
        """Return the zones of *snapshot* that the client is answered from."""
        views = self.settings.views
        return (
            views.zones_for(snapshot, self.client.view_name, self.records_of) if views else snapshot
        )

    def location(self) -> tuple[float, float] | None:
        """Return latitude and longitude of the client; None if they are unknown."""
        address = self.subnet and self.subnet.address
        return self.settings.views.find_place(
            address or address_octets(self.client.address)
        ).location

    def search(self, zones: ZoneSnapshot, qname: WireName, message_id: int, port: int) -> Sections:
        """Return the answer about *qname* from *zones*, which `zones_of` has returned. Pools draw
        their members by *message_id* and *port*."""
        settings, qtype, leads_onward = self.settings, self.query.qtype, self.leads_onward
        if settings.expired:
            zone = closest_zone_for(zones, qname, qtype, self.routes, leads_onward=leads_onward)
            if zone is not None and zone[0] in settings.expired:
                return failure(SERVFAIL, INVALID_DATA)  # RFC 1035 section 3.3.13, EXPIRE.
        asker = PoolClient(self.records_of, message_id, port, self.location)
        scope = Scope(zones, self.is_do, leads_onward, self.routes, asker, settings.internal)
        try:
            sections = scope.look_up(qname, qtype, bool(self.client.may_transfer))
            if not leads_onward or sections.is_withheld:
                return sections
            # A client that validates needs the original data (RFC 6147 section 5.5).
            if (
                settings.dns64
                and qtype in (AAAA, PTR)
                and not (self.is_do and self.query.flags & CD)
            ):
                sections = rewrite(
                    sections, qname, qtype, settings.dns64, scope.look_up, self.is_do
                )
                sections.sources.append(ROOT)
        except HashCollisionError:
            return failure(SERVFAIL, OTHER_ERROR)
        if sections.onward == qname == OWNER and qtype == SVCB and settings.designated:
            unsigned = msgspec.structs.replace(scope, is_do=False)
            sections = designate(settings.designated, self.client.address, unsigned.look_up)
            sections.is_personal = True
        return sections

    def recurse(self, query: Query, client: Client, sections: Sections) -> Recurse:
        """Return the decision to resolve the name to which *sections* lead, for *query*."""
        assert sections.onward is not None
        subnet = self.echo_subnet(sections) if sections.entries[ANSWER] else b""
        cookie, has_good_cookie = self.cookie, self.has_good_cookie
        return Recurse(
            query, sections.onward, sections, client, cookie, has_good_cookie, 0.0, subnet
        )

    def compose(self, question: bytes, qname: WireName, sections: Sections) -> "Body":
        """Return the part of the reply with *sections* that is the same for all clients that can
        receive a message of its size."""
        room_octets = self._rooms.get(sections.error) or self._find_room(sections.error)
        message, is_truncated = compose(
            question, qname, sections, room_octets, self.is_do, self.query.qclass
        )
        flags = (
            sections.rcode | (AA if sections.is_authoritative else 0) | (TC if is_truncated else 0)
        )
        shape = shape_of(
            flags, *message.counts, sections.error, _kind(sections), sections.depends_on_view,
            sections.depends_on_location,
        )  # fmt: skip
        records = bytes(message.octets[HEADER_SIZE_OCTETS + len(qname) :])
        return Body(shape, records, not (is_truncated or message.has_omitted))

    def frame(self, shape: Shape) -> tuple[bytes, bytes]:
        """Return the header, without the ID, and the OPT record of a reply of *shape*."""
        flags = self._flags(shape.flags) | shape.flags
        if not self.is_do and not self.query.flags & AD:
            flags &= ~AD  # RFC 6840 section 5.8
        opt = self._opt(0, shape.error, b"" if shape.is_resolved else self.echo_subnet(shape))
        additionals = shape.additionals + bool(opt)
        return _HEADER.pack(flags, 1, shape.answers, shape.authorities, additionals), opt

    def reply(self, sections: Sections) -> Reply:
        """Return the reply to the query with *sections*."""
        query, client = self.query, self.client
        body = self.compose(query.question, query.qname, sections)
        shape, records = body.shape, body.records
        header, opt = self.frame(shape)
        octets = b"".join((query.message_id.to_bytes(2), header, query.question[:-4], records, opt))
        if self.settings.config.round_robin and not client.is_own:
            octets = rotate_addresses(octets, client.port, self.now_s)
        return self.finish(octets, shape.kind, sections.subject)

    def finish(self, octets: bytes, kind: Kind, subject: WireName | None) -> Reply:
        """Return the message *octets* as a reply of *kind* about the name *subject*."""
        has_cookie, has_good_cookie = bool(self.cookie), self.has_good_cookie
        if kind is Kind.ERROR:
            return Reply(octets, kind, ROOT, has_cookie, has_good_cookie)
        assert subject is not None, "an answer is about a name"
        view_number = self.settings.views.number_of(self.client.view_name)
        return Reply(octets, kind, subject, has_cookie, has_good_cookie, view_number)

    def error(self, rcode: int, info: int | None = None, flags: int = 0) -> Reply:
        """Return an error reply with *rcode* and the extended error *info*. It contains only the
        question, and an OPT record if the query had one."""
        query, opt = self.query, self._opt(rcode, info, self.echo_subnet(None))
        header = _HEADER.pack(flags | self._flags(rcode), bool(query.question), 0, 0, bool(opt))
        octets = b"".join((query.message_id.to_bytes(2), header, query.question, opt))
        return self.finish(octets, Kind.ERROR, None)

    def _flags(self, rcode: int) -> int:
        return QR | self.query.flags & _COPIED | (RA if self.may_recurse else 0) | rcode & 15

    def _find_room(self, info: int | None) -> int:
        """Return the octets that an OPT record with the extended error *info* leaves."""
        self._rooms[info] = self.size_octets_max - len(self._opt(0, info, self.echo_subnet(None)))
        return self._rooms[info]

    def _opt(self, rcode: int, info: int | None, subnet: bytes) -> bytes:
        edns = self.query.edns
        if edns is None:
            return b""
        idle_s = self.settings.config.limits.tcp_idle_s
        return compose_opt(
            edns,
            rcode,
            nsid=self.nsid,
            subnet=subnet,
            cookie=self.cookie,
            idle_timeout_s=idle_s if self.client.transport.has_keepalive else 0,
            error=info,
        )


def _kind(sections: Sections) -> Kind:
    """Return the rate limiting kind of a reply.  All rcodes but NOERROR and NXDOMAIN are errors."""
    if sections.rcode == NXDOMAIN:
        return Kind.NXDOMAIN
    if sections.rcode != NOERROR:
        return Kind.ERROR
    if sections.entries[ANSWER]:
        return Kind.ANSWER
    if not sections.is_authoritative and sections.entries[AUTHORITY]:
        return Kind.REFERRAL
    return Kind.NODATA


def _header(octets: bytes, rcode: int) -> bytes:
    """Return the reply to a message without a readable question: a header alone."""
    flags = QR | (octets[2] << 8 | octets[3]) & _COPIED | rcode
    return octets[:2] + flags.to_bytes(2, "big") + bytes(8)
