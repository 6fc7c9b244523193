"""Hooks through which features take part in every change: rewrites, guards, derivations and
warnings.

A hook is a pure function in a module that its feature lists as a part. It may run in any thread, on
the leader or on the node that received the request. Hooks of one kind run by ascending *order*,
then in feature order, then in source order. Set an order only where it matters which refusal or
warning comes first.
"""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from itertools import islice
from random import Random
from typing import Any, Final

import msgspec

from dns_node.cluster.operations.command import Command
from dns_node.cluster.operations.conditions import Precondition
from dns_node.cluster.operations.effects import Effects
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.config.schema import Settings
from dns_node.config.setting_origin import Overrides
from dns_node.diagnostics.messages import Hint
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.changes.derivation import DERIVED_LOCK, DerivedEdits, Inputs
from dns_node.service.features import Feature, declarations, declare
from dns_node.service.reports.answer import Refused
from dns_node.service.reports.consequences import Consequence, NewMistake
from dns_node.service.requests.host import Host
from dns_node.service.requests.request import OWN_INTERFACES, Actor, Edits, Options, Request
from dns_node.service.requests.resources import Resource
from dns_node.store.history import HistoryRow
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.recent_history import RecentHistory
from dns_node.system.world import Clock
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

MISTAKES_MAX: Final = 10
"""Maximum number of mistakes that are reported for one change."""
LAST: Final = 100
"""The default *order* of a hook, which runs it after those with a lower one."""


class PendingChange(msgspec.Struct, frozen=True):
    """A change that is being prepared. *snapshot* is the store before the change, *settings* are
    the effective settings (which may lag slightly behind the store), and *now* is the cluster
    time."""

    snapshot: LmdbSnapshot
    actor: Actor
    edits: Edits
    options: Options
    settings: Settings
    now: SigningTime
    host: Host
    rng: Random
    keys: Mapping[str, bytes] = {}
    """The cluster keys by id."""
    must_be_quick: bool = False
    """Whether other work waits meanwhile; see `NotQuickError`."""
    request: Request | None = None
    """The request as it arrived, before any rewrite."""
    overrides: Overrides | None = None
    """The settings that the members' own configurations override."""

    @property
    def now_ms(self) -> int:
        """The cluster time (Unix, milliseconds)."""
        return self.now.ms

    @property
    def can_force(self) -> bool:
        """Whether the author could repeat the change with `force`."""
        return self.actor.interface in OWN_INTERFACES and not self.options.is_foreign

    @property
    def is_direct(self) -> bool:
        """Whether the author states the edits, and `can_force` them. UNDO and other edits that the
        node has planned give a reason."""
        return self.can_force and not self.edits.reason

    def may_read(self, apex: WireName | None = None) -> bool:
        """Return whether a refusal may reveal the zone at *apex*, or else anything."""
        shown = self.actor.read_filter(self.now_ms)
        return shown.may_read_zone(apex) if apex else shown.may_read_all


class AcceptedChange(msgspec.Struct, frozen=True):
    """The argument of a warning hook: a *command* that was applied or passed a dry run. The
    contents of *snapshot* and *history* depend on the `Occasion`."""

    snapshot: LmdbSnapshot
    command: Command
    history: HistoryRow | None
    settings: Settings
    host: Host


class RecordChange(msgspec.Struct, frozen=True):
    """The argument of a review. *snapshot* is the store after the change in *history* or, in a dry
    run, before its pending *effects*. *is_thorough* allows some milliseconds more. *recent* is
    the cache that a series of small changes shares. *shown* is the author's read filter, for a
    review that counts records; it is None unless a person reads the reply."""

    snapshot: LmdbSnapshot
    history: HistoryRow
    settings: Settings
    clock: Clock
    is_thorough: bool
    effects: Effects | None = None
    recent: RecentHistory | None = None
    shown: ReadFilter | None = None


