"""`devices`: names for clients, and the addresses, MAC addresses and ids that identify them."""

import ipaddress
import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from functools import lru_cache
from hashlib import sha256
from itertools import islice
from typing import Any, Final, NamedTuple

from dns_node.config.list_changes import ListIndex
from dns_node.config.section import section_shape
from dns_node.config.typed_values import (
    UNREADABLE,
    ParseContext,
    Shape,
    boolean,
    client_network,
    list_of,
    setting,
    shown_json,
)
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Message
from dns_node.wire.netblock import address_octets

DEVICES: Final = "devices"
IGNORED_CLIENTS: Final = "logging.ignored_clients"
UNCOUNTED_CLIENTS: Final = "logging.uncounted_clients"
CLIENT_LISTS: Final = (IGNORED_CLIENTS, UNCOUNTED_CLIENTS)
"""The settings whose items are networks or devices."""
NAME_CHARACTERS_MAX: Final = 64
ROAMING_ID_CHARACTERS_MIN: Final = 16
HASH_PREFIX: Final = "sha256-"
PROBLEMS_MAX: Final = 20

_ID: Final = re.compile("[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?")
_HASHED_ID: Final = re.compile(HASH_PREFIX + "[0-9a-f]{32}")
_MAC: Final = re.compile(r"(?:[0-9a-f]{2}[:-]){5}[0-9a-f]{2}|(?:[0-9a-f]{4}\.){2}[0-9a-f]{4}")
_TYPOGRAPHY: Final = re.compile(
    r"[\xa0\u2000-\u200a\u202f\u205f\u3000\U0001f300-\U0001faff]"
    r"|(?<=[^\x00-\x7f])[\u200c\u200d\U000e0020-\U000e007f]"
)
"""Characters of names that `str.isprintable` may reject: other spaces, recent emoji, and the
joiners and tags within emoji and non-Latin words."""
_NETWORK_LIKE: Final = re.compile(r"[0-9*]+\.[0-9.*/ -]*|[0-9a-f]*:[0-9a-f:.]*(?:[%/].*)?", re.I)


@lru_cache(4096)
def parse_address(text: str) -> str:
    """Return the IP address *text* in canonical form, or '' if it is not an address."""
    try:
        return str(ipaddress.ip_address(address_octets(text)))
    except ValueError:
        return ""


def parse_mac(text: str) -> str:
    """Return the MAC address *text* as ``aa:bb:cc:dd:ee:ff``, or '' if it is not one."""
    if not _MAC.fullmatch(text.lower()):
        return ""
    return bytes.fromhex(re.sub("[:.-]", "", text)).hex(":")


def parse_id(text: str) -> str:
    """Return the device id *text* in lower case, or '' if it is not a host name's label."""
    is_id = text.isascii() and _ID.fullmatch(text.lower()) and not parse_mac(text)
    return text.lower() if is_id else ""


def hash_id(device_id: str) -> str:
    """Return the form in which the id of a roaming device is stored and shown. It is an id too."""
    return HASH_PREFIX + sha256(device_id.encode("utf-8", "replace")).hexdigest()[:32]


def is_hashed_id(text: str) -> bool:
    """Return whether *text* has the form of a result of `hash_id`."""
    return _HASHED_ID.fullmatch(text) is not None


def printable_name(text: str) -> str:
    """Return *text* with a space for each character that the name of a device can't have."""
    name = ""
    for character in text:
        is_allowed = character.isprintable() or _TYPOGRAPHY.match(name + character, len(name))
        name += character if is_allowed else " "
    return name


def _parse_name(text: str) -> str:
    name = text.strip()
    is_printable = all(_TYPOGRAPHY.sub("", each).isprintable() for each in (text, name))
    is_text = is_printable and len(text) <= NAME_CHARACTERS_MAX
    return name if is_text and not parse_address(name) and not parse_mac(name) else ""


@lru_cache(maxsize=1 << 15)
def parse_reference(text: str) -> str:
    """Return the address, MAC address, name or id *text* in canonical form; '' if it is invalid."""
    return parse_address(text) or parse_mac(text) or _parse_name(text)


