"""API actions for DNSSEC signing of zones."""

import base64
import binascii
from collections.abc import Iterable
from dataclasses import dataclass, replace
from itertools import islice
from typing import Final, Literal

from cryptography.exceptions import UnsupportedAlgorithm
from msgspec import UNSET, Struct, UnsetType

from dns_node.cluster.operations.needs import plain
from dns_node.diagnostics.alarm_text import summary_of
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.dnssec.signing import (
    ALGORITHMS,
    IMPORTED_ALGORITHMS,
    KSK,
    ZSK,
    SigningKey,
    read_key,
)
from dns_node.features.dnssec.bulk_signing import BulkSigning, match_zones
from dns_node.features.dnssec.commands import KEY_ORDERS, change_signing
from dns_node.features.dnssec.key_options import ANY_KEYS, KeyOptions
from dns_node.features.dnssec.key_schedule import ScheduledRollover
from dns_node.features.dnssec.signing_state import (
    SigningState,
    describe_signing,
    with_hosted_parent,
)
from dns_node.features.dnssec.step_findings import NO_FINDINGS, Findings, StepFindings
from dns_node.features.dnssec.validity_faults import describe_wrong_ds
from dns_node.features.dnssec.validity_watch import ValidityCheck
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed, ChangeOptions, Limit
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.paging import read_name
from dns_node.service.actions.results import Result, options_of
from dns_node.service.actions.rights import in_some_zone
from dns_node.service.keys.zone_keys import LIFETIME_S_MAX, LIFETIME_S_MIN
from dns_node.service.reports.answer import Answer, Refused
from dns_node.service.signing.zone_signing import find_keys
from dns_node.service.status import find_outdated
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import ParseError, name_text
from dns_node.wire.rdata import parse_rdata
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import DNSKEY

LISTED_AT_ONCE: Final = 200


class Signing(Struct):
    """The DNSSEC status of a zone.

    *signed* says whether the zone is signed by this cluster (`here`), by another signer
    (`elsewhere`) or not at all. *ds* is the DS record for the parent zone, and *dnskey* the
    corresponding DNSKEY data, which some registrars require instead. If *ds_early* is true, don't
    submit the DS record yet: caches may hold unsigned answers until *ds_from_ms*.

    *step* describes the pending step of a key rollover, or the progress of signing a large zone.
    *since_ms* is when that step began, and *waiting* is true if the operator has to act. If
    *manual* is true, each rollover step waits for the order `step`.

    *zonemd* is true if the cluster maintains a ZONEMD digest of the zone. *ending* is true if the
    zone will be unsigned once its DS record is gone from the parent zone and from all caches.
    *warning* recommends a change to the zone. Times are Unix times in milliseconds.
    *other_keys* has the DNSKEY data of other signers; only voters report it. *parent* is the
    parent zone if the cluster maintains the DS record there. *schedule* lists the keys that have a
    lifetime; only voters report it.

    *fault* says why the zone does not validate, and what helps. It is absent if no fault is known.
    """

    signed: Literal["no", "here", "elsewhere"]
    ds: str | None = None
    step: str | None = None
    since_ms: int | None = None
    waiting: bool = False
    manual: bool = False
    zonemd: bool = False
    ds_early: bool = False
    ds_from_ms: int | None = None
    ending: bool = False
    warning: str | None = None
    dnskey: str | None = None
    other_keys: list[str] | UnsetType = UNSET
    parent: str | UnsetType = UNSET
    schedule: list[ScheduledRollover] | UnsetType = UNSET
    fault: str | UnsetType = UNSET


