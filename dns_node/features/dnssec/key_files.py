"""Private keys of zones as other nameservers write them.

BIND has a ``K….private`` file for each key, with lines like ``PrivateKey: …`` and the times at
which it is used; ``pdnsutil export-zone-key`` prints the same without times.  Knot DNS has PEM
files.
"""

import base64
import binascii
import re
from calendar import timegm
from collections.abc import Mapping
from time import strptime
from typing import Any, Final

import msgspec
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives.asymmetric import rsa
from OpenSSL import crypto

from dns_node.dns.dnssec.keys import RSA_HASHES
from dns_node.dns.dnssec.signing import IMPORTED_ALGORITHMS, SigningKey, pair_of, read_key

_PEM: Final = re.compile(r"-----BEGIN [A-Z ]*PRIVATE KEY-----.*?-----END [^\n]*", re.DOTALL)
_START: Final = "Private-key-format:"
_RSA_FIELDS: Final = (
    "Prime1", "Prime2", "PrivateExponent", "Exponent1", "Exponent2", "Coefficient",
    "PublicExponent", "Modulus",
)  # fmt: skip


class FoundKey(msgspec.Struct, frozen=True):
    """A key that is active from *begin_s* until *end_s* (Unix time). A *begin_s* of None means that
    it is never activated; an *end_s* of None, that it never expires."""

    pair: SigningKey
    begin_s: int | None = 0
    end_s: int | None = None

    def signs_at(self, now_s: int) -> bool:
        """Return whether the key is active at *now_s*."""
        has_begun = self.begin_s is not None and self.begin_s <= now_s
        return has_begun and (self.end_s is None or now_s < self.end_s)


def parse_key_files(text: str) -> list[FoundKey]:
    """Return the private keys in *text*, which may be several files one after the other.  Raises
    ValueError, which says why, if there is none or one can't be used."""
    found = [FoundKey(pair_of(_load_pem(pem))) for pem in _PEM.findall(text)]
    found += [_parse_key(read_fields(part)) for part in text.split(_START)[1:]]
    if not found:
        raise ValueError("there is no private key of BIND, Knot DNS or PowerDNS")
    return found


def _load_pem(text: str) -> Any:
    # GnuTLS, and so Knot DNS, writes many keys of elliptic curves with an octet too many or too
    # few.  OpenSSL reads them, and cryptography does not.
    try:
        return crypto.load_privatekey(crypto.FILETYPE_PEM, text.encode(), b"").to_cryptography_key()
    except crypto.Error, UnsupportedAlgorithm:
        raise ValueError("the PEM key is encrypted, damaged, or of an unknown kind") from None


def read_fields(text: str) -> dict[str, str]:
    """Return the values of the ``Name: value`` lines in one of BIND's key files."""
    parts = (line.partition(":") for line in text.splitlines())
    return {name.strip(): value.strip() for name, _, value in parts}


def _parse_key(fields: Mapping[str, str]) -> FoundKey:
    """Return the key described by the *fields* of a BIND private key file."""
    algorithm = fields.get("Algorithm", "").partition(" ")[0]
    if algorithm not in map(str, IMPORTED_ALGORITHMS.values()):
        known = ", ".join(f"{number} ({name})" for name, number in IMPORTED_ALGORITHMS.items())
        raise ValueError(
            f"it has the algorithm {algorithm or '?'}, and only {known} can be used. "
            "Roll the zone over to one of them on the old server, then import the new keys"
        )
    try:
        if int(algorithm) in RSA_HASHES:
            p, q, d, dmp1, dmq1, iqmp, e, n = (
                int.from_bytes(base64.b64decode(fields[name], validate=True), "big")
                for name in _RSA_FIELDS
            )
            public = rsa.RSAPublicNumbers(e, n)
            numbers = rsa.RSAPrivateNumbers(p, q, d, dmp1, dmq1, iqmp, public)
            pair = pair_of(numbers.private_key(), rsa_algorithm=int(algorithm))
        else:
            secret = base64.b64decode(fields["PrivateKey"], validate=True)
            pair = read_key(int(algorithm), secret)
    except KeyError, binascii.Error:
        raise ValueError("the private part is missing or damaged") from None
    times = read_times(fields)
    ends = [times[name] for name in ("Inactive", "Revoke", "Delete") if name in times]
    return FoundKey(pair, times.get("Activate") if times else 0, min(ends, default=None))


_TIMES: Final = ("Created", "Publish", "Activate", "Revoke", "Inactive", "Delete")


def read_times(fields: Mapping[str, str]) -> dict[str, int]:
    """Return the Unix times among a key's *fields*; raises ValueError if one is invalid."""
    return {name: _read_time(value) for name, value in fields.items() if name in _TIMES}


def _read_time(text: str) -> int:
    return timegm(strptime(text[:14], "%Y%m%d%H%M%S"))
