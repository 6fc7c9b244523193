"""Verifies imported zones: compares the answers and the rights that each kind of client gets."""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Final

from dns_node.config.address import Address
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.printable import counted
from dns_node.dns.zone.differences import merge
from dns_node.dns.zone.nsec_chain import OF_SIGNER
from dns_node.dns.zone.pool import Pool
from dns_node.integrations.importing.groups import Group
from dns_node.integrations.importing.model.clients import Addresses
from dns_node.integrations.importing.model.configuration import (
    ConfiguredZone,
    OtherConfiguration,
    ZoneProblem,
)
from dns_node.integrations.importing.node_client import RunningNode
from dns_node.integrations.importing.source import Source
from dns_node.integrations.importing.verify.access import AccessComparison
from dns_node.integrations.importing.verify.client_kinds import ClientKinds, first_address
from dns_node.integrations.importing.verify.cluster_state import ClusterState
from dns_node.integrations.importing.verify.comparison import (
    BIND_SIGNING_STATE,
    GivenAnswer,
    compare,
    questions_about,
    serves,
)
from dns_node.integrations.importing.verify.findings import Findings
from dns_node.integrations.importing.verify.local_clients import LocalAddresses
from dns_node.integrations.importing.zone_plan import (
    ReadZone,
    find_files,
    plan_zone,
    read_zone,
    splits_of,
)
from dns_node.service.reports.overlay_wording import describe_check, describe_member
from dns_node.store.suspension import suspension_key
from dns_node.wire.codes import NOERROR
from dns_node.wire.messages import Question
from dns_node.wire.names import NAME_OCTETS_MAX, canonical_key, name_text
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import AAAA, ALIAS, DNSKEY, SOA, A

DIFFERENCES_SHOWN: Final = 100
SETTLING_S: Final = 3.0
"""Time after an import in which new keys and rules may not have reached the node's processes."""
_ABSENT_LABEL: Final = b"\x0cno-such-name"


def compare_pools(cluster: ClusterState, pools: Mapping[WireName, Pool]) -> Iterator[str]:
    """Yield a line for each of the old server's *pools* that the *cluster* lacks, or has with other
    members or options. One answer shows only a part of a pool."""
    for owner, old in pools.items():
        before = {f"{describe_check(old.check)} ttl={old.ttl}", *map(describe_member, old.members)}
        if before != (after := cluster.pool(owner)):
            there, here = (", ".join(sorted(each)) for each in (before - after, after - before))
            here = here or ("nothing more" if after else "no pool")
            yield f"{name_text(owner)} pool: there {there or 'nothing more'}, here {here}"


def compare_view(cluster: ClusterState, read: ReadZone, group: Group, view: str) -> Iterator[str]:
    """Yield a line for each difference between the zone *read* as the clients *group* get it from
    the old server, and as the *cluster* has it for *view*. Raises InputError."""
    apex = read.zone.apex
    has_old = group.name in find_files(read.zone, [group])
    if has_old != cluster.views.is_visible(apex, view):
        yield f"{name_text(apex)}: answered only {'there' if has_old else 'here'}"
        return
    if not has_old:
        return
    plan = plan_zone(read, [group])
    own: dict[WireName, dict[int, RRset]] = {}
    for (owner, rrtype), rrset in plan.differences.get(group.name, {}).items():
        own.setdefault(owner, {})[rrtype] = rrset
    base, stored = plan.base.nodes, cluster.records(apex, view)
    for owner in sorted({*base, *own, *stored}, key=canonical_key):
        old, new = merge(base.get(owner, {}), own.get(owner, {})), stored.get(owner, {})
        # All views share the SOA record, and the addresses of a pool depend on its checks.
        skipped = {SOA, BIND_SIGNING_STATE, *OF_SIGNER, *((A, AAAA) if owner in plan.pools else ())}
        for rrtype in sorted({*old, *new} - skipped):
            before, after = _as_answer(old, rrtype), _as_answer(new, rrtype)
            if before != after:
                what = f"there {before.text_without(after)}, here {after.text_without(before)}"
                yield f"{name_text(owner)} {type_text(rrtype)}: {what}"


