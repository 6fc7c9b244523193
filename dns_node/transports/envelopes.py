"""The work that is done once for all queries of a client that differ only in ID and name."""

from collections.abc import Sequence
from typing import Final

import msgspec

from dns_node.diagnostics.metrics import INDEX, Counters
from dns_node.dns.answer.rate_limit import Accounts, Kind
from dns_node.dns.answer.respond import Exchange, Shape
from dns_node.dns.answer.round_robin import find_addresses
from dns_node.dns.answer.sections import Sections
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.query_log.events import Source
from dns_node.transports.reply_counts import block_counters, reply_counters
from dns_node.transports.reply_table import KEY_PREFIX, Entry, ReplyTable
from dns_node.wire.codes import CD, HEADER_SIZE_OCTETS, REFUSED, SERVFAIL
from dns_node.wire.edns_codes import BLOCKING_CODES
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


class Envelope:
    """Answers queries that differ from the one of *exchange* only in ID and name, from *zones*.

    *scope* is the partition of the resolver's replies that the client may get, if any. Its queries
    are added to *counters*, and sampled under *top_key* unless that is None. Its replies are
    charged to *accounts*, unless its address is proven.
    """

    __slots__ = (
        "accounts", "audience", "counters", "exchange", "frames", "prefix",
        "size_octets_max", "top_key", "zones",
    )  # fmt: skip

    def __init__(
        self,
        exchange: Exchange,
        zones: ZoneSnapshot,
        scope: int | None,
        counters: Counters,
        top_key: str | None,
        accounts: Accounts | None,
    ):
        self.exchange, self.zones = exchange, zones
        self.counters, self.top_key = counters, top_key
        self.accounts = accounts if accounts and accounts.netblock else None
        self.size_octets_max = exchange.size_octets_max
        self.frames: dict[Shape, Frame] = {}
        number_of, query = exchange.settings.views.number_of, exchange.query
        views = number_of(exchange.client.view_name) << 15 | number_of(exchange.records_of)
        self.audience = views << 1 | exchange.leads_onward
        """Clients with the same audience get the same results from a search of the zones."""
        self.prefix = KEY_PREFIX.pack(
            ~self.audience if scope is None else scope,
            query.qtype,
            exchange.is_do,
            query.flags & CD,
        )

    def build_entry(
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
