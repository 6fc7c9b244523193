"""The HTTP endpoints of the ExternalDNS webhook provider.

ExternalDNS shows its users only the status of an error, so the reason is logged here. It retries
after a status of 500 or above; any other error status makes it exit.
"""

import logging
from collections.abc import AsyncGenerator, Iterable, Iterator, Sequence
from functools import partial
from typing import Final

import msgspec
from msgspec import structs

from dns_node.cluster.operations.needs import plain
from dns_node.cluster.operations.records import Remove, Replace
from dns_node.diagnostics.printable import printable
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.integrations.external_dns.endpoints import (
    TYPES,
    ChangesJson,
    DomainFilter,
    EndpointJson,
    adjust,
    describe_rrset,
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
from dns_node.service.reports.answer import Answer, Refused, Unknown
from dns_node.service.requests.request import Edits, Options
from dns_node.service.signing.zone_signing import is_ours
from dns_node.service.slices import Slices, is_long, run_step
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import ParseError, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import NS

KIND: Final = "application/external.dns.webhook+json;version=1"
REASON: Final = "ExternalDNS"
LOGGED_MAX: Final = 1000
Name = tuple[Replace | Remove, ...]
"""The operations for one owner name, which are applied all or nothing."""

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
) -> AsyncGenerator[tuple[WireName, ZoneHeader], None]:
    slices = Slices(call.api.reactor)
    for apex, header in snapshot.zones():
        await slices.rest()
        if call.actor.may_somewhere(Need("update", plain(apex)), call.api.store.now_ms()):
            yield apex, header


async def list_records(call: Call) -> HttpReply:
    """List the records that ExternalDNS may change, of all zones."""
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


async def change_records(call: Call[object, ChangesJson]) -> HttpReply:
    """Apply the changes to all zones atomically; a very large request is split into batches.
    ExternalDNS always resends all pending changes, so refused names are skipped and reported
    instead of blocking the rest."""
    read = partial(read_changes, call.body)
    wanted, faults = await run_step(read, call.api.reactor, is_slow=is_long(call.body))
    names: list[Name] = []
    outside: list[WireName] = []
    slices = Slices(call.api.reactor)
    with call.api.store.snapshot() as snapshot:
        for each in filter(None, wanted):
            await slices.rest()
            owner = each[0].owner
            if call.watch(snapshot).enclosing_zone(owner) is None:
                outside.append(owner)
            else:
                names.append(each)
    for batch in _batches(names):
        faults += await _make(call, batch)
    if outside:
        await call.api.store.verify_reads(call.actor)  # In case there was nothing to submit.
        # For example the TXT ownership record for a zone apex, if its prefix has no dot.
        text = ", ".join(plain(owner) for owner in outside[:LOGGED_MAX])
        _log.warning("skipping names outside all zones: %s", printable(text[:LOGGED_MAX]))
    if faults:
        raise ActionError(Code.INTERNAL, *map(ProblemItem, faults), title="Some names were refused")
    return HttpReply(204, b"", "")


def _batches(names: Iterable[Name]) -> Iterator[list[Name]]:
    """Split the per-name operations in *names* into batches that each fit into one atomic
    change."""
    batch: list[Name] = []
    size = 0
    for name in names:
        if size + len(name) > EDITS_MAX:
            yield batch
            batch, size = [], 0
        batch.append(name)
        size += len(name)
    if batch:
        yield batch


async def _make(call: Call, names: Sequence[Name]) -> list[str]:
    """Apply the changes to *names*, skipping the names that are refused; return the reasons for the
    refusals."""
    answer = await _change(call, names)
    faults: list[str] = []
    if (
        isinstance(answer, Refused)
        and not answer.is_temporary
        and answer.code is not Code.NEEDS_FORCE
    ):
        good, faults = await _evaluate(call, names)
        if not good:
            return faults
        answer = await _change(call, good)
    if isinstance(answer, Unknown):
        raise ActionError.of(Code.OUTCOME_UNKNOWN, f"{answer.why}; the outcome is not known.")
    if isinstance(answer, Refused) and answer.is_temporary:
        raise ActionError.of(Code.UNAVAILABLE, "; ".join(answer.reasons))
    return [*faults, *answer.reasons] if isinstance(answer, Refused) else faults


async def _change(call: Call, names: Sequence[Name]) -> Answer:
    options = Options(wait="all", reason=REASON)
    return await change_with_retries(
        partial(call.api.store.change, call.actor, _edits(names)), options, call.api.reactor
    )


async def _evaluate(call: Call, names: Sequence[Name]) -> tuple[list[Name], list[str]]:
    """Return the *names* that can be changed, and the reasons why the others can't. Bisects with
    dry runs, to find a few bad names among thousands quickly."""
    answer = await call.api.store.change(call.actor, _edits(names), Options(is_dry_run=True))
    if not isinstance(answer, Refused) or answer.code is Code.NEEDS_FORCE:
        return list(names), []
    if len(names) == 1:
        problems = (structs.replace(problem, where="") for problem in answer.problems)
        return [], [f"{plain(names[0][0].owner)}: {' '.join(map(str, problems))}"]
    middle = len(names) // 2
    (good, faults), (more, others) = [
        await _evaluate(call, half) for half in (names[:middle], names[middle:])
    ]
    return good + more, faults + others


def _edits(names: Sequence[Name]) -> Edits:
    return Edits(tuple(operation for name in names for operation in name))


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


_PATH: Final = "/external-dns"
ENDPOINTS: Final = (
    Endpoint("GET", _PATH, negotiate, None, is_search=True),
    Endpoint("GET", f"{_PATH}/", negotiate, None, is_search=True),
    Endpoint("GET", f"{_PATH}/records", list_records, None, is_search=True),
    Endpoint(
        "POST", f"{_PATH}/records", change_records, None, body=ChangesJson, is_optimistic=True
    ),
    Endpoint(
        "POST",
        f"{_PATH}/adjustendpoints",
        adjust_endpoints,
        None,
        body=list[EndpointJson] | None,
        may_lag=True,
    ),
)
