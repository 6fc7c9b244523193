"""The HTTP endpoints of the ExternalDNS webhook provider.

ExternalDNS shows its users only the status of an error, so the reason is logged here, and a refusal
raises an alarm. It retries after a status of 500 or above; any other error status makes it exit.
"""

import logging
from collections import Counter
from collections.abc import AsyncGenerator, Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import Final

import msgspec
from msgspec import structs

from dns_node.cluster.operations.needs import plain
from dns_node.diagnostics.printable import printable
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.alarms.refused_changes import RefusedChanges, refusal_key
from dns_node.integrations.external_dns.endpoints import (
    TYPES,
    ChangesJson,
    DomainFilter,
    EndpointJson,
    NameChange,
    adjust,
    describe_rrset,
    find_owner_id,
    read_changes,
)
from dns_node.integrations.powerdns.lookup import edited_records
from dns_node.interfaces.http.router import HttpReply
from dns_node.interfaces.refusal_statuses import CONTENT_TYPE
from dns_node.service.access.rules import Need
from dns_node.service.actions.endpoint import Call, Endpoint
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import ProblemItem
from dns_node.service.actions.retries import change_with_retries
from dns_node.service.changes.preparation import EDITS_MAX
from dns_node.service.held_removals import HeldRemoval
from dns_node.service.reports.answer import Refused, Unknown
from dns_node.service.requests.mass_removal import NO_LOSS
from dns_node.service.requests.request import Edits, Options
from dns_node.service.signing.zone_signing import is_ours
from dns_node.service.slices import Slices, in_slices, is_long, run_step
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import ParseError, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import NS

KIND: Final = "application/external.dns.webhook+json;version=1"
REASON: Final = "ExternalDNS"
LOGGED_MAX: Final = 1000
SHOWN_MAX: Final = 3
"""Number of reasons in an alarm."""

_log = logging.getLogger("dns_node.external_dns")
_encoder = msgspec.json.Encoder()


async def negotiate(call: Call) -> HttpReply:
    """Return the zones in which ExternalDNS may publish names. An account that may change all zones
    gets an empty filter, which also covers zones created later."""
    if call.may(Need("update")):
        return _reply(DomainFilter())
    with call.api.store.snapshot() as snapshot:
        zones = [plain(apex) async for apex, _ in _search_zones(call, snapshot)]
    if not zones:
        may = partial(call.actor.may_in_some_zone, "update")
        raise call.forbidden("change any existing zone", may)
    return _reply(DomainFilter(zones))


async def _search_zones(
    call: Call, snapshot: LmdbReader
) -> AsyncGenerator[tuple[WireName, ZoneHeader]]:
    async for apex, header in in_slices(snapshot.zones(), call.api.reactor):
        if call.actor.may_somewhere(Need("update", plain(apex)), call.api.store.now_ms()):
            yield apex, header


async def list_records(refused: RefusedChanges, call: Call) -> HttpReply:
    """List the records that ExternalDNS may change, of all zones. Each round begins with this
    request, and sends no changes if none are left."""
    refused.count_round(refusal_key(REASON, call.actor.name))
    await refused.try_to_save()
    found, slices = [], Slices(call.api.reactor)
    with call.api.store.snapshot() as snapshot:
        async for apex, header in _search_zones(call, snapshot):
            for each in _search_records(call, snapshot, apex, header):
                await slices.rest()
                if each is not None:
                    found.append(_encoder.encode(each))
    return HttpReply(200, b"[%s]" % b",".join(found), KIND)


def _search_records(
    call: Call, snapshot: LmdbReader, apex: WireName, header: ZoneHeader
) -> Iterator[EndpointJson | None]:
    """Yield the endpoints of a zone, and None for each name, so that the caller can pause."""
    zone, signed = plain(apex), is_ours(snapshot, apex, header, call.api.store.keys())
    for owner, node in snapshot.walk(header.zone_id):
        yield None
        for rrtype, rrset in sorted(edited_records(node, is_signed_here=signed).items()):
            need = Need("update", zone, plain(owner), rrtype)
            if rrtype in TYPES and (rrtype, owner) != (NS, apex) and call.may(need):
                yield describe_rrset(owner, rrset)


async def adjust_endpoints(call: Call[object, list[EndpointJson] | None]) -> HttpReply:
    """Normalize the endpoints that ExternalDNS proposes, and drop those outside our zones."""
    found, slices = [], Slices(call.api.reactor)
    with call.api.store.snapshot() as snapshot:
        for endpoint in call.body or ():
            await slices.rest()
            if _has_zone(snapshot, endpoint.dns_name):
                step = partial(adjust, endpoint)
                found.append(await run_step(step, call.api.reactor, is_slow=is_long(endpoint)))
    return _reply(found)


