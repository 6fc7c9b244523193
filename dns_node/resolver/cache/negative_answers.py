"""Cache values for negative answers (RFC 2308) and resolution failures (RFC 9520)."""

from typing import Final

import msgspec

from dns_node.resolver.question import ExtendedError, OwnedRRset, Question, Security
from dns_node.wire.rrset import WireName

WHOLE_NAME: Final = 0
"""The value of `NegativeAnswer.rrtype` for a name that does not exist; no type has this number."""

PROOFS_SIZE_OCTETS_MAX: Final = 4096
"""Maximum size of a cached negative answer, including its NSEC or NSEC3 records."""


class NegativeAnswer(msgspec.Struct, frozen=True, gc=False):
    """A cached negative answer for *owner*: NODATA for *rrtype*, or NXDOMAIN if *rrtype* is
    WHOLE_NAME.

    *authority* holds the SOA, then the proofs.
    """

    owner: WireName
    rrtype: int
    authority: tuple[OwnedRRset, ...]
    security: Security = Security.INDETERMINATE

    @property
    def is_nxdomain(self) -> bool:
        """Whether the whole name does not exist."""
        return self.rrtype == WHOLE_NAME


class ResolutionFailure(msgspec.Struct, frozen=True, gc=False):
    """A cached failure to resolve *question*, which prevents retries for a while."""

    question: Question
    errors: tuple[ExtendedError, ...] = ()
