"""The leader's work: orders the certificate, and follows the authority's renewal information.

An order is stored before its challenges are answered, and challenge records change in the same
transaction as their list in the state. So a new leader can continue an order, and always knows
which records to remove.
"""

import logging
from collections.abc import Callable, Iterator
from dataclasses import replace as replace_fields
from typing import Final

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives.serialization import Encoding, load_pem_private_key
from msgspec.structs import replace
from twisted.internet.task import deferLater

from dns_node.cluster.operations.needs import plain
from dns_node.config.acme_section import AcmeSection
from dns_node.diagnostics.errors import InputError, StoreError
from dns_node.features.certificates import schedule
from dns_node.features.certificates.accounts import connect, in_thread, log_in
from dns_node.features.certificates.challenges import ChallengePlaces, additions, removals
from dns_node.features.certificates.propagation import (
    Finding,
    list_checks,
    resolve_servers,
    run_checks,
)
from dns_node.features.certificates.state import (
    Challenge,
    Issued,
    Order,
    OrderError,
    Request,
    State,
    effective_section,
    read_state,
    write_state,
)
from dns_node.service.keys.zone_keys import time_text
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Answer, Refused, Unknown
from dns_node.service.requests.request import Actor, Edits
lazy from dns_node.features.certificates.authority import Authority, Proof

PROPAGATION_S: Final = 300.0
"""Maximum wait for members and secondary servers to serve a challenge."""
SILENCE_S: Final = 10.0
"""Wait for a server that gives no authoritative answer. The authority won't get one either."""
STRICT_ATTEMPTS: Final = 3
"""Number of attempts that fail if a server stays behind. Later ones go on regardless, because the
authority may not ask that server, and waiting would let the certificate expire."""
ISSUANCE_S: Final = 600.0
"""Maximum wait for the authority to validate the challenges and issue the certificate."""
POLL_S_MIN: Final = 0.25
POLL_S_MAX: Final = 10.0
WINDOW_CHECK_S: Final = 6 * schedule.HOUR_S
"""Interval between requests for renewal information, unless the authority names another."""
WINDOW_CHECK_S_MIN: Final = 60.0

_log = logging.getLogger("dns_node.acme")


class SupersededError(Exception):
    """The settings, the stored state or the leader have changed during a step."""


