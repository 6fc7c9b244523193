"""Finds out whether a server lets a client update a zone, with requests that can't change it.

Each request has two independent safeguards. RFC 2136 obliges the server to reject it as a whole,
and all that it asks for is the deletion of one record at a value that no zone has.
"""

from dataclasses import dataclass
from typing import Final

from dns_node.config.address import Address
from dns_node.integrations.importing.verify.answers import STREAM_S
from dns_node.integrations.importing.verify.local_clients import Client
from dns_node.system.world import World
from dns_node.transports.dns_client import Stream
from dns_node.wire import tsig
from dns_node.wire.codes import NO_CLASS, NOTAUTH, NOTIMP, REFUSED, UPDATE, YXDOMAIN
from dns_node.wire.messages import Message, Question, Record, compose
from dns_node.wire.names import ROOT
from dns_node.wire.rdata import parse_rdata, parse_type
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import ANY, SOA, TXT

_TARGET: Final = "dns-node-verify.invalid."
UNUSED_RDATAS: Final = {
    parse_type(kind): parse_rdata(parse_type(kind), text)
    for kind, text in {
        "A": "240.83.59.241", "AAAA": "100::d53:7e51", "CAA": f'0 issue "{_TARGET}"',
        "CNAME": _TARGET, "DHCID": "AAAAAAAA", "MX": f"0 {_TARGET}", "NS": _TARGET, "PTR": _TARGET,
        "SRV": f"0 0 0 {_TARGET}", "SSHFP": "1 1 " + "00" * 20, "TLSA": "3 1 1 " + "00" * 32,
        "TXT": _TARGET,
    }.items()
}  # fmt: skip
"""A value that no zone has, for each type that can be probed."""


@dataclass(frozen=True, slots=True)
class Probe:
    """Asks for the right to change the records of the type *rrtype* at *owner*, in the zone at
    *apex*. *rrtype* is in `UNUSED_RDATAS`."""

    apex: WireName
    owner: WireName
    rrtype: int

    def is_accepted(self, server: Address, client: Client, *, world: World) -> bool | None:
        """Return whether *server* goes on to the prerequisites, or None if its reply doesn't tell.
        The prerequisite is that the apex does not exist (RFC 2136 section 2.4.5)."""
        impossible = Record(self.apex, ANY, NO_CLASS, 0, b"")
        rcode = self._send(server, client, (impossible,), (), world)
        if rcode in (REFUSED, NOTAUTH, NOTIMP):
            return False
        return True if rcode == YXDOMAIN else None

    def is_refused_later(self, server: Address, client: Client, *, world: World) -> bool:
        """Return whether *server* refuses once the prerequisites hold. Older releases of BIND check
        rights only then, as in RFC 2136 section 3.3. A record outside of the zone makes this
        request invalid (section 3.4.1.3)."""
        if self.apex == ROOT:
            return False
        outside = Record(ROOT, TXT, NO_CLASS, 0, UNUSED_RDATAS[TXT])
        return self._send(server, client, (), (outside,), world) == REFUSED

    def _send(
        self,
        server: Address,
        client: Client,
        prerequisites: tuple[Record, ...],
        more: tuple[Record, ...],
        world: World,
    ) -> int | None:
        """Return the rcode of the reply, or None if there is no reply."""
        deletion = Record(self.owner, self.rrtype, NO_CLASS, 0, UNUSED_RDATAS[self.rrtype])
        request = compose(Message(
            world.rng.randrange(1 << 16), UPDATE, question=Question(self.apex, SOA),
            answer=prerequisites, authority=(deletion, *more),
        ))  # fmt: skip
        if client.key is not None:
            request, _ = tsig.sign(request, client.key, int(world.clock.time()))
        source = (client.address, 0) if client.address else None
        try:
            with Stream((server.host, server.port), STREAM_S, source=source, world=world) as stream:
                return stream.ask(request, world.clock.monotonic() + STREAM_S)[3] & 0x0F
        except OSError:
            return None