class Stage(Enum):
    """The point at which a guard runs. All stages come after authorization, so that a refusal
    reveals nothing to an unauthorized actor."""

    NO_EFFECT = auto()
    """The only stage for a no-op change, one that just removes records that don't exist."""
    NOT_SMALL = auto()
    """Runs only if an operation is not small (`is_small`), such as one on a setting or a pool, so
    guards here don't slow down small changes. Passwords in settings are not encrypted yet."""
    EVERY_CHANGE = auto()
    """The last stage before signing. A guard must return quickly if it does not apply."""


class Occasion(Enum):
    """The kind of change that triggers a warning hook."""

    SETTINGS_CHANGED = auto()
    """Settings were written. Hooks see the store after the change; no history row for a no-op."""
    ZONES_CHANGED = auto()
    """Zones may have been created or deleted, or data changed while private zones exist. Hooks see
    the store after the change, and no history row. Not used if settings changed too."""
    DRY_RUN = auto()
    """A dry run. Hooks see the unchanged store, and the history row that would be written."""


Rewrite = Callable[[PendingChange], Edits]
Guard = Callable[[PendingChange], Refused | Precondition | None]
CommandGuard = Callable[[PendingChange, Command], Refused | None]
Derivation = Callable[[PendingChange, Effects], DerivedEdits | None]
FindInputs = Callable[[LmdbSnapshot], Inputs]
Review = Callable[[RecordChange], Iterable[NewMistake]]
Warner = Callable[[AcceptedChange], Iterable[Consequence]]


@dataclass(frozen=True, slots=True)
class _Step:
    kind: Stage | Occasion | str
    order: int = LAST
    find_inputs: FindInputs | None = None
    edits_same_zone: bool = False


@dataclass(frozen=True, slots=True)
class _Filter:
    subjects: frozenset[type | int]


def only_for[Function: Callable[..., Any]](*subjects: type | int) -> Callable[[Function], Function]:
    """Declare that a rewrite or a guard is skipped unless the change has one of the *subjects*: an
    operation or a precondition of that class, or an edit of that record type outside views."""
    return declare(_Filter(frozenset(subjects)))


def _subjects_of(edits: Edits) -> set[type | int]:
    rrtypes = [each.rrtype for each in edits.operations if isinstance(each, Add | Remove | Replace)]
    return {*map(type, edits.operations), *map(type, edits.preconditions), *rrtypes}


def rewrite(function: Rewrite) -> Rewrite:
    """Declare a hook that returns replacement edits for a change, or raises InputError. It runs
    before authorization, so the actor needs permission for any edits that it adds."""
    return declare(_Step("rewrite"))(function)


def guard(stage: Stage, *, order: int = LAST) -> Callable[[Guard], Guard]:
    """Declare a function that refuses a change by raising InputError or by returning the refusal.
    To accept the change it returns None, or a precondition that must still hold when the change is
    applied."""
    return declare(_Step(stage, order))


def command_guard(function: CommandGuard) -> CommandGuard:
    """Declare a function that sees the complete, signed command, and refuses it as a `guard`
    does."""
    return declare(_Step("command"))(function)


def derivation(
    find_inputs: FindInputs, *, order: int = LAST, edits_same_zone: bool = False
) -> Callable[[Derivation], Derivation]:
    """Declare a hook that is given a change and its effects, and returns the edits that follow from
    them. It runs after the guards, if the change touches what *find_inputs* returns. That function
    runs for every change, and must be fast. The effects include the edits of the derivations with a
    lower *order*.

    If a change is signed in the background, the hook runs in its last step, which can't edit the
    signed zone any more. With *edits_same_zone*, it also runs before the signing.
    """
    return declare(_Step("derivation", order, find_inputs, edits_same_zone))


def warning(occasion: Occasion, *, order: int = LAST) -> Callable[[Warner], Warner]:
    """Declare a hook that yields warnings for the author of a change about its side effects."""
    return declare(_Step(occasion, order))


