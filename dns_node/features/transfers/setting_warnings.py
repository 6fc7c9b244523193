"""Warns when the settings for transfers name a missing TSIG key or a zone of another owner, and
says what becomes of a secondary zone whose entry is removed."""

from collections.abc import Iterator
from itertools import islice

from dns_node.cluster.operations.secrets import TSIG_SECRETS
from dns_node.cluster.operations.zone_files import Import
from dns_node.config.secondary_list import SECONDARIES
from dns_node.config.secondary_servers import parse_secondary
from dns_node.config.shared_settings import is_in_file, read_shared
from dns_node.diagnostics.messages import Hint, Message
from dns_node.dns.zone.owner import is_secondary
from dns_node.service.changes.validation import AcceptedChange, Occasion, warning
from dns_node.service.reports.consequences import ITEMS_NAMED, Consequence
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.key_names import canonical_key_name
from dns_node.wire.names import name_text, parse_name


@warning(Occasion.SETTINGS_CHANGED)
def warn_of_missing_keys(change: AcceptedChange) -> Iterator[Message]:
    """Yield a warning for each key that *change* adds to a setting, and that no account has."""
    for diff in change.history.settings if change.history else ():
        added = _keys_in(diff.key, diff.after) - _keys_in(diff.key, diff.before)
        missing = (key for key in added if not _has_key(change.snapshot, key))
        for key in sorted(missing)[:ITEMS_NAMED]:
            yield Message.warning(
                "unknown_key",
                "{setting:word} names the TSIG key {key:word}, which does not exist yet.",
                Hint(
                    "ACCOUNT add NAME tsig SECRET RULES stores a key.",
                    page="Give an account of that name the key.",
                ),
                setting=diff.key,
                key=key,
            )


@warning(Occasion.SETTINGS_CHANGED)
def warn_of_existing_zones(change: AcceptedChange) -> Iterator[Message]:
    """Yield a warning for each new secondary zone that exists here with another owner."""
    for diff in change.history.settings if change.history else ():
        if diff.key != SECONDARIES:
            continue
        added = _transferred_zones(diff.after) - _transferred_zones(diff.before)
        headers = ((apex, change.snapshot.zone(apex)) for apex in map(parse_name, added))
        existing = (apex for apex, header in headers if header and not is_secondary(header))
        for apex in sorted(existing)[:ITEMS_NAMED]:
            yield Message.warning(
                "secondary_exists",
                "{zone:name} is not transferred while a zone of that name exists here.",
                Hint("ZONE remove deletes that zone.", page="Delete that zone first."),
                zone=name_text(apex),
            )


@warning(Occasion.SETTINGS_CHANGED)
def tell_of_suspension(change: AcceptedChange) -> Iterator[Message]:
    """Yield a note for each secondary zone or catalog whose entry *change* removes."""
    if change.history is None or is_in_file(change.settings, SECONDARIES):
        return
    if any(isinstance(each, Import) for each in change.command.operations):
        return  # The zones are promoted or deleted by the same change.
    for diff in (each for each in change.history.settings if each.key == SECONDARIES):
        kept = {each.zone for each in read_shared(SECONDARIES, diff.after)}
        gone = (each for each in read_shared(SECONDARIES, diff.before) if each.zone not in kept)
        stored = (e for e in gone if e.zone != "." and change.snapshot.zone(parse_name(e.zone)))
        for each in islice(stored, ITEMS_NAMED):
            what = "the members of {zone:name} are" if each.is_list else "{zone:name} is"
            console = f"ZONE promote {each.zone} makes the cluster the primary."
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
    yield from warn_of_existing_zones(change)
    yield from tell_of_suspension(change)


def _transferred_zones(stored: str | None) -> set[str]:
    return {each.zone for each in read_shared(SECONDARIES, stored) if not each.own_catalog}


def _keys_in(setting: str, stored: str | None) -> set[str]:
    match setting:
        case "transfers.secondaries":
            entries = read_shared(setting, stored)
        case "transfers.notify":
            entries = map(parse_secondary, read_shared(setting, stored))
        case _:
            return set()
    return {canonical_key_name(each.key) for each in entries if each and each.key}


def _has_key(snapshot: LmdbSnapshot, name: str) -> bool:
    return snapshot.account(name) is not None and snapshot.secret(TSIG_SECRETS + name) is not None
