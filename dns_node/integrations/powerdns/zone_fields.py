"""Reads and changes the fields of a zone other than its records."""

from collections.abc import Mapping
from typing import Any, Final

from msgspec.structs import replace

from dns_node.cluster.operations.note_keys import variant_text, zone_key
from dns_node.cluster.operations.record_notes import write
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.owner import OwnCatalog, owner_of
from dns_node.dns.zone.signed import is_signed
from dns_node.features.transfers.secondary_listing import AWAITED
from dns_node.integrations.powerdns import replies
from dns_node.integrations.powerdns.access_metadata import master_key_edits, master_key_ids
from dns_node.integrations.powerdns.changes import joined
from dns_node.integrations.powerdns.default_servers import search_shown_rrsets
from dns_node.integrations.powerdns.lookup import Variant, refuse_signing
from dns_node.integrations.powerdns.new_zones import check_primary, check_supported, note_of
from dns_node.integrations.powerdns.notes import read_zone_note
from dns_node.integrations.powerdns.secondaries import (
    KEY_IDS,
    SECONDARY_KINDS,
    Entries,
    describe_secondary,
    plan_release,
    plan_secondary,
    read_entries,
)
from dns_node.integrations.powerdns.signing_fields import nsec3param_of
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.requests.request import Edits
from dns_node.service.slices import in_slices
from dns_node.store.reader import LmdbReader

MASTER_KEY_IDS: Final = "master_tsig_key_ids"
_TRANSFER_FIELDS: Final = frozenset({"kind", "masters", KEY_IDS})


def summarize(
    call: Call, snapshot: LmdbReader, entries: Entries, variant: Variant
) -> dict[str, Any]:
    """Return the fields of *variant* in the list of zones."""
    apex, header, view_name = variant
    note, node = read_zone_note(snapshot, apex, view_name), snapshot.node(header.zone_id, apex)
    found = replies.describe_zone(
        variant_text(apex, view_name), header, note, is_signed=is_signed(node)
    )
    found |= describe_secondary(call, entries, apex, header)
    found.pop(KEY_IDS, None)
    return found


def describe(call: Call, snapshot: LmdbReader, variant: Variant) -> dict[str, Any]:
    """Return all fields of *variant* except its records."""
    (apex, header, view_name), entries = variant, read_entries(call, snapshot)
    found = summarize(call, snapshot, entries, variant)
    found |= replies.describe_details(read_zone_note(snapshot, apex, view_name))
    found["nsec3param"] = nsec3param_of(call, snapshot, apex)
    found[MASTER_KEY_IDS] = master_key_ids(call, snapshot, apex)
    return found | describe_secondary(call, entries, apex, header)


def plan_fields(
    call: Call, snapshot: LmdbReader, variant: Variant, fields: Mapping[str, Any]
) -> Edits:
    """Return the change that gives *variant* the *fields*, apart from those for signing. Unchanged
    values need no rights, because clients send whole documents back. Raises ActionError."""
    (apex, _, view_name), shown = variant, describe(call, snapshot, variant)
    changed = {name: value for name, value in fields.items() if value != shown.get(name)}
    note = read_zone_note(snapshot, apex, view_name)
    if changed.get("kind") == "Producer" and owner_of(variant.header) == OwnCatalog():
        note = replace(note, kind=changed.pop("kind"))
    check_supported(changed, call.api.settings.transfers.catalog)
    wanted, transfers = shown | changed, Edits(())
    if wanted["kind"] in SECONDARY_KINDS and not view_name:
        if "kind" in changed and shown["masters"]:
            changed["masters"] = wanted["masters"]
        if not _TRANSFER_FIELDS.isdisjoint(changed):
            transfers = plan_secondary(call, snapshot, apex, changed)
    else:
        check_primary(changed)
        if shown["kind"] in SECONDARY_KINDS and not view_name:
            require_records(variant)
            transfers = plan_release(call, snapshot, apex)
    note = note_of(changed, note)
    return joined(
        transfers,
        plan_master_keys(call, snapshot, variant, changed),
        Edits(tuple(write(snapshot, zone_key(apex, view_name), note))),
    )


def plan_master_keys(
    call: Call, snapshot: LmdbReader, variant: Variant, fields: Mapping[str, Any]
) -> Edits:
    """Return the change for `master_tsig_key_ids` in *fields*. Raises ActionError."""
    if MASTER_KEY_IDS not in fields:
        return Edits(())
    edits = master_key_edits(call, snapshot, variant.apex, fields[MASTER_KEY_IDS])
    if edits.operations and variant.view_name:
        refuse_signing(variant.apex)
    return edits


def require_records(variant: Variant) -> None:
    """Raise ActionError if *variant* is a secondary zone that awaits its first transfer."""
    if variant.header is AWAITED:
        raise ActionError.of(Code.INVALID, "The secondary zone has not been transferred yet.")


async def check_same_records(
    call: Call, snapshot: LmdbReader, variant: Variant, rrsets: list[Any]
) -> None:
    """Raise ActionError unless *rrsets* are those of *variant*, apart from the serial."""
    shown = in_slices(search_shown_rrsets(call, snapshot, variant), call.api.reactor)
    ours = {_contents(replies.describe_rrset(*found)) async for found in shown}
    try:
        is_same = ours == set(map(_contents, rrsets))
    except AttributeError, LookupError, TypeError:
        is_same = False
    if not is_same:
        hint = "Use PATCH, or leave out 'rrsets'."
        raise ActionError.of(Code.INVALID, "PUT does not change records.", hint)


def _contents(rrset: Mapping[str, Any]) -> tuple[object, ...]:
    records = set()
    for record in rrset.get("records") or ():
        words = record["content"].split(" ")
        if rrset["type"] == "SOA":
            del words[2]
        records.add((*words, bool(record.get("disabled"))))
    comments = frozenset(each.get("content") or "" for each in rrset.get("comments") or ())
    return rrset["name"], rrset["type"], rrset.get("ttl") or 0, frozenset(records), comments
