"""Domain names: conversion between text and wire form, and their relations in the name tree.

Internally a name is always a `WireName`: uncompressed, ASCII letters in lower case (RFC 4343
section 3), with the final zero octet.  `spelling` describes how the original case is stored
separately.  Text is read as in master files (RFC 1035 section 5.1); non-ASCII labels are mapped
with UTS 46 and converted to IDNA 2008 A-labels (RFC 5891), except in DNS-SD instance names, which
stay UTF-8 (RFC 6763 section 4.1.3).
"""

import ipaddress
import re
import string
from collections.abc import Callable, Iterable
from functools import lru_cache

import msgspec
lazy import dns.exception
lazy import dns.name

from dns_node.diagnostics.utf8 import describe_invalid_utf8
from dns_node.wire.rrset import WireName

ROOT: WireName = b"\0"
NAME_OCTETS_MAX = 255
LABEL_OCTETS_MAX = 63

_PLAIN = re.compile(r"[A-Za-z0-9_*/-]{1,63}(?:\.[A-Za-z0-9_*/-]{1,63})*\.?")
_SPELLED = re.compile(r"(?:\\.|[^\\\s\"();])+", re.DOTALL)
_LABEL = re.compile(r"(?:\\.|[^\\.])++", re.DOTALL)
_SERVICE = re.compile(r"\._[^.]+\._(?:tcp|udp)(?:\.|$)", re.IGNORECASE)
_LENGTH_OCTETS = [bytes((octets,)) for octets in range(256)]
_LOWER = bytes(range(65)) + bytes(range(97, 123)) + bytes(range(91, 256))
_LABEL_PLAIN = frozenset(f"{string.ascii_letters}{string.digits}-_*/".encode())
_DOT = ord(".")
_NAME_PLAIN = bytes((*_LABEL_PLAIN, _DOT))


class ParseError(ValueError):
    """Invalid text for a name, type, TTL or record; ``str(error)`` is the reason, one line."""


class NameParseError(ParseError):
    """Invalid text for a domain name."""


def parse_name(text: str, origin: WireName | None = None) -> WireName:
    """Convert the domain name *text* to lower-case wire form; `spell_name` gives the syntax."""
    return spell_name(text, origin).lower()


def spell_name(text: str, origin: bytes | None = None) -> bytes:
    """Return the wire form of *text*, preserving case.

    A name without a final dot is relative to *origin*, or absolute if that is None.  ``@`` means
    the origin, either alone or as the last label.  Raises NameParseError if a label is empty or
    over 63 octets, the name is over 255 octets (RFC 1035 section 2.3.4), or non-ASCII text is not a
    valid IDN.
    """
    if _PLAIN.fullmatch(text):
        absolute = text[-1] == "."
        parts = text.encode().split(b".")
        if absolute:
            parts.pop()
        wire = b"".join([_LENGTH_OCTETS[len(part)] + part for part in parts])
        wire += ROOT if absolute or origin is None else origin
    elif text == "@" or (text.endswith(".@") and not text.endswith("\\.@")):
        if origin is None:
            raise NameParseError(
                "@ stands for the origin, and there is none here; write the whole name"
            )
        return spell_name(text[:-2], origin) if text[:-2] else origin
    else:
        wire = _parse_with_dnspython(text, origin)
    if len(wire) > NAME_OCTETS_MAX:
        raise NameParseError(
            f"{_shown(text)} is too long: the name has {len(wire)} octets in wire form,"
            f" at most {NAME_OCTETS_MAX} are allowed"
        )
    return wire


def split_instance(text: str, origin: bytes | None = None) -> tuple[str, str]:
    """Split the name *text* into its DNS-SD instance or subtype, and the rest.

    The instance precedes a service such as ``_ipp._tcp`` (RFC 6763 sections 4.1 and 7.1), which may
    be a part of *origin*. It is empty if the name has no service.
    """
    whole = text if origin is None or text.endswith(".") else f"{text}.{name_text(origin)}"
    for label in _LABEL.finditer(whole):
        if _SERVICE.match(whole, label.end()):
            return text[: label.end()], text[label.end() + 1 :]
    return "", text


