"""Filters for query log entries."""

import ipaddress
from functools import lru_cache
from typing import Final

from msgspec import Struct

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

    @property
    def result(self) -> str:
        """`BLOCKED`, or the rcode."""
        return self.rcode if self.blocked_by in (None, REDIRECTING_ZONE) else BLOCKED


class QueryFilter(Struct, frozen=True):
    """Criteria for logged queries. *client* is a network, *name* a lower-case substring of the
    name, and *result* is `BLOCKED` or an upper-case rcode. None matches anything."""

    client: str | None = None
    name: str | None = None
    result: str | None = None
    view: str | None = None

    def has_client(self, address: str) -> bool:
        """Return whether *address* is in the filter's client network; True if none is set."""
        return self.client is None or _is_within(address, self.client)

    def matches(self, query: LoggedQuery) -> bool:
        """Return whether *query* meets all criteria of the filter."""
        return (
            self.view in (None, query.view)
            and self.result in (None, query.result)
            and (self.name is None or self.name in (query.name or "").lower())
            and self.has_client(query.client)
        )


@lru_cache(maxsize=4096)
def _is_within(address: str, network: str) -> bool:
    try:
        return ipaddress.ip_address(address) in _parse_network(network)
    except ValueError:
        return False


_parse_network = lru_cache(maxsize=16)(ipaddress.ip_network)
