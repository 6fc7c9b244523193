"""Builds the rows and SQL statements for the tables of CoreDNS's MySQL plugin. No I/O.

The plugin reads ``zones(id, zone_name)`` and ``records(zone_id, hostname, type, data, ttl,
online)``. An extra table, updated in the same transactions, records which zone versions were
written, so that any node can resume where another one stopped.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import batched
from typing import Final

from dns_node.integrations.backends.zone_copy import ZoneCopy, checksum_of

OWN_TABLE: Final = "dns_node_zones"
FEEDER: Final = ""
"""The `zone_name` of the special row in `OWN_TABLE` that records the writing cluster and its last
revision."""

TABLES: Final = (
    """CREATE TABLE IF NOT EXISTS zones (
        id INT AUTO_INCREMENT PRIMARY KEY,
        zone_name VARCHAR(255) NOT NULL UNIQUE
    ) CHARACTER SET utf8mb4""",
    """CREATE TABLE IF NOT EXISTS records (
        id INT AUTO_INCREMENT PRIMARY KEY,
        zone_id INT NOT NULL,
        hostname VARCHAR(512) NOT NULL,
        type VARCHAR(10) NOT NULL,
        data TEXT NOT NULL,
        ttl INT NOT NULL DEFAULT 120,
        online INT NOT NULL DEFAULT 0,
        KEY zone_hostname_type (zone_id, hostname(180), type),
        FOREIGN KEY (zone_id) REFERENCES zones (id) ON DELETE CASCADE
    ) CHARACTER SET utf8mb4""",
    f"""CREATE TABLE IF NOT EXISTS {OWN_TABLE} (
        zone_name VARCHAR(255) NOT NULL PRIMARY KEY,
        version VARCHAR(120) NOT NULL,
        checksum VARCHAR(64) NOT NULL
    ) CHARACTER SET utf8mb4""",
)
_IN_ONE_STATEMENT: Final = 500

Row = tuple[str, str, str, int, int]
"""Host name, type, data, TTL and `online` of one record."""
NumberedRow = tuple[int, str, str, str, int, int]
"""A `Row` preceded by its id."""
Statement = tuple[str, tuple[object, ...]]
"""An SQL statement with placeholders, and its parameters."""


def rows_of(copy: ZoneCopy) -> list[Row]:
    """Return the rows for the records of a zone. `online` is set, because the plugin serves only
    such rows."""
    return [(one.owner.lower(), one.type, one.data, one.ttl_s, 1) for one in copy.records]


def find_repairs(
    there: Iterable[NumberedRow], wanted: Iterable[Row]
) -> tuple[list[int], list[Row]]:
    """Return the ids of the rows to delete and the rows to insert, so that *there* becomes
    *wanted*."""
    missing = Counter(wanted)
    surplus = []
    for number, *row in there:
        if missing[tuple(row)] > 0:  # type: ignore[index]
            missing[tuple(row)] -= 1  # type: ignore[index]
        else:
            surplus.append(number)
    return surplus, list(missing.elements())


def read_feeder() -> Statement:
    """Return the SQL that reads and locks the row naming the writing cluster and its revision."""
    where = "WHERE zone_name = %s FOR UPDATE"
    return f"SELECT version, checksum FROM {OWN_TABLE} {where}", (FEEDER,)


def read_zone(name: str) -> Statement:
    """Return the statement that selects the id of a zone."""
    return "SELECT id FROM zones WHERE zone_name = %s", (name,)


def read_records(name: str) -> Statement:
    """Return the statement that selects a `NumberedRow` for each record of a zone."""
    return (
        "SELECT records.id, hostname, type, data, ttl, online FROM records "
        "JOIN zones ON zones.id = zone_id WHERE zone_name = %s",
        (name,),
    )


def put_own(name: str, version: str, checksum: str) -> Statement:
    """Return the statement that records the written *version* and *checksum* of *name* in
    `OWN_TABLE`."""
    values = (name, version, checksum)
    return f"REPLACE INTO {OWN_TABLE} (zone_name, version, checksum) VALUES (%s, %s, %s)", values


def put_zone(
    copy: ZoneCopy, number: int | None, there: Sequence[NumberedRow]
) -> Iterator[Statement]:
    """Yield the statements that update a zone in the database to match *copy*. *number* is the
    zone's id (None for a new zone), and *there* are its current rows."""
    if number is None:
        yield "INSERT INTO zones (zone_name) VALUES (%s)", (copy.name,)
        yield "SET @zone = LAST_INSERT_ID()", ()
    else:
        yield "SET @zone = %s", (number,)
    surplus, missing = find_repairs(there, rows_of(copy))
    for ids in batched(surplus, _IN_ONE_STATEMENT):
        yield "DELETE FROM records WHERE id IN %s", (ids,)
    for part in batched(missing, _IN_ONE_STATEMENT):
        places = ", ".join(["(@zone, %s, %s, %s, %s, %s)"] * len(part))
        yield (
            f"INSERT INTO records (zone_id, hostname, type, data, ttl, online) VALUES {places}",
            tuple(value for row in part for value in row),
        )


def note_zone(copy: ZoneCopy) -> Statement:
    """Return the SQL that records the version and checksum of a written zone in `OWN_TABLE`."""
    return put_own(copy.name, copy.version, checksum_of(rows_of(copy)))


def delete_zone(name: str, number: int | None) -> Iterator[Statement]:
    """Yield the statements that delete a zone with the id *number*."""
    if number is not None:
        yield "DELETE FROM records WHERE zone_id = %s", (number,)
        yield "DELETE FROM zones WHERE id = %s", (number,)
    yield f"DELETE FROM {OWN_TABLE} WHERE zone_name = %s", (name,)
