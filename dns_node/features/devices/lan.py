"""LAN: the node's connected networks and the hosts in them, and the warning about public ones."""

import json
from collections.abc import Iterator
from ipaddress import ip_address
from typing import Final

from msgspec import Struct

from dns_node.config.devices_section import Devices, Sender
from dns_node.config.network_ranges import CONNECTED
from dns_node.config.shared_settings import in_force
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.devices.names import DeviceNames
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.grammar import form
from dns_node.service.actions.tables import table
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.changes.validation import AcceptedChange, Occasion, warning
from dns_node.service.reports.consequences import Consequence
from dns_node.system.lan import Neighbour, read_connected_networks, read_neighbours


class LanNetwork(Struct):
    """A connected network. *address* is the node's address in it, or empty."""

    network: str
    address: str
    interface: str
    is_public_ipv4: bool


class LanClient(Struct):
    """A host that has recently exchanged packets with the node. *device* is its name in the setting
    `devices`, and *view* the view that lists it. *name* may also come from DNS."""

    mac: str
    addresses: list[str]
    name: str | None
    device: str | None
    view: str | None


class Lan(Struct):
    """The networks that the node reaches without a router, and the hosts that it has seen there."""

    networks: list[LanNetwork]
    clients: list[LanClient]


class LanActions:
    """The action that shows the LAN."""

    def __init__(self, names: DeviceNames):
        self._names = names

    @action("GET /v1/lan", Lan, right=Need("read"))
    async def show_lan(self, call: Call) -> Lan:
        """List this node's connected networks, and the hosts in its neighbour table."""
        try:
            connected, neighbours = read_connected_networks(), read_neighbours()
        except OSError as error:
            what = f"This node can't read its networks over netlink: {error}."
            raise ActionError.of(Code.CONFLICT, what) from None
        networks = [
            LanNetwork(each.network, each.address, each.interface, each.is_public_ipv4)
            for each in connected
        ]
        return Lan(networks, await self._describe(call, neighbours))

    async def _describe(self, call: Call, neighbours: list[Neighbour]) -> list[LanClient]:
        with call.api.store.snapshot() as snapshot:
            settings = in_force(call.api.settings, dict(snapshot.settings()))
        devices = Devices(settings.devices)
        views = devices.assign((view.name, view.devices) for view in settings.views)
        senders = sorted({Sender(each.address, each.mac) for each in neighbours}, key=_order)
        names = await self._names.find(call, senders)
        clients: dict[str, LanClient] = {}
        for sender in senders:
            client = clients.setdefault(sender.mac, LanClient(sender.mac, [], None, None, None))
            client.addresses.append(sender.address)
            if device := devices.find(sender):
                client.device = client.device or device.name
            client.name = client.device or client.name or names.get(sender)
            client.view = client.view or views.get(sender.mac) or views.get(sender.address)
        return list(clients.values())


def _order(sender: Sender) -> tuple[int, int]:
    address = ip_address(sender.address)
    return address.version, int(address)


LAN: Final = Verb(
    "LAN",
    "list the connected networks, and the clients seen in them",
    "The clients are the hosts that have recently exchanged packets with this node. To name one, "
    "give its MAC address to DEVICE add.",
    rank=124,
    topic=Topic.BLOCKING,
)


@form(
    LAN,
    "",
    "list the connected networks, and the clients seen in them",
    example="LAN",
    also=("list|ls|show",),
)
def list_lan() -> Invocation:
    return Invocation(LanActions.show_lan, render=lambda found, call: _lines(found))


def _lines(lan: Lan) -> Iterator[str]:
    networks = dict.fromkeys(f"{each.network} on {each.interface}" for each in lan.networks)
    yield f"connected networks: {', '.join(networks) or 'none'}"
    rows = [
        (each.mac, each.name or "-", each.view or "-", " ".join(each.addresses))
        for each in lan.clients
    ]
    yield from table(("MAC", "NAME", "VIEW", "ADDRESSES"), rows) if rows else ["no clients seen"]


@warning(Occasion.SETTINGS_CHANGED, order=30)
def warn_of_public_networks(change: AcceptedChange) -> Iterator[Message]:
    """Yield a warning if an access list that *change* writes admits public IPv4 addresses as
    `connected`."""
    for diff in change.history.settings if change.history else ():
        is_access_list = diff.key in ("access.query", "access.recursion")
        if is_access_list and CONNECTED in json.loads(diff.after or "[]") and (risk := _risk()):
            yield Message.warning(
                "public_networks",
                "{setting:word}: {risk:public} List your own networks instead.",
                setting=diff.key,
                risk=risk,
            )


@warning(Occasion.DRY_RUN)
def preview_public_networks(change: AcceptedChange) -> Iterator[Consequence]:
    """Yield the warning of `warn_of_public_networks` for a dry run."""
    yield from warn_of_public_networks(change)


def _risk() -> str:
    try:
        public = {each.network for each in read_connected_networks() if each.is_public_ipv4}
    except OSError as error:
        return f"this node can't read its connected networks: {error}."
    if not public:
        return ""
    return (
        f"connected includes the public addresses {', '.join(sorted(public))}, which may belong to "
        "other customers of your provider."
    )
