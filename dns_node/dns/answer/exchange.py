"""One query of one client: who the client is, the search for the answer, and the reply."""

import struct
from typing import Final

import msgspec

from dns_node.config.devices_section import (
    Sender,
)
from dns_node.dns.answer.client import Client
from dns_node.dns.answer.closest_zone import NO_ROUTES, closest_zone_for
from dns_node.dns.answer.cookies import answer_cookie
from dns_node.dns.answer.decisions import (
    Body,
    Recurse,
    Reply,
    Shape,
    shape_of,
)
from dns_node.dns.answer.denial import HashCollisionError
from dns_node.dns.answer.designation import OWNER, designate
from dns_node.dns.answer.dns64 import rewrite
from dns_node.dns.answer.edns import compose_opt
from dns_node.dns.answer.lookup import Scope
from dns_node.dns.answer.pool_answer import PoolClient
from dns_node.dns.answer.query import Query
from dns_node.dns.answer.rate_limit import Kind
from dns_node.dns.answer.round_robin import rotate_addresses
from dns_node.dns.answer.sections import ANSWER, AUTHORITY, Sections, compose, failure
from dns_node.dns.answer.settings import AnswerSettings
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.wire.client_subnet import Subnet, parse_subnet
from dns_node.wire.codes import (
    AA,
    AD,
    CD,
    HEADER_SIZE_OCTETS,
    NOERROR,
    NXDOMAIN,
    OPCODE_MASK,
    QR,
    QUERY,
    RA,
    RD,
    SERVFAIL,
    TC,
)
from dns_node.wire.edns import Edns
from dns_node.wire.edns_codes import (
    CLIENT_SUBNET,
    COOKIE,
    INVALID_DATA,
    OTHER_ERROR,
)
from dns_node.wire.names import ROOT
from dns_node.wire.netblock import address_octets
from dns_node.wire.router_options import parse_client_address, parse_client_mac
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import (
    AAAA,
    AXFR,
    IXFR,
    PTR,
    SVCB,
    TKEY,
)

COPIED_FLAGS: Final = OPCODE_MASK | RD | CD
"""Header bits copied from the query to the reply: opcode, RD and CD.  AD and Z stay 0."""

_HEADER: Final = struct.Struct("!5H")
"""The flags and the four counts of a message."""

IDENTITY_SIZE_OCTETS_MAX: Final = 128
"""Maximum size of the NSID, so that an error reply with the longest question fits in 512 octets."""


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
        if is_relayed(query) or query.rcode != NOERROR:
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

    def compose(self, question: bytes, qname: WireName, sections: Sections) -> Body:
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
        return QR | self.query.flags & COPIED_FLAGS | (RA if self.may_recurse else 0) | rcode & 15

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


def is_relayed(query: Query) -> bool:
    """Return whether *query* is for the process that handles transfers and updates."""
    return query.opcode != QUERY or query.qtype in (AXFR, IXFR, TKEY)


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
