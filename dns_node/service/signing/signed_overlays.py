"""Signs the overlays (views and pools) of zones that this cluster signs.

Each view is signed like a separate zone with the same keys: the base zone's rows with the view's
overlay on top. The overlay's *published rows* are the signed rows that then differ from the base
zone: the view's own records and the adjacent NSEC or NSEC3 records.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Final

import msgspec

from dns_node.cluster.operations.command import Command, Operation
from dns_node.cluster.operations.conditions import ZoneIs
from dns_node.cluster.operations.effects import ZoneChange
from dns_node.cluster.operations.evaluate import evaluate
from dns_node.cluster.operations.needs import secret_name
from dns_node.cluster.operations.overlay_changes import edited_layers, stays
from dns_node.cluster.operations.overlays import Hide, InView, PutInOverlay, PutPublished
from dns_node.cluster.operations.staging import PublishRows
from dns_node.cluster.operations.zones import PutSigned, RestoreZone
from dns_node.dns.dnssec.signing import Signer
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.dns.zone.differences import merge_all
from dns_node.dns.zone.nsec_chain import Nodes, SignedRows, signals_of, without_signing
from dns_node.dns.zone.overlay import OverlayReader, published_row
from dns_node.dns.zone.pool import parse_pool
from dns_node.dns.zone.pool_choices import (
    POOL,
    POOLS,
    compose_choices,
    parse_choices,
    parse_view_members,
    sign_view_members,
)
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import Overlay
from dns_node.service.keys.zone_keys import ZoneKeys, own_rrsets
from dns_node.service.signing.signature_life import lifetime_for
from dns_node.service.signing.zone_signing import is_signed_by, kind_of, unseal_keys
from dns_node.store.changed_zone import ChangedRows, NodeChanges
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import SOA

_SIGNED: Final = (PutSigned, PublishRows, RestoreZone)
"""The operations that write signed rows to a zone."""


def sign_overlays(
    snapshot: LmdbSnapshot,
    command: Command,
    keys: Mapping[str, bytes],
    now: SigningTime,
    *,
    is_afresh: bool,
) -> Command:
    """Extend *command*, whose changes to base zones are already signed, with signed records for the
    views and pools of those zones. It is returned unchanged if they have none. With *is_afresh*,
    the views and pools keep none of their own signatures."""
    apexes = dict.fromkeys(_find_with_overlays(snapshot, command.operations))
    if not apexes:
        return command  # The common case.
    asked = {each.apex for each in command.operations if isinstance(each, PutPublished)}
    others = tuple(each for each in command.operations if not isinstance(each, PutPublished))
    tried = msgspec.structs.replace(command, operations=(*others, *map(PutPublished, apexes)))
    _, effects = evaluate(snapshot, tried)
    if not effects.zones:
        return tried  # It is refused, or changes nothing.
    more, conditions = [], []
    for change in effects.zones:
        name = secret_name(change.apex)
        sealed = effects.secrets.get(name, snapshot.secret(name))
        zone_keys = unseal_keys(sealed, name, keys) if sealed and change.apex in apexes else None
        if zone_keys is None or change.rows is None:
            continue
        apex_node = change.rows.changed[change.apex] or {}
        if not is_signed(apex_node) or not is_signed_by(apex_node, zone_keys):
            continue
        is_whole = change.apex in asked or name in effects.secrets
        is_whole = is_whole or any(each.is_whole for each in change.overlays)
        zone = _OverlaidZone(
            snapshot, change, zone_keys, now, is_whole=is_whole, is_afresh=is_afresh
        )
        more.append(PutPublished(change.apex, tuple(zone.derive())))
        header = snapshot.zone(change.apex)
        version = (None,) if header is None else (header.zone_id, header.serial)
        conditions.append(ZoneIs(change.apex, *version))
    return msgspec.structs.replace(
        command, operations=(*others, *more), preconditions=(*command.preconditions, *conditions)
    )


def _find_with_overlays(
    snapshot: LmdbSnapshot, operations: Iterable[Operation]
) -> Iterator[WireName]:
    """Yield the apex of each zone that gets signed rows from *operations* and may have overlays."""
    signed = [each for each in operations if isinstance(each, _SIGNED)]
    is_edited = signed and any(isinstance(e, InView | Hide | PutInOverlay) for e in operations)
    for each in signed:
        dead = snapshot.dead_zone(each.zone_id) if isinstance(each, RestoreZone) else None
        headers = snapshot.zone(each.apex), dead and dead.header
        if is_edited or any(header and header.overlays for header in headers):
            yield each.apex


class _OverlaidZone:
    """Signs the views and pools of the zone that results from *change*. With *is_whole*, all their
    names are signed again, not only the affected ones."""

    def __init__(
        self,
        snapshot: LmdbSnapshot,
        change: ZoneChange,
        keys: ZoneKeys,
        now: SigningTime,
        *,
        is_whole: bool,
        is_afresh: bool,
    ):
        assert change.rows is not None
        self._snapshot, self._keys, self._overlays = snapshot, keys, change.overlays
        self.apex, self._zone_id = change.apex, change.rows.zone_id
        self._changed = {owner: node or {} for owner, node in change.rows.changed.items()}
        before = snapshot.zone(self.apex)
        is_same = before is not None and before.zone_id == self._zone_id
        self._is_whole = is_whole or not is_same or not is_signed(self._stored(self.apex))
        self._signer = Signer(
            self.apex, keys.signing, now, lifetime_for(self._base(self.apex)[SOA])
        )
        self._published_id, self._is_afresh = 0, is_afresh

    def _stored(self, owner: WireName) -> Node:
        return self._snapshot.node(self._zone_id, owner) or {}

    def _base(self, owner: WireName) -> Node:
        return self._changed[owner] if owner in self._changed else self._stored(owner)

    def derive(self) -> Iterator[tuple[str, WireName, tuple[RRset, ...]]]:
        """Yield (overlay name, owner, signed RRsets) for each name whose served records change."""
        for change in self._overlays:
            overlay, rows = change.overlay, dict[WireName, Node]()
            self._published_id = overlay.published_id
            is_kept = stays(self._snapshot, change)
            if self._is_whole or not is_kept:
                rows = {owner: {} for owner, _ in self._snapshot.walk(overlay.published_id)}
            if is_kept:
                owners = (self.apex,) if self._is_whole else self._changed
                own = edited_layers(self._snapshot, change, owners, is_whole=self._is_whole)
                rows |= (
                    self._sign_pools(own)
                    if overlay.name == POOLS
                    else self._sign_view(overlay, own)
                )
            for owner, row in rows.items():
                if row != self._published(owner):
                    yield overlay.name, owner, tuple(row.values())

    def _published(self, owner: WireName) -> Node:
        return self._snapshot.node(self._published_id, owner) or {}

    def _reusable(self, owner: WireName) -> Node:
        return {} if self._is_afresh else self._published(owner)

    def _sign_view(self, overlay: Overlay, own: Mapping[WireName, list[Node]]) -> Nodes:
        rows: SignedRows
        zone_id = self._zone_id
        if self._is_whole:
            changes = NodeChanges(zone_id)
            changes.add(self._snapshot, self._changed)
            rows = ChangedRows(self._snapshot, changes)
        else:
            rows = seen = OverlayReader(self._snapshot, overlay.name)
            header = seen.zone(self.apex)
            assert header is not None
            zone_id = header.zone_id
        changed = {
            owner: merge_all(without_signing(self._base(owner)), own[owner]) for owner in own
        }
        signals = {owner: signals_of(self._base(owner)) for owner in own if owner != self.apex}
        at_apex, domains = own_rrsets(self.apex, self._keys), self._keys.signal_domains
        zone = kind_of(self._keys)(rows, zone_id, self, changed, at_apex, domains, signals)
        found: dict[WireName, Node] = {}
        for owner, node in zone.sign().items():
            base = self._base(owner)
            found[owner] = {} if _bare(node) == _bare(base) else published_row(base, node)
        return found

    def sign(self, owner: WireName, rrset: RRset, known: tuple[bytes, ...]) -> tuple[bytes, ...]:
        """Return the signatures for *rrset*, reusing existing ones from the base zone or the
        overlay."""
        others = (node.get(rrset.rrtype) for node in (self._base(owner), self._reusable(owner)))
        return self._signer.sign(owner, rrset, _signatures_for(rrset, others))

    def _sign_pools(self, own: Mapping[WireName, list[Node]]) -> Nodes:
        return {o: self._sign_pool(o, pools[0] if pools else {}) for o, pools in own.items()}

    def _sign_pool(self, owner: WireName, pool: Node) -> Node:
        def sign(rrset: RRset) -> RRset:
            row = self._reusable(owner)
            before = (*(choice.rrset for choice in parse_choices(row)), *parse_view_members(row))
            known = _signatures_for(rrset, before)
            return rrset.with_signatures(self._signer.sign(owner, rrset, known))

        parsed = parse_pool(pool.get(POOL))
        for_views = {} if parsed is None else sign_view_members(pool, parsed.ttl, sign)
        return compose_choices(self._base(owner), pool, sign) | for_views


def _signatures_for(rrset: RRset, others: Iterable[RRset | None]) -> tuple[bytes, ...]:
    """Return the signatures of the RRsets in *others* that have the same records as *rrset*."""
    wanted = rrset.rrtype, rrset.ttl_s, rrset.rdatas
    same = (each for each in others if each and (each.rrtype, each.ttl_s, each.rdatas) == wanted)
    return tuple(signature for each in same for signature in each.signatures)


def _bare(node: Node) -> dict[int, tuple[RRset, bool]]:
    """Return (RRset without signatures, whether it was signed) for each type in *node*, so that
    nodes can be compared regardless of their signature data."""
    return {t: (rrset.with_signatures(()), bool(rrset.signatures)) for t, rrset in node.items()}
