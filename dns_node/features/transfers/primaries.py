"""Gives a zone primaries: adds a secondary zone, changes its entry, or converts a zone.

An entry makes the nodes connect to other servers and use a TSIG key, so changing it takes the right
`settings`.
"""

from collections.abc import Collection, Mapping
from functools import partial
from typing import Any, Final

import msgspec
from msgspec import UNSET, UnsetType

from dns_node.cluster.operations.needs import Need
from dns_node.config.cluster_settings import parse_setting
from dns_node.config.schema import Settings
from dns_node.config.secondary_list import SECONDARIES
from dns_node.config.shared_settings import find_setting, is_in_file
from dns_node.config.stored_json import compose_value
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.owner import belonging
from dns_node.features.transfers.conversion import with_conversions
from dns_node.features.transfers.secondary_entries import SecondaryEntries, entry_version
from dns_node.features.transfers.setting_warnings import KEY_HINT, has_key
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed, ChangeOptions
from dns_node.service.actions.results import options_of
from dns_node.service.actions.settings_draft import SettingsDraft
from dns_node.service.actions.versions import check_version
from dns_node.service.reports.answer import Answer
from dns_node.service.requests.request import Edits
from dns_node.service.requests.resources import Resource
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.key_names import canonical_key_name
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

IN_FILE: Final = f"The configuration file has {SECONDARIES}."


class Primaries(msgspec.Struct, forbid_unknown_fields=True):
    """Where a secondary zone comes from, as in the setting `transfers.secondaries`. An absent field
    keeps its value, and null removes it. A new secondary zone needs *primaries*."""

    primaries: list[str] | UnsetType = UNSET
    key: str | None | UnsetType = UNSET
    tls: str | None | UnsetType = UNSET
    catalog: bool | None | UnsetType = UNSET


def stored_entry(snapshot: LmdbSnapshot, apex: WireName) -> dict[str, Any]:
    """Return the fields of the stored entry for *apex*; {} if there is none."""
    return msgspec.json.decode(snapshot.secondary_entry(apex) or "{}", type=dict)


def replace_entries(
    snapshot: LmdbSnapshot, settings: Settings, apexes: Collection[WireName], *new: object
) -> Edits:
    """Return the change that replaces the stored entries for *apexes* with the entries *new*."""
    draft = SettingsDraft(snapshot, settings)
    old = {text.encode() for text in map(snapshot.secondary_entry, apexes) if text}
    draft[SECONDARIES] = [*(e for e in draft.unparsed(SECONDARIES) if bytes(e) not in old), *new]
    return draft.edits()


def plan_primaries(
    call: Call[Any, Any], snapshot: LmdbSnapshot, apex: WireName, fields: Mapping[str, Any],
    *, is_forced: bool = False,
) -> Edits:  # fmt: skip
    """Return the change that writes *fields* to the entry for *apex*. A member of a catalog gets an
    entry of its own only if *is_forced*. Raises ActionError and InputError."""
    if is_in_file(call.api.settings, SECONDARIES):
        raise ActionError.of(Code.INVALID, IN_FILE, "Change the zone there.")
    entry, source = stored_entry(snapshot, apex), SecondaryEntries().source(snapshot, apex)
    if source and not entry and not is_forced:
        hint = "Change the primaries of the catalog"
        either = Hint(f"{hint}, or add force to give the zone its own.", page=f"{hint}.")
        raise ActionError.of(Code.INVALID, belonging(apex, source.owner), either)
    entry = {"zone": name_text(apex)} | entry | dict(fields)
    entry = {name: value for name, value in entry.items() if value is not None}
    if not entry.get("primaries"):
        raise ActionError.of(Code.INVALID, "A secondary zone needs the address of a primary.")
    checked = parse_setting(find_setting(SECONDARIES), compose_value([entry]))
    if fields.get("key") and not has_key(snapshot, canonical_key_name(fields["key"])):
        what = Message.error("unknown_key", "That TSIG key does not exist.")
        raise ActionError.of(Code.INVALID, what, KEY_HINT)
    edits = replace_entries(
        snapshot, call.api.settings, [apex], *msgspec.json.decode(checked or "[]")
    )
    return edits if entry.get("own_catalog") else with_conversions(snapshot, edits, [apex])


def _check_headers(call: Call[Any, Any], snapshot: LmdbSnapshot, apex: WireName) -> None:
    """Raise ActionError unless `If-Match` and `If-None-Match` fit the primaries of *apex*."""
    source, what = (
        SecondaryEntries().source(snapshot, apex),
        f"The secondary zone {name_text(apex)}",
    )
    if source and call.is_new_only:
        raise ActionError.of(Code.PRECONDITION_FAILED, f"{what} exists already.")
    check_version(call.if_match, what, entry_version(source.entry) if source else None)


async def _change(
    call: Call[ChangeOptions, Any], fields: Mapping[str, Any], *, is_new: bool
) -> Answer:
    store, apex, options = call.api.store, call.name("zone"), options_of(call, call.query)

    def plan(snapshot: LmdbSnapshot) -> Edits:
        _check_headers(call, snapshot, apex)
        entry = stored_entry(snapshot, apex)
        written = fields if entry or not is_new else {"zone": call.path["zone"], **fields}
        edits = plan_primaries(call, snapshot, apex, written, is_forced=options.is_forced)
        is_other = any(entry.get(name) != value for name, value in fields.items())
        if is_new and entry and is_other and not options.is_forced:
            name = name_text(apex)
            what = Message.error("is_secondary", "{zone:public} has primaries already.", zone=name)
            hint = f"ZONE primaries {name} ADDRESS changes them; so does force."
            raise ActionError.of(Code.ALREADY_EXISTS, what, hint)
        return edits

    resources = [Resource.setting(SECONDARIES), Resource.zone(apex)]
    planning = partial(store.plan, call.actor.name, plan)
    return await store.change_as_planned(call.actor, resources, planning, options)


@action(
    "PUT /v1/zones/{zone}/primaries",
    Changed,
    right=Need("settings"),
    query=ChangeOptions,
    body=Primaries,
    may_create=True,
    is_versioned=True,
)
async def set_primaries(call: Call[ChangeOptions, Primaries]) -> Answer:
    """Add a secondary zone, or change its primaries or key. A zone of the cluster becomes a
    secondary zone, and its records are served until the first transfer replaces them."""
    return await _change(call, msgspec.to_builtins(call.body), is_new=False)


@action(right=Need("settings"))
async def add_secondary_zone(call: Call[ChangeOptions, dict[str, Any]]) -> Answer:
    """Like `set_primaries`, but another entry for the zone is changed only with `force`."""
    return await _change(call, call.body, is_new=True)
