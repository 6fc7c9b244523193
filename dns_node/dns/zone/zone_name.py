"""Infers which zone a file contains, from all available evidence.

The name that the user gave, ``$ORIGIN`` and an absolute SOA owner take precedence.  Without these,
the file name, the header comments of other programs' exports, and the other records must agree;
otherwise the user is asked.
"""

import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Final

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.chunks import search
from dns_node.dns.zone.zone_clues import Evidence, gather
from dns_node.wire.names import (
    ROOT,
    is_subdomain,
    labels,
    name_text,
    parse_name,
    reverse_name,
)
from dns_node.wire.private_domains import UNMISTAKABLE_DOMAINS
from dns_node.wire.rrset import WireName

_PLAUSIBLE_NAME: Final = re.compile(r"(?:_?[^_.]+\.)+(?:[a-z]+|xn--[^_.]+)")
"""Matches plausible zone names, but not names with additions, such as ``example.com-2026``."""
_ABSOLUTE_SOA: Final = re.compile(
    r"^((?:[^\s;()\"$\\]++|\\\S)++(?<=\.))[ \t]+(?:(?:IN|CLASS1|\d\w*)[ \t]+){0,2}SOA[ \t]",
    re.IGNORECASE | re.MULTILINE,
)


class NeedsOrigin(Problem, frozen=True):
    """Neither a file nor its name says which zone it holds."""


@dataclass(frozen=True, slots=True)
class Unclear:
    """The evidence is inconclusive.  *zones* are the candidates; *is_reverse* means that the file
    seems to contain a reverse zone."""

    zones: tuple[WireName, ...]
    is_reverse: bool = False


def _is_certain(zones: tuple[str, ...]) -> bool:
    """Return whether a file name that suggests *zones* identifies the zone by itself, provided that
    no other evidence contradicts it."""
    if len(zones) != 1:
        return False
    name = zones[0][:-1]
    return name in UNMISTAKABLE_DOMAINS or _PLAUSIBLE_NAME.fullmatch(name) is not None


def find_zone(evidence: Evidence) -> WireName | Unclear:
    """Infer the zone of a file that has neither a ``$ORIGIN`` nor an absolute SOA owner."""
    file, stated = evidence.file, evidence.stated or evidence.soa
    if len(evidence.loaded) == 1:
        return evidence.loaded[0]
    if evidence.numbers and not any(map(_is_reverse, (*stated, *file))):
        address = next(filter(None, map(reverse_name, evidence.numbers)), "")
        zones = (parse_name(address.partition(".")[2]),) if address else ()
        return Unclear(zones, is_reverse=True)
    if len(stated) == 1 and not evidence.contradicts(stated[0]):
        is_same = not file or stated[0] in file or not _is_certain(_texts(file))
        return stated[0] if is_same else Unclear((*stated, *file))
    supported = tuple(filter(evidence.supports, file))
    if len(supported) == 1:
        return supported[0]
    if _is_certain(_texts(file)) and not stated and not evidence.contradicts(file[0]):
        return file[0]
    return Unclear(supported or tuple(dict.fromkeys((*evidence.hosts, *file, *stated))))


def find_apex(
    text: str, origin: WireName, given: WireName | None, evidence: Callable[[], Evidence]
) -> WireName | Unclear:
    """Return the zone apex, given the SOA owner *text* and the current *origin*.

    Two common export mistakes are corrected if the *evidence* supports it: an owner without its
    final dot, and an owner that resolves to the root because of ``$ORIGIN .``.
    """
    owner = parse_name(text, origin)
    if owner == ROOT:
        is_meant = text == "." or given == ROOT
        return owner if is_meant else _below_root(given, evidence())
    if "." not in text or text.endswith(".") or owner == given:
        return owner
    whole = parse_name(text)
    if whole in (given, origin):
        return whole
    seen = evidence()
    is_meant = not seen.holds(owner) and (whole in seen.file or seen.supports(whole))
    return whole if is_meant else owner


def _below_root(given: WireName | None, seen: Evidence) -> WireName | Unclear:
    """Infer the intended zone of a file whose SOA owner is the root, which may be a mistake."""
    named = (given,) if given is not None else (*seen.stated, *seen.file)
    found = tuple(dict.fromkeys(zone for zone in named if seen.holds(zone)))
    if found and all(is_subdomain(owner, found[0]) for owner in seen.others):
        return found[0]
    shortest = min(seen.others, key=len, default=ROOT)
    is_root = (
        seen.has_servers
        or len(labels(shortest)) < 2
        or not all(is_subdomain(owner, shortest) for owner in seen.others)
    )
    return ROOT if is_root else Unclear((shortest,))


def _is_reverse(zone: WireName) -> bool:
    return zone.endswith(b"\4arpa\0")


def _texts(zones: Iterable[WireName]) -> tuple[str, ...]:
    return tuple(map(name_text, zones))


class ZoneNaming:
    """Infers the origin and apex of the zone file at *path*.  *given* is the zone name that the
    user specified, if any.  *was_loaded* reports whether a zone was previously loaded from this
    file."""

    def __init__(
        self, path: str, text: str, given: WireName | None, was_loaded: Callable[[WireName], bool]
    ) -> None:
        self.given = given
        self._path, self._text, self._was_loaded = path, text, was_loaded

    def find_origin(self, where: str) -> WireName:
        """Return the origin for a file without ``$ORIGIN`` before its first record, which is at
        *where*.  If the origin is unclear, raises an InputError that asks the user to specify
        it."""
        soa = search(_ABSOLUTE_SOA, self._text)
        return self._known(find_zone(self._gather()) if soa is None else parse_name(soa[1]), where)

    def find_apex(self, text: str, origin: WireName, where: str) -> tuple[WireName, str]:
        """Return the SOA's owner, and a warning if it was corrected (else '').  Raises InputError
        if the zone is unclear, and ParseError if *text* is invalid."""
        owner = self._known(find_apex(text, origin, self.given, self._gather), where)
        if owner == (literal := parse_name(text, origin)):
            return owner, ""
        why = "is the root" if literal == ROOT else "lacks its final dot"
        return owner, f"{text}, the owner of the SOA, {why}; it is read as {name_text(owner)}"

    def _gather(self) -> Evidence:
        return gather(self._path, self._text, self._was_loaded)

    def _known(self, zone: WireName | Unclear, where: str) -> WireName:
        if not isinstance(zone, Unclear):
            return zone
        zones = _texts(zone.zones)
        what = "cannot determine which zone this file holds."
        if zones:
            what = f"this file may hold the zone {' or '.join(zones)}"
        if self.given is not None:
            what += f" It does not hold {name_text(self.given)}, whose name was given."
            raise InputError([Problem(where, what, "Correct the name, or the SOA record.")])
        example = (*zones, "2.0.192.in-addr.arpa." if zone.is_reverse else "example.com.")[0]
        entry = f'{{"file": "{self._path}", "origin": "{example}"}}'
        hint = f"Write $ORIGIN {example} into its first line, or {entry} into zone_files."
        raise InputError([NeedsOrigin(where, what, hint)])
