"""Authorizes, validates and signs a change request, and builds the Raft log command for it.

No I/O and no shared state, so this may run in any thread.
"""

from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime
from random import Random
from typing import Final

import msgspec
from msgspec import structs

from dns_node.cluster.operations.command import Command, Rejected
from dns_node.cluster.operations.conditions import Precondition, RightsAre
from dns_node.cluster.operations.cost import reading_octets
from dns_node.cluster.operations.derived import Derived
from dns_node.cluster.operations.effects import Effects
from dns_node.cluster.operations.evaluate import evaluate
from dns_node.cluster.operations.operation import ITEM_OCTETS
from dns_node.cluster.operations.records import Remove, Replace
from dns_node.cluster.operations.undo import rollback_command_parts, undo_command_parts
from dns_node.cluster.operations.zone_files import Import
from dns_node.config.schema import Settings
from dns_node.config.setting_origin import Overrides
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.diagnostics.stored_messages import Note
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.service.access.rules import known_rules
from dns_node.service.changes.derivation import NotQuickError
from dns_node.service.changes.domain_guard import find_claim
from dns_node.service.changes.machine_names import extend_self
from dns_node.service.changes.validation import (
    AcceptedChange,
    Derivation,
    Occasion,
    PendingChange,
    RecordChange,
    Stage,
    Validation,
)
from dns_node.service.reports.answer import Answer, Done, Refused, answer_to
from dns_node.service.reports.extent import compute_extent
from dns_node.service.reports.replaced import find_replaced
from dns_node.service.reports.unanswered import find_hiding_ahead
from dns_node.service.requests.compose import compose, suggest_zones
from dns_node.service.requests.host import Host
from dns_node.service.requests.mass_removal import (
    NO_LOSS,
    Loss,
    check_mass_removal,
    compute_loss,
    may_remove_much,
    removes_little,
)
from dns_node.service.requests.request import (
    OWN_INTERFACES,
    Actor,
    BringBack,
    Edits,
    Options,
    Request,
    Undo,
    principal_actor,
)
from dns_node.service.requests.rights import authorize
from dns_node.service.requests.sealed_settings import seal_settings
from dns_node.service.requests.zone_grants import grant_for_update
from dns_node.service.signing.former_keys import with_exchanged_keys
from dns_node.service.signing.large_zones import compute_restore_loss, find_large
from dns_node.service.signing.new_zones import sign_new_zones
from dns_node.service.signing.signed_overlays import sign_overlays
from dns_node.service.signing.zone_signing import evaluate_unsigned, sign_command
from dns_node.store.history import UNDO_REASON
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rewind import revision_at
from dns_node.system.world import Clock
from dns_node.wire.names import name_text

NO_CLUSTER = (
    "NO CLUSTER YET: it forms when a majority of the configured nodes is connected. "
    "The change was not made; try again."
)
EDITS_MAX: Final = 5000
"""Maximum number of edits in one change. Applying this many blocks other changes for a few tenths
of a second."""
SMALL_EDITS_MAX: Final = 64
QUICK_OCTETS_MAX: Final = SMALL_EDITS_MAX * ITEM_OCTETS
"""Cost limit for `is_quick`; a change of this size takes about ten milliseconds to prepare."""


class ChangeContext(msgspec.Struct, frozen=True):
    """The context for preparing a change, apart from the store: settings, cluster time, cluster
    keys by id, the local host, and the features' validation hooks."""

    settings: Settings
    now: SigningTime
    keys: Mapping[str, bytes]
    host: Host
    validation: Validation
    clock: Clock
    rng: Random
    must_be_quick: bool = False
    """Whether other work waits while the change is prepared."""
    is_in_order: bool = False
    """Whether the leader prepares the change, so that no other change can get in between."""
    overrides: Overrides | None = None


def is_small(edits: Edits, options: Options) -> bool:
    """Return whether *edits* change only a few RRsets and keys, so that the leader can decide them
    inline without delaying other changes."""
    operations = edits.operations
    if options.is_dry_run or edits.large or len(operations) > SMALL_EDITS_MAX:
        return False
    return all(each.is_small for each in operations)


def is_quick(snapshot: LmdbSnapshot, request: Request, options: Options) -> bool:
    """Return whether `prepare` is fast enough for *request* to run without a separate thread."""
    if not isinstance(request, Edits):
        return False  # Estimating the cost would take as long as preparing.
    if len(request.operations) > 2 * SMALL_EDITS_MAX:
        return False  # Even imports, which count as free, add up.
    is_forced = options.is_forced
    is_guarded = not is_forced and request.loss is None and may_remove_much(request.operations)
    is_evaluated = options.is_dry_run or is_guarded
    octets = ITEM_OCTETS * len(request.preconditions)
    if is_evaluated:
        octets += reading_octets(snapshot, request.preconditions, is_forced=False)
    for each in request.operations:
        if octets > QUICK_OCTETS_MAX:
            break
        octets += each.preparation_octets(snapshot, is_evaluated=is_evaluated, is_forced=is_forced)
    return octets <= QUICK_OCTETS_MAX


