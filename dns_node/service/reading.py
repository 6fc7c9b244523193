"""Helpers that read zones, records, settings and members from a store snapshot."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from dns_node.config.cluster_settings import ClusterSetting
from dns_node.config.recursion_default import uses_own_default, with_own_default
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import ALL, is_in_file
from dns_node.dns.zone.snapshot import ZoneHeader, ZoneSnapshot
from dns_node.service.status import MemberStatus
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ROOT, parent
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import DS, RRSIG, SOA


@dataclass(frozen=True, slots=True)
class SettingState:
    """The state of one cluster *setting*. *stored* is its value in the store, or None for the
    default. *is_in_file* says whether this node's configuration file also sets it."""

    setting: ClusterSetting
    stored: str | None
    is_in_file: bool = False


@dataclass(frozen=True, slots=True)
class MemberSummary:
    """One row of the member table, with the member's live *status* (None if unknown)."""

    node: str
    role: str
    raft_loc: str
    status: MemberStatus | None


def find_holder(
    snapshot: ZoneSnapshot, owner: WireName, rrtype: int | None
) -> tuple[WireName, ZoneHeader] | None:
    """Return the local zone that holds records of *rrtype* at *owner*. For DS at a zone cut, that
    is the parent zone (RFC 4034 section 5)."""
    found = snapshot.enclosing_zone(owner)
    if rrtype == DS and found is not None and found[0] == owner != ROOT:
        return snapshot.enclosing_zone(parent(owner)) or found
    return found


def rrsets_of(node: Node) -> Iterator[RRset]:
    """Yield the RRsets of *node*, a SOA first, each followed by its RRSIG records."""
    for rrtype in sorted(node, key=lambda each: (each != SOA, each)) if len(node) > 1 else node:
        rrset = node[rrtype]
        yield rrset
        if rrset.signatures:
            yield RRset(RRSIG, rrset.ttl_s, rrset.signatures, spelled_owner=rrset.spelled_owner)


def list_settings(
    snapshot: StoreSnapshot, settings: Settings, name: str | None = None
) -> list[SettingState]:
    """Return the state of all cluster settings, or only of the one called *name*. *settings* are
    this node's own, and tell which settings its configuration file contains."""
    wanted = ALL.values() if name is None else [ALL[name]]
    return [_setting_state(each, snapshot.setting(each.name), settings) for each in wanted]


def _setting_state(setting: ClusterSetting, stored: str | None, settings: Settings) -> SettingState:
    return SettingState(
        with_own_default(settings, setting),
        None if uses_own_default(settings, setting.name, stored) else stored,
        is_in_file(settings, setting.name),
    )


def list_members(snapshot: StoreSnapshot, known: Iterable[MemberStatus]) -> list[MemberSummary]:
    """Return the member table, joined with the live statuses in *known*."""
    by_node = {member.node: member for member in known}
    return [
        MemberSummary(row.node, row.role, row.raft_loc, by_node.get(row.node))
        for row in snapshot.members()
    ]
