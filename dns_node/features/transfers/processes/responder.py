"""Answers the requests that workers relay: authenticates the client, then handles the transfer,
update, NOTIFY, TKEY query or TSIG signing."""

import logging
import time
from collections import Counter
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping
from contextlib import aclosing, suppress
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Final

from dns_node.cluster.operations.needs import plain
from dns_node.diagnostics.errors import StoreError, WireError
from dns_node.diagnostics.logs import LineLimit
from dns_node.dns.answer import query
from dns_node.dns.answer.closest_zone import NO_ROUTES, closest_zone_for
from dns_node.dns.answer.edns import reply_size_octets_max
from dns_node.dns.answer.signatures import BadSignature, ReplySigner, check_signature
from dns_node.dns.answer.views import Views
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.kerberos.acceptor import Context
from dns_node.features.kerberos.grants import find_updater
from dns_node.features.kerberos.negotiation import Negotiator
from dns_node.features.transfers.processes.clients import INTERFACE, find_actor
from dns_node.features.transfers.processes.current_views import CurrentViews
from dns_node.features.transfers.processes.expired_zones import ExpiredZones
from dns_node.features.transfers.processes.incoming_notify import NOT_COPIED, NotifyReceiver
from dns_node.features.transfers.processes.messages import ExchangeOutcome, RelayedRequest
from dns_node.features.transfers.processes.outgoing import OutgoingTransfers, evaluate_request
from dns_node.service.access.refusals import explain_expiry
from dns_node.service.access.rules import TRANSFER_OVER_TLS, Need
from dns_node.service.changes.request import Actor
from dns_node.service.changes.zone_grants import with_zone_rules
from dns_node.store.shared_store import SharedStore
from dns_node.transfers.client_views import choose_updated_view
from dns_node.wire.codes import (
    FORMERR,
    HEADER_SIZE_OCTETS,
    IN,
    NOERROR,
    NOTAUTH,
    NOTIFY,
    NOTIMP,
    QR,
    QUERY,
    REFUSED,
    SERVFAIL,
    TC,
    UPDATE,
)
from dns_node.wire.edns import Edns
from dns_node.wire.edns_codes import EDE, INVALID_DATA, PROHIBITED
from dns_node.wire.key_names import key_text
from dns_node.wire.messages import BULK_LIMITS, Message, Question, compose, parse
from dns_node.wire.names import end_of_name, name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AXFR, IXFR, SOA, TKEY
from dns_node.wire.transport import TLS, UDP
from dns_node.wire.tsig import Key, Tsig, TsigKey, find_tsig

REASON_OCTETS_MAX: Final = 200

_NO_ZONE: Final = ExchangeOutcome(NOTAUTH, "there is no such zone here")
_PRIVATE: Final = "only the clients of other views may ask this zone"
_KINDS: Final = {UPDATE: "update", NOTIFY: "notice", QUERY: "question"}
_log = logging.getLogger("dns_node.exchange")


@dataclass(frozen=True, slots=True)
class Asked:
    """A parsed request with its actor, the TSIG signer for its replies, and the views in effect.
    *key_name* selects the view: it is the name of the account whose key signed the request, or
    whose rules apply to its principal. *header* is that of the requested zone, if it exists."""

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


@dataclass
class KeysAndRules:
    """The TSIG keys by name, and the rules for clients without a key."""

    keys: dict[WireName, TsigKey] = field(default_factory=dict)
    rules: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class KerberosAccess:
    """The *negotiator* has the keys of principals. *catch_up* returns when the store has all
    acknowledged changes, or with an error."""

    negotiator: Negotiator
    catch_up: Callable[[], Awaitable[ExchangeOutcome]]


