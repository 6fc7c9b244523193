"""`device_rules`: the blocking rules of single devices, on top of those of their views."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from dns_node.config.block_lists import (
    allow_list,
    allowed_name,
    block_list,
    blocked_name,
    service_id,
    whole_domain,
)
from dns_node.config.devices_section import (
    Devices,
    DeviceSection,
    Sender,
    device_reference,
    parse_address,
)
from dns_node.config.schedules import Period, instant, schedule
from dns_node.config.temporary_rules import TemporaryRule, temporary_rules_setting, turned_on
from dns_node.config.typed_values import boolean, list_of, optional, setting
from dns_node.diagnostics.errors import Problem

DEVICE_RULES: Final = "device_rules"


@dataclass(frozen=True, slots=True)
class DeviceRules:
    """One of `device_rules`. The rules follow the device into any view."""

    device: str = setting(device_reference())
    """A name from `devices`, an id, a MAC address or an IP address."""
    extra_block_lists: tuple[str, ...] = setting(list_of(block_list()), [])
    """Further block lists."""
    allow_lists: tuple[str, ...] = setting(list_of(allow_list()), [])
    """Further lists of names that are never blocked."""
    disabled_lists: tuple[str, ...] = setting(list_of(block_list()), [])
    """Block lists and allow lists that are switched off for the device."""
    allowed_names: tuple[str, ...] = setting(list_of(allowed_name()), [])
    """Names that are never blocked for the device."""
    blocked_names: tuple[str, ...] = setting(list_of(blocked_name()), [])
    """Names that are blocked. The device's allowed and blocked names take precedence over all
    others."""
    blocked_services: tuple[str, ...] = setting(list_of(service_id()), [])
    """Further services that are blocked."""
    exempt_services: tuple[str, ...] = setting(list_of(service_id()), [])
    """Services that the device may use although its view or the cluster blocks them. Schedules
    still apply."""
    schedule: tuple[Period, ...] = setting(schedule(), [])
    """Periods of the week with more blocking."""
    temporary_rules: tuple[TemporaryRule, ...] = temporary_rules_setting()
    paused_until: str | None = setting(optional(instant()), None)
    """Until this time, lists, names, services and schedules block nothing for the device."""
    pause_keeps_own_rules: bool = setting(boolean(), False)
    """Whether the pause lifts only the rules for all clients. The rules and schedules of the device
    and of its view then stay in force."""
    bedtime_lifted_until: str | None = setting(optional(instant()), None)
    """Until this time, the device's and its view's periods with `block_all` block nothing."""
    safe_search: bool | None = setting(optional(boolean()), None)
    """Whether the device gets safe search. By default, it follows its view."""
    safe_search_youtube: bool | None = setting(optional(boolean()), None)
    """Whether the device's safe search includes YouTube's restricted mode. By default, the device
    follows its view."""
    filter_aaaa: bool | None = setting(optional(boolean()), None)
    """Whether AAAA records are removed from all resolved answers. By default, the device follows
    its view. If this is false, only the device's own `filter_aaaa_names` apply."""
    filter_aaaa_names: tuple[str, ...] = setting(list_of(whole_domain()), [])
    """Further domains whose AAAA records are removed."""

    @property
    def path(self) -> str:
        """The place of the rules in the settings, for messages."""
        return f"{DEVICE_RULES}.{self.device}"

    @property
    def block_lists_by_key(self) -> dict[str, tuple[str, ...]]:
        """The block lists that these rules name, by the key that names them."""
        return {
            "extra_block_lists": self.extra_block_lists,
            "schedule": tuple(entry for period in self.schedule for entry in period.block_lists),
            "temporary_rules": turned_on(self.temporary_rules, "block_list"),
        }


class RuleIndex:
    """Finds the item of *rules* for one of the *devices*, or for a client without a name."""

    def __init__(self, rules: Sequence[DeviceRules], devices: Devices):
        self._rules = rules
        self._devices = devices
        self._numbers = {rules[at].device.lower(): at for at in reversed(range(len(rules)))}

    def find_first(self, sender: Sender) -> int | None:
        """Like `find`, for the id of *sender*, else its MAC address, else its address."""
        for identifier in (sender.device_id, sender.mac, parse_address(sender.address)):
            if identifier and (number := self.find(identifier)) is not None:
                return number
        return None

    def find(self, identifier: str) -> int | None:
        """Return the index of the first item for an address, a MAC address or an id, or None."""
        device = self._devices.named(identifier)
        keys = (device.name.lower(), *device.identifiers) if device else (identifier,)
        for number in sorted(self._numbers[key] for key in keys if key in self._numbers):
            if identifier in self._devices.identifiers_of(self._rules[number].device):
                return number
        return None


def join_rules(target: dict[str, Any], other: Mapping[str, Any]) -> None:
    """Add the item *other* of `device_rules` to *target*, whose single values win."""
    for key, value in other.items():
        if key not in target:
            target[key] = value
        elif isinstance(value, list):
            target[key] = target[key] + [each for each in value if each not in target[key]]


def find_unmatched_rules(
    rules: Sequence[DeviceRules], sections: Sequence[DeviceSection]
) -> Iterator[Problem]:
    """Yield a problem for each item of *rules* that applies to no client."""
    if not rules or len({each.device for each in rules} & {one.name for one in sections}) == len(
        rules
    ):
        return  # Each item has the name of a different device.
    devices = Devices(sections)
    index = RuleIndex(rules, devices)
    for number, each in enumerate(rules):
        identifiers = devices.identifiers_of(each.device)
        if not identifiers:
            hint = "Add it to the setting devices, or remove its rules."
            yield Problem(DEVICE_RULES, f"there is no device {each.device}.", hint)
        elif (first := index.find(identifiers[0])) is not None and first != number:
            what = f"the rules for {each.device} are hidden by those for {rules[first].device}."
            yield Problem(DEVICE_RULES, what, "Both are the same device, so join them.")