def dnspython_name(text: str, origin: bytes | None = None) -> dns.name.Name:
    """Parse *text* with dnspython, and raise its exceptions. A relative name stays relative;
    *origin* only helps to recognize a DNS-SD instance."""
    instance, rest = ("", text) if text.isascii() else split_instance(text, origin)
    name = dns.name.from_text(rest, None, dns.name.IDNA_2008_Practical)
    return dns.name.from_text(instance.encode(), name) if instance else name


def _parse_with_dnspython(text: str, origin: bytes | None) -> bytes:
    if not text:
        raise NameParseError("the name is empty")
    if text == ".":
        return ROOT
    if not _SPELLED.fullmatch(text):
        raise NameParseError(
            f'{_shown(text)} is not a domain name: escape spaces and ()"; with a backslash'
        )
    if why := describe_invalid_utf8(text):
        raise NameParseError(f"{_shown(text)} is not a domain name: {why}")
    try:
        name = dnspython_name(text, origin)
    except (dns.exception.DNSException, ValueError) as error:
        raise NameParseError(f"{_shown(text)} {_describe_error(error)}") from None
    own = tuple(label for label in name.labels if label)
    wire = b"".join(_LENGTH_OCTETS[len(label)] + label for label in own)
    return wire + (ROOT if name.is_absolute() or origin is None else origin)


def _describe_error(error: Exception) -> str:
    match error:
        case dns.name.EmptyLabel():
            return "has an empty label (two dots in a row, or a leading dot)"
        case dns.name.LabelTooLong():
            return f"has a label of more than {LABEL_OCTETS_MAX} octets"
        case dns.name.NameTooLong():
            return f"has more than {NAME_OCTETS_MAX} octets in wire form"
        case dns.name.BadEscape():
            return "has a bad escape; write \\. or \\032, three digits"
        case dns.name.IDNAException():
            return f"is not a valid internationalized name: {error}"
    return f"is not a domain name: {error}"


def _shown(text: str) -> str:
    return f'"{text}"' if len(text) <= 80 else f'"{text[:77]}..."'


def plain_names(parts: list[bytes], prefix: bytes = b"") -> list[bytes]:
    """Build many wire-form names at once, each preceded by *prefix*.

    *parts* holds the labels of all names, with an empty label ending each name.  Nothing is
    validated: labels must be ASCII without the octet 0x00, and *prefix* must not contain 0xFF.
    """
    # MessagePack writes each label as C4, its length and its octets, ten times as fast as a loop.
    octets = msgspec.msgpack.encode(parts)
    start = 1 if len(parts) < 1 << 4 else 3 if len(parts) < 1 << 16 else 5
    names = prefix + octets[start:].translate(None, b"\xc4").replace(b"\0", b"\0\xff" + prefix)
    return names.split(b"\xff")[:-1]


def _name_text(name: WireName) -> str:
    if name == ROOT:
        return "."
    text, at = bytearray(name), 0
    while length := text[at]:
        text[at] = _DOT
        at += length + 1
    text[at] = _DOT
    if _DOT not in name and not text.translate(None, _NAME_PLAIN):
        return text[1 : at + 1].decode()
    return "".join([_label_text(label) + "." for label in labels(name)])


name_text: Callable[[WireName], str] = lru_cache(maxsize=1024)(_name_text)
"""Return a name as absolute text with the final dot, special octets escaped; the root is ``.``.
`parse_name` undoes it. Cached, because many keys of the store contain the name of their zone."""


def _label_text(label: bytes) -> str:
    if _LABEL_PLAIN.issuperset(label):
        return label.decode("ascii")
    return dns.name.Name([label]).to_text()