class Renewal:
    """Keeps the certificate of the cluster current while *is_leading()*. Calls of `step` must not
    overlap."""

    def __init__(self, api: NodeApi, is_leading: Callable[[], bool]):
        self._api, self._store, self._is_leading = api, api.store, is_leading
        self._actor = Actor.of_node("acme", api.node_id)
        self._section, self._state = AcmeSection(), State()
        """The settings and the stored state on which the current step is based."""
        self._window_check = 0.0, 0.0, 0.0
        """The certificate last asked about (its `obtained_s`), when that was, and the interval
        until the next request."""

    def has_work(self, section: AcmeSection, state: State) -> bool:
        """Return whether `step` would do anything with these settings and this state."""
        is_due = self._is_order_due(section, state) or self._is_window_due(section, state)
        return is_due or bool(state.challenges)

    async def step(self) -> None:
        """Do what is due, and remove the challenge records. A failed order is recorded in the
        state. Raises StoreError, OrderError if the state can't be stored, and SupersededError."""
        await self._store.catch_up()
        with self._store.snapshot() as snapshot:
            self._section = effective_section(snapshot, self._api.settings)
            self._state = read_state(snapshot, self._store.keys())
        if self._is_order_due(self._section, self._state):
            try:
                await self._order()
            except (OrderError, InputError) as error:
                await self._note_failure(error)
        if self._state.challenges:
            await self._save(replace(self._state, challenges=()), "ACME challenge ended")
        if self._is_window_due(self._section, self._state):
            await self._follow_window()

    def _is_order_due(self, section: AcmeSection, state: State) -> bool:
        now_s = self._now_s()
        return self._may_ask(section) and now_s >= schedule.order_time(state, section, now_s)

    def _is_window_due(self, section: AcmeSection, state: State) -> bool:
        issued, now_s = state.issued_for(section), self._now_s()
        if issued is None or now_s >= schedule.needed_time(state, section):
            return False
        obtained_s, asked_s, wait_s = self._window_check
        is_recent = -schedule.SKEW_S < now_s - asked_s < wait_s
        return self._may_ask(section) and (obtained_s != issued.obtained_s or not is_recent)

    def _may_ask(self, section: AcmeSection) -> bool:
        return section.is_enabled and not self._api.quiet_reason()

    async def _order(self) -> None:
        section, attempts = self._section, self._state.attempts_for(self._section)
        # Fail before any request.
        self._place_challenges([(name, "") for name in section.ordered_names])
        self._require_current()
        authority = await connect(section, self._api)
        if account := await log_in(authority, section, self._api):
            account = replace_fields(account, reason="account at the certificate authority")
            _require_done(await self._store.change(self._actor, account))
        order, names = attempts.order, ", ".join(section.names)
        if order is not None and await in_thread(self._api, authority.can_continue, order):
            _log.info("continuing the order of a certificate for %s", names)
        else:
            _log.info("ordering a certificate for %s", names)
            self._require_current()
            order = await in_thread(self._api, authority.place_order, self._replaced_certificate())
            state = replace(self._state, attempts=replace(attempts, order=order))
            await self._save(state, "certificate ordered", must_lead=False)
        if proofs := await in_thread(self._api, authority.find_proofs, order):
            await self._publish(proofs, is_strict=attempts.failures < STRICT_ATTEMPTS)
            self._require_current()
            await in_thread(self._api, authority.answer, proofs, self._now_s())
        chain = await self._await_chain(authority, order)
        issued = _accept(section, order, chain, self._now_s())
        await self._save(State(issued, challenges=self._state.challenges), "certificate issued")
        _log.info("got a certificate, valid until %s", time_text(issued.expires_s * 1000))

    def _replaced_certificate(self) -> x509.Certificate | None:
        """Return the certificate that the next one replaces, as RFC 9773 section 5 defines it."""
        issued, section = self._state.issued, self._section
        if issued is None or issued.request.directory != Request.of(section).directory:
            return None
        return None if set(issued.request.names).isdisjoint(section.names) else issued.certificate()

    def _place_challenges(self, values: list[tuple[str, str]]) -> tuple[Challenge, ...]:
        """Return the records for *values*, each a name and its text. Raises InputError."""
        with self._store.snapshot() as snapshot:
            places = ChallengePlaces(snapshot, self._api.settings, self._section)
            found = [Challenge(*at, value) for name, value in values for at in places.find(name)]
        return tuple(dict.fromkeys(found))

    async def _publish(self, proofs: list[Proof], *, is_strict: bool) -> None:
        """Publish *proofs*, and wait until the members and the secondary servers serve them."""
        challenges = self._place_challenges([(each.name, each.value) for each in proofs])
        await self._save(replace(self._state, challenges=challenges), "ACME challenge")
        with self._store.snapshot() as snapshot:
            revision = snapshot.revision()
            checks = list_checks(snapshot, self._api.settings, challenges)
        resolved = await resolve_servers(self._api, checks)
        world, sources = self._api.world, self._api.sources
        began_s, answering, behind = self._now_s(), set(), list[str]()
        for pause_s in self._pauses(PROPAGATION_S):
            visibility = await self._store.wait_visible(revision, "all")
            findings = await in_thread(self._api, run_checks, world, checks, resolved, sources)
            answering |= {each for each in checks if findings[each] is Finding.BEHIND}
            checks = {each for each in checks if findings[each] is not Finding.SERVED}
            if self._now_s() - began_s >= SILENCE_S:
                checks &= answering
            behind = [f"node {node}" for node in visibility.not_on] if visibility else []
            behind += sorted({f"{each.server} ({plain(each.challenge.apex)})" for each in checks})
            if not behind:
                return
            await self._pause(pause_s)
        what = f"the challenge has not reached {', '.join(behind[:5])} in {PROPAGATION_S:g} s."
        if is_strict:
            raise OrderError(f"{what} Check the zone transfers to that server.")
        _log.warning("%s Asking the authority anyway.", what)

    async def _await_chain(self, authority: Authority, order: Order) -> bytes:
        wait_s, problem, is_reported = 0.0, "", False
        for pause_s in self._pauses(ISSUANCE_S):
            if wait_s > ISSUANCE_S:
                break
            await self._pause(max(pause_s, wait_s))
            chain, wait_s, problem = await in_thread(
                self._api, authority.advance, order, self._now_s()
            )
            if chain is not None:
                return chain
            if problem and not is_reported:  # The text may vary, and each save is a revision.
                is_reported = True
                _log.info("the order is still pending: %s", problem)
                attempts = replace(self._state.attempts_for(self._section), problem=problem)
                await self._save(replace(self._state, attempts=attempts), "ACME challenge failed")
        what = "the certificate authority has not completed the order yet."
        raise OrderError(problem or what, wait_s)

    def _pauses(self, total_s: float) -> Iterator[float]:
        """Yield growing pauses between polls, until *total_s* have passed or the clock is set
        back."""
        began_s, pause_s = self._now_s(), POLL_S_MIN
        while -schedule.SKEW_S < self._now_s() - began_s < total_s:
            yield pause_s
            pause_s = min(2 * pause_s, POLL_S_MAX)

    async def _pause(self, seconds: float) -> None:
        await deferLater(self._api.reactor, seconds)
        self._require_current()

    async def _note_failure(self, error: OrderError | InputError) -> None:
        failure = error if isinstance(error, OrderError) else OrderError(str(error))
        attempts = schedule.after_failure(self._state, self._section, failure, self._now_s())
        state = replace(self._state, attempts=attempts)
        await self._save(state, "certificate order failed", must_lead=not failure.wait_s)
        _log.info("attempt %d to get a certificate has failed: %s", attempts.failures, error)

    async def _follow_window(self) -> None:
        """Move the renewal into the period that the authority suggests, if that has changed."""
        issued = self._state.issued
        assert issued is not None
        try:
            authority = await connect(self._section, self._api)
            window = await in_thread(self._api, authority.find_window, issued.certificate())
            wait_s = authority.wait_s
        except OrderError as error:
            _log.info("no renewal information for the certificate: %s", error)
            window, wait_s = None, error.wait_s
        # RFC 9773 section 4.3.2
        wait_s = min(max(wait_s or WINDOW_CHECK_S, WINDOW_CHECK_S_MIN), schedule.DAY_S)
        if window is not None and window != issued.window:
            share = self._api.rng.random()
            renew_s = schedule.renewal_time(issued.obtained_s, issued.expires_s, window, share)
            state = replace(self._state, issued=replace(issued, window=window, renew_s=renew_s))
            await self._save(state, f"certificate renewal at {time_text(renew_s * 1000)}")
        self._window_check = issued.obtained_s, self._now_s(), wait_s

    async def _save(self, state: State, reason: str, *, must_lead: bool = True) -> None:
        """Store *state*, and make the challenge records in the zones match its list. Without
        *must_lead*, a former leader stores it too, so that its successor does not repeat a request
        that counts against the authority's limits."""

        async def plan() -> Edits:
            self._require_current(must_lead=must_lead)
            snapshot, before = self._store.shared_snapshot(), self._state.challenges
            edits = write_state(snapshot, state, self._store.keys(), self._api.rng)
            gone = (each for each in before if each not in state.challenges)
            added = additions(each for each in state.challenges if each not in before)
            operations = (*edits.operations, *added, *removals(snapshot, gone))
            return replace_fields(edits, operations=operations, reason=reason)

        if state != self._state:
            _require_done(await self._store.change_as_planned(self._actor, (), plan))
            self._state = state

    def _require_current(self, *, must_lead: bool = True) -> None:
        """Raise SupersededError unless the step may go on. The decrypted state is compared, so that
        a rotation of the cluster key does not end an order."""
        snapshot = self._store.shared_snapshot()
        if (
            (must_lead and not self._is_leading())
            or effective_section(snapshot, self._api.settings) != self._section
            or read_state(snapshot, self._store.keys()) != self._state
        ):
            raise SupersededError

    def _now_s(self) -> float:
        return self._store.now_ms() / 1000


