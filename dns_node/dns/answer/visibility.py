"""Decides which zones and records each client can see.

All code that publishes zone data uses this module: answers, transfers, NOTIFY, catalogs,
bootstrapping signals and backends.  The native core has the same rules in ``views.rs`` and
``overlay.rs``.

- A *private* zone exists only for the views that list it. A zone becomes private when a view lists
  it, and stays so until it is published (`config.private_zones`). A zone that was created below a
  private one exists for the views of that one.
- The records of a view, including the addresses of its pool members, are in an overlay of the zone.
  Only `OverlayReader` reads them, so the base zone holds only public data.

Clients in no view have the view name `PUBLIC`.
"""

from collections.abc import Container, Mapping, Sequence
from copy import copy
from functools import lru_cache
from typing import Final, Protocol, Self

from dns_node.config.cluster_settings import VIEWS
from dns_node.config.private_zones import Privacy
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import is_in_file, read_shared
from dns_node.config.stored_views import listed_zones, nesting_of
from dns_node.config.views_section import ViewSection
from dns_node.dns.zone.overlay import HiddenRuns, OverlayReader
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.wire.names import ROOT, ancestors, parse_name
from dns_node.wire.rrset import WireName

PUBLIC: Final = ""


class ZoneVisibility:
    """Determines which zones the clients of each view can see. *sections* are the views'
    definitions from the configuration."""

    def __init__(self, sections: Sequence[ViewSection] = ()):
        self._listed = {each.name: frozenset(map(parse_name, each.zones)) for each in sections}
        self.nesting = nesting_of({each.name: each.within for each in sections})
        """The views from which each view inherits, outermost first."""
        self._runs = HiddenRuns()
        self._hide(Privacy())

    def _hide(self, privacy: Privacy) -> None:
        self.reserved: frozenset[WireName] = privacy.own.union(*self._listed.values())
        """The names that views list or have listed, whether or not there are such zones."""
        self.private: frozenset[WireName] = self.reserved | privacy.inherited
        """The apexes of the zones that are not public."""
        self._children: dict[WireName | None, set[WireName]] = {}
        for apex in self.private - self.reserved:
            self._children.setdefault(self.closest_reserved(apex), set()).add(apex)
        self._shown = {name: self.with_children(zones) for name, zones in self._listed.items()}
        self._hidden = {name: self.private - zones for name, zones in self._shown.items()}

    def hiding(self, privacy: Privacy) -> Self:
        """Return a copy in which the names in *privacy* are also private. They replace those that
        were passed to any earlier call."""
        visibility = copy(self)
        visibility._hide(privacy)
        return visibility

    def with_children(self, apexes: frozenset[WireName]) -> frozenset[WireName]:
        """Return *apexes*, and the zones that have inherited their privacy from them."""
        return apexes.union(*(self._children.get(each, ()) for each in apexes))

    def unlisted(self) -> frozenset[WireName]:
        """Return the apexes of the private zones that no client can see."""
        return self.private.difference(*self._shown.values())

    def hidden_from(self, view_name: str) -> frozenset[WireName]:
        """Return the apexes of the zones that don't exist for the clients of *view_name*."""
        return self._hidden.get(view_name, self.private)

    def is_visible(self, apex: WireName, view_name: str = PUBLIC) -> bool:
        """Return whether the clients of *view_name* may know of a zone at *apex*."""
        return apex not in self.hidden_from(view_name)

    def private_zones_of(self, view_name: str) -> frozenset[WireName]:
        """Return the apexes of the private zones that the clients of *view_name* can see."""
        return self._shown.get(view_name, frozenset())

    def views_listing(self, apex: WireName) -> list[str]:
        """Return the names of the views to which the zone at *apex* is private."""
        return [name for name, zones in self._shown.items() if apex in zones]

    def closest_reserved(self, name: WireName) -> WireName | None:
        """Return the closest of the `reserved` names at or above *name*."""
        return next((each for each in ancestors(name) if each in self.reserved), None)

    def closest_private(self, name: WireName) -> WireName | None:
        """Return the closest private apex at or above *name*, whether or not the zone exists."""
        return next((each for each in ancestors(name) if each in self.private), None)

    def audience_source(self, snapshot: ZoneSnapshot, apex: WireName) -> WireName:
        """Return the name whose views get the zone at *apex*, or would get a new zone there."""
        names = (each for each in ancestors(apex) if each != ROOT)
        return next((each for each in names if each in self.private or snapshot.zone(each)), apex)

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


class HasPrivacy(Protocol):
    """The part of a snapshot that says which zones are private."""

    def setting(self, name: str) -> str | None:
        """Return the value of a cluster setting as JSON, None when it has its default."""
        ...

    def privacy(self) -> Privacy:
        """Return the names that are recorded as private."""
        ...


def stored_privacy(snapshot: HasPrivacy) -> Privacy:
    """Return the names that *snapshot* makes private on every node. These include the zones that
    its setting `views` lists, even if that is invalid or a configuration file overrides it."""
    return _with_listed(snapshot.privacy(), snapshot.setting(VIEWS))


def effective_visibility(
    snapshot: HasPrivacy, settings: Settings | None = None, changed: Mapping[str, str | None] = {}
) -> ZoneVisibility:
    """Return the zone visibility on the node that has the *settings*, after the settings in
    *changed* have been written to *snapshot*.  Without *settings*, the cluster's views are used."""
    stored = changed.get(VIEWS, snapshot.setting(VIEWS))
    sections = effective_views(stored, settings) if settings else _parse_sections(stored)
    privacy = _with_listed(snapshot.privacy().with_rows(changed), stored)
    return _visibility(_SameObject(sections), privacy)


class _SameObject:
    """A cache key that compares *sections* by identity: they may have thousands of networks."""

    def __init__(self, sections: Sequence[ViewSection]):
        self.sections = sections

    def __hash__(self) -> int:
        return id(self.sections)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _SameObject) and other.sections is self.sections


@lru_cache(maxsize=2)
def _parse_sections(stored: str | None) -> Sequence[ViewSection]:
    sections: Sequence[ViewSection] = read_shared(VIEWS, stored)
    return sections


@lru_cache(maxsize=2)
def _with_listed(privacy: Privacy, stored: str | None) -> Privacy:
    return privacy._replace(own=privacy.own | listed_zones(stored))


@lru_cache(maxsize=4)
def _visibility(key: _SameObject, privacy: Privacy) -> ZoneVisibility:
    return ZoneVisibility(key.sections).hiding(privacy)