def relative_text(name: WireName, origin: WireName) -> str:
    """Return *name* as it is written in a master file with *origin*: ``@`` or a relative name.  It
    is absolute if it is outside *origin*, or if its suffix differs from *origin* in case."""
    if name == origin:
        return "@"
    if origin == ROOT or not is_subdomain(name, origin):
        return name_text(name)
    return name_text(name[: -len(origin)] + ROOT)[:-1]


def labels(name: WireName) -> tuple[bytes, ...]:
    """Return the labels of *name*, leftmost first, without the root's empty one."""
    found = []
    at = 0
    while length := name[at]:
        at += 1
        found.append(name[at : at + length])
        at += length
    return tuple(found)


def from_labels(parts: Iterable[bytes]) -> WireName:
    """Return the name made of *parts* (leftmost first, no root label), letters lower case.

    Raises NameParseError when a label is empty or over 63 octets or the name is over 255.
    """
    wire = bytearray()
    for part in parts:
        if not 1 <= len(part) <= LABEL_OCTETS_MAX:
            raise NameParseError(
                f"a label has {len(part)} octets; 1 to {LABEL_OCTETS_MAX} are allowed"
            )
        wire += _LENGTH_OCTETS[len(part)] + part.translate(_LOWER)
    wire += ROOT
    if len(wire) > NAME_OCTETS_MAX:
        raise NameParseError(
            f"the name has {len(wire)} octets; at most {NAME_OCTETS_MAX} are allowed"
        )
    return bytes(wire)


def end_of_name(octets: bytes, start: int = 0) -> int:
    """Return where the uncompressed name that begins at *start* ends, 0 when it is malformed."""
    at, size = start, len(octets)
    while at < size:
        length = octets[at]
        at += length + 1
        if not length:
            return at if at - start <= NAME_OCTETS_MAX else 0
        if length > LABEL_OCTETS_MAX:
            return 0
    return 0


def lower(name: bytes) -> WireName:
    """Return an uncompressed wire name with its ASCII letters in lower case (RFC 4343)."""
    # Length octets are at most 63, below "A": translating the whole name can't change them.
    return name.translate(_LOWER)


def parent(name: WireName) -> WireName:
    """Return *name* without its leftmost label.  *name* must not be the root."""
    assert name != ROOT, "the root has no parent"
    return name[name[0] + 1 :]


@lru_cache(maxsize=128)
def ancestors(name: WireName) -> tuple[WireName, ...]:
    """Return *name* itself, then each of its ancestors, up to and including the root. Cached,
    because the resolver looks for the ancestors of one name in a dozen tables."""
    found = [name]
    while length := name[0]:
        found.append(name := name[length + 1 :])
    return tuple(found)


def is_subdomain(name: WireName, apex: WireName) -> bool:
    """Return whether *name* is *apex* or lies below it."""
    if not name.endswith(apex):
        return False
    # The match may start in the middle of a label, so check for a label boundary.
    border = len(name) - len(apex)
    at = 0
    while at < border:
        at += name[at] + 1
    return at == border


def reverse_name(text: str) -> str | None:
    """Return the reverse-lookup name of an IPv4 or IPv6 address, such as
    ``55.2.0.192.in-addr.arpa`` for ``192.0.2.55``.  Return None if *text* is not an address."""
    address = text.removesuffix(".").partition("%")[0]
    if ":" not in address and not address.replace(".", "").isdigit():
        return None  # Nearly all texts are names, and ipaddress takes long to find that out.
    try:
        return ipaddress.ip_address(address).reverse_pointer
    except ValueError:
        return None


def is_wildcard(name: WireName) -> bool:
    """Return whether the leftmost label is a lone asterisk (RFC 4592 section 2.1.1)."""
    return name[:2] == b"\x01*"


def canonical_key(name: WireName) -> tuple[bytes, ...]:
    """Return a sort key that puts names in the canonical order of RFC 4034 section 6.1."""
    return labels(name)[::-1]
