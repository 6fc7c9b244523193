"""Reads the current contents of zones from the journal of Knot DNS.

The journal is one LMDB database for all zones. A changeset is stored in chunks, whose keys have the
zone's name, four zero octets, the changeset's old serial and the chunk's number. A whole zone is
stored in the same way, with ``bootstrap`` in place of the serial.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from threading import Lock
from typing import Final

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.contents import ZoneContents
from dns_node.dns.zone.nodes import PlainNodes
from dns_node.integrations.importing.model.binary_records import (
    Cursor,
    build_difference,
    build_record,
)
from dns_node.integrations.importing.model.differences import Difference
from dns_node.integrations.importing.model.lmdb_rows import Rows, read_rows
from dns_node.transfers.parts import ZonePart
from dns_node.transfers.zone_copy import build_zone
from dns_node.wire.messages import Record
from dns_node.wire.names import end_of_name, name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import RRSIG, SOA
from dns_node.wire.soa import is_later, soa_serial

_WHOLE_ZONE: Final = b"bootstrap\0"
_CHUNK_HEADER_OCTETS: Final = 32
"""The header of a chunk begins with the changeset's new serial."""
_HINT: Final = (
    "Run knotc -f zone-flush, and import a copy of the configuration with journal-content: none "
    "and zonefile-load: whole. Or transfer the zone from the running server."
)

_Changesets = dict[bytes, list[bytes]]
"""The chunks of each changeset of a zone, by its old serial or `_WHOLE_ZONE`."""


@dataclass(slots=True, eq=False)
class JournalDatabase:
    """The journal in the file *path*, which is read once for all zones."""

    path: str
    _zones: dict[WireName, _Changesets] | None = None
    _error: str = ""
    _lock: Lock = field(default_factory=Lock)

    def changesets(self, apex: WireName, place: Callable[[str], str]) -> _Changesets | None:
        """Return the changesets of a zone, or None if the file does not exist. Raises ValueError if
        it can't be read."""
        with self._lock:
            if self._zones is None and not self._error:
                try:
                    self._zones = _group_chunks(read_rows(place(self.path)))
                except FileNotFoundError:
                    return None
                except (OSError, ValueError) as error:
                    self._error = getattr(error, "strerror", None) or str(error)
        if self._zones is None:
            raise ValueError(self._error)
        return self._zones.get(apex, {})


@dataclass(frozen=True, slots=True)
class KnotJournal:
    """The `ZoneDatabase` of a zone that has a journal."""

    database: JournalDatabase
    has_whole_zone: bool
    """Whether the journal is configured to hold the zone, not only its changes."""
    has_file: bool
    """Whether Knot DNS loads the zone file."""
    may_file_lag: bool
    """Whether changes are written to the zone file late or never."""

    def read(
        self, apex: WireName, place: Callable[[str], str], read_file: Callable[[], ZoneContents]
    ) -> ZoneContents:
        """Return the zone as Knot DNS serves it; raises InputError if that is unknown."""
        path, name = self.database.path, name_text(apex)
        try:
            changesets = self.database.changesets(apex, place)
            if changesets and _WHOLE_ZONE in changesets and self.has_whole_zone:
                contents = _parse_zone(apex, changesets[_WHOLE_ZONE])
            elif self.has_file:
                contents = read_file()
            else:
                raise ValueError("the zone is missing there, and zonefile-load is none")
            if changesets is None and self.may_file_lag:
                what = f"the journal is missing, so {name} may lack its latest changes."
                contents.warnings.append(Difference(str(path), what, is_loss=True))
            return _apply_changesets(contents, changesets) if changesets else contents
        except ValueError as error:
            what = f"cannot read {name} from the journal: {error}."
            raise InputError([Problem(path, what, _HINT)]) from None


def _group_chunks(rows: Rows) -> dict[WireName, _Changesets]:
    zones: dict[WireName, _Changesets] = {}
    for key, value in rows:
        end = end_of_name(key)
        separator, start, number = key[end : end + 4], key[end + 4 : -4], key[-4:]
        # The keys of metadata have a name in place of the serial and the number.
        is_chunk = start == _WHOLE_ZONE or (len(start) == 4 and number[0] == 0)
        if end and separator == bytes(4) and is_chunk:
            chunks = zones.setdefault(key[:end], {}).setdefault(start, [])
            if int.from_bytes(number) != len(chunks):
                raise ValueError("a changeset is incomplete")
            chunks.append(value)
    return zones


def _parse_records(chunks: list[bytes]) -> Iterator[Record]:
    cursor = Cursor(b"".join(chunk[_CHUNK_HEADER_OCTETS:] for chunk in chunks))
    while cursor.has_more:
        owner = cursor.name()
        rrtype, rrclass, count = cursor.numbers("!HHH")
        for _ in range(count):
            (ttl_s,) = cursor.numbers("!I")
            rdata = cursor.counted("!H")
            if rrtype == RRSIG:
                # All signatures of a name are stored with one TTL; each has its original TTL.
                ttl_s = int.from_bytes(rdata[4:8])
            yield build_record(owner, rrtype, rrclass, ttl_s, rdata)


def _parse_zone(apex: WireName, chunks: list[bytes]) -> ZoneContents:
    nodes = build_zone({}, [ZonePart(tuple(_parse_records(chunks)))])
    if SOA not in nodes.get(apex, {}):
        raise ValueError("the zone has no SOA record")
    return ZoneContents(apex, PlainNodes(nodes), has_serial=True)


def _apply_changesets(contents: ZoneContents, changesets: _Changesets) -> ZoneContents:
    """Return *contents* with the changes that follow its serial. Raises ValueError if the journal
    has a later version that the changes don't lead to."""
    serial = soa_serial(contents.nodes[contents.origin][SOA].rdatas[0])
    unused, differences = dict(changesets), []
    while chunks := unused.pop(serial.to_bytes(4), None):
        differences.append(build_difference(list(_parse_records(chunks)), contents.origin))
        serial = soa_serial(differences[-1].new_soa.rdata)
    last_serials = {each[0][:4] for each in changesets.values()} - changesets.keys()
    if any(is_later(int.from_bytes(last), serial) for last in last_serials):
        raise ValueError(f"it has a later version, but no change that follows the serial {serial}")
    if not differences:
        return contents
    return replace(contents, nodes=PlainNodes(build_zone(contents.nodes, differences)))
