"""Finds out where a secondary zone comes from. Every process reads that from the store, unless the
node's configuration file has `transfers.secondaries`."""

import json
from collections import deque
from collections.abc import Iterable
from contextlib import suppress
from functools import lru_cache
from typing import Final, NamedTuple

import msgspec

from dns_node.config.schema import Settings
from dns_node.config.secondary_list import SECONDARIES, SecondariesParser
from dns_node.config.secondary_section import SecondarySection, secondaries
from dns_node.config.shared_settings import is_in_file
from dns_node.config.typed_values import UNREADABLE, ParseContext
from dns_node.dns.zone.owner import Secondary, owner_of
from dns_node.service.actions.versions import version_of
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.setting_entries import zone_of_entry
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import WireName

EntriesInFile = tuple[SecondarySection, ...] | None
"""The entries in the node's configuration file; None if it does not have the setting."""

_SHAPE: Final = secondaries()
_PARSER: Final = SecondariesParser(_SHAPE)


class Source(NamedTuple):
    """The *owner* that a secondary zone has, or gets with its first transfer, and the *entry* with
    its primaries: its own, or that of its catalog."""

    owner: Secondary
    entry: SecondarySection


def entries_in_file(settings: Settings) -> EntriesInFile:
    """Return the entries that override those of the store on the node with *settings*."""
    return settings.transfers.secondaries if is_in_file(settings, SECONDARIES) else None


def entry_version(entry: SecondarySection) -> str:
    """Return the version of the servers, key and TLS of *entry*, for `If-Match`."""
    return version_of((list(map(str, entry.primaries)), entry.key, entry.tls))


class SecondaryEntries:
    """The entries that are in force on a node."""

    def __init__(self, in_file: EntriesInFile = None):
        self.in_file = in_file
        self._by_zone = {parse_name(each.zone): each for each in in_file or ()}

    def find(self, snapshot: LmdbSnapshot, apex: WireName) -> SecondarySection | None:
        """Return the entry for the zone or catalog at *apex*."""
        if self.in_file is not None:
            return self._by_zone.get(apex)
        text = snapshot.secondary_entry(apex)
        return None if text is None else _parse(text)

    def apexes(self, snapshot: LmdbSnapshot) -> Iterable[WireName]:
        """Return the zones and catalogs that have entries."""
        if self.in_file is not None:
            return self._by_zone
        return filter(None, map(zone_of_entry, snapshot.secondary_entries()))

    def source(
        self, snapshot: LmdbSnapshot, apex: WireName, awaited: Secondary | None = None
    ) -> Source | None:
        """Return the source of the zone at *apex*; None if no entry covers it. *awaited* is the
        place of the zone in a catalog, which the store only knows after the first transfer."""
        header = snapshot.zone(apex)
        stored = owner if header and isinstance(owner := owner_of(header), Secondary) else None
        if (entry := self.find(snapshot, apex)) and not entry.own_catalog:
            return Source(stored or Secondary(), entry)
        member = stored or awaited
        if member and member.catalog and (entry := self.find(snapshot, member.catalog)):
            return Source(member, entry) if entry.is_list else None
        return None


_latest: Final = deque([SecondaryEntries()], maxlen=1)


def entries_of(settings: Settings) -> SecondaryEntries:
    """Return the entries that are in force on the node with *settings*."""
    entries, in_file = _latest[0], entries_in_file(settings)
    if entries.in_file is not in_file:
        _latest.append(entries := SecondaryEntries(in_file))
    return entries


@lru_cache(maxsize=64)
def _parse(text: str) -> SecondarySection | None:
    with suppress(ValueError, msgspec.DecodeError):
        quick: SecondarySection = _PARSER.parse_entry(text.encode())
        return quick
    found = _SHAPE.read([json.loads(text)], "", ParseContext("/"))
    return None if found is UNREADABLE else found[0]
