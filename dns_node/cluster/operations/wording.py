"""Format records, notes and problems for the outcome of a command."""

from dns_node.diagnostics.stored_messages import Note
from dns_node.wire.names import name_text
from dns_node.wire.rdata import rdata_text, type_text
from dns_node.wire.rrset import RRset, WireName

LINES_MAX = 200
"""Maximum number of problems, and of notes, in one outcome.  Every node stores outcomes for a
while, and a line can be fifty times as long as the data that it describes."""
LINE_CHARACTERS_MAX = 600
VALUE_CHARACTERS_MAX = 80
_DATA_OCTETS_MAX = 1024
"""Longer record data is shown only by its size, because formatting it takes up to half a second."""


def add_line(lines: list[str], line: str) -> bool:
    """Append *line*, shortened if necessary, to *lines*; return whether there is room for more."""
    if len(lines) < LINES_MAX:
        lines.append(shortened(line, LINE_CHARACTERS_MAX))
    elif len(lines) == LINES_MAX:
        lines.append(Note.MORE_LINES.line(LINES_MAX))
    return len(lines) <= LINES_MAX


def shortened(text: str, characters_max: int) -> str:
    """Return *text*, cut off with an ellipsis if it is too long."""
    return text if len(text) <= characters_max else text[: characters_max - 1] + "…"


def record_text(owner: WireName, rrtype: int, rdata: bytes) -> str:
    """Format a record for a message, as in ``www.example.com. A 192.0.2.1``."""
    return f"{name_text(owner)} {type_text(rrtype)} {_data_text(rrtype, rdata)}"


def _data_text(rrtype: int, rdata: bytes) -> str:
    return rdata_text(rrtype, rdata) if len(rdata) <= _DATA_OCTETS_MAX else f"({len(rdata)} octets)"


def rrset_name(owner: WireName, rrtype: int) -> str:
    """Format an RRset's owner and type for a message, as in ``www.example.com. A``."""
    return f"{name_text(owner)} {type_text(rrtype)}"


def rrset_text(rrset: RRset | None) -> str:
    """Format the TTL, type and first three records of *rrset* for a message, as in ``300 A
    192.0.2.1, 192.0.2.2``. Return ``absent`` for None."""
    if rrset is None:
        return "absent"
    shown = ", ".join(_data_text(rrset.rrtype, rdata) for rdata in rrset.written_rdatas[:3])
    more = f" and {len(rrset.rdatas) - 3} more" if len(rrset.rdatas) > 3 else ""
    return f"{rrset.ttl_s} {type_text(rrset.rrtype)} {shown}{more}"
