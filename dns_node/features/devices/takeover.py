"""Gives a device the rules and the view that its client had under a bare address.

A client gets only one item of `device_rules`, and a MAC address or an id wins over an address. So
without this, the first rule of a newly named device would end all the rules of its address.
"""

from collections.abc import Collection, Mapping
from typing import Final

from dns_node.config.cluster_settings import VIEWS
from dns_node.config.device_rules import DEVICE_RULES, join_rules
from dns_node.config.devices_section import Devices, DeviceSection, parse_address, parse_reference
from dns_node.config.shared_settings import in_force
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.answer.access import Networks
from dns_node.features.devices.seen_addresses import current_macs
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.settings_draft import SettingsDraft

ADDRESSES_NOTED: Final = 10


def take_over(
    draft: SettingsDraft,
    device: DeviceSection,
    former: DeviceSection | None = None,
    *,
    seen_at: Collection[str] = (),
    keeps_view: bool = False,
) -> None:
    """Give *device*, which was *former* before the edit, the rules and the view of the unnamed
    clients that its new identifiers stand for. The caller knows that the device uses the addresses
    *seen_at*. If it *keeps_view*, it only gets the rules. Raises ActionError."""
    if not all(map(parse_address, seen_at)):
        raise ActionError.of(Code.INVALID, "A device can be seen only at an IP address.")
    settings = in_force(draft.settings, dict(draft.snapshot.settings()))
    devices = Devices(settings.devices)
    listed = [each for view in settings.views for each in view.devices]
    references = {*listed, *(each.device for each in settings.device_rules)}
    references -= {each.name for each in settings.devices}
    unnamed = sorted(each for each in references if not devices.named(each))
    added = set(device.identifiers).difference(former.identifiers if former else ())
    addresses = [each for each in unnamed if parse_address(each) and each not in added]
    macs = current_macs() if addresses and device.macs else {}
    stated, routers = set(map(parse_address, seen_at)), Networks(settings.access.routers)
    own = {each.lower() for one in (device, former) if one for each in (one.name, *one.identifiers)}

    def is_recognized(address: str) -> bool:
        """Return whether all queries from *address* will count as the device's."""
        if routers.lists(address) or not device.macs:
            return False
        return macs[address] in device.macs if address in macs else bool(routers.texts)

    found = {
        one: is_recognized(one) for one in addresses if one in stated or macs.get(one) in added
    }
    taken = [each for each in unnamed if each in added]  # These now refer to the device anyway.
    if any(each.device in found for each in settings.device_rules):
        taken += _take_rules(draft, device.name, own, found)
    if found and not keeps_view and own.isdisjoint(map(str.lower, listed)):
        taken += _take_view(draft, device.name, found)
    for client in dict.fromkeys(taken):
        text = "{device:public} takes over the rules of {client}"
        if not found.get(client, True):
            text += ". They also stay with that address, for queries that don't identify the device"
        draft.notes.append(
            Message.note("rules_taken_over", text, device=device.name, client=client)
        )
    is_placed = stated or device.addresses or not set(device.macs).isdisjoint(macs.values())
    candidates = [each for each in addresses if device.ids or each not in macs]
    if added and candidates and not is_placed:
        draft.notes.append(
            Message.warning(
                "address_unknown",
                "this node can't tell which address {device:public} has. If it is among "
                "{addresses}, the device's own rules and view replace those of the address.",
                Hint(
                    f'To keep them, write: DEVICE set "{device.name}" seen-at=ADDRESS',
                    page="To keep them, add that address to the device.",
                ),
                device=device.name,
                addresses=tuple(candidates[:ADDRESSES_NOTED]),
            )
        )


def _take_rules(
    draft: SettingsDraft, name: str, own: set[str], found: Mapping[str, bool]
) -> list[str]:
    """Add the rules of the addresses in *found* to the device that the references *own* stand for,
    and return those addresses. *found* says for each whether it loses its rules."""
    if draft.is_in_file(DEVICE_RULES):
        return []
    items, taken = draft[DEVICE_RULES], []
    target = next((one for one in items if parse_reference(one["device"]).lower() in own), None)
    for item in list(items):
        if (address := parse_reference(item["device"])) in found:
            if target is None:
                items.append(target := {"device": name})
            join_rules(target, item)
            taken.append(address)
            if found[address]:
                items.remove(item)
    draft[DEVICE_RULES] = items
    return taken


def _take_view(draft: SettingsDraft, name: str, found: Mapping[str, bool]) -> list[str]:
    """Like `_take_rules`, for the place in the first view that lists any of the addresses."""
    views = [] if draft.is_in_file(VIEWS) else draft[VIEWS]
    for view in views:
        items = view.get("devices", [])
        if taken := [each for each in map(parse_reference, items) if each in found]:
            if not view.get("zones"):  # A MAC address alone may not give access to private zones.
                items = [each for each in items if not found.get(parse_reference(each))]
            view["devices"] = [*items, name]
            draft[VIEWS] = views
            return taken
    return []
