"""The work that is done once for all queries of a client that differ only in ID and name."""

from collections.abc import Sequence
from typing import Final, Protocol

import msgspec
from msgspec.structs import replace

from dns_node.diagnostics.metrics import INDEX, Counters
from dns_node.dns.answer.client import Client
from dns_node.dns.answer.decisions import Recurse, Shape
from dns_node.dns.answer.exchange import Exchange
from dns_node.dns.answer.rate_limit import Accounts, Kind
from dns_node.dns.answer.round_robin import find_addresses
from dns_node.dns.answer.sections import Sections
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.query_log.events import Source
from dns_node.transports.reply_counts import block_counters, reply_counters
from dns_node.transports.reply_table import KEY_PREFIX, Entry, ReplyTable
from dns_node.wire.codes import CD, HEADER_SIZE_OCTETS, REFUSED, SERVFAIL
from dns_node.wire.edns_codes import BLOCKING_CODES
from dns_node.wire.names import end_of_name
from dns_node.wire.rrset import WireName

LOCAL_TAG: Final = 1
"""The tag of replies that the resolver's policy gave by itself, as for local names."""

_SENT: Final = INDEX["sent_octets"]
_HIT: Final = (INDEX["message_cache_hits"],)
_CACHED_FAILURE: Final = INDEX["message_cache_misses"], INDEX["message_cache_failures"]
"""A cached failure (RFC 9520) is no answer, so it is no hit."""


class Tally(msgspec.Struct, eq=False):
    """The *replies* of a batch that count towards the same *indexes* of *counters*, and towards the
    resolver's *tag*."""

    counters: Counters
    indexes: Sequence[int]
    tag: int
    replies: int = 0
    sent_octets: int = 0

    def flush(self, table: ReplyTable) -> None:
        """Add the replies to the counters, and start again."""
        for index in self.indexes:
            self.counters.add(index, self.replies)
        self.counters.add(_SENT, self.sent_octets)
        if self.tag:
            table.uses[self.tag] += self.replies
        self.replies = self.sent_octets = 0


Tallies = dict[tuple[Counters, tuple[int, ...], int], Tally]


class Frame(msgspec.Struct, gc=False):
    """The *header* and the *opt* record that a client gets with all replies of one shape.

    *source* is for the query log. A reply that *is_noted* is blocked or refused, so its query goes
    into a list.
    """

    header: bytes
    opt: bytes
    tally: Tally
    source: Source
    is_noted: bool


class CachedReplies(Protocol):
    """The resolver's care for its entries in the reply table."""

    def scope_of(self, client: Client) -> int | None:
        """Return the scope of the cached replies that *client* may get, or None."""
        ...

    def renew_entry(self, key: bytes, entry: Entry, now_s: float) -> bool:
        """Bring a resolved *entry* up to date; return False if it has ended."""
        ...


