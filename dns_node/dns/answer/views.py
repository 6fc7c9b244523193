"""Maps clients to views and geographic locations.

The first matching view wins, but a TSIG key takes precedence over a device, and a device over the
networks.  Clients that are in no view have the view name ''.
"""

from bisect import bisect_right
from collections.abc import Callable, Sequence
from typing import Final

import msgspec

from dns_node.config.device_rules import DeviceRules, RuleIndex
from dns_node.config.devices_section import Devices, Sender, parse_address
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


NOWHERE: Final = Place()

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
        sender = Sender("", device_id=device_id)
        is_listed = device_id in self.by_identifier or self.find_rules(sender) is not None
        return is_listed or self.devices.find(sender) is not None

    def find_rules(self, sender: Sender) -> int | None:
        """Return the index in `device_rules` for the id of *sender*, else for its MAC address, else
        for its address; None if it has no rules of its own."""
        if self.device_rules:
            for identifier in (sender.device_id, sender.mac, parse_address(sender.address)):
                if identifier and (number := self._rule_index.find(identifier)) is not None:
                    return number
        return None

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
