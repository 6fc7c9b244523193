"""The node's private copy of the geo database, which all its processes map into memory.

Operators may overwrite their file in place, and a process crashes if a mapped file shrinks. So the
node copies the file whenever it has changed and is valid. The copy also preserves the last good
version across restarts.
"""

import contextlib
import filecmp
import ipaddress
import re
from functools import lru_cache
from pathlib import Path
from typing import Any, Final, NamedTuple

lazy import maxminddb
lazy from maxminddb import InvalidDatabaseError, Reader

from dns_node.dns.answer.views import NOWHERE, Place
from dns_node.store.generation import GEO_COPY
from dns_node.store.private_files import atomic_write

Stamp = tuple[int, int, int, int]
"""(inode, size, mtime, ctime) of a file; changes when the file is modified or replaced."""

SIZE_OCTETS_MAX: Final = 2 << 30
_SAMPLES: Final = 4096
_DECIMAL: Final = re.compile(r"-?(?:[0-9]+\.?[0-9]*|\.[0-9]+)")


class GeoContents(NamedTuple):
    """Summary of a geo database: the type name from its metadata (*kind*), and whether it has
    country and continent codes."""

    kind: str
    has_countries: bool
    has_continents: bool


class GeoCopy:
    """Looks up addresses in the copy of the geo database in *data_directory*, once `follow` has
    opened it."""

    def __init__(self, data_directory: Path):
        self._path = data_directory / GEO_COPY
        self._stamp: Stamp | None = None
        self._reader: Reader | None = None
        self.find_place = lru_cache(4096)(self._look_up)
        """Returns the place of an address of 4 or 16 octets (`views.FindPlace`)."""

    @property
    def path(self) -> str | None:
        """The file that is in use; None if there is none."""
        return None if self._reader is None else str(self._path)

    def follow(self, *, is_wanted: bool = True) -> bool:
        """Reopen the copy of the database if its file has changed. If *is_wanted* is false, stop
        using the copy instead. Return whether anything changed.

        Raises OSError or ValueError the first time that it finds a bad copy; the previous copy then
        stays in use.
        """
        stamp = None
        with contextlib.suppress(FileNotFoundError):
            stamp = stamp_of(self._path) if is_wanted else None
        if stamp == self._stamp:
            return False
        self._stamp = stamp
        self._reader = None if stamp is None else _open(self._path)
        self.find_place.cache_clear()
        return True

    def _look_up(self, address: bytes) -> Place:
        if self._reader is None:
            return NOWHERE
        try:
            return _read_place(self._reader, address)
        except ValueError:
            return NOWHERE


def stamp_of(path: Path) -> Stamp:
    """Return (inode, size, mtime, ctime) of *path*, to detect changes; raises OSError."""
    status = path.stat()
    return status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns


def take_copy(source: Path, data_directory: Path) -> GeoContents:
    """Validate the database at *source* and install it as the copy in *data_directory*; return a
    summary of its contents.

    Raises OSError, or ValueError if the file is incomplete, damaged or has no location data. The
    old copy is then kept.
    """
    stamp = stamp_of(source)
    if not source.is_file() or stamp[1] > SIZE_OCTETS_MAX:
        raise ValueError(f"it is not a regular file of at most {SIZE_OCTETS_MAX >> 30} GiB")
    with open(source, "rb") as old, atomic_write(data_directory / GEO_COPY, sync="file") as new:
        while part := old.read(1 << 20):
            new.write(part)
        new.flush()
        if stamp_of(source) != stamp:
            raise ValueError("it is being written")
        with _open(Path(new.name)) as reader:
            return _check(reader)


def is_copy_intact(source: Path, data_directory: Path) -> bool:
    """Return whether the copy in *data_directory* has the contents of *source*."""
    filecmp.clear_cache()  # Damage does not change the time of a file.
    try:
        return filecmp.cmp(source, data_directory / GEO_COPY, shallow=False)
    except OSError:
        return False


def _open(path: Path) -> Reader:
    try:
        return maxminddb.open_database(path)
    except maxminddb.InvalidDatabaseError, ValueError:
        raise ValueError("it is not a complete database in MaxMind's format") from None


def _check(reader: Reader) -> GeoContents:
    """Return a summary of the database, or raise ValueError. A large database has millions of
    networks, so only the first ones and a sample across the IPv4 space are read."""
    spread = (ipaddress.IPv4Address((number << 32) // _SAMPLES + 1) for number in range(_SAMPLES))
    try:
        records = [record for (_, record), _ in zip(reader, range(_SAMPLES), strict=False)]
        records += filter(None, map(reader.get, spread))
        kind = reader.metadata().database_type
    except InvalidDatabaseError, ValueError, TypeError:
        raise ValueError("it is damaged") from None
    places = {_place_in(record, 0) for record in records} - {NOWHERE}
    if not places:
        raise ValueError("it has neither countries nor locations")
    return GeoContents(kind, any(p.country for p in places), any(p.continent for p in places))


def _read_place(reader: Reader, address: bytes) -> Place:
    """Look up the geographic location of *address*. Raises ValueError if the database is damaged,
    or for an IPv6 address in an IPv4-only database."""
    try:
        return _place_in(*reader.get_with_prefix_len(ipaddress.ip_address(address)))
    except (InvalidDatabaseError, TypeError) as error:
        raise ValueError(str(error)) from None


def _place_in(record: Any, prefix: int) -> Place:
    """Return the country, continent and coordinates in a geo database *record*, in GeoIP2's nested
    layout or IPinfo's flat one. `native/core/src/geo.rs` reads the same fields."""
    north = _degrees(record, 90, "location.latitude", "latitude", "lat")
    east = _degrees(record, 180, "location.longitude", "longitude", "lng")
    return Place(
        _code(record, "country.iso_code", "country_code", "country"),
        _code(record, "continent.code", "continent_code", "continent"),
        None if north is None or east is None else (north, east),
        prefix,
    )


def _field(record: Any, path: str) -> Any:
    for key in path.split("."):
        record = record.get(key) if isinstance(record, dict) else None
    return record


def _code(record: Any, *paths: str) -> str:
    """Return the first two-letter country or continent code in the fields *paths* of *record*; ''
    if there is none."""
    values = (_field(record, path) for path in paths)
    return next((each for each in values if isinstance(each, str) and len(each.encode()) == 2), "")


def _degrees(record: Any, most: int, *paths: str) -> float | None:
    """Return the first valid coordinate in *record* at one of the field *paths*, or None. It may be
    written as a number or as decimal text, and must be between -*most* and *most* degrees."""
    for path in paths:
        value = _field(record, path)
        if isinstance(value, str) and _DECIMAL.fullmatch(value):
            value = float(value)
        if isinstance(value, float) and abs(value) <= most:
            return value
    return None