class SigningOrder(Struct, forbid_unknown_fields=True):
    """A DNSSEC command for a zone.

    `on` signs the zone, `roll` replaces its keys, and `off` unsigns it as soon as neither the
    parent zone nor a cache has a DS record. `nsec`, `nsec3` and `opt-out` (NSEC3 with opt-out for
    unsigned delegations) select the denial of existence. After `manual`, each rollover step waits
    for `step`; `automatic` reverts that. `zonemd` adds a digest of the whole zone, and `no-zonemd`
    removes it.

    `resign` replaces all signatures and key records, with the keys that the cluster has stored.

    *algorithm* and *keys* apply to new keys: one key (`combined`), or a KSK and a ZSK (`separate`).
    If they are omitted, `roll` keeps the current choices. *only* limits `roll` to the KSK or the
    ZSK. *private_keys* imports the keys of a zone that was signed elsewhere, each as the algorithm,
    a colon, and the PKCS #8 key in Base64.

    `add-key` publishes *dnskey*, the DNSKEY data of another signer; `remove-key` withdraws it.

    `lifetime` has the keys, or the one that *only* names, replaced every *lifetime_s* seconds: at
    least a day, or 0 for never.
    """

    order: Literal[
        "on",
        "resign",
        "roll",
        "step",
        "manual",
        "automatic",
        "nsec3",
        "opt-out",
        "nsec",
        "zonemd",
        "no-zonemd",
        "off",
        "add-key",
        "remove-key",
        "lifetime",
    ]
    algorithm: (
        Literal["ECDSAP256SHA256", "ED25519", "RSASHA256", "ECDSAP384SHA384", "ED448", "RSASHA512"]
        | None
    ) = None
    keys: Literal["combined", "separate"] | None = None
    only: Literal["ksk", "zsk"] | None = None
    private_keys: list[str] = []
    dnskey: str | None = None
    lifetime_s: int | None = None


class SignedZonesQuery(Struct, forbid_unknown_fields=True):
    """In the pattern *zones*, `*` stands for any characters. *after* is the `next` value of the
    previous page."""

    zones: str = "*"
    after: str | None = None
    limit: Limit = 100


class SignedZones(Struct):
    """The DNSSEC status of each zone, by name. It lacks what only the leader has found out."""

    zones: dict[str, Signing]
    next: str | None = None


@dataclass(frozen=True, slots=True)
class SigningReport(Result):
    """The signing *state* of a zone. If *has_zone* is false, keys exist but the zone does not yet.
    *progress* describes how much of a large zone is signed, and *fault* why the zone does not
    validate."""

    state: SigningState
    has_zone: bool
    progress: str
    fault: str = ""

    def document(self) -> Signing:
        """Return the API representation of the state."""
        document = self._state_document()
        if self.fault:
            document.fault = summary_of(self.fault)
        return document

    def _state_document(self) -> Signing:
        state = self.state
        step = self.progress or state.step or None
        if state.is_elsewhere:
            return Signing("elsewhere", step=step, warning=state.warning or None)
        if not state.ds or (state.is_awaited and self.has_zone):
            return Signing("no", step=step)
        return Signing(
            "here",
            ds=None if state.is_ending else state.ds,
            dnskey=None if state.is_ending else state.dnskey or None,
            step=step,
            since_ms=state.since_ms if state.step else None,
            waiting=state.is_waiting,
            manual=state.is_manual,
            zonemd=state.has_digest,
            ds_early=state.is_early,
            ds_from_ms=state.ds_from_ms or None,
            ending=state.is_ending,
            warning=state.warning or None,
            other_keys=list(state.other_keys) or UNSET,
            parent=state.parent or UNSET,
            schedule=list(state.schedule) or UNSET,
        )


def _read_apex(call: Call) -> WireName:
    apex = read_name(call.path["zone"])
    assert apex is not None, "the path has a name"
    return apex


def _right_to_read(call: Call) -> list[Need]:
    return [Need("read", plain(_read_apex(call)))]


def _right_to_sign(call: Call) -> list[Need]:
    apex = _read_apex(call)
    return in_some_zone("apex")(call) if is_pattern(apex) else [Need("apex", plain(apex))]


def is_pattern(zone: WireName) -> bool:
    """Return whether the name *zone* stands for many zones."""
    return "*" in name_text(zone)


