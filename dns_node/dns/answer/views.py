"""Maps clients to views, blocking rules and geographic locations.

The first matching view wins, but a TSIG key takes precedence over a device, and a device over the
networks.  Clients that are in no view have the view name ''.
"""

from bisect import bisect_right
from collections.abc import Callable, Mapping, Sequence
from typing import Final

import msgspec

from dns_node.config.device_rules import DeviceRules, RuleIndex
from dns_node.config.devices_section import Devices, Sender, parse_address, parse_mac
from dns_node.config.network_ranges import BITS, first_owners
from dns_node.config.views_section import ViewSection
from dns_node.dns.answer.visibility import ZoneVisibility
from dns_node.wire.names import parse_name
from dns_node.wire.netblock import address_octets
from dns_node.wire.rrset import WireName


class Place(msgspec.Struct, frozen=True, gc=False):
    """The geo database entry for an address. It applies to all addresses with the same first
    *prefix* bits. *location* is latitude and longitude in degrees."""

    country: str = ""
    continent: str = ""
    location: tuple[float, float] | None = None
    prefix: int = 0


class ClientRules(msgspec.Struct, frozen=True, gc=False):
    """The layers of rules that a client has on top of everybody's: those of the view *view_name*,
    and *own*, which is item *number* of `device_rules`. *device* is the client's name, or ''."""

    view_name: str
    own: DeviceRules | None
    number: int | None
    device: str


NOWHERE: Final = Place()
CACHED_SENDERS_MAX: Final = 1024

FindPlace = Callable[[bytes], Place]
"""Looks up an address of 4 or 16 octets in the geo database. Never raises."""


def unknown_place(address: bytes) -> Place:
    """Return an unknown place for every *address*. Used on a node without a geo database."""
    return NOWHERE


