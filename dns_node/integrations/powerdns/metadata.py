"""The PowerDNS API endpoints for the metadata of zones."""

from collections.abc import Sequence
from typing import Any, Final

from msgspec.structs import replace

from dns_node.cluster.operations.conditions import KeyIs
from dns_node.cluster.operations.needs import Need, plain
from dns_node.cluster.operations.note_keys import need_of, zone_key
from dns_node.cluster.operations.record_notes import write
from dns_node.diagnostics.refusal_codes import Code
from dns_node.integrations.powerdns import replies
from dns_node.integrations.powerdns.access_metadata import FIELDS, AccessMetadata, check_texts
from dns_node.integrations.powerdns.changes import make_planned
from dns_node.integrations.powerdns.lookup import AnyQuery, Variant, find_variant
from dns_node.integrations.powerdns.notes import read_zone_note
from dns_node.integrations.powerdns.secondaries import KEY_IDS, describe_secondary, read_entries
from dns_node.integrations.powerdns.signing_fields import nsec3param_of
from dns_node.integrations.powerdns.support import STORED, find_row
from dns_node.interfaces.http.router import HttpReply
from dns_node.service.actions.endpoint import Call, Endpoint
from dns_node.service.actions.errors import ActionError
from dns_node.service.requests.request import Edits
from dns_node.service.requests.resources import Resource
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import ParseError

_SECTION: Final = "Metadata kind"


def _is_stored(kind: str, values: Sequence[str]) -> bool:
    """Return whether *kind* has no effect in PowerDNS, or with these *values* only describes what
    the cluster always does."""
    if (row := find_row(_SECTION, kind)) is None:
        return False
    return row.support is STORED or (
        kind.isupper() and bool(row.equivalent) and set(values) <= set(row.equivalent)
    )


def _read(call: Call, snapshot: LmdbReader) -> dict[str, Sequence[str]]:
    """Return the metadata that the account may read, by kind."""
    apex, header, view_name = find_variant(call, snapshot)
    note, access = read_zone_note(snapshot, apex, view_name), AccessMetadata(call, snapshot, apex)
    found: dict[str, Sequence[str]] = {kind: access.show(kind) for kind in FIELDS}
    if call.may(Need("read", plain(apex))):
        found |= {kind: texts for kind, texts in note.metadata.items() if _is_stored(kind, texts)}
    ids = describe_secondary(call, read_entries(call, snapshot), apex, header).get(KEY_IDS, ())
    found["AXFR-MASTER-TSIG"] = [replies.parse_id(each).removesuffix(".") for each in ids]
    fields = {
        "SOA-EDIT": note.soa_edit,
        "SOA-EDIT-API": note.soa_edit_api,
        "NSEC3PARAM": nsec3param_of(call, snapshot, apex),
    }
    return found | {kind: [value] for kind, value in fields.items() if value}


def _describe(kind: str, values: Sequence[str]) -> dict[str, Any]:
    return {"kind": kind, "metadata": values, "type": "Metadata"}


def _reply(call: Call, kind: str, status: int = 200) -> HttpReply:
    with call.api.store.snapshot() as snapshot:
        return replies.reply(_describe(kind, _read(call, snapshot).get(kind, ())), status)


async def list_metadata(call: Call) -> HttpReply:
    """List the metadata of a zone."""
    with call.api.store.snapshot() as snapshot:
        found = _read(call, snapshot)
    return replies.reply([_describe(kind, found[kind]) for kind in sorted(found) if found[kind]])


async def show_metadata(call: Call) -> HttpReply:
    """Return a zone's metadata of one kind."""
    return _reply(call, call.path["kind"])


async def add_metadata(call: Call) -> HttpReply:
    """Add values to a zone's metadata of one kind."""
    kind = str(_member(call, "kind"))
    await _change(call, kind, _member(call, "metadata"), is_added=True)
    return _reply(call, kind, 201)


async def replace_metadata(call: Call) -> HttpReply:
    """Replace a zone's metadata of one kind."""
    await _change(call, call.path["kind"], _member(call, "metadata"))
    return _reply(call, call.path["kind"])


async def delete_metadata(call: Call) -> HttpReply:
    """Delete a zone's metadata of one kind."""
    await _change(call, call.path["kind"], [])
    return replies.NO_CONTENT


def _member(call: Call, name: str) -> Any:
    return call.body.get(name) if isinstance(call.body, dict) else None


async def _change(call: Call, kind: str, given: Any, *, is_added: bool = False) -> None:
    with call.api.store.snapshot() as snapshot:
        apex = find_variant(call, snapshot).apex
    texts = check_texts("metadata", given)
    if kind not in FIELDS and not _is_stored(kind, texts):
        hint = row.difference if (row := find_row(_SECTION, kind)) and kind.isupper() else ""
        raise ActionError.of(Code.INVALID, f"Unsupported metadata kind '{kind[:100]}'.", hint)
    call.require(Need("read", plain(apex)))
    if is_added and not texts:
        return

    def plan(snapshot: LmdbReader) -> Edits:
        variant, values = find_variant(call, snapshot), texts
        if is_added:
            values = list(dict.fromkeys((*_read(call, snapshot).get(kind, ()), *texts)))
        if kind not in FIELDS:
            return _store(call, snapshot, variant, kind, values)
        if variant.view_name:
            what = f"A variant has the {kind} of its zone; change that of {plain(apex)}"
            raise ActionError.of(Code.INVALID, what)
        return AccessMetadata(call, snapshot, apex).replace(kind, check_texts(kind, values))

    await make_planned(call, Resource.zone(apex), plan)


def _store(
    call: Call, snapshot: LmdbReader, variant: Variant, kind: str, values: Sequence[str]
) -> Edits:
    key = zone_key(variant.apex, variant.view_name)
    call.require(need_of(key))
    note = read_zone_note(snapshot, variant.apex, variant.view_name)
    metadata = {k: v for k, v in (note.metadata | {kind: tuple(values)}).items() if v}
    try:
        operations = tuple(write(snapshot, key, replace(note, metadata=metadata)))
    except ParseError:
        raise ActionError.of(Code.INVALID, "The metadata of this zone is too large") from None
    return Edits(operations, (KeyIs(key, snapshot.value(key)),))


_ALL: Final = f"{replies.ZONES}/{{zone}}/metadata"
ENDPOINTS: Final = (
    Endpoint("GET", _ALL, list_metadata, None, AnyQuery),
    Endpoint("POST", _ALL, add_metadata, None, AnyQuery, Any),
    Endpoint("GET", f"{_ALL}/{{kind}}", show_metadata, None, AnyQuery),
    Endpoint("PUT", f"{_ALL}/{{kind}}", replace_metadata, None, AnyQuery, Any),
    Endpoint("DELETE", f"{_ALL}/{{kind}}", delete_metadata, None, AnyQuery),
)
