"""Gives the node's helper processes access to the setting `views`.

They read the setting from the same store revision as the zones, so a private zone is never public,
even briefly.  If the node's configuration overrides the setting, the node writes it to a file.
"""

import json
import logging
import threading
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import Final

from dns_node.config.cluster_settings import VIEWS
from dns_node.config.private_zones import Privacy
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import is_in_file, read_shared
from dns_node.config.views_section import ViewSection
from dns_node.dns.answer.views import NO_VIEWS, Views
from dns_node.dns.answer.visibility import HasPrivacy, effective_views, stored_privacy
from dns_node.store import write_behind
from dns_node.store.geo_copy import GeoCopy, Stamp, stamp_of
from dns_node.system.world import World

FILE: Final = "fixed-views.json"
_KEYS: Final = ("name", "networks", "countries", "continents", "keys", "zones")

_Source = tuple[Stamp | None, str | None, Privacy]
"""Identifies a version of the views: the metadata of the override file and the value of the setting
in the store, each None if absent, and the private names."""

_log = logging.getLogger("dns_node.exchange")


class FixedViews:
    """Publishes the views from the node's configuration file to its helper processes."""

    def __init__(self, data_directory: Path, world: World):
        self._path, self._world = data_directory / FILE, world
        self._settings: Settings | None = None
        self._octets = b""

    def keep(self, settings: Settings) -> None:
        """Write the views to `FILE` if the node's own configuration sets them, otherwise remove
        that file. Raises OSError."""
        if settings is self._settings:
            if self._octets and write_behind.ensure_contents(self._path, self._octets, self._world):
                _log.warning("%s was damaged, and has been written again", self._path)
            return
        if is_in_file(settings, VIEWS):
            found = [{key: getattr(each, key) for key in _KEYS} for each in settings.views]
            self._octets = json.dumps(found).encode()
            write_behind.ensure_contents(self._path, self._octets, self._world)
        else:
            self._octets = b""
            self._path.unlink(missing_ok=True)
        self._settings = settings


class CurrentViews:
    """Used by helper processes to read the views of the node in *data_directory*.  Thread-safe."""

    def __init__(self, data_directory: Path):
        self._path, self._geo = data_directory / FILE, GeoCopy(data_directory)
        self._lock = threading.Lock()
        self._source: _Source = None, None, Privacy()
        self._views = NO_VIEWS

    def read(self, snapshot: HasPrivacy) -> Views:
        """Return the views in effect for *snapshot*.  The same object is returned until they
        change."""
        with self._lock:
            stored, privacy = snapshot.setting(VIEWS), stored_privacy(snapshot)
            source: _Source = None, stored, privacy
            with suppress(FileNotFoundError):
                source = stamp_of(self._path), stored, privacy
                if source != self._source:
                    self._take(source, self._path.read_text())
            if source != self._source:
                self._take((None, stored, privacy), stored)
            if any(each.countries or each.continents for each in self._views.sections):
                try:
                    self._geo.follow()
                except (OSError, ValueError) as error:
                    _log.warning("the copy of the geo database can't be read: %s", error)
            return self._views

    def _take(self, source: _Source, text: str | None) -> None:
        views = Views(read_shared(VIEWS, text), self._geo.find_place)
        self._source, self._views = source, views.hiding(source[2])


def views_in_force(snapshot: HasPrivacy, settings: Settings) -> Views:
    """Return the views in effect for *snapshot*, even if the node's *settings* lag slightly behind
    it. The result has no geo database, so it can't assign clients to views by country."""
    sections = effective_views(snapshot.setting(VIEWS), settings)
    return _views_of(tuple(sections), stored_privacy(snapshot))


@lru_cache(maxsize=1)
def _views_of(sections: tuple[ViewSection, ...], privacy: Privacy) -> Views:
    return Views(sections).hiding(privacy)