def _has_zone(snapshot: LmdbReader, name: str) -> bool:
    try:
        return snapshot.enclosing_zone(parse_name(name)) is not None
    except ParseError:
        return False


async def change_records(refused: RefusedChanges, call: Call[object, ChangesJson]) -> HttpReply:
    """Apply the changes to all zones atomically; a very large request is split into batches.
    ExternalDNS always resends all pending changes, so refused names are skipped and reported
    instead of blocking the rest."""
    read = partial(read_changes, call.body)
    wanted, faults = await run_step(read, call.api.reactor, is_slow=is_long(call.body))
    zones: dict[WireName, WireName] = {}
    slices = Slices(call.api.reactor)
    with call.api.store.snapshot() as snapshot:
        for each in wanted:
            await slices.rest()
            if zone := call.watch(snapshot).enclosing_zone(each.owner):
                zones[each.owner] = zone[0]
    sizes = Counter(zones[each.owner] for each in wanted if each.is_removal and each.owner in zones)
    removals = {
        apex: HeldRemoval.of("external-dns", call.actor.name, plain(apex), size=size)
        for apex, size in sizes.items()
    }
    approved = {apex for apex, removal in removals.items() if removal.is_approved(call.api)}
    plan = _Plan(call, zones, faults, approved)
    for batch in _batches(each for each in wanted if each.owner in zones):
        await plan.make(batch)
    await call.api.store.verify_reads(call.actor)  # In case there was nothing to submit.
    for apex in approved:
        await removals[apex].end(call.api)
    # For example the TXT ownership record for a zone apex, if its prefix has no dot.
    outside = [f"There is no zone for {plain(e.owner)}." for e in wanted if e.owner not in zones]
    if outside:
        _log.warning("skipping names: %s", printable(" ".join(outside)[:LOGGED_MAX]))
    faults = [*plan.held.values(), *sorted(plan.faults)]
    held = [removals[apex] for apex in plan.held]
    await _update_alarm(refused, call, faults + sorted(outside), held)
    if faults:
        raise ActionError(Code.INTERNAL, *map(ProblemItem, faults), title="Some names were refused")
    return HttpReply(204, b"", "")


async def _update_alarm(
    refused: RefusedChanges,
    call: Call[object, ChangesJson],
    faults: Sequence[str],
    held: Sequence[HeldRemoval],
) -> None:
    account = call.actor.name
    key = refusal_key(REASON, account, find_owner_id(call.body))
    if faults:
        shown = " ".join(f"{fault[:300].removesuffix('.')}." for fault in faults[:SHOWN_MAX])
        more = f" And {len(faults) - SHOWN_MAX} more." * (len(faults) > SHOWN_MAX)
        text = f"Changes of ExternalDNS (account {account}) are refused. {shown}{more}"
        console = " ".join(each.remedy.console for each in held[:SHOWN_MAX])
        advice = "Correct that here or in Kubernetes; ExternalDNS tries again by itself."
        refused.note(key, account, f"{text} {advice}", console)
    else:
        refused.end(key)
    await refused.try_to_save()


def _batches(names: Iterable[NameChange]) -> Iterator[list[NameChange]]:
    """Split *names* into batches that each fit into one atomic change."""
    batch: list[NameChange] = []
    size = 0
    for name in names:
        if size + len(name.operations) > EDITS_MAX:
            yield batch
            batch, size = [], 0
        batch.append(name)
        size += len(name.operations)
    if batch:
        yield batch


