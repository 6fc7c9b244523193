"""Tells a reader in another process which names have changed between two of its snapshots."""

from pathlib import Path
from typing import Final, NamedTuple

import msgspec

from dns_node.store.history import parse_history
from dns_node.store.reader import LmdbReader
from dns_node.store.recent_changes import is_plain
from dns_node.wire.rrset import WireName

HISTORY_OCTETS_MAX: Final = 1 << 16
"""Maximum size of the history rows that are decoded for one comparison."""


class Version(NamedTuple):
    """Identifies the contents of a snapshot. Another store may have the same revision."""

    path: Path
    schema: int
    revision: int


def version_of(reader: LmdbReader) -> Version:
    """Return the version of the snapshot that *reader* holds."""
    meta = reader.meta()
    return Version(reader.path, meta.schema, meta.revision)


def changed_names(reader: LmdbReader, before: Version | None) -> set[WireName] | None:
    """Return the names whose records have changed since the version *before*, and the apexes of
    their zones. Return None if anything else may have changed, or too much to list."""
    now = version_of(reader)
    if before is None or before[:2] != now[:2] or before.revision > now.revision:
        return None
    names: set[WireName] = set()
    left_octets = HISTORY_OCTETS_MAX
    for revision in range(before.revision + 1, now.revision + 1):
        stored = reader.stored_history(revision)
        if stored is None or (left_octets := left_octets - len(stored)) < 0:
            return None
        try:
            row = parse_history(stored)
        except msgspec.DecodeError:  # The audit of the store reports the damage.
            return None
        if not is_plain(row) or any(zone.overlays for zone in row.zones):
            return None
        for zone in row.zones:
            names.update((each.owner for each in zone.diff), (zone.apex,))
    return names
