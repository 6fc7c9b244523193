"""The records of a zone's views and pools at an earlier revision."""

from collections.abc import Iterator, Mapping

from dns_node.dns.zone.differences import merge
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.store.history import OverlayDiff, rrset_diffs
from dns_node.store.past_zone import PastZone
from dns_node.wire.rrset import Node, WireName

_Overlays = Mapping[str, Mapping[WireName, Node]]


class PastView:
    """An earlier revision of a zone (*zone*) as the clients of the view *view_name* saw it, without
    signatures. *own* holds the records that were specific to that view."""

    def __init__(self, zone: PastZone, view_name: str):
        self._zone = zone
        self.own = zone.overlays().get(view_name, {})

    def node(self, owner: WireName) -> Node:
        """Return the RRsets at *owner* as of the earlier revision."""
        return self._seen(owner, self._zone.node(owner))

    def _seen(self, owner: WireName, base: Node) -> Node:
        return merge(without_signing(base), self.own.get(owner, {}))

    def nodes(self) -> Iterator[tuple[WireName, Node]]:
        """Yield the owner names with their RRsets; some may have none."""
        for owner, base in self._zone.nodes():
            if base:
                yield owner, self._seen(owner, base)
        for owner in self.own:
            if not self._zone.node(owner):
                yield owner, self._seen(owner, {})

    def search_differences(self, other: PastView) -> Iterator[WireName | None]:
        """Yield, in any order, the owner names whose RRsets differ in *other*, which is the same
        view at another revision. Yield None for each other name examined."""
        edited = self.own | other.own
        for owner in self._zone.search_differences(other._zone):
            is_left = owner is None or owner in edited
            yield None if owner is None or is_left or self._is_same(other, owner) else owner
        for owner in edited:
            yield None if self._is_same(other, owner) else owner

    def _is_same(self, other: PastView, owner: WireName) -> bool:
        return self.node(owner) == other.node(owner)


def compare_contents(old: _Overlays, new: _Overlays) -> Iterator[OverlayDiff]:
    """Yield the changes from *old* to *new* for each overlay, that is, for the extra records of
    each view and of the zone's pools. Both arguments map overlay names to their records."""
    for name in sorted({*old, *new}):
        before, after = old.get(name, {}), new.get(name, {})
        nothing: Mapping[WireName, Node] = {owner: {} for owner in (*before, *after)}
        yield OverlayDiff(name, 0, rrset_diffs({**nothing, **after}, {**nothing, **before}), ())