class Responder:
    """Answers transfer, UPDATE and NOTIFY requests.

    Updates that some rule may allow go to *pass_on*, together with the view that they change, and
    are executed by the node process.  NOTIFY messages go to *notices*.
    """

    def __init__(
        self,
        store: SharedStore,
        transfers: OutgoingTransfers,
        pass_on: Callable[[Asked, str], Awaitable[ExchangeOutcome]],
        notices: NotifyReceiver,
        expired: ExpiredZones,
        views: CurrentViews,
        kerberos: KerberosAccess,
    ):
        self.access = KeysAndRules()
        self.counts: Counter[str] = Counter()
        self._store, self._transfers, self._pass_on = store, transfers, pass_on
        self._refusals = LineLimit()
        self._notices, self._expired, self._views = notices, expired, views
        self._kerberos = kerberos

    async def answer(self, request: RelayedRequest) -> AsyncGenerator[bytes, None]:
        """Yield the reply messages for *request*.  A malformed request gets a header-only error
        reply."""
        now_s = int(time.time())
        try:
            if request.reply is not None:
                yield self._sign_for_worker(request, request.reply, now_s)
                return
            message = parse(request.octets, BULK_LIMITS)
            if message.question is None:
                raise WireError("there is no question", NOTIMP)
            signature = None
            if message.tsig is not None:
                signature = check_signature(request.octets, self._keys(message.tsig, now_s), now_s)
        except WireError as error:
            yield _header(request.octets, error.rcode)
            return
        except BadSignature as bad:
            self.counts["bad_signatures"] += 1
            self._log_refusal(request, bad.key_name, bad.reason)
            yield bad.reply
            return
        if message.opcode == QUERY and message.question.qtype == TKEY:
            yield self._negotiate(request, message, signature, now_s)
            return
        try:
            asked = await self._identify(request, message, signature)
            async with aclosing(self._route(asked)) as replies:
                async for reply in replies:
                    yield reply if signature is None else signature.sign(reply, int(time.time()))
        except StoreError as error:
            reply = _compose_reply(request, message, ExchangeOutcome(SERVFAIL, str(error)))
            yield reply if signature is None else signature.sign(reply, now_s)

    def _keys(self, found: Tsig, now_s: int) -> Mapping[WireName, Key]:
        """Return the keys among which that of the signature *found* has to be."""
        if not found.is_gss:
            return self.access.keys
        contexts = self._kerberos.negotiator.contexts
        return contexts if contexts.find(found.key_name, now_s) else {}

    def _negotiate(
        self, request: RelayedRequest, message: Message, signature: ReplySigner | None, now_s: int
    ) -> bytes:
        """Return the reply to the TKEY query *message*."""
        reply = self._kerberos.negotiator.answer(message, now_s)
        self.counts["negotiations"] += 1
        if reply.refusal:
            self.counts["negotiations_refused"] += 1
            self._log_refusal(request, None, reply.refusal)
        octets = reply.octets
        size_octets = len(octets) + (signature.key.signature_octets if signature else 0)
        if request.transport == UDP.name and size_octets > reply_size_octets_max(message.edns, UDP):
            octets = _compose_reply(request, message, ExchangeOutcome(NOERROR), TC)
        return octets if signature is None else signature.sign(octets, now_s)

    async def _identify(
        self, request: RelayedRequest, message: Message, signature: ReplySigner | None
    ) -> Asked:
        """Return the request with its actor. Raises StoreError."""
        assert message.question is not None
        key, address = signature.key if signature else None, request.address
        is_update = message.opcode == UPDATE
        if isinstance(key, Context) and is_update:
            # The rules of all accounts decide, and one of them may have changed on another node.
            outcome = await self._kerberos.catch_up()
            if outcome.rcode != NOERROR:
                raise StoreError(outcome.reason)
        with self._store.snapshot() as snapshot:
            views = self._views.read(snapshot)
            if not isinstance(key, Context):
                name = None if key is None else key.name
                actor = find_actor(snapshot, name, address, self.access.rules)
                actor = with_zone_rules(snapshot, actor, message.question.qname)
            elif is_update:
                apex, now_ms = message.question.qname, int(time.time() * 1000)
                actor, name = find_updater(snapshot, key.principal, address, apex, views, now_ms)
            else:
                actor, name = Actor(INTERFACE, key.principal, (), address), None
            header = snapshot.zone(message.question.qname)
        return Asked(request, message, actor, signature, views, name, header)

    def _sign_for_worker(self, request: RelayedRequest, reply: bytes, now_s: int) -> bytes:
        """Do the TSIG work for a query that a worker answers itself.

        If *reply* is empty, verify the request, raising BadSignature on failure. The result is two
        octets with the size of the reply's signature, then one octet that says whether the key may
        update the queried zone.

        Otherwise return *reply* signed, or b'' if the key no longer exists.
        """
        try:
            found = find_tsig(request.octets)
        except WireError:
            check_signature(request.octets, {}, now_s)  # It raises BadSignature, with the reply.
            raise
        keys = self._keys(found, now_s)
        if not reply:
            signer = check_signature(request.octets, keys, now_s)
            may_update = not found.is_gss and self._may_update_asked_zone(request, found.key_name)
            return signer.key.signature_octets.to_bytes(2, "big") + bytes((may_update,))
        key = keys.get(found.key_name)
        return b"" if key is None else ReplySigner(key, found.mac).sign(reply, now_s)

    def _may_update_asked_zone(self, request: RelayedRequest, key_name: WireName) -> bool:
        """Return whether the key of a query may update the zone that answers it.  Without views
        that makes no difference, and the result is False."""
        with (
            suppress(StoreError),
            self._store.snapshot() as snapshot,
        ):  # The worker reports a bad store.
            if views := self._views.read(snapshot):
                seen = views.zones_for(snapshot, views.name_of(request.address, key_name))
                asked = query.parse(request.octets)
                zone = asked.question and closest_zone_for(
                    seen, asked.qname, asked.qtype, NO_ROUTES, leads_onward=False
                )
                actor = find_actor(snapshot, key_name, request.address, self.access.rules)
                return bool(
                    zone and _may_update(with_zone_rules(snapshot, actor, zone[0]), zone[0])
                )
        return False

    async def _route(self, asked: Asked) -> AsyncGenerator[bytes, None]:
        request, message = asked.request, asked.message
        is_transfer, view_name = message.opcode == QUERY, asked.view_name
        if message.opcode == UPDATE:
            self.counts["updates"] += 1
            view_name = self._find_updated_view(asked)
            outcome = self._evaluate_update(asked) or await self._pass_on(asked, view_name)
        elif message.opcode == NOTIFY:
            self.counts["notices"] += 1
            # The primary server of a private zone may be in any view.
            outcome = self._notices.take(asked.apex, asked.actor)
            outcome = NOT_COPIED if asked.is_hidden and outcome.rcode != NOERROR else outcome
        elif (refusal := self._evaluate_transfer(asked)) is not None:
            self.counts["transfers_refused"] += 1
            outcome = refusal
        else:
            may_update = _may_update(asked.actor, asked.apex)
            async for reply in self._transfers.answer(request, message, may_update=may_update):
                yield reply
            return
        key_name = message.tsig.account_key if message.tsig else None
        if asked.is_hidden and outcome.rcode == NOTAUTH:
            self._log_refusal(request, key_name, _PRIVATE, asked.view_name)
        elif is_transfer or outcome.rcode == REFUSED:
            self._log_refusal(request, key_name, outcome.reason, view_name)
        yield _compose_reply(request, message, outcome)

    def _find_updated_view(self, asked: Asked) -> str:
        if not asked.views or asked.header is None:
            return ""
        client = asked.request.address, asked.key_name
        return choose_updated_view(asked.views, asked.apex, asked.header, *client)

    def _log_refusal(
        self, request: RelayedRequest, key_name: WireName | None, reason: str, view_name: str = ""
    ) -> None:
        """Log a refused request with its reason, because few clients display the reason."""
        asked = query.parse(request.octets)
        is_transfer = asked.opcode == QUERY and asked.qtype in (AXFR, IXFR)
        what = "transfer" if is_transfer else _KINDS[asked.opcode]
        if asked.opcode == QUERY and asked.qtype == TKEY:
            what = "key negotiation"
        who = request.address
        if key_name is not None:
            key = key_text(key_name)
            who += "" if key in reason else f" with the key {key}"
        who += f" in the view {view_name}" if view_name else ""
        text = f"{what} for {name_text(asked.qname)} from {who} refused: {reason}"
        for line in self._refusals.lines((request.address, reason), text, time.monotonic()):
            _log.info(line)

    def _evaluate_update(self, asked: Asked) -> ExchangeOutcome | None:
        """Return the outcome that refuses the update, or None if the client may update at least
        part of the zone.

        Refusing here spares the node the work, and keeps unauthorized clients from probing the
        zone's contents with prerequisites.
        """
        assert asked.message.question is not None
        if asked.message.question.qtype != SOA:
            return ExchangeOutcome(FORMERR, "the zone section holds no SOA")
        if asked.is_hidden or asked.header is None:
            return _NO_ZONE
        if _may_update(asked.actor, asked.apex):
            return None
        self.counts["updates_refused"] += 1
        why = f"{asked.actor.name} has no right to update {plain(asked.apex)}"
        may = partial(_may_update_at, asked.actor, asked.apex)
        why += explain_expiry(asked.actor.rules, int(time.time() * 1000), may)
        return ExchangeOutcome(REFUSED, why, PROHIBITED)

    def _evaluate_transfer(self, asked: Asked) -> ExchangeOutcome | None:
        """Return the outcome that refuses the transfer, or None if it is allowed."""
        assert asked.message.question is not None
        if asked.message.question.qclass != IN or asked.is_hidden or asked.header is None:
            return _NO_ZONE
        if asked.apex in self._expired.read():
            return ExchangeOutcome(SERVFAIL, "the copy here is too old", INVALID_DATA)
        actor = asked.actor
        if asked.request.transport == TLS.name:
            actor = replace(actor, interface=TRANSFER_OVER_TLS)
        now_ms = int(time.time() * 1000)
        may = partial(actor.may, Need("transfer", plain(asked.apex)))
        if not may(now_ms):
            why = f"no rule allows this transfer{explain_expiry(actor.rules, now_ms, may)}"
            return ExchangeOutcome(REFUSED, why, PROHIBITED)
        return evaluate_request(asked.request, asked.message)


