"""The verb CERTIFICATE."""

from collections.abc import Iterator
from typing import Final

from dns_node.features.certificates import actions
from dns_node.features.certificates.schedule import time_text
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.options import NAMES, bad_line
from dns_node.service.actions.verb import Invocation, Verb, verb
from dns_node.service.actions.words import split_quoted
from dns_node.service.changes.request import FORCE

_FORMS: Final = """\
CERTIFICATE                     show it, and when it is renewed
CERTIFICATE set NAME... directory=URL [ITEM...]
CERTIFICATE renew [force]       order one with a new key now
CERTIFICATE account-key         replace the key of the account at the authority
CERTIFICATE off
URL is the ACME directory of a certificate authority; set accepts its terms of service.
An ITEM is email=ADDRESS, profile=NAME, alias=NAME for challenges that are delegated to this
cluster, or key-id=ID and password=HMAC-KEY for an external account. set replaces all items."""
_ITEMS: Final = ("directory", "email", "profile", "alias", "key-id", "password")


@verb(Verb(
    "CERTIFICATE [set name... directory=URL | renew | account-key | off]",
    "get a certificate for HTTPS and encrypted DNS", _FORMS,
    rank=235, is_write=True, options=(*NAMES, FORCE), places="set|renew|account-key|off",
))  # fmt: skip
def read_certificate(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of CERTIFICATE. Raises InputError."""
    form, *words = split_quoted(text) or [""]
    match form.lower(), words:
        case "", []:
            show = actions.show_certificate
            return Invocation(show, render=_render, read_only_form="CERTIFICATE")
        case "set", [_, *_]:
            return Invocation(actions.put_certificate, body=_read_settings(words))
        case "renew", []:
            return Invocation(actions.renew_certificate)
        case "account-key", []:
            return Invocation(actions.replace_account_key)
        case "off", []:
            return Invocation(actions.delete_certificate)
    raise bad_line("CERTIFICATE has no such form.", "HELP CERTIFICATE lists the forms.")


def _read_settings(words: list[str]) -> actions.CertificateSettings:
    names: list[str] = []
    items: dict[str, str] = {}
    for word in words:
        key, is_item, value = word.partition("=")
        if not is_item:
            names += filter(None, word.split(","))
        elif key.lower() not in _ITEMS:
            # The word is not quoted, because it may be the key of an external account.
            raise bad_line("an item is unknown.", f"The items are {'=, '.join(_ITEMS)}=.")
        elif key.lower() in items:
            raise bad_line(f"{key} is given twice.")
        else:
            items[key.lower()] = value
    if "directory" not in items:
        raise bad_line("directory=URL is missing.", "Your certificate authority publishes the URL.")
    key_id, password = items.pop("key-id", None), items.pop("password", None)
    if key_id is None and password is not None:
        raise bad_line("password= needs key-id=.")
    account = None if key_id is None else actions.ExternalAccountKey(key_id, password)
    return actions.CertificateSettings(names, external_account=account, **items)


def _render(status: actions.CertificateStatus, call: Call) -> Iterator[str]:
    if (settings := status.settings) is None:
        yield "no certificate is set up; use CERTIFICATE set NAME directory=URL"
        return
    issued, account = status.certificate, settings.external_account
    next_order = status.next_order_at_ms and time_text(status.next_order_at_ms / 1000)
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
        "expires": issued and time_text(issued.expires_at_ms / 1000),
        "problem": status.problem,
        "renewal" if status.state == "valid" else "next attempt": next_order,
    }
    yield from (f"{name}: {value}" for name, value in lines.items() if value)
    yield from (f"warning: {each}" for each in status.warnings)
