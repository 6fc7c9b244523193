"""Signs all zones whose names match a pattern, many of them in each change."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import Final

from dns_node.cluster.operations.needs import Need, plain
from dns_node.config.patterns import matches
from dns_node.diagnostics.errors import StoreError
from dns_node.diagnostics.messages import ZONES_NAMED, Message
from dns_node.diagnostics.printable import counted
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.dns.zone.owner import BlockList, OwnCatalog, is_secondary, owner_of
from dns_node.dns.zone.signed import is_signed
from dns_node.features.dnssec.guards import find_undelegated
from dns_node.features.dnssec.key_options import KeyOptions
from dns_node.features.dnssec.other_signers import find_foreign_keys
from dns_node.features.dnssec.signing_plans import plan_signing
from dns_node.features.dnssec.zone_batches import change_zones
from dns_node.service.access.rules import plain_pattern
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.reports.answer import Done
from dns_node.service.requests.request import Edits, Options
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

ZONES_AT_ONCE: Final = 50
FAILURES_MAX: Final = 50
"""After this many failures, the cause is assumed to concern all zones."""


def match_zones(
    snapshot: LmdbReader, call: Call, pattern: str, now_ms: int, after: WireName | None = None
) -> Iterator[WireName]:
    """Yield the zones after *after* that match *pattern* and that the account may read."""
    pattern = plain_pattern(pattern)
    for apex, _ in filter(None, snapshot.search_zones(b"", after)):
        if matches(pattern, name := plain(apex)) and call.actor.may(Need("read", name), now_ms):
            yield apex


class BulkSigning:
    """One run of `sign`, with the rights of the account of *call* and the key options *wish*."""

    def __init__(self, call: Call, wish: KeyOptions, options: Options):
        self._call, self._store, self._wish, self._options = call, call.api.store, wish, options
        self._skipped: dict[WireName, str] = {}

    async def sign(self, pattern: str) -> Done:
        """Sign the zones that match *pattern*. Raises ActionError if there are none, or if some
        have failed; the others stay signed."""
        call, store, now_ms = self._call, self._store, self._store.now_ms()
        zones = await store.plan(
            call.actor.name, lambda snapshot: list(match_zones(snapshot, call, pattern, now_ms))
        )
        if not zones:
            raise ActionError.of(Code.NOT_FOUND, f"no zone matches {pattern}.")
        total, signed, failures = len(zones), 0, dict[WireName, Exception]()
        while zones and len(failures) < FAILURES_MAX:
            outcomes = await self._sign_some(zones[:ZONES_AT_ONCE])
            zones[:ZONES_AT_ONCE] = [z for z in zones[:ZONES_AT_ONCE] if z not in outcomes]
            failures |= {apex: error for apex, error in outcomes.items() if error}
            signed += sum(z not in failures and z not in self._skipped for z in outcomes)
            call.progress(total - len(zones), total)
        if failures:
            apex, error = next(iter(failures.items()))
            raise ActionError.of(
                Code.UNAVAILABLE if isinstance(error, StoreError) else Code.CONFLICT,
                f"signed {counted(signed, 'zone')}, but not {len(failures) + len(zones)} "
                f"more. Repeating the command is safe. {name_text(apex)} failed: {error}",
            )
        revision, is_dry_run = store.shared_snapshot().revision(), self._options.is_dry_run
        seen = None if is_dry_run else await store.wait_visible(revision, self._options.wait)
        notes = tuple(map(store.message_filter(call.actor).filter, self._describe(signed)))
        return Done(revision, signed > 0, notes=notes, visibility=seen)

    async def _sign_some(self, zones: Sequence[WireName]) -> Mapping[WireName, Exception | None]:
        api, store = self._call.api, self._store
        plan = partial(self._plan, keys=store.keys(), now=store.signing_time())
        try:
            if not self._options.is_dry_run:
                return await change_zones(api, api.clock.monotonic, zones, plan, self._call.actor)
            await store.plan(self._call.actor.name, lambda found: [plan(found, z) for z in zones])
        except StoreError as error:
            return dict.fromkeys(zones, error)
        return dict.fromkeys(zones)

    def _plan(
        self, snapshot: LmdbReader, apex: WireName, keys: Mapping[str, bytes], now: SigningTime
    ) -> Edits | None:
        if why := self._why_skipped(snapshot, apex, now.ms):
            self._skipped[apex] = why
            return None
        if self._options.is_dry_run:
            return None
        edits = plan_signing(snapshot, apex, self._wish, keys, now, self._call.api.rng)
        return edits and replace(edits, reason=self._options.reason or "signed with other zones")

    def _why_skipped(self, snapshot: LmdbReader, apex: WireName, now_ms: int) -> str:
        if (header := snapshot.zone(apex)) is None:
            return "deleted meanwhile"
        needs = (Need(verb, plain(apex)) for verb in ("apex", "update"))
        if not all(self._call.actor.may(need, now_ms) for need in needs):
            return "not allowed for this account"
        if is_secondary(header) or isinstance(owner_of(header), BlockList | OwnCatalog):
            return "secondary zone" if is_secondary(header) else "block list or catalog"
        if is_signed(snapshot.node(header.zone_id, apex)):
            return "signed already"
        if find_undelegated(snapshot, apex):
            return "does not delegate a zone below it"
        return "has keys of another signer" if find_foreign_keys(snapshot, apex, {}) else ""

    def _describe(self, signed: int) -> Iterator[Message]:
        verb = "would sign" if self._options.is_dry_run else "signed"
        yield Message.note("zones_signed", verb + " {zones:public}", zones=counted(signed, "zone"))
        for why, count in Counter(self._skipped.values()).items():
            zones = (name_text(apex) for apex, each in self._skipped.items() if each == why)
            yield Message.note(
                "zones_skipped",
                "skipped {zones:public} ({why:public}): {names:public}",
                zones=counted(count, "zone"),
                why=why,
                names=", ".join(islice(zones, ZONES_NAMED))
                + (", …" if count > ZONES_NAMED else ""),
            )
