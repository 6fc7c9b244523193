"""The verb DEVICE."""

from collections.abc import Iterable
from typing import Final

from dns_node.config.devices_section import parse_address, parse_mac
from dns_node.features.devices import actions
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.options import NAMES, VIEW, bad_line, split_scope
from dns_node.service.actions.tables import table
from dns_node.service.actions.verb import Invocation, Verb, verb
from dns_node.service.actions.words import split_quoted

_FORMS: Final = """\
DEVICE                          list the devices
DEVICE set NAME ITEM...         name a device, or change it
DEVICE rename NAME NEW-NAME
DEVICE remove NAME
An ITEM is an IP address, a MAC address, id=ID, view=VIEW, no-view, roaming or no-roaming.
Addresses and ids replace all that the device had. Put a name with spaces in double quotes."""


@verb(Verb(
    "DEVICE [set name item... | rename name new | remove name]",
    "name clients, and put them into views", _FORMS,
    rank=125, is_write=True, options=NAMES, scope=(VIEW,), places="set|rename|remove",
))  # fmt: skip
def read_device(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of DEVICE. Raises InputError."""
    scope, rest = split_scope(text, VIEW)
    form, *words = split_quoted(rest) or [""]
    path = {"device": words[0]} if words else {}
    match form.lower(), words, [f"{VIEW}={name}" for name in scope.values()]:
        case "", [], []:
            return Invocation(actions.show_devices, render=_render, read_only_form="DEVICE")
        case "set", [_, *items], views if items or views:
            return Invocation(actions.put_device, path, body=_read_items([*items, *views]))
        case "rename", [_, name], []:
            return Invocation(actions.put_device, path, body=actions.DeviceChange(name))
        case "remove", [_], []:
            return Invocation(actions.delete_device, path)
    raise bad_line("DEVICE has no such form.", "HELP DEVICE lists the forms.")


def _read_items(items: list[str]) -> actions.DeviceChange:
    change, addresses, macs, ids = actions.DeviceChange(), [], [], []
    for item in map(str.lower, items):
        key, _, value = item.partition("=")
        if parse_address(item):
            addresses.append(item)
        elif parse_mac(item):
            macs.append(item)
        elif key == "id" and value:
            ids.append(value)
        elif item in ("roaming", "no-roaming"):
            change.roaming = item == "roaming"
        elif item == "no-view" or (key == VIEW and value):
            if change.view is not None:
                raise bad_line("a device belongs to one view.")
            change.view = value
        else:
            what = f'"{item[:64]}" is not an IP address, a MAC address or id=ID.'
            raise bad_line(what, "Put a name with spaces in double quotes.")
    if addresses or macs or ids:
        change.addresses, change.macs, change.ids = addresses, macs, ids
    return change


def _render(found: actions.DeviceList, call: Call) -> Iterable[str]:
    rows = [(each.name, each.view or "-", _items_text(each)) for each in found.devices]
    if not rows:
        return ["no devices; name one with DEVICE set NAME ADDRESS"]
    return table(("DEVICE", "VIEW", "KNOWN BY"), rows)


def _items_text(device: actions.Device) -> str:
    ids = [f"id={each}" for each in device.ids]
    return " ".join([*device.addresses, *device.macs, *ids, *["roaming"] * device.roaming])
