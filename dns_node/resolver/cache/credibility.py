"""How credible data is, depending on its source (RFC 2181 section 5.4.1)."""

from enum import IntEnum


class Credibility(IntEnum):
    """From the least to the most credible.  Data replaces cached data of the same or lower
    credibility.

    Data below ANSWER is only used to find servers and never sent to clients.
    """

    HINT = 0
    """A root server from the configuration."""
    ADDITIONAL = 1
    """The NS RRset or glue of a referral."""
    ANSWER = 2
    """From the answer section of a server that is not authoritative for the name: a resolver, or a
    server asked about an alias that leads to another zone."""
    AUTHORITY = 3
    """From the authority section of an authoritative answer, or DS records and their proofs in a
    referral."""
    AUTHORITATIVE = 4
    """The RRset for the question itself in an authoritative answer."""