class Views(ZoneVisibility):
    """The views configured in *sections*.  The object is falsy if there are no views and no private
    zones.  *find_place* queries the geo database.  Without *devices*, the devices that views list
    are ignored, as they are for transfers and updates."""

    def __init__(
        self,
        sections: Sequence[ViewSection] = (),
        find_place: FindPlace = unknown_place,
        devices: Devices | None = None,
        device_rules: Sequence[DeviceRules] = (),
    ):
        super().__init__(sections)
        self.devices = devices or Devices()
        listed = () if devices is None else sections
        self.by_identifier = self.devices.assign((each.name, each.devices) for each in listed)
        """The view of each address, MAC address and id that belongs to a device in a view."""
        self.device_rules = device_rules
        self._rule_index = RuleIndex(device_rules, self.devices)
        self._cached_rules: dict[Sender, ClientRules] = {}
        self.sections, self.find_place = tuple(sections), find_place
        self._names = (*(each.name for each in sections), "")
        self._ranges = first_owners([each.networks for each in sections])
        self._keys: dict[WireName, str] = {}
        self._countries: dict[str, int] = {}
        self._continents: dict[str, int] = {}
        for number, section in reversed(list(enumerate(sections))):
            self._keys |= dict.fromkeys(map(parse_name, section.keys), section.name)
            self._countries |= dict.fromkeys(section.countries, number)
            self._continents |= dict.fromkeys(section.continents, number)
        by_place = [*self._countries.values(), *self._continents.values()]
        self.is_by_place = bool(by_place)
        self._first_by_place = min(by_place, default=len(sections))
        self.recursion = {
            each.name: each.recursion for each in sections if each.recursion is not None
        }
        """Whether recursion is allowed, for each view that overrides the global setting."""
        self.routes = {
            each.name: frozenset(parse_name(route.suffix) for route in each.routes)
            for each in sections
            if each.routes is not None
        }
        """The forwarded domain suffixes, for each view that overrides `recursion.routes`."""

    def __bool__(self) -> bool:
        return bool(self.sections or self.private)

    def name_of(self, address: str, key_name: WireName | None = None) -> str:
        """Return the view of the client at the socket address *address*.  *key_name* is the key of
        the request's verified signature, if any."""
        if not self.sections:
            return ""
        of_device = self.by_identifier and self.by_identifier.get(parse_address(address))
        return self.name_of_key(key_name) or of_device or self.find(address_octets(address))[0]

    def has_id(self, device_id: str) -> bool:
        """Return whether a view, a device or its rules list the id *device_id*."""
        found = self.rules_of(Sender("", device_id=device_id))
        return bool(device_id in self.by_identifier or found.own or found.device)

    def rules_of(self, sender: Sender) -> ClientRules:
        """Return the rules that apply to a query from *sender*.

        The view and the own rules are chosen separately. Each comes from the sender's id, else from
        its MAC address, else from its address. The native core is tested against this function.
        """
        if found := self._cached_rules.get(sender):
            return found
        address, mac, device_id = sender
        view_name = self.by_identifier.get(device_id) or self.by_identifier.get(mac)
        if not view_name and not address:
            view_name = next((each.name for each in self.sections if "any" in each.networks), "")
        number = self._rule_index.find_first(sender) if self.device_rules else None
        device = self.devices.find(sender) if self.devices else None
        found = ClientRules(
            self.name_of(address) if view_name is None else view_name,
            None if number is None else self.device_rules[number],
            number,
            device.name if device else "",
        )
        if len(self._cached_rules) == CACHED_SENDERS_MAX:
            self._cached_rules.clear()
        if not self.is_by_place:  # The geo database can change at any time.
            self._cached_rules[sender] = found
        return found

    def senders_of(self, reference: str, macs: Mapping[str, str]) -> list[Sender]:
        """Return the client with the name or identifier *reference* at each of its addresses.
        *macs* is the neighbour table. Reports describe the first sender, which always exists."""
        if address := parse_address(reference):
            return [Sender(address, macs.get(address, ""))]
        identifiers = self.devices.identifiers_of(reference)
        own_macs = list(filter(parse_mac, identifiers))
        seen = [Sender(*each) for each in macs.items() if each[1] in own_macs] if own_macs else []
        listed = [
            Sender(each, own_macs[0] if own_macs else macs.get(each, ""))
            for each in filter(parse_address, identifiers)
        ]
        # Every host has a link-local address, but few send their queries from it.
        senders = listed + sorted(each for each in seen if not each.address.startswith("fe80:"))
        senders.sort(key=lambda each: (not self.rules_of(each).view_name, ":" in each.address))
        return senders or seen or [Sender.parse(identifiers[0] if identifiers else "")]

    def name_of_key(self, key_name: WireName | None) -> str:
        """Return the view that lists the key *key_name*."""
        return "" if key_name is None else self._keys.get(key_name, "")

    def records_for(self, address: str, key_name: WireName | None, *, may_update: bool) -> str:
        """Return the view whose records a client reads and changes in a zone.

        That is the client's view, except that the address is ignored for a key that *may_update*
        the zone.  A program that publishes records thus keeps publishing them when its network
        becomes a view, and reads back what it has written.
        """
        if key_name is not None and may_update:
            return self.name_of_key(key_name)
        return self.name_of(address, key_name)

    def find(self, address: bytes) -> tuple[str, int]:
        """Return the view of *address* (4 or 16 octets), and a prefix length such that all
        addresses in that prefix have the same view."""
        starts, owners = self._ranges[len(address)]
        number, bits = int.from_bytes(address, "big"), BITS[len(address)]
        at = bisect_right(starts, number)
        outside = [starts[at - 1] - 1] if at > 1 else []
        outside += starts[at : at + 1]
        prefix = max((bits + 1 - (number ^ other).bit_length() for other in outside), default=0)
        first = owners[at - 1]
        if self._first_by_place < first:
            place = self.find_place(address)
            first = min(first, self._countries.get(place.country, first))
            first = min(first, self._continents.get(place.continent, first))
            prefix = max(prefix, place.prefix)
        return self._names[first], prefix

    def number_of(self, view_name: str) -> int:
        """Return the 1-based position of the view *view_name* in the configuration; 0 for ''."""
        return self._names.index(view_name) + 1 if view_name else 0

    def section(self, view_name: str) -> ViewSection | None:
        """Return the settings of the view *view_name*; None if there is no such view."""
        return next((each for each in self.sections if each.name == view_name), None)

    def location_of(self, address: str) -> tuple[float, float] | None:
        """Return latitude and longitude of *address*; None if they are unknown."""
        return self.find_place(address_octets(address)).location


NO_VIEWS: Final = Views()
