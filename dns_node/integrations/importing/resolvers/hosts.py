"""Reads hosts files, as in hosts(5)."""

import re
from collections.abc import Iterable, Iterator
from ipaddress import ip_address
from typing import Final

from dns_node.integrations.importing.resolvers.other_resolver import (
    TTL_S,
    OtherResolver,
    is_address,
)
from dns_node.wire.names import parse_name

LOOPBACK_NAMES_MAX: Final = 100
"""A file that gives a loopback address to more names than this is a block list."""

_STANDARD: Final = re.compile(r"(.*\.)?localhost(\.localdomain)?|local|broadcasthost|ip6-\w+", re.I)
_OWN_ADDRESS: Final = "127.0.1.1"

Line = tuple[str, str]
"""The place and the text of a line."""


def number_lines(path: str, text: str) -> Iterator[Line]:
    """Yield the lines of the file *path* that are neither empty nor comments."""
    for number, line in enumerate(text.split("\n"), 1):
        if (line := line.strip()) and not line.startswith("#"):
            yield f"{path}:{number}", line


def is_hosts_file(text: str) -> bool:
    """Return whether the first statement in *text* is an address with a name."""
    words = next(number_lines("", text), ("", ""))[1].split()
    return len(words) > 1 and is_address(words[0])


def read_hosts(
    found: OtherResolver, lines: Iterable[Line], domain: str = "", ttl_s: int = TTL_S
) -> None:
    """Add the names in *lines* to *found*. Names without a dot also exist in *domain*."""
    entries = [(where, words) for where, line in lines if (words := line.partition("#")[0].split())]
    is_list = sum(words[0] in ("127.0.0.1", "::1") for _, words in entries) > LOOPBACK_NAMES_MAX
    for where, (text, *words) in entries:
        with found.reading(where, "the host"):
            address = ip_address(text)
            if not words:
                raise ValueError(text)
            words = [word for word in words if not _STANDARD.fullmatch(word) and word != text]
            expanded = (
                (f"{word}.{domain}", word) if domain and "." not in word else (word,)
                for word in words
            )
            names = [parse_name(name) for each in expanded for name in each]
            if any("*" in word for word in words):
                found.leave(where, "the host is not imported: hosts files have no wildcards.")
            elif address.is_unspecified or (is_list and address.is_loopback):
                for name in names:
                    found.common_rules.block(name, has_below=False)
            elif text == _OWN_ADDRESS:
                found.leave(where, f"the old machine's own name for {text} is not resolved.")
            else:
                found.add_host(names, text, ttl_s)
