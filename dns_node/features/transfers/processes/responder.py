"""Answers the requests that workers relay: authenticates the client, then handles the transfer,
NOTIFY, TKEY query or TSIG signing. `updates` answers DNS UPDATE."""

from collections import Counter
from collections.abc import AsyncGenerator
from contextlib import aclosing, suppress
from dataclasses import dataclass, replace
from functools import partial

from dns_node.cluster.operations.needs import plain
from dns_node.diagnostics.errors import StoreError, WireError
from dns_node.dns.answer import query
from dns_node.dns.answer.closest_zone import NO_ROUTES, closest_zone_for, served_zone
from dns_node.dns.answer.edns import reply_size_octets_max
from dns_node.dns.answer.signatures import BadSignature, ReplySigner, check_signature
from dns_node.dns.answer.views import Views
from dns_node.dns.zone.owner import is_root_copy
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.kerberos.acceptor import Context
from dns_node.features.kerberos.negotiation import Negotiator
from dns_node.features.transfers.processes.clients import (
    INTERFACE,
    KeysAndRules,
    find_actor,
    may_update_zone,
)
from dns_node.features.transfers.processes.current_views import CurrentViews
from dns_node.features.transfers.processes.expired_zones import ExpiredZones
from dns_node.features.transfers.processes.incoming_notify import NOT_COPIED, NotifyReceiver
from dns_node.features.transfers.processes.messages import ExchangeOutcome, RelayedRequest
from dns_node.features.transfers.processes.outgoing import OutgoingTransfers, evaluate_request
from dns_node.features.transfers.processes.replies import (
    NO_ZONE,
    PRIVATE,
    RefusalLog,
    compose_reply,
)
from dns_node.service.access.refusals import explain_expiry
from dns_node.service.access.rules import TRANSFER_OVER_TLS, Need
from dns_node.service.requests.request import Actor
from dns_node.service.requests.zone_grants import with_zone_rules
from dns_node.store.shared_store import SharedStore
from dns_node.system.world import Clock
from dns_node.transports.relaying import MAY_TRANSFER, MAY_UPDATE
from dns_node.wire.codes import (
    HEADER_SIZE_OCTETS,
    IN,
    NOERROR,
    NOTAUTH,
    NOTIFY,
    NOTIMP,
    QUERY,
    REFUSED,
    SERVFAIL,
    TC,
)
from dns_node.wire.edns_codes import INVALID_DATA, PROHIBITED
from dns_node.wire.messages import BULK_LIMITS, Message, parse
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import TKEY
from dns_node.wire.transport import TLS, UDP
from dns_node.wire.tsig import find_tsig


@dataclass(frozen=True, slots=True)
class Asked:
    """A parsed request with its actor, the TSIG signer for its replies, and the views in effect.
    *key_name* selects the view: it is the name of the account whose key signed the request.
    *header* is that of the requested zone, if it exists."""

    request: RelayedRequest
    message: Message
    actor: Actor
    signature: ReplySigner | None
    views: Views
    key_name: WireName | None
    header: ZoneHeader | None

    @property
    def view_name(self) -> str:
        """The view of the client."""
        return self.views.name_of(self.request.address, self.key_name)

    @property
    def is_hidden(self) -> bool:
        """Whether the requested zone is private and invisible to this client."""
        return not self.views.is_visible(self.apex, self.view_name)

    @property
    def apex(self) -> WireName:
        """The name in the question: the apex of the zone."""
        assert self.message.question is not None
        return self.message.question.qname


