"""Changes the stored data when a store switches to a newer schema."""

from msgspec import structs

from dns_node.cluster.operations.derived_marks import (
    FIELD_SINCE,
    UNCHECKED_ALIASES,
    has_alias_addresses,
    upgrade_note,
)
from dns_node.cluster.operations.note_keys import PREFIX
from dns_node.cluster.operations.secrets import EARLIER_EXPORTS_SINCE, KEY_EXPORTED
from dns_node.config.block_lists import NARROW_SINCE
from dns_node.config.reverse_records import GRANTS_SINCE, REVERSE_RECORDS, grant_private_networks
from dns_node.config.route_names import ALIASES_SINCE
from dns_node.store.former_defaults import state_former_defaults
from dns_node.store.history import has_line
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.transaction import WriteTransaction


def switch_schema(transaction: WriteTransaction, schema: int) -> None:
    """Switch the store to *schema*, and turn the comment marks of schema 8 into the field."""
    if transaction.meta().schema < FIELD_SINCE <= schema:
        notes = transaction.values(PREFIX)
        changed = [(key, new) for key, old in notes if (new := upgrade_note(key, old)) != old]
        for key, value in changed:
            transaction.put_value(key, value)
    keyring = transaction.keyring() if schema >= EARLIER_EXPORTS_SINCE else None
    if keyring and not keyring.is_ever_exported and is_export_in_history(transaction):
        transaction.put_keyring(structs.replace(keyring, was_exported=True))
    migrate_settings(transaction, schema)
    transaction.put_schema(schema)


def is_export_in_history(snapshot: LmdbSnapshot) -> bool:
    """Return whether a store that is too old for `Keyring.was_exported` has an export of a cluster
    key in its history."""
    return snapshot.meta().schema < EARLIER_EXPORTS_SINCE and any(
        has_line(value, KEY_EXPORTED) for _, value in snapshot.rows_of("history")
    )


def migrate_settings(transaction: WriteTransaction, schema: int) -> None:
    """Write the settings that keep existing set-ups working under the rules of *schema*."""
    present = transaction.meta().schema
    if present < GRANTS_SINCE <= schema:
        stored = transaction.setting(REVERSE_RECORDS.name)
        if (granted := grant_private_networks(stored)) != stored:
            transaction.put_setting(REVERSE_RECORDS.name, granted)
    if present < ALIASES_SINCE <= schema and has_alias_addresses(transaction):
        transaction.put_setting(UNCHECKED_ALIASES, "true")
    if present < NARROW_SINCE <= schema:
        state_former_defaults(transaction)
