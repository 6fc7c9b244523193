"""`respond`, the Python implementation that decides the answer to every request.

Datagrams that are not requests are dropped.  The rest are checked in this order: opcode, question
format, signature, EDNS, client, class, type.  Only then are the zones searched.

A request with a well-formed COOKIE option gets one in every reply, whether or not its server cookie
was valid (RFC 7873 section 5.2.3).  `rate_limit` exempts clients with a valid cookie.

Clients for which `AnswerSettings.may_recurse` is true see RA.  If they set RD, names outside our
zones are resolved for them (`Recurse`), as are names below a zone cut or below a route that is
closer than our zone.  Other clients get a referral, our zone's data, or REFUSED.
"""

from typing import Final

import msgspec

from dns_node.diagnostics.errors import WireError
from dns_node.dns.answer.client import Client
from dns_node.dns.answer.closest_zone import served_zone
from dns_node.dns.answer.decisions import DROP, Decision, Drop, Relay, Reply, Signed
from dns_node.dns.answer.exchange import COPIED_FLAGS, Exchange, is_relayed
from dns_node.dns.answer.query import Query, parse
from dns_node.dns.answer.sections import ANSWER, Sections
from dns_node.dns.answer.settings import AnswerSettings
from dns_node.dns.answer.signatures import BadSignature, check_signature
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.wire.codes import (
    BADCOOKIE,
    CHAOS,
    FORMERR,
    HEADER_SIZE_OCTETS,
    IN,
    NOERROR,
    NOTAUTH,
    NOTIMP,
    QR,
    QUERY,
    REFUSED,
    SERVFAIL,
    TC,
)
from dns_node.wire.edns_codes import (
    INVALID_QUERY_TYPE,
    NOT_READY,
    OTHER_ERROR,
    PROHIBITED,
)
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import (
    ANY,
    AXFR,
    IXFR,
    MAILA,
    MAILB,
    NXNAME,
    OPT,
    TKEY,
    TSIG,
    TXT,
)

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
) -> Exchange | None:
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
    exchange: Exchange, octets: bytes, snapshot: ZoneSnapshot | None
) -> Decision | None:
    """Return the decision for a request that is not answered by a search of the zones."""
    query, client, settings = exchange.query, exchange.client, exchange.settings
    refusal = _find_refusal(exchange)
    if query.has_tsig and not client.signature_octets:
        if not settings.has_relay:
            return _refuse_signature(octets, exchange.now_s)
        if refusal is not None or not is_relayed(query):
            return Signed(client)
    if refusal is not None:
        return refusal
    if settings.has_relay and is_relayed(query) and not client.signature_octets:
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
    return not is_relayed(exchange.query) and _find_refusal(exchange) is None


def _begin(
    octets: bytes, client: Client, now_s: float, settings: AnswerSettings
) -> Exchange | Reply | Drop:
    if len(octets) < HEADER_SIZE_OCTETS or octets[2] & 0x80 or client.port == 0:
        return DROP
    try:
        query = parse(octets, client.transport.has_keepalive)
    except WireError as error:
        return Reply(_header(octets, error.rcode))
    if not query.question and not settings.cookie_secrets:
        return Reply(_header(octets, FORMERR))
    return Exchange(query, client, now_s, settings)


def _find_refusal(exchange: Exchange) -> Reply | None:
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


def _rcode_of_opcode(query: Query, snapshot: ZoneSnapshot | None) -> int:
    """Return the rcode that rejects a NOTIFY or UPDATE: NOTAUTH if we don't serve the zone (RFC
    2136 section 3.1.2), otherwise REFUSED."""
    if snapshot is None or query.qclass != IN or served_zone(snapshot, query.qname) is None:
        return NOTAUTH
    # The zone is ours, but the client is not authorized.
    return REFUSED


def _respond_other_class(exchange: Exchange) -> Reply:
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


def _header(octets: bytes, rcode: int) -> bytes:
    """Return the reply to a message without a readable question: a header alone."""
    flags = QR | (octets[2] << 8 | octets[3]) & COPIED_FLAGS | rcode
    return octets[:2] + flags.to_bytes(2, "big") + bytes(8)
