"""The clients and names that are left out of the query logs or the statistics."""

from collections.abc import Iterable, Sequence

from dns_node.config.devices_section import (
    Devices,
    DeviceSection,
    Sender,
    hash_id,
    is_network,
    parse_address,
    parse_id,
    parse_mac,
)
from dns_node.config.worker_settings import Logging
from dns_node.dns.answer.access import Networks
from dns_node.query_log.events import Event
from dns_node.query_log.privacy import LogPrivacy
from dns_node.query_log.query_filter import LoggedQuery
from dns_node.wire.codes import HEADER_SIZE_OCTETS
from dns_node.wire.names import ParseError, ancestors, parse_name
from dns_node.wire.rrset import WireName

_LABEL_OCTETS_MAX = 63


class ClientSet:
    """The clients that the *items* of a setting list, which may name *devices*."""

    def __init__(self, items: Sequence[str], devices: Iterable[DeviceSection] = ()):
        identifiers_of = Devices(devices).identifiers_of
        self._identifiers = frozenset(
            each for item in items if not is_network(item) for each in identifiers_of(item)
        )
        addresses = filter(parse_address, self._identifiers)
        self.networks = Networks([*filter(is_network, items), *addresses])
        self.macs = tuple(filter(parse_mac, self._identifiers))
        self.ids = tuple(filter(parse_id, self._identifiers))

    def has_sender(self, sender: Sender) -> bool:
        """Return whether the queries of *sender* are left out."""
        is_listed = not self._identifiers.isdisjoint(sender)
        if sender.device_id and self.ids and not is_listed:
            is_listed = hash_id(sender.device_id) in self._identifiers  # As in an older log line.
        return is_listed or self.networks.lists(sender.address)

    def has_client(self, key: str) -> bool:
        """Return whether the client with the *key* in a top list is left out: an address, a MAC
        address or an id."""
        return key in self._identifiers or bool(parse_address(key) and self.networks.lists(key))


class Ignored(ClientSet):
    """Applies `ignored_clients` and `ignored_names` of the *settings*, which may name *devices*.
    *privacy* says what may be kept of the other queries."""

    def __init__(self, settings: Logging, devices: Iterable[DeviceSection] = ()):
        super().__init__(settings.ignored_clients, devices)
        self.names = frozenset(map(parse_name, settings.ignored_names))
        self.privacy = LogPrivacy.of(settings)

    def has_event(self, event: Event) -> bool:
        """Return whether the query of *event* is left out."""
        question = event.query[HEADER_SIZE_OCTETS:]
        return self.has_sender(event.client.sender) or self.has_question(question)

    def has_logged(self, query: LoggedQuery) -> bool:
        """Return whether *query*, which may have been logged under other settings, is left out."""
        return self.has_sender(query.sender) or self.has_name(query.name)

    def has_question(self, question: bytes) -> bool:
        """Return whether the name at the start of *question*, in wire format, is left out."""
        return bool(self.names) and self._has(first_name(question))

    def has_name(self, text: str | None) -> bool:
        """Return whether the name *text* is left out."""
        try:
            return bool(self.names and text and self._has(parse_name(text)))
        except ParseError:
            return False

    def _has(self, name: WireName) -> bool:
        return bool(name) and not self.names.isdisjoint(ancestors(name))


def first_name(question: bytes) -> WireName:
    """Return the name at the start of *question* in lower case; empty if it is malformed."""
    at = 0
    while at < len(question) and (size := question[at]) <= _LABEL_OCTETS_MAX:
        at += size + 1
        if not size:
            return question[:at].lower()
    return b""
