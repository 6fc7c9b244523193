"""Sends queries to servers that are configured by host name.

The addresses of a name are looked up when it is first used. Once their TTL is over, they are looked
up again in the background, and the old ones serve until that succeeds.

A query goes to the address that answered last. If that fails, or is silent for `NEXT_ADDRESS_S`,
the query also goes to the next address, and the first reply wins (as in RFC 8305).
"""

from collections.abc import Callable
from functools import partial
from itertools import chain, zip_longest
from typing import Any, Final

import msgspec

from dns_node.resolver.question import Fault, Server
from dns_node.resolver.upstreams.faults import QueryError, classify
from dns_node.resolver.upstreams.streams import OnFailure, OnReply

NEXT_ADDRESS_S: Final = 1.0
ADDRESSES_PER_FAMILY_MAX: Final = 3
TTL_MIN_S: Final = 10.0
TTL_MAX_S: Final = 3600.0
RETRY_S: Final = 2.0
"""Time after a failed lookup before the next one."""

_NO_ROUTE: Final = Fault.NETWORK_UNREACHABLE, Fault.HOST_UNREACHABLE


class Found(msgspec.Struct, frozen=True):
    """The result of looking up the *addresses* of one *family* (4 or 6). They are None if the
    lookup has failed. *reason* says why there are none, if that is an error."""

    family: int
    addresses: tuple[str, ...] | None
    ttl_s: float = 0.0
    reason: str = ""


LookUp = Callable[[Server, Callable[[Found], None]], None]
"""Looks up the host name of a server, and passes one result for each family to the callback."""

SendTo = Callable[[Server, OnReply, OnFailure], Any]
"""Sends a query to a server that has an address, and returns its handle. Raises OSError."""


class _Host:
    """The known addresses of *server*, and the queries that wait for more."""

    def __init__(self, server: Server, look_up: LookUp, clock: Any):
        self.server, self.clock = server, clock
        self.preferred = ""
        self.reason = ""
        self.lookups = 0
        """The number of address families whose result is outstanding."""
        self.waiting: dict[NamedQuery, None] = {}
        self._look_up = look_up
        self._by_family: dict[int, tuple[str, ...]] = {4: (), 6: ()}
        self._looked_up_s = self._ttl_s = 0.0

    @property
    def addresses(self) -> list[str]:
        """The addresses in the order to try them: the preferred one, then the families in turn."""
        mixed = filter(None, chain(*zip_longest(*self._by_family.values())))
        return sorted(mixed, key=lambda address: address != self.preferred)

    def refresh(self) -> None:
        """Begin a lookup if the addresses have expired."""
        now_s = self.clock.seconds()
        if not self.lookups and not 0 <= now_s - self._looked_up_s < self._ttl_s:
            self._looked_up_s, self._ttl_s, self.reason = now_s, TTL_MAX_S, ""
            self.lookups = len(self._by_family)
            self._look_up(self.server, self._take)

    def _take(self, found: Found) -> None:
        self.lookups -= 1
        self.reason = self.reason or found.reason
        if found.addresses is not None:
            # Servers shuffle their records; the address with the open connection must stay.
            ordered = sorted(found.addresses, key=lambda address: address != self.preferred)
            self._by_family[found.family] = tuple(ordered[:ADDRESSES_PER_FAMILY_MAX])
        if found.addresses != ():
            self._ttl_s = min(self._ttl_s, max(found.ttl_s, TTL_MIN_S))
        if not self.lookups and not self.addresses:
            self._looked_up_s, self._ttl_s = self.clock.seconds(), RETRY_S
        waiting, self.waiting = self.waiting, {}
        for query in waiting:
            query.try_next_address()


class NamedQuery:
    """An outstanding query to a server with a host name."""

    def __init__(
        self,
        host: _Host,
        send_to: SendTo,
        forget: Callable[[Any], None],
        on_reply: OnReply,
        on_failure: OnFailure,
    ):
        self._host, self._send_to, self._forget = host, send_to, forget
        self._on_reply, self._on_failure = on_reply, on_failure
        self._sent: dict[str, Any] = {}
        """The handle for each address that was tried, or None if nothing could be sent."""
        self._errors: dict[str, Exception] = {}
        self._timer: Any = None

    @property
    def near_misses(self) -> int:
        """The number of received messages that did not match the query."""
        return sum(each.near_misses for each in self._sent.values() if each is not None)

    def redirect(self, on_reply: OnReply, on_failure: OnFailure) -> None:
        """Pass the result to the callbacks of a new owner."""
        self._on_reply, self._on_failure = on_reply, on_failure

    def cancel(self) -> None:
        """Stop waiting; no callback is called afterwards."""
        self._stop_waiting()
        for each in self._sent.values():
            self._forget(each)

    def try_next_address(self) -> None:
        """Send the query to another address, wait for a lookup, or fail if nothing is left. No
        callback is called from within this call."""
        self._stop_waiting()
        host = self._host
        for address in host.addresses:
            if address not in self._sent and self._send(address):
                self._timer = host.clock.callLater(NEXT_ADDRESS_S, self.try_next_address)
                return
        if host.lookups:
            host.waiting[self] = None
        elif len(self._errors) == len(self._sent):
            # The query may be redirected before the timer fires.
            self._timer = host.clock.callLater(0, lambda: self._on_failure(self._error()))

    def _send(self, address: str) -> bool:
        server = msgspec.structs.replace(self._host.server, address=address)
        on_reply, on_failure = partial(self._replied, address), partial(self._failed, address)
        try:
            self._sent[address] = self._send_to(server, on_reply, on_failure)
        except OSError as error:
            self._sent[address], self._errors[address] = None, error
        return address not in self._errors

    def _replied(self, address: str, octets: bytes) -> None:
        self._host.preferred = address
        self._on_reply(octets)

    def _failed(self, address: str, error: Exception) -> None:
        self._errors[address] = error
        self.try_next_address()

    def _error(self) -> Exception:
        """Return the most telling error. Many networks have no route for one address family."""
        if self._errors:
            return min(self._errors.values(), key=lambda each: classify(each)[0] in _NO_ROUTE)
        reason = self._host.reason or "has no address"
        return QueryError(Fault.NO_ADDRESS, f"{self._host.server.address} {reason}")

    def _stop_waiting(self) -> None:
        self._host.waiting.pop(self, None)
        if self._timer is not None and self._timer.active():
            self._timer.cancel()


class NamedServers:
    """One worker's addresses of the servers that have host names. *clock* is the reactor."""

    def __init__(self, look_up: LookUp, clock: Any):
        self._look_up, self._clock = look_up, clock
        self._hosts: dict[Server, _Host] = {}

    def send(
        self,
        server: Server,
        send_to: SendTo,
        forget: Callable[[Any], None],
        on_reply: OnReply,
        on_failure: OnFailure,
    ) -> NamedQuery:
        """Send a query to the addresses of *server* with *send_to*, whose handles *forget* cancels.
        One of the two callbacks is called later, and must cancel the returned query."""
        host = self._hosts.get(server)
        if host is None:
            host = self._hosts[server] = _Host(server, self._look_up, self._clock)
        host.refresh()
        query = NamedQuery(host, send_to, forget, on_reply, on_failure)
        query.try_next_address()
        return query

    def clear(self) -> None:
        """Forget all addresses."""
        self._hosts.clear()
