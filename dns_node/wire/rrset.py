"""Value types for RRsets and zone nodes, shared by commands, the store and the answer path."""

from collections.abc import Mapping

import msgspec

WireName = bytes
"""An owner name: uncompressed wire form, ASCII letters lower case, with the final zero octet."""


class RRset(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """All records of one type at one owner name; they share one TTL (RFC 2181 section 5.2).

    *rdatas* are in canonical wire form (RFC 4034 section 6.2: uncompressed, embedded names in lower
    case), sorted by octets, without duplicates.  *signatures* are the rdatas of the RRSIG records
    that cover this RRset.

    *spelled_owner* and *spelled_rdatas* (parallel to *rdatas*) preserve the original case, and are
    empty if there are no upper-case letters to preserve (see `spelling`).  Two RRsets with the same
    records in the same case therefore compare equal.
    """

    rrtype: int
    ttl_s: int
    rdatas: tuple[bytes, ...]
    signatures: tuple[bytes, ...] = ()
    spelled_owner: bytes = b""
    spelled_rdatas: tuple[bytes, ...] = ()

    @property
    def written_rdatas(self) -> tuple[bytes, ...]:
        """The rdatas in their original case, for display and for responses."""
        return self.spelled_rdatas or self.rdatas

    def with_ttl(self, ttl_s: int) -> RRset:
        """Return the same records with another TTL."""
        return RRset(
            self.rrtype,
            ttl_s,
            self.rdatas,
            self.signatures,
            self.spelled_owner,
            self.spelled_rdatas,
        )

    def with_signatures(self, signatures: tuple[bytes, ...]) -> RRset:
        """Return the same records with other *signatures*."""
        return RRset(
            self.rrtype,
            self.ttl_s,
            self.rdatas,
            signatures,
            self.spelled_owner,
            self.spelled_rdatas,
        )


Node = Mapping[int, RRset]
"""All RRsets of one owner name, by type.  There is no RRSIG key: each RRset holds its
signatures."""