def prepare(
    snapshot: LmdbSnapshot, actor: Actor, request: Edits | Undo | BringBack, options: Options,
    operation_id: bytes, given: ChangeContext,
) -> Command | Answer | Edits:  # fmt: skip
    """Return the command that carries out *request* for *actor*, or a final answer (a refusal, or
    the result of a dry run). Returns `Edits` instead if large zones must be signed first.

    A mass deletion is refused unless it is forced. Raises InputError for an invalid request, and
    NotQuickError if the change must be quick, but what follows from it takes long.
    """
    actor, assumed = _refresh_actor(snapshot, actor)
    asked, meta, validation = _edits_for(snapshot, request), snapshot.meta(), given.validation
    actor, granted = grant_for_update(snapshot, actor, asked.operations)
    if actor.grantors:
        actor, asked = extend_self(snapshot, actor, asked, given.now.ms)
    change = PendingChange(
        snapshot, actor, asked, options, given.settings, given.now, given.host, given.rng,
        given.keys, given.must_be_quick, request=request, overrides=given.overrides,
    )  # fmt: skip
    change = validation.rewrite(change)
    edits = change.edits
    if not edits.operations and (asked.operations or isinstance(request, BringBack)):
        return Done(snapshot.revision(), has_changed=False)

    rights = authorize(
        snapshot, actor, edits.operations, given.now.ms,
        is_forced=options.is_forced, is_name_only=options.is_name_only,
    )  # fmt: skip
    if rights.problems:
        return Refused(Code.FORBIDDEN, rights.problems)
    if edits.operations and not rights.operations:
        return _answer_without_effect(change, validation)
    if rights.operations != edits.operations:
        change = structs.replace(change, edits=replace(edits, operations=rights.operations))

    if not all(each.is_small for each in rights.operations):
        if not options.is_forced and (claim := find_claim(snapshot, rights.operations)):
            return _unforced(claim)
        if isinstance(verdict := validation.check(Stage.NOT_SMALL, change), Refused):
            return verdict
        assumed += verdict
        change = _seal_and_find_large(change)
    if isinstance(verdict := validation.check(Stage.EVERY_CHANGE, change), Refused):
        return verdict
    if change.edits.large:
        return _defer_to_signing(change)

    # Outside the leader's order, rights, zones or views may change before the command is applied.
    assumed += (*granted, *verdict, *rights.conditions)
    command = _sign(change, operation_id, assumed)
    for derive in validation.derivations(snapshot, change.edits):
        if isinstance(extended := _derive(derive, change, command, given), Edits):
            change = structs.replace(change, edits=extended)
            command = _sign(change, operation_id, assumed)
        elif extended is not None:
            return extended
    if not isinstance(command, Command):
        return command
    for guard in validation.command_guards:
        if refusal := guard(change, command):
            return refusal
    if answer := _simulate(change, command, given) or _answer_repetition(change, command):
        return answer
    if snapshot.damage.first:
        # Fail here if the command needs a damaged row. In the log, it would block all later ones.
        evaluate(snapshot, command)
    if not meta.cluster_uuid:
        # The first command of all fixes the cluster and its members.
        return Refused.because(Code.UNAVAILABLE, NO_CLUSTER)
    return command


def _answer_without_effect(change: PendingChange, validation: Validation) -> Answer:
    """Return the answer to a change that only removes records that are not there."""
    if isinstance(verdict := validation.check(Stage.NO_EFFECT, change), Refused):
        return verdict
    names = (name_text(each.owner) for each in change.edits.operations if isinstance(each, Remove))
    notes = tuple(map(Note.NOT_THERE.message, names))
    return Done(change.snapshot.revision(), has_changed=False, notes=notes)


def _seal_and_find_large(change: PendingChange) -> PendingChange:
    """Return *change* with the passwords in its settings encrypted, and with `Edits.large` listing
    the zones that must be signed in advance."""
    snapshot, keys = change.snapshot, change.keys
    edits = seal_settings(snapshot, change.edits, keys, change.rng, change.settings)
    edits = find_large(snapshot, edits, keys, change.now, is_forced=change.options.is_forced)
    return structs.replace(change, edits=edits)


