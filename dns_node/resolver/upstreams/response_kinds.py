"""The kinds of responses, as `classify_response` returns them."""

import msgspec

from dns_node.resolver.cache.credibility import Credibility
from dns_node.resolver.question import ExtendedError, OwnedRRset, Security
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import DNAME


class _Aliased(msgspec.Struct, frozen=True, gc=False):
    """Base class for responses with an alias chain that ends at *target*.

    *aliases* holds the CNAMEs in order, with each DNAME before the CNAME synthesized from it.
    *proofs* are the NSEC or NSEC3 RRsets for a wildcard expansion.
    """

    aliases: tuple[OwnedRRset, ...]
    target: WireName
    proofs: tuple[OwnedRRset, ...]
    credibility: Credibility
    trusts_dname: bool = False
    block_code: int = 0

    @property
    def authority(self) -> tuple[OwnedRRset, ...]:
        """The records for the authority section."""
        return self.proofs

    def credibility_of(self, owned: OwnedRRset) -> Credibility:
        """Return the credibility of *owned*, an RRset of the answer or an alias."""
        is_dname = owned.rrset.rrtype == DNAME
        if is_dname and not self.trusts_dname and owned.security is not Security.SECURE:
            return Credibility.ADDITIONAL
        return self.credibility


class PositiveAnswer(_Aliased, frozen=True, gc=False, kw_only=True):
    """A response with the requested RRset (several for ANY), possibly after an alias chain."""

    answer: tuple[OwnedRRset, ...]


class AliasResponse(_Aliased, frozen=True, gc=False):
    """A response with only CNAME or DNAME records; *target* must be looked up next."""


class ReferralResponse(msgspec.Struct, frozen=True, gc=False):
    """A referral to the servers of *zone*, at or above the name in the question.

    *name_servers* is its NS RRset, and *glue* holds A and AAAA RRsets of these servers; *authority*
    is its DS RRset or the proofs that there is none.
    """

    zone: WireName
    name_servers: OwnedRRset
    authority: tuple[OwnedRRset, ...]
    glue: tuple[OwnedRRset, ...]


class _Negative(msgspec.Struct, frozen=True, gc=False):
    """Base class for negative answers, which may be cached for *ttl_s*. Without an SOA, *ttl_s* is
    0 (RFC 2308 section 5). *soa* is None if the SOA is missing or the server is not authoritative
    for it."""

    aliases: tuple[OwnedRRset, ...]
    target: WireName
    soa: OwnedRRset | None
    proofs: tuple[OwnedRRset, ...]
    credibility: Credibility
    ttl_s: int
    block_code: int = 0

    @property
    def authority(self) -> tuple[OwnedRRset, ...]:
        """The SOA and the proofs."""
        return self.proofs if self.soa is None else (self.soa, *self.proofs)


class NoDataResponse(_Negative, frozen=True, gc=False):
    """NODATA: *target*, the end of the alias chain, has no RRset of the requested type."""


class NxDomainResponse(_Negative, frozen=True, gc=False):
    """NXDOMAIN: neither *target*, the end of the alias chain, nor any name below it exists (RFC
    8020)."""


class NameTooLong(msgspec.Struct, frozen=True, gc=False):
    """The last of *aliases* is a DNAME that would result in a name of more than 255 octets: the
    answer is YXDOMAIN (RFC 6672 section 2.2)."""

    aliases: tuple[OwnedRRset, ...]
    proofs: tuple[OwnedRRset, ...]
    credibility: Credibility

    @property
    def authority(self) -> tuple[OwnedRRset, ...]:
        """The records for the authority section."""
        return self.proofs


class ErrorResponse(msgspec.Struct, frozen=True, gc=False):
    """The server replied with the error *rcode*. A forwarder may have stated a *reason*."""

    rcode: int
    reason: ExtendedError | None = None


class Refusal(msgspec.Struct, frozen=True, gc=False):
    """A forwarder refused to answer, possibly because it filters the name (`upstream_filter`).
    *reason* is the one that it has stated."""

    block_code: int = 0
    reason: ExtendedError | None = None


class UnusableResponse(msgspec.Struct, frozen=True, gc=False):
    """The response can't be used, for the given *reason*.

    *serves_zone*: the server is not lame and may answer for other names in the zone. *last_resort*:
    the meaning of a response with a small, well-known defect, for use if no server sends a better
    one.
    """

    reason: str
    serves_zone: bool = False
    last_resort: ClassifiedResponse | None = None


ClassifiedResponse = (
    PositiveAnswer
    | AliasResponse
    | ReferralResponse
    | NoDataResponse
    | NxDomainResponse
    | NameTooLong
    | ErrorResponse
    | Refusal
    | UnusableResponse
)


def block_code_of(classified: ClassifiedResponse) -> int:
    """Return the extended error code with which a forwarder reported that it blocked the name, or
    0."""
    return getattr(classified, "block_code", 0)