def _as_answer(node: Node, rrtype: int) -> GivenAnswer:
    rrset = node.get(rrtype)
    records = ((rrtype, rrset.ttl_s, rdata) for rdata in rrset.rdatas) if rrset else ()
    return GivenAnswer(NOERROR, frozenset(records))


class Verification:
    """Compares the old server at *there* with the *node* at *here*. *configuration* is the part of
    *source* that was imported. After `run`, *differences* and *gaps* are the numbers of differences
    and of things that could not be compared."""

    def __init__(
        self,
        there: Address,
        here: Address,
        node: RunningNode,
        configuration: OtherConfiguration,
        source: Source,
    ):
        self._there, self._here, self._node, self._source = there, here, node, source
        self._configuration, self._cluster = configuration, ClusterState(node)
        addresses = LocalAddresses((there, here))
        self._kinds = ClientKinds(configuration, addresses, self._cluster.view_addresses)
        self._zone_names, self._overlays = node.zone_names(), node.differing_zones()
        self._reported = {one.apex for one in configuration.left if isinstance(one, ZoneProblem)}
        self.differences = self.gaps = 0

    def run(self) -> Iterator[str]:
        """Compare all zones, and yield the report. Raises InputError if a server is unreachable."""
        clock = self._node.world.clock
        settled_s, questions = clock.monotonic() + SETTLING_S, 0
        gaps: dict[str, list[str]] = {}
        for zone in self._configuration.zones:
            while (found := self._verify(zone)).differences and clock.monotonic() < settled_s:
                clock.sleep(0.5)
            shown = found.differences[: max(0, DIFFERENCES_SHOWN - self.differences)]
            yield from (f"Different: {line}" for line in shown)
            self.differences += len(found.differences)
            questions += found.questions
            for gap in dict.fromkeys(found.gaps):
                gaps.setdefault(gap, []).append(name_text(zone.apex))
        for apex in sorted(self._reported - {zone.apex for zone in self._configuration.zones}):
            gaps.setdefault("everything, since the zone was left out", []).append(name_text(apex))
        if self.differences > DIFFERENCES_SHOWN:
            yield f"… and {self.differences - DIFFERENCES_SHOWN} more"
        for gap, (first, *others) in gaps.items():
            more = f" and {counted(len(others), 'other zone')}" if others else ""
            yield f"Not verified in {first}{more}: {gap}."
        self.gaps = len(gaps)
        asked, result = counted(questions, "question"), counted(self.differences, "difference")
        if gaps:
            result += f" in what could be compared; {counted(self.gaps, 'item')} not verified"
        yield f"{asked} to {self._there} and {self._here}: {result}."

    def _verify(self, zone: ConfiguredZone) -> Findings:
        if zone.primaries and name_text(zone.apex) not in self._zone_names:
            return Findings(gaps=["the secondary zone has not been transferred yet"])
        found, read = Findings(), ReadZone(zone, {})
        with suppress(InputError):  # The import has already reported unreadable files.
            read = read_zone(zone, self._source.read) if zone.file else read
        if self._source.has_unknown_view:
            found.gaps.append("other clients, since the old server's configuration is unknown")
        is_understood = not self._source.has_unknown_view and zone.apex not in self._reported
        access = AccessComparison(
            self._there,
            self._here,
            self._cluster,
            self._kinds,
            zone,
            is_understood,
            found,
            self._node.world,
        )
        questions = dict.fromkeys(_questions_in_files(read))
        questions |= dict.fromkeys(self._questions_here(name_text(zone.apex)))
        questions |= dict.fromkeys(access.compare_transfers())
        self._compare_answers(read, list(questions), found)
        access.compare_updates()
        return found

    def _questions_here(self, zone: str) -> Iterator[Question]:
        if zone in self._zone_names:
            for view in ("", *(view for view, zones in self._overlays.items() if zone in zones)):
                yield from questions_about(self._node.types_by_name(zone, view))

    def _compare_answers(self, read: ReadZone, questions: list[Question], found: Findings) -> None:
        apex, world = read.zone.apex, self._node.world
        groups = [view.clients for view in self._configuration.views]
        groups += (clients for _, clients in (*splits_of(read.zone), *read.splits()))
        if any(each.has_places for each in groups):
            found.gaps.append("answers that depend on the client's country or continent")
        found.gaps += _computed_answers(read)
        pools = {owner: pool for _, each in read.files.values() for owner, pool in each.pools}
        if pools:
            with suppress(InputError):  # The import has already reported that.
                planned = plan_zone(read, ()).pools
                pools |= planned
                found.differences += compare_pools(self._cluster, planned)
        sets = [each.addresses for each in groups]
        admitted = self._configuration.settings.get("access", {}).get("query", ["any"])
        sets += [] if "any" in admitted else [Addresses.of(*admitted)]
        keys = [key for each in groups for key in each.keys]
        keys += (
            k for k, key in self._kinds.keys.items() if self._cluster.views.name_of_key(key.name)
        )
        kinds = self._kinds.find("answers", sets, keys, found)
        is_served = False
        for client in kinds.clients:
            suffix = f" (for {client})" if len(kinds.clients) > 1 else ""
            old, new = (serves(each, apex, client, world) for each in (self._there, self._here))
            found.questions += len(questions) if old and new else 1
            is_served |= old or new
            if new and not old and self._kinds.is_resolved_for(read.zone, client):
                found.gaps.append(f"answers to {client}, whose old view lacks the public zone")
            elif old != new:
                side = "there" if old else "here"
                found.differences.append(f"{name_text(apex)}: answered only {side}{suffix}")
            elif old:
                lines = compare(self._there, self._here, questions, client, pools, world)
                found.differences += (line + suffix for line in lines)
        is_suspended = any(suspension_key(apex) in each.notes for each, _ in read.files.values())
        if not is_served and not is_suspended:
            found.gaps.append("the answers, since both servers refuse this machine")
        for part in kinds.absent:
            self._compare_stored(read, self._kinds.group_of(part), found)

    def _compare_stored(self, read: ReadZone, group: Group, found: Findings) -> None:
        """Compare the records for the clients *group*, whose addresses this machine lacks."""
        gap = f"answers to {group.name}, since this machine has no such address"
        view = self._cluster.views.name_of(first_address(group.clients.addresses))
        if read.files and not self._source.has_unknown_view:
            with suppress(InputError):  # The zone was not imported, which has been reported.
                lines = list(compare_view(self._cluster, read, group, view))
                found.differences += (f"{line} (for {group.name}, as stored)" for line in lines)
                gap += "; only the stored records were compared"
        found.gaps.append(gap)


def _computed_answers(read: ReadZone) -> Iterator[str]:
    """Yield a gap for each kind of record in *read* whose answers the servers compute."""
    for contents, dynamic in read.files.values():
        if any(ALIAS in node for node in contents.nodes.values()):
            yield "the addresses of ALIAS records"
        converted = {*(owner for owner, _ in dynamic.pools), *(r.owner for r in dynamic.records)}
        if any(record.owner not in converted for record in contents.lua_records):
            yield "Lua records that were left out"


def _questions_in_files(read: ReadZone) -> Iterator[Question]:
    """Yield questions for the records of all versions of a zone, and for a name that it lacks."""
    apex = read.zone.apex
    yield from (Question(apex, SOA), Question(apex, DNSKEY))
    if len(_ABSENT_LABEL + apex) <= NAME_OCTETS_MAX:
        yield Question(_ABSENT_LABEL + apex, A)
    for contents, dynamic in read.files.values():
        yield from questions_about(contents.nodes)
        yield from questions_about({owner: (A, AAAA) for owner, _ in dynamic.pools})
        for each in dynamic.records:
            for node in (*(node for _, node in each.cases), each.others or {}):
                yield from questions_about({each.owner: node})
