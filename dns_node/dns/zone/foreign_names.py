"""Finds pasted rows that belong to another zone.

A name such as ``www.example.de`` has no final dot, so it could also be relative to the zone. The
cluster's zones and the other rows of the table decide.
"""

from collections.abc import Callable
from typing import Final

from dns_node.dns.zone.apex import public_suffix
from dns_node.dns.zone.entered_names import COMMON_DOMAINS, Warn, trim
from dns_node.wire.display import display_name
from dns_node.wire.names import ROOT, ParseError, ancestors, is_subdomain, labels, parse_name
from dns_node.wire.private_domains import UNMISTAKABLE_DOMAINS
from dns_node.wire.rrset import WireName

_CERTAIN_DOMAINS: Final = (*COMMON_DOMAINS, b"example")


def check_stated_zone(text: str, zone: WireName) -> None:
    """Raise ParseError if *text*, from a row's column Zone, names a zone other than *zone*."""
    if text not in ("", "@") and parse_name(text) != zone:
        raise ParseError(f"this row belongs to the zone {text[:80]}; paste it there")


class ForeignNames:
    """Collects the owners of the records that are pasted into *zone*, and then checks them."""

    def __init__(self, zone: WireName):
        self._zone = zone
        self._has_full_names = False
        self._absolute: dict[WireName, WireName] = {}
        """For each owner that was completed with the zone's name, its other reading."""

    def note_spelling(self, text: str, owner: bytes, origin: bytes) -> None:
        """Note that *text* was read as *owner*, with relative names below *origin*."""
        text = trim(text)
        # The names in a policy zone are other people's domains.
        if (
            not text
            or text.endswith((".", "@"))
            or origin.lower() != self._zone
            or b"rpz" in self._zone
        ):
            return
        name = parse_name(text)
        if is_subdomain(name, self._zone):
            self._has_full_names = True
        elif len(labels(name)) > 1 and name[:-1] + self._zone == owner.lower():
            self._absolute[owner.lower()] = name

    def find_reason(
        self, owner: WireName, is_hosted: Callable[[WireName], bool], warn: Warn
    ) -> str:
        """Return why the rows of *owner* belong to another zone, or ''. *is_hosted* tells whether
        the cluster has a zone."""
        if (name := self._absolute.get(owner)) is None:
            return ""
        shown = display_name(name)[:-1]
        if any(map(is_hosted, list(ancestors(name))[:-1])) or self._is_full(name):
            what = f"{shown} belongs to another zone; paste the row there"
            return f"{what}. For a name in this zone, write {display_name(owner)}"
        if len(labels(name)) > 2 and _has_top_level_domain(name):
            warn(f"{shown} is taken as a name in this zone: {display_name(owner)}")
        return ""

    def _is_full(self, name: WireName) -> bool:
        """Return whether *name* is evidently a full name, in a zone that is not hosted here."""
        parts = labels(name)
        if parts[-1] in _CERTAIN_DOMAINS or not _has_top_level_domain(name):
            return parts[-1] in _CERTAIN_DOMAINS
        is_sibling = self._zone != ROOT and labels(self._zone)[0] in parts[-3:-1]
        has_www = parts[0] == b"www" and len(parts) > 2 and len(parts[-1]) == 2
        has_registry = "." in public_suffix(display_name(name)[:-1])
        return self._has_full_names or is_sibling or has_www or has_registry


def _has_top_level_domain(name: WireName) -> bool:
    top = labels(name)[-1].decode("latin-1")
    return top in UNMISTAKABLE_DOMAINS or bool(public_suffix(top))
