"""Decides whether the client of an update may change some part of its zone, and in which view.

Refusing here spares the node the work, and keeps unauthorized clients from probing the zone's
contents with prerequisites. The store may be behind, so an admission comes with the reads that the
leader has to verify. Data that the leader looks up anyway is not among them.
"""

from dataclasses import dataclass
from functools import partial

import msgspec

from dns_node.cluster.operations.needs import plain
from dns_node.cluster.operations.secrets import TSIG_SECRETS
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.shared_settings import read_shared
from dns_node.dns.answer.closest_zone import served_zone
from dns_node.dns.answer.views import Views
from dns_node.features.kerberos.grants import find_updater
from dns_node.features.transfers.processes.clients import (
    RULES,
    KeysAndRules,
    find_actor,
    may_update_zone,
)
from dns_node.features.transfers.processes.messages import ExchangeOutcome
from dns_node.features.transfers.processes.replies import NO_ZONE, PRIVATE
from dns_node.service.access.refusals import explain_expiry
from dns_node.service.requests.read_set import OutdatedError, ReadSet, compose_reads
from dns_node.service.requests.request import Actor
from dns_node.service.requests.zone_grants import with_zone_rules
from dns_node.store.entry_lists import MARK
from dns_node.store.reader import LmdbReader
from dns_node.transfers.client_views import choose_updated_view
from dns_node.wire.codes import REFUSED
from dns_node.wire.edns_codes import PROHIBITED
from dns_node.wire.rrset import WireName


class Updater(msgspec.Struct, frozen=True):
    """The client at *address* that wants to update the zone at *apex*. It has signed with the key
    *key_name*, as the Kerberos *principal*, or not at all."""

    apex: WireName
    address: str
    key_name: WireName | None = None
    principal: str = ""


@dataclass(frozen=True, slots=True)
class Admitted:
    """*actor* may update the view *view_name*, provided that the encoded *reads* are current."""

    actor: Actor
    view_name: str
    reads: bytes


@dataclass(frozen=True, slots=True)
class NotAdmitted:
    """The client gets *outcome*. The log gets *logged_reason*, if any, and the *view_name*."""

    outcome: ExchangeOutcome
    logged_reason: str = ""
    view_name: str = ""


def admit(
    snapshot: LmdbReader, views: Views, access: KeysAndRules, updater: Updater, now_ms: int
) -> Admitted | NotAdmitted:
    """Return the decision on *updater*. *views* must be those of *snapshot*. Raises OutdatedError
    if the client's key in *access* is not the one in *snapshot*."""
    apex, address, read_set = updater.apex, updater.address, ReadSet()
    watched = read_set.watch(snapshot)
    watched.setting(VIEWS + MARK)  # The version stands for the list, which may be long.
    if updater.principal:
        actor, key_name = find_updater(snapshot, updater.principal, address, apex, views, now_ms)
        for name in actor.grantors:
            watched.account(name)
    else:
        actor, key_name = _identify(watched, access, updater), updater.key_name
    if not views.is_visible(apex, own_view := views.name_of(address, key_name)):
        return NotAdmitted(NO_ZONE, PRIVATE, own_view)
    # Only the overlays of a private zone affect the choice of the view.
    if (header := served_zone(watched if apex in views.private else snapshot, apex)) is None:
        return NotAdmitted(NO_ZONE)
    view_name = choose_updated_view(views, apex, header, address, key_name) if views else ""
    if not may_update_zone(actor, apex, now_ms):
        actor = with_zone_rules(watched, actor, apex)
        may = partial(may_update_zone, actor, apex)
        if not may(now_ms):
            why = f"{actor.name} has no right to update {plain(apex)}"
            why += explain_expiry(actor.rules, now_ms, may)
            return NotAdmitted(ExchangeOutcome(REFUSED, why, PROHIBITED), why, view_name)
    return Admitted(actor, view_name, compose_reads(read_set.reads))


def _identify(snapshot: LmdbReader, access: KeysAndRules, updater: Updater) -> Actor:
    rules, key_name = access.rules, updater.key_name
    if key_name is None and access.are_rules_stored:
        rules = read_shared(RULES, snapshot.setting(RULES))
    actor = find_actor(snapshot, key_name, updater.address, rules)
    if key_name is not None:
        stored = actor.account, snapshot.secret(TSIG_SECRETS + actor.name)
        if access.key_sources.get(actor.name, stored) != stored:
            raise OutdatedError
    return actor