def _shape(parse: Callable[[str], str], expected: str) -> Shape:
    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if isinstance(value, str) and (found := parse(value)):
            return found
        return reading.refuse(path, f"expected {expected}, found {shown_json(value)}.")

    return Shape(expected, read)


def device_reference() -> Shape:
    """Return the parser for an item of `views[].devices`."""
    return _shape(parse_reference, "the name, id, MAC address or IP address of a device")


def is_network(text: str) -> bool:
    """Return whether *text*, an item of the `CLIENT_LISTS`, is meant as a network."""
    return text == "any" or bool(_NETWORK_LIKE.fullmatch(text.strip()) and not parse_mac(text))


def network_or_device() -> Shape:
    """Return the parser for an item of the `CLIENT_LISTS`. A mistyped address is refused,
    and not taken for a name."""
    network = client_network()
    expected = "an address, a network, or the name, id or MAC address of a device"
    device = _shape(parse_reference, expected)

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        shape = network if isinstance(value, str) and is_network(value) else device
        return shape.read(value, path, reading)

    return Shape(expected, read)


@dataclass(frozen=True, slots=True)
class DeviceSection:
    """One of `devices`: a client with a name."""

    name: str = setting(
        _shape(_parse_name, f"a name of up to {NAME_CHARACTERS_MAX} characters, not an address")
    )
    """The name that the query log and the top lists show. Views and the rules of block lists refer
    to the device by this name."""
    addresses: tuple[str, ...] = setting(
        list_of(_shape(parse_address, 'a single address like "192.168.1.20"')), []
    )
    """The device's IP addresses."""
    macs: tuple[str, ...] = setting(
        list_of(_shape(parse_mac, 'a MAC address like "00:00:5e:00:53:01"')), []
    )
    """The device's MAC addresses. A node recognizes them in the networks to which it is connected,
    and behind a router in `access.routers`."""
    ids: tuple[str, ...] = setting(
        list_of(_shape(parse_id, "an id of up to 63 letters, digits and hyphens")), []
    )
    """The ids that the device sends over encrypted DNS, in the path `/dns-query/ID` or as the first
    label of the TLS server name."""
    roaming: bool = setting(
        boolean(),
        False,
        document="Whether the device may use the resolver from any address. Its ids then "
        "need at least "
        f"{ROAMING_ID_CHARACTERS_MIN} characters, and only their hashes are stored and shown.",
    )

    @property
    def identifiers(self) -> tuple[str, ...]:
        """Its addresses, MAC addresses and ids. The three forms can't be confused."""
        return (*self.addresses, *self.macs, *self.ids)


def _lower_case_keys(device: DeviceSection) -> Iterator[str]:
    return (each.lower() for each in (device.name, *device.identifiers))


_index: Final = ListIndex(_lower_case_keys)


def _device() -> Shape:
    """Return the parser for one device. It hashes the ids of a roaming device."""
    inner = section_shape(DeviceSection)

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        device = inner.read(value, path, reading)
        if device is UNREADABLE or not device.roaming:
            return device
        # A short id stays as it is, so that it is reported as a mistake.
        ids = (
            each if len(each) < ROAMING_ID_CHARACTERS_MIN or is_hashed_id(each) else hash_id(each)
            for each in device.ids
        )
        return replace(device, ids=tuple(ids))

    return replace(inner, read=read)


def device_list() -> Shape:
    """Return the parser for a list of devices. Conflicts are recorded as problems, but the list is
    still returned, so that a stored value keeps working: the first matching device wins."""
    inner = list_of(_device())

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        devices = inner.read(value, path, reading)
        if devices is not UNREADABLE:
            reading.problems += islice(_find_mistakes(devices, path), PROBLEMS_MAX)
        return devices

    return Shape(inner.expected, read, is_list=True)


