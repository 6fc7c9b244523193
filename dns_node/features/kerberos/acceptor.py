"""Accepts Kerberos tickets and signs with the resulting contexts, through the optional library
`gssapi`. A server needs only its keytab for that, and never contacts the KDC."""

import os
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from dns_node.diagnostics.printable import printable
from dns_node.features.kerberos.keytab import KerberosError
from dns_node.service.access.principals import is_principal
from dns_node.wire.codes import BADSIG
from dns_node.wire.rrset import WireName
from dns_node.wire.tsig import Tsig, TsigError, compose_tsig

REPLAY_CACHE: Final = "kerberos.rcache"
"""The file in the data directory in which Kerberos remembers the tokens of the last minutes."""
PRINCIPAL_OCTETS_MAX: Final = 255
_MAC_OCTETS_MAX: Final = 64
"""An upper bound on the size of a MIC token, for all encryption types of Kerberos."""
_KERBEROS: Final = ("1.2.840.113554.1.2.2", "1.2.840.48018.1.2.2")
"""The identifiers of the mechanism: the standard one, and the one that Windows offers first."""
_SPNEGO: Final = "1.3.6.1.5.5.2"
_KEY_ERRORS: Final = ("keytab", "key table", "decrypt", "clock skew", "not yet valid")
"""Words in the errors of Kerberos that point to this node's keytab or clock. The numeric codes
can't be used, because SPNEGO replaces them."""


class MismatchError(KerberosError):
    """A ticket does not fit this node's keytab or clock."""


def load_library() -> Any:
    """Return the low-level interface of `gssapi`. Raises KerberosError if it is not installed."""
    try:
        from gssapi import raw
    except ImportError as error:
        what = f"the Python package gssapi can't be loaded ({error})"
        raise KerberosError(f"{what}; docs/guides/kerberos.md says how to install it") from None
    return raw


@dataclass(frozen=True, slots=True)
class Context:
    """An established security context, which serves as the TSIG key *name* (see `tsig.Key`) of
    *principal*. *lifetime_s* is what remained of the ticket's lifetime at the start."""

    name: WireName
    algorithm: WireName
    principal: str
    lifetime_s: int
    handle: Any

    @property
    def signature_octets(self) -> int:
        """An upper bound on the size of the TSIG record of a reply."""
        return len(compose_tsig(Tsig(self.name, self.algorithm, 0, 0, bytes(_MAC_OCTETS_MAX), 0)))

    def compute_mac(self, octets: bytes) -> bytes:
        """Return the MIC token for *octets* (RFC 3645 section 5.1)."""
        return bytes(load_library().get_mic(self.handle, octets))

    def check_mac(self, octets: bytes, mac: bytes) -> bool:
        """Raise TsigError unless *mac* is a MIC token for *octets*; return True."""
        gss = load_library()
        try:
            gss.verify_mic(self.handle, octets, mac)
        except gss.GSSError as error:
            # Other errors only say that a valid token is repeated or out of order, as happens over
            # UDP. The cluster applies a repeated update only once.
            if error.routine_code or error.calling_code:
                raise TsigError("the signature is wrong", BADSIG) from None
        return True


def accept(
    keytab: str, data_dir: Path, name: WireName, algorithm: WireName, token: bytes
) -> tuple[Context, bytes]:
    """Return the context that the client's *token* establishes as the key *name*, and the token for
    the reply. Raises KerberosError.

    Kerberos needs one round, also within SPNEGO. Negotiations that need more are refused, so
    nothing is kept for a client that has not authenticated.
    """
    gss = load_library()
    store = {
        b"keytab": b"FILE:" + os.fsencode(keytab),
        b"rcache": b"file2:" + os.fsencode(data_dir / REPLAY_CACHE),
    }
    mechanisms = [gss.OID.from_int_seq(each) for each in (*_KERBEROS, _SPNEGO)]
    try:
        credentials = gss.acquire_cred_from(store, mechs=mechanisms, usage="accept").creds
        result = gss.accept_sec_context(token, credentials)
        if result.more_steps or result.mech.dotted_form not in _KERBEROS:
            raise KerberosError("the client did not begin with a Kerberos ticket")
        principal = _parse_principal(gss.display_name(result.initiator_name).name)
    except gss.GSSError as error:
        text = printable(_describe(error))
        is_mismatch = any(word in text.lower() for word in _KEY_ERRORS)
        raise (MismatchError if is_mismatch else KerberosError)(text) from None
    except UnicodeDecodeError:  # The text of the library's error repeats names from the ticket.
        raise KerberosError("the ticket is malformed") from None
    context = Context(name, algorithm, principal, result.lifetime or 0, result.context)
    return context, result.token or b""


def _parse_principal(octets: bytes) -> str:
    principal = octets.decode(errors="surrogateescape")
    if principal.startswith("WELLKNOWN/"):
        raise KerberosError("anonymous tickets are not accepted")
    if len(octets) > PRINCIPAL_OCTETS_MAX or not is_principal(principal):
        raise KerberosError("the name of the principal is too long, or has special characters")
    return principal


def _describe(error: Any) -> str:
    """Return the most specific text of the GSSError *error*."""
    texts = error.get_all_statuses(error.min_code, False) if error.min_code else []
    if not texts or texts[0] in ("Success", "Unknown error"):
        texts = error.get_all_statuses(error.maj_code, True)
    return "; ".join(texts)[:300].rstrip(".")
