"""Connects the listeners to `answer.respond`: store snapshots per batch, error handling, rate
limiting and counters."""

import contextlib
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from operator import is_not
from typing import TYPE_CHECKING, Final, NamedTuple, Protocol

from msgspec.structs import replace

from dns_node.config.cluster_settings import VIEWS
from dns_node.config.devices_section import Sender
from dns_node.config.private_zones import PRIVACY, Privacy
from dns_node.config.protection import RateLimit
from dns_node.config.stored_views import view_names
from dns_node.diagnostics.errors import WireError
from dns_node.diagnostics.metrics import INDEX, Counters, UncountedShare
from dns_node.dns.answer.client import Client
from dns_node.dns.answer.cookies import NO_SECRETS
from dns_node.dns.answer.decisions import Drop, Recurse, Relay, Reply, Signed
from dns_node.dns.answer.neighbours import Neighbours
from dns_node.dns.answer.padding import pad
from dns_node.dns.answer.query import parse
from dns_node.dns.answer.rate_limit import Accounts, RateLimiter, Verdict
from dns_node.dns.answer.respond import (
    begin_lookups,
    find_view_name,
    identify,
    needs_mac,
    respond,
    respond_limited,
    respond_servfail,
)
from dns_node.dns.answer.settings import AnswerSettings
from dns_node.dns.answer.shared_block import SharedBlock, changes_s, secrets_at
from dns_node.dns.answer.visibility import HasPrivacy, stored_privacy
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.query_log.events import Event, EventRing, Lines, Sink, Source, count_queries
from dns_node.query_log.ignored_queries import ClientSet, Ignored
from dns_node.query_log.top_sample import Sampler, compute_top
from dns_node.store.changed_names import Version, changed_names, version_of
from dns_node.store.entry_lists import MARK
from dns_node.store.item_edits import complete_edits, read_id, renames
from dns_node.store.reader import LmdbReader
from dns_node.system.world import Clock
from dns_node.transports.catch_up_queue import UNAUTHENTICATED_MAX, CatchUpQueue
from dns_node.transports.envelopes import CachedReplies, Envelope, Tallies
from dns_node.transports.native import (
    NativeFaultError,
    configure_core,
    configure_exchange,
    configure_log,
    configure_neighbours,
)
from dns_node.transports.refused_clients import RefusedClients
from dns_node.transports.relaying import MAY_TRANSFER, MAY_UPDATE, SIZE_OCTETS, Relaying, RelayLink
from dns_node.transports.reply_counts import block_counters, count_reply
from dns_node.transports.reply_table import Entry, ReplyTable
from dns_node.wire.codes import (
    FORMERR,
    HEADER_SIZE_OCTETS,
    NOTAUTH,
    NOTIFY,
    REFUSED,
    SERVFAIL,
    UPDATE,
)
from dns_node.wire.edns_codes import BLOCKING_CODES
from dns_node.wire.names import end_of_name
from dns_node.wire.rrset import WireName
from dns_node.wire.transport import TCP, UDP, Transport
from dns_node.wire.tsig import find_tsig

if TYPE_CHECKING:
    from dns_node._native import AnsweredQuery, Core, FallbackQuery, ResolvedQuery, TicketReply


class StoreReader(ZoneSnapshot, HasPrivacy, Protocol):
    """A renewable snapshot of the store."""

    def renew(self) -> None:
        """Move to the latest revision."""
        ...

    def reset(self) -> None:
        """Release the snapshot, so that its pages can be reused."""
        ...

    def rows_of(self, table: str, start: bytes = b"") -> Iterator[tuple[bytes, bytes]]:
        """Yield (key, value) of a table from *start* on."""
        ...


_DROPPED: Final = INDEX["dropped"]
_QUERIES_IPV6: Final = INDEX["queries_ipv6"]
_FAULTS: Final = INDEX["answer_faults"]
_LOG_DROPPED: Final = INDEX["log_dropped"]
_RECEIVED: Final = INDEX["received_octets"]
_RATE_COUNTERS: Final = {
    Verdict.SLIP: INDEX["rate_slipped"],
    Verdict.DROP: INDEX["rate_dropped"],
    Verdict.NOTE: INDEX["rate_noted"],
}
_RATE_OCTETS: Final = INDEX["rate_octets"]
_UNCOUNTED_UDP: Final = INDEX["uncounted_queries_udp"]
_UNCOUNTED_TCP: Final = INDEX["uncounted_queries_tcp"]

ENVELOPES_MAX: Final = 2048
ENVELOPE_OCTETS_MAX: Final = 512
"""Limits on the number of envelopes, and on the part of their queries that follows the name."""

_QUERY_WITHOUT_OPTIONS: Final = bytes.fromhex("0000 0000 0001 0000 0000 0000 00 0001 0001")


class Hold(NamedTuple):
    """A decision to answer once the MAC address of *client* is known."""

    client: Client


class Recheck(NamedTuple):
    """A decision to refuse the update of *client* only after a catch-up, because the cluster may
    just have got its first key or rule."""

    client: Client


Later = Recurse | Relay | Signed | Hold | Recheck
"""The requests that can't be answered immediately: they need recursion, another process, TSIG
verification, their client's MAC address, or a catch-up."""

Local = tuple[str, int]
"""The local address and port at which a query arrived."""

Send = Callable[[bytes | None], None]
"""Callback that is called once with a deferred reply, or with None if nothing is to be sent."""

Tickets = Sequence[tuple[int, int]]
"""The queries of a batch that the native core is resolving: the index of each in the batch, and its
ticket for `Answering.await_ticket`."""


