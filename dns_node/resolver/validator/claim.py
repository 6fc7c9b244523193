"""The input of a validation, the records that it asks for, and its result.

A validation is a generator.  It gets a `Claim` (the classified response to one question), yields a
`Wanted` for each record that it requires, is sent the `Claim` that answers it (None when no server
does), and returns a `ValidationResult`::

    validation = validator.validate(claim, budget, now_s)
    need = next(validation)                      # StopIteration: its value is the result
    need = validation.send(claim_or_none)        # again, until StopIteration

How to answer a `Wanted`, which is always for a DS or a DNSKEY:

* Ask the servers of the zone for a DNSKEY, and those of the parent zone for a DS.  `Claim.zone`
  says whose servers answered.  Do not validate the answer first, and do not follow aliases.
* The DS part of a referral answers a need for a DS: the DS RRset as `answer`, or else the NSEC and
  NSEC3 RRsets as `authority` with rcode 0, and the zone whose servers sent the referral as `zone`.
* So does an entry of the RRset cache.  SECURE entries are not checked again.
* With `Wanted.is_fresh`, a server has to be asked.

The generator raises `BudgetExceeded` when the question's budget is used up; nothing is cached
then.  (Other failures of a zone are cached for a while.)
"""

from collections.abc import Generator

import msgspec

from dns_node.resolver.question import ExtendedError, OwnedRRset, Question, Security
from dns_node.resolver.trace import RawLine
from dns_node.wire.codes import NOERROR
from dns_node.wire.rrset import WireName


class Claim(msgspec.Struct, frozen=True, gc=False):
    """A server's response to *question*, not yet validated.

    - *answer*: the alias chain from ``question.qname`` in order (CNAMEs, each DNAME before the
      CNAME synthesized from it), then the requested RRset. With YXDOMAIN, it ends with the DNAME
      that makes the name too long (RFC 6672 section 2.2).
    - *authority*: the SOA, NSEC and NSEC3 RRsets. Each RRset has its RRSIGs in `RRset.signatures`.
    - *zone*: the zone whose servers responded, or None if unknown. The answer of a forwarder may
      come from several zones.
    - *is_open*: the answer is an alias chain whose target is looked up separately. Otherwise, an
      answer without the requested type is negative and needs proofs, as does an open answer without
      any alias.
    - *said_s*: the time of the response, from which its TTLs count; None for now.
    """

    question: Question
    rcode: int
    answer: tuple[OwnedRRset, ...] = ()
    authority: tuple[OwnedRRset, ...] = ()
    zone: WireName | None = None
    is_open: bool = False
    said_s: float | None = None

    def at(self, now_s: float) -> Claim | None:
        """Return this response with its TTLs reduced to what remains at *now_s*, or None if one has
        expired."""
        if self.said_s is None or not self.answer + self.authority:
            return self
        age_s = max(0, int(now_s - self.said_s))
        if not age_s:
            return self
        if any(owned.rrset.ttl_s <= age_s for owned in self.answer + self.authority):
            return None
        answer = tuple(_aged(owned, age_s) for owned in self.answer)
        authority = tuple(_aged(owned, age_s) for owned in self.authority)
        return msgspec.structs.replace(self, answer=answer, authority=authority, said_s=None)


def _aged(owned: OwnedRRset, age_s: int) -> OwnedRRset:
    rrset = msgspec.structs.replace(owned.rrset, ttl_s=owned.rrset.ttl_s - age_s)
    return msgspec.structs.replace(owned, rrset=rrset)


class Wanted(msgspec.Struct, frozen=True, gc=False):
    """A request for the DS or DNSKEY RRset that the validation needs next. *is_fresh*: bypass the
    cache and query a server."""

    question: Question
    is_fresh: bool = False


class ValidationResult(msgspec.Struct, frozen=True, gc=False):
    """The result of a validation.

    - *security*: the overall status. Nothing in a BOGUS result may be used.
    - *answer*, *authority*: the sections of the claim, with the security status of each RRset and
      without unneeded records. A SECURE RRset keeps only the accepted signatures, and its TTL is
      capped at their expiry (RFC 4035 section 5.3.3).
    - *rcode*: the rcode of the claim, except that NXDOMAIN becomes NOERROR if the proofs show that
      the name exists.
    - *denial_zone*: the zone whose NSEC or NSEC3 records securely proved a negative answer.
    - *errors*: the reasons for a status other than SECURE. *steps*: lines for the `WHY` trace.
    """

    security: Security
    answer: tuple[OwnedRRset, ...] = ()
    authority: tuple[OwnedRRset, ...] = ()
    errors: tuple[ExtendedError, ...] = ()
    rcode: int = NOERROR
    denial_zone: WireName | None = None
    steps: tuple[RawLine, ...] = ()


class SynthesizedAnswer(msgspec.Struct, frozen=True, gc=False):
    """An answer from cached NSEC or NSEC3 records (RFC 8198).

    *answer* holds the RRset expanded from a wildcard, nothing in a negative answer; *ttl_s* is how
    long the whole may be cached.  Everything is SECURE.  *target* is the name to continue with
    after an alias.
    """

    rcode: int
    answer: tuple[OwnedRRset, ...]
    authority: tuple[OwnedRRset, ...]
    ttl_s: int
    target: WireName | None = None


type Validating[T] = Generator[Wanted, Claim | None, T]
"""A step of a validation that returns a T."""
