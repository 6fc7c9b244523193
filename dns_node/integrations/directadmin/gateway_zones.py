"""Reads the zones that directdnsonly has stored, in its database and its zone files."""

import sqlite3
from collections.abc import Iterable, Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

lazy import pymysql  # type: ignore[import-untyped, unused-ignore]

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.master_file import read_master_file
from dns_node.integrations.directadmin.gateway import Database
from dns_node.wire.names import ParseError, parse_name
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import is_later, soa_serial

_COLUMNS: Final = ("domain", "hostname", "username", "zone_data")


@dataclass(frozen=True, slots=True)
class StoredZone:
    """A zone that the DirectAdmin server *hostname* sent to the gateway. *text* is the zone file,
    or empty if it was not stored. *serial* is None if *text* is not a valid zone."""

    domain: str
    hostname: str
    username: str
    text: str
    serial: int | None = None


def read_zones(
    database: Database, folders: Iterable[str], starts: Sequence[Path]
) -> list[StoredZone]:
    """Return all zones in *database*, each with the newest contents found in the database or in a
    zone file in *folders*. Relative paths are tried against each of *starts*. Raises InputError if
    the database can't be read."""
    rows = _read_sqlite(database, starts) if database.path else _read_mysql(database)
    places = [start / folder for folder in folders for start in starts]
    return [
        StoredZone(domain, hostname, username, *_find_latest(domain, text, places))
        for domain, hostname, username, text in rows
    ]


def _read_sqlite(database: Database, starts: Sequence[Path]) -> list[tuple[str, ...]]:
    places = [start / database.path for start in starts]
    path = next(filter(Path.is_file, places), None)
    if path is None:
        hint = "Say where it is with the variable DADNS_DATASTORE_DB_LOCATION."
        raise InputError([Problem(database.path, "there is no such database.", hint)])
    try:
        with closing(sqlite3.connect(f"{path.absolute().as_uri()}?mode=ro", uri=True)) as link:
            known = {row[1] for row in link.execute("PRAGMA table_info(domains)")}
            # Older releases of the gateway did not store zone contents.
            columns = [name if name in known else "NULL" for name in _COLUMNS]
            return _texts(link.execute(f"SELECT {', '.join(columns)} FROM domains"))  # noqa: S608
    except sqlite3.Error as error:
        raise InputError([Problem(str(path), f"the database can't be read: {error}.")]) from error


def _read_mysql(database: Database) -> list[tuple[str, ...]]:
    where = f"{database.host}:{database.port}"
    try:
        link = pymysql.connect(
            host=database.host, port=database.port, user=database.username,
            password=database.password, database=database.name, charset="utf8mb4",
        )  # fmt: skip
        with closing(link), link.cursor() as cursor:
            cursor.execute(f"SELECT {', '.join(_COLUMNS)} FROM domains")  # noqa: S608
            return _texts(cursor)
    except pymysql.Error as error:
        raise InputError([Problem(where, f"the database can't be read: {error}.")]) from error


def _texts(rows: Iterable[Sequence[Any]]) -> list[tuple[str, ...]]:
    return [tuple("" if value is None else str(value) for value in row) for row in rows]


def _find_latest(domain: str, stored: str, folders: Iterable[Path]) -> tuple[str, int | None]:
    """Return the text and serial of the newest version of a zone, among *stored* and the zone files
    in *folders*. After a failure, the gateway may have kept outdated contents."""
    latest, serial = stored, _serial(domain, stored)
    for text in _read_files(domain, folders):
        other = _serial(domain, text)
        if other is not None and (serial is None or is_later(other, serial)):
            latest, serial = text, other
    return latest, serial


def _read_files(domain: str, folders: Iterable[Path]) -> Iterator[str]:
    if "/" in domain:
        return
    for folder in folders:
        path = folder / f"{domain}.db"
        if path.is_file():
            yield path.read_text(encoding="utf-8", errors="surrogateescape")


def _serial(domain: str, text: str) -> int | None:
    """Return the SOA serial in the zone file *text*; None if it is not a valid zone."""
    try:
        apex = parse_name(domain)
        node = read_master_file(domain, text, origin=apex, is_evaluated=False).nodes.get(apex, {})
    except ParseError, InputError:
        return None
    return soa_serial(node[SOA].rdatas[0]) if SOA in node else None
