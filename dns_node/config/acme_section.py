"""`acme`: the certificate that the cluster gets from a certificate authority (RFC 8555)."""

import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Final

from dns_node.config.section import section_shape
from dns_node.config.spellings import ascii_pattern
from dns_node.config.typed_values import (
    UNREADABLE,
    ParseContext,
    Shape,
    list_of,
    optional,
    setting,
    shown_json,
    text,
    web_address,
)
from dns_node.config.upstream import domain_name
from dns_node.diagnostics.errors import Problem

NAMES_MAX: Final = 100
NAME_CHARACTERS_MAX: Final = 253 - len("_acme-challenge.")

_HOST_NAME: Final = re.compile(r"(\*\.)?((?!-)[a-z0-9-]{1,63}(?<!-)\.)+(?!\d+$)[a-z0-9-]{1,63}")
"""Matches a host name or a wildcard. The last label is not a number, to exclude IP addresses."""
_MAC_KEY: Final = re.compile(r"(?:[\w+/-]{4}){4,250}(?:[\w+/-]{2,3}={0,2})?", re.ASCII)


def _read_name(value: Any, path: str, reading: ParseContext) -> Any:
    with suppress(ValueError):
        name = ascii_pattern(value).removesuffix(".") if isinstance(value, str) else ""
        if len(name) <= NAME_CHARACTERS_MAX and _HOST_NAME.fullmatch(name):
            return name
    hint = 'Write a name like "dns.example.com" or "*.dns.example.com", without port or path.'
    return reading.refuse(path, f"{shown_json(value)} can't be a name in a certificate.", hint)


def _names() -> Shape:
    """Return the parser for the names, which gives each once, in lower case without a final dot."""
    inner = list_of(Shape("a host name, which may begin with *.", _read_name))

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if isinstance(value, list) and len(value) > NAMES_MAX:
            return reading.refuse(path, f"a certificate can have {NAMES_MAX} names at most.")
        found = inner.read(value, path, reading)
        return found if found is UNREADABLE else tuple(dict.fromkeys(found))

    return Shape(inner.expected, read, is_list=True)


def _directory() -> Shape:
    inner = web_address()

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        found = inner.read(value, path, reading)
        if found is UNREADABLE or found.lower().startswith("https://"):
            return found
        return reading.refuse(path, "ACME requires HTTPS (RFC 8555 section 6.1).")

    return Shape("an HTTPS URL", read)


def _read_email(value: Any, path: str, reading: ParseContext) -> Any:
    if isinstance(value, str) and re.fullmatch(r"[\w.+'=-]{1,64}@[\w.-]{1,253}", value, re.ASCII):
        return value
    return reading.refuse(path, f"expected one e-mail address, found {shown_json(value)}.")


def _read_mac_key(value: Any, path: str, reading: ParseContext) -> Any:
    if isinstance(value, str) and _MAC_KEY.fullmatch(value):
        return value
    return reading.refuse(path, "expected the HMAC key in Base64, as the authority shows it.")


@dataclass(frozen=True, slots=True)
class ExternalAccount:
    """`acme.external_account`: credentials that bind the cluster to a customer's account."""

    key_id: str = setting(text("a key id"))
    """The key id from the authority."""
    password: str | None = setting(
        optional(Shape("a key in Base64", _read_mac_key, is_literal=True)), None
    )
    """The HMAC key from the authority. The cluster keeps it encrypted, and never shows it again."""


@dataclass(frozen=True, slots=True)
class AcmeSection:
    """`acme`: which certificate the cluster gets, and from which authority."""

    names: tuple[str, ...] = setting(_names(), [])
    """The certificate for HTTPS and encrypted DNS covers these names. Certificate files take
    precedence."""
    directory: str | None = setting(optional(_directory()), None)
    """The URL of the certificate authority's ACME directory. By setting it, you accept the
    authority's terms of service. Without it, no certificate is ordered."""
    email: str | None = setting(optional(Shape("an e-mail address", _read_email)), None)
    """The certificate authority can reach you at this address."""
    profile: str | None = setting(optional(text("the name of a profile")), None)
    """The kind of certificate, if the authority offers several. By default, the authority
    chooses."""
    alias: str | None = setting(optional(domain_name(may_be_root=False)), None)
    """The target of your `_acme-challenge` CNAME records, which must be in a zone of this cluster.
    Set it if the certificate's names are hosted elsewhere."""
    external_account: ExternalAccount | None = setting(
        optional(section_shape(ExternalAccount)), None
    )
    """The `key_id` and `password` for external account binding, if the authority requires it."""

    @property
    def is_enabled(self) -> bool:
        """Whether the cluster is to get a certificate."""
        return bool(self.names and self.directory)

    @property
    def ordered_names(self) -> list[str]:
        """The names without those that a wildcard among them covers. Let's Encrypt refuses an
        order that has both."""
        return [
            name
            for name in self.names
            if name.startswith("*.") or f"*.{name.partition('.')[2]}" not in self.names
        ]

    def find_ineffective(self) -> Iterator[Problem]:
        """Yield the keys that have no effect because of other keys."""
        if self.names and not self.directory:
            yield Problem("names", "is set without a directory.", "Set acme.directory too.")
        elif not self.names and self != AcmeSection():
            yield Problem("names", "is empty, so no certificate is ordered.", "Set acme.names.")
