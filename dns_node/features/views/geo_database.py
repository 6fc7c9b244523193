"""Keeps the node's copy of the geo database (`store.geo_copy`) equal to the operator's file."""

import logging
from contextlib import suppress
from pathlib import Path
from typing import Final

from dns_node.config.schema import Settings
from dns_node.service.alarms import AlarmKind, Place, Subject, alarm_check
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.store.generation import GEO_COPY
from dns_node.store.geo_copy import GeoContents, Stamp, is_copy_intact, stamp_of, take_copy
from dns_node.system.systemd_service import describe_file_error
from dns_node.system.threads import run_in_pool

GEO_DATABASE: Final = AlarmKind("geo database", place=Place("setting", "geo_database")).about()
RETRY_POLLS: Final = 60
"""Number of polls after which a failed copy is retried, even if the file is unchanged."""
COMPARE_POLLS: Final = 3600
"""Number of polls after which the copy is compared with the file."""

_log = logging.getLogger("dns_node")


class GeoWatch:
    """Copies the geo database into *data_dir*."""

    def __init__(self, api: NodeApi, data_dir: str):
        self._api, self._directory = api, Path(data_dir)
        self._seen: Stamp | None = None
        self._tried: Stamp | None = None
        self._failure = ""
        self._failed_looks = 0
        self._polls = 0
        self._contents: GeoContents | None = None

    @task(
        "copying the geo database",
        interval_s=1.0,
        has_work=lambda self: self._api.settings.geo_database,
    )
    async def poll(self) -> None:
        """Copy the geo database if its file has changed."""
        if (path := self._api.settings.geo_database) is not None:
            await self._follow(Path(path))
            return
        self._seen, self._tried, self._failure = None, None, ""
        # The process for transfers and updates uses the copy for as long as it is there.
        with suppress(OSError):
            (self._directory / GEO_COPY).unlink()

    @alarm_check(may_begin=lambda self: self._api.settings.geo_database)
    def problems(self) -> dict[Subject, str]:
        """Return the alarm text about the geo database, by subject."""
        return {GEO_DATABASE: self._describe()}

    def _describe(self) -> str:
        settings = self._api.settings
        if settings.geo_database is None:
            return _describe_missing(settings)
        if not self._failure:
            return _describe_lacking(settings, self._contents) if self._contents else ""
        meanwhile = "The last good one stays in use."
        if not (self._directory / GEO_COPY).exists():
            meanwhile = "Until it can, no client has a country or a location."
        what = f"the geo database {settings.geo_database} can't be used"
        return f"{what}: {self._failure}. {meanwhile}"

    async def _follow(self, path: Path) -> None:
        try:
            stamp = stamp_of(path)
        except OSError as error:
            self._tried, self._failure = None, describe_file_error(error)
            return
        # A file that has changed since the last poll may still be being written.
        is_settled, self._seen = self._seen in (None, stamp), stamp
        self._failed_looks += bool(self._failure)
        if is_settled and (stamp != self._tried or self._failed_looks >= RETRY_POLLS):
            self._tried, self._failed_looks = stamp, 0
            await self._copy(path)
        elif is_settled and not self._failure and await self._is_copy_damaged(path):
            _log.warning("the node's copy of the geo database is damaged, and is made again")
            await self._copy(path)

    async def _is_copy_damaged(self, path: Path) -> bool:
        self._polls += 1
        if self._polls % COMPARE_POLLS:
            return False
        return not await run_in_pool(self._api.reactor, is_copy_intact, path, self._directory)

    async def _copy(self, path: Path) -> None:
        try:
            contents = await run_in_pool(self._api.reactor, take_copy, path, self._directory)
        except Exception as error:  # A damaged file can make the reader raise anything.
            self._failure = getattr(error, "strerror", None) or str(error) or type(error).__name__
        else:
            self._failure, self._contents = "", contents
            _log.info("loaded the geo database %s (%r)", path, contents.kind[:80])


def _describe_lacking(settings: Settings, contents: GeoContents) -> str:
    """Return an alarm text if views match countries or continents that the database lacks."""
    codes = {"countries": contents.has_countries, "continents": contents.has_continents}
    for key in (key for key, is_there in codes.items() if not is_there):
        if names := [view.name for view in settings.views if getattr(view, key)]:
            return (
                f"the geo database {settings.geo_database} has no {key}, so these views can't "
                f"match clients by {key}: {', '.join(names)}. Use a database that has {key}."
            )
    return ""


def _describe_missing(settings: Settings) -> str:
    names = [view.name for view in settings.views if view.countries or view.continents]
    if not names:
        return ""
    return (
        "this node has no geo database, so it finds no clients by country or continent for these "
        f"views: {', '.join(names)}. Set geo_database in its configuration file."
    )
