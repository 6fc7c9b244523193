"""Answers what workers hand on: checks who asks, then transfers, changes or looks up."""

import asyncio
import logging
import time
from collections import Counter
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable
from dataclasses import dataclass, field
from typing import Final

from dns_node.cluster.operations.needs import plain
from dns_node.control.access.rules import Need
from dns_node.control.request import Actor
from dns_node.diagnostics.errors import StoreError, WireError
from dns_node.diagnostics.logs import LineLimit
from dns_node.dns.answer.respond import AnswerSettings, Client, Reply, respond
from dns_node.dns.wire.codes import (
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
    UPDATE,
)
from dns_node.dns.wire.edns import Edns
from dns_node.dns.wire.edns_codes import EDE, INVALID_DATA, PROHIBITED
from dns_node.dns.wire.key_names import key_text
from dns_node.dns.wire.messages import BULK_LIMITS, Message, compose, parse
from dns_node.dns.wire.names import name_text
from dns_node.dns.wire.rrset import WireName
from dns_node.dns.wire.rrtypes import AXFR, IXFR
from dns_node.dns.wire.transport import TRANSPORTS, UDP
from dns_node.dns.wire.tsig import TsigKey
from dns_node.store.shared_store import SharedStore
from dns_node.transfers.service.clients import find_actor
from dns_node.transfers.service.expired_zones import ExpiredZones
from dns_node.transfers.service.messages import ExchangeOutcome, RelayedRequest
from dns_node.transfers.service.notices import NoticeIntake
from dns_node.transfers.service.outgoing import OutgoingTransfers, judge_request
from dns_node.transfers.service.signing import (
    SIGNATURE_OCTETS_MAX,
    BadSignature,
    ReplySigner,
    check_signature,
)

REASON_OCTETS_MAX: Final = 200

_KINDS: Final = {UPDATE: "update", NOTIFY: "notice", QUERY: "question"}
_log = logging.getLogger("dns_node.exchange")


@dataclass(frozen=True, slots=True)
class Asked:
    """A request that was read, who sent it, and what signs the replies."""

    request: RelayedRequest
    message: Message
    actor: Actor
    signature: ReplySigner | None

    @property
    def apex(self) -> WireName:
        """The name in the question: the apex of the zone, but for ordinary questions."""
        assert self.message.question is not None
        return self.message.question.qname


@dataclass
class KeysAndRules:
    """The TSIG keys by name, and the rules for clients without a key."""

    keys: dict[WireName, TsigKey] = field(default_factory=dict)
    rules: tuple[str, ...] = ()


