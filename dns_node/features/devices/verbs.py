"""DEVICE: names clients, and puts them into views."""

from collections.abc import Iterable, Iterator, Sequence
from typing import Annotated, Final

from dns_node.config.devices_section import parse_address, parse_mac
from dns_node.config.shared_settings import in_force
from dns_node.features.devices import actions
from dns_node.service.actions.arguments import View
from dns_node.service.actions.grammar import Completing, Kind, form
from dns_node.service.actions.options import NAMES, bad_line
from dns_node.service.actions.tables import table
from dns_node.service.actions.verb import Invocation, Topic, Verb


def device_names(context: Completing) -> Iterator[str]:
    """Complete the name of a device."""
    settings = in_force(context.api.settings, dict(context.snapshot.settings()))
    return (each.name for each in settings.devices)


def _read_address(text: str) -> str:
    if not parse_address(text.lower()) and not parse_mac(text.lower()):
        what = f'"{text[:64]}" is not an IP address or a MAC address.'
        if "/" in text:
            raise bad_line(what, "For a whole network, write VIEW add NAME NETWORK.")
        raise bad_line(what, "The name comes first, in double quotes if it has spaces. "
                       "For a view or an id, write view=NAME or id=ID.")  # fmt: skip
    return text.lower()


DeviceName = Annotated[str, Kind("NAME", complete=device_names)]
NewName = Annotated[str, Kind("NAME")]
Address = Annotated[str, Kind("ADDRESS", _read_address)]
DeviceId = Annotated[str, Kind("ID", str.lower)]

DEVICE: Final = Verb(
    "DEVICE",
    "name clients, and put them into views",
    "A device is known by its IP addresses, its MAC addresses, or the ids that it sends with "
    "encrypted DNS. With roaming, its ids count at any address, and are shown only as hashes. Put "
    "a name with spaces in double quotes.\n\n"
    "The addresses and ids in DEVICE set replace all that the device had.\n\n"
    "A device takes over the rules of the addresses at which the node sees its MAC address. If the "
    "node can't see it there, add seen-at=ADDRESS.",
    rank=125,
    topic=Topic.BLOCKING,
)


@form(DEVICE, "list", "list the devices", example="DEVICE list", also=("",))
def list_devices() -> Invocation:
    return Invocation(actions.show_devices, render=lambda found, call: device_table(found.devices))


@form(
    DEVICE, "add NAME [ADDRESS...]", "name a device",
    example="DEVICE add Tablet 192.0.2.20 view=kids",
    writes=NAMES,
)  # fmt: skip
def add_device(
    name: NewName, address: Sequence[Address] = (), *,
    id_: Sequence[DeviceId] = (), view: View | None = None, roaming: bool = False,
    seen_at: Sequence[Address] = (),
) -> Invocation:  # fmt: skip
    if not address and not id_:
        hint = "Write it like: DEVICE add Tablet 192.0.2.20"
        raise bad_line("a device needs a name, and an address or id=ID.", hint)
    change = _known_by(address, id_)
    change.seen_at = list(seen_at) or None
    change.view, change.roaming = view, roaming
    return Invocation(actions.add_device, {"device": name}, body=change)


@form(
    DEVICE, "remove NAME", "remove a device, also from its view", example="DEVICE remove Tablet",
    writes=NAMES,
)  # fmt: skip
def remove_device(name: DeviceName) -> Invocation:
    return Invocation(actions.delete_device, {"device": name})


@form(
    DEVICE, "set NAME [ADDRESS...]", "change a device's addresses, ids or view",
    example="DEVICE set Tablet view=kids", writes=NAMES,
)  # fmt: skip
def set_device(
    name: DeviceName, address: Sequence[Address] = (), *,
    id_: Sequence[DeviceId] = (), view: View | None = None, no_view: bool = False,
    roaming: bool = False, no_roaming: bool = False, seen_at: Sequence[Address] = (),
) -> Invocation:  # fmt: skip
    if view and no_view:
        raise bad_line("view= and no-view contradict each other.")
    if roaming and no_roaming:
        raise bad_line("roaming and no-roaming contradict each other.")
    change = _known_by(address, id_)
    change.seen_at = list(seen_at) or None
    change.view = "" if no_view else view
    change.roaming = roaming if roaming or no_roaming else None
    if change == actions.DeviceChange():
        raise bad_line("there is nothing to set.", "Give an address, id=ID or view=NAME.")
    return Invocation(actions.put_device, {"device": name}, body=change)


@form(
    DEVICE, "rename NAME NEW", "rename a device; it stays in its view",
    example='DEVICE rename Tablet "Old tablet"', writes=NAMES,
)  # fmt: skip
def rename_device(name: DeviceName, new: NewName) -> Invocation:
    return Invocation(actions.put_device, {"device": name}, body=actions.DeviceChange(new))


def _known_by(addresses: Sequence[str], ids: Sequence[str]) -> actions.DeviceChange:
    if not addresses and not ids:
        return actions.DeviceChange()
    macs = [each for each in addresses if not parse_address(each)]
    return actions.DeviceChange(None, list(filter(parse_address, addresses)), macs, list(ids))


def device_table(devices: Iterable[actions.Device]) -> Iterable[str]:
    """Return the lines that list *devices*."""
    rows = [(each.name, each.view or "-", _items_text(each)) for each in devices]
    if not rows:
        return ["no devices; name one with DEVICE add NAME ADDRESS"]
    return table(("DEVICE", "VIEW", "KNOWN BY"), rows)


def _items_text(device: actions.Device) -> str:
    ids = [f"id={each}" for each in device.ids]
    return " ".join([*device.addresses, *device.macs, *ids, *["roaming"] * device.roaming])