class Responder:
    """Answers transfer and NOTIFY requests. NOTIFY messages go to *notices*, and the *negotiator*
    has the keys of principals."""

    def __init__(
        self,
        store: SharedStore,
        transfers: OutgoingTransfers,
        notices: NotifyReceiver,
        expired: ExpiredZones,
        views: CurrentViews,
        negotiator: Negotiator,
        *,
        clock: Clock,
    ):
        self.access = KeysAndRules()
        self.counts: Counter[str] = Counter()
        self._store, self._transfers = store, transfers
        self._refusals, self._clock = RefusalLog(clock), clock
        self._notices, self._expired, self._views = notices, expired, views
        self._negotiator = negotiator

    async def answer(self, request: RelayedRequest) -> AsyncGenerator[bytes]:
        """Yield the reply messages for *request*.  A malformed request gets a header-only error
        reply."""
        now_s = int(self._clock.time())
        try:
            if request.reply is not None:
                yield self._sign_for_worker(request, request.reply, now_s)
                return
            message = parse(request.octets, BULK_LIMITS)
            if message.question is None:
                raise WireError("there is no question", NOTIMP)
            signature = None
            if message.tsig is not None:
                keys = self.access.keys_for(message.tsig, self._negotiator, now_s)
                signature = check_signature(request.octets, keys, now_s)
        except WireError as error:
            yield _header(request.octets, error.rcode)
            return
        except BadSignature as bad:
            self.counts["bad_signatures"] += 1
            self._refusals.add(request, bad.key_name, bad.reason)
            yield bad.reply
            return
        if message.opcode == QUERY and message.question.qtype == TKEY:
            yield self._negotiate(request, message, signature, now_s)
            return
        try:
            asked = self._identify(request, message, signature)
            async with aclosing(self._route(asked)) as replies:
                async for reply in replies:
                    yield (
                        reply
                        if signature is None
                        else signature.sign(reply, int(self._clock.time()))
                    )
        except (StoreError, OSError) as error:
            if message.opcode == NOTIFY:
                return  # Without a reply, the primary repeats it.
            if isinstance(error, OSError):
                raise
            reply = compose_reply(
                query.parse(request.octets), ExchangeOutcome(SERVFAIL, str(error))
            )
            yield reply if signature is None else signature.sign(reply, now_s)

    def _negotiate(
        self, request: RelayedRequest, message: Message, signature: ReplySigner | None, now_s: int
    ) -> bytes:
        """Return the reply to the TKEY query *message*."""
        reply = self._negotiator.answer(message, now_s)
        self.counts["negotiations"] += 1
        if reply.refusal:
            self.counts["negotiations_refused"] += 1
            self._refusals.add(request, None, reply.refusal)
        octets = reply.octets
        size_octets = len(octets) + (signature.key.signature_octets if signature else 0)
        if request.transport == UDP.name and size_octets > reply_size_octets_max(message.edns, UDP):
            octets = compose_reply(query.parse(request.octets), ExchangeOutcome(NOERROR), TC)
        return octets if signature is None else signature.sign(octets, now_s)

    def _identify(
        self, request: RelayedRequest, message: Message, signature: ReplySigner | None
    ) -> Asked:
        """Return the request with its actor. Raises StoreError."""
        assert message.question is not None
        key, address = signature.key if signature else None, request.address
        with self._store.snapshot() as snapshot:
            views = self._views.read(snapshot)
            if not isinstance(key, Context):
                name = None if key is None else key.name
                actor = find_actor(snapshot, name, address, self.access.rules)
                actor = with_zone_rules(snapshot, actor, message.question.qname)
            else:
                actor, name = Actor(INTERFACE, key.principal, (), address), None
            header = served_zone(snapshot, message.question.qname)
        return Asked(request, message, actor, signature, views, name, header)

    def _sign_for_worker(self, request: RelayedRequest, reply: bytes, now_s: int) -> bytes:
        """Do the TSIG work for a query that a worker answers itself.

        If *reply* is empty, verify the request's signature, if any, raising BadSignature on
        failure. The result is as described in `Relaying.check`.

        Otherwise return *reply* signed, or b'' if the key no longer exists.
        """
        if not reply and not query.parse(request.octets).has_tsig:
            return bytes((0, 0, self._find_rights(request, None)))
        try:
            found = find_tsig(request.octets)
        except WireError:
            check_signature(request.octets, {}, now_s)  # It raises BadSignature, with the reply.
            raise
        keys = self.access.keys_for(found, self._negotiator, now_s)
        if not reply:
            signer = check_signature(request.octets, keys, now_s)
            rights = 0 if found.is_gss else self._find_rights(request, found.key_name)
            return signer.key.signature_octets.to_bytes(2, "big") + bytes((rights,))
        key = keys.get(found.key_name)
        return b"" if key is None else ReplySigner(key, found.mac).sign(reply, now_s)

    def _find_rights(self, request: RelayedRequest, key_name: WireName | None) -> int:
        """Return the flags for the rights of a query's sender in the zone that answers the query.
        `MAY_UPDATE` matters only for a key, and only if there are views."""
        with (
            suppress(StoreError),
            self._store.snapshot() as snapshot,
        ):  # The worker reports a bad store.
            views = self._views.read(snapshot)
            seen = views.zones_for(snapshot, views.name_of(request.address, key_name))
            asked = query.parse(request.octets)
            if asked.question and (
                zone := closest_zone_for(
                    seen, asked.qname, asked.qtype, NO_ROUTES, leads_onward=False
                )
            ):
                apex = zone[0]
                actor = find_actor(snapshot, key_name, request.address, self.access.rules)
                actor = with_zone_rules(snapshot, actor, apex)
                may_update = bool(views and key_name) and self._may_update(actor, apex)
                may_transfer = _may_transfer(request, actor, apex, int(self._clock.time() * 1000))
                return MAY_UPDATE * may_update | MAY_TRANSFER * may_transfer
        return 0

    async def _route(self, asked: Asked) -> AsyncGenerator[bytes]:
        request, message = asked.request, asked.message
        is_transfer, view_name = message.opcode == QUERY, asked.view_name
        if message.opcode == NOTIFY:
            self.counts["notices"] += 1
            # The primary server of a private zone may be in any view.
            outcome = self._notices.take(asked.apex, asked.actor)
            outcome = NOT_COPIED if asked.is_hidden and outcome.rcode != NOERROR else outcome
        elif (refusal := self._evaluate_transfer(asked)) is not None:
            self.counts["transfers_refused"] += 1
            outcome = refusal
        else:
            may_update = self._may_update(asked.actor, asked.apex)
            async for reply in self._transfers.answer(request, message, may_update=may_update):
                yield reply
            return
        key_name = message.tsig.account_key if message.tsig else None
        if asked.is_hidden and outcome.rcode == NOTAUTH:
            self._refusals.add(request, key_name, PRIVATE, asked.view_name)
        elif is_transfer or outcome.rcode == REFUSED:
            self._refusals.add(request, key_name, outcome.reason, view_name)
        yield compose_reply(query.parse(request.octets), outcome)

    def _evaluate_transfer(self, asked: Asked) -> ExchangeOutcome | None:
        """Return the outcome that refuses the transfer, or None if it is allowed."""
        assert asked.message.question is not None
        if asked.message.question.qclass != IN or asked.is_hidden or asked.header is None:
            return NO_ZONE
        if is_root_copy(asked.apex, asked.header):
            return ExchangeOutcome(REFUSED, "only the resolver uses this copy", PROHIBITED)
        if asked.apex in self._expired.read():
            return ExchangeOutcome(SERVFAIL, "the copy here is too old", INVALID_DATA)
        actor, now_ms = asked.actor, int(self._clock.time() * 1000)
        may = partial(_may_transfer, asked.request, actor, asked.apex)
        if not may(now_ms):
            why = f"no rule allows this transfer{explain_expiry(actor.rules, now_ms, may)}"
            return ExchangeOutcome(REFUSED, why, PROHIBITED)
        return evaluate_request(asked.request, asked.message)

    def _may_update(self, actor: Actor, apex: WireName) -> bool:
        """Return whether *actor* may change some records of the zone at *apex*."""
        return may_update_zone(actor, apex, int(self._clock.time() * 1000))


def _may_transfer(request: RelayedRequest, actor: Actor, apex: WireName, now_ms: int) -> bool:
    """Return whether *actor* may transfer the zone at *apex* over the transport of *request*."""
    if request.transport == TLS.name:
        actor = replace(actor, interface=TRANSFER_OVER_TLS)
    return actor.may(Need("transfer", plain(apex)), now_ms)


def _header(octets: bytes, rcode: int) -> bytes:
    """Return a header-only reply with *rcode* to the request *octets*."""
    return octets[:2] + bytes((octets[2] & 0x79 | 0x80, rcode)) + bytes(HEADER_SIZE_OCTETS - 4)
