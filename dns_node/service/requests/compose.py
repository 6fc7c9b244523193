"""Builds the Raft log command for a change: its operations, timestamp, id and implicit zones."""

import time
from collections.abc import Sequence
from functools import lru_cache

import msgspec

from dns_node.cluster.operations.command import Command, Operation
from dns_node.cluster.operations.conditions import Precondition, StoreRevisionIs
from dns_node.cluster.operations.records import Add, Remove, Replace, find_additions
from dns_node.config.schema import AutoZones, Settings
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.apex import candidate_apex, describe_public_domain, template
from dns_node.dns.zone.record_template import ZoneTemplate
from dns_node.service.requests.host import Host
from dns_node.service.requests.name_servers import NOBODY, choose_name_servers, is_local
from dns_node.service.requests.request import Actor, Edits, Options
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import is_wildcard, name_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import CNAME, NS

NEW_ZONES_MAX = 500
"""Maximum number of zones that one change may create. Other changes wait while it is evaluated."""
CREDIBLE_YEARS = range(2020, 2100)


def serial_floor(now_ms: int) -> int:
    """Return the minimum SOA serial for a change made at *now_ms*: yyyymmdd01 in UTC (RFC 1912
    section 2.2).

    Returns 0 for an implausible date, because a serial taken from a wrong clock could never be
    lowered again.
    """
    return _first_serial_of(now_ms // 86_400_000)


@lru_cache(maxsize=8)
def _first_serial_of(day: int) -> int:
    """Return yyyymmdd01 for *day*, counted from 1970-01-01, or 0 if the year is implausible."""
    date = time.gmtime(day * 86_400)
    if date.tm_year not in CREDIBLE_YEARS:
        return 0
    return ((date.tm_year * 100 + date.tm_mon) * 100 + date.tm_mday) * 100 + 1


def _find_new_zones(
    snapshot: StoreSnapshot, operations: Sequence[Operation], *, is_name_only: bool
) -> dict[WireName, list[WireName]]:
    """Return the zones that *operations* need but *snapshot* lacks, each with the name servers that
    the operations add at its apex. With *is_name_only*, each new name gets its own zone.

    Raises InputError for a name that can't get a zone (public suffixes, single labels).
    """
    found: dict[WireName, list[WireName]] = {}
    for operation in find_additions(operations):
        if operation.zone or snapshot.enclosing_zone(operation.owner) is not None:
            continue
        apex = _single_name(operation) if is_name_only else candidate_apex(operation.owner)
        servers = found.setdefault(apex, [])
        if (operation.owner, operation.rrtype) == (apex, NS):
            servers += operation.rdatas
        if len(found) > NEW_ZONES_MAX:
            what = f"one change can create {NEW_ZONES_MAX} zones at most."
            raise InputError([Problem("", what, "Make several changes, or load zone files.")])
    return found


def suggest_zones(
    snapshot: StoreSnapshot, operations: Sequence[Operation], settings: Settings, host: Host,
    *, is_name_only: bool,
) -> tuple[tuple[ZoneTemplate, ...], tuple[Remove, ...]]:  # fmt: skip
    """Return a template (SOA and NS records) for each new zone that *operations* need, and removals
    to append to the operations.

    If the operations supply a zone's name servers, its template may hold a placeholder NS record,
    which one of the removals deletes again. When the command is applied, a template is only used if
    no zone encloses the name by then. Raises InputError if a zone can't be created.
    """
    if not settings.auto_zones.enabled:
        return (), ()
    templates, removals = [], []
    chosen: dict[tuple[bool, tuple[WireName, ...]], AutoZones] = {}
    for apex, given in _find_new_zones(snapshot, operations, is_name_only=is_name_only).items():
        may_ask = not is_name_only and not is_local(apex, settings)
        if (case := (may_ask, tuple(given))) not in chosen:
            chosen[case] = choose_name_servers(
                snapshot, apex, settings, host, given, may_ask=may_ask
            )
        made = zone_template(apex, chosen[case])
        if given and chosen[case] != settings.auto_zones:
            # A new zone that is identical to its template counts as empty and is discarded.
            made = msgspec.structs.replace(made, ns=RRset(NS, made.ns.ttl_s, (NOBODY,)))
            if not any(_replaces_servers(each, apex) for each in operations):
                removals.append(Remove(apex, NS, (NOBODY,)))
        templates.append(made)
    return tuple(templates), tuple(removals)


def _replaces_servers(operation: Operation, apex: WireName) -> bool:
    return isinstance(operation, Replace) and (operation.owner, operation.rrtype) == (apex, NS)


def _single_name(change: Add | Replace) -> WireName:
    """Return the name that *change* adds a record to, for use as the apex of a zone of its own.
    Raises InputError if the name is the root, a public suffix or a wildcard, or if the record is a
    CNAME."""
    name, what = name_text(change.owner), ""
    if kind := describe_public_domain(change.owner):
        what = f"{name} is {kind}: a zone for it would hide all names below it."
        raise InputError([Problem("", what, "Load a zone file if that is intended.")])
    if is_wildcard(change.owner):
        what = f"{name} is a wildcard, so it can't be added with name-only."
        raise InputError([Problem("", what, "Name the hosts one by one.")])
    if change.rrtype == CNAME:
        what = f"{name} would be a zone, and a zone can't have a CNAME record at its apex."
        raise InputError([Problem("", what, "Write ALIAS in place of CNAME.")])
    return change.owner


def zone_template(apex: WireName, auto_zones: AutoZones) -> ZoneTemplate:
    """Return the SOA and NS records for a new zone at *apex*, from the `auto_zones` settings."""
    return template(
        apex,
        name_servers=auto_zones.name_servers,
        rname=auto_zones.rname,
        ttl_s=auto_zones.ttl_s,
        refresh_s=auto_zones.refresh_s,
        retry_s=auto_zones.retry_s,
        expire_s=auto_zones.expire_s,
        negative_ttl_s=auto_zones.negative_ttl_s,
    )


def compose(
    actor: Actor, edits: Edits, options: Options, now_ms: int, operation_id: bytes,
    assumed: tuple[Precondition, ...], candidates: tuple[ZoneTemplate, ...] = (),
    removals: tuple[Remove, ...] = (),
) -> Command:  # fmt: skip
    """Build the log command for *edits*, with the additional preconditions *assumed*. *candidates*
    and *removals* describe zones to create automatically; see `suggest_zones`."""
    revision = options.if_revision
    conditions = () if revision is None else (StoreRevisionIs(revision),)
    return Command(
        operation_id=operation_id,
        proposed_at_ms=now_ms,
        interface=actor.interface,
        actor=actor.name,
        operations=(*edits.operations, *removals),
        preconditions=(*conditions, *edits.preconditions, *assumed),
        candidates=candidates,
        serial_floor=0 if edits.has_serial else serial_floor(now_ms),
        reason=options.reason or edits.reason,
        dry_run=options.is_dry_run,
        is_forced=options.is_forced,
    )
