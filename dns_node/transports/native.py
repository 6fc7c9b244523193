"""A worker's interface to the native core: configuring it, and reading the store through it.

The native core is a fast path: every query that it is not certain about falls back to Python.
`answering` answers that query from the same revision, through the native core's LMDB environment
(two LMDB libraries must not open one environment in one process).
"""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import msgspec

from dns_node.config.devices_section import Devices
from dns_node.config.worker_settings import WorkerSettings
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.answer.settings import AnswerSettings
from dns_node.query_log.ignored_queries import ClientSet, Ignored
from dns_node.store.generation import current_generation, generation_path
from dns_node.store.lmdb_snapshot import TABLES, LmdbSnapshot
from dns_node.wire.rdata import type_text
from dns_node.wire.rrtypes import CAA

if TYPE_CHECKING:
    from dns_node._native import Core


class NativeFaultError(Exception):
    """The native core panicked while answering a query; the message gives the location."""


def configure_core(core: Core, settings: AnswerSettings) -> None:
    """Apply *settings* to the native core, except for the cookie secrets, which the core reads from
    the node's shared memory."""
    core.configure(msgspec.json.encode(_needed_part(settings.config)))
    configure_exchange(core, settings)
    core.configure_routes(list(settings.routes), settings.domain_sets)
    uncounted = ClientSet(settings.config.logging.uncounted_clients, settings.config.devices)
    core.configure_uncounted(uncounted.networks.texts, uncounted.macs, uncounted.ids)
    configure_neighbours(core, settings)


def _needed_part(config: WorkerSettings) -> WorkerSettings:
    """Return *config* without the long lists that the core would parse in vain: the local names,
    and the devices that have no id, view or rules."""
    references = [item for view in config.views for item in view.devices]
    references += [each.device for each in config.device_rules]
    names = {each.name for each in map(Devices(config.devices).named, references) if each}
    devices = [each for each in config.devices if each.ids or each.name in names]
    return replace(config, devices=tuple(devices), local_names=())


def configure_neighbours(core: Core, settings: AnswerSettings) -> None:
    """Replace the native core's copy of the neighbour table."""
    core.configure_neighbours(settings.neighbours.networks.texts)
    core.update_neighbours(list(settings.neighbours.macs.items()))


def configure_log(core: Core, ignored: Ignored, node: str, worker: int) -> None:
    """Have the native core compose lines of the query log. Call this after each
    `configure_core`."""
    core.configure_log(
        msgspec.json.encode({"node": node, "worker": worker}).decode()[1:-1],
        [type_text(rrtype) for rrtype in range(CAA + 1)],
        ignored.networks.texts,
        list(ignored.names),
        ignored.macs,
        ignored.ids,
    )


def configure_exchange(core: Core, settings: AnswerSettings) -> None:
    """Tell the native core to leave expired and internal zones, transfers and updates to Python.
    Even without an exchange process, an update may be refused only after a catch-up."""
    core.configure_relay(True)
    core.configure_expired(list(settings.expired | settings.internal))


class NativeReader(LmdbSnapshot):
    """Reads the store through the native core, with the same interface as
    `store.reader.LmdbReader`.

    A new reader holds no snapshot until `renew` is called.
    """

    def __init__(self, core: Core, data_directory: Path | str):
        """Open the current generation; raises StoreError when there is none yet."""
        self._core = core
        self._data_directory = Path(data_directory)
        self._generation = -1
        self._tables: Any = _TableNames()
        self._transaction = _Rows(core)
        self.reopen()

    def renew(self) -> None:
        """Move to the latest revision; raises StoreError."""
        self._core.renew()

    def reset(self) -> None:
        """Release the snapshot, so that its pages can be reused."""
        self._core.reset()

    def reopen(self) -> bool:
        """Open the store generation named in CURRENT if it has changed; return whether it had.

        The snapshot is released either way. Raises StoreError if there is no store; the previous
        generation then stays open and readable.
        """
        self._core.reset()
        generation = current_generation(self._data_directory)
        if generation is None:
            raise StoreError(f"there is no store in {self._data_directory} yet.")
        if generation == self._generation:
            return False
        self._core.open(str(generation_path(self._data_directory, generation)))
        self._generation = generation
        return True

    def close(self) -> None:
        """Close the store."""
        self._core.close()


class _TableNames:
    """Replaces the table handles of `store.lmdb_snapshot.Tables` with the names that the native
    core uses."""

    def __init__(self) -> None:
        for table in TABLES:
            setattr(self, table, table.encode())


class _Rows:
    """Emulates, on the native core, the py-lmdb transaction that `LmdbSnapshot` uses."""

    def __init__(self, core: Core):
        self._core = core

    def get(self, key: bytes, default: bytes | None, table: bytes) -> bytes | None:
        """Return the value of one row."""
        value = self._core.get(table, key)
        return default if value is None else value

    def cursor(self, table: bytes) -> _Cursor:
        """Return an unpositioned cursor."""
        return _Cursor(self._core, table)


class _Cursor:
    """Emulates a py-lmdb cursor for `LmdbSnapshot`; each move is a new key lookup."""

    def __init__(self, core: Core, table: bytes):
        self._core, self._table = core, table
        self._row: tuple[bytes, bytes] | None = None

    def set_range(self, key: bytes) -> bool:
        """Go to the first row at or after *key*."""
        return self._go(self._core.row_from(self._table, key, False))

    def first(self) -> bool:
        """Go to the first row."""
        return self._go(self._core.row_from(self._table, b"", False))

    def last(self) -> bool:
        """Go to the last row."""
        return self._go(self._core.row_before(self._table, None))

    def next(self) -> bool:
        """Go to the next row."""
        return self._go(self._core.row_from(self._table, self.key(), True))

    def prev(self) -> bool:
        """Go to the row before."""
        return self._go(self._core.row_before(self._table, self.key()))

    def key(self) -> bytes:
        """Return the key of the row."""
        return self._row[0] if self._row else b""

    def value(self) -> bytes:
        """Return the value of the row."""
        return self._row[1] if self._row else b""

    def __iter__(self) -> Iterator[tuple[bytes, bytes]]:
        while self._row is not None:
            yield self._row
            self.next()

    def _go(self, row: tuple[bytes, bytes] | None) -> bool:
        self._row = row
        return row is not None
