"""HTTP client for the identity provider.  All functions block: call them in a thread.

Nothing is cached.  Logins are rare, so each one fetches the provider's current keys and endpoints,
and works even right after they have changed.
"""

import json
import re
import ssl
from base64 import b64encode, urlsafe_b64encode
from collections.abc import Mapping
from dataclasses import dataclass
from hashlib import sha256
from typing import Any, Final
from urllib.parse import quote_plus, urlencode

import msgspec

from dns_node.config.openid_section import Provider, is_on_this_machine
from dns_node.diagnostics.decoding_errors import describe_decoding_error
from dns_node.features.accounts.openid.errors import (
    ClientRefusedError,
    ProviderError,
    StaleCodeError,
)
from dns_node.features.accounts.openid.people import Person, read_person
from dns_node.features.accounts.openid.tokens import check_claims, check_signature
from dns_node.system.world import World
from dns_node.transports.http.client import FetchError, describe_proxy, fetch

ANSWER_S: Final = 5.0
REPLY_OCTETS_MAX: Final = 1 << 20

_JWT: Final = re.compile(rb"[\w-]+(?:\.[\w-]*){2,4}\s*")


class Metadata(msgspec.Struct, frozen=True):
    """The provider's discovery document (OpenID Connect Discovery section 3)."""

    issuer: str
    authorization_endpoint: str
    token_endpoint: str
    jwks_uri: str
    userinfo_endpoint: str | None = None
    token_endpoint_auth_methods_supported: tuple[str, ...] | None = None


@dataclass(frozen=True, slots=True)
class Attempt:
    """A login in progress: its redirect URI, its random values, and its expiry (Unix time)."""

    redirect_uri: str
    state: str
    nonce: str
    verifier: str
    until_ms: int


def discover(world: World, provider: Provider) -> Metadata:
    """Fetch and validate the discovery document of *provider*. Raises ProviderError if the request
    fails or the document is invalid."""
    url = f"{provider.issuer.rstrip('/')}/.well-known/openid-configuration"
    try:
        found = msgspec.convert(_fetch(world, url), Metadata)
    except msgspec.ValidationError as error:
        why = describe_decoding_error(error, "the reply")
        raise ProviderError(f"{url} does not describe a provider: {why}") from None
    if found.issuer.rstrip("/") != provider.issuer.rstrip("/"):
        hint = "set issuer to that"
        if "{tenantid}" in found.issuer:
            hint = "set issuer to that, with the id of your tenant"
        elif "/application/o/" in provider.issuer and "/application/o/" not in found.issuer:
            hint = "in Authentik, set the issuer mode to a different issuer for each provider"
        raise ProviderError(f"it reports the issuer {found.issuer[:200]!a}; {hint}")
    addresses = found.authorization_endpoint, found.token_endpoint, found.jwks_uri
    for each in (*addresses, found.userinfo_endpoint or found.jwks_uri):
        is_local = is_on_this_machine(each) and is_on_this_machine(provider.issuer)
        if not each.startswith(("https://", "http://") if is_local else "https://"):
            raise ProviderError(f"its address {each[:200]!a} does not use HTTPS")
    return found


def compose_login_url(provider: Provider, metadata: Metadata, attempt: Attempt) -> str:
    """Return the authorization request URL for the browser (OpenID Connect Core section 3.1.2.1,
    RFC 7636)."""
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


def find_person(
    world: World, provider: Provider, secret: str, attempt: Attempt, code: str, now_s: int
) -> Person:
    """Redeem the authorization *code* and return the authenticated user. Raises ProviderError if
    the provider is unreachable, rejects the request, or sends an invalid reply."""
    metadata = discover(world, provider)
    tokens = _redeem(world, provider, metadata, secret, attempt, code)
    if not isinstance(tokens.get("id_token"), str):
        raise ProviderError("it sent no ID token; allow the scope openid for this client")
    keys = _fetch(world, metadata.jwks_uri)
    claims = check_signature(tokens["id_token"], keys)
    check_claims(claims, metadata.issuer, provider.client_id, attempt.nonce, now_s)
    person = read_person(provider, metadata.issuer, claims)
    if person.is_complete or not metadata.userinfo_endpoint:
        return person
    # Some providers keep the ID token small (OpenID Connect Core section 5.4).
    try:
        more = _fetch_user(world, metadata.userinfo_endpoint, tokens.get("access_token"), keys)
    except ProviderError as error:
        missing = provider.groups_claim if person.name else provider.name_claim
        raise ProviderError(
            f"its ID token has no claim {missing} (only {person.claim_names}), and its user "
            f"information can't be read: {error}"
        ) from None
    if more.get("sub") != claims["sub"]:
        raise ProviderError("its user information and its ID token have different subjects")
    return read_person(provider, metadata.issuer, claims, more)


