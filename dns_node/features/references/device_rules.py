"""Keeps the blocking rules of a device with it when its name or its identifiers change."""

from typing import Any

from dns_node.config.device_rules import DEVICE_RULES, join_rules
from dns_node.config.devices_section import DEVICES, Devices
from dns_node.config.shared_settings import is_in_file, read_shared
from dns_node.features.references.changed_names import ChangedNames, NameKind
from dns_node.features.references.draft import READ_SETTINGS, ReferenceDraft


def follow_in_device_rules(draft: ReferenceDraft, changed: ChangedNames) -> None:
    """Rename or delete the items of `device_rules` with their devices, and join the items that have
    come to mean the same device. Rules that were made for an address outlive a name."""
    if not changed.has_devices or is_in_file(draft.change.settings, DEVICES):
        return
    if not (before := draft.json_value(DEVICE_RULES)):
        return
    old = Devices(read_shared(DEVICES, draft.change.snapshot.setting(DEVICES)))
    new, renames = Devices(draft.value(DEVICES)), changed.gone[NameKind.DEVICE]
    items: dict[str, dict[str, Any]] = {}
    for item in before:
        reference = item["device"]
        if not new.named(reference) and (former := old.named(reference)):
            heir = renames.get(former.name.lower(), former.name)
            if heir is None and old.with_name(reference):
                draft.warn(READ_SETTINGS, f"the rules of {former.name} are deleted with the device")
                continue
            reference = heir or reference
        device = new.named(reference)
        joined = items.setdefault(device.name if device else reference, {"device": reference})
        join_rules(joined, item)
    if (after := list(items.values())) != before:
        draft.put_setting(DEVICE_RULES, after)
