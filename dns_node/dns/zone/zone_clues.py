"""Collects the evidence for which zone a file contains, from its name and its contents."""

import re
from collections.abc import Callable, Container, Iterable, Iterator
from dataclasses import dataclass
from typing import Final

from dns_node.dns.zone.file_names import zones_by_file_name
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
