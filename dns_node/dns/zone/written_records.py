"""Reads a part of a master file that a person has edited, and finds likely mistakes in it."""

from dataclasses import dataclass, field
from typing import Final, NamedTuple

from dns_node.dns.zone.contents import ZoneBuilder, normalize_line_ends
from dns_node.dns.zone.leniency import WRITTEN_TTL_S_MAX, unquote_owner, without_age
from dns_node.dns.zone.master_file import MasterFileReader
from dns_node.dns.zone.reading_limits import ReadBudget
from dns_node.dns.zone.record_line import parse_fields, split_field
from dns_node.dns.zone.record_mistakes import check_comment, check_data, check_owner
from dns_node.dns.zone.zone_name import ZoneNaming
from dns_node.wire.names import ParseError
from dns_node.wire.pasted_text import straighten_line
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import RRSIG

MISTAKES_MAX: Final = 1000


class Mistake(NamedTuple):
    """A warning about the record that begins in *line*."""

    text: str
    line: int
    owner: bytes
    rrtype: int


@dataclass(slots=True)
class WrittenRRset:
    """The records of one owner and type in their original case; *ttl_s* is their first explicit
    TTL."""

    owner: bytes
    ttl_s: int | None = None
    rdatas: dict[bytes, None] = field(default_factory=dict)


class WrittenRecords(ZoneBuilder):
    """Collects records that need not form a complete zone, by owner and type.  RRSIGs are
    skipped."""

    NO_TTL = -1

    def __init__(self) -> None:
        super().__init__()
        self.written: dict[tuple[WireName, int], WrittenRRset] = {}
        self.mistakes: list[Mistake] = []

    def add(self, spelled: bytes, rrtype: int, ttl_s: int, rdata: bytes, place: int) -> None:
        if rrtype != RRSIG:
            rrset = self.written.setdefault((spelled.lower(), rrtype), WrittenRRset(spelled))
            rrset.rdatas[rdata] = None
            if rrset.ttl_s is None and ttl_s != self.NO_TTL:
                rrset.ttl_s = ttl_s


def read_records(path: str, text: str, origin: WireName, allowance: ReadBudget) -> WrittenRecords:
    """Return the records in *text*, which is any part of a master file without ``$INCLUDE``.
    Raises InputError as `read_master_file` does for bad lines."""
    text = normalize_line_ends(text)
    reader = _CheckingReader(ZoneNaming(path, text, origin, lambda zone: False), text, allowance)
    reader.read(path, text)
    reader.problems.raise_if_any()
    return reader.found


class _CheckingReader(MasterFileReader):
    """Checks each record of a single file, in which a place is a line number. What a master file
    allows is never refused."""

    def __init__(self, names: ZoneNaming, text: str, allowance: ReadBudget):
        self.found = WrittenRecords()
        super().__init__(self.found, (None, None), names, allowance, keeps_lua=False)
        self.state.default_ttl_s = self.found.NO_TTL
        self._lines = text.split("\n")
        self._record = ""

    def record(self, line: str, place: int) -> None:
        self._record = line
        super().record(line, place)

    def add(self, owner: bytes, rrtype: int, ttl_s: int, rdata: bytes, place: int) -> None:
        super().add(owner, rrtype, ttl_s, rdata, place)
        if rrtype != RRSIG and len(self.found.mistakes) < MISTAKES_MAX:
            for text in self._check(rrtype, place):
                first = self.found.written[owner.lower(), rrtype]
                self.found.mistakes.append(Mistake(text, place, first.owner, rrtype))

    def _check(self, rrtype: int, place: int) -> list[str]:
        line, origin = self._record, self.state.origin
        owner, rest = ("", line) if line[0] in " \t" else split_field(line)
        warnings: list[str] = []
        check_comment(rrtype, straighten_line(self._lines[place - 1]), warnings.append)
        try:
            if owner:
                check_owner(unquote_owner(owner), warnings.append, origin)
            data = parse_fields(without_age(rest)[0], WRITTEN_TTL_S_MAX)[2]
            check_data(rrtype, data, warnings.append, origin)
        except ParseError as error:
            warnings.append(f"{error}.")
        return warnings
