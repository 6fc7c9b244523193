"""Names devices after DHCP reservations, without clashing with the cluster's devices. No I/O."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict
from typing import Any

from dns_node.integrations.importing.resolvers.other_resolver import Device, OtherResolver

Entry = Mapping[str, Any]
"""An item of the setting `devices`."""


def name_reserved(
    found: OtherResolver, reserved: Iterable[Device], present: Sequence[Entry], own: Sequence[Entry]
) -> None:
    """Add the *reserved* devices to *found*, or complete the clients that it has for them. Leave
    out those that are *present* in the cluster, unless they are among this import's *own*."""
    taken = _identifiers(*present) - _identifiers(*own)
    names = {x["name"].casefold() for x in present} - {x["name"].casefold() for x in own}
    lease_names = {mac: x.name for x in reversed(found.leases) if x.name for mac in x.macs}
    for device in reserved:
        keys = {*device.addresses, *device.macs}
        known = [x for x in found.devices if not keys.isdisjoint((*x.addresses, *x.macs))]
        name = device.name or lease_names.get(device.macs[0], "")
        if keys & taken or len(known) > 1:
            continue
        if known:
            known[0].addresses = list(dict.fromkeys((*known[0].addresses, *device.addresses)))
            known[0].macs = list(dict.fromkeys((*known[0].macs, *device.macs)))
        elif name and (name.casefold() not in names or keys & _identifiers(*own)):
            found.add_device(Device(name, device.addresses, device.macs))


def adopt_reserved(found: OtherResolver, imported: Iterable[Entry]) -> None:
    """Where another import has a device with a MAC address, and *found* knows the same device by
    fewer identifiers, use the *imported* one. Two devices can't share an identifier."""
    owners = {key: x for x in imported if x.get("macs") for key in _identifiers(x)}
    for device in found.devices:
        keys = _identifiers(asdict(device))
        entry = owners.get(min(keys, default=""))
        if entry and keys <= _identifiers(entry) and not (device.ids or entry.get("ids")):
            if any(x.name == entry["name"] for x in found.devices if x is not device):
                continue
            device.name, device.macs = entry["name"], list(entry["macs"])
            device.addresses = list(entry.get("addresses", ()))


def _identifiers(*entries: Entry) -> set[str]:
    return {key for x in entries for key in (*x.get("addresses", ()), *x.get("macs", ()))}
