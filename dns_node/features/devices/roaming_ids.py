"""Hashes the ids of roaming devices, in whichever setting a change writes them."""

from dataclasses import replace

from msgspec import structs

from dns_node.cluster.operations.settings import PutSetting, changed_settings
from dns_node.config.devices_section import DEVICES, hash_id
from dns_node.config.setting_secrets import WITH_DEVICE_IDS, hashed_ids, hide_ids
from dns_node.config.shared_settings import read_shared
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.service.changes.validation import PendingChange, Stage, guard, only_for, rewrite
from dns_node.service.requests.request import Edits


@rewrite
@only_for(PutSetting)
def hash_roaming_ids(change: PendingChange) -> Edits:
    """Return the edits with hashes in place of roaming ids."""
    snapshot, edits = change.snapshot, change.edits
    changed = changed_settings(edits.operations)
    if changed.keys().isdisjoint(WITH_DEVICE_IDS):
        return edits
    devices = read_shared(DEVICES, changed.get(DEVICES, snapshot.setting(DEVICES)))
    if not (hashes := hashed_ids(devices) | hashed_ids(change.settings.devices)):
        return edits
    operations = (
        structs.replace(each, value=hide_ids(each.value, hashes))
        if isinstance(each, PutSetting) and each.name in WITH_DEVICE_IDS and each.value
        else each
        for each in edits.operations
    )
    return replace(edits, operations=tuple(operations))


@guard(Stage.NOT_SMALL)
@only_for(PutSetting)
def refuse_id_as_name(change: PendingChange) -> None:
    """Raise InputError if *change* gives a roaming device its own id as its name."""

    def exposed(text: str | None) -> set[str]:
        roaming = [each for each in read_shared(DEVICES, text) if each.roaming]
        return {each.name for each in roaming if hash_id(each.name.lower()) in each.ids}

    text = changed_settings(change.edits.operations).get(DEVICES)
    if text and (names := exposed(text)) and names - exposed(change.snapshot.setting(DEVICES)):
        what = "the id of a roaming device is a password, and can't be its name too."
        raise InputError([Problem(DEVICES, what, "Choose another name.")])
