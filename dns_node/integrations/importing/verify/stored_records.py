"""Compares what the cluster has stored with the old server's files, where queries can't tell: for
pools, and for clients whose addresses this machine lacks."""

from collections.abc import Iterator, Mapping

from dns_node.dns.zone.differences import merge
from dns_node.dns.zone.nsec_chain import OF_SIGNER
from dns_node.dns.zone.pool import Pool
from dns_node.integrations.importing.groups import Group
from dns_node.integrations.importing.verify.cluster_state import ClusterState
from dns_node.integrations.importing.verify.comparison import BIND_SIGNING_STATE, GivenAnswer
from dns_node.integrations.importing.zone_plan import ReadZone, find_files, plan_zone
from dns_node.service.reports.overlay_wording import describe_check, describe_member
from dns_node.wire.codes import NOERROR
from dns_node.wire.names import canonical_key, name_text
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import AAAA, SOA, A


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
