"""Formats zones, records and errors as the PowerDNS API does.

Object members are sorted by name, because some clients search the JSON text and rely on that order.
"""

import json
import re
from collections.abc import Iterable, Mapping
from typing import Any, Final
from urllib.parse import unquote

import msgspec

from dns_node.cluster.operations.note_values import RecordNote
from dns_node.cluster.operations.record_notes import disabled_records
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.integrations.powerdns.comments import in_pairs
from dns_node.integrations.powerdns.notes import ZoneNote
from dns_node.interfaces import refusal_statuses
from dns_node.interfaces.http.router import JSON, HttpReply
from dns_node.service.actions.messages import ProblemDocument
from dns_node.wire.names import name_text
from dns_node.wire.rdata import rdata_text, type_text
from dns_node.wire.rrset import RRset, WireName

ZONES: Final = "/api/v1/servers/localhost/zones"
TEXT: Final = "text/plain; charset=utf-8"
NO_CONTENT: Final = HttpReply(204, b"", "")

_PLAIN_ERRORS: Final = {
    400: b"Bad Request", 401: b"Unauthorized", 404: b"Not Found", 405: b"Method Not Allowed",
    409: b"Conflict",
}  # fmt: skip
"""The statuses for which PowerDNS sends a fixed plain-text body without details."""
_CHALLENGE: Final = ("WWW-Authenticate", 'X-API-Key realm="PowerDNS"')
_NOT_IN_ID: Final = re.compile(r"[^A-Za-z0-9.-]")
_ESCAPED: Final = re.compile(r"=(?=[0-9A-Fa-f]{2})")
_encode: Final = msgspec.json.Encoder(order="sorted").encode


def compose(value: Any) -> str:
    """Serialize *value* as JSON with sorted keys."""
    try:
        return msgspec.json.format(_encode(value), indent=0).decode()
    except UnicodeEncodeError:  # An error message may quote a lone surrogate from the request.
        return json.dumps(value, sort_keys=True, ensure_ascii=False)


def reply(value: Any, status: int = 200) -> HttpReply:
    """Return a reply with *value* as JSON."""
    return HttpReply(status, compose(value).encode("utf-8", "replace"))


def compose_id(name: str) -> str:
    """Encode a zone name as the zone id used in URL paths; `parse_id` decodes it."""
    return "=2E" if name == "." else _NOT_IN_ID.sub(lambda found: f"={ord(found[0]):02X}", name)


def parse_id(text: str) -> str:
    """Decode a zone id to the zone's name."""
    return unquote(_ESCAPED.sub("%", text.replace("%", "%25")))


def describe_zone(
    name: str, header: ZoneHeader, note: ZoneNote, *, is_signed: bool
) -> dict[str, Any]:
    """Return the summary of the zone or variant *name*, as it appears in the list of zones."""
    zone_id = compose_id(name)
    return {
        "account": note.account, "catalog": note.catalog, "dnssec": is_signed,
        "edited_serial": header.serial, "id": zone_id, "kind": note.kind, "last_check": 0,
        "masters": list(note.masters), "name": name, "notified_serial": 0,
        "serial": header.serial, "url": f"{ZONES}/{zone_id}",
    }  # fmt: skip


def describe_details(note: ZoneNote) -> dict[str, Any]:
    """Return the additional fields that appear when a single zone is requested."""
    return {
        "api_rectify": note.api_rectify, "nsec3narrow": False, "slave_tsig_key_ids": [],
        "soa_edit": note.soa_edit, "soa_edit_api": note.soa_edit_api,
    }  # fmt: skip


def describe_rrset(
    owner: WireName, rrtype: int, rrset: RRset | None, note: RecordNote
) -> dict[str, Any]:
    """Return the JSON object for one RRset, including the disabled records in *note*. The name is
    in lower case, as PowerDNS clients expect."""
    records = {}
    for rdata, spelled in zip(rrset.rdatas, rrset.written_rdatas, strict=True) if rrset else ():
        text = rdata_text(rrtype, rdata)
        content = note.given.get(text, text if spelled == rdata else rdata_text(rrtype, spelled))
        records[rdata] = {"content": content, "disabled": False}
    for each in disabled_records(note, rrtype, rrset) if note.disabled else ():
        records[each.rdata] = {"content": each.text, "disabled": True}
    comments = []
    if note.comments:
        ordered, order = in_pairs(note.comments, list(records))
        records = {rdata: records[rdata] for rdata in order}
        comments = [
            {"account": each.account, "content": each.content, "modified_at": each.modified_at}
            for each in ordered
        ]
    return {
        "comments": comments,
        "name": name_text(owner),
        "records": list(records.values()),
        "ttl": note.ttl_s if rrset is None else rrset.ttl_s,
        "type": type_text(rrtype),
    }


def translate(answer: HttpReply) -> HttpReply:
    """Convert an error *answer* to the format of PowerDNS; return other replies unchanged."""
    if answer.content_type != refusal_statuses.CONTENT_TYPE or not isinstance(answer.octets, bytes):
        return answer
    if text := _PLAIN_ERRORS.get(answer.status):
        headers = (_CHALLENGE,) if answer.status == 401 else ()
        return HttpReply(answer.status, text, TEXT, headers)
    document = msgspec.json.decode(answer.octets, type=ProblemDocument)
    found = [f"{each.detail} {each.cure}".strip() for each in document.problems]
    octets = compose(_errors(found or [document.detail])).encode("utf-8", "replace")
    return HttpReply(answer.status, octets, JSON, answer.headers)


def _errors(found: list[str]) -> Mapping[str, Any]:
    """Return the error object for the messages *found*. Clients display only `error`, so it
    summarizes the list."""
    if len(found) == 1:
        return {"error": found[0]}
    more = f"; and {len(found) - 3} more" if len(found) > 3 else ""
    return {"error": "; ".join(found[:3]) + more, "errors": found}


def join(parts: Iterable[str]) -> str:
    """Join already serialized JSON values into a JSON array."""
    return f"[{', '.join(parts)}]"
