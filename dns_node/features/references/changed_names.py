"""Finds the splits, merges, renames and deletions in the operations of a change."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import KeyIs
from dns_node.cluster.operations.needs import find_holder, plain
from dns_node.cluster.operations.note_keys import DELEGATIONS, parse_delegation_key
from dns_node.cluster.operations.overlays import PutInOverlay
from dns_node.cluster.operations.records import Remove, Replace
from dns_node.cluster.operations.secrets import PutAccount
from dns_node.cluster.operations.settings import changed_settings, find_item_edits
from dns_node.cluster.operations.zone_files import ForgetSource, sources_of_members
from dns_node.cluster.operations.zones import DropZone, RestoreZone
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.devices_section import DEVICES
from dns_node.dns.zone.owner import is_secondary
from dns_node.service.changes.domain_guard import find_named
from dns_node.service.requests.request import Edits
from dns_node.store.item_edits import ItemEdit
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ancestors
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import ANY, DS, NS


class NameKind(Enum):
    """The kinds of things that rules and settings refer to by name."""

    ZONE = "zone"
    VIEW = "view"
    DEVICE = "device"
    ACCOUNT = "account"


Renames = Mapping[str, str | None]
"""New names by old name in lower case. None stands for a deletion."""


@dataclass(frozen=True, slots=True)
class ZoneMove:
    """A split or a merge: names pass from the zone *source* to the zone *target*.

    *has_records* says that their records move too. *is_inherited* says that a new zone takes over
    records of its parent, and so has the same users; any other new zone may be another tenant's.
    """

    source: WireName
    target: WireName
    has_records: bool
    is_inherited: bool = False

    @property
    def is_split(self) -> bool:
        """Whether the target is a zone below the source."""
        return len(self.target) > len(self.source)

    @property
    def child(self) -> str:
        """The name of the lower zone, as written in rules."""
        return plain(self.target if self.is_split else self.source)


@dataclass(frozen=True, slots=True)
class ChangedNames:
    """The *moves* of a change, and the names that are *gone* after it. It *has_devices* if it
    changes that setting."""

    moves: Sequence[ZoneMove]
    gone: Mapping[NameKind, Renames]
    has_devices: bool = False

    def __bool__(self) -> bool:
        return bool(self.moves) or self.has_devices or any(self.gone.values())


def find_changed_names(snapshot: StoreSnapshot, operations: Sequence[Operation]) -> ChangedNames:
    """Return what *operations* split, merge, rename and delete in *snapshot*."""
    loaded = {each.apex for each in find_named(operations)}
    present = loaded | {each.apex for each in operations if isinstance(each, RestoreZone)}
    dropped = {o.apex for o in operations if isinstance(o, DropZone) and snapshot.zone(o.apex)}
    dropped = dropped.union(_without_files(snapshot, operations)) - present
    edited = set(_edited_domains(operations)) if present or dropped else set()
    moves = []
    for apex in sorted(present):
        if (above := snapshot.enclosing_zone(apex)) and above[0] != apex:
            has_records = (above[0], apex, False) in edited
            moves.append(ZoneMove(above[0], apex, has_records, is_inherited=has_records))
    for apex in sorted(dropped):
        if above := find_holder(snapshot.enclosing_zone, apex, ANY, dropped):
            has_records = (above[0], apex, True) in edited
            moves.append(ZoneMove(apex, above[0], has_records))
    accounts = (o.name for o in operations if isinstance(o, PutAccount) and o.account is None)
    gone: dict[NameKind, Renames] = {
        NameKind.ZONE: dict.fromkeys(map(plain, dropped)),
        NameKind.ACCOUNT: dict.fromkeys(filter(snapshot.account, accounts)),
        NameKind.VIEW: _gone(find_item_edits(snapshot, operations, VIEWS)),
        NameKind.DEVICE: _gone(find_item_edits(snapshot, operations, DEVICES)),
    }
    return ChangedNames(moves, gone, DEVICES in changed_settings(operations))


def find_moves_into_existing(snapshot: StoreSnapshot, edits: Edits) -> Iterator[ZoneMove]:
    """Yield the delegations in *edits* that move records into a child zone that exists already."""
    keys = (each.key for each in edits.preconditions if isinstance(each, KeyIs))
    cuts = [parse_delegation_key(key) for key in keys if key.startswith(DELEGATIONS)]
    edited = set(_edited_domains(edits.operations)) if cuts else set()
    for above, apex in filter(None, cuts):
        if {(above, apex, False), (apex, apex, True)} <= edited and snapshot.zone(apex):
            yield ZoneMove(above, apex, has_records=True)


def _without_files(snapshot: StoreSnapshot, operations: Sequence[Operation]) -> Iterator[WireName]:
    """Yield the zones that are deleted because *operations* forget their last zone file."""
    forgets = (o for o in operations if isinstance(o, ForgetSource))
    forgotten = {o.source for o in forgets if not (o.is_kept or o.suspends)}
    for apex, sources in sources_of_members(snapshot).items() if forgotten else ():
        header = snapshot.zone(apex) if forgotten.issuperset(sources) else None
        if header and not is_secondary(header):
            yield apex


def _edited_domains(
    operations: Sequence[Operation],
) -> Iterator[tuple[WireName | None, WireName, bool]]:
    """Yield (zone, domain, whether records arrive) for each domain that gains or loses records in a
    zone. The NS and DS records of a domain's own delegation don't count."""
    for each in operations:
        if isinstance(each, Remove):
            zone, edits = each.zone, [(each.owner, each.rrtype, False)]
        elif isinstance(each, Replace):
            zone, edits = each.apex or each.zone, [(each.owner, each.rrtype, bool(each.rdatas))]
        elif isinstance(each, PutInOverlay):
            zone, edits = each.apex, [(o, t, rrset is not None) for o, t, rrset in each.rrsets]
        else:
            continue
        for owner, rrtype, is_arriving in edits:
            domains = (name for name in ancestors(owner) if name != owner or rrtype not in (NS, DS))
            yield from ((zone, domain, is_arriving) for domain in domains)


def _gone(edits: Sequence[ItemEdit]) -> Renames:
    lost = (each for each in edits if each.before.lower() not in ("", each.after.lower()))
    return {each.before.lower(): each.after or None for each in lost}
