"""The OPT record of a reply (RFC 6891) and what it carries: NSID, cookies, keepalive, errors."""

from dns_node.wire.edns import UDP_SIZE_OCTETS, Edns
from dns_node.wire.edns_codes import CLIENT_SUBNET, COOKIE, EDE, NSID, TCP_KEEPALIVE
from dns_node.wire.transport import Transport

_SIZE = UDP_SIZE_OCTETS.to_bytes(2, "big")


def reply_size_octets_max(edns: Edns | None, transport: Transport) -> int:
    """Return the maximum size of a reply.  For datagrams, that is 512 octets without EDNS, and
    otherwise the client's advertised size, capped by the transport's limit."""
    if not transport.is_datagram:
        return transport.size_octets_max
    if edns is None:
        return 512
    return min(edns.payload_size_octets, transport.size_octets_max)


def compose_opt(
    edns: Edns,
    rcode: int,
    *,
    nsid: bytes = b"",
    subnet: bytes = b"",
    cookie: bytes = b"",
    idle_timeout_s: int = 0,
    error: int | None = None,
    error_text: str = "",
) -> bytes:
    """Return the OPT record for the reply to a query with *edns*.

    The options are in the order NSID, Client Subnet, COOKIE, keepalive, extended error.  DO is
    echoed; other flags and options are not (RFC 6891 section 6.1.4).  *subnet* and *cookie* are
    option data, or empty to omit the option.  *idle_timeout_s* is 0 for UDP, where a keepalive is
    never sent (RFC 7828 section 3.2.2).  *error* is an info code of RFC 8914, and *error_text* its
    EXTRA-TEXT.
    """
    options = b""
    if nsid and NSID in edns.options:
        options += NSID.to_bytes(2, "big") + len(nsid).to_bytes(2, "big") + nsid
    if subnet:
        options += CLIENT_SUBNET.to_bytes(2, "big") + len(subnet).to_bytes(2, "big") + subnet
    if cookie:
        options += COOKIE.to_bytes(2, "big") + len(cookie).to_bytes(2, "big") + cookie
    if idle_timeout_s and TCP_KEEPALIVE in edns.options:
        timeout = min(idle_timeout_s * 10, 65535)
        options += b"\0\x0b\0\2" + timeout.to_bytes(2, "big")
    if error is not None:
        payload = error.to_bytes(2, "big") + error_text.encode()
        options += EDE.to_bytes(2, "big") + len(payload).to_bytes(2, "big") + payload
    return b"\0\0\x29%b%c\0%c\0%b%b" % (
        _SIZE,
        rcode >> 4,
        0x80 if edns.is_do else 0,
        len(options).to_bytes(2, "big"),
        options,
    )