def _require_done(answer: Answer) -> None:
    """Raise StoreError if a change may succeed later or its outcome is unknown, and OrderError if
    it is refused for good."""
    if isinstance(answer, Unknown):
        raise StoreError(answer.why)
    if isinstance(answer, Refused):
        raise (StoreError if answer.is_temporary else OrderError)(" ".join(answer.reasons))


def _accept(section: AcmeSection, order: Order, chain: bytes, now_s: float) -> Issued:
    """Return the certificate in *chain*; raises OrderError if clients would reject it."""
    try:
        certificates = x509.load_pem_x509_certificates(chain)
        first, key = certificates[0], load_pem_private_key(order.key, None)
        listed = first.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
        names = {name.lower() for name in listed.get_values_for_type(x509.DNSName)}
        is_ours = first.public_key() == key.public_key() and names.issuperset(section.ordered_names)
    except ValueError, x509.ExtensionNotFound, UnsupportedAlgorithm:
        is_ours = False
    if not is_ours:
        raise OrderError("the certificate authority has sent a certificate that was not ordered.")
    expires_s = first.not_valid_after_utc.timestamp()
    if expires_s <= now_s or first.not_valid_before_utc.timestamp() > now_s + schedule.HOUR_S:
        raise OrderError("the new certificate is not valid now. Check the clocks of the nodes.")
    pem = order.key + b"".join(each.public_bytes(Encoding.PEM) for each in certificates)
    request = Request.of(section)
    return Issued(request, pem, now_s, expires_s, schedule.renewal_time(now_s, expires_s, None, 0))
