"""Decides which zones and records each client can see.

All code that publishes zone data uses this module: answers, transfers, NOTIFY, catalogs,
bootstrapping signals and backends.  The native core has the same rules in ``views.rs`` and
``overlay.rs``.

- A zone that any view lists is *private*: it exists only for the views that list it.
- The records of a view, including the addresses of its pool members, are in an overlay of the zone.
  Only `OverlayReader` reads them, so the base zone holds only public data.

Clients in no view have the view name `PUBLIC`.
"""

from collections.abc import Container, Iterable, Sequence
from copy import copy
from functools import lru_cache
from typing import Final, Self

from dns_node.config.cluster_settings import VIEWS
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import is_in_file, read_shared
from dns_node.config.stored_views import listed_zones
from dns_node.config.views_section import ViewSection
from dns_node.dns.zone.overlay import HiddenRuns, OverlayReader
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.wire.names import ancestors, parse_name
from dns_node.wire.rrset import WireName

PUBLIC: Final = ""


class ZoneVisibility:
    """Determines which zones the clients of each view can see. *sections* are the views'
    definitions from the configuration."""

    def __init__(self, sections: Iterable[ViewSection] = ()):
        self._listed = {each.name: frozenset(map(parse_name, each.zones)) for each in sections}
        self._runs = HiddenRuns()
        self._hide(frozenset())

    def _hide(self, apexes: frozenset[WireName]) -> None:
        self.private: frozenset[WireName] = apexes.union(*self._listed.values())
        """The apexes of the zones that exist only for some views."""
        self._hidden = {name: self.private - zones for name, zones in self._listed.items()}

    def hiding(self, apexes: frozenset[WireName]) -> Self:
        """Return a copy in which the zones at *apexes* are also private, visible only to views that
        list them.  *apexes* replaces the set passed to any earlier call."""
        visibility = copy(self)
        visibility._hide(apexes)
        return visibility

    def hidden_from(self, view_name: str) -> frozenset[WireName]:
        """Return the apexes of the zones that don't exist for the clients of *view_name*."""
        return self._hidden.get(view_name, self.private)

    def is_visible(self, apex: WireName, view_name: str = PUBLIC) -> bool:
        """Return whether the clients of *view_name* may know of a zone at *apex*."""
        return apex not in self.hidden_from(view_name)

    def private_zones_of(self, view_name: str) -> frozenset[WireName]:
        """Return the apexes of the private zones that the clients of *view_name* can see."""
        return self._listed.get(view_name, frozenset())

    def views_listing(self, apex: WireName) -> list[str]:
        """Return the names of the views to which the zone at *apex* is private."""
        return [name for name, zones in self._listed.items() if apex in zones]

    def closest_private(self, name: WireName) -> WireName | None:
        """Return the closest apex at or above *name* that is listed as private, whether or not the
        zone exists."""
        return next((each for each in ancestors(name) if each in self.private), None)

    def is_private_name(
        self, snapshot: ZoneSnapshot, name: WireName, routes: Container[WireName] = ()
    ) -> bool:
        """Return whether the node must keep *name* from other servers, because it is in a private
        zone. Names in a public zone, or below one of the *routes*, within that zone are exempt."""
        if (apex := self.closest_private(name)) is None:
            return False
        within = (each for each in ancestors(name) if len(each) >= len(apex))
        return not any(each in routes or (each != apex and snapshot.zone(each)) for each in within)

    def zones_for(
        self, snapshot: ZoneSnapshot, view_name: str, records_of: str | None = None
    ) -> ZoneSnapshot:
        """Return *snapshot* as the clients of *view_name* see it.  If *records_of* is given, the
        visible zones are the same, but they show the records of that view instead."""
        hidden, name = self.hidden_from(view_name), view_name if records_of is None else records_of
        return OverlayReader(snapshot, name, hidden, self._runs) if name or hidden else snapshot


def effective_views(stored: str | None, settings: Settings) -> Sequence[ViewSection]:
    """Return the view definitions in effect on this node.

    If the node's configuration file defines views, they are taken from *settings*. Otherwise they
    are parsed from *stored*, the JSON value of the cluster setting in the store, because *settings*
    may lag behind the store.
    """
    return settings.views if is_in_file(settings, VIEWS) else _parse_sections(stored)


def effective_visibility(stored: str | None, settings: Settings | None = None) -> ZoneVisibility:
    """Return the zone visibility in effect, given the JSON views setting *stored* and the node's
    *settings*.  Without *settings*, only the stored cluster setting is used.

    A zone that *stored* lists is always private, even if the setting is invalid or a configuration
    file overrides it.
    """
    if settings is None or not is_in_file(settings, VIEWS):
        return _stored_visibility(stored)
    return _file_visibility(_SameObject(settings.views), stored)


class _SameObject:
    """A cache key that compares *sections* by identity: they may have thousands of networks."""

    def __init__(self, sections: Sequence[ViewSection]):
        self.sections = sections

    def __hash__(self) -> int:
        return id(self.sections)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _SameObject) and other.sections is self.sections


@lru_cache(maxsize=1)
def _parse_sections(stored: str | None) -> Sequence[ViewSection]:
    sections: Sequence[ViewSection] = read_shared(VIEWS, stored)
    return sections


@lru_cache(maxsize=2)
def _stored_visibility(stored: str | None) -> ZoneVisibility:
    return ZoneVisibility(_parse_sections(stored)).hiding(listed_zones(stored))


@lru_cache(maxsize=1)
def _file_visibility(key: _SameObject, stored: str | None) -> ZoneVisibility:
    return ZoneVisibility(key.sections).hiding(listed_zones(stored))
