"""Unpacks Pi-hole's Teleporter archives in memory, and reads the tables of its databases.

Version 6 writes a ZIP file with SQLite databases, version 5 a gzipped tar file with JSON.
"""

import io
import os
import sqlite3
import tarfile
import zipfile
import zlib
from collections.abc import Iterable, Iterator
from contextlib import closing
from gzip import GzipFile
from typing import Any, Final

from dns_node.diagnostics.errors import InputError, Problem

MEMBERS_MAX: Final = 1000
OCTETS_MAX: Final = 64 << 20
"""Maximum size of an archive's unpacked contents."""
ROWS_MAX: Final = 500_000

_ZIP: Final = b"PK\3\4"
_GZIP: Final = b"\x1f\x8b"
_AGAIN: Final = "Export it again in Pi-hole, under Settings, Teleporter."

Tables = dict[str, list[dict[str, Any]]]
"""The rows of each table, by its name."""


def is_archive(octets: bytes) -> bool:
    """Return whether *octets* begin like a Teleporter archive, also one that was decompressed."""
    return octets.startswith((_ZIP, _GZIP)) or octets[257:262] == b"ustar"


def unpack(path: str, octets: bytes) -> dict[str, bytes]:
    """Return the regular files in the archive *octets*, by their absolute paths. Raises InputError
    if it is damaged or over a limit."""
    try:
        members = _unzip(path, octets) if octets.startswith(_ZIP) else _untar(path, octets)
        return {os.path.normpath(f"/{name.lstrip('/')}"): content for name, content in members}
    except (
        zipfile.BadZipFile, tarfile.TarError, zlib.error, EOFError, OSError, RuntimeError,
        ValueError,
    ):  # fmt: skip
        raise InputError([Problem(path, "the archive is damaged or encrypted.", _AGAIN)]) from None


def _unzip(path: str, octets: bytes) -> Iterator[tuple[str, bytes]]:
    with zipfile.ZipFile(io.BytesIO(octets)) as archive:
        members = [each for each in archive.infolist() if not each.is_dir()]
        _check_size(path, len(members), sum(each.file_size for each in members))
        for member in members:
            if member.compress_type not in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED):
                raise ValueError("zipfile can't limit the output of other methods")
            with archive.open(member) as file:
                yield member.filename, file.read(member.file_size + 1)


def _untar(path: str, octets: bytes) -> Iterator[tuple[str, bytes]]:
    if octets.startswith(_GZIP):
        octets = GzipFile(fileobj=io.BytesIO(octets)).read(OCTETS_MAX + 1)
    _check_size(path, 0, len(octets))
    size_octets = 0
    with tarfile.open(fileobj=io.BytesIO(octets), mode="r:") as archive:
        for count, member in enumerate(archive, 1):
            size_octets += member.size  # A sparse file is larger than its data in the archive.
            _check_size(path, count, size_octets)
            if member.isfile() and (file := archive.extractfile(member)):
                yield member.name, file.read()


def _check_size(path: str, members: int, size_octets: int) -> None:
    if members > MEMBERS_MAX or size_octets > OCTETS_MAX:
        what = f"the archive has more than {MEMBERS_MAX} files or {OCTETS_MAX >> 20} MiB."
        raise InputError([Problem(path, what, "Move large lists out of /etc/dnsmasq.d first.")])


def read_tables(path: str, octets: bytes, names: Iterable[str]) -> Tables:
    """Return those of the tables *names* that the SQLite database *octets* has. Raises InputError
    if it is damaged, or a table is over `ROWS_MAX`."""
    tables: Tables = {}
    try:
        with closing(sqlite3.connect(":memory:")) as database:
            # A database in memory can't be in WAL mode, which these two octets would select.
            database.deserialize(octets[:18] + b"\1\1" + octets[20:])
            database.row_factory = sqlite3.Row
            database.text_factory = lambda text: text.decode(errors="replace")
            database.setlimit(sqlite3.SQLITE_LIMIT_LENGTH, 1 << 16)
            # Views and virtual tables have no root page; they could compute without end.
            stored = "SELECT name FROM sqlite_master WHERE type = 'table' AND rootpage > 0"
            for name in {row[0] for row in database.execute(stored)}.intersection(names):
                rows = database.execute(f'SELECT * FROM "{name}" LIMIT {ROWS_MAX + 1}')
                tables[name] = [dict(row) for row in rows]
                if len(tables[name]) > ROWS_MAX:
                    raise InputError([Problem(path, f"{name} has more than {ROWS_MAX} rows.")])
    except sqlite3.Error:
        raise InputError([Problem(path, "the database is damaged.", _AGAIN)]) from None
    return tables
