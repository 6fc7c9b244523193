"""Collects the evidence for which zone a file contains, from its name and its contents."""

import os
import re
from collections.abc import Callable, Container, Iterable, Iterator
from dataclasses import dataclass
from typing import Final

from dns_node.dns.zone.apex import public_suffix
from dns_node.wire.names import ROOT, ParseError, is_subdomain, parse_name
from dns_node.wire.rrset import WireName

_EXAMINED_CHARACTERS: Final = 100_000
"""Number of characters examined.  The start of a file identifies the zone as well as the whole."""

_SOA: Final = re.compile(r"^([^\s;\"]*+)[^;\n\"]*?\sSOA\s", re.IGNORECASE | re.MULTILINE)
_STATED: Final = re.compile(
    r"^[^\S\n]*(?:;[; \t]*(?:\$ORIGIN|Domain:|Zone:|Database file \S+ for)|\$ORIGIN)[^\S\n]+"
    r"([^\s;]+)[^\S\n]*(?:zone\.?|;.*)?$|^; (\S+\.\S+) \[\d+\]$",
    re.IGNORECASE | re.MULTILINE,
)
_HOST: Final = re.compile(
    r"^([^\s;()\"$@]++)[^\S\n]++(?:\w++[^\S\n]++){0,2}?(?:A|AAAA)\s", re.IGNORECASE | re.MULTILINE
)
_TARGET: Final = re.compile(r"\s(?:SOA|NS)[^\S\n]++(\S+\.)\s", re.IGNORECASE)
_OWNER: Final = re.compile(
    r"^([^\s;()\"$]++)[^\S\n]++(?!(?:.*\s)?SOA\s)\S", re.IGNORECASE | re.MULTILINE
)
_PTR: Final = re.compile(r"^([^\s;\"]*+)[^;\n\"]*[^\S\n]PTR\s", re.IGNORECASE | re.MULTILINE)
_AT_ROOT: Final = re.compile(r"^\$ORIGIN[^\S\n]+\.\s", re.IGNORECASE | re.MULTILINE)
_SERVER: Final = re.compile(r"^[@.]?[^\S\n]+(?:\w+[^\S\n]+){0,2}NS\s", re.IGNORECASE | re.MULTILINE)
_NUMBERS: Final = re.compile(r"[0-9.]+|[0-9a-f](?:\.[0-9a-f])+", re.IGNORECASE)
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


# Derives the zone name from the file name, when the file's contents don't specify it. Common names
# are ``example.com``, ``db.example.com``, ``example.com.zone`` (or ``.db``, ``.dns``, ``.hosts``,
# ``.master``, ``.txt``), and ``db.10.23.45`` for 45.23.10.in-addr.arpa; ``.signed`` may follow. A
# number without ``db.`` could be anything, such as a customer ID, so it denotes a reverse zone only
# if the file has PTR records.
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


@dataclass(frozen=True, slots=True)
class Evidence:
    """The clues to the name of the zone in a file."""

    stated: tuple[WireName, ...] = ()
    """Zones that ``$ORIGIN`` or comments name above the SOA record."""
    file: tuple[WireName, ...] = ()
    """Zones that the name of the file can mean."""
    others: tuple[WireName, ...] = ()
    """The absolute owner names of the records other than the SOA."""
    has_relative: bool = False
    """Whether any record other than the SOA has a relative owner name."""
    numbers: tuple[str, ...] = ()
    """Owners of PTR records that are numbers or addresses."""
    loaded: tuple[WireName, ...] = ()
    """Zones that came from this file before."""
    soa: tuple[WireName, ...] = ()
    """The owner of the SOA record, if it may lack its final dot."""
    has_servers: bool = False
    """Whether the file seems to have NS records at the SOA's owner name."""
    hosts: tuple[WireName, ...] = ()
    """Zones inferred from absolute name server names whose first label is a host in the file."""

    def holds(self, zone: WireName) -> bool:
        """Return whether a record other than the SOA has an absolute owner name within *zone*."""
        return zone != ROOT and any(is_subdomain(owner, zone) for owner in self.others)

    def contradicts(self, zone: WireName) -> bool:
        """Return whether the records other than the SOA all have absolute owners outside *zone*."""
        return bool(self.others) and not self.has_relative and not self.holds(zone)

    def supports(self, zone: WireName) -> bool:
        """Return whether any evidence other than the file name points to *zone*."""
        return zone in self.stated or zone in self.hosts or self.holds(zone)


def gather(
    path: str, text: str, was_loaded: Callable[[WireName], bool] = lambda zone: False
) -> Evidence:
    """Collect the clues to a zone file's zone name from its *path* and the start of its *text*."""
    text = text[:_EXAMINED_CHARACTERS]
    soa = _SOA.search(text)
    header_end = soa.end() if soa else len(text)
    numbered = [match[1] for match in _PTR.finditer(text)]
    owners = [match[1] for match in _OWNER.finditer(text)]
    if _AT_ROOT.search(text):
        owners = [owner if owner[-1] in ".@" else f"{owner}." for owner in owners]
    file = _names(zones_by_file_name(path, has_ptr=bool(numbered)))
    stated = _names(map("".join, _STATED.findall(text, 0, header_end)))
    return Evidence(
        stated=tuple(name for name in stated if name != ROOT),
        file=file,
        others=_names(owner for owner in owners if owner.endswith(".") and owner != "."),
        has_relative=any(not owner.endswith(".") and owner != "@" for owner in owners),
        numbers=tuple(owner for owner in numbered if _NUMBERS.fullmatch(owner)),
        loaded=tuple(filter(was_loaded, file)),
        soa=_names([soa[1]] if soa and "." in soa[1][:-1] else ()),
        has_servers=_SERVER.search(text) is not None,
        hosts=_names(_zones_of_hosts(set(_HOST.findall(text)), _TARGET.findall(text))),
    )


def _zones_of_hosts(hosts: Container[str], servers: Iterable[str]) -> Iterator[str]:
    """Yield the parent domain of each name in *servers* whose first label is in *hosts*."""
    for server in dict.fromkeys(servers):
        host, _, zone = server.partition(".")
        if host in hosts and "." in zone[:-1]:
            yield zone


def _names(texts: Iterable[str]) -> tuple[WireName, ...]:
    """Return the different names in *texts*, which may lack the final dot."""

    def parse() -> Iterator[WireName]:
        for text in dict.fromkeys(texts):
            try:
                yield parse_name(text)
            except ParseError:
                continue

    return tuple(dict.fromkeys(parse()))
