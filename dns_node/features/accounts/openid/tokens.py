"""Verifies the identity provider's signed tokens.  No I/O; joserfc is imported on first use."""

import json
from base64 import urlsafe_b64decode
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Final

lazy from joserfc import jwk, jws, jwt
lazy from joserfc.errors import ClaimError, JoseError
lazy from joserfc.jwt import JWTClaimsRegistry

from dns_node.features.accounts.openid.errors import ProviderError, SetupError

CLOCK_DIFFERENCE_S_MAX: Final = 60
ALGORITHMS: Final = (
    "RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA",
    "Ed25519",
)  # fmt: skip
"""Accepted signature algorithms, all public-key: neither `none` nor a shared secret proves who
issued a token."""

HEADER_OCTETS_MAX: Final = 65_536
"""Maximum size of a token's header. It is large because a header may contain a chain of
certificates (RFC 7515 section 4.1.6)."""

_KEY_MEMBERS: Final = ("kty", "alg", "n", "e", "crv", "x", "y")
_GOOGLE: Final = "https://accounts.google.com"


def check_signature(token: str, key_set: Mapping[str, Any]) -> dict[str, Any]:
    """Verify the signature of *token* and return its claims. Raises ProviderError unless it was
    signed with a key in *key_set*.

    Every signing key is tried, since `kid` is optional and need not be unique. Keys that can't be
    read are ignored (RFC 7517 section 5).
    """
    header = _read_header(token)
    keys = _signing_keys(key_set)
    if not keys:
        raise SetupError("it publishes no signing key at its jwks_uri; give it an RSA signing key")
    registry = jws.JWSRegistry(algorithms=ALGORITHMS, strict_check_header=False)
    registry.max_header_length = HEADER_OCTETS_MAX
    name = header.get("kid")
    why = f"none of its {len(keys)} published keys matches"
    if name is not None:
        why = f"it does not publish the key {str(name)[:80]!a} that signed it"
    for key in keys:
        try:
            known = jwk.import_key(
                {member: key[member] for member in _KEY_MEMBERS if member in key}
            )
            return jwt.decode(token, known, registry=registry).claims
        except (JoseError, ValueError, TypeError, KeyError) as error:
            if name is not None and key.get("kid") == name:
                why = f"its key {str(name)[:80]!a} does not match ({_describe(error)})"
    raise ProviderError(f"the signature of its token can't be verified: {why}")


def _read_header(token: str) -> dict[str, Any]:
    """Return the token's header.  Raises ProviderError if it is malformed or its algorithm is not
    accepted."""
    parts, header = token.split("."), None
    if len(parts) == 5:
        raise SetupError("it encrypts its tokens; switch off token encryption for this client")
    with suppress(ValueError, RecursionError):
        header = json.loads(urlsafe_b64decode(parts[0] + "=="))
    if len(parts) != 3 or not isinstance(header, dict):
        raise ProviderError("its token is not a signed JWT")
    if (algorithm := header.get("alg")) not in ALGORITHMS:
        raise SetupError(
            f"it signs its tokens with {str(algorithm)[:20]!a}, which is not accepted; give this "
            "client a signing key for RS256 or ES256 there"
        )
    return header


def _signing_keys(key_set: Mapping[str, Any]) -> list[dict[str, Any]]:
    def may_verify(key: Any) -> bool:
        if not isinstance(key, dict) or key.get("use") not in (None, "", "sig"):
            return False
        operations = key.get("key_ops")
        return not isinstance(operations, list) or "verify" in operations

    keys = key_set.get("keys")
    found = filter(may_verify, keys if isinstance(keys, list) else ())
    # Some providers write null or "" for the members that a key does not have.
    return [{member: value for member, value in key.items() if value} for key in found]


def _describe(error: Exception) -> str:
    if isinstance(error, KeyError):
        return f"{str(error)[:40]} is missing or not supported"
    return ascii(str(error).rstrip(": ")[:120])


def check_claims(
    claims: dict[str, Any], issuer: str, client_id: str, nonce: str, now_s: int
) -> None:
    """Raise ProviderError unless the ID token's *claims* are valid for this login (OpenID Connect
    Core section 3.1.3.7)."""
    bare = issuer.rstrip("/")
    spellings = (
        issuer,
        bare,
        f"{bare}/",
        bare.removeprefix("https://") if bare == _GOOGLE else bare,
    )
    if (named := claims.get("iss")) not in spellings:
        raise SetupError(
            f"its ID token names the issuer {str(named)[:200]!a}; browsers and nodes must reach it "
            "at the same address, which has to be the issuer in openid.provider"
        )
    if "nonce" not in claims:
        raise SetupError(
            "its ID token has no nonce; configure it to include the nonce for this client"
        )
    wanted = JWTClaimsRegistry(
        now_s,
        CLOCK_DIFFERENCE_S_MAX,
        sub={"essential": True},
        aud={"essential": True, "value": client_id},
        azp={"value": client_id},
        nonce={"essential": True, "value": nonce},
        exp={"essential": True},
        iat={"essential": True},
    )
    try:
        wanted.validate(claims)
    except JoseError as error:
        hint = ""
        claim = error.claim if isinstance(error, ClaimError) else ""
        if claim in ("exp", "iat", "nbf"):
            hint = "; compare its clock with the node's"
        elif claim in ("aud", "azp"):
            audience = str(claims.get("azp") or claims.get("aud"))[:200]
            hint = f"; it is for {audience!a}, and client_id is {client_id!a}"
        raise ProviderError(f"its ID token is not valid: {error}{hint}") from None
