"""The server name that a TLS client asks for (RFC 6066 section 3), and the device id in it.

aioquic does not report the name, and the `ssl` module does so only to a callback, for which it
prints a traceback whenever a name is not ASCII. So it is read from the ClientHello, once the
handshake has succeeded.
"""

from typing import Final

from dns_node.config.devices_section import parse_id

HELLO_OCTETS_MAX: Final = 16_384
"""Maximum number of octets of a handshake that are kept to find the server name."""

_HANDSHAKE_RECORD: Final = b"\x16"
_SERVER_NAME: Final = b"\0\0"
_SESSION_ID_OFFSET: Final = 38
"""The message type, its length, the version and the random value come first."""


def join_records(octets: bytes) -> bytes:
    """Return the contents of the TLS handshake records at the start of *octets*."""
    parts, at = [], 0
    while octets[at : at + 1] == _HANDSHAKE_RECORD:
        part, at = _vector(octets, at + 3, 2)
        parts.append(part)
    return b"".join(parts)


def parse_server_name(hello: bytes) -> str:
    """Return the server name in the ClientHello *hello* (RFC 8446 section 4.1.2) in lower case, or
    '' if there is none. Never raises."""
    hello, at = hello[: 4 + int.from_bytes(hello[1:4])], _SESSION_ID_OFFSET
    for length_octets in (1, 2, 1):  # The session id, cipher suites and compression methods.
        _, at = _vector(hello, at, length_octets)
    extensions, at = _vector(hello, at, 2)[0], 0
    while at < len(extensions):
        kind = extensions[at : at + 2]
        data, at = _vector(extensions, at + 2, 2)
        if kind == _SERVER_NAME:
            return _vector(data, 3, 2)[0].lower().decode("ascii", "replace")
    return ""


def _vector(octets: bytes, at: int, length_octets: int) -> tuple[bytes, int]:
    """Return the data whose length precedes it at the offset *at*, and the offset after it."""
    start = at + length_octets
    end = start + int.from_bytes(octets[at:start])
    return octets[start:end], end


def find_device_id(server_name: str, own_name: str | None) -> str:
    """Return the id in *server_name*, which is its first label, or ''. If the resolver has a name
    (*own_name*, with its final dot), the rest of *server_name* must be that name."""
    label, _, rest = server_name.removesuffix(".").partition(".")
    is_ours = rest and (own_name is None or f"{rest}." == own_name.lower())
    return parse_id(label) if is_ours else ""
