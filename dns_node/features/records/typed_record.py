"""Parses records typed at the console. An IP address in place of a name or a type is rejected with
a hint about what to write instead."""

from dns_node.diagnostics.errors import InputError
from dns_node.dns.zone.record_line import ParsedRecord, is_ttl, parse_record, split_field
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.words import refuse_address
from dns_node.wire.names import ParseError, labels, name_text, reverse_name
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import PTR, TYPES

_TARGET_AT = {
    code: known.layout.before
    for code, known in TYPES.items()
    if known.is_offered and known.layout and known.layout[1:] == (1, 0, 0) and not known.is_opaque
}
"""Offset of the target name in the rdata, by type."""


def read_record(text: str, example: str) -> ParsedRecord:
    """Return the record of a console line (see `parse_record`); raises InputError.

    If only a name was typed, the error shows *example* with that name substituted for ``{name}``.
    """
    owner, rest = split_field(text)
    refuse_address(owner)
    if owner.startswith('"'):
        raise bad_line("write the name without quotes.")
    if owner and not rest.strip():
        raise bad_line("the record type is missing.",
                       f"For example: {example.replace('{name}', owner)}")  # fmt: skip
    try:
        return parse_record(text)
    except ParseError as error:
        raise _missing_type(owner, rest) or bad_line(f"{error}.") from None


def read_whole_record(text: str, verb: str) -> tuple[ParsedRecord, bytes]:
    """Parse the record given to *verb* (ADD or REPLACE), and return it with its case-preserving
    rdata. Raises InputError if the record is invalid or has no data."""
    record = read_record(text, f"{verb}: {{name}} A 192.0.2.1")
    if record.written_rdata is None:
        hint = " To delete records, use REMOVE." if verb == "REPLACE" else ""
        raise bad_line("the record has no data.", f"Usage: {verb}: name [ttl] TYPE data.{hint}")
    _refuse_address_as_target(record.owner, record.rrtype, record.written_rdata)
    return record, record.written_rdata


def _missing_type(owner: str, rest: str) -> InputError | None:
    """Return the error for a line without a type, such as ``www.example.com 192.0.2.1``, or
    None."""
    for field in rest.split()[:3]:
        if reverse_name(field):
            rrtype = "AAAA" if ":" in field else "A"
            return bad_line(f"the record type is missing before {field}.",
                            f"Write: {owner} {rrtype} {field}")  # fmt: skip
        if not is_ttl(field) and field.upper() != "IN":
            break
    return None


def _refuse_address_as_target(owner: WireName, rrtype: int, rdata: bytes) -> None:
    if rrtype not in _TARGET_AT:
        return
    target = b".".join(labels(rdata[_TARGET_AT[rrtype] :])).decode("latin-1")
    reverse = reverse_name(target)
    if reverse is None:
        return
    what = f"{type_text(rrtype)} data needs a host's name, and {target} is an IP address."
    host = name_text(owner).removesuffix(".")
    if rrtype == PTR:
        raise bad_line(what, f"For the name of that address, write: {reverse} PTR {host}")
    raise bad_line(what, f"Give the host a name with an {'AAAA' if ':' in target else 'A'} record, "
                         "and use that name here.")  # fmt: skip
