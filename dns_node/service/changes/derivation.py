"""Derivations: edits that a feature adds to a change, because they follow from its effects.

A derivation sees what the signed command would write, whatever interface and operations it came
from. Its edits join the same command. They need no rights of the actor, and don't count as a mass
deletion: whoever configured the feature has allowed them.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final

import msgspec

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.comments import PutComments
from dns_node.cluster.operations.conditions import Precondition
from dns_node.cluster.operations.derived import MarkDerived
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.note_keys import parse_key, record_key
from dns_node.cluster.operations.overlays import Hide, InView, PutInOverlay
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.operations.staging import PublishRows
from dns_node.cluster.operations.zone_files import ForgetSource, Import
from dns_node.cluster.operations.zones import DropZone, RestoreZone
from dns_node.service.changes.resources import Resource
from dns_node.store.history import HistoryRow, ZoneDiff
from dns_node.wire.names import ancestors
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import PTR

DERIVED_LOCK: Final = Resource("derived", b"")
"""The lock of all changes that concern a derivation. Which zones such a change reads and writes is
known only once it is prepared, so they share one lock."""


class NotQuickError(Exception):
    """A derivation needs more time than it may take here; prepare the change in another thread."""


class DerivedEdits(msgspec.Struct, frozen=True):
    """The *operations* to add to a change, *preconditions* on the data from which they follow, and
    *remarks* for the reply."""

    operations: tuple[Operation, ...]
    preconditions: tuple[Precondition, ...]
    remarks: tuple[str, ...]


class Inputs(msgspec.Struct, frozen=True):
    """The data on which a derivation depends: the *settings* with these names, and all zones,
    records and notes at or below the *domains*. *concerns* selects further operations."""

    settings: frozenset[str]
    domains: frozenset[WireName] = frozenset()
    concerns: Callable[[Operation], bool] | None = None

    def has_name(self, name: WireName) -> bool:
        """Return whether *name* is at or below one of the domains."""
        return not self.domains.isdisjoint(ancestors(name))

    def has_any(self, resources: Iterable[Resource]) -> bool:
        """Return whether one of *resources* is among the inputs."""
        return any(
            each.name.decode() in self.settings
            if each.kind == "setting"
            else each.kind in ("zone", "pool") and self.has_name(each.name)
            for each in resources
        )

    def are_changed_by(self, operations: Sequence[Operation]) -> bool:
        """Return whether *operations* may change the inputs. Signatures don't count."""
        if self.concerns is not None and any(map(self.concerns, operations)):
            return True
        return any(
            each.name in self.settings
            if isinstance(each, PutSetting)
            else self.domains and any(map(self.has_name, changed_names(each)))
            for each in operations
        )


def without_unreadable_followers(
    row: HistoryRow, may_read: Callable[[WireName], bool]
) -> HistoryRow:
    """Return *row* without the PTR records that followed it into zones that fail *may_read*, so
    that an account can see and undo its own changes."""
    if len(row.zones) < 2:
        return row
    keys = {each.key for each in row.keys}
    hidden = {z.apex for z in row.zones if not may_read(z.apex) and _has_only_followers(z, keys)}
    if not 0 < len(hidden) < len(row.zones):
        return row
    return msgspec.structs.replace(
        row,
        zones=tuple(zone for zone in row.zones if zone.apex not in hidden),
        keys=tuple(key for key in row.keys if (parse_key(key.key) or (None,))[0] not in hidden),
    )


def _has_only_followers(zone: ZoneDiff, keys: set[str]) -> bool:
    """Return whether only PTR records changed in *zone*, each in its TTL or with its note."""
    return zone.zone_id_before == zone.zone_id_after and all(
        entry.rrtype == PTR
        and (
            record_key(zone.apex, entry.owner, PTR) in keys
            or (entry.before and entry.before.rdatas) == (entry.after and entry.after.rdatas)
        )
        for entry in zone.diff
        if not entry.is_signer_generated
    )


def changed_names(operation: Operation) -> Iterator[WireName]:
    """Yield the names or the zones whose records or notes *operation* changes."""
    match operation:
        case Add() | Remove() | Replace() | Hide():
            yield operation.owner
        case InView():
            yield operation.edit.owner
        case DropZone() | RestoreZone() | PublishRows() | PutInOverlay():
            yield operation.apex
        case Import() | ForgetSource():
            yield operation.source.origin
        case MarkDerived():
            yield from (owner for owner, _, _ in operation.marks)
        case PutComments():
            yield from (owner for owner, _, _ in operation.comments)
        case PutKey() | DeleteKey() if subject := parse_key(operation.key):
            yield subject[0]
