"""The numbers inside an OPT record: EDNS options and extended errors (IANA)."""

from typing import Final

# Options.
NSID: Final = 3
CLIENT_SUBNET: Final = 8
EXPIRE: Final = 9
COOKIE: Final = 10
TCP_KEEPALIVE: Final = 11
PADDING: Final = 12
EDE: Final = 15

# Info codes of extended errors (RFC 8914 section 4).
OTHER_ERROR: Final = 0
UNSUPPORTED_DNSKEY_ALGORITHM: Final = 1
UNSUPPORTED_DS_DIGEST_TYPE: Final = 2
STALE_ANSWER: Final = 3
FORGED_ANSWER: Final = 4
DNSSEC_INDETERMINATE: Final = 5
DNSSEC_BOGUS: Final = 6
SIGNATURE_EXPIRED: Final = 7
SIGNATURE_NOT_YET_VALID: Final = 8
DNSKEY_MISSING: Final = 9
RRSIGS_MISSING: Final = 10
NO_ZONE_KEY_BIT_SET: Final = 11
NSEC_MISSING: Final = 12
CACHED_ERROR: Final = 13
NOT_READY: Final = 14
BLOCKED: Final = 15
CENSORED: Final = 16
FILTERED: Final = 17
PROHIBITED: Final = 18
STALE_NXDOMAIN_ANSWER: Final = 19
NOT_AUTHORITATIVE: Final = 20
NOT_SUPPORTED: Final = 21
NO_REACHABLE_AUTHORITY: Final = 22
NETWORK_ERROR: Final = 23
INVALID_DATA: Final = 24
SIGNATURE_EXPIRED_BEFORE_VALID: Final = 25
UNSUPPORTED_NSEC3_ITERATIONS_VALUE: Final = 27
SYNTHESIZED: Final = 29
INVALID_QUERY_TYPE: Final = 30
NEGATIVE_TRUST_ANCHOR: Final = 33

BLOCKING_CODES: Final = frozenset((FORGED_ANSWER, BLOCKED, CENSORED, FILTERED))
"""Info codes that mark a reply as replaced by a policy."""

BOGUS_CODES: Final = frozenset(range(DNSSEC_BOGUS, NSEC_MISSING + 1))
"""The info codes that say that validation failed."""