class SigningActions:
    """The API actions for signing zones."""

    def __init__(self, findings: StepFindings, check: ValidityCheck):
        self._findings, self._watch = findings, check.watch

    @action("GET /v1/zones/{zone}/dnssec", Signing, right=_right_to_read)
    async def show_signing(self, call: Call) -> SigningReport:
        """Return whether a zone is signed, and its DS record."""
        try:
            report, findings = report_signing(call), NO_FINDINGS
            if report.state.step or report.state.ds:
                findings = await self._find(call)
                report = report_signing(call, findings)
            return replace(report, fault=self._describe_fault(call, findings))
        except InputError as error:
            raise ActionError.of(Code.NOT_FOUND, str(error)) from error

    @action("GET /v1/dnssec", SignedZones, right=Access.FILTERED, query=SignedZonesQuery)
    async def list_signing(self, call: Call[SignedZonesQuery]) -> SignedZones:
        """List whether the zones that the account may read are signed, and their DS records."""
        query, store, found = call.query, call.api.store, dict[str, Signing]()
        keys, now_ms, after = store.keys(), store.now_ms(), read_name(query.after)

        def read_some(snapshot: LmdbReader) -> bool:
            nonlocal after
            count, zones = len(found), match_zones(snapshot, call, query.zones, now_ms, after)
            for after in islice(zones, min(LISTED_AT_ONCE, query.limit - count)):
                state = describe_signing(snapshot, after, keys, now_ms // 1000)
                found[name_text(after)] = SigningReport(state, True, "").document()
            return len(found) - count == LISTED_AT_ONCE

        while await store.plan(call.actor.name, read_some):
            pass  # Changes that need the same thread get their turn.
        return SignedZones(found, next(reversed(found)) if len(found) == query.limit else None)

    @action(
        "POST /v1/zones/{zone}/dnssec",
        Changed,
        right=_right_to_sign,
        query=ChangeOptions,
        body=SigningOrder,
        is_long=True,
    )
    async def order_signing(self, call: Call[ChangeOptions, SigningOrder]) -> Answer:
        """Sign a zone, roll over its keys, change its signing options, or unsign it.

        For `on`, the zone may be a pattern in which `*` stands for any characters. Zones that are
        signed already, or that can't be signed, are then skipped, so it is safe to repeat this.
        """
        asked = call.body
        apex = _read_apex(call)
        options = options_of(call, call.query)
        wish = key_options_of(asked)
        if is_pattern(apex):
            is_single = wish.given or options.is_forced or options.if_revision is not None
            if asked.order != "on" or is_single:
                raise bad_line(
                    "a pattern takes only on, without private keys, force or a revision."
                )
            return await BulkSigning(call, wish, options).sign(plain(apex))
        is_checked = asked.order == "step" and not options.is_forced
        if is_checked and (obstacle := _find_obstacle(call, await self._find(call))):
            return Refused.because(Code.CONFLICT, f"the next step is not safe yet; {obstacle}")
        return await change_signing(
            call.api, call.actor, apex, asked.order, wish, options, note_progress=call.progress
        )

    def _describe_fault(self, call: Call, findings: Findings) -> str:
        """Return why the zone does not validate, or ''. The caller may read the whole zone."""
        apex, store = _read_apex(call), call.api.store
        with store.snapshot() as snapshot:
            if findings.has_wrong_ds and (header := snapshot.zone(apex)):
                return describe_wrong_ds(apex, snapshot.node(header.zone_id, apex) or {})
            return self._watch.describe_invalid(snapshot, apex, store.signing_time().s)

    async def _find(self, call: Call) -> Findings:
        return await self._findings.find(_read_apex(call))


def _find_obstacle(call: Call, findings: Findings) -> str:
    """Return what has to happen before any step for the zone's keys is safe, or ''."""
    readable = call.api.store.message_filter(call.actor).filter
    if outdated := find_outdated(call.api.members()):
        text = "first, these members must come back or be removed: {members}"
        fallback = "first, a member must come back or be removed"
        return readable(Message.quoting(text, fallback, members=tuple(outdated))).text
    if call.api.store.signing_time().is_disputed:
        return "first, the clocks of the members must agree"
    if not findings.secondaries:
        store = call.api.store
        keys = find_keys(store.shared_snapshot(), _read_apex(call), store.keys())
        return "first, all servers must catch up" if keys and keys.is_suspended else ""
    text = "first, these secondary servers must catch up: {servers}"
    fallback = "first, a secondary server must catch up"
    return readable(Message.quoting(text, fallback, servers=tuple(findings.secondaries))).text


def report_signing(call: Call, findings: Findings = NO_FINDINGS) -> SigningReport:
    """Return the signing state of the zone in the request path, with the leader's *findings*.
    Raises InputError if the zone is unknown."""
    apex, store = _read_apex(call), call.api.store
    with store.snapshot() as snapshot:
        now_s, obstacle = store.now_ms() // 1000, _find_obstacle(call, findings)
        state = describe_signing(snapshot, apex, store.keys(), now_s, obstacle, findings)
        state = with_hosted_parent(state, snapshot, apex, call.api.settings, store.keys(), obstacle)
        has_zone = snapshot.zone(apex) is not None
    return SigningReport(state, has_zone, store.large_signing.describe(apex))


def key_options_of(asked: SigningOrder) -> KeyOptions:
    """Parse the key options of a DNSSEC request. Raises InputError if its subcommand does not
    take them."""
    words = filter(None, (asked.algorithm, asked.keys, asked.only, *asked.private_keys))
    wish = read_key_options(asked.order, words)
    if (asked.lifetime_s is not None) != (asked.order == "lifetime"):
        raise bad_line("the order lifetime needs lifetime_s, and no other order takes it.")
    if asked.lifetime_s and not LIFETIME_S_MIN <= asked.lifetime_s <= LIFETIME_S_MAX:
        raise bad_line("the lifetime of a key must be between one day and 100 years.")
    wish = replace(wish, lifetime_s=asked.lifetime_s or 0)
    if bool(asked.dnskey) != (asked.order in KEY_ORDERS):
        raise bad_line("add-key and remove-key need DNSKEY data, and no other order takes it.")
    try:
        return replace(wish, other_key=parse_rdata(DNSKEY, asked.dnskey)) if asked.dnskey else wish
    except ParseError as error:
        raise bad_line(f"{error}.", "Give the flags, protocol, algorithm and public key.") from None


def read_key_options(order: str, words: Iterable[str]) -> KeyOptions:
    """Parse the key options in the *words* that follow an *order*: ``ED25519``, ``15``,
    ``separate``, ``zsk``, or private keys like ``ED25519:BASE64``. Raises InputError for anything
    else."""
    wish = ANY_KEYS
    names = ALGORITHMS | {str(number): number for number in ALGORITHMS.values()}
    for word in words:
        if word.lower() in ("separate", "combined"):
            wish = replace(wish, is_separate=word.lower() == "separate")
        elif word.lower() in (KSK, ZSK):
            wish = replace(wish, only=word.lower())
        elif word.upper() in names:
            wish = replace(wish, algorithm=names[word.upper()])
        else:
            wish = replace(wish, given=(*wish.given, _read_private(word)))
        is_role = word.lower() in (KSK, ZSK)
        if not {"on": not is_role, "roll": not wish.given, "lifetime": is_role}.get(order, False):
            what = "a private key" if ":" in word else f'"{word}"'
            raise bad_line(f"{what} can't be used with {order}.", "See HELP DNSSEC.")
    return wish


def _read_private(word: str) -> SigningKey:
    name, colon, text = word.partition(":")
    if not colon or name.upper() not in IMPORTED_ALGORITHMS:
        known = f"Algorithms: {', '.join(ALGORITHMS)}. HELP DNSSEC lists the other words."
        raise bad_line(f'"{name[:40]}" is not expected here.', known)
    try:
        return read_key(IMPORTED_ALGORITHMS[name.upper()], base64.b64decode(text, validate=True))
    except binascii.Error:
        raise bad_line("the private key is not in Base64.") from None
    except ValueError, TypeError, UnsupportedAlgorithm:
        raise bad_line(f"the private key is not a valid {name.upper()} key.") from None
