"""Parsing of names and TTLs entered in forms, usually without a final dot and sometimes as a URL.

The interpretation of a name depends only on its text and the zone.  If another interpretation is
plausible, a warning explains how to get it.
"""

import ipaddress
import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from dns_node.config.durations import parse_duration
from dns_node.config.spellings import name_hint, reverse_zones
from dns_node.dns.zone.apex import public_suffix
from dns_node.dns.zone.record_line import TtlParseError, is_ttl, parse_ttl
from dns_node.wire.display import display_name
from dns_node.wire.names import (
    ROOT,
    NameParseError,
    is_subdomain,
    is_wildcard,
    labels,
    name_text,
    parse_name,
    reverse_name,
    spell_name,
)
from dns_node.wire.private_domains import UNMISTAKABLE_DOMAINS
from dns_node.wire.rrset import WireName

Warn = Callable[[str], None]
"""Receives a warning, which is a whole sentence."""

_ARPA: Final = parse_name("arpa")
_IN_ADDR: Final = parse_name("in-addr.arpa")
COMMON_DOMAINS: Final = (b"com", b"net", b"org", b"arpa")
"""Top-level domains that nobody uses as a label within a zone."""

_INVISIBLE: Final = "\ufeff\u200b\u200e\u200f\u2060"
_URL: Final = re.compile(r"[a-z][a-z0-9+.-]*+://(?:[^/@]*+@)?([^/:?#]*)", re.IGNORECASE)
_HOST_AND_PATH: Final = re.compile(r"([^/:?#\\]++)(?::\d+|/.*)")
_NOT_IN_HOST: Final = re.compile(r"[:,@?#=<>'\[\]{}|!%&]")
_ESCAPE: Final = re.compile(r"\\.")

_SPREADSHEET_NUMBER: Final = re.compile(
    r"(\d+|[1-9]\d{0,2}(?:[,'\u2019]\d{3}){1,3}|[1-9]\d{0,2}\.(?!000)\d{3})(?:[.,]00?)?"
)
"""Matches a whole number as spreadsheets format it, such as 3600.0, 3,600 or 3.600,00. It does not
match 60.000, which may stand for 60."""
_AUTOMATIC: Final = ("", "auto", "automatic", "default")


@dataclass(frozen=True, slots=True)
class Context:
    """The context for parsing form input: the target *zone*, and the *origin* of relative names.

    *is_zone_file* means that the text may come from a zone file, where a missing final dot matters.
    """

    zone: WireName
    origin: bytes
    warn: Warn
    is_zone_file: bool = False


def trim(text: str) -> str:
    """Strip the whitespace and invisible characters that copy and paste leaves around *text*."""
    return text.strip().strip(_INVISIBLE).strip()


def read_owner(text: str, context: Context) -> bytes:
    """Parse an owner name such as ``""``, ``@``, ``www`` or ``www.example.com``, preserving case.
    Raises NameParseError if it is invalid or outside the zone."""
    text, zone = trim(text) or "@", context.zone
    refuse_url(text)
    if text.startswith("\\052."):
        raise NameParseError(f"Route 53 writes a wildcard as \\052; write *{text[4:84]}")
    address = reverse_name(text)
    if address and zone not in (_IN_ADDR, _ARPA, ROOT):
        # Below ip6.arpa, four digits with dots are an ordinary name.
        is_meant = ":" in text or is_subdomain(zone, _IN_ADDR)
        text = f"{address}." if is_meant else text
    owner = _read_unambiguous(text, context)
    if owner is None:
        owner = spell_name(text, context.origin)
        is_domain = labels(parse_name(text))[-1] in COMMON_DOMAINS
        if is_domain or (address and not is_subdomain(zone, _ARPA)):
            context.warn(f"{text} is taken as a name in this zone: {display_name(owner)}")
    if not is_subdomain(owner.lower(), zone):
        raise NameParseError(f"{display_name(owner)} is not in the zone {display_name(zone)}")
    if not text.endswith((".", "@")) and (odd := _find_odd_character(text)):
        what = f'"{text[:80]}" has the character {odd}, which is unusual in a name'
        raise NameParseError(f"{what}; if you mean it, write {name_text(owner)}")
    warn_if_doubled(owner, context.warn)
    return owner


def read_host(text: str, context: Context) -> bytes:
    """Parse a host name in record data, preserving case; raises NameParseError.

    A single label is relative to the zone.  A longer name without a final dot is absolute if it
    ends with the zone's name or with a top-level domain.
    """
    refuse_url(text)
    refuse_address_as_host(text)
    check_host_characters(text, context)
    if (certain := _read_unambiguous(text, context)) is not None:
        warn_if_doubled(certain, context.warn)
        return certain
    whole = spell_name(text)
    parts = labels(whole.lower())
    top = parts[-1].decode("latin-1")
    if top not in UNMISTAKABLE_DOMAINS and not public_suffix(top):
        relative = spell_name(text, context.origin)
        context.warn(describe_relative(text, relative))
        return relative
    if context.is_zone_file or (len(parts) == 2 and parts[-1] not in COMMON_DOMAINS):
        inside = f"{text}.{display_name(context.origin)}"
        context.warn(f"{text} is taken as a complete name. For a name in this zone, write {inside}")
    return whole


def refuse_address_as_host(text: str) -> None:
    """Raise NameParseError if *text* is an IP address."""
    if reverse_name(text):
        kind = "AAAA" if ":" in text else "A"
        raise NameParseError(
            f"a host name is needed here, and {text} is an IP address; give the host a name with"
            f" an {kind} record, and write that name"
        )