class HeldQuery(NamedTuple):
    """A query that waits for the MAC address of its *client*."""

    octets: bytes
    client: Client
    local: Local
    send: Send


class NeighbourSource(Protocol):
    """Keeps the neighbour table current (`lan_watcher.LanWatcher`)."""

    def catch_up(self) -> None:
        """Apply the changes that the kernel has announced."""
        ...

    def hold(self, query: HeldQuery) -> None:
        """Pass *query* to `Answering.answer_held` once its client is known, or drop it."""
        ...


class ClientSocket(NamedTuple):
    """The socket of a TCP connection, with the *address* and *port* of its client."""

    descriptor: int
    address: str
    port: int
    local: Local


class Remainder(NamedTuple):
    """The octets that are left after the native core has answered *queries* on a connection.

    *end* is as in `Answering.serve_stream`, or ``closed`` if the core could read nothing. After
    ``lost``, octets may be missing in both directions.
    """

    queries: int
    unanswered: bytes
    unsent: bytes
    end: str
    tickets: Tickets = ()


class Recursion(CachedReplies, Protocol):
    """The interface to the recursive resolver, implemented in `resolver.pipeline`."""

    def take(self, recurse: Recurse, octets: bytes, local: Local, send: Send) -> None:
        """Resolve the query *octets*, received at *local*, and call *send* with the reply."""
        ...


class QueryReader(Protocol):
    """Receives queries that the native core began to resolve and then passed to Python
    (`udp.UdpReader`)."""

    local: Local

    def take_pending(self, query: FallbackQuery, waited_s: float, handover: object) -> None:
        """Answer *query*; the other arguments are those of `Recurse`."""
        ...


