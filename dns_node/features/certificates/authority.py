"""The requests to a certificate authority, made with the library `acme`.

All functions block, so call them in a thread. They raise OrderError. The library takes long to
load; import this module only when it is needed.
"""

import io
import logging
import math
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from random import Random
from typing import Any, Final, NamedTuple
from urllib.parse import urlsplit

import josepy as jose
import requests
from acme import challenges, client, crypto_util, errors, jws, messages
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec
from requests.adapters import BaseAdapter

from dns_node.config.acme_section import AcmeSection
from dns_node.diagnostics.printable import printable
from dns_node.features.certificates.state import Order, OrderError
from dns_node.system.world import World
from dns_node.transports.host_lookup import FallbackResolver
from dns_node.transports.http.client import (
    USER_AGENT,
    FetchError,
    describe_proxy,
    fetch,
    parse_retry_after,
)

TIMEOUT_S: Final = 30.0
REPLY_OCTETS_MAX: Final = 1 << 20
DETAIL_CHARACTERS_MAX: Final = 500
NONCE_TRIES: Final = 4
RATE_LIMIT_S: Final = 3600.0
"""The wait after a rate limit, if the authority does not name one."""
REVALIDATION_S: Final = 10.0
"""Minimum interval between requests to validate a failed challenge again."""

_MALFORMED: Final = (
    errors.Error, jose.Error, requests.RequestException, ValueError, LookupError, TypeError,
    AttributeError,
)  # fmt: skip
"""The library's exceptions for replies that it can't parse."""

# At the level debug, the library would log every request and reply in full.
logging.getLogger("acme").setLevel(logging.WARNING)


class Proof(NamedTuple):
    """The TXT record *value* that proves control of *name*. *challenge* is the authority's object,
    or None if the authority is validating it already."""

    name: str
    value: str
    challenge: messages.ChallengeBody | None


class Progress(NamedTuple):
    """The state of an order: its certificate *chain* (PEM), or else the time to wait before asking
    again. *problem* says why a challenge has failed that may still succeed, or is ''."""

    chain: bytes | None = None
    wait_s: float = 0.0
    problem: str = ""


class _RefusalError(OrderError):
    """The authority has refused a request; *code* is its ACME error type, or ''."""

    def __init__(self, text: str, code: str, wait_s: float):
        super().__init__(text, wait_s)
        self.code = code


class _ReplacingOrder(messages.NewOrder):
    """A new order that names the certificate that it replaces (RFC 9773 section 5)."""

    replaces: str | None = jose.field("replaces", omitempty=True)


class _KeyChange(jose.JSONObjectWithFields):
    """The request to replace the key of an account (RFC 8555 section 7.3.5)."""

    account: str = jose.field("account")
    old_key: jose.JWK = jose.field("oldKey")


class _Transport(BaseAdapter):
    """Sends the library's requests with our HTTP client, which limits their time and size and
    trusts the machine's authorities. Keeps the last reply, which the library's errors omit."""

    def __init__(self, world: World, fallback: FallbackResolver | None):
        super().__init__()
        self._world, self._fallback = world, fallback
        self.last = requests.Response()

    def send(self, request: requests.PreparedRequest, *_: Any, **__: Any) -> requests.Response:
        """Return the reply to *request*; raises FetchError."""
        self.last = reply = requests.Response()
        url, body = request.url or "", request.body
        if urlsplit(url).scheme != "https":
            raise FetchError("it refers to a URL without HTTPS")
        kind = request.headers.get("Content-Type")
        found = fetch(
            url,
            {"Content-Type": str(kind)} if kind else {},
            body.encode() if isinstance(body, str) else None,
            world=self._world,
            method=request.method,
            timeout_s=TIMEOUT_S,
            total_s=TIMEOUT_S,
            size_octets_max=REPLY_OCTETS_MAX,
            uses_proxy=True,
            fallback=self._fallback,
        )
        if found.is_cut or len(found.body) > REPLY_OCTETS_MAX:
            raise FetchError("its reply is incomplete or too large")
        reply.status_code, reply.url, reply.request = found.status, url, request
        reply.raw = io.BytesIO(found.body)
        for name in found.headers:
            reply.headers[name] = ", ".join(found.headers.get_all(name, []))
        return reply

    def close(self) -> None:
        """Do nothing: no connection stays open."""


