"""Gives a DNS client the rules that the access list of a zone has for it."""

from collections.abc import Sequence
from dataclasses import replace

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import Precondition, SettingIs
from dns_node.cluster.operations.overlays import InView
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.service.access.zone_access import zone_rules
from dns_node.service.requests.request import Actor
from dns_node.store.rows import StoreSnapshot
from dns_node.store.setting_entries import access_name
from dns_node.wire.rrset import WireName


def with_zone_rules(snapshot: StoreSnapshot, actor: Actor, apex: WireName) -> Actor:
    """Return the DNS client *actor* with its rules from the access list of the zone at *apex*."""
    if actor.account is None:
        key, is_known = "", actor.name == actor.address  # Otherwise a principal or a deleted key.
    else:
        row = snapshot.account(actor.name)
        key, is_known = actor.name, row is not None and row.identity == actor.account
    if not is_known or actor.rules is None or not (rules := zone_rules(snapshot, apex, key)):
        return actor
    return replace(actor, rules=actor.rules + rules)


def grant_for_update(
    snapshot: StoreSnapshot, actor: Actor, operations: Sequence[Operation]
) -> tuple[Actor, tuple[Precondition, ...]]:
    """If *operations* come from a DNS UPDATE, return *actor* with its rules from the zone's access
    list, and a precondition that this list stays unchanged."""
    if actor.interface != "dns" or not operations:
        return actor, ()
    edit = operations[0].edit if isinstance(operations[0], InView) else operations[0]
    apex = edit.zone if isinstance(edit, Add | Remove | Replace) else None
    if apex is None or (granted := with_zone_rules(snapshot, actor, apex)) is actor:
        return actor, ()
    return granted, (SettingIs(access_name(apex), snapshot.setting(access_name(apex))),)