def _may_update(actor: Actor, apex: WireName) -> bool:
    """Return whether *actor* may change some records of the zone at *apex*."""
    return _may_update_at(actor, apex, int(time.time() * 1000))


def _may_update_at(actor: Actor, apex: WireName, now_ms: int) -> bool:
    zone = plain(apex)
    return any(actor.may_somewhere(Need(verb, zone), now_ms) for verb in ("update", "apex"))


def _compose_reply(
    request: RelayedRequest, message: Message, outcome: ExchangeOutcome, flags: int = 0
) -> bytes:
    """Return a reply without records that reports *outcome*.  *message* is the parsed form of
    *request*."""
    assert message.question is not None
    edns = None
    if message.edns is not None:
        options = {}
        if outcome.reason:
            text = outcome.reason.encode()[:REASON_OCTETS_MAX]
            options[EDE] = outcome.info.to_bytes(2, "big") + text
        edns = Edns(UDP.size_octets_max, 0, message.edns.is_do, options)
    # The name is repeated as it was sent, with its letter case.
    name = request.octets[HEADER_SIZE_OCTETS : end_of_name(request.octets, HEADER_SIZE_OCTETS)]
    question = Question(name, message.question.qtype, message.question.qclass)
    return compose(
        Message(message.message_id, message.opcode, QR | flags, outcome.rcode, question, edns=edns)
    )


def _header(octets: bytes, rcode: int) -> bytes:
    """Return a header-only reply with *rcode* to the request *octets*."""
    return octets[:2] + bytes((octets[2] & 0x79 | 0x80, rcode)) + bytes(HEADER_SIZE_OCTETS - 4)