def review(function: Review) -> Review:
    """Declare a hook that yields the mistakes that a change or a dry run causes in zones. It runs
    for every change, and must return quickly if there is nothing to examine."""
    return declare(_Step("review"))(function)


class Validation:
    """The registry of all validation hooks that *features* declare, sorted in running order."""

    def __init__(self, features: Sequence[Feature]):
        steps = sorted(declarations(features, _Step), key=lambda found: found[0].order)
        if not steps:
            raise ValueError("these features declare no validation; pass all features of the node")

        def of_kind(kind: Stage | Occasion | str) -> tuple[Callable[..., Any], ...]:
            return tuple(function for step, function, _ in steps if step.kind == kind)

        self._filters = {hook: each.subjects for each, hook, _ in declarations(features, _Filter)}
        self._rewrites: Sequence[Rewrite] = of_kind("rewrite")
        self.command_guards: Sequence[CommandGuard] = of_kind("command")
        self._reviews: Sequence[Review] = of_kind("review")
        self._derivations: Sequence[tuple[FindInputs, Derivation]] = [
            (step.find_inputs, function) for step, function, _ in steps if step.find_inputs
        ]
        self.same_zone_derivations = {each for step, each, _ in steps if step.edits_same_zone}
        self._guards: dict[Stage, Sequence[Guard]] = {each: of_kind(each) for each in Stage}
        self._warners: dict[Occasion, Sequence[Warner]] = {each: of_kind(each) for each in Occasion}

    def rewrite(self, change: PendingChange) -> PendingChange:
        """Return *change* after all rewrites. Raises InputError if one of them does."""
        subjects = _subjects_of(change.edits)
        for each in self._rewrites:
            if each in self._filters and not self._filters[each] & subjects:
                continue
            if (edits := each(change)) is not change.edits:
                change, subjects = msgspec.structs.replace(change, edits=edits), _subjects_of(edits)
        return change

    def check(self, stage: Stage, change: PendingChange) -> Refused | tuple[Precondition, ...]:
        """Return the first refusal by a guard of *stage*, or else the preconditions under which
        they all accept *change*.  Raises InputError if a guard does."""
        assumed: tuple[Precondition, ...] = ()
        subjects = _subjects_of(change.edits)
        for each in self._guards[stage]:
            if each in self._filters and not self._filters[each] & subjects:
                continue
            if (verdict := each(change)) is None:
                continue
            if isinstance(verdict, Refused):
                return verdict
            assumed += (verdict,)
        return assumed

    def derivations(self, snapshot: LmdbSnapshot, edits: Edits) -> list[Derivation]:
        """Return the derivations whose inputs *edits* may change."""
        return [
            derive
            for find_inputs, derive in self._derivations
            if find_inputs(snapshot).are_changed_by(edits.operations)
        ]

    def with_derived_lock(
        self, snapshot: LmdbSnapshot, resources: Collection[Resource], request: Request | None
    ) -> frozenset[Resource]:
        """Return *resources*, and `DERIVED_LOCK` if they or *request* concern a derivation."""
        is_concerned = any(find(snapshot).has_any(resources) for find, _ in self._derivations)
        if is_concerned or (isinstance(request, Edits) and self.derivations(snapshot, request)):
            return frozenset((*resources, DERIVED_LOCK))
        return frozenset(resources)

    def warnings(self, occasion: Occasion, change: AcceptedChange) -> list[Consequence]:
        """Return the warnings of all features about *change*."""
        return [found for each in self._warners[occasion] for found in each(change)]

    def mistakes(self, change: RecordChange) -> list[NewMistake]:
        """Return the first mistakes that the features find in *change*."""
        mistakes = (found for each in self._reviews for found in each(change))
        first = list(islice(mistakes, MISTAKES_MAX))
        if more := next(mistakes, None):
            hint = Hint(
                f"CHECK {name_text(more.apex)} lists them.", page="Check the zone to list them."
            )
            first.append(NewMistake(more.apex, "The change causes more mistakes.", hint))
        return first
