"""Relays requests from a worker to the exchange process, which handles the node's zone transfers
and updates and holds the TSIG keys.

That process either answers a request (`answer.decisions.Relay`), or verifies the request and signs
the worker's reply (`answer.decisions.Signed`).
"""

from collections import Counter
from collections.abc import Callable
from typing import Final, Protocol

from dns_node.dns.answer.client import Client
from dns_node.transports.framing import take_message
from dns_node.wire.netblock import netblock

WAITING_MAX: Final = 600
"""Maximum number of pending relayed requests per worker; further ones fail."""
FORGEABLE_MAX: Final = 200
"""Maximum number of pending requests whose source address may be spoofed. A UDP flood thus leaves
room for TCP clients, even those in the network that it claims to come from."""
PER_NETWORK_MAX: Final = 300
"""Maximum number of pending requests from one network (an IPv4 /24 or an IPv6 /56)."""

Take = Callable[[bytes], None]
"""Callback for each chunk of the length-prefixed replies."""
Finish = Callable[[bool], None]
"""Callback after the last chunk; its argument says whether the replies are complete."""
Done = Callable[[bytes | None], None]
"""Callback that is called once with a single reply message, or with None on failure."""
CaughtUp = Callable[[bool], None]
"""Callback after a catch-up; its argument says whether the store has all acknowledged changes."""

SIZE_OCTETS: Final = 2
MAY_UPDATE: Final = 1
MAY_TRANSFER: Final = 2


class RelayedReply(Protocol):
    """A handle to pause, resume or abandon a reply that the exchange process sends in chunks."""

    def pause(self) -> None:
        """Stop delivering chunks until `resume`."""
        ...

    def resume(self) -> None:
        """Continue delivering chunks."""
        ...

    def report_client_gone(self) -> None:
        """Report that the client has closed its side of the connection, and may retry."""
        ...

    def stop(self) -> None:
        """Abandon the reply because the client has disconnected."""
        ...


class RelayLink(Protocol):
    """The connection to the exchange process."""

    def is_there(self) -> bool:
        """Return whether the exchange process runs or can be started."""
        ...

    def catch_up(self, done: CaughtUp) -> None:
        """Have the node catch up, and offer the exchange process if a key or a rule needs it by
        then. Call *done* once afterwards."""
        ...

    def begin(
        self, client: Client, octets: bytes, take: Take, finish: Finish, reply: bytes | None = None
    ) -> RelayedReply:
        """Relay the request *octets*, and return a handle for the reply.

        If *reply* is None, the other process answers the request. If *reply* is empty, that process
        only verifies the request's signature. Otherwise it only signs *reply*.

        Never raises. Neither *take* nor *finish* is called before this method returns.
        """
        ...


class Relaying:
    """Relays requests over *link*, within the limits on pending requests. *link* is None if there
    is no process to relay to."""

    def __init__(self, link: RelayLink | None):
        self.link = link
        self._waiting = self._forgeable = 0
        self._in_network: Counter[bytes] = Counter()

    def begin(
        self, client: Client, octets: bytes, take: Take, finish: Finish, reply: bytes | None = None
    ) -> RelayedReply | None:
        """Relay a request as `RelayLink.begin` does. Return None if a limit is reached or there is
        no link."""
        is_forgeable = not client.transport.is_address_proven
        network = netblock(client.address, 24, 56)
        if (
            self.link is None
            or self._waiting >= WAITING_MAX
            or (is_forgeable and self._forgeable >= FORGEABLE_MAX)
            or self._in_network[network] >= PER_NETWORK_MAX
        ):
            return None

        def count(change: int) -> None:
            self._waiting += change
            self._forgeable += change * is_forgeable
            self._in_network[network] += change
            if not self._in_network[network]:
                del self._in_network[network]

        def end(is_whole: bool) -> None:
            count(-1)
            finish(is_whole)

        count(1)
        return self.link.begin(client, octets, take, end, reply)

    def ask(self, client: Client, octets: bytes, finish: Done) -> None:
        """Relay the UDP request *octets*, and call *finish* once with the reply, or with None on
        failure."""
        if self.begin(client, octets, *_gather(finish)) is None:
            finish(None)

    def check(self, client: Client, octets: bytes, finish: Done) -> None:
        """Have the signature of the request *octets* verified, if it has one.

        On failure, *finish* gets the error reply. On success, it gets the size of the reply's
        signature, encoded in `SIZE_OCTETS` octets, followed by one octet with the client's rights
        in the queried zone: `MAY_UPDATE` and `MAY_TRANSFER`.
        """
        if self.begin(client, octets, *_gather(finish), b"") is None:
            finish(None)

    def sign(self, client: Client, octets: bytes, reply: bytes, finish: Done) -> None:
        """Call *finish* once with the signed *reply* to the request *octets*. The request has
        already passed `check`, so the limits don't apply again."""
        assert self.link is not None
        self.link.begin(client, octets, *_gather(finish), reply)


def _gather(finish: Done) -> tuple[Take, Finish]:
    received = bytearray()

    def end(is_whole: bool) -> None:
        finish(take_message(received) if is_whole else None)

    return received.extend, end