class Responder:
    """Answers requests.  *pass_on* gets the updates that some rule may allow: the node process
    carries them out.  *notices* get those about new versions of zones."""

    def __init__(
        self,
        store: SharedStore,
        transfers: OutgoingTransfers,
        pass_on: Callable[[Asked], Awaitable[ExchangeOutcome]],
        notices: NoticeIntake,
        expired: ExpiredZones,
    ):
        self.access = KeysAndRules()
        self.counts: Counter[str] = Counter()
        self._store, self._transfers, self._pass_on = store, transfers, pass_on
        self._refusals = LineLimit()
        self._notices, self._expired = notices, expired

    async def answer(self, request: RelayedRequest) -> AsyncGenerator[bytes, None]:
        """Yield the messages that answer *request*; none for octets that are no request."""
        now_s = int(time.time())
        try:
            message = parse(request.octets, BULK_LIMITS)
        except WireError as error:
            yield _header(request.octets, error.rcode)
            return
        if message.question is None:
            yield _header(request.octets, NOTIMP)
            return
        try:
            signature = check_signature(request.octets, message, self.access.keys, now_s)
        except BadSignature as bad:
            self.counts["bad_signatures"] += 1
            self._log_refusal(request, message, bad.reason)
            yield bad.reply
            return
        try:
            with self._store.view() as view:
                name = None if signature is None else signature.key_name
                actor = find_actor(view, name, request.address, self.access.rules)
            asked = Asked(request, message, actor, signature)
            async for reply in self._route(asked):
                yield reply if signature is None else signature.sign(reply, int(time.time()))
        except StoreError as error:
            reply = compose_reply(message, ExchangeOutcome(SERVFAIL, str(error)))
            yield reply if signature is None else signature.sign(reply, now_s)

    async def _route(self, asked: Asked) -> AsyncIterator[bytes]:
        message, question = asked.message, asked.message.question
        assert question is not None
        if message.opcode == UPDATE:
            self.counts["updates"] += 1
            outcome = self._judge_update(asked) or await self._pass_on(asked)
            if outcome.rcode == REFUSED:
                self._log_refusal(asked.request, message, outcome.reason)
            yield compose_reply(message, outcome)
        elif message.opcode == NOTIFY:
            self.counts["notices"] += 1
            outcome = self._notices.take(asked.apex, asked.actor)
            if outcome.rcode == REFUSED:
                self._log_refusal(asked.request, message, outcome.reason)
            yield compose_reply(message, outcome)
        elif message.opcode == QUERY and question.qtype in (AXFR, IXFR):
            refusal = self._judge_transfer(asked)
            if refusal is not None:
                self.counts["transfers_refused"] += 1
                self._log_refusal(asked.request, message, refusal.reason)
                yield compose_reply(message, refusal)
                return
            async for reply in self._transfers.answer(asked.request, message):
                yield reply
        else:
            yield self._look_up(asked.request)

    def _log_refusal(self, request: RelayedRequest, message: Message, reason: str) -> None:
        """Tell the operator why, since few clients show it."""
        question = message.question
        assert question is not None
        is_transfer = message.opcode == QUERY and question.qtype in (AXFR, IXFR)
        what = "transfer" if is_transfer else _KINDS.get(message.opcode, "request")
        who = request.address
        if message.tsig is not None:
            key = key_text(message.tsig.key_name)
            who += "" if key in reason else f" with the key {key}"
        text = f"{what} for {name_text(question.qname)} from {who} refused: {reason}"
        for line in self._refusals.lines((request.address, reason), text, time.monotonic()):
            _log.info(line)

    def _judge_update(self, asked: Asked) -> ExchangeOutcome | None:
        """Return why *asked* is refused, None if some update of the zone may be allowed.  The node
        has no work with the others, and nobody else learns from prerequisites what a zone holds."""
        with self._store.view() as view:
            if view.zone(asked.apex) is None:
                return ExchangeOutcome(NOTAUTH, "there is no such zone here")
        zone, now_ms = plain(asked.apex), int(time.time() * 1000)
        if any(asked.actor.may_somewhere(Need(verb, zone), now_ms) for verb in ("update", "apex")):
            return None
        self.counts["updates_refused"] += 1
        why = f"{asked.actor.name} has no right to update {zone}"
        return ExchangeOutcome(REFUSED, why, PROHIBITED)

    def _judge_transfer(self, asked: Asked) -> ExchangeOutcome | None:
        """Return why *asked* is refused, None when the client may have the zone."""
        assert asked.message.question is not None
        with self._store.view() as view:
            if asked.message.question.qclass != IN or view.zone(asked.apex) is None:
                return ExchangeOutcome(NOTAUTH, "there is no such zone here")
        if asked.apex in self._expired.read():
            return ExchangeOutcome(SERVFAIL, "the copy here is too old", INVALID_DATA)
        if not asked.actor.may(Need("transfer", plain(asked.apex)), int(time.time() * 1000)):
            return ExchangeOutcome(REFUSED, "no rule allows this transfer", PROHIBITED)
        return judge_request(asked.request, asked.message)

    def _look_up(self, request: RelayedRequest) -> bytes:
        """Return the answer to an ordinary question from our zones, with room for a signature."""
        client = Client(request.address, request.port, TRANSPORTS.get(request.transport, UDP))
        settings = AnswerSettings(expired=self._expired.read())
        with self._store.view() as view:
            decision = respond(request.octets, view, client, time.time(), settings)
        if not isinstance(decision, Reply):
            return _header(request.octets, SERVFAIL)
        room = client.transport.size_octets_max - SIGNATURE_OCTETS_MAX
        if len(decision.octets) <= room:
            return decision.octets
        return _header(decision.octets, decision.octets[3] & 15, 2)


def compose_reply(asked_message: Message, outcome: ExchangeOutcome) -> bytes:
    """Return the reply to *asked_message* that has no records but says *outcome*."""
    edns = None
    if asked_message.edns is not None:
        options = {}
        if outcome.rcode != NOERROR and outcome.reason:
            text = outcome.reason.encode()[:REASON_OCTETS_MAX]
            options[EDE] = outcome.info.to_bytes(2, "big") + text
        edns = Edns(UDP.size_octets_max, 0, asked_message.edns.is_do, options)
    reply = Message(
        asked_message.message_id, asked_message.opcode, QR, outcome.rcode,
        asked_message.question, edns=edns,
    )  # fmt: skip
    return compose(reply)


def _header(octets: bytes, rcode: int, flags: int = 0) -> bytes:
    """Return a reply that is a header alone; *flags* are bits of its third octet, such as TC."""
    first = octets[2] & 0x79 | 0x80 | flags
    return octets[:2] + bytes((first, rcode)) + bytes(HEADER_SIZE_OCTETS - 4)


async def in_thread(work: Callable[[], object]) -> object:
    """Run *work* beside the other requests."""
    return await asyncio.get_running_loop().run_in_executor(None, work)
