"""The query of the node's own health probes, which are neither logged nor counted.

Only one fixed message from the loopback address is a probe, so no client can hide a query this way.
`native/core/src/serve/health_probe.rs` applies the same rule.
"""

PROBE = b"\0\0\0\1\0\0\0\0\0\0\2id\6server\0\0\x10\0\3"
"""The query after its ID: id.server. CH TXT (RFC 4892), without flags or EDNS. The node answers it
with or without zones and Internet."""

_SIZE_OCTETS = 2 + len(PROBE)


def is_probe(query: bytes, address: str) -> bool:
    """Return whether *query*, which came from *address* over UDP or TCP, is a health probe."""
    return len(query) == _SIZE_OCTETS and query.endswith(PROBE) and address in ("127.0.0.1", "::1")
