"""The period in which a signature is valid (RFC 4034 section 3.1.5), and when it is replaced."""

from typing import Final, NamedTuple, Self

from msgspec import Struct

BACKDATED_S: Final = 3600
"""How long before it is made a signature becomes valid, for validators whose clocks are slow."""
AGREED_MS: Final = 300_000
"""Clocks that differ by less than this agree; every wait of a key rollover has such a margin."""
VALID_S_MAX: Final = 100 * 86_400
"""A signature that has more time left than this was made while a clock was ahead."""

_MODULUS: Final = 1 << 32


class SigningTime(Struct, frozen=True):
    """The cluster time *ms*, and how far it can be trusted. All times are Unix times.

    The right time may be anything from *earliest_ms* to *latest_ms*, so signatures must be valid
    throughout. *is_disputed* means that the members' clocks disagree, and no majority says which
    is right. *jumped_ms* is the cluster time right after it last jumped, or 0; times that were
    noted before that can't be compared with *ms*.
    """

    ms: int
    earliest_ms: int
    latest_ms: int
    is_disputed: bool = False
    jumped_ms: int = 0

    @classmethod
    def at(cls, ms: int) -> Self:
        """Return the time *ms*, of which there is no doubt."""
        return cls(ms, ms, ms)

    @property
    def s(self) -> int:
        """The cluster time in seconds."""
        return self.ms // 1000

    def continues(self, earlier: Self) -> bool:
        """Return whether only time has passed since *earlier*: the clock has not jumped, and the
        times that may be right have moved along with it."""
        passed_ms = self.ms - earlier.ms
        moved_ms = self.earliest_ms - earlier.earliest_ms, self.latest_ms - earlier.latest_ms
        is_near = all(abs(each - passed_ms) <= AGREED_MS for each in moved_ms)
        return is_near and (self.is_disputed, self.jumped_ms) == (
            earlier.is_disputed,
            earlier.jumped_ms,
        )


class Period(NamedTuple):
    """The first and the last second of a signature's validity, as Unix times."""

    inception_s: int
    expiration_s: int

    def compose(self) -> bytes:
        """Return the Signature Expiration and Signature Inception fields of an RRSIG record."""
        expiration, inception = self.expiration_s % _MODULUS, self.inception_s % _MODULUS
        return expiration.to_bytes(4, "big") + inception.to_bytes(4, "big")


def parse_period(signature: bytes, now_s: int) -> Period:
    """Return the period of the RRSIG record with the rdata *signature*. Its times are stored modulo
    2^32; the expiration is taken to lie within 68 years of *now_s*."""
    expiration = int.from_bytes(signature[8:12], "big")
    inception = int.from_bytes(signature[12:16], "big")
    expiration_s = now_s + (expiration - now_s + _MODULUS // 2) % _MODULUS - _MODULUS // 2
    return Period(expiration_s - (expiration - inception) % _MODULUS, expiration_s)


class Lifetime(Struct, frozen=True):
    """The validity period of signatures (*valid_s*), and how long before expiry they are renewed
    (*renew_s*)."""

    valid_s: int
    renew_s: int

    def period(self, now: SigningTime, jitter: int) -> Period:
        """Return the period of a signature that is made *now*. The random number *jitter* shortens
        it a little, so that a large zone is not renewed all at once."""
        shortened_s = jitter % ((self.valid_s - self.renew_s) // 5)
        return Period(
            max(0, now.earliest_ms // 1000 - BACKDATED_S),
            now.latest_ms // 1000 + self.valid_s - shortened_s,
        )

    def is_due(self, signature: bytes, now: SigningTime) -> bool:
        """Return whether the RRSIG record with the rdata *signature* has to be replaced: it is not
        valid yet, expires soon, or could be replayed for too long."""
        latest_s = now.latest_ms // 1000
        inception_s, expiration_s = parse_period(signature, latest_s)
        if inception_s > now.earliest_ms // 1000:
            return True
        return not self.renew_s < expiration_s - latest_s <= VALID_S_MAX
