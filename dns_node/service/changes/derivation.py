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
from dns_node.cluster.operations.note_keys import parse_key
from dns_node.cluster.operations.overlays import Hide, InView, PutInOverlay
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.operations.staging import PublishRows
from dns_node.cluster.operations.zone_files import ForgetSource, Import
from dns_node.cluster.operations.zones import DropZone, RestoreZone
from dns_node.service.requests.resources import Resource
from dns_node.wire.names import ancestors
from dns_node.wire.rrset import WireName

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
