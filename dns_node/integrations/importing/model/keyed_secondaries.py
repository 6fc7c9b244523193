"""Fits the secondary zones and catalogs of another nameserver to `transfers.secondaries`."""

from collections.abc import Sequence
from dataclasses import replace

from dns_node.diagnostics.errors import Problem
from dns_node.integrations.importing.model.configuration import (
    ConfiguredZone,
    Grant,
    OtherServer,
    zone_problem,
)
from dns_node.wire.key_names import canonical_key_name
from dns_node.wire.rrset import WireName


def as_secondary(zone: ConfiguredZone, left: list[Problem]) -> ConfiguredZone:
    """Return *zone* as the cluster can copy it: with one key for all primaries, and without rights
    to update. A primary zone is returned unchanged. Losses are appended to *left*."""
    if not zone.primaries:
        return zone
    primaries = _with_first_key(zone.primaries)
    for server in (each for each in zone.primaries if each not in primaries):
        what = f"the primary {server} is left out: all primaries of a zone need the same key here."
        left.append(zone_problem(zone.where, zone.apex, what))
    if any(grant.verb == "update" and not grant.is_denial for grant in zone.grants):
        what = "updates of a secondary zone are refused here, and not forwarded."
        left.append(zone_problem(zone.where, zone.apex, what, "Send them to the primary."))
    grants = [grant for grant in zone.grants if grant.verb != "update"]
    if key := primaries[0].key:
        # The zone's key may always send NOTIFY. Only a key with a right becomes an account.
        grants.append(Grant("notify", tuple(dict.fromkeys(each.host for each in primaries)), key))
    return replace(zone, primaries=primaries, grants=tuple(dict.fromkeys(grants)))


def _with_first_key(servers: Sequence[OtherServer]) -> tuple[OtherServer, ...]:
    """Return the *servers* that have the first key among them, or all if none has a key."""
    key = next((canonical_key_name(each.key) for each in servers if each.key), "")
    return tuple(each for each in servers if canonical_key_name(each.key) == key)


def as_catalog(
    zone: ConfiguredZone, members: Sequence[ConfiguredZone], left: list[Problem]
) -> ConfiguredZone:
    """Return the catalog *zone* (RFC 9432), marked for the cluster to follow if that gives its
    members the same source and no more clients. *members* has a zone for each template that the old
    server may apply to a member. Losses are appended to *left*."""
    if obstacle := _find_obstacle(zone, members):
        what = f"the member zones of this catalog are missing: {obstacle}."
        hint = "List them in the old configuration, or use dns-node import @HOST --catalog ZONE."
        left.append(zone_problem(zone.where, zone.apex, what, hint))
        return zone
    if verbs := {grant.verb for each in members for grant in each.grants if not grant.is_denial}:
        what = f"its member zones are copied without their rights to {', '.join(sorted(verbs))}."
        left.append(zone_problem(zone.where, zone.apex, what, "See docs/guides/transfers.md."))
    if any(each.notified for each in members):
        what = "no server is notified of changes in its member zones."
        left.append(zone_problem(zone.where, zone.apex, what, "Set transfers.notify."))
    # A rule for all zones would cover the members too.
    inherited = zone.inherited.intersection(*(each.inherited for each in members))
    return replace(zone, is_catalog=True, inherited=inherited)


def _find_obstacle(zone: ConfiguredZone, members: Sequence[ConfiguredZone]) -> str:
    """Return why the cluster can't follow the catalog *zone*, or '' if it can."""
    if not zone.primaries:
        return "the catalog has no primary"
    if not members:
        return "no template or pattern is defined for them"
    if any({*_with_first_key(each.primaries)} != {*zone.primaries} for each in members):
        return "they don't have the primaries and the key of the catalog"
    if any(each.is_private for each in members):
        return "queries for them are restricted, and they would be public here"
    if any(each.key_store for each in members):
        return "the old server signs them, and they would be unsigned here"
    return ""


def generated_catalog_problem(where: str, apex: WireName) -> Problem:
    """Return the report for the catalog at *apex*, which the old server generates."""
    what = "this catalog is not generated here, so other servers don't learn of its member zones."
    hint = "They are imported. transfers.catalog lists all zones of the cluster, with new labels."
    return zone_problem(where, apex, what, hint)
