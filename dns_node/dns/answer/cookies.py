"""Server cookies (RFC 7873) in the interoperable format of RFC 9018.

A server cookie consists of the version (1), three zero octets, a timestamp (u32, seconds) and a
SipHash-2-4 of the client cookie, these eight octets and the client's address.  The hash key is a
cluster-wide secret, so every node can verify the cookies of the other nodes.
"""

import hmac
from typing import Final

import msgspec
from siphash24 import siphash24

CLIENT_COOKIE_SIZE_OCTETS: Final = 8
COOKIES_SIZE_OCTETS: Final = 24
"""Client cookie and server cookie together: the length of each COOKIE option that we send."""

SECRET_SIZE_OCTETS: Final = 16

AGE_S_MAX: Final = 3600
FUTURE_S_MAX: Final = 300
"""A server cookie is valid from five minutes before its timestamp (to allow for clock skew) until
an hour after it (RFC 9018 section 4.3)."""

RENEWAL_AGE_S: Final = 1800
"""Age after which a valid cookie is replaced by a new one in the reply."""

_VERSION: Final = b"\x01\0\0\0"


class CookieSecrets(msgspec.Struct, frozen=True):
    """The server cookie secrets, 16 octets each.

    *making* is the current secret, which generates new cookies; it is empty if cookies are
    disabled.  *others* are the next and the previous secret, whose cookies are accepted too.
    """

    making: bytes = b""
    others: tuple[bytes, ...] = ()

    def __bool__(self) -> bool:
        return bool(self.making)


NO_SECRETS: Final = CookieSecrets()


def make_server_cookie(client_cookie: bytes, address: bytes, now_s: int, secret: bytes) -> bytes:
    """Return the 16 octets of a server cookie that is made at *now_s* (Unix time) for the client
    at *address* (4 or 16 octets)."""
    head = _VERSION + (now_s & 0xFFFF_FFFF).to_bytes(4, "big")
    digest: bytes = siphash24(client_cookie + head + address, key=secret).digest()
    return head + digest


def answer_cookie(
    option: bytes, address: bytes, now_s: int, secrets: CookieSecrets
) -> tuple[bytes, bool]:
    """Return the COOKIE option data for the reply, and whether the query's server cookie was valid.

    *option* is the query's option data, which must be well-formed (RFC 7873 section 5.2.2).  A
    valid cookie is echoed if it is at most half an hour old and uses the current secret; otherwise
    the client gets a new one (RFC 9018 section 4.3).
    """
    age_s, uses_current_secret = _verify(option, address, now_s, secrets)
    if uses_current_secret and age_s is not None and age_s <= RENEWAL_AGE_S:
        return option, True
    client_cookie = option[:CLIENT_COOKIE_SIZE_OCTETS]
    fresh = make_server_cookie(client_cookie, address, now_s, secrets.making)
    return client_cookie + fresh, age_s is not None


def _verify(
    option: bytes, address: bytes, now_s: int, secrets: CookieSecrets
) -> tuple[int | None, bool]:
    """Return the age of the server cookie in *option* (None if it is missing or invalid), and
    whether it was generated with the current secret.

    The three reserved octets are covered by the hash and may have any value (RFC 9018 section 4.2).
    """
    if len(option) != COOKIES_SIZE_OCTETS or option[8] != 1:
        return None, False
    # Serial number arithmetic (RFC 1982): the time has 32 bits.
    age_s = (now_s - int.from_bytes(option[12:16], "big")) & 0xFFFF_FFFF
    if age_s >= 0x8000_0000:
        age_s -= 0x1_0000_0000
    if not -FUTURE_S_MAX <= age_s <= AGE_S_MAX:
        return None, False
    hashed, received = option[:16] + address, option[16:]
    for secret in (secrets.making, *secrets.others):
        if hmac.compare_digest(siphash24(hashed, key=secret).digest(), received):
            return age_s, secret is secrets.making
    return None, False