def _find_mistakes(devices: tuple[DeviceSection, ...], path: str) -> Iterator[Problem]:
    taken: dict[str, int] = {}
    has_conflicts = max(map(len, _index(devices).values()), default=0) > 1
    for number, device in enumerate(devices):
        if (device.addresses or device.macs or device.ids) and not (
            device.roaming or has_conflicts
        ):
            continue
        here = f"{path}.{number}"
        for item in (device.name, *device.identifiers):
            if (first := taken.setdefault(item.lower(), number)) != number:
                conflict = Message.quoting(
                    "{item:public} can't belong to both devices, {device} and {other}.",
                    "{item:public} belongs to another device already.",
                    item=item,
                    device=devices[first].name,
                    other=device.name,
                )
                yield Problem(here, conflict, "Change or remove it in one of them.")
        if not device.identifiers:
            what = f"nothing identifies the device {device.name}."
            yield Problem(here, what, "Give it an address, a MAC address or an id.")
        elif device.roaming and min(map(len, device.ids), default=0) < ROAMING_ID_CHARACTERS_MIN:
            yield Problem(
                f"{here}.ids",
                f"anybody who guesses an id of the roaming device {device.name} can use the "
                "resolver.",
                f"Give it only random ids of at least {ROAMING_ID_CHARACTERS_MIN} characters.",
            )


class Sender(NamedTuple):
    """The address, MAC address and id of a query's sender; unknown fields are empty."""

    address: str
    mac: str = ""
    device_id: str = ""

    @classmethod
    def parse(cls, text: str) -> Sender:
        """Return the sender of which only *text* is known: an address, a MAC address or an id."""
        return cls(parse_address(text), parse_mac(text), parse_id(text))


class Devices:
    """An index of the devices in *sections*. The object is falsy if there are none."""

    def __init__(self, sections: Iterable[DeviceSection] = ()):
        self.sections = tuple(sections)
        self._by_key = _index(self.sections)

    def __bool__(self) -> bool:
        return bool(self.sections)

    def find(self, sender: Sender) -> DeviceSection | None:
        """Return the device that has the id of *sender*, else its MAC address, else its address."""
        return self._with_identifier(self.listed_identifier(sender))

    def listed_identifier(self, sender: Sender) -> str:
        """Return the identifier by which `find` recognizes *sender*, or '' if it does not."""
        for identifier in (sender.device_id, sender.mac, parse_address(sender.address)):
            if self._with_identifier(listed := self.as_listed(identifier)):
                return listed
        return ""

    def as_listed(self, text: str) -> str:
        """Return the hash of *text* if a device has that as its id; otherwise *text*."""
        is_long = len(text) >= ROAMING_ID_CHARACTERS_MIN
        return hashed if is_long and (hashed := hash_id(text.lower())) in self._by_key else text

    def with_name(self, name: str) -> DeviceSection | None:
        """Return the device called *name*, in any letter case."""
        key = name.strip().lower()
        return next((each for each in self._by_key.get(key, ()) if each.name.lower() == key), None)

    def _with_identifier(self, identifier: str) -> DeviceSection | None:
        for each in self._by_key.get(identifier, ()):
            if identifier in each.identifiers:
                return each
        return None

    def named(self, text: str) -> DeviceSection | None:
        """Return the device whose name, address, MAC address or id is *text*, in any spelling."""
        key = parse_reference(text).lower()
        return self.with_name(key) or self._with_identifier(self.as_listed(key))

    def identifiers_of(self, reference: str) -> tuple[str, ...]:
        """Return the identifiers that *reference*, an item of `views[].devices`, stands for.

        These are all identifiers of the device that it names. If it names none, it stands for
        itself, provided that it is an address, a MAC address or an id in lower case.
        """
        if device := self.named(reference):
            return device.identifiers
        return (reference,) if reference in Sender.parse(reference) else ()

    def assign(self, references: Iterable[tuple[str, Iterable[str]]]) -> dict[str, str]:
        """Return {identifier: view name}, given each view's name with the items of its `devices`.
        The first view that lists a device wins."""
        found: dict[str, str] = {}
        for view_name, items in references:
            for item in items:
                for identifier in self.identifiers_of(item):
                    found.setdefault(identifier, view_name)
        return found
