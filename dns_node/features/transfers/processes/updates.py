"""Answers DNS UPDATE in the exchange process, whose keys and store may be behind.

An admitted update goes to the node with the reads that admitted it, and is evaluated again if the
leader finds them outdated. A refusal is sent only if it still holds after a catch-up.
"""

import logging
from collections import Counter
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from hashlib import sha256
from typing import Final

from cachetools import FIFOCache

from dns_node.diagnostics.errors import StoreError, WireError
from dns_node.dns.answer import query
from dns_node.dns.answer.signatures import BadSignature, ReplySigner, check_signature
from dns_node.features.kerberos.acceptor import Context
from dns_node.features.kerberos.negotiation import Negotiator
from dns_node.features.transfers.processes.admission import Admitted, NotAdmitted, Updater, admit
from dns_node.features.transfers.processes.clients import KeysAndRules
from dns_node.features.transfers.processes.current_views import CurrentViews
from dns_node.features.transfers.processes.exchange_control import UpdateResult
from dns_node.features.transfers.processes.messages import ExchangeOutcome, RelayedRequest
from dns_node.features.transfers.processes.node_requests import NodeRequests
from dns_node.features.transfers.processes.replies import RefusalLog, compose_reply
from dns_node.service.requests.read_set import OutdatedError
from dns_node.store.shared_store import SharedStore
from dns_node.system.world import World
from dns_node.transports.catch_up_queue import UNAUTHENTICATED_MAX, CatchUpQueue
from dns_node.transports.relaying import WAITING_MAX
from dns_node.wire.codes import FORMERR, REFUSED, SERVFAIL
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.transport import TCP, TLS
from dns_node.wire.tsig import Tsig, find_tsig, signed_form, without_signature

ATTEMPTS_MAX: Final = 16
ADMISSIONS_MAX: Final = 1000

_UNCONFIRMED: Final = ExchangeOutcome(
    SERVFAIL, "this node can't confirm that its keys and rules are current; try again"
)
_log = logging.getLogger("dns_node.exchange")
RETRY_S: Final = 60
UPDATES_MAX: Final = 1000


class SignedOriginals:
    """The rcodes of the last `UPDATES_MAX` admitted updates with a signature, for `RETRY_S`. An
    update is identified by its sender's *address*, and by its *octets* without the signature.

    Go's DNS library takes the TSIG record out of a message when it sends it, so Terraform's retry
    after a timeout is unsigned. REFUSED would be the wrong reply, because the signed original is
    applied. The retry itself never changes anything.
    """

    def __init__(self, world: World):
        self._world = world
        self._rcodes: FIFOCache[tuple[str, bytes], tuple[int, Future[int]]] = FIFOCache(UPDATES_MAX)

    def add(self, address: str, octets: bytes, now_s: int) -> Future[int]:
        """Note an update. The caller must set its rcode as the result of the returned future."""
        rcode: Future[int] = self._world.new_future()
        self._rcodes[address, sha256(octets).digest()] = now_s, rcode
        return rcode

    def find(self, address: str, octets: bytes, now_s: int) -> Future[int] | None:
        """Return the rcode of the update that an unsigned one repeats, or None if there is none."""
        added_s, rcode = self._rcodes.get((address, sha256(octets).digest()), (now_s, None))
        return rcode if abs(now_s - added_s) <= RETRY_S else None


class ReceivedReplies:
    """The last `UPDATES_MAX` updates that were answered on an open TCP connection. Their clients
    have the reply, so they have no reason to retry."""

    def __init__(self) -> None:
        self._is_received: FIFOCache[tuple[str, bytes], bool] = FIFOCache(UPDATES_MAX)

    def begin(self, request: RelayedRequest) -> bool:
        """Note that *request* has arrived, and return whether it may be a retry."""
        key = _key_of(request)
        is_received = self._is_received.pop(key, False)
        if request.transport in (TCP.name, TLS.name):
            self._is_received[key] = False
        return not is_received

    def on_reply(self, request: RelayedRequest) -> None:
        """Note that the outcome of *request* is sent."""
        if (key := _key_of(request)) in self._is_received:
            self._is_received[key] = True

    def on_client_gone(self, request: RelayedRequest) -> None:
        """Note that the client has closed its connection before it had the reply to *request*."""
        self._is_received.pop(_key_of(request), None)


