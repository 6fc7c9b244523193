"""Talks to the identity provider.  Everything here blocks: call it in a thread.

Nothing is cached.  Logins are rare, and so each one sees the provider's keys and addresses of
today, also right after it has changed them.
"""

import json
import ssl
import time
from base64 import b64encode, urlsafe_b64encode
from collections.abc import Mapping
from dataclasses import dataclass
from hashlib import sha256
from http.client import HTTPException
from typing import Any, Final
from urllib.error import HTTPError, URLError
from urllib.parse import quote_plus, urlencode
from urllib.request import HTTPRedirectHandler, ProxyHandler, Request, build_opener

import msgspec

from dns_node import __version__
from dns_node.config.openid_section import Provider, is_on_this_machine
from dns_node.control.access.openid.people import Person, read_person

ANSWER_S: Final = 5.0
REPLY_OCTETS_MAX: Final = 1 << 20
CLOCK_DIFFERENCE_S_MAX: Final = 60
ALGORITHMS: Final = (
    "RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA",
    "Ed25519",
)  # fmt: skip
"""Only those with public keys: neither `none` nor a shared secret proves who made a token."""


class ProviderError(Exception):
    """The provider is away, or does not fit the settings; the text is a clause that says how."""


class StaleCodeError(ProviderError):
    """The provider does not accept the code: it is used up, too old, or for another login."""


class Metadata(msgspec.Struct, frozen=True):
    """A provider's description of itself (OpenID Connect Discovery section 3)."""

    issuer: str
    authorization_endpoint: str
    token_endpoint: str
    jwks_uri: str
    userinfo_endpoint: str | None = None
    token_endpoint_auth_methods_supported: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Attempt:
    """One login under way: where the browser comes back, its random values, and its end (Unix
    time)."""

    redirect_uri: str
    state: str
    nonce: str
    verifier: str
    until_ms: int


def discover(provider: Provider) -> Metadata:
    """Return the addresses of *provider*; ProviderError."""
    url = f"{provider.issuer.rstrip('/')}/.well-known/openid-configuration"
    try:
        found = msgspec.convert(_fetch(url), Metadata)
    except msgspec.ValidationError as error:
        raise ProviderError(f"{url} does not describe a provider: {error}") from None
    if found.issuer.rstrip("/") != provider.issuer.rstrip("/"):
        raise ProviderError(f"it calls itself {found.issuer[:200]!a}; set issuer to that")
    addresses = found.authorization_endpoint, found.token_endpoint, found.jwks_uri
    for each in (*addresses, found.userinfo_endpoint or found.jwks_uri):
        is_local = is_on_this_machine(each) and is_on_this_machine(provider.issuer)
        if not each.startswith(("https://", "http://") if is_local else "https://"):
            raise ProviderError(f"its address {each[:200]!a} does not use HTTPS")
    return found


def compose_login_url(provider: Provider, metadata: Metadata, attempt: Attempt) -> str:
    """Return where the browser has to go (OpenID Connect Core section 3.1.2.1, RFC 7636)."""
    challenge = urlsafe_b64encode(sha256(attempt.verifier.encode()).digest()).rstrip(b"=")
    query = {
        "response_type": "code",
        "client_id": provider.client_id,
        "redirect_uri": attempt.redirect_uri,
        "scope": " ".join(dict.fromkeys(("openid", *provider.scopes))),
        "state": attempt.state,
        "nonce": attempt.nonce,
        "code_challenge": challenge.decode(),
        "code_challenge_method": "S256",
    }
    url = metadata.authorization_endpoint
    return f"{url}{'&' if '?' in url else '?'}{urlencode(query)}"


def find_person(provider: Provider, secret: str, attempt: Attempt, code: str, now_s: int) -> Person:
    """Return who got *code* from the provider; ProviderError."""
    metadata = discover(provider)
    tokens = _redeem(provider, metadata, secret, attempt, code)
    if not isinstance(tokens.get("id_token"), str):
        raise ProviderError("it sent no ID token")
    claims = _check_signature(tokens["id_token"], _fetch(metadata.jwks_uri))
    _check_claims(claims, metadata.issuer, provider.client_id, attempt.nonce, now_s)
    person = read_person(claims, provider.name_claim, provider.groups_claim)
    if (person.name and person.groups is not None) or not metadata.userinfo_endpoint:
        return person
    # Some providers keep the ID token small (OpenID Connect Core section 5.4).
    access = {"Authorization": f"Bearer {quote_plus(str(tokens.get('access_token')), '~+/=')}"}
    more = _fetch(metadata.userinfo_endpoint, access)
    if more.get("sub") != claims["sub"]:
        raise ProviderError("its user information is about somebody else than its ID token")
    return read_person(more | claims, provider.name_claim, provider.groups_claim)


