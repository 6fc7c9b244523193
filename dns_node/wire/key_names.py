r"""The text form of TSIG key names.

A key may have any domain name (RFC 8945 section 4.2), and its account has the same name.  Each name
has one canonical text: lower case, no final dot, and ``\DDD`` for octets that are special in a
command, a token or ``dig -y``.
"""

from typing import Final

from dns_node.wire.names import ParseError, labels, parse_name
from dns_node.wire.rrset import WireName

_PLAIN: Final = frozenset(b"abcdefghijklmnopqrstuvwxyz0123456789-_*/")
_TEXTS: Final = [chr(octet) if octet in _PLAIN else f"\\{octet:03}" for octet in range(256)]


def key_text(name: WireName) -> str:
    """Return the canonical text of the key name *name*; `parse_name` is the inverse."""
    return ".".join(map(label_text, labels(name))) or "."


def label_text(label: bytes) -> str:
    """Return the canonical text of one *label*."""
    return "".join(_TEXTS[octet] for octet in label)


def canonical_key_name(text: str) -> str:
    """Return the canonical text of the key name *text*.  If *text* is not a valid domain name,
    return it in lower case."""
    try:
        return key_text(parse_name(text))
    except ParseError:
        return text.lower()


def is_key_text(text: str) -> bool:
    """Return whether *text* is a key name in canonical text form."""
    try:
        return key_text(parse_name(text)) == text
    except ParseError:
        return False