def _key_of(request: RelayedRequest) -> tuple[str, bytes]:
    return request.address, sha256(request.octets).digest()


@dataclass(slots=True)
class _Update:
    """An update in progress. *has_caught_up*: the keys and the store have all changes that were
    acknowledged before it arrived. *rcode* passes the result on to unsigned retries.
    *may_be_retry* is None until the update is admitted."""

    request: RelayedRequest
    asked: query.Query
    send: Callable[[bytes], None]
    may_be_retry: bool | None = None
    signature: Tsig | None = None
    signer: ReplySigner | None = None
    has_caught_up: bool = False
    attempts: int = 0
    rcode: Future[int] | None = None

    @property
    def key_name(self) -> WireName | None:
        """The name of its key, if that belongs to an account."""
        return None if self.signature is None else self.signature.account_key

    def reply(self, rcode: int, message: bytes) -> None:
        """Send *message*, which has *rcode*."""
        self.send(message)
        if self.rcode is not None:
            self.rcode.set_result(rcode)


class UpdateResponder:
    """Authenticates updates, and forwards to *node* those that some rule may allow."""

    def __init__(
        self,
        store: SharedStore,
        views: CurrentViews,
        negotiator: Negotiator,
        node: NodeRequests,
        world: World,
    ):
        self.counts: Counter[str] = Counter()
        self._store, self._views, self._negotiator, self._node = store, views, negotiator, node
        self._clock = world.clock
        self._access, self._refusals = KeysAndRules(), RefusalLog(world.clock)
        self._signed = CatchUpQueue(partial(node.catch_up, is_limited=False), WAITING_MAX)
        self._unsigned = CatchUpQueue(partial(node.catch_up, is_limited=True), UNAUTHENTICATED_MAX)
        self._admissions: dict[Updater, Admitted] = {}
        """The admissions of the current second; rules can expire in the next. The leader verifies
        the reads of an admission each time that it is used."""
        self._admissions_s = 0
        self._originals = SignedOriginals(world)
        self.received = ReceivedReplies()

    def configure(self, access: KeysAndRules) -> None:
        """Use *access*, and the node's current configuration file, from now on."""
        self._access = access
        self._admissions.clear()

    def answer(self, request: RelayedRequest, send: Callable[[bytes], None]) -> None:
        """Call *send* once with the reply to *request*, which has passed the worker's checks."""
        update = _Update(request, query.parse(request.octets), send)
        if update.asked.has_tsig:
            with suppress(WireError):  # `check_signature` reports it.
                update.signature = find_tsig(request.octets)
        self._attempt(update)

    def _attempt(self, update: _Update, may_go_on: bool = True) -> None:
        update.attempts += 1
        try:
            if may_go_on and update.attempts <= ATTEMPTS_MAX:
                self._evaluate(update, int(self._clock.time()))
            else:
                self._finish(update, _UNCONFIRMED)
        except BadSignature as bad:
            self._refuse_signature(update, bad)
        except OutdatedError:
            self._catch_up(update)
        except StoreError as error:
            self._finish(update, ExchangeOutcome(SERVFAIL, str(error)))
        except Exception:
            _log.exception("internal error")
            update.reply(SERVFAIL, b"")

    def _evaluate(self, update: _Update, now_s: int) -> None:
        """Forward or refuse *update*. Raises OutdatedError if that needs a catch-up."""
        updater = self._authenticate(update, now_s)
        if update.asked.qtype != SOA:
            self._finish(update, ExchangeOutcome(FORMERR, "the zone section holds no SOA"))
            return
        if updater.principal and not update.has_caught_up:
            raise OutdatedError  # All accounts count, and the leader should not read them all.
        decision, octets = self._admit(updater, now_s), update.request.octets
        if isinstance(decision, Admitted):
            if update.signature and update.rcode is None:
                unsigned = without_signature(octets, update.signature)
                update.rcode = self._originals.add(updater.address, unsigned, now_s)
            if updater.principal and update.signature:
                # The node recognizes a repeated update by its octets.
                octets = signed_form(octets, update.signature)
            if update.may_be_retry is None:
                update.may_be_retry = self.received.begin(update.request)
            take = partial(self._take_result, update, decision)
            self._node.forward(octets, decision, take, may_be_retry=update.may_be_retry)
        elif rcode := self._originals.find(updater.address, octets, now_s):
            rcode.add_done_callback(lambda _: self._finish(update, ExchangeOutcome(rcode.result())))
        elif update.has_caught_up:
            self._refuse(update, decision)
        else:
            raise OutdatedError

    def _authenticate(self, update: _Update, now_s: int) -> Updater:
        """Return the sender of *update*, and set its signer. Raises BadSignature."""
        request, apex, found = update.request, update.asked.qname, update.signature
        if not update.asked.has_tsig:
            return Updater(apex, request.address)
        # A shared secret may have changed since the last attempt, but a context can't.
        if update.signer is None or update.key_name is not None:
            keys = self._access.keys_for(found, self._negotiator, now_s) if found else {}
            update.signer = check_signature(request.octets, keys, now_s, found)
        if isinstance(key := update.signer.key, Context):
            return Updater(apex, request.address, principal=key.principal)
        return Updater(apex, request.address, key.name)

    def _admit(self, updater: Updater, now_s: int) -> Admitted | NotAdmitted:
        if now_s != self._admissions_s or len(self._admissions) >= ADMISSIONS_MAX:
            self._admissions, self._admissions_s = {}, now_s
        if known := self._admissions.get(updater):
            return known
        with self._store.snapshot() as snapshot:
            views = self._views.read(snapshot)
            decision = admit(snapshot, views, self._access, updater, now_s * 1000)
        if isinstance(decision, Admitted) and not updater.principal:
            self._admissions[updater] = decision
        return decision

    def _catch_up(self, update: _Update) -> None:
        def resume(is_current: bool) -> None:
            update.has_caught_up = is_current
            self._attempt(update, may_go_on=is_current)

        (self._unsigned if update.signer is None else self._signed).hold(resume)

    def _take_result(self, update: _Update, admitted: Admitted, result: UpdateResult) -> None:
        if result.is_outdated:
            self._admissions.clear()
            self._attempt(update)
            return
        if result.rcode != SERVFAIL:
            self.received.on_reply(update.request)
        if result.rcode == REFUSED:
            self._refusals.add(update.request, update.key_name, result.reason, admitted.view_name)
        self._finish(update, ExchangeOutcome(result.rcode, result.reason, result.info))

    def _refuse_signature(self, update: _Update, bad: BadSignature) -> None:
        update.signer = None
        if update.key_name is not None and not update.has_caught_up:
            self._catch_up(update)
            return
        self.counts["bad_signatures"] += 1
        self._refusals.add(update.request, bad.key_name, bad.reason)
        update.reply(REFUSED, bad.reply)

    def _refuse(self, update: _Update, refusal: NotAdmitted) -> None:
        if refusal.outcome.rcode == REFUSED:
            self.counts["updates_refused"] += 1
        if reason := refusal.logged_reason:
            self._refusals.add(update.request, update.key_name, reason, refusal.view_name)
        self._finish(update, refusal.outcome)

    def _finish(self, update: _Update, outcome: ExchangeOutcome) -> None:
        self.counts["updates"] += 1
        reply = compose_reply(update.asked, outcome)
        try:
            signed = update.signer.sign(reply, int(self._clock.time())) if update.signer else reply
        except Exception:  # The other updates of the batch still need their replies.
            _log.exception("internal error")
            signed = b""
        update.reply(outcome.rcode, signed)
