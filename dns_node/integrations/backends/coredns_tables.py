"""Writes zones to the MySQL or MariaDB database that a CoreDNS server reads."""

import contextlib
import socket
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import groupby
from typing import Any, Final

lazy import pymysql
lazy from pymysql.cursors import SSCursor

from dns_node.config.backends_section import BackendSection, port_of
from dns_node.integrations.backends.coredns_rows import (
    FEEDER,
    OWN_TABLE,
    TABLES,
    Statement,
    delete_zone,
    find_repairs,
    note_zone,
    put_own,
    put_zone,
    read_feeder,
    read_records,
    read_zone,
    rows_of,
)
from dns_node.integrations.backends.target import (
    Inspection,
    NewerContentsError,
    Target,
    TargetError,
)
from dns_node.integrations.backends.zone_copy import ZoneCopy, checksum_of
from dns_node.system.world import World
from dns_node.transports.client_tls import client_context

_WAIT_S: Final = 10
_ANSWER_S: Final = 60
_PROBE_S: Final = 2.0
_SIZE_MAX: Final = 500_000
"""Size in characters at which a batch of statements is sent to the server."""


class CorednsTables(Target):
    """Writes zones to one CoreDNS database, on behalf of the cluster with the uuid *cluster*."""

    zones_at_once = 100

    def __init__(self, backend: BackendSection, password: str, cluster: str, *, world: World):
        self._backend, self._password, self._cluster = backend, password, cluster
        self._world = world
        self._connection: Any = None

    def open(self) -> Mapping[str, str]:
        """Connect, create missing tables, and return {zone name: version} for the zones that were
        written earlier."""
        self.close()
        backend = self._backend
        with self._errors():
            self._connection = pymysql.connect(
                host=backend.host,
                port=port_of(backend),
                unix_socket=backend.host if backend.has_socket else None,
                user=backend.username,
                password=self._password,
                database=backend.database,
                charset="utf8mb4",
                # Batching statements saves round trips.
                client_flag=pymysql.constants.CLIENT.MULTI_STATEMENTS,
                connect_timeout=_WAIT_S,
                read_timeout=_ANSWER_S,
                write_timeout=_ANSWER_S,
                # Without this, some servers cut off data that are too long.
                init_command="SET SESSION sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES')",
                # None: TLS if the server offers it, without a check of its certificate.
                ssl=client_context() if backend.tls else None,
            )
        with self._errors(), self._connection.cursor() as cursor:
            cursor.execute("SHOW TABLES")
            if not {"zones", "records", OWN_TABLE} <= {name for (name,) in cursor}:
                for statement in TABLES:
                    cursor.execute(statement)
            own = _run(cursor, [(f"SELECT zone_name, version, checksum FROM {OWN_TABLE}", ())])[0]
            if FEEDER not in (name for name, _, _ in own):
                _run(cursor, [put_own(FEEDER, self._cluster, "-1")])
            self._check_feeder(_run(cursor, [read_feeder()])[0], None)
            self._connection.commit()
        return {name: version for name, version, _ in own if name != FEEDER}

    def _check_feeder(self, found: Sequence[tuple[str, str]], revision: int | None) -> bool:
        """Check that this node may write to the database, given the (cluster, last revision) row in
        *found*. Return whether *revision* differs from the last one written.

        Raises NewerContentsError if another node has written a later revision, which happens during
        a leader change, and TargetError if the database belongs to another cluster.
        """
        if not found:
            raise TargetError(f"the row that names the cluster was deleted from {OWN_TABLE}.")
        cluster, last = found[0]
        if cluster != self._cluster:
            raise TargetError(
                f"the database belongs to the cluster {cluster}. To take it over: "
                f"DELETE FROM {OWN_TABLE} WHERE zone_name = '';"
            )
        if revision is not None and revision < int(last):
            raise NewerContentsError(f"it has revision {last}, this node has {revision}")
        return revision != int(last)

    def write(
        self, fresh: Sequence[ZoneCopy], gone: Sequence[str], revision: int
    ) -> Mapping[str, str]:
        """Write the zones in *fresh* and delete the zones in *gone*, each in its own transaction.
        Return {zone name: reason} for the zones that the database rejected."""
        zones = {copy.name: copy for copy in fresh} | dict.fromkeys(gone)
        with self._errors():
            found = {name: self._write_zone(name, copy, revision) for name, copy in zones.items()}
        return {name: why for name, why in found.items() if why}

    def _write_zone(self, name: str, copy: ZoneCopy | None, revision: int) -> str:
        """Write one zone, or delete it if *copy* is None. Return the reason if the database rejects
        it, otherwise ''."""
        try:
            with self._connection.cursor() as cursor:
                feeder, found, there = _run(
                    cursor, [read_feeder(), read_zone(name), read_records(name)]
                )
                number = found[0][0] if found else None
                last: list[Statement] = [("COMMIT", ())]
                if self._check_feeder(feeder, revision):
                    last.insert(0, put_own(FEEDER, self._cluster, str(revision)))
                if copy is None:
                    _run(cursor, [*delete_zone(name, number), *last])
                    return ""
                *_, stored = _run(cursor, [*put_zone(copy, number, there), read_records(name)])
                if any(find_repairs(stored, rows_of(copy))):
                    raise _DifferentError("the database has changed the records that it stored")
                _run(cursor, [note_zone(copy), *last])
        except TargetError:
            self._connection.rollback()
            raise
        except (pymysql.DataError, pymysql.IntegrityError, _DifferentError) as error:
            self._connection.rollback()
            return _reason(error)
        return ""

    def inspect(self) -> Inspection:
        """Compare each zone's rows with the checksum recorded when it was written. Return the zones
        that differ, and the zones that this cluster did not write."""
        with self._errors(), self._connection.cursor() as cursor:
            cursor.execute(f"SELECT zone_name, checksum FROM {OWN_TABLE}")
            written = {name: checksum for name, checksum in cursor if name != FEEDER}
            cursor.execute("SELECT id, zone_name FROM zones")
            names = dict(cursor)
            found = dict.fromkeys(names.values(), checksum_of(()))
            found |= {names.get(number, ""): checksum for number, checksum in self._checksums()}
            self._connection.commit()
        return Inspection(
            tuple(name for name, checksum in written.items() if found.get(name) != checksum),
            tuple(name for name in names.values() if name not in written),
        )

    def _checksums(self) -> Iterator[tuple[int, str]]:
        with self._connection.cursor(SSCursor) as cursor:  # Streams rows to save memory.
            cursor.execute(
                "SELECT zone_id, hostname, type, data, ttl, online FROM records ORDER BY zone_id"
            )
            for number, rows in groupby(cursor, key=lambda row: row[0]):
                yield number, checksum_of(row[1:] for row in rows)

    def is_there(self) -> bool:
        """Return whether the server accepts a connection and sends a greeting."""
        try:
            with _connect(self._backend, self._world) as connection:
                return bool(connection.recv(1))
        except OSError:
            return False

    def close(self) -> None:
        """Disconnect."""
        connection, self._connection = self._connection, None
        if connection is not None:
            with contextlib.suppress(Exception):
                connection.close()

    @contextlib.contextmanager
    def _errors(self) -> Iterator[None]:
        """Convert any exception to TargetError. A server that is not MySQL can make the driver
        raise arbitrary exceptions."""
        try:
            yield
        except TargetError:
            raise
        except Exception as error:
            raise TargetError(_reason(error), is_away=not self.is_there()) from None


