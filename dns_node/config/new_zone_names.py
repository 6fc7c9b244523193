"""Validation of the names that are configured for the SOA and NS records of new zones.

``{zone}`` in these names is a placeholder for the name of the zone.
"""

import re
from typing import Any, Final

from dns_node.config.typed_values import ParseContext, Shape, shown_json
from dns_node.wire.names import ROOT, NameParseError, labels, parse_name, reverse_name
from dns_node.wire.rrset import WireName

_ZONE: Final = "zone.example"
_HOST_LABEL: Final = re.compile(rb"[a-z0-9_-]+")


def name_server() -> Shape:
    """Return the parser for a name server's host name, which may contain ``{zone}``."""
    expected = 'the name of a host, such as "ns1.example.com" or "ns1.{zone}"'

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        why = ""
        if isinstance(value, str) and value:
            if reverse_name(value) is not None:
                why = ": an NS record can't have an address"
            else:
                try:
                    name = parse_name(value.replace("{zone}", _ZONE))
                    if name != ROOT and all(map(_HOST_LABEL.fullmatch, labels(name))):
                        _warn_if_relative(value, path, reading)
                        return value
                except NameParseError as error:
                    why = f": {error}"
        return reading.refuse(path, f"expected {expected}, found {shown_json(value)}{why}.")

    return Shape(expected, read)


def mailbox() -> Shape:
    """Return the parser for a mailbox as a domain name; it may be written as an e-mail address."""
    expected = 'a mailbox as a domain name, such as "hostmaster.example.com"'

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        why = ""
        if isinstance(value, str) and value:
            try:
                parse_mailbox(value.replace("{zone}", _ZONE))
            except NameParseError as error:
                why = f": {error}"
            else:
                _warn_if_relative(value, path, reading)
                return value
        return reading.refuse(path, f"expected {expected}, found {shown_json(value)}{why}.")

    return Shape(expected, read)


def _warn_if_relative(text: str, path: str, reading: ParseContext) -> None:
    """Warn if *text* is a single label: it is read as a top-level name here, whereas a zone file
    would append the origin."""
    if re.fullmatch(r"[\w-]+", text) and text.lower() != "localhost":
        what = f"{shown_json(text)} is taken as a top-level name."
        reading.warn(path, what, f'For a name in each zone, write "{text}.{{zone}}".')


def parse_mailbox(text: str) -> WireName:
    """Return the RNAME for a domain name or an e-mail address; raises NameParseError.  The part
    before an ``@`` is one label, even if it has dots (RFC 1035 section 8)."""
    local, at, domain = text.rpartition("@")
    if at and "@" not in local:
        local = re.sub(r"(?<!\\)\.", r"\\.", local)
    return parse_name(f"{local}{at}{domain}".replace("@", "."))
