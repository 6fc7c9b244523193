"""Choose the zone for a name that has no enclosing zone, and the records that the zone starts
with."""

import re
from collections.abc import Sequence
from functools import cache
from typing import Final

from publicsuffixlist import PublicSuffixList

from dns_node.config.new_zone_names import parse_mailbox
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint
from dns_node.dns.zone.record_template import ZoneTemplate
from dns_node.wire.names import ParseError, from_labels, labels, name_text, parse_name
from dns_node.wire.rdata import make_rrset
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import NS, SOA

_REVERSE: dict[tuple[bytes, ...], tuple[int, str]] = {
    (b"in-addr", b"arpa"): (3, "/24"),
    (b"ip6", b"arpa"): (16, "/64"),
}

_PRIVATE: Final = ("home.arpa", "onion")
"""Public suffixes below which no domain can be registered (RFC 8375, RFC 7686)."""


def candidate_apex(owner: WireName, *, may_be_classless: bool = True) -> WireName:
    """Return the apex of the zone to create for *owner*: one label below its public suffix, or the
    /24 or /64 for reverse names. With *may_be_classless*, a name in a delegated part of a /24
    (RFC 2317) gets the zone of that part.

    Both sections of the public suffix list count; an unlisted top-level domain is a suffix by the
    list's rule ``*``.  Raises InputError for a public suffix, a single label, the root, and reverse
    names above /24 or /64.
    """
    parts = labels(owner)
    reverse = _REVERSE.get(parts[-2:])
    if reverse is not None:
        digits, length = reverse
        if len(parts) < digits + 2:
            kind = "in-addr.arpa" if digits == 3 else "ip6.arpa"
            raise _refusal(
                owner, f"is above the {length} level at which zones in {kind} are created"
            )
        if may_be_classless and digits == 3 and _is_classless(parts[:-5]):
            digits += 1
        return _without_wildcard(owner, parts[-digits - 2 :])
    if len(parts) < 2:
        raise _refusal(owner, "is a single label" if parts else "is the root")
    found = _public_suffixes().privatesuffix(_list_labels(owner))
    if found is None:
        raise _refusal(owner, "is a public suffix")
    return _without_wildcard(owner, parts[-len(found) :])


def _is_classless(parts: tuple[bytes, ...]) -> bool:
    """Return whether *parts*, the labels below a /24, end in a range such as ``0/25`` or ``0-127``,
    or are a host number below any other label (RFC 2317 section 4)."""
    if len(parts) == 2 and parts[0].isdigit():
        return True
    return bool(parts) and re.fullmatch(rb"\d+[/-]\d+", parts[-1]) is not None


def public_suffix(name: str) -> str:
    """Return the public suffix of *name* (text without the final dot), '' when its top-level domain
    does not exist."""
    found = _public_suffixes().publicsuffix(name, accept_unknown=False)
    return "" if found is None else str(found)


def describe_public_domain(apex: WireName) -> str:
    """Describe *apex* if it is the root, a top-level domain or a registry's public suffix (the
    ICANN section of the list), below which anyone can register domains.  Otherwise return ''."""
    # This may run for many new zones, and the list is faster with text than with labels.
    name = b".".join(_list_labels(apex)).decode("latin-1")
    if not name:
        return "the root of the DNS"
    if name in _PRIVATE or not all(
        find_list().publicsuffix(name, accept_unknown=False) == name
        for find_list in (_public_suffixes, _registry_suffixes)
    ):
        return ""
    return "a public suffix" if "." in name else "a top-level domain"


def _list_labels(name: WireName) -> tuple[bytes, ...]:
    """Return the labels of *name* for a public suffix lookup.  Dots inside a label are replaced,
    because the library would treat them as separators."""
    return tuple(part.replace(b".", b"?") for part in labels(name))


def is_ready() -> bool:
    """Return whether the public suffix list is in memory; reading it takes a tenth of a second."""
    return _public_suffixes.cache_info().currsize > 0


def _without_wildcard(owner: WireName, parts: tuple[bytes, ...]) -> WireName:
    if parts[0] == b"*":
        raise _refusal(owner, "is a wildcard right below a public suffix")
    return from_labels(parts)


def _refusal(owner: WireName, what: str) -> InputError:
    hint = Hint(
        "Write the whole name with its zone, or create the zone with ZONE add or LOAD file.",
        page="Write the whole name with its zone, or create the zone.",
    )
    why = f"{what}; no zone encloses it, and none is created automatically"
    return InputError([Problem("", f"{name_text(owner)} {why}.", hint)])


@cache
def _public_suffixes() -> PublicSuffixList:
    # Read the list on first use: most commands never need it.
    return PublicSuffixList()


@cache
def _registry_suffixes() -> PublicSuffixList:
    # Only consulted for names that are suffixes in the full list, which is rare.
    return PublicSuffixList(only_icann=True)


def template(
    apex: WireName,
    *,
    name_servers: Sequence[str] = ("localhost.",),
    rname: str = "hostmaster.{zone}",
    ttl_s: int = 3600,
    refresh_s: int = 3600,
    retry_s: int = 600,
    expire_s: int = 1_209_600,
    negative_ttl_s: int = 300,
) -> ZoneTemplate:
    """Return the SOA and NS records of a new zone at *apex*.  The serial is 1, and is increased
    when the change is applied.

    ``{zone}`` in *name_servers* and *rname* is replaced by the zone's name; all names are absolute.
    The first name server is the SOA's MNAME.  Raises InputError for an invalid name.
    """
    zone = name_text(apex).removesuffix(".")
    try:
        servers = [parse_name(text.replace("{zone}", zone)) for text in name_servers]
        mailbox = parse_mailbox(rname.replace("{zone}", zone))
    except ParseError as error:
        raise InputError([Problem(f"a new zone {zone}.", str(error))]) from None
    numbers = (1, refresh_s, retry_s, expire_s, negative_ttl_s)
    soa = servers[0] + mailbox + b"".join(number.to_bytes(4) for number in numbers)
    return ZoneTemplate(apex, make_rrset(SOA, ttl_s, [soa]), make_rrset(NS, ttl_s, servers))