def describe_relative(text: str, name: bytes) -> str:
    """Return the warning that *text* was completed to *name*."""
    return (
        f"{text} is taken as {display_name(name)} If you mean the complete name, add a"
        f" final dot: {text}."
    )


def warn_if_doubled(name: bytes, warn: Warn) -> None:
    """Warn if *name* ends with the same domain twice."""
    parts = labels(name.lower())
    for count in range(len(parts) // 2, 0, -1):
        if parts[-count:] != parts[-2 * count : -count]:
            continue
        if count > 1 or parts[-1].decode("latin-1") in UNMISTAKABLE_DOMAINS:
            once = display_name(name[: -sum(len(part) + 1 for part in parts[-count:]) - 1] + ROOT)
            warn(f"{display_name(name)} has the zone's name twice. You probably mean {once}")
            return


def _read_unambiguous(text: str, context: Context) -> bytes | None:
    """Return the name in *text* if it has only one plausible reading, otherwise None."""
    if text == "@" or text.endswith(".@"):
        return spell_name(text, context.origin)
    whole = spell_name(text)
    if is_subdomain(whole.lower(), context.zone) or _ESCAPE.sub("x", text).endswith("."):
        return whole
    return spell_name(text, context.origin) if len(labels(whole)) == 1 else None


def refuse_url(text: str) -> None:
    """Raise NameParseError if *text* is a URL."""
    if url := _URL.match(text):
        raise NameParseError(
            f'"{text[:80]}" is a web address, but DNS only knows names; write {url[1][:255]}'
        )


def _find_odd_character(text: str) -> str:
    found = _NOT_IN_HOST.search(_ESCAPE.sub("x", text))
    return found[0] if found else ""


def check_host_characters(text: str, context: Context) -> None:
    """Reject a host name that contains a port, a path or punctuation.  If the name has a final dot,
    the characters may be intentional, so only warn."""
    name = text.removesuffix("@")
    odd = _find_odd_character(name)
    # Classless reverse zones have a slash in their names (RFC 2317).
    is_reverse = is_subdomain(context.zone, _ARPA) or name.lower().endswith((".arpa", ".arpa."))
    if not odd and "/" in name and not is_reverse:
        odd = "/"
    if not odd:
        return
    what = f'"{text[:80]}" has the character {odd}, which host names don\'t have'
    if text.endswith("."):
        context.warn(f"{what}.")
        return
    host = _HOST_AND_PATH.fullmatch(text)
    raise NameParseError(
        f"{what}; write {host[1] if host else 'one name, such as www.example.com'}"
    )


def read_zone_name(text: str, warn: Warn) -> WireName:
    """Return the zone name that a user entered as a domain name, a URL or a network (which means
    its reverse zone). Raises NameParseError if *text* denotes no zone."""
    text = trim(text)
    if url := _URL.match(text):
        host = url[1].lower()
        text = host.removeprefix("www.") if host.count(".") > 1 else host
        warn(f"The zone for this web address is {text}.")
    elif (network := _parse_network(text)) is not None:
        return _reverse_zone(network)
    if reverse_name(text):
        example = "2001:db8::/48" if ":" in text else f"{text.rstrip('.').rpartition('.')[0]}.0/24"
        raise NameParseError(
            f"{text} is an address; for a reverse zone, write a network like {example}"
        )
    zone = parse_name(text)
    has_path = "/" in text and not is_subdomain(zone, _ARPA)
    if has_path or is_wildcard(zone) or _find_odd_character(text):
        raise NameParseError(
            f'"{text[:80]}" is not the name of a zone. {name_hint(text)}'.rstrip(". ")
        )
    return zone


def _parse_network(text: str) -> ipaddress.IPv4Network | ipaddress.IPv6Network | None:
    try:
        return ipaddress.ip_network(text, strict=False) if "/" in text else None
    except ValueError:
        return None


def _reverse_zone(network: ipaddress.IPv4Network | ipaddress.IPv6Network) -> WireName:
    zones = reverse_zones(network)
    if len(zones) == 1:
        return parse_name(zones[0])
    if network.version == 4 and network.prefixlen > 24:
        first, _, parent = zones[0].partition(".")
        raise NameParseError(
            f"{network} is a part of the zone {parent}; write that name, or the one that your"
            f" provider delegates to you, such as {first}/{network.prefixlen}.{parent} (RFC 2317)"
        )
    raise NameParseError(
        f"{network} spans {len(zones)} zones, from {zones[0]} to {zones[-1]}; create each of them"
    )


def _compact_ttl(text: str) -> str:
    """Return a duration in words, such as ``2 Hours``, as a number of seconds. Other text is
    returned in lower case."""
    words = " ".join(trim(text).lower().split()).replace("1/2 hour", "30m")
    if number := _SPREADSHEET_NUMBER.fullmatch(words):
        words = re.sub(r"\D", "", number[1])
    seconds = parse_duration(words)
    return words if seconds is None else str(seconds)


def is_entered_ttl(text: str) -> bool:
    """Return whether *text* has a form that `read_ttl` accepts."""
    compact = _compact_ttl(text)
    return compact in _AUTOMATIC or is_ttl(compact)


def read_ttl(text: str) -> int | None:
    """Return the seconds in ``300``, ``1h30m`` or ``2 days``; None for an empty text and for
    ``auto``.  Raises TtlParseError."""
    compact = _compact_ttl(text)
    if not is_entered_ttl(text):
        raise TtlParseError(
            f'write seconds, or a time like 5m, 1h or 2 days, not "{trim(text)[:40]}"'
        )
    return None if compact in _AUTOMATIC else parse_ttl(compact)
