"""Filters for query log entries."""

import ipaddress
from functools import lru_cache
from typing import Final

from msgspec import Struct

from dns_node.config.devices_section import Sender, hash_id

BLOCKED: Final = "blocked"
"""The result of a query whose answer a policy zone has replaced, whatever its rcode."""
REDIRECTING_ZONE: Final = "safe-search."
"""The policy zone whose answers lead to another server, and so do not count as blocked."""


class LoggedQuery(Struct, gc=False):
    """The fields of a query log line that searches use. Lines written by older releases lack some
    of them."""

    time: str
    client: str
    transport: str
    name: str | None
    type: str | None
    rcode: str
    answers: int
    node: str = ""
    view: str | None = None
    blocked_by: str | None = None
    authoritative: bool | None = None
    extended_error: str | None = None
    mac: str = ""
    device_id: str = ""
    answer: list[str] | None = None
    source: str | None = None
    upstream: str | None = None
    duration_us: int | None = None

    @property
    def sender(self) -> Sender:
        """Everything that may identify the client's device."""
        return Sender(self.client, self.mac, self.device_id)

    @property
    def result(self) -> str:
        """`BLOCKED`, or the rcode."""
        return self.rcode if self.blocked_by in (None, REDIRECTING_ZONE) else BLOCKED


class QueryFilter(Struct, frozen=True):
    """Criteria for logged queries. *client* is a network, *name* a lower-case substring of the
    name, and *result* is `BLOCKED` or an upper-case rcode. *identifiers* are the addresses, MAC
    addresses and ids of the wanted devices. None matches anything."""

    client: str | None = None
    name: str | None = None
    result: str | None = None
    view: str | None = None
    identifiers: frozenset[str] | None = None

    def has_sender(self, sender: Sender) -> bool:
        """Return whether *sender* meets the criteria for clients."""
        if self.identifiers is not None and self.identifiers.isdisjoint(sender):
            # A line from before the device became roaming has the id itself.
            return bool(sender.device_id) and hash_id(sender.device_id) in self.identifiers
        return self.client is None or _is_within(sender.address, self.client)

    def matches(self, query: LoggedQuery) -> bool:
        """Return whether *query* meets all criteria of the filter."""
        return (
            self.view in (None, query.view)
            and self.result in (None, query.result)
            and (self.name is None or self.name in (query.name or "").lower())
            and self.has_sender(query.sender)
        )


@lru_cache(maxsize=4096)
def _is_within(address: str, network: str) -> bool:
    try:
        return ipaddress.ip_address(address) in _parse_network(network)
    except ValueError:
        return False


_parse_network = lru_cache(maxsize=16)(ipaddress.ip_network)
