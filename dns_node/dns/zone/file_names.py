"""Derives the zone name from the file name, when the file's contents don't specify it.

Common names are ``example.com``, ``db.example.com``, ``example.com.zone`` (or ``.db``, ``.dns``,
``.hosts``, ``.master``, ``.txt``), and ``db.10.23.45`` for 45.23.10.in-addr.arpa; ``.signed`` may
follow.  A number without ``db.`` could be anything, such as a customer ID, so it denotes a reverse
zone only if the file has PTR records.
"""

import os
import re
from typing import Final

from dns_node.dns.zone.apex import public_suffix

_NAME: Final = re.compile(
    r"(db\.)?([a-z0-9_.-]*?[a-z0-9])(\.(?:zone|db|dns|hosts|master|txt))?", re.ASCII
)
_ENDINGS: Final = frozenset(("db", "dns", "hosts", "zone"))
_DOWNLOAD_COUNTER: Final = re.compile(r"\s*\(\d{1,3}\)")
_OCTETS: Final = re.compile(r"\d{1,3}(?:\.\d{1,3}){0,2}", re.ASCII)
_WHOLE_NETWORKS: Final = ("0", "10", "127", "255")
"""The only single numbers that identify a reverse zone.  Others are ambiguous: ``db.192`` is often
1.168.192.in-addr.arpa."""
_ROLES: Final = frozenset((
    "external", "forward", "fwd", "global", "internal", "master", "primary", "private", "public",
    "rev", "reverse", "secondary", "slave",
))  # fmt: skip
"""Words before or after the zone's name that may describe the file's purpose."""
_FOR_ANY_NAME: Final = (".zone", ".db", ".dns")
"""Extensions that mark a zone file even after a single label.  The other extensions are also common
for unrelated files."""


def zones_by_file_name(path: str, *, has_ptr: bool) -> tuple[str, ...]:
    """Return the zones that the name of the file at *path* can mean, as absolute text: none if it
    has no meaning, several if it is ambiguous.  *has_ptr*: the file holds PTR records."""
    name = _DOWNLOAD_COUNTER.sub("", os.path.basename(path).lower())
    name = name.removesuffix(".").removesuffix(".signed")
    match = _NAME.fullmatch(name)
    if match is None or ".." in name:
        return ()
    prefix, stem, ending = match[1] or "", match[2], match[3] or ""
    if _OCTETS.fullmatch(stem):
        numbers = stem.split(".")
        backwards = f"{'.'.join(reversed(numbers))}.in-addr.arpa."
        if prefix:
            return (backwards,) if "." in stem or stem in _WHOLE_NETWORKS else ()
        return _unique(backwards, f"{stem}.in-addr.arpa.") if has_ptr else ()
    if stem.replace(".", "").isdigit():
        return ()
    if prefix and ending:
        return f"{stem}.", f"{prefix}{stem}."
    if "." not in stem:
        if prefix or ending not in _FOR_ANY_NAME:
            return ()
        # A name directly below an existing top-level domain, such as shop.zone, is a zone name too.
        return (f"{stem}.", f"{name}.") if public_suffix(name) else (f"{stem}.",)
    first, _, remainder = stem.partition(".")
    before, _, last = stem.rpartition(".")
    for is_role, rest in ((first in _ROLES, remainder), (last in _ROLES | _ENDINGS, before)):
        if is_role and "." in rest:
            return (f"{rest}.",) if rest.endswith(".arpa") else (f"{rest}.", f"{stem}.")
    if prefix or ending:
        return (f"{stem}.",)
    return _bare(stem)


def _bare(name: str) -> tuple[str, ...]:
    suffix, rest = public_suffix(name), name.rpartition(".")[0]
    if not suffix or suffix == name:
        return ()
    # example.com.new may be the next version of example.com.
    is_version = "." not in suffix and "." in rest and public_suffix(rest)
    return (f"{rest}.", f"{name}.") if is_version else (f"{name}.",)


def _unique(*names: str) -> tuple[str, ...]:
    return tuple(dict.fromkeys(names))
