"""`transfers.secondaries`: secondary zones, which are transferred from other nameservers."""

import re
from collections import Counter
from dataclasses import dataclass, replace
from typing import Any, Final

from dns_node.config.secondary_list import ZONE_NAME
from dns_node.config.secondary_servers import parse_foreign
from dns_node.config.section import section_shape
from dns_node.config.typed_values import (
    UNREADABLE,
    ParseContext,
    Shape,
    boolean,
    list_of,
    optional,
    setting,
    shown_json,
    text,
)
from dns_node.config.upstream import Upstream, server_address

PIN: Final = "pin-sha256:"
"""Prefix of a public-key pin that identifies a certificate (RFC 7858 section 4.2)."""

_TLS: Final = re.compile(rf"{PIN}[A-Za-z0-9+/]{{43}}=|(?=.{{1,253}}\Z)[a-z0-9-]+(\.[a-z0-9-]+)*")
_TLS_SWITCHES: Final = ("none", "no", "off", "false", "yes", "on", "true", "ephemeral")


def _primary() -> Shape:
    inner = server_address()

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        found = inner.read(value, path, ParseContext(reading.base_dir))
        foreign = parse_foreign(value) if isinstance(value, str) else None
        if found is UNREADABLE and foreign is not None:
            address, key, _ = foreign
            hint = f'Write "{address}"' + (f', and "key": "{key}" beside "primaries"' * bool(key))
            return reading.refuse(path, f"{shown_json(value)} is not an address.", f"{hint}.")
        if isinstance(found, Upstream) and found.tls_name and not found.tls_name.isdigit():
            what = f"the name in {shown_json(value)} has no effect, and does not switch TLS on."
            hint = f'Write the address alone, and "tls": "{found.tls_name}" beside "primaries".'
            reading.warn(path, what, hint)
        return inner.read(value, path, reading)

    return Shape(inner.expected, read)


def _key_name() -> Shape:
    inner = text("the name of an account")

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if isinstance(value, str) and (value == "NOKEY" or re.search(r"[\s\"';:]", value)):
            # Don't quote the value: in the syntax of `dig -y`, it contains the secret.
            hint = "Write only the name of the account that has the key, or null for no key."
            reading.warn(path, "this is not the name of a TSIG key.", hint)
        return inner.read(value, path, reading)

    return Shape(inner.expected, read)


def _certificate() -> Shape:
    expected = f'false, the name in a certificate, or "{PIN}BASE64"'

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if value is None or value is False:
            return None
        if isinstance(value, str):
            found = value if value.startswith(PIN) else value.lower().rstrip(".")
            if found in _TLS_SWITCHES:
                what = f"{shown_json(value)} would be the name in the server's certificate."
                reading.warn(path, what, f"Write {expected}.")
            if _TLS.fullmatch(found):
                return found
        return reading.refuse(path, f"expected {expected}, found {shown_json(value)}.")

    return Shape(expected, read)


@dataclass(frozen=True, slots=True)
class SecondarySection:
    """One of `transfers.secondaries`: a secondary zone and its primaries."""

    zone: str = setting(ZONE_NAME)
    """The name of the zone."""
    primaries: tuple[Upstream, ...] = setting(list_of(_primary(), least=1))
    """The IP addresses of the servers that have the zone. If one does not answer, the next is
    asked."""
    key: str | None = setting(optional(_key_name()), None)
    """The account whose TSIG key signs the requests. By default, requests are not signed."""
    tls: str | None = setting(_certificate(), None)
    """Turns on TLS (RFC 9103). Give the name for which the server's certificate must be valid, or
    `pin-sha256:` followed by the SHA-256 of its public key in Base64."""
    catalog: bool = setting(boolean(), False)
    """Whether the zone is a catalog (RFC 9432): the zones that it lists are then transferred from
    the same servers, and removed when they are no longer listed."""
    own_catalog: bool = setting(boolean(), False)
    """Like `catalog`, but the catalog zone is edited in this cluster. Use it to list many secondary
    zones."""

    @property
    def is_list(self) -> bool:
        """Whether the entry is a catalog, whose member zones are the ones to serve as secondary
        zones."""
        return self.catalog or self.own_catalog


def secondaries() -> Shape:
    """Return the parser for `transfers.secondaries`, which refuses duplicate zones."""
    expected = 'an object like {"zone": "example.com", "primaries": ["192.0.2.1"]}'
    inner = list_of(replace(section_shape(SecondarySection), expected=expected))

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        found = inner.read(value, path, reading)
        if found is not UNREADABLE:
            for name, count in Counter(one.zone for one in found).items():
                if count > 1:
                    hint = "Name all its primaries in one entry."
                    return reading.refuse(path, f"{name} is listed twice.", hint)
            for one in found:
                if one.catalog and one.own_catalog:
                    what = f'"catalog" has no effect for {one.zone}, which is an "own_catalog".'
                    reading.warn(path, what, "Keep only one of the two keys.")
        return found

    return Shape(inner.expected, read, is_list=True)