def _connect(backend: BackendSection, world: World) -> socket.socket:
    if not backend.has_socket:
        return world.connect((backend.host, port_of(backend)), _PROBE_S)
    connection = world.new_socket(socket.AF_UNIX, socket.SOCK_STREAM)
    connection.settimeout(_PROBE_S)
    try:
        connection.connect(backend.host)
    except OSError:
        connection.close()
        raise
    return connection


class _DifferentError(Exception):
    """The rows read back from the database differ from the rows that were written."""


def _run(cursor: Any, statements: Iterable[Statement]) -> list[Sequence[tuple[Any, ...]]]:
    """Execute *statements* in batches, and return the result rows of each."""
    found: list[Sequence[tuple[Any, ...]]] = []
    waiting: list[str] = []
    size = 0
    for sql, values in [*statements, ("", ())]:
        if waiting and (not sql or size > _SIZE_MAX):
            cursor.execute("; ".join(waiting))
            found.append(cursor.fetchall())
            while cursor.nextset():
                found.append(cursor.fetchall())
            waiting, size = [], 0
        waiting.append(cursor.mogrify(sql, values))
        size += len(waiting[-1])
    return found


def _reason(error: Exception) -> str:
    """Return the database's error message, or a message that the server does not behave like
    MySQL."""
    if not isinstance(error, (pymysql.MySQLError, _DifferentError)):
        return f"it does not answer like a MySQL server ({type(error).__name__}: {error})."
    return f"{error.args[-1] if error.args else error}.".replace("..", ".")