def _fetch_user(
    world: World, url: str, access_token: Any, keys: Mapping[str, Any]
) -> dict[str, Any]:
    """Return the user information, which may be signed (OpenID Connect Core section 5.3.2)."""
    if not isinstance(access_token, str) or not re.fullmatch("[ -~]+", access_token):
        raise ProviderError("it sent no valid access token")  # RFC 6749 appendix A.12
    status, octets = _request(world, url, {"Authorization": f"Bearer {access_token}"})
    if status == 200 and _JWT.fullmatch(octets):
        return check_signature(octets.decode().strip(), keys)
    return _read_reply(url, status, octets)


def _redeem(
    world: World, provider: Provider, metadata: Metadata, secret: str, attempt: Attempt, code: str
) -> dict[str, Any]:
    """Exchange the authorization *code* at the provider's token endpoint, and return the token
    response (RFC 6749 sections 2.3.1 and 4.1.3)."""
    form = {
        "grant_type": "authorization_code",
        "code": code,
        "redirect_uri": attempt.redirect_uri,
        "code_verifier": attempt.verifier,
    }
    url, methods = metadata.token_endpoint, metadata.token_endpoint_auth_methods_supported or ()
    may_post = "client_secret_post" in methods
    if secret and ("client_secret_basic" in methods or not may_post):
        pair = f"{quote_plus(provider.client_id)}:{quote_plus(secret)}"
        basic = {"Authorization": f"Basic {b64encode(pair.encode()).decode()}"}
        try:
            return _fetch(world, url, basic, urlencode(form).encode())
        except ClientRefusedError:
            # Some providers offer both methods, but allow only one for each client.
            if not may_post:
                raise
    form |= {"client_id": provider.client_id} | ({"client_secret": secret} if secret else {})
    return _fetch(world, url, None, urlencode(form).encode())


def _fetch(
    world: World, url: str, headers: Mapping[str, str] | None = None, form: bytes | None = None
) -> dict[str, Any]:
    """Return the JSON object at *url*. Raises ProviderError if the request fails or the reply is
    not a JSON object."""
    return _read_reply(url, *_request(world, url, headers, form))


def _request(
    world: World, url: str, headers: Mapping[str, str] | None, form: bytes | None = None
) -> tuple[int, bytes]:
    """Return the status and body of the HTTP response. Raises ProviderError if no usable response
    arrives."""
    try:
        # Redirects are not followed: they would take the client secret to another server.
        reply = fetch(
            url, {"Accept": "application/json", **(headers or {})}, form, timeout_s=ANSWER_S,
            total_s=ANSWER_S, size_octets_max=REPLY_OCTETS_MAX, uses_proxy=True, world=world,
        )  # fmt: skip
    except FetchError as error:
        raise ProviderError(_reason(error.cause, describe_proxy(url))) from None
    if 300 <= reply.status < 400 and (place := reply.headers.get("Location")):
        place = place.partition("?")[0][:200]
        raise ProviderError(f"{url[:200]} redirects to {place!a}, and redirects are not followed")
    return reply.status, reply.body


def _read_reply(url: str, status: int, octets: bytes) -> dict[str, Any]:
    try:
        found = json.loads(octets)
    except ValueError, RecursionError:
        found = None
    if not isinstance(found, dict):
        what = "no JSON object" if status == 200 else f"status {status}"
        raise ProviderError(f"{url[:200]} answers with {what}")
    error = found.get("error")
    if status == 200 and not error:
        return found
    said = str(found.get("error_description") or error or "")[:200]
    if error in ("invalid_client", "unauthorized_client"):
        raise ClientRefusedError(
            f"it does not accept the client id and the client secret: {said!a}"
        )
    kind = StaleCodeError if error == "invalid_grant" else ProviderError
    raise kind(f"{url[:200]} answers with status {status}{f', {said!a}' if said else ''}")


def _reason(cause: BaseException | str, route: str) -> str:
    if isinstance(cause, TimeoutError):
        return f"it does not answer{route} within {ANSWER_S:g} s"
    if isinstance(cause, ssl.SSLCertVerificationError):
        why = cause.verify_message.rstrip(".")
        return f"the node does not trust its certificate: {why} (SSL_CERT_FILE can name its CA)"
    return f"it can't be reached{route}: {getattr(cause, 'strerror', None) or cause}"
