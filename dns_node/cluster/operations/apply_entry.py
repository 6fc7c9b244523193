"""Apply log entries to a store: each command exactly once, in log order."""

import msgspec

from dns_node.cluster.operations.command import (
    OPERATION_ID_OCTETS,
    Command,
    Outcome,
    compose_outcome,
    made_at,
    parse_entry,
    parse_outcome,
)
from dns_node.cluster.operations.effects import Effects, ZoneChange
from dns_node.cluster.operations.evaluate import evaluate
from dns_node.cluster.operations.expiry import expire_history
from dns_node.cluster.operations.operation import UnknownSchemaError
from dns_node.cluster.operations.schema_steps import switch_schema
from dns_node.store.layout import EXPIRY_SINCE
from dns_node.store.outcomes import expire, record
from dns_node.store.rows import OperationRow, TaggedOperationRow
from dns_node.store.transaction import WriteTransaction

OperationOutcome = tuple[bytes, Outcome]
"""An operation id and its outcome."""


def apply_entry(
    transaction: WriteTransaction, index: int, term: int, payload: bytes
) -> list[OperationOutcome]:
    """Apply the entry at *index* and return (operation id, outcome) for each of its commands, in
    order.

    An entry that was already applied returns [] and changes nothing.  The outcomes are valid only
    once *transaction* is committed.  Raises UnknownSchemaError if a newer release wrote the entry,
    and StoreError if the store fails; in both cases the transaction must be aborted.
    """
    meta = transaction.meta()
    if index <= meta.applied_index:
        return []
    commands = parse_entry(payload)
    if not meta.cluster_uuid:
        # The schema of the first command becomes the schema of the cluster, whatever this release
        # prefers.
        switch_schema(transaction, payload[0])
    elif payload[0] > meta.schema:
        what = f"a log entry of schema {payload[0]} in a cluster at schema {meta.schema}"
        raise UnknownSchemaError(f"{what}: the log can't be trusted here.")
    recorded: list[bytes] = []
    answers: list[OperationOutcome] = []
    for command in commands:
        answers += apply_once(transaction, index, command, recorded)
    record(transaction, index, recorded)
    transaction.put_applied(index, term)
    return answers


def apply_once(
    transaction: WriteTransaction, index: int, command: Command, recorded: list[bytes]
) -> list[OperationOutcome]:
    """Like `apply_command` for a command of the entry at *index*, but if it was applied before,
    only return its outcome. The ids of new outcomes are appended to *recorded*."""
    if len(command.operation_id) != OPERATION_ID_OCTETS:
        return apply_command(transaction, command)
    if (known := transaction.operation(command.operation_id)) is not None:
        return [(command.operation_id, parse_outcome(known))]
    found = apply_command(transaction, command)
    if not command.dry_run:
        for operation_id, outcome in found:
            row = OperationRow(index, compose_outcome(outcome))
            if command.interface == "dns" and transaction.meta().schema >= EXPIRY_SINCE:
                row = TaggedOperationRow(index, row.outcome, is_update=True)
            transaction.put_operation(operation_id, row)
            recorded.append(operation_id)
    return found


def apply_command(transaction: WriteTransaction, command: Command) -> list[OperationOutcome]:
    """Evaluate *command* and write its effects. Return (operation id, outcome) for it and, if it
    executes a large command that was uploaded in parts, for that command too."""
    outcome, effects = evaluate(transaction, command)
    if command.dry_run:
        # Dry runs are evaluated by the interface that receives them; one that reaches the log
        # changes nothing.
        return [(command.operation_id, outcome)]
    _write(transaction, effects)
    ids = [command.operation_id]
    if effects.also_recorded is not None:
        ids.append(effects.also_recorded)
    return [(operation_id, outcome) for operation_id in ids]


def _write(transaction: WriteTransaction, effects: Effects) -> None:
    for zone in effects.zones:
        _write_zone(transaction, zone)
    for apex, serial in effects.retired.items():
        transaction.put_retired_serial(apex, serial)
    for zone_id, dead in effects.dead.items():
        transaction.put_dead(zone_id, dead)
    for source in effects.sources:
        if source.header is not None:
            transaction.put_untallied_rows(source.header.zone_id, source.changed)
        transaction.put_source(source.key, source.header)
    for key, value in effects.keys.items():
        transaction.put_value(key, value)
    if effects.settings:
        transaction.put_settings(effects.settings)
    _write_cluster(transaction, effects)
    for stage, change in effects.stages.items():
        header = change.header
        if header is not None and change.rows:
            tally = transaction.put_staged_rows(header, change.rows)
            header = msgspec.structs.replace(header, tally=tally)
        if change.composed is not None:
            for rows in change.composed.of_zones:
                transaction.put_new_rows(rows)
        for number, octets in change.slices.items():
            transaction.put_stage_slice(stage, number, octets)
        transaction.put_stage(stage, header)
    if effects.history_horizon is not None:
        transaction.put_history_horizon(effects.history_horizon)
    if effects.expiry is not None:
        expire_history(transaction, effects.expiry)
        expire(transaction, effects.expiry.outcomes_index, made_at)
    for row in effects.redacted:
        transaction.put_history(row)
    if effects.history is not None:
        transaction.put_history(effects.history)
    if effects.next_zone_id or effects.revision is not None:
        revision = transaction.revision() if effects.revision is None else effects.revision
        transaction.put_revision(revision, effects.next_zone_id)


def _write_zone(transaction: WriteTransaction, change: ZoneChange) -> None:
    header = change.header
    if header is not None and change.rows is not None:
        rows = change.rows
        tally = transaction.put_rows(rows.zone_id, rows.tally, rows.changed)
        header = msgspec.structs.replace(
            header,
            names=tally.names,
            records=tally.records,
            cuts=tally.cuts,
            dnames=tally.dnames,
            wildcards=tally.wildcards,
            digest=tally.digest,
        )
        for each in change.overlays:
            header = transaction.put_overlay(header, each.overlay, each.edited, each.published)
    transaction.put_zone(change.apex, header)


def _write_cluster(transaction: WriteTransaction, effects: Effects) -> None:
    for node, member in effects.members.items():
        transaction.put_member(node, member)
    for token, row in effects.tokens.items():
        transaction.put_token(token, row)
    if effects.keyring is not None:
        transaction.put_keyring(effects.keyring)
    for name, sealed in effects.secrets.items():
        transaction.put_secret(name, sealed)
    for name, account in effects.accounts.items():
        transaction.put_account(name, account)
    if effects.cluster_uuid is not None:
        transaction.put_cluster_uuid(effects.cluster_uuid)
    if effects.schema is not None:
        switch_schema(transaction, effects.schema)
