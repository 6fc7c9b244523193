"""Warns when the settings for transfers name a missing TSIG key, and says what becomes of a zone
whose entry is added or removed."""

from collections.abc import Iterator
from itertools import islice
from typing import Final

from dns_node.cluster.operations.secrets import TSIG_SECRETS
from dns_node.cluster.operations.zone_files import Import
from dns_node.cluster.operations.zones import DropZone
from dns_node.config.secondary_list import SECONDARIES
from dns_node.config.secondary_servers import parse_secondary
from dns_node.config.shared_settings import is_in_file, read_shared
from dns_node.diagnostics.messages import Hint, Message
from dns_node.features.transfers.conversion import find_conversions
from dns_node.service.changes.validation import AcceptedChange, Occasion, warning
from dns_node.service.reports.consequences import ITEMS_NAMED, Consequence
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.key_names import canonical_key_name
from dns_node.wire.names import name_text, parse_name

KEY_HINT: Final = Hint(
    "ACCOUNT add NAME tsig SECRET RULES stores a key.", page="Give an account of that name the key."
)


@warning(Occasion.SETTINGS_CHANGED)
def warn_of_missing_keys(change: AcceptedChange) -> Iterator[Message]:
    """Yield a warning for each key that *change* adds to a setting, and that no account has."""
    for diff in change.history.settings if change.history else ():
        added = _keys_in(diff.key, diff.after) - _keys_in(diff.key, diff.before)
        missing = (key for key in added if not has_key(change.snapshot, key))
        for key in sorted(missing)[:ITEMS_NAMED]:
            yield Message.warning(
                "unknown_key",
                "{setting:word} names the TSIG key {key:word}, which does not exist yet.",
                KEY_HINT,
                setting=diff.key,
                key=key,
            )


@warning(Occasion.SETTINGS_CHANGED)
def tell_of_conversion(change: AcceptedChange) -> Iterator[Message]:
    """Yield a note for each zone whose records a transfer will replace because of *change*."""
    conversions = find_conversions(change.command.operations)
    for apex in islice((apex for apex, owner in conversions if owner.is_provisional), ITEMS_NAMED):
        yield Message.note(
            "secondary_converted",
            "the records of {zone:name} are served until the first transfer replaces them.",
            zone=name_text(apex),
        )


@warning(Occasion.SETTINGS_CHANGED)
def tell_of_suspension(change: AcceptedChange) -> Iterator[Message]:
    """Yield a note for each secondary zone or catalog whose entry *change* removes."""
    if change.history is None or is_in_file(change.settings, SECONDARIES):
        return
    operations = change.command.operations
    has_hand_over = any(isinstance(each, Import) for each in operations)
    dropped = {name_text(each.apex) for each in operations if isinstance(each, DropZone)}
    for diff in (each for each in change.history.settings if each.key == SECONDARIES):
        kept = {each.zone for each in read_shared(SECONDARIES, diff.after)}
        gone = (each for each in read_shared(SECONDARIES, diff.before) if each.zone not in kept)
        if has_hand_over:  # The zones are promoted or deleted, but not a deleted catalog's members.
            stored = (e for e in gone if e.is_list and e.zone in dropped)
        else:
            stored = (e for e in gone if e.zone != "." and change.snapshot.zone(parse_name(e.zone)))
        for each in islice(stored, ITEMS_NAMED):
            what = "the members of {zone:name} are" if each.is_list else "{zone:name} is"
            console = f"ZONE primaries {each.zone} none makes the cluster the primary."
            yield Message.note(
                "secondary_suspended",
                what + " suspended until the entry returns.",
                Hint(console, page="Resuming a zone makes the cluster its primary."),
                zone=each.zone,
            )


@warning(Occasion.DRY_RUN)
def preview_warnings(change: AcceptedChange) -> Iterator[Consequence]:
    """Yield the warnings of this module for a dry run."""
    yield from warn_of_missing_keys(change)
    yield from tell_of_conversion(change)
    yield from tell_of_suspension(change)


def _keys_in(setting: str, stored: str | None) -> set[str]:
    match setting:
        case "transfers.secondaries":
            entries = read_shared(setting, stored)
        case "transfers.notify":
            entries = map(parse_secondary, read_shared(setting, stored))
        case _:
            return set()
    return {canonical_key_name(each.key) for each in entries if each and each.key}


def has_key(snapshot: LmdbSnapshot, name: str) -> bool:
    """Return whether the account *name* has a TSIG key."""
    return snapshot.account(name) is not None and snapshot.secret(TSIG_SECRETS + name) is not None