class Authority:
    """A session with the authority of *section*. The constructor fetches its directory."""

    def __init__(
        self, world: World, section: AcmeSection, fallback: FallbackResolver | None = None
    ):
        self._section, self._transport = section, _Transport(world, fallback)
        self._clock, self._rng = world.clock, world.rng
        self._name = f"the certificate authority at {urlsplit(section.directory or '').netloc}"
        self._net = client.ClientNetwork(alg=jose.ES256, user_agent=USER_AGENT)
        self._due_s: dict[str, float] = {}
        """The time of the next request to each authorization and challenge, by URL."""
        self._problems: dict[str, str] = {}
        """The latest error of each authorization, by URL."""
        self._net.session.trust_env = False
        for scheme in ("https://", "http://"):
            self._net.session.mount(scheme, self._transport)
        with self._explained():
            self._directory = client.ClientV2.get_directory(section.directory or "", self._net)
            self._nonce_url, self._order_url = (
                self._directory[n] for n in ("newNonce", "newOrder")
            )
            self._client = client.ClientV2(self._directory, self._net)
            self._renewal_url = self._directory.to_partial_json().get("renewalInfo")
            self.terms = _shown(self._directory.meta.terms_of_service or "")
            """The URL of the terms of service, or ''."""

    @property
    def wait_s(self) -> float:
        """The time that the last reply asks us to wait (RFC 9110 section 10.2.3), or 0."""
        text = self._transport.last.headers.get("Retry-After", "")
        return parse_retry_after(text, self._clock.time())

    def check_profile(self) -> None:
        """Raise OrderError if the authority does not offer the configured profile."""
        with self._explained():
            profile, offered = self._section.profile, self._directory.meta.profiles or {}
            if profile and profile not in offered:
                listed = _shown(", ".join(offered)) or "none"
                raise OrderError(f"{self._name} has no profile {profile}; it offers {listed}.")

    def log_in(self, key: bytes | None, mac_key: str) -> bytes:
        """Use the account with the private *key* (PEM) from now on, or register one if the
        authority has none. Return the account's key. *mac_key* belongs to the external account."""
        if key is not None:
            try:
                self._use_account(key)
                return key
            except _RefusalError as error:
                if error.code not in ("accountDoesNotExist", "unauthorized"):
                    raise
        key = new_key(self._rng)
        self._register(key, mac_key)
        return key

    def _use_account(self, key: bytes) -> None:
        self._net.key = jose.JWKEC.load(key)
        unknown = messages.RegistrationResource(body=messages.Registration())
        account = self._ask(lambda: self._client.query_registration(unknown))
        if (contact := self._contact()) != tuple(account.body.contact):
            self._post(account.uri, messages.UpdateRegistration(contact=contact))

    def _register(self, key: bytes, mac_key: str) -> None:
        self._net.key, self._net.account = jose.JWKEC.load(key), None
        external, binding = self._section.external_account, None
        with self._explained():
            if external is not None:
                binding = messages.ExternalAccountBinding.from_data(
                    self._net.key.public_key(), external.key_id, mac_key, self._directory
                )
            elif self._client.external_account_required():
                raise OrderError(
                    f"{self._name} requires the key id and key of an external account."
                )
        wanted = messages.NewRegistration.from_data(
            email=self._section.email,
            terms_of_service_agreed=True,
            external_account_binding=binding,
        )
        self._ask(lambda: self._client.new_account(wanted))

    def change_key(self) -> bytes:
        """Give the account a new private key, and return it (PEM). The old key stops working."""
        key = new_key(self._rng)
        with self._explained():
            url, signer = self._directory["keyChange"], jose.JWKEC.load(key)
            account, old = self._net.account, self._net.key
            assert account is not None and old is not None
            change = _KeyChange(account=account.uri, old_key=old.public_key()).json_dumps()
            self._post(url, jws.JWS.sign(change.encode(), signer, jose.ES256, nonce=None, url=url))
        self._net.key = signer
        return key

    def _contact(self) -> tuple[str, ...]:
        return (f"mailto:{self._section.email}",) if self._section.email else ()

    def place_order(self, replaced: x509.Certificate | None) -> Order:
        """Order a certificate with a new key, as the successor of *replaced* if there is one."""
        names = self._section.ordered_names
        wanted = _ReplacingOrder(
            identifiers=[messages.Identifier(typ=messages.IDENTIFIER_FQDN, value=n) for n in names],
            profile=self._section.profile,
            replaces=_certificate_id(replaced) if replaced and self._renewal_url else None,
        )
        try:
            reply = self._post(self._order_url, wanted)
        except _RefusalError as error:
            if wanted.replaces is None or error.wait_s:
                raise
            # An abandoned order may have replaced it already, or another account has ordered it.
            return self.place_order(None)
        with self._explained():
            return Order(reply.headers["Location"], new_key(self._rng))

    def can_continue(self, order: Order) -> bool:
        """Return whether the authority still knows *order*, and may complete it."""
        try:
            return bool(self._read(order.url, messages.Order).status != messages.STATUS_INVALID)
        except _RefusalError as error:
            if error.wait_s or error.code == "serverInternal":
                raise
            return False

    def find_proofs(self, order: Order) -> list[Proof]:
        """Return the proofs that the authority still needs for *order*."""
        proofs = []
        with self._explained():
            for authorization in self._authorizations(self._read(order.url, messages.Order)):
                if authorization.status != messages.STATUS_PENDING:
                    continue
                name = authorization.identifier.value.lower()
                if name not in (each.removeprefix("*.") for each in self._section.names):
                    raise OrderError(f"{self._name} asks about a name that was not ordered.")
                offered = authorization.challenges
                found = next((c for c in offered if isinstance(c.chall, challenges.DNS01)), None)
                if found is None:
                    raise OrderError(f"{self._name} does not offer DNS-01 for {name}.")
                unanswered = found if found.status == messages.STATUS_PENDING else None
                proofs.append(Proof(name, found.chall.validation(self._net.key), unanswered))
        return proofs

    def answer(self, proofs: list[Proof], now_s: float) -> None:
        """Tell the authority that *proofs* are published."""
        for challenge in (each.challenge for each in proofs if each.challenge is not None):
            self._request_validation(challenge, now_s)

    def _request_validation(self, challenge: messages.ChallengeBody, now_s: float) -> None:
        if now_s >= self._due_s.get(challenge.uri, 0.0):
            self._post(challenge.uri, challenge.chall.response(self._net.key))
            self._due_s[challenge.uri] = now_s + max(self.wait_s, REVALIDATION_S)

    def advance(self, order: Order, now_s: float) -> Progress:
        """Take the next step of *order*. A Retry-After field delays only the resource that sent it,
        and only while the authority is working on that resource."""
        with self._explained():
            found = self._read(order.url, messages.Order)
            if found.status == messages.STATUS_READY:
                request = crypto_util.make_csr(order.key, self._section.ordered_names)
                message = messages.CertificateRequest(csr=x509.load_pem_x509_csr(request))
                status = self._post(found.finalize, message).json().get("status")
                return Progress(wait_s=self.wait_s if status == "processing" else 0.0)
            if found.status == messages.STATUS_VALID:
                return Progress(self._post(found.certificate, None).content)
            if found.status == messages.STATUS_INVALID:
                failed = (c.error for one in self._authorizations(found) for c in one.challenges)
                why = next(filter(None, failed), found.error)
                detail = _describe(why) if why else "it gives no reason"
                raise OrderError(f"{self._name} has rejected the order: {detail}.")
            wait_s = self.wait_s
            pending = found.authorizations if found.status == messages.STATUS_PENDING else ()
            for url in pending:
                if now_s >= self._due_s.get(url, 0.0):
                    self._problems[url] = self._poll_authorization(url, now_s)
            return Progress(None, wait_s, next(filter(None, map(self._problems.get, pending)), ""))

    def _poll_authorization(self, url: str, now_s: float) -> str:
        """Return why the challenge of the authorization at *url* has failed so far, or ''."""
        found = self._read(url, messages.Authorization)
        is_pending = found.status == messages.STATUS_PENDING
        self._due_s[url] = now_s + self.wait_s if is_pending else math.inf
        ours = (each for each in found.challenges if isinstance(each.chall, challenges.DNS01))
        failed = next((each for each in ours if each.error), None)
        if failed is None or found.status == messages.STATUS_VALID:
            return ""
        # step-ca tries again only if the client asks for it (RFC 8555 section 8.2).
        if is_pending and failed.status == messages.STATUS_PENDING:
            self._request_validation(failed, now_s)
        name = _shown(found.identifier.value)
        return f"{self._name} can't validate {name}: {_describe(failed.error)}."

    def find_window(self, certificate: x509.Certificate) -> tuple[float, float] | None:
        """Return the period in which the authority suggests to renew *certificate* (RFC 9773), or
        None if it offers no renewal information."""
        if not self._renewal_url or (identifier := _certificate_id(certificate)) is None:
            return None
        with self._explained():
            reply = self._net.get(f"{self._renewal_url.rstrip('/')}/{identifier}")
            window = messages.RenewalInfo.from_json(reply.json()).suggested_window
            if window.end <= window.start:
                raise ValueError("empty window")
            return window.start.timestamp(), window.end.timestamp()

    def _authorizations(self, order: messages.Order) -> Iterator[Any]:
        return (self._read(url, messages.Authorization) for url in order.authorizations)

    def _read(self, url: str, kind: Any) -> Any:
        with self._explained():
            return kind.from_json(self._post(url, None).json())

    def _post(self, url: str, message: Any) -> requests.Response:
        return self._ask(lambda: self._net.post(url, message, new_nonce_url=self._nonce_url))

    def _ask[Result](self, request: Callable[[], Result]) -> Result:
        """Return the result of *request*. The library repeats it only once after a rejected nonce,
        which is not enough for an authority with many servers."""
        with self._explained():
            for _ in range(NONCE_TRIES - 1):
                try:
                    return request()
                except messages.Error as error:
                    if error.code != "badNonce":
                        raise
            return request()

    @contextmanager
    def _explained(self) -> Iterator[None]:
        """Convert the library's exceptions to OrderError."""
        try:
            yield
        except FetchError as error:
            why = getattr(error.cause, "verify_message", None)
            why = f"its certificate is not trusted ({why})" if why else error
            route = describe_proxy(self._section.directory or "")
            raise OrderError(f"{self._name} can't be reached{route}: {_shown(str(why))}.") from None
        except _MALFORMED as error:
            raise self._explain(error) from None

    def _explain(self, error: Exception) -> OrderError:
        status = self._transport.last.status_code or 0
        if status < 400:
            return OrderError(
                f"{self._name} does not answer as ACME requires. Check the URL of its directory."
            )
        code = (error.code or "") if isinstance(error, messages.Error) else ""
        code = code or ("serverInternal" if status >= 500 else "")
        detail = _describe(error) if isinstance(error, messages.Error) else ""
        is_limited = status == 429 or code == "rateLimited"
        # Other errors concern one resource, so their Retry-After does not delay a new order.
        wait_s = self.wait_s if is_limited or status >= 500 else 0.0
        wait_s = wait_s or (RATE_LIMIT_S if is_limited else 0.0)
        text = f"{self._name} refuses: {detail or f'HTTP status {status}'}."
        return _RefusalError(text, code, wait_s)


