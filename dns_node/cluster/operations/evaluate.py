"""Evaluate a command as a pure function of the store and the command, so that all nodes agree.

The whole command is first executed on a `Draft`; it has effects to write only if it is not
rejected.  This code uses no clock, no random values and no I/O, and never iterates over sets of
octets, whose order differs between processes.
"""

from collections.abc import Callable

import msgspec
from msgspec.structs import replace

from dns_node.cluster.operations.command import (
    OPERATION_ID_OCTETS,
    Command,
    Outcome,
    Rejected,
    compose_command,
    find_malformed_value,
    made_at,
    needed_schema,
    parse_command,
    parse_outcome,
)
from dns_node.cluster.operations.conditions import find_unmet
from dns_node.cluster.operations.derived import has_several_edits
from dns_node.cluster.operations.draft import Draft
from dns_node.cluster.operations.effects import Effects, StageChange
from dns_node.cluster.operations.finalize import finalize
from dns_node.cluster.operations.guarded_snapshot import FAULTS, guarded_snapshot
from dns_node.cluster.operations.metered_snapshot import TooMuchWorkError, metered_snapshot
from dns_node.cluster.operations.older_schema import encode_for_schema_1
from dns_node.cluster.operations.operation import UnknownSchemaError
from dns_node.cluster.operations.rights import find_missing_right, find_signed_change
from dns_node.cluster.operations.staged_rows import parse_rows
from dns_node.cluster.operations.staging import RunStaged, StageRows
from dns_node.diagnostics.stored_messages import Reason
from dns_node.store.rows import StoreSnapshot

TOO_OLD = Rejected((
    "the operation is too old: its outcome, if it had one, is no longer remembered. Look at the "
    "zone, then try again.",
))  # fmt: skip
"""The outcome for an operation id so old that the store no longer remembers whether it was applied.
An earlier attempt may have succeeded, so this is reported to the user as an unknown outcome."""
BAD_VALUES = Rejected(("the command has values that can't be judged",))
"""The outcome of a command on whose values the evaluation fails."""


def evaluate(snapshot: StoreSnapshot, command: Command) -> tuple[Outcome, Effects]:
    """Return the outcome of the command and its effects (none when it is refused).

    Unexpected values are refused too: an exception would stop every node at the same entry.  An
    error while reading the store, however, concerns only this node and must not become an outcome
    that the other nodes don't have, so it is raised as a StoreError.  Raises UnknownSchemaError
    when the cluster switches to a schema that this release can't read.
    """
    try:
        return _evaluate(guarded_snapshot(snapshot), command)
    except TooMuchWorkError as error:
        return Rejected((str(error),)), Effects()
    except FAULTS:
        return BAD_VALUES, Effects()


def _evaluate(store: StoreSnapshot, command: Command) -> tuple[Outcome, Effects]:
    meta = store.meta()
    if made_at(command.operation_id) < meta.operations_horizon:
        return TOO_OLD, Effects()
    needed = needed_schema(command)
    if needed > meta.schema:
        return Rejected((Reason.TOO_NEW.line(needed, meta.schema),)), Effects()
    if not command.operations:
        return Rejected((Reason.EMPTY.line(),)), Effects()
    compose: Callable[[Command], bytes] = compose_command
    if meta.schema == 1:
        command, compose = _as_of_schema_1(command), encode_for_schema_1
    snapshot = metered_snapshot(store, lambda: len(compose(command)))
    wrong = find_malformed_value(command)
    if wrong:
        return Rejected((wrong,)), Effects()
    if len(command.operations) > 1 and any(each.is_alone for each in command.operations):
        return Rejected(("a staging operation must stand alone in its command",)), Effects()
    missing = find_missing_right(snapshot, command)
    if missing:
        return Rejected((missing,)), Effects()
    objections = find_unmet(snapshot, command.preconditions)
    if objections:
        return Rejected(tuple(objections)), Effects()
    first = command.operations[0]
    if isinstance(first, RunStaged):
        return _run_staged(store, command, first)
    draft = Draft(
        snapshot,
        interface=command.interface,
        candidates=command.candidates,
        is_forced=command.is_forced,
        has_several=has_several_edits(command.operations),
        actor=command.actor,
        proposed_at_ms=command.proposed_at_ms,
    )
    for draft.number, operation in enumerate(command.operations, 1):
        operation.execute(draft)
    outcome, effects = finalize(draft, command, store)
    if wrong := find_signed_change(snapshot, command, effects):
        return Rejected((wrong,)), Effects()
    return outcome, effects


def _as_of_schema_1(command: Command) -> Command:
    """Return *command* without the fields that a schema 1 release ignores."""
    command = parse_command(encode_for_schema_1(command))
    first = command.operations[0]
    if isinstance(first, StageRows) and (rows := parse_rows(first.rows)) is not None:
        first = replace(first, rows=msgspec.Raw(encode_for_schema_1(rows)))
        return replace(command, operations=(first, *command.operations[1:]))
    return command


def _run_staged(
    snapshot: StoreSnapshot, command: Command, change: RunStaged
) -> tuple[Outcome, Effects]:
    if not change.is_staged(snapshot):
        why = "the staged command is not, or no longer, complete here"
        return Rejected((f"{why}. Nothing was changed; try again.",)), Effects()
    staged = _read_staged(snapshot, change)
    if isinstance(staged, str):
        # Delete the stage as well: otherwise a command of 100 octets could make every node read it
        # again and again.
        return Rejected((staged,)), Effects(stages={change.stage: StageChange(None)})
    if staged.node != command.node:
        # The operation id may belong to another member: don't record it.
        why = "another member vouches for the staged command"
        return Rejected((why,)), Effects(stages={change.stage: StageChange(None)})
    recorded = None
    if staged.operation_id != command.operation_id:
        recorded = snapshot.operation(staged.operation_id)
    if recorded is not None:
        outcome, effects = parse_outcome(recorded), Effects()
    elif any(each.staged_since > snapshot.meta().schema for each in staged.operations):
        outcome, effects = Rejected(("a staged command may not stage anything itself",)), Effects()
    else:
        outcome, effects = evaluate(snapshot, staged)
    effects.stages[change.stage] = StageChange(None)
    if staged.operation_id != command.operation_id:
        effects.also_recorded = staged.operation_id
    return outcome, effects


def _read_staged(snapshot: StoreSnapshot, change: RunStaged) -> Command | str:
    """Return the command that was stored in slices for *change* to run, or a message that says why
    it can't be read.

    A command that this release can't decode is refused; unlike an unknown log entry, it does not
    stop this node from applying the log. That is safe because every member can decode all commands
    of the cluster's current schema. So the data is either garbage, or a command of a later schema,
    which members with a newer release refuse too.
    """
    octets = change.read(snapshot)
    if isinstance(octets, str):
        return octets
    schema = snapshot.meta().schema
    why = f"the staged octets are not a command of schema {schema}. Nothing was changed."
    try:
        staged = parse_command(octets)
    except UnknownSchemaError:
        return why
    is_right = len(staged.operation_id) == OPERATION_ID_OCTETS and needed_schema(staged) <= schema
    return staged if is_right else why
