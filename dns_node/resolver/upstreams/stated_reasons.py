"""Reads the reason that a server states for its response: the extended error of RFC 8914."""

from typing import Final

import dns.edns
import dns.rcode

from dns_node.resolver.question import ExtendedError
from dns_node.wire.edns_codes import EDE
from dns_node.wire.messages import Message

TEXT_OCTETS_MAX: Final = 160
"""Maximum length of the text that is kept, so that it fits into a reply of 512 octets."""


def stated_reason(response: Message) -> ExtendedError | None:
    """Return the extended error of *response*, or None if it has none.

    The server is not trusted, so the text is cut to one short line without control characters.
    """
    option = b"" if response.edns is None else response.edns.options.get(EDE, b"")
    if not option:
        return None
    text = option[2 : 2 + TEXT_OCTETS_MAX].decode(errors="ignore").replace('"', "'")
    words = "".join(each if each.isprintable() else " " for each in text).split()
    return ExtendedError(int.from_bytes(option[:2]), " ".join(words))


def describe_reason(reason: ExtendedError) -> str:
    """Return *reason* for people, such as ``extended error 18, prohibited: "no service"``."""
    names = (each.name for each in dns.edns.EDECode if each == reason.code)
    name = next(names, "unknown").replace("_", " ").lower()
    quoted = f': "{reason.text}"' if reason.text else ""
    return f"extended error {reason.code}, {name}{quoted}"


def describe_error(rcode: int, reason: ExtendedError | None) -> str:
    """Return the name of *rcode*, followed by the *reason* that the server has stated for it."""
    name = dns.rcode.to_text(dns.rcode.Rcode.make(rcode))
    return name if reason is None else f"{name} with {describe_reason(reason)}"