def _defer_to_signing(change: PendingChange) -> Answer | Edits:
    """Handle a change to zones that are too large to sign inline: return its edits, for the caller
    to sign in the background, or the final result of a refusal or dry run."""
    snapshot, edits = change.snapshot, change.edits
    if refusal := _refuse_mass_removal(
        change, edits.loss or compute_restore_loss(snapshot, edits.large)
    ):
        return refusal
    if change.options.is_dry_run:  # Signing takes minutes.
        note = Message.note(
            "not_compared", "a large zone would be signed again; its records were not compared"
        )
        return Done(snapshot.revision(), has_changed=True, notes=(note,))
    return edits


def _sign(
    change: PendingChange, operation_id: bytes, assumed: tuple[Precondition, ...]
) -> Command | Answer | Edits:
    """Build the log command for *change*, with DNSSEC signatures. Returns an `Answer` instead if
    the change is rejected or a no-op, and `Edits` if whole zones must first be signed in the
    background."""
    snapshot, edits, options, now_ms = change.snapshot, change.edits, change.options, change.now_ms
    new_zones = suggest_zones(
        snapshot, edits.operations, change.settings, change.host, is_name_only=options.is_name_only
    )
    command = compose(change.actor, edits, options, now_ms, operation_id, assumed, *new_zones)
    with_keys = with_exchanged_keys(snapshot, edits.operations)
    signed = sign_command(with_keys, command, change.keys, change.now)
    if isinstance(signed, Edits):
        signed = replace(signed, loss=edits.loss or signed.loss)
        return _refuse_mass_removal(change, signed.loss or NO_LOSS) or signed
    if isinstance(signed, Command):
        signed = sign_new_zones(snapshot, signed, change.keys, change.now)
    if not isinstance(signed, Command):
        return answer_to(signed)
    return sign_overlays(snapshot, signed, change.keys, change.now, is_afresh=edits.is_afresh)


def _derive(
    derive: Derivation,
    change: PendingChange,
    signed: Command | Answer | Edits,
    given: ChangeContext,
) -> Edits | Answer | None:
    """Return the edits of *change* with those that *derive* adds to them, None if there is
    nothing to add, or the refusal of a change that fails. *signed* is the result of `_sign`."""
    if isinstance(signed, Edits) and derive in given.validation.same_zone_derivations:
        return _derive_before_signing(derive, change, signed)
    snapshot, edits = change.snapshot, change.edits
    is_idle = isinstance(signed, Done) and not signed.has_changed
    if not (is_idle or isinstance(signed, Command)):
        return None
    as_evaluated = structs.replace(change.options, is_dry_run=True)
    if change.must_be_quick and not is_quick(snapshot, edits, as_evaluated):
        raise NotQuickError
    effects, loss = Effects(), edits.loss
    if isinstance(signed, Command):
        outcome, effects = evaluate(snapshot, signed)
        if isinstance(outcome, Rejected):
            # If it were proposed, it might pass after another change, without its derived edits.
            return answer_to(outcome)
        if loss is None and may_remove_much(edits.operations):
            loss = compute_loss(snapshot, outcome, effects)
    operations, conditions = edits.operations, edits.preconditions
    if found := derive(change, effects):
        if found.operations or found.remarks:
            operations += (Derived(found.remarks), *found.operations)
        conditions += () if given.is_in_order else found.preconditions
    if (operations, conditions) == (edits.operations, edits.preconditions):
        return None
    return replace(edits, operations=operations, preconditions=conditions, loss=loss or NO_LOSS)


def _derive_before_signing(
    derive: Derivation, change: PendingChange, deferred: Edits
) -> Edits | None:
    """Like `_derive`, for a change whose *deferred* edits are signed in the background. The zone
    may be edited meanwhile, so the derived edits get no preconditions."""
    if change.must_be_quick:
        raise NotQuickError
    command = deferred.large[0].edited
    assert command is not None, "only edits make `sign_command` defer"
    found = derive(change, evaluate_unsigned(change.snapshot, command, change.keys)[1])
    if not found or not found.operations:
        return None
    operations = (*change.edits.operations, Derived(found.remarks), *found.operations)
    return replace(change.edits, operations=operations, loss=deferred.loss)