class Envelope:
    """Answers the queries that differ from the one of *exchange* only in ID and name, from
    *snapshot* and from the cached replies of *resolver*.

    The queries are added to *counters*, and sampled under *top_key* unless that is None. The
    replies are charged to *accounts*, unless the client's address is proven.
    """

    __slots__ = (
        "_resolver", "_zones", "accounts", "audience", "counters", "exchange", "frames", "prefix",
        "size_octets_max", "top_key",
    )  # fmt: skip

    def __init__(
        self,
        exchange: Exchange,
        snapshot: ZoneSnapshot,
        resolver: CachedReplies | None,
        counters: Counters,
        top_key: str | None,
        accounts: Accounts | None,
    ):
        self.exchange, self._zones, self._resolver = exchange, exchange.zones_of(snapshot), resolver
        self.counters, self.top_key = counters, top_key
        self.accounts = accounts if accounts and accounts.netblock else None
        self.size_octets_max = exchange.size_octets_max
        self.frames: dict[Shape, Frame] = {}
        number_of, query = exchange.settings.views.number_of, exchange.query
        views = number_of(exchange.client.view_name) << 15 | number_of(exchange.records_of)
        self.audience = views << 1 | exchange.leads_onward
        """Clients with the same audience get the same results from a search of the zones."""
        scope = resolver.scope_of(exchange.client) if resolver and exchange.leads_onward else None
        self.prefix = KEY_PREFIX.pack(
            ~self.audience if scope is None else scope,
            query.qtype,
            exchange.is_do,
            query.flags & CD,
        )

    def search(
        self,
        table: ReplyTable,
        entry: Entry | None,
        octets: bytes,
        qname: WireName,
        port: int,
        now_s: float,
    ) -> Entry | Recurse | None:
        """Answer the query *octets* about *qname* from *port*, whose *entry* in *table* is missing
        or in doubt. Return None if that takes the whole of `respond`."""
        exchange, resolver, key = self.exchange, self._resolver, self.prefix + qname
        if entry is None and end_of_name(qname) != len(qname):
            return None
        resolved = None
        if (
            entry
            and entry.shape.is_resolved
            and resolver
            and resolver.renew_entry(key, entry, now_s)
        ):
            resolved = entry
            if entry.audience == self.audience and table.is_current(entry, qname):
                entry.uses += 1
                return entry
        message_id = octets[0] << 8 | octets[1]
        sections = exchange.search(self._zones, qname, message_id, port)
        if sections.is_withheld or (sections.onward and resolver is None):
            return None
        if sections.onward is None:
            return self._build_entry(table, key, qname, sections)
        # An alias chain that starts in our own zones may change at any time.
        if resolved is None and sections.onward == qname:
            table.expect(key, self.audience)
        elif resolved is not None and sections.onward == qname:
            resolved.audience, resolved.stamp = self.audience, table.stamp
            resolved.uses += 1
            return resolved
        question = octets[HEADER_SIZE_OCTETS : HEADER_SIZE_OCTETS + len(qname) + 4]
        query = replace(exchange.query, message_id=message_id, question=question, qname=qname)
        return exchange.recurse(query, replace(exchange.client, port=port), sections)

    def _build_entry(
        self, table: ReplyTable, key: bytes, qname: WireName, sections: Sections
    ) -> Entry:
        """Return the entry for the answer *sections* about *qname*. Put it into *table* under *key*
        if it is right for other queries too, and is likely to be asked for again."""
        exchange = self.exchange
        question = qname + exchange.query.question[-4:]
        body = exchange.compose(question, qname, sections)
        shape, records = body.shape, body.records
        entry = Entry(shape, records, None, self.audience, table.stamp)
        if shape.answers > 1 and exchange.settings.config.round_robin:
            start = HEADER_SIZE_OCTETS + len(question)
            entry.addresses = find_addresses(bytes(start - 4) + records, start, shape.answers)
        if sections.subject != qname:
            entry.subject = sections.subject or b""
        if sections.sources != [qname]:
            entry.sources = tuple(sections.sources)
        # There is no end to the questions that can be made up, but most of them come only once.
        is_stored_name = shape.kind is Kind.ANSWER and not entry.subject
        if body.is_whole and not sections.is_personal and (is_stored_name or table.was_seen(key)):
            table.put(key, entry)
        return entry

    def add_frame(self, shape: Shape, query: bytes, tallies: Tallies, *, is_counted: bool) -> Frame:
        """Return the new frame for the replies of *shape*, one of which answers *query*."""
        exchange, rcode = self.exchange, shape.flags & 15
        header, opt = exchange.frame(shape)
        indexes = reply_counters(query, exchange.finish(b"\0\0" + header, Kind.ERROR, None))
        source, is_blocked = Source.ZONE, shape.is_resolved and shape.error in BLOCKING_CODES
        if shape.is_resolved:
            source = Source.LOCAL if shape.tag == LOCAL_TAG else Source.CACHE
            indexes += _CACHED_FAILURE if rcode == SERVFAIL else _HIT
        if is_blocked:
            indexes += block_counters(rcode)
        key = self.counters, indexes, shape.tag if is_counted else 0
        tally = tallies.get(key) or tallies.setdefault(key, Tally(*key))
        frame = self.frames[shape] = Frame(
            header, opt, tally, source, is_blocked or rcode == REFUSED
        )
        return frame