def new_key(rng: Random) -> bytes:
    """Return a new P-256 key as PEM. Every authority and every transport supports this type."""
    curve = ec.SECP256R1()
    return ec.derive_private_key(rng.randrange(1, curve.group_order), curve).private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )


def _certificate_id(certificate: x509.Certificate) -> str | None:
    """Return the identifier of RFC 9773 section 4.1, or None if *certificate* lacks its parts."""
    serial = certificate.serial_number
    with suppress(x509.ExtensionNotFound):
        issuer = certificate.extensions.get_extension_for_class(x509.AuthorityKeyIdentifier).value
        if issuer.key_identifier:
            parts = (
                issuer.key_identifier,
                serial.to_bytes(serial.bit_length() // 8 + 1, signed=True),
            )
            return ".".join(jose.b64encode(part).decode() for part in parts)
    return None


def _describe(error: messages.Error) -> str:
    details = [error.detail, *(each.detail for each in error.subproblems or ())]
    text = "; ".join(str(each).rstrip(". ") for each in details if each)
    return _shown(f"{text} ({error.code})".strip() if error.code else text)


def _shown(text: str) -> str:
    """Return the authority's *text* as one line of limited length."""
    return printable(str(text)[:DETAIL_CHARACTERS_MAX].encode(errors="replace").decode())
