"""Parser for the PROXY protocol, versions 1 and 2, in which a proxy reports its client's
address."""

import ipaddress
import re
from typing import Final

import msgspec

from dns_node.diagnostics.errors import WireError
from dns_node.dns.answer.access import Networks
from dns_node.transports.clients import UNKNOWN, Place, Problem, client_named_by

SIGNATURE: Final = b"\r\n\r\n\0\r\nQUIT\n"
TEXT_SIGNATURE: Final = b"PROXY "
"""The signature of version 1. It can't be confused with DNS: over UDP or TCP, it would be a message
with an unassigned opcode."""
SIGNATURES: Final = (SIGNATURE, TEXT_SIGNATURE)

HEADER_SIZE_OCTETS: Final = 16
SIZE_OCTETS_MAX: Final = 1024
"""Maximum size of a version 2 header. IP addresses and ports take at most 36 octets; the rest is
room for TLV extensions."""
TEXT_SIZE_OCTETS_MAX: Final = 107

_ADDRESS_SIZE_OCTETS: Final = {1: 4, 2: 16}
_LOCAL, _PROXY = 0x20, 0x21
_TEXT: Final = re.compile(rb"PROXY TCP[46] ([\w:.]+) ([\w:.]+) (\d{1,5}) (\d{1,5})")


class ProxyHeaderError(Exception):
    """A PROXY header is refused because of *problem*."""

    def __init__(self, problem: Problem):
        super().__init__(problem.name)
        self.problem = problem


class Proxied(msgspec.Struct, frozen=True, gc=False):
    """A parsed header of *size_octets* octets. *source* and *destination* are None for the proxy's
    own connections (LOCAL); the source is `UNKNOWN` if the client has no IP address."""

    size_octets: int
    source: Place | None
    destination: Place | None


def may_begin_header(octets: bytes | bytearray) -> bool:
    """Return whether *octets* start with a PROXY signature, or are a prefix of one."""
    return any(each.startswith(octets[: len(each)]) for each in SIGNATURES)


def read_header(
    octets: bytes | bytearray,
    peer: Place,
    local: str,
    proxies: Networks,
    *,
    is_datagram: bool = False,
) -> tuple[int, Place] | None:
    """Read the optional PROXY header at the start of *octets*, which *peer* sent to our address
    *local*.

    Return the header's size (0 if there is none) and the client's address and port, or None if more
    data is needed. Raises ProxyHeaderError if the header is malformed, or if *peer* sent one but is
    not in *proxies* (`access.proxy`).

    A client port of 0 is replaced with the peer's port. In a datagram it is not replaced: there it
    indicates spoofing, and the query gets no reply.
    """
    if not octets.startswith(SIGNATURES):
        return None if may_begin_header(octets) else (0, peer)
    if not proxies.lists(peer[0]):
        raise ProxyHeaderError(Problem.UNLISTED_PROXY_HEADER)
    try:
        header = parse_header(bytes(octets[:SIZE_OCTETS_MAX]))
    except WireError:
        raise ProxyHeaderError(Problem.MALFORMED_PROXY_HEADER) from None
    if header is None:
        return None
    address, port = client_named_by(peer[0], local, header.source or peer)
    keeps_port = is_datagram and address != UNKNOWN
    return header.size_octets, (address, port if keeps_port else port or peer[1])


def parse_header(octets: bytes) -> Proxied | None:
    """Return the header at the start of *octets*, or None if it is incomplete. Raises WireError if
    it is invalid."""
    if not may_begin_header(octets):
        raise WireError("no PROXY header")
    return _parse_text(octets) if octets.startswith(TEXT_SIGNATURE) else _parse_binary(octets)


def _parse_text(octets: bytes) -> Proxied | None:
    line, end, _ = octets[:TEXT_SIZE_OCTETS_MAX].partition(b"\n")
    if not end and len(line) < TEXT_SIZE_OCTETS_MAX:
        return None
    if not end or not line.endswith(b"\r"):
        raise WireError("PROXY header does not end with CRLF")
    if line.split()[1:2] == [b"UNKNOWN"]:
        return Proxied(len(line) + 1, (UNKNOWN, 0), None)
    found = _TEXT.fullmatch(line[:-1])
    if found is None or max(int(found[3]), int(found[4])) > 0xFFFF:
        raise WireError("PROXY header must have two addresses and two ports")
    try:
        source, destination = _address(found[1].decode()), _address(found[2].decode())
    except ValueError:
        raise WireError("malformed address in PROXY header") from None
    return Proxied(len(line) + 1, (source, int(found[3])), (destination, int(found[4])))


def _parse_binary(octets: bytes) -> Proxied | None:
    if len(octets) < HEADER_SIZE_OCTETS:
        return None
    command, kind = octets[12], octets[13]
    size_octets = HEADER_SIZE_OCTETS + (octets[14] << 8 | octets[15])
    if command not in (_LOCAL, _PROXY) or size_octets > SIZE_OCTETS_MAX:
        raise WireError("PROXY header is too long, or has an unknown version or command")
    if len(octets) < size_octets:
        return None
    address_size_octets = _ADDRESS_SIZE_OCTETS.get(kind >> 4)
    if command == _LOCAL:
        return Proxied(size_octets, None, None)
    if address_size_octets is None:
        return Proxied(size_octets, (UNKNOWN, 0), None)
    start, step = HEADER_SIZE_OCTETS, address_size_octets
    if size_octets < start + 2 * step + 4:
        raise WireError("PROXY header is too short for its addresses")
    ports = octets[start + 2 * step : start + 2 * step + 4]
    return Proxied(
        size_octets,
        (_address(octets[start : start + step]), int.from_bytes(ports[:2], "big")),
        (_address(octets[start + step : start + 2 * step]), int.from_bytes(ports[2:], "big")),
    )


def _address(given: bytes | str) -> str:
    """Return an address in canonical text form, unmapping the IPv4-mapped addresses that dual-stack
    proxies send."""
    address = ipaddress.ip_address(given)
    return str(getattr(address, "ipv4_mapped", None) or address)
