"""The verb CERTIFICATE."""

from collections.abc import Iterator, Sequence
from typing import Annotated, Final

from dns_node.diagnostics.messages import warning_line
from dns_node.features.certificates import actions
from dns_node.service.actions.arguments import owner_names
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.grammar import Kind, form
from dns_node.service.actions.options import NAMES, bad_line
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.keys.zone_keys import time_text
from dns_node.service.requests.request import FORCE

CERTIFICATE: Final = Verb(
    "CERTIFICATE",
    "get a certificate for HTTPS and encrypted DNS",
    "URL is the ACME directory of a certificate authority; set accepts its terms of service, and "
    "replaces all earlier options.\n\n"
    "alias is for challenges that are delegated to this cluster. key-id and password are the "
    "credentials of an external account.",
    rank=235,
    topic=Topic.ACCESS,
)
_OPTIONS: Final = (*NAMES, FORCE)


def _read_names(text: str) -> str:
    key, is_option, value = text.partition("=")
    if is_option:
        # A word that ends in "=" is not repeated, because it may be the key of an external account.
        word = f'"{key[:40]}"' if value.strip('="') else 'a word that ends in "="'
        raise bad_line(f"{word} is not an option here.")
    if text.count('"') % 2:
        raise bad_line("a closing double quote is missing.")
    return text.replace('"', "")


Names = Annotated[str, Kind("NAME", _read_names, owner_names, is_verbatim=True)]


@form(
    CERTIFICATE,
    "show",
    "show the certificate, and when it is renewed",
    example="CERTIFICATE show",
    also=("", "status|list|ls"),
)
def show_certificate() -> Invocation:
    return Invocation(actions.show_certificate, render=_render)


@form(
    CERTIFICATE,
    "set NAME...",
    "get a certificate for these names, and keep it renewed",
    example="CERTIFICATE set www.example.com directory=https://ca.example/directory",
    writes=_OPTIONS,
)
def set_certificate(
    name: Sequence[Names],
    *,
    directory: Annotated[str, Kind("URL")],
    email: Annotated[str | None, Kind("ADDRESS")] = None,
    profile: Annotated[str | None, Kind("NAME")] = None,
    alias: Annotated[str | None, Kind("NAME", complete=owner_names)] = None,
    key_id: Annotated[str | None, Kind("ID")] = None,
    password: Annotated[str | None, Kind("HMAC-KEY")] = None,
) -> Invocation:
    if key_id is None and password is not None:
        raise bad_line("password= needs key-id=.")
    names = [each for word in name for each in word.split(",") if each]
    account = None if key_id is None else actions.ExternalAccountKey(key_id, password)
    settings = actions.CertificateSettings(names, directory, email, profile, alias, account)
    return Invocation(actions.put_certificate, body=settings)


@form(
    CERTIFICATE,
    "renew",
    "order a certificate with a new key now",
    example="CERTIFICATE renew",
    writes=_OPTIONS,
)
def renew_certificate() -> Invocation:
    return Invocation(actions.renew_certificate)


@form(
    CERTIFICATE,
    "account-key",
    "replace the key of the account at the authority",
    example="CERTIFICATE account-key",
    writes=_OPTIONS,
)
def replace_account_key() -> Invocation:
    return Invocation(actions.replace_account_key)


@form(
    CERTIFICATE,
    "off",
    "stop using and renewing the certificate",
    example="CERTIFICATE off",
    writes=_OPTIONS,
)
def turn_off() -> Invocation:
    return Invocation(actions.delete_certificate)


def _render(status: actions.CertificateStatus, call: Call) -> Iterator[str]:
    if (settings := status.settings) is None:
        yield "no certificate is set up; use CERTIFICATE set NAME directory=URL"
        return
    issued, account = status.certificate, settings.external_account
    next_order = status.next_order_at_ms and time_text(status.next_order_at_ms)
    lines = {
        "state": status.state,
        "names": " ".join(settings.names),
        "directory": settings.directory,
        "email": settings.email,
        "profile": settings.profile,
        "alias": settings.alias,
        "key id": account and account.key_id,
        "issued for": issued
        and set(issued.names) != set(settings.names)
        and " ".join(issued.names),
        "issuer": issued and issued.issuer,
        "expires": issued and time_text(issued.expires_at_ms),
        "problem": status.problem,
        "renewal" if status.state == "valid" else "next attempt": next_order,
    }
    yield from (f"{name}: {value}" for name, value in lines.items() if value)
    yield from (warning_line(each) for each in status.warnings)