def _redeem(
    provider: Provider, metadata: Metadata, secret: str, attempt: Attempt, code: str
) -> dict[str, Any]:
    """Return the tokens for *code* (RFC 6749 sections 2.3.1 and 4.1.3)."""
    form = {
        "grant_type": "authorization_code",
        "code": code,
        "redirect_uri": attempt.redirect_uri,
        "code_verifier": attempt.verifier,
    }
    methods, headers = metadata.token_endpoint_auth_methods_supported, {}
    if not secret:
        form["client_id"] = provider.client_id
    elif "client_secret_post" in methods and "client_secret_basic" not in methods:
        form |= {"client_id": provider.client_id, "client_secret": secret}
    else:
        pair = f"{quote_plus(provider.client_id)}:{quote_plus(secret)}"
        headers["Authorization"] = f"Basic {b64encode(pair.encode()).decode()}"
    return _fetch(metadata.token_endpoint, headers, urlencode(form).encode())


def _check_signature(token: str, keys: Any) -> dict[str, Any]:
    """Return the claims of an ID token that was signed with one of *keys*."""
    from joserfc import jwk, jws, jwt
    from joserfc.errors import JoseError

    registry = jws.JWSRegistry(algorithms=ALGORITHMS, strict_check_header=False)
    try:
        signing = [key for key in keys["keys"] if key.get("use", "sig") == "sig"]
        known = jwk.KeySet.import_key_set({"keys": signing})
        return jwt.decode(token, known, registry=registry).claims
    except (JoseError, ValueError, TypeError, KeyError, AttributeError) as error:
        why = str(error).rstrip(": ")[:200]
        raise ProviderError(f"its keys don't confirm its ID token: {why!a}") from None


def _check_claims(
    claims: dict[str, Any], issuer: str, client_id: str, nonce: str, now_s: int
) -> None:
    """Return if the ID token is for this login (OpenID Connect Core section 3.1.3.7)."""
    from joserfc.errors import JoseError
    from joserfc.jwt import JWTClaimsRegistry

    wanted = JWTClaimsRegistry(
        now_s,
        CLOCK_DIFFERENCE_S_MAX,
        iss={"essential": True, "value": issuer},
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
        is_late = any(word in str(error) for word in ("expired", "iat", "nbf"))
        cure = "; compare its clock with the node's" if is_late else ""
        raise ProviderError(f"its ID token is not valid: {error}{cure}") from None


class _NoRedirects(HTTPRedirectHandler):
    """A redirect would take the client secret to another server."""

    def redirect_request(self, *arguments: Any) -> None:
        """Follow none."""


def _fetch(
    url: str, headers: Mapping[str, str] | None = None, form: bytes | None = None
) -> dict[str, Any]:
    """Return the JSON object at *url*; ProviderError."""
    own = {"Accept": "application/json", "User-Agent": f"dns-node/{__version__}"}
    opener = build_opener(_NoRedirects, ProxyHandler({} if is_on_this_machine(url) else None))
    end_s, octets = time.monotonic() + ANSWER_S, b""
    try:
        request = Request(url, form, {**own, **(headers or {})})  # noqa: S310  # `discover` checks
        try:
            reply = opener.open(request, timeout=ANSWER_S)
        except HTTPError as error:
            reply = error
        with reply:
            while len(octets) <= REPLY_OCTETS_MAX and (part := reply.read1(65_536)):
                octets += part
                if time.monotonic() > end_s:
                    raise TimeoutError
    except (OSError, HTTPException, ValueError) as error:
        raise ProviderError(_reason(error)) from None
    return _read_reply(url, reply.status, octets)


def _read_reply(url: str, status: int, octets: bytes) -> dict[str, Any]:
    try:
        found = json.loads(octets)
    except (ValueError, RecursionError):
        found = None
    if not isinstance(found, dict):
        what = "no JSON object" if status == 200 else f"status {status}"
        raise ProviderError(f"{url[:200]} answers with {what}")
    if status == 200:
        return found
    error = found.get("error")
    if error in ("invalid_client", "unauthorized_client"):
        raise ProviderError("it does not accept the client id and the client secret")
    said = str(found.get("error_description") or error or "")[:200]
    kind = StaleCodeError if error == "invalid_grant" else ProviderError
    raise kind(f"{url[:200]} answers with status {status}{f', {said!a}' if said else ''}")


def _reason(error: Exception) -> str:
    cause = error.reason if isinstance(error, URLError) else error
    if isinstance(cause, TimeoutError):
        return f"it does not answer within {ANSWER_S:g} s"
    if isinstance(cause, ssl.SSLCertVerificationError):
        return f"the node does not trust its certificate: {cause.verify_message.rstrip('.')}"
    return f"it can't be reached: {getattr(cause, 'strerror', None) or cause}"