class _Plan:
    """Applies the changes of one request. *zones* has the apex for each owner name, and *faults*
    collects the reasons why names were skipped. The zones *approved* may lose most names."""

    def __init__(
        self,
        call: Call,
        zones: Mapping[WireName, WireName],
        faults: list[str],
        approved: set[WireName],
    ):
        self._call, self._zones, self.faults = call, zones, faults
        self._approved = approved
        self.held: dict[WireName, str] = {}
        """The zones whose removals are refused as a mass deletion, with the reasons."""

    async def make(self, names: Sequence[NameChange]) -> None:
        """Apply *names* in one change or, if that is refused, all parts that are acceptable."""
        names = [e for e in names if not (e.is_removal and self._zones[e.owner] in self.held)]
        options = Options(wait="all", reason=REASON, is_foreign=True)
        refusal = await self._change(names, options) if names else None
        if refusal is None:
            return
        good = await self._find_acceptable(names)
        if len(good) < len(names):
            await self.make(good)
        elif len(parts := self._split(names)) > 1:
            for half in parts[: len(parts) // 2], parts[len(parts) // 2 :]:
                await self.make([each for part in half for each in part])
        elif refusal.code is Code.NEEDS_FORCE and names[0].is_removal:
            # Name a host, not its longer ownership record, and the same one in every round.
            host = min(sorted(plain(each.owner) for each in names), key=len)
            what = f"The removal of {host} and other names"
            self.held[self._zones[names[0].owner]] = f"{what}: {refusal.problems[0].what}"
        else:
            for each in names:
                self._skip(each, refusal)

    def _split(self, names: Sequence[NameChange]) -> list[list[NameChange]]:
        """Return the smallest parts of *names* that may be applied separately. The removals of a
        zone stay together, because they would pass the guard against mass deletion one by one."""
        parts: dict[tuple[bool, WireName], list[NameChange]] = {}
        for each in names:
            is_alone = not each.is_removal
            key = is_alone, each.owner if is_alone else self._zones[each.owner]
            parts.setdefault(key, []).append(each)
        return [parts[key] for key in sorted(parts)]

    async def _find_acceptable(self, names: Sequence[NameChange]) -> list[NameChange]:
        """Return *names* without those that are refused on their own. Bisects with dry runs, to
        find a few bad names among thousands quickly."""
        refusal = await self._change(names, Options(is_dry_run=True, is_foreign=True))
        if refusal is None or refusal.code is Code.NEEDS_FORCE:
            return list(names)
        if len(names) == 1:
            self._skip(names[0], refusal)
            return []
        halves = names[: len(names) // 2], names[len(names) // 2 :]
        return [each for half in halves for each in await self._find_acceptable(half)]

    def _skip(self, name: NameChange, refusal: Refused) -> None:
        problems = (structs.replace(problem, where="", change=0) for problem in refusal.problems)
        self.faults.append(f"{plain(name.owner)}: {' '.join(map(str, problems))}")

    async def _change(self, names: Sequence[NameChange], options: Options) -> Refused | None:
        """Submit *names*, and return the refusal, if any. Raises ActionError for a failure that
        may pass by itself."""
        api, edits = self._call.api, Edits(tuple(e for name in names for e in name.operations))
        if all(name.is_removal and self._zones[name.owner] in self._approved for name in names):
            edits = Edits(edits.operations, loss=NO_LOSS)
        change = partial(api.store.change, self._call.actor, edits)
        answer = await change_with_retries(change, options, api.reactor)
        if isinstance(answer, Unknown):
            raise ActionError.of(Code.OUTCOME_UNKNOWN, f"{answer.why}; the outcome is not known.")
        if isinstance(answer, Refused) and answer.is_temporary:
            raise ActionError.of(Code.UNAVAILABLE, "; ".join(answer.reasons))
        return answer if isinstance(answer, Refused) else None


def _reply(value: object) -> HttpReply:
    return HttpReply(200, _encoder.encode(value), KIND)


def translate(answer: HttpReply) -> HttpReply:
    """Log the reason if the HTTP reply *answer* is an error that the router has not logged yet,
    because ExternalDNS shows only the status. Return *answer* unchanged."""
    if answer.status in (401, 403, 429):
        return answer
    if answer.content_type == CONTENT_TYPE and isinstance(answer.octets, bytes):
        why = str(msgspec.json.decode(answer.octets).get("detail"))
        _log.warning("a request failed with %s: %s", answer.status, printable(why[:LOGGED_MAX]))
    return answer


def endpoints(refused: RefusedChanges) -> tuple[Endpoint, ...]:
    """Return the endpoints of the webhook, which report to *refused*."""
    path, proposals = "/external-dns", list[EndpointJson] | None
    read, change = partial(list_records, refused), partial(change_records, refused)
    return (
        Endpoint("GET", path, negotiate, None, is_search=True),
        Endpoint("GET", f"{path}/", negotiate, None, is_search=True),
        Endpoint("GET", f"{path}/records", read, None, is_search=True),
        Endpoint("POST", f"{path}/records", change, None, body=ChangesJson, is_optimistic=True),
        Endpoint(
            "POST", f"{path}/adjustendpoints", adjust_endpoints, None, body=proposals, may_lag=True
        ),
    )
