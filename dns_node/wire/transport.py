"""The DNS transports and their properties, for both clients and servers."""

from typing import Final

import msgspec

from dns_node.wire.edns import UDP_SIZE_OCTETS

MESSAGE_SIZE_OCTETS_MAX: Final = 65535


class Transport(msgspec.Struct, frozen=True, gc=False, kw_only=True, cache_hash=True):
    """The properties of one DNS transport.

    - *name*: its name in logs.
    - *size_octets_max*: the largest message that we send.
    - *is_datagram*: the receiver may advertise a lower size with EDNS; longer replies are
      truncated.
    - *is_address_proven*: a handshake verifies the client's address, so queries can't be spoofed.
    - *has_keepalive*: the edns-tcp-keepalive option applies (RFC 7828).
    - *is_padded*: messages are encrypted, so padding can hide their size (RFC 7830).
    - *has_early_data*: a query may arrive as 0-RTT data, which an attacker can replay.
    - *has_identity*: the client may present a certificate.
    - *is_quic*: it runs over QUIC (RFC 9000), on a UDP port.
    - *alpn*: its ALPN protocol names (RFC 7301).  The first is advertised to clients, together with
      the URI template *path* if there is one (RFC 9461).
    - *default_port*: the port that servers listen on unless another is configured.
    - *dnstap*: its protocol number in dnstap.
    """

    name: str
    size_octets_max: int = MESSAGE_SIZE_OCTETS_MAX
    is_datagram: bool = False
    is_address_proven: bool = True
    has_keepalive: bool = True
    is_padded: bool = False
    has_early_data: bool = False
    has_identity: bool = False
    is_quic: bool = False
    alpn: tuple[str, ...] = ()
    path: str = ""
    default_port: int = 53
    dnstap: int

    @property
    def port_key(self) -> str:
        """The node configuration key for the listen addresses of a transport in `ENCRYPTED`."""
        return f"{self.name}_loc"

    @property
    def counter(self) -> str:
        """The name of the counter for the queries received over this transport."""
        return f"queries_{self.name}"


UDP: Final = Transport(
    name="udp",
    size_octets_max=UDP_SIZE_OCTETS,
    is_datagram=True,
    is_address_proven=False,
    has_keepalive=False,
    dnstap=1,
)
TCP: Final = Transport(name="tcp", dnstap=2)
TLS: Final = Transport(
    name="tls", is_padded=True, has_identity=True, alpn=("dot",), default_port=853, dnstap=3
)
HTTPS: Final = Transport(
    name="https",
    has_keepalive=False,
    is_padded=True,
    alpn=("h2", "http/1.1"),
    path="/dns-query{?dns}",
    default_port=443,
    dnstap=4,
)
QUIC: Final = Transport(
    name="quic",
    has_keepalive=False,
    is_padded=True,
    is_quic=True,
    alpn=("doq",),
    default_port=853,
    dnstap=7,
)
HTTP3: Final = msgspec.structs.replace(HTTPS, name="http3", is_quic=True, alpn=("h3",))

ENCRYPTED: Final = (TLS, HTTPS, QUIC, HTTP3)
"""The encrypted transports, in order of preference.  Each has its own port and uses the node's
certificate.  `Connections` in `transports/NAME.py` implements the connections of each."""

TRANSPORTS: Final = {each.name: each for each in (UDP, TCP, *ENCRYPTED)}
"""All transports, by name."""
