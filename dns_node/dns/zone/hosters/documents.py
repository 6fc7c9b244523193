"""Reads exports of Route 53 and Google Cloud DNS, in JSON or YAML."""

import re
from collections.abc import Iterator
from typing import Final

import msgspec

from dns_node.config.load import parse_yaml
from dns_node.config.source_text import parse_json
from dns_node.diagnostics.decoding_errors import describe_decoding_error
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.check import ZoneLimits
from dns_node.dns.zone.contents import ZoneContents
from dns_node.dns.zone.hosters.builder import ExportBuilder
from dns_node.dns.zone.hosters.google import GoogleSet
from dns_node.dns.zone.hosters.records import with_decimal_escapes
from dns_node.dns.zone.hosters.route53 import Route53Set
from dns_node.dns.zone.logical_lines import TOO_LONG
from dns_node.dns.zone.master_file import MasterFileReader
from dns_node.dns.zone.reading_limits import RECORD_CHARACTERS_MAX, ReadBudget, TooLongError
from dns_node.dns.zone.zone_name import ZoneNaming
from dns_node.wire.names import NameParseError, ParseError, parse_name
from dns_node.wire.rrset import WireName

CHARACTERS_MAX: Final = 16 * 2**20
"""Maximum length of a document. JSON is parsed in one step, which can't be interrupted."""

_JSON: Final = re.compile(r'\s*+(?:\[\s*+)?\{\s*+"')
_YAML: Final = re.compile(r"(?:\s++|#.*+|---)*+(?:kind|name): +\S+ *\n\w+:")
_YAML_SEPARATOR: Final = re.compile(r"^---[ \t]*$", re.MULTILINE)
_ROUTE_53_YAML: Final = re.compile(r"(?:\s++|#.*+|---|\w++: .*+)*+ResourceRecordSets: *\n- ")
_YAML_ITEM: Final = re.compile(r"^(?=- |\w)", re.MULTILINE)
_SOA_TYPE: Final = re.compile(r"""\b[Tt]ype"?\s*:\s*["']?SOA\b""")
_NAME: Final = re.compile(r"""\b[Nn]ame"?\s*:\s*["']?([^\s"']+)""")
_NEXT_PAGE: Final = ("IsTruncated", "NextToken", "NextRecordName", "nextPageToken")
_EXPORT_ALL: Final = "Export the whole zone, without a filter or a limit."


def is_document(text: str) -> bool:
    """Return whether *text* is JSON or YAML rather than a zone file."""
    return bool(_JSON.match(text) or _YAML.match(text) or _ROUTE_53_YAML.match(text))


def find_document_zone(head: str) -> WireName:
    """Return the zone of a document of which only the *head* is available.  Raises NameParseError
    if that has no SOA record."""
    soa = _SOA_TYPE.search(head)
    names = _NAME.findall(head, 0, soa.start()) if soa else []
    if not names:
        raise NameParseError("the export has no SOA record near its start. Enter the zone's name")
    return parse_name(with_decimal_escapes(names[-1].replace("\\\\", "\\")))


class _DocumentBuilder(ExportBuilder):
    """Collects the records of a JSON or YAML export. Its messages cite record sets, not lines."""

    def where(self, place: int) -> str:
        return f"{self.files[0]}: record set {place}"


def read_document(
    path: str, text: str, origin: WireName | None, limits: ZoneLimits, allowance: ReadBudget
) -> ZoneContents:
    """Return the zone in *text*, which must be *origin* if that is given. Raises InputError with
    every invalid record set."""
    if len(text) > CHARACTERS_MAX:
        what = f"an export in JSON or YAML may have at most {CHARACTERS_MAX >> 20} MiB."
        raise InputError([Problem(path, what, "Export the zone as a zone file.")])
    draft, names = _DocumentBuilder(allowance), ZoneNaming(path, "", origin, lambda zone: False)
    draft.start_file(path)
    reader = MasterFileReader(draft, (None, None), names, allowance, keeps_lua=False)
    items = _json_sets(path, text) if _JSON.match(text) else _yaml_sets(path, text, allowance)
    try:
        for place, item in enumerate(items, 1):
            try:
                _collect(_convert(path, item), place, draft, allowance)
            except (ParseError, msgspec.ValidationError, UnicodeError) as error:
                reader.problems.add(
                    draft.where(place), describe_decoding_error(error, "the record")
                )
            if reader.problems.are_too_many:
                break
    except TooLongError as error:
        raise InputError([Problem(path, str(error))]) from None
    if not draft.soa_owners():
        reader.problems.raise_if_any()
        raise InputError([Problem(path, "the export has no SOA record.", _EXPORT_ALL)])
    return reader.finish(path, limits)


def _convert(path: str, item: object) -> Route53Set | GoogleSet:
    match item:
        case {"Name": _}:
            return msgspec.convert(item, Route53Set, strict=False)
        case {"rrdatas": _} | {"routingPolicy": _} | {"kind": "dns#resourceRecordSet"}:
            return msgspec.convert(item, GoogleSet, strict=False)
    raise _unknown_format(path)


def _collect(
    rrset: Route53Set | GoogleSet, place: int, draft: ExportBuilder, allowance: ReadBudget
) -> None:
    is_empty = True
    for record in rrset.records(place):
        allowance.take_record(len(record.owner) + len(record.rdata))
        draft.collect(record)
        is_empty = False
    if is_empty:
        what = f"{rrset.name} {rrset.type} is left out: the export has no data for it."
        draft.warn(place, f"{what} Check whether a traffic policy computes its answers.")


def _json_sets(path: str, text: str) -> Iterator[object]:
    document = parse_json(path, text)
    if isinstance(document, dict):
        _check_complete(path, document)
        document = document.get("ResourceRecordSets", document.get("rrsets"))
    if not isinstance(document, list):
        raise _unknown_format(path)
    yield from document


def _yaml_sets(path: str, text: str, allowance: ReadBudget) -> Iterator[object]:
    """Yield the record sets, each parsed by itself: Google writes a YAML document for each, and
    Route 53 a list."""
    line, is_list = 1, bool(_ROUTE_53_YAML.match(text))
    for part in (_YAML_ITEM if is_list else _YAML_SEPARATOR).split(text):
        if len(part) > RECORD_CHARACTERS_MAX:
            raise InputError([Problem(f"{path}:{line}", f"{TOO_LONG}.")])
        allowance.take_records(0, len(part))
        try:
            item = parse_yaml(path, part)
        except InputError as error:
            raise InputError([Problem(f"{path}:{line}", error.problems[0].what)]) from None
        if is_list and isinstance(item, dict):
            _check_complete(path, item)
        elif is_list and isinstance(item, list):
            yield from item
        elif item is not None:
            yield item
        line += part.count("\n")


def _check_complete(path: str, document: dict[str, object]) -> None:
    if any(map(document.get, _NEXT_PAGE)):
        raise InputError([Problem(path, "this is only one page of the zone.", _EXPORT_ALL)])


def _unknown_format(path: str) -> InputError:
    what = "this is not a zone file, nor a list of record sets of Route 53 or Google Cloud DNS."
    return InputError([Problem(path, what, "Export the zone as a zone file (BIND format).")])