def _simulate(change: PendingChange, command: Command, given: ChangeContext) -> Answer | None:
    """Simulate *command* if needed to answer a dry run or detect a mass deletion. Return the dry
    run's result or the refusal, or None if the command should be proposed."""
    snapshot, edits, options = change.snapshot, change.edits, change.options
    is_guarded = not options.is_forced and edits.loss is None and may_remove_much(edits.operations)
    is_guarded = is_guarded and not removes_little(snapshot, edits.operations)
    evaluated = evaluate(snapshot, command) if options.is_dry_run or is_guarded else None
    loss = compute_loss(snapshot, *evaluated) if evaluated and is_guarded else edits.loss or NO_LOSS
    if refusal := _refuse_mass_removal(change, loss):
        return refusal
    if not (options.is_dry_run and evaluated):
        return None
    answer, effects = answer_to(evaluated[0]), evaluated[1]
    if not isinstance(answer, Done) or (history := effects.history) is None:
        return answer
    if not (history.zones or history.keys or history.settings) and any(
        isinstance(each, Import) and each.source.node for each in edits.operations
    ):
        # Only the stored copy of a file would change, which nobody sees.
        answer = structs.replace(answer, has_changed=False)
    shown = change.actor.read_filter(change.now_ms)
    accepted = AcceptedChange(
        snapshot, command, snapshot.with_whole_settings(history), change.settings, change.host
    )
    reviewed = RecordChange(
        snapshot, history, change.settings, given.clock, is_thorough=True, effects=effects,
        shown=shown if change.actor.interface in OWN_INTERFACES else None,
    )  # fmt: skip
    return structs.replace(
        answer,
        extent=compute_extent(
            snapshot, history.zones, shown, effects, is_itemized=options.is_itemized
        ),
        consequences=(
            *given.validation.warnings(Occasion.DRY_RUN, accepted),
            *find_hiding_ahead(snapshot, history, change.settings, options),
            *given.validation.mistakes(reviewed),
        ),
        replaced=find_replaced(snapshot, history, shown, options, change.settings),
    )


def _answer_repetition(change: PendingChange, command: Command) -> Done | None:
    """Return the answer to a refresh (see `Options`) that only repeats the stored records."""
    snapshot = change.snapshot
    if not change.options.is_refresh:
        return None
    for each in command.operations:
        if not isinstance(each, Replace) or not (zone := each.find_edited_zone(snapshot, set())):
            return None
        stored = (snapshot.node(zone[1].zone_id, each.owner) or {}).get(each.rrtype)
        if stored is None or set(stored.rdatas) != set(each.rdatas):
            return None
    answer = answer_to(evaluate(snapshot, command)[0])
    return answer if isinstance(answer, Done) and not answer.has_changed else None


def _refuse_mass_removal(change: PendingChange, loss: Loss) -> Refused | None:
    if change.options.is_forced:
        return None
    problem = check_mass_removal(loss, change.settings.limits.mass_delete_percent)
    return _unforced(problem) if problem else None


def _unforced(problem: Problem) -> Refused:
    return Refused(Code.NEEDS_FORCE, (problem,))


def _refresh_actor(snapshot: LmdbSnapshot, actor: Actor) -> tuple[Actor, tuple[Precondition, ...]]:
    """Return *actor* with the current rules of its account, and a precondition that they stay
    unchanged. The actor gets no rules if the account was deleted or its token or password
    changed."""
    if actor.grantors:
        rows = {name: row for name in actor.grantors if (row := snapshot.account(name))}
        unchanged = (RightsAre(name, row.identity, row.rules) for name, row in rows.items())
        return principal_actor(actor.name, rows, actor.address), tuple(unchanged)
    if actor.account is None:
        return actor, ()
    row = snapshot.account(actor.name)
    if (
        row is None
        or row.identity != actor.account
        or actor.proof not in ("", row.token_hash, row.password)
    ):
        return replace(actor, rules=()), ()
    rules = known_rules(row.rules)
    condition = RightsAre(actor.name, row.identity, row.rules, actor.proof)
    return actor if rules == actor.rules else replace(actor, rules=rules), (condition,)


def _edits_for(snapshot: LmdbSnapshot, request: Edits | Undo | BringBack) -> Edits:
    """Return the edits for *request*. Raises InputError if the revision can't be undone, or if the
    request has more than `EDITS_MAX` edits."""
    if isinstance(request, Undo):
        operations, preconditions = undo_command_parts(snapshot, request.revision)
        return Edits(operations, preconditions, f"{UNDO_REASON} {request.revision}")
    edits = _restore_edits(snapshot, request) if isinstance(request, BringBack) else request
    if len(edits.operations) > EDITS_MAX:
        what = f"one change can have {EDITS_MAX:,} edits at most."
        raise InputError([Problem("", what, "Make several changes, or load a zone file.")])
    return edits


def _restore_edits(snapshot: LmdbSnapshot, request: BringBack) -> Edits:
    revision = request.moment
    if isinstance(revision, datetime):
        revision = revision_at(snapshot, int(revision.timestamp() * 1000))
    operations, preconditions = rollback_command_parts(snapshot, request.apex, revision)
    return Edits(operations, preconditions, f"as at revision {revision}")
