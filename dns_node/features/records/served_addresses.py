"""Refuses edits of addresses that no client would get.

The clients of DNS UPDATE and dyndns2 read only the reply code, so all obstacles count for them.
Other interfaces can't edit what an ALIAS record or a pool would put back.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from itertools import islice
from typing import Final

from dns_node.cluster.operations.overlays import InView, PutInOverlay
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.answer.visibility import PUBLIC
from dns_node.dns.zone.find import names_below
from dns_node.dns.zone.pool import Pool, parse_pool
from dns_node.dns.zone.pool_choices import POOL, POOLS
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.pools.addresses import is_overridden
from dns_node.features.pools.stored import find_hiding_zone, read_view_nodes
from dns_node.service.changes.validation import PendingChange, Stage, guard
from dns_node.service.known_views import find_visibility
from dns_node.service.reports.answer import Refused
from dns_node.wire.names import name_text
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import AAAA, ALIAS, ANY, CNAME, NS, A

_GLUE_SEARCH_NAMES_MAX: Final = 1000
"""Maximum number of names that are searched for another delegation that needs an address."""
_HAS_ALIAS: Final = "the name has an ALIAS record. Remove that record, or update its target."
_HAS_POOL: Final = "the name has a pool. Change, pause or remove the pool."

_Edit = Add | Remove | Replace


@guard(Stage.EVERY_CHANGE)
def refuse_unserved_addresses(change: PendingChange) -> Refused | None:
    """Refuse a change that edits addresses without effect."""
    is_strict = change.actor.interface == "dns" or change.options.must_be_served
    puts = [each for each in change.edits.operations if isinstance(each, PutInOverlay)]
    pools = {owner for each in puts if each.overlay == POOLS for owner, _, _ in each.rrsets}
    is_own = change.is_direct and all(
        each.is_small or (pools and isinstance(each, PutInOverlay))
        for each in change.edits.operations
    )
    if not (is_strict or is_own or change.options.is_foreign):
        return None
    zones: dict[tuple[WireName, str], dict[WireName, list[_Edit]]] = defaultdict(dict)
    for each in change.edits.operations:
        edit = each.edit if isinstance(each, InView) else each
        view_name = each.view_name if isinstance(each, InView) else PUBLIC
        if isinstance(edit, _Edit) and (found := edit.find_edited_zone(change.snapshot, set())):
            zones[found[0], view_name].setdefault(edit.owner, []).append(edit)
    for (apex, view_name), edits in zones.items():
        header = change.snapshot.zone(apex)
        assert header is not None
        zone = _EditedZone(change, apex, header, view_name, edits)
        for owner in edits:
            if is_own and not is_strict and owner in pools:
                continue  # The pool itself has chosen these addresses.
            if is_strict and (obstacle := zone.find_obstacle(owner)):
                why = f"the address of {name_text(owner)} would not be served: {obstacle}"
                return Refused.because(Code.CONFLICT, why)
            if not is_strict and (source := zone.find_source(owner, may_remove=not is_own)):
                why = f"the addresses of {name_text(owner)} can't be edited: {source}"
                code = Code.NEEDS_FORCE if source == _HAS_POOL and is_own else Code.CONFLICT
                return Refused.because(code, why)
    return None


class _EditedZone:
    """The zone at *apex*, with the *edits* (by owner) that *change* makes for *view_name*."""

    def __init__(
        self,
        change: PendingChange,
        apex: WireName,
        header: ZoneHeader,
        view_name: str,
        edits: Mapping[WireName, Sequence[_Edit]],
    ):
        self._change = change
        self._snapshot = change.snapshot
        self._apex = apex
        self._header = header
        self._view_name = view_name
        self._edits = edits

    def find_obstacle(self, owner: WireName) -> str:
        """Return why an address that is added at *owner* would not be served, or else ''."""
        if not self._may_have_obstacle(owner):
            return ""
        if self._header.is_suspended and self._change.options.must_be_served:
            return f"the zone {name_text(self._apex)} is suspended. Resume it."
        for added in _apply({}, self._edits[owner]).values():
            if added.rrtype not in (A, AAAA):
                continue
            if why := self._find_replacement(owner, added) or self._find_hiding(owner, added):
                return why
        return ""

    def find_source(self, owner: WireName, *, may_remove: bool) -> str:
        """Describe the ALIAS record or the pool that would revert the edits at *owner*, or return
        ''. With *may_remove*, only new data counts."""
        if self._view_name != PUBLIC:
            if self._change.options.is_forced or self._find_pool(owner) is None:
                return ""
            addresses = (each for each in self._after(owner).values() if each.rrtype in (A, AAAA))
            return _HAS_POOL if any(self._find_replacement(owner, e) for e in addresses) else ""
        before = self._before(owner)
        has_pool = not self._change.options.is_forced and self._find_pool(owner) is not None
        if ALIAS not in before and not has_pool:
            return ""
        after = _apply(before, self._edits[owner])
        if not has_pool and ALIAS not in after:
            return ""
        rrtypes = (A, AAAA, CNAME, ALIAS) if has_pool else (A, AAAA)
        old, new = (
            {(rrtype, rdata) for rrtype in node.keys() & rrtypes for rdata in node[rrtype].rdatas}
            for node in (before, after)
        )
        is_reverted = new - old or (not may_remove and {t for t, _ in old - new} & {A, AAAA})
        return (_HAS_POOL if has_pool else _HAS_ALIAS) if is_reverted else ""

    def _find_pool(self, owner: WireName) -> Pool | None:
        """Return the pool at *owner*, unless it is paused."""
        overlay = self._header.overlay(POOLS)
        stored = self._snapshot.node(overlay.zone_id, owner) if overlay else None
        pool = parse_pool(stored.get(POOL)) if stored else None
        return None if pool is None or pool.paused else pool

    def _may_have_obstacle(self, owner: WireName) -> bool:
        """Return False in the common case: no view, pool, ALIAS record or zone is in the way."""
        if self._header.overlays or self._change.options.must_be_served:
            return True
        if ALIAS in self._before(owner) or ALIAS in [each.rrtype for each in self._edits[owner]]:
            return True
        return find_hiding_zone(self._snapshot, self._apex, owner) is not None

    def _before(self, owner: WireName) -> Node:
        if self._view_name == PUBLIC:
            return self._snapshot.node(self._header.zone_id, owner) or {}
        return read_view_nodes(self._snapshot, self._header, owner).get(self._view_name, {})

    def _after(self, owner: WireName) -> Node:
        return _apply(self._before(owner), self._edits.get(owner, ()))

    def _find_replacement(self, owner: WireName, added: RRset) -> str:
        """Describe the ALIAS record or the pool that would overwrite *added*, or return ''."""
        if _contains(self._before(owner), added):
            return ""
        after = self._after(owner)
        if ALIAS in after:
            return _HAS_ALIAS
        if (pool := self._find_pool(owner)) is None:
            return ""
        if self._view_name and is_overridden(after, added.rrtype, self._view_name, (pool,)):
            return ""
        return _HAS_POOL

    def _find_hiding(self, owner: WireName, added: RRset) -> str:
        """Describe the delegation, zone or views that would hide *added*, or return ''."""
        if self._view_name != PUBLIC:
            return ""
        # UPDATE may add names below a delegation (RFC 2136 section 7.18), such as glue for NS
        # records that a later update adds.
        if self._change.options.must_be_served:
            cut = self._find_cut(owner)
            if cut and not self._is_glue(owner, cut):
                return "the name is delegated. Update it on the servers of the delegation."
        if find_hiding_zone(self._snapshot, self._apex, owner) and not self._find_cut(owner):
            return "the name is in a child zone. Send the update for that zone."
        if self._is_overridden_everywhere(owner, added):
            return "the zone is private, and each of its views overrides the name."
        return ""

    def _find_cut(self, owner: WireName) -> WireName | None:
        names = names_below(self._apex, owner)
        return next((name for name in names if NS in self._after(name)), None)

    def _is_glue(self, owner: WireName, cut: WireName) -> bool:
        def names_owner(node: Node) -> bool:
            return NS in node and owner in node[NS].rdatas

        if names_owner(self._before(cut)):
            return True
        others = islice(self._snapshot.walk(self._header.zone_id), _GLUE_SEARCH_NAMES_MAX)
        return any(names_owner(node) for _, node in others)

    def _is_overridden_everywhere(self, owner: WireName, added: RRset) -> bool:
        overriding = {
            name
            for name, own in read_view_nodes(self._snapshot, self._header, owner).items()
            if is_overridden(own, added.rrtype, name, ()) and not _contains(own, added)
        }
        if not overriding:
            return False
        visibility = find_visibility(self._snapshot, self._change.settings)
        if visibility.is_visible(self._apex):
            return False
        return overriding.issuperset(visibility.views_listing(self._apex))


def _contains(node: Node, rrset: RRset) -> bool:
    return rrset.rrtype in node and set(rrset.rdatas) <= set(node[rrset.rrtype].rdatas)


def _apply(node: Node, edits: Sequence[_Edit]) -> Node:
    """Return the records of *node* after *edits*, without their TTLs."""
    data = {rrtype: set(rrset.rdatas) for rrtype, rrset in node.items()}
    for edit in edits:
        rdatas = data.setdefault(edit.rrtype, set())
        if isinstance(edit, Replace):
            data[edit.rrtype] = set(edit.rdatas)
        elif isinstance(edit, Add):
            rdatas.update(edit.rdatas)
        elif edit.rrtype == ANY:
            data.clear()
        else:
            rdatas.difference_update(edit.rdatas or tuple(rdatas))
    return {rrtype: RRset(rrtype, 0, tuple(sorted(each))) for rrtype, each in data.items() if each}