class Answering:
    """Answers requests from the store in batches: ``begin``, any number of ``answer``, ``end``.

    A batch is answered from the revision that is the latest at ``begin``, so call that after
    receiving the requests. No method raises: if the store can't be read or there is a bug, the
    client gets SERVFAIL and *report* is called with the exception.

    *link* connects to the process that handles transfers and updates. When views are renamed,
    *rename_views* is called, with no snapshot open, with a mapping from old to new names.
    """

    def __init__(
        self,
        counters: Counters,
        report: Callable[[str, BaseException], None],
        block: SharedBlock | None = None,
        *,
        clock: Clock,
        link: RelayLink | None = None,
        rename_views: Callable[[dict[str, str]], None] = lambda names: None,
    ):
        self.clock = clock
        self.block = SharedBlock.private() if block is None else block
        self.limiter = RateLimiter(self.block, RateLimit())
        self.native: Core | None = None
        self._secrets_version = -1
        self._secrets_change_s = 0
        self.settings = AnswerSettings()
        self.reader: StoreReader | None = None
        self.recursion: Recursion | None = None
        self.relaying = Relaying(link)
        self.signing = Relaying(link)
        """A separate relay for TSIG-signed queries, so that a flood of them can't crowd out updates
        and transfers."""
        self._rechecks = None if link is None else CatchUpQueue(link.catch_up, UNAUTHENTICATED_MAX)
        self.counters = counters
        self._uncounted_share = UncountedShare(counters)
        self._uncounted: ClientSet | None = None
        self.sinks: list[Sink] = []
        """Consumers of all answers. While there is one, Python composes all lines of the logs."""
        self.ignored = Ignored(self.settings.config.logging)
        self._logs: Sequence[EventRing[Event | Lines]] = ()
        self._log_source = "", 0
        self.relays: list[Callable[[], None]] = []
        """Listeners that send the native core's queries over connections."""
        self.readers: dict[int, QueryReader] = {}
        """The UDP readers by socket descriptor, for queries that the native core finishes later."""
        self.report = report
        self._rename_views = rename_views
        self._lan: NeighbourSource | None = None
        self._pending: list[tuple[Later, bytes, Local, Send]] = []
        self._tickets: dict[int, tuple[Client, Local, Send]] = {}
        self._flushes: list[Callable[[], None]] | None = None
        self._asked, self._blocked = Sampler(), Sampler()
        self._refused = RefusedClients()
        self._snapshot: ZoneSnapshot | None = None
        self._has_store_fault = False
        self._now_s = 0.0
        self._now_us = 0
        self._store_seen: tuple[object, ...] | None = None
        self._stored_views: str | None = None
        self._views_by_id: dict[str, str] = {}
        self._views_versions: tuple[str | None, ...] = ()
        self._private = Privacy()
        self.replies = ReplyTable()
        """The finished replies. The native core, if there is one, answers without them."""
        self._replies_basis: tuple[object, ...] = ()
        self._version: Version | None = None
        self._envelopes: dict[tuple[object, ...], Envelope | None] = {}
        self._envelopes_s = 0
        self._tallies: Tallies = {}
        self._received_octets = 0

    def begin(self) -> None:
        """Move to the newest revision of the store."""
        if self._lan is not None:
            self._lan.catch_up()
        self._now_s = self.clock.time()
        self._now_us = self.clock.monotonic_ns() // 1000
        version = self.block.secrets_version
        if version != self._secrets_version or self._now_s >= self._secrets_change_s:
            self._load_secrets(version)
        self._has_store_fault = False
        self._snapshot = self.reader
        if self.reader is not None:
            try:
                self.reader.renew()
                self._follow_store(self.reader)
            except Exception as error:
                self._has_store_fault = True
                self.report("the store can't be read", error)
        basis = self.settings, self.reader, self.recursion, self.native, self._has_store_fault
        if not self._replies_basis or any(map(is_not, basis, self._replies_basis, strict=False)):
            self._replies_basis = basis
            self.doubt_replies()
        elif self._envelopes_s != int(self._now_s):  # Cookies have the time in seconds.
            self._forget_clients()

    def _follow_store(self, reader: StoreReader) -> None:
        """Follow the changes since the last batch: hide the new private zones, and put the finished
        replies in doubt that may be affected."""
        seen: tuple[object, ...]
        if isinstance(reader, LmdbReader):
            seen = reader.transaction_number(), reader.path
        else:
            seen = reader.revision(), int(self._now_s)  # A new store may have the same revision.
        if seen == self._store_seen:
            return
        self._follow_private_zones(reader)
        if isinstance(reader, LmdbReader) and (version := version_of(reader)) != self._version:
            self.replies.note_change(changed_names(reader, self._version))
            self._version = version
            if self.settings.views:  # Their readers remember the zones that they have met.
                self._forget_clients()
        self._store_seen = seen

    def doubt_replies(self) -> None:
        """Decide anew which finished replies each client gets."""
        self.replies.note_change()
        self._forget_clients()

    def _forget_clients(self) -> None:
        self._flush_tallies()
        self._envelopes, self._tallies, self._envelopes_s = {}, {}, int(self._now_s)

    def _flush_tallies(self) -> None:
        for tally in self._tallies.values():
            if tally.replies:
                tally.flush(self.replies)

    def _find_renamed_views(self, reader: StoreReader, stored: str | None) -> dict[str, str]:
        ids = {name: read_id(reader.setting, VIEWS, name) for name in view_names(stored)}
        old, new = self._views_by_id, {view_id: name for name, (view_id, _) in ids.items()}
        self._views_by_id = new
        if not any(since for _, since in ids.values()):  # The schema may be too old for ids.
            return renames(complete_edits(VIEWS, self._stored_views, stored))
        return {old[key]: new[key] for key in old.keys() & new.keys() if old[key] != new[key]}

    def _follow_private_zones(self, reader: StoreReader) -> None:
        """Hide the zones that the store marks as private.

        The worker's own settings lag behind, especially after a start, and omit views that can't
        be parsed. The native core is given the versions of the views and of the private zones;
        whenever these differ from the store's, it falls back to Python for all queries.
        """
        stored = reader.setting(VIEWS)
        if stored != self._stored_views and (names := self._find_renamed_views(reader, stored)):
            # The records have moved already, and the settings would come a moment too late.
            reader.reset()
            self._rename_views(names)
            reader.renew()
            stored = reader.setting(VIEWS)
        versions = reader.setting(VIEWS + MARK), reader.setting(PRIVACY)
        if self._store_seen is None or versions != self._views_versions:
            self._private = stored_privacy(reader)
            views = self.settings.views.hiding(self._private)
            self.settings = replace(self.settings, views=views)
            if self.native is not None:
                shown = [sorted(views.private_zones_of(each.name)) for each in views.sections]
                self.native.configure_private(versions, list(views.private), shown)
        self._views_versions = versions
        self._stored_views = stored

    def end(self) -> None:
        """Release the snapshot, so that an idle worker pins no pages, and start the deferred
        requests."""
        self._snapshot = None
        self._flush_tallies()
        self.counters.add(_RECEIVED, self._received_octets)
        self._received_octets = 0
        if self.reader is not None and not self._has_store_fault:
            try:
                self.reader.reset()
            except Exception as error:
                self.report("the store snapshot can't be released", error)
        if self._pending:
            # Start these only now, because resolutions open their own snapshots.
            pending, self._pending = self._pending, []
            for decision, octets, local, send in pending:
                if isinstance(decision, Relay):
                    self._relay(decision.client, octets, local, send)
                elif isinstance(decision, Signed):
                    self._verify_tsig(decision.client, octets, local, send)
                elif isinstance(decision, Hold):
                    assert self._lan is not None
                    self._lan.hold(HeldQuery(octets, decision.client, local, send))
                elif isinstance(decision, Recheck):
                    assert self._rechecks is not None
                    self._rechecks.hold(
                        partial(self._recheck, decision.client, octets, local, send)
                    )
                elif self.recursion is None:
                    send(None)
                else:
                    self.recursion.take(decision, octets, local, send)

    def _relay(self, client: Client, octets: bytes, local: Local, send: Send) -> None:
        def finish(message: bytes | None) -> None:
            reply = Reply(message) if message else self.servfail(octets, client)
            send(self.finish_reply(octets, client, local, reply))

        self.relaying.ask(client, octets, finish)

    def _needs_recheck(self, reply: bytes, client: Client) -> bool:
        """Return whether the *reply* to an update refuses it for lack of an exchange process."""
        if self._rechecks is None or self.settings.has_relay:
            return False
        return reply[3] & 15 in (REFUSED, NOTAUTH) and self.settings.query.lists(client.address)

    def _recheck(
        self, client: Client, octets: bytes, local: Local, send: Send, is_current: bool
    ) -> None:
        """Answer an update that has waited for a catch-up, in a batch of its own."""
        assert self.relaying.link is not None
        if not is_current:
            send(self.finish_reply(octets, client, local, self.servfail(octets, client)))
            return
        self.follow(has_relay=self.relaying.link.is_there(), expired=self.settings.expired)
        self.begin()
        try:
            decision = self._decide(octets, client, local, is_current=True)
            if isinstance(decision, Later):
                self.reply_later(decision, octets, local, send)
        finally:
            self.end()
        if decision is None or isinstance(decision, bytes):
            send(decision)

    def _verify_tsig(self, client: Client, octets: bytes, local: Local, send: Send) -> None:
        """Have the TSIG signature of the request *octets* verified by the process that holds the
        keys. Answer the request if the signature is valid, and send an error reply otherwise."""

        def finish(message: bytes | None) -> None:
            if message and len(message) <= SIZE_OCTETS + 1:
                size = int.from_bytes(message[:SIZE_OCTETS], "big")
                rights = int.from_bytes(message[SIZE_OCTETS:], "big")
                checked = replace(
                    client,
                    signature_octets=size,
                    key_name=find_tsig(octets).account_key if size else None,
                    may_update=bool(rights & MAY_UPDATE),
                    may_transfer=bool(rights & MAY_TRANSFER),
                )
                self._answer_signed(checked, octets, local, send)
            else:
                reply = Reply(message) if message else self.servfail(octets, client)
                send(self.finish_reply(octets, client, local, reply))

        self.signing.check(client, octets, finish)

    def _answer_signed(self, client: Client, octets: bytes, local: Local, send: Send) -> None:
        """Answer a request that has passed `_verify_tsig`, in a batch of its own. If the request is
        signed, have the reply signed."""

        def finish(signed: bytes | None) -> None:
            failure = None if signed else self.servfail(octets, client)
            send(signed if failure is None else failure.octets)

        def sign(reply: bytes | None) -> None:
            if reply is None or not client.signature_octets:
                send(reply)
            else:
                self.signing.sign(client, octets, reply, finish)

        self.begin()
        try:
            decision = self._decide(octets, client, local)
            if decision is None or isinstance(decision, bytes):
                sign(decision)
            else:
                self.reply_later(decision, octets, local, sign)
        finally:
            self.end()

    def servfail(self, octets: bytes, client: Client) -> Reply | None:
        """Return the SERVFAIL reply to a request that was relayed to another process and got no
        answer. A NOTIFY gets none, because any reply ends its repetition (RFC 1996 section 3.6)."""
        if octets[2] >> 3 & 15 == NOTIFY:
            return None
        reply = respond_servfail(octets, client, self.clock.time(), self.settings)
        return reply if isinstance(reply, Reply) else None

    def _load_secrets(self, version: int) -> None:
        """Load the current cookie secrets from the node's shared memory, and note when they next
        change."""
        secrets = self.block.secrets()
        if secrets is None:
            return  # They are being written; the next batch retries.
        now_s = int(self._now_s)
        self._secrets_version = version
        later = [at_s for at_s in changes_s(secrets) if at_s > now_s]
        self._secrets_change_s = min(later, default=1 << 62)
        has_cookies = self.settings.config.cookies.enabled
        found = secrets_at(secrets, now_s) if has_cookies else NO_SECRETS
        self.settings = replace(self.settings, cookie_secrets=found)

    def configure(self, settings: AnswerSettings) -> None:
        """Apply *settings* from the next batch on. The cookie secrets in *settings* are ignored:
        they are read from the node's shared memory."""
        views = settings.views.hiding(self._private)
        self.settings = replace(settings, views=views)
        self._store_seen = None
        self.limiter.use(settings.config.rate_limit)
        for sampler in (self._asked, self._blocked):
            sampler.switch(is_on=settings.config.logging.top_lists)
        self._secrets_version = -1
        before = self.ignored.privacy
        self.ignored = Ignored(settings.config.logging, settings.config.devices)
        if before and before != self.ignored.privacy:
            self.take_top()  # The samples have what was not to be kept.
        uncounted = settings.config.logging.uncounted_clients
        self._uncounted = ClientSet(uncounted, settings.config.devices) if uncounted else None
        if self.native is not None:
            try:
                configure_core(self.native, settings)
                self._configure_log()
            except (ValueError, OverflowError) as error:
                self.disable_core(error)

    def use_neighbours(self, neighbours: Neighbours, source: NeighbourSource | None) -> None:
        """Identify clients by the table *neighbours*, which *source* keeps current."""
        self._lan = source
        self.settings = replace(self.settings, neighbours=neighbours)
        if self.native is not None:
            configure_neighbours(self.native, self.settings)

    def update_neighbours(self, changes: dict[str, str | None]) -> None:
        """Apply *changes* to the neighbour table, as in `Neighbours.update`."""
        self.settings.neighbours.update(changes)
        self._forget_clients()
        if self.native is not None:
            self.native.update_neighbours(list(changes.items()))

    def use_logs(self, logs: Sequence[EventRing[Event | Lines]], node: str, worker: int) -> None:
        """Write the answers that are not ignored to the query *logs*, as *worker* of *node*."""
        self._logs, self._log_source = logs, (node, worker)
        self._configure_log()

    def _configure_log(self) -> None:
        if self.native is None:
            return
        if self._logs:
            configure_log(self.native, self.ignored, *self._log_source)
        else:
            self.native.end_log()

    def use_geo(self, path: str | None) -> None:
        """Point the native core to the node's copy of the geo database at *path*; None disables geo
        lookups."""
        self._forget_clients()
        if self.native is not None:
            try:
                self.native.configure_geo(path)
            except ValueError as error:
                self.disable_core(error)

    def follow(self, *, has_relay: bool, expired: frozenset[WireName]) -> None:
        """Set whether a process is available to handle transfers and updates (*has_relay*), and
        which secondary zones have *expired* and must not be served."""
        new = replace(self.settings, has_relay=has_relay, expired=expired)
        if (has_relay, expired) != (self.settings.has_relay, self.settings.expired):
            self.settings = new
            if self.native is not None:
                configure_exchange(self.native, new)

    def answer(self, octets: bytes, client: Client, local: Local) -> bytes | Later | None:
        """Answer the request *octets*. Return the reply in wire format, or None to send nothing. If
        the request needs recursion or another process, return a value to pass to `reply_later`."""
        self._received_octets += len(octets)
        if ":" in client.address:
            self.counters.add(_QUERIES_IPV6)
        # If a label has a zero octet, the name is not in the table, and the search notices that.
        end = octets.find(0, HEADER_SIZE_OCTETS) + 1
        sender = client.address, client.transport, client.claimed_id, octets[2:12], octets[end:]
        envelope = self._envelopes.get(sender) or self._open(sender, octets, end, client)
        if envelope is None or not client.port:
            return self._answer(octets, client, local)
        name = octets[HEADER_SIZE_OCTETS:end]
        qname, table = name.lower(), self.replies
        entry = table.entries.get(envelope.prefix + qname)
        if (
            entry is not None
            and entry.audience == envelope.audience
            and entry.until_s > self._now_s
            and (entry.stamp == table.stamp or table.is_current(entry, qname))
        ):
            entry.uses += 1
        else:
            try:
                found = envelope.search(table, entry, octets, qname, client.port, self._now_s)
            except Exception:  # `_decide` meets the same fault, and reports it.
                found = None
            if found is None:
                return self._answer(octets, client, local)
            if isinstance(found, Recurse):
                self._sample(envelope, octets)
                return found
            entry = found
        frame = envelope.frames.get(entry.shape) or envelope.add_frame(
            entry.shape, octets, self._tallies, is_counted=envelope.counters is self.counters
        )
        reply = b"".join((octets[:2], frame.header, name, entry.records, frame.opt))
        if len(reply) > envelope.size_octets_max:
            return self._answer(octets, client, local)
        if entry.addresses is not None:
            reply = entry.addresses.rotate(reply, client.port, self._now_s)
        self._sample(envelope, octets)
        if envelope.accounts is not None:
            whole = envelope.exchange.finish(reply, entry.shape.kind, entry.subject or qname)
            may_repeat = entry.shape.is_resolved or whole.may_repeat
            limited = self._limit(envelope.accounts, octets, client, whole, may_repeat)
            if limited is None:
                return None
            if limited is not whole:
                return self._finish(octets, client, local, limited, self._now_s)
        if client.transport.is_padded:
            reply = pad(octets, reply)
        if frame.is_noted:
            self._note_denial(envelope, entry, octets, reply)
        tally = frame.tally
        tally.replies += 1
        tally.sent_octets += len(reply)
        if self.sinks or self._logs:
            self._log_event(Event(self._now_s, client, local, octets, reply, source=frame.source))
        return reply

    def _open(
        self, sender: tuple[object, ...], octets: bytes, end: int, client: Client
    ) -> Envelope | None:
        """Return a new envelope for the query *octets*, whose name seems to end at *end*. Return
        None if such queries of *client* can't be answered from the table."""
        settings, snapshot = self.settings, self._snapshot
        if self.native is not None or self._has_store_fault or snapshot is None:
            return None
        if sender in self._envelopes or len(octets) - end > ENVELOPE_OCTETS_MAX:
            return None
        if end != end_of_name(octets, HEADER_SIZE_OCTETS) or not client.port:
            return None
        if self._lan is not None and settings.neighbours.is_unresolved(client.address):
            return None
        if len(self._envelopes) == ENVELOPES_MAX:
            self._forget_clients()
        self._envelopes[sender] = None
        try:
            exchange = begin_lookups(octets, snapshot, client, self._now_s, settings)
            if exchange is None:
                return None
            counters = self.counters_for(client, octets)
            is_counted = counters is self.counters
            top_key = self._top_list_key(*exchange.client.sender) if is_counted else None
            is_proven = client.transport.is_address_proven or exchange.has_good_cookie
            accounts = None if is_proven else self.limiter.accounts_of(client.address)
            envelope = Envelope(exchange, snapshot, self.recursion, counters, top_key, accounts)
        except Exception:  # `_decide` meets the same fault, and reports it.
            return None
        self._envelopes[sender] = envelope
        return envelope

    def _sample(self, envelope: Envelope, octets: bytes) -> None:
        """Offer the query *octets* to the top lists, or count it as left out of the statistics."""
        if envelope.top_key is not None:
            self._asked.note(octets, envelope.top_key)
        elif envelope.counters is not self.counters:
            self._count_uncounted(envelope.exchange.client)

    def _count_uncounted(self, client: Client) -> None:
        self.counters.add(_UNCOUNTED_UDP if client.transport is UDP else _UNCOUNTED_TCP)

    def _note_denial(self, envelope: Envelope, entry: Entry, octets: bytes, reply: bytes) -> None:
        """List the query *octets*, which *entry* refuses or blocks."""
        self._refused.note(reply, envelope.exchange.client.address)
        is_blocked = entry.shape.is_resolved and entry.shape.error in BLOCKING_CODES
        if is_blocked and envelope.top_key is not None:
            self._blocked.note(octets, envelope.top_key)

    def answer_held(self, queries: Sequence[HeldQuery]) -> None:
        """Answer *queries* in a batch of their own."""
        self.begin()
        try:
            decisions = [self._answer(each.octets, each.client, each.local) for each in queries]
            for query, decision in zip(queries, decisions, strict=True):
                if isinstance(decision, Later):
                    self.reply_later(decision, query.octets, query.local, query.send)
        finally:
            self.end()
        # Only now, because a connection may begin its next batch as soon as it has a reply.
        for query, decision in zip(queries, decisions, strict=True):
            if decision is None or isinstance(decision, bytes):
                query.send(decision)

    def _answer(self, octets: bytes, client: Client, local: Local) -> bytes | Later | None:
        if self._lan is not None and needs_mac(octets, client, self.settings):
            return Hold(client)
        if self.is_uncounted(client, octets):
            self._count_uncounted(client)
        elif self.settings.may_be_named(client):
            self._note(self._asked, octets, identify(octets, client, self.settings))
        else:
            self._asked.note(octets, client.address)
        return self._decide(octets, client, local)

    def answer_probe(self, octets: bytes, client: Client) -> bytes | None:
        """Answer a health probe, without limiting, counting or logging it."""
        reply = (
            self.servfail(octets, client)
            if self._has_store_fault
            else respond(octets, self._snapshot, client, self._now_s, self.settings)
        )
        return reply.octets if isinstance(reply, Reply) else None

    @property
    def has_uncounted(self) -> bool:
        """Whether any client is left out of the statistics."""
        return self._uncounted is not None

    def is_uncounted(self, client: Client, octets: bytes) -> bool:
        """Return whether the query *octets* of *client* is left out of the statistics."""
        if self._uncounted is None:
            return False
        settings, address = self.settings, client.address
        if client.claimed_id or settings.routers.lists(address):
            return self._uncounted.has_sender(identify(octets, client, settings).sender)
        return self._uncounted.has_sender(Sender(address, settings.neighbours.mac_of(address)))

    def counters_for(self, client: Client, octets: bytes = _QUERY_WITHOUT_OPTIONS) -> Counters:
        """Return the counters for the query *octets* of *client*, or else for its connection."""
        return self._uncounted_share if self.is_uncounted(client, octets) else self.counters

    def count_blocked(self, octets: bytes, client: Client, rcode: int | None) -> None:
        """Count a query whose answer a policy has replaced by one with *rcode*, or dropped."""
        counters = self.counters_for(client, octets)
        for index in block_counters(rcode):
            counters.add(index)
        if counters is self.counters:
            self._note(self._blocked, octets, client)

    def _note(self, sampler: Sampler, octets: bytes, client: Client) -> None:
        """Offer a query to *sampler*, under the identifier by which its device is known."""
        if (key := self._top_list_key(*client.sender)) is not None:
            sampler.note(octets, key)

    def _top_list_key(self, address: str, mac: str, device_id: str) -> str | None:
        """Return the identifier of a client in the top lists, or None to leave the client out."""
        if not (mac or device_id):
            return address
        sender = Sender(address, mac, device_id)
        if self.ignored.has_sender(sender):
            return None
        return self.settings.views.devices.listed_identifier(sender) or address

    def take_top(self) -> dict[str, dict[str, int]]:
        """Return the most frequent clients, names and blocked names since the last call, with their
        estimated query counts."""
        asked, blocked = [self._asked.take()], [self._blocked.take()]
        if self.native is not None:
            asked.append(self.native.take_sample(of_blocked=False, key_of=self._top_list_key))
            blocked.append(self.native.take_sample(of_blocked=True, key_of=self._top_list_key))
        return compute_top(asked, blocked, self.ignored)

    def describe(self, client: Client) -> str:
        """Return the words for *client* in the log on standard error."""
        return "a client" if self.ignored.privacy.without_clients else client.address

    def take_refused(self) -> list[str]:
        """Return the addresses of some clients that were refused since the last call."""
        native = () if self.native is None else self.native.take_refused()
        return sorted({*self._refused.take(), *native})

    def _decide(
        self, octets: bytes, client: Client, local: Local, *, is_current: bool = False
    ) -> bytes | Later | None:
        counters = self.counters
        reply: Reply | Drop
        try:
            if self._has_store_fault:
                reply = respond_servfail(octets, client, self._now_s, self.settings)
            else:
                decision = respond(octets, self._snapshot, client, self._now_s, self.settings)
                if isinstance(decision, Recurse) and self.recursion is None:
                    alone = replace(self.settings, has_resolver=False)
                    decision = respond(octets, self._snapshot, client, self._now_s, alone)
                if not isinstance(decision, Reply) and not isinstance(decision, Drop):
                    return decision
                if (
                    isinstance(decision, Reply)
                    and octets[2] >> 3 == UPDATE
                    and not is_current
                    and self._needs_recheck(decision.octets, client)
                ):
                    return Recheck(client)
                reply = decision
        except Exception as error:
            # A query must never crash a worker: the client would retry and crash the next one.
            counters.add(_FAULTS)
            self.report(f"a query from {self.describe(client)} could not be answered", error)
            reply = respond_servfail(octets, client, self._now_s, self.settings)
        if isinstance(reply, Drop):
            counters.add(_DROPPED)
            return None
        if not _is_client_proven(client, reply):
            accounts = self.limiter.accounts_of(client.address)
            limited = self._limit(accounts, octets, client, reply, reply.may_repeat)
            if limited is None:
                return None
            reply = limited
        return self._finish(octets, client, local, reply, self._now_s)

    def reply_later(self, decision: Later, octets: bytes, local: Local, send: Send) -> None:
        """Queue a request that needs recursion or another process; it is started when the current
        batch ends. *send* is called once with the reply."""
        self._pending.append((decision, octets, local, send))

    def finish_reply(
        self,
        octets: bytes,
        client: Client,
        local: Local,
        reply: Reply | None,
        resolving_s: float | None = None,
        source: Source = Source.ZONE,
        upstream: str | None = None,
    ) -> bytes | None:
        """Rate-limit, count and log the deferred *reply* to the query *octets*. Return the octets
        to send, or None if nothing is to be sent. *resolving_s* is how long the client waited for
        the resolver, or None if it did not wait. *source* and *upstream* are for the log."""
        now_s = self.clock.time()
        if reply is not None and not _is_client_proven(client, reply):
            # Recursion clients are trusted to repeat a name without limit. But their addresses can
            # be spoofed, so the limit on amplification still applies.
            self._now_s, self._now_us = now_s, self.clock.monotonic_ns() // 1000
            accounts = self.limiter.accounts_of(client.address)
            if (reply := self._limit(accounts, octets, client, reply, True)) is None:
                return None
        if reply is None:
            self.counters.add(_DROPPED)
            return None
        return self._finish(octets, client, local, reply, now_s, resolving_s, source, upstream)

    def _finish(
        self,
        octets: bytes,
        client: Client,
        local: Local,
        reply: Reply,
        now_s: float,
        resolving_s: float | None = None,
        source: Source = Source.ZONE,
        upstream: str | None = None,
    ) -> bytes:
        """Pad, count and log *reply*; return what is sent."""
        if client.is_own:
            return reply.octets
        if client.transport.is_padded:
            padded = pad(octets, reply.octets, client.signature_octets)
            reply = replace(reply, octets=padded)
        self._refused.note(reply.octets, client.address)
        count_reply(self.counters_for(client, octets), octets, reply)
        if self.sinks or self._logs:
            self._log_event(
                Event(now_s, client, local, octets, reply.octets, "", resolving_s, source, upstream)
            )
        return reply.octets

    def serve(
        self, socket: int, is_wildcard: bool, local: Local
    ) -> tuple[int, list[FallbackQuery]]:
        """Let the native core answer the datagrams queued on a UDP socket. Return the number
        received, and the queries that fall back to `answer`, which need a new batch. Requires a
        native core."""
        assert self.native is not None
        if self._lan is not None:
            self._lan.catch_up()  # An address may have passed to another device.
        now_us = self.clock.monotonic_ns() // 1000
        try:
            received, (fallbacks, answers, resolved, replies) = self.native.serve(
                socket, is_wildcard, self.clock.time(), now_us, bool(self.sinks)
            )
        except BaseException as error:
            self.disable_core(error)
            return 0, []
        self.log_resolved(resolved)
        if replies:
            self.send_resolved(replies)
        if answers:
            self._log_answers(answers, local, UDP)
        if self.relays and self.native is not None and self.native.needs_relay():
            for relay in self.relays:
                relay()
        if not fallbacks:
            return received, []
        self.report_core_fault()
        return received, fallbacks

    def serve_stream(
        self, octets: bytes, client: Client, local: Local, queries_max: int, waiting_max: int
    ) -> tuple[int, int, bytes, str, Tickets]:
        """Let the native core take up to *queries_max* complete queries from a stream, of which
        *waiting_max* may wait for the resolver.

        Return the numbers of octets and queries consumed, the framed replies, the reason for
        stopping, and the tickets of the queries that have no reply yet. The reasons are:
        - ``empty``: no further complete query;
        - ``share``: a limit was reached;
        - ``punt``: the next query falls back to `answer`;
        - ``drop``: the last message was not a query, and the connection must be closed;
        - ``lost``: the native core failed.
        """
        assert self.native is not None
        try:
            consumed, queries, replies, end, tickets, answers = self.native.serve_stream(
                octets, client.address, client.port, client.transport.name,
                self.settings.id_of(client), self.clock.time(), self.clock.monotonic_ns() // 1000,
                queries_max, waiting_max, bool(self.sinks),
            )  # fmt: skip
        except BaseException as error:
            self.disable_core(error)
            return 0, 0, b"", "lost", ()
        self._take_lines()
        if answers:
            self._log_answers(answers, local, client.transport, claimed_id=client.claimed_id)
        if end == "punt":
            self.report_core_fault()
        return consumed, queries, replies, end, tickets

    def serve_connections(
        self, sockets: list[ClientSocket], queries_max: int, waiting_max: int
    ) -> dict[int, Remainder]:
        """Let the native core read once from each of the TCP *sockets*, answer as in
        `serve_stream`, and send the replies. Return the remainders by descriptor; a socket without
        one had at least one query, and is done."""
        if self.native is None:
            return {each.descriptor: Remainder(0, b"", b"", "closed") for each in sockets}
        now_us = self.clock.monotonic_ns() // 1000
        try:
            unfinished = self.native.serve_connections(
                sockets, self.clock.time(), now_us, queries_max, waiting_max, bool(self.sinks)
            )
        except BaseException as error:
            self.disable_core(error)
            return {each.descriptor: Remainder(0, b"", b"", "lost") for each in sockets}
        self._take_lines()
        remainders = {}
        for (descriptor, _, _, local), left in unfinished:
            queries, unanswered, unsent, end, tickets, answers = left
            remainders[descriptor] = Remainder(queries, unanswered, unsent, end, tickets)
            if answers:
                self._log_answers(answers, local, TCP)
            if end == "punt":
                self.report_core_fault()
        return remainders

    def await_ticket(self, ticket: int, client: Client, local: Local, send: Send) -> None:
        """Have *send* called once with the reply to the query that has *ticket*."""
        self._tickets[ticket] = client, local, send

    def send_resolved(self, replies: list[TicketReply]) -> None:
        """Pass the *replies* that the native core has resolved to their connections."""
        flushes = self._flushes = []
        try:
            self._pass_replies(replies)
        finally:
            self._flushes = None
            for flush in flushes:
                try:
                    flush()
                except Exception as error:
                    self.report("replies could not be sent", error)

    def _pass_replies(self, replies: list[TicketReply]) -> None:
        for ticket, reply, to_log in replies:
            try:
                client, local, send = self._tickets.pop(ticket)
                send(reply)
                if to_log is not None:
                    query, waited_s, source, upstream = to_log
                    answer = query, reply, client.address, client.port, source
                    self._log_answers(
                        [answer], local, client.transport, waited_s, upstream, client.claimed_id
                    )
            except Exception as error:  # The other connections still need their replies.
                self.report("a reply could not be sent", error)

    def after_resolved(self, flush: Callable[[], None]) -> None:
        """Call *flush* at the end of `send_resolved`, so that a connection's replies share one
        write. Outside of that method, call it at once."""
        if self._flushes is None:
            flush()
        else:
            self._flushes.append(flush)

    def take_ticket(self, ticket: int, octets: bytes, waited_s: float, handover: object) -> None:
        """Answer the query *octets*, which has *ticket* and falls back to Python. The other
        arguments are those of `Recurse`."""
        if ticket not in self._tickets:
            return  # The core failed before it could return the ticket.
        client, local, send = self._tickets.pop(ticket)
        self.begin()
        try:
            decision = self.answer(octets, client, local)
            if isinstance(decision, Recurse):
                decision = replace(decision, waited_s=waited_s, handover=handover)
            if isinstance(decision, Later):
                self.reply_later(decision, octets, local, send)
        finally:
            self.end()
        if decision is None or isinstance(decision, bytes):
            send(decision)

    def cancel_tickets(self) -> None:
        """Stop waiting for the queries that a failed core has lost, so that their connections can
        become idle."""
        tickets, self._tickets = self._tickets, {}
        for _, _, send in tickets.values():
            send(None)

    def disable_core(self, error: BaseException) -> None:
        """Disable the native core after a failure that is not confined to one query, and continue
        in Python."""
        if isinstance(error, KeyboardInterrupt | SystemExit):
            raise error
        self.native = None
        self.counters.add(_FAULTS)
        self.report("the native data path failed; falling back to Python", error)

    def report_core_fault(self) -> None:
        """Log the last panic of the native core, if there was one."""
        fault = None if self.native is None else self.native.take_fault()
        if fault is not None:
            self.report("a query could not be answered natively", NativeFaultError(fault))

    def _log_answers(
        self,
        answers: list[AnsweredQuery],
        local: Local,
        transport: Transport,
        resolving_s: float | None = None,
        upstream: str | None = None,
        claimed_id: str = "",
    ) -> None:
        now_s = self.clock.time()
        for query, reply, address, port, source in answers:
            client = Client(address, port, transport, claimed_id=claimed_id)
            self._log_event(
                Event(now_s, client, local, query, reply, "", resolving_s, Source(source), upstream)
            )

    def log_resolved(self, answers: list[ResolvedQuery] | None) -> None:
        """Log queries that the native core answered after resolving them. Each item has the
        socket's descriptor, the seconds that the client waited, the upstream, and the query."""
        self._take_lines()
        for socket, waited_s, upstream, answer in answers or ():
            self._log_answers([answer], self.readers[socket].local, UDP, waited_s, upstream)

    def _log_event(self, event: Event) -> None:
        if self.settings.may_be_named(event.client):
            client = identify(event.query, event.client, self.settings)
            event = replace(event, client=client)
        if self.settings.views:
            is_from_zones = not event.is_resolved and event.reply[3] & 15 != REFUSED
            view_name = find_view_name(
                event.query, _with_key(event), self.settings, is_from_zones=is_from_zones
            )
            event = replace(event, view_name=view_name)
        if self.ignored.names:
            event = replace(event, is_ignored=self.ignored.has_name)
        for sink in self.sinks:
            if not sink.put(event):
                self.counters.add(_LOG_DROPPED)
        if self._logs and not self.ignored.has_event(event):
            self._write_logs(event)

    def _take_lines(self) -> None:
        """Pass the lines that the native core has composed to the query logs."""
        if self._logs and self.native is not None and (lines := self.native.take_lines()):
            self._write_logs(Lines(*lines))

    def _write_logs(self, item: Event | Lines) -> None:
        for log in self._logs:
            if not log.put(item):
                self.counters.add(_LOG_DROPPED, count_queries(item))

    def _limit(
        self, accounts: Accounts, octets: bytes, client: Client, reply: Reply, may_repeat: bool
    ) -> Reply | None:
        """Charge *reply* to the limit on identical answers, unless it *may_repeat*, and to the
        limit on amplification. Return it, a limited reply in its place, or None to drop it."""
        now_us = self._now_us
        if may_repeat or not (
            verdict := accounts.evaluate(
                client.port, reply.kind, reply.subject, now_us, reply.view_number
            )
        ):
            excess_octets = len(reply.octets) + client.signature_octets - len(octets)
            if not (verdict := accounts.evaluate_octets(excess_octets, reply.has_cookie, now_us)):
                return reply
            self.counters.add(_RATE_OCTETS)
        self.counters.add(_RATE_COUNTERS[verdict])
        if verdict is Verdict.SLIP:
            limited = respond_limited(octets, client, self._now_s, self.settings)
            return limited if isinstance(limited, Reply) else None
        return reply if verdict is Verdict.NOTE else None


def _with_key(event: Event) -> Client:
    """Return the client of *event*, with the name of its TSIG key added if the request was signed
    and the reply's rcode shows that the signature was accepted."""
    client = event.client
    if client.key_name is None and event.reply[3] & 15 not in (FORMERR, SERVFAIL, NOTAUTH):
        with contextlib.suppress(WireError):
            if parse(event.query).has_tsig:
                return replace(client, key_name=find_tsig(event.query).account_key)
    return client


def _is_client_proven(client: Client, reply: Reply) -> bool:
    """Return whether the client's address is verified, by the transport or by a valid cookie."""
    return client.transport.is_address_proven or reply.has_good_cookie
