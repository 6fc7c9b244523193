"""Imports an untrusted store, which an unprivileged process reads (`untrusted_reader`).

This process never opens the file with LMDB. It validates the rows that it receives like any other
input: each zone passes the same checks as a command from the log.
"""

import os
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import pairwise
from pathlib import Path
from random import Random
from typing import BinaryIO, cast

from dns_node.cluster.operations.apply_entry import apply_command
from dns_node.cluster.operations.command import OPERATION_ID_OCTETS, Command, Operation, Rejected
from dns_node.cluster.operations.derived_marks import upgrade_note
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.overlays import PutInOverlay, PutPublished
from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.operations.staging import PublishRows, StageRows
from dns_node.cluster.operations.well_formed import is_name
from dns_node.config.cluster_settings import RECORDS_PER_TYPE, TYPES_PER_NAME, VIEWS
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.differences import HIDDEN
from dns_node.dns.zone.owner import Secondary, compose_owner, is_foreign, parse_owner
from dns_node.features.backups.untrusted_rows import (
    MESSAGE_OCTETS_MAX,
    BadMessageError,
    End,
    KeyValue,
    OverlayRows,
    RowMessage,
    Serial,
    Setting,
    Summary,
    Trouble,
    Zone,
    ZoneRows,
    parse_row_messages,
    printable_start,
)
from dns_node.features.schedule.pending import without_author
from dns_node.store.layout import STORE_SCHEMA
from dns_node.store.reseed import KnownSerial
from dns_node.store.transaction import WriteTransaction
from dns_node.store.writer import StoreWriter
from dns_node.system.process import exit_reason, start_isolated
from dns_node.wire.names import ParseError
from dns_node.wire.rdata import canonical_rdata
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import AAAA, RRSIG, A

VALUES_PER_CHANGE = 1000
ROWS_PER_FILE_MAX = 4
"""Maximum ratio of the reader's output size to the file size. The typical ratio is about one,
unless many names share long suffixes."""
EXIT_TIMEOUT_S = 2.0
_ADDRESS_OCTETS = {A: 4, AAAA: 16}
"""RDATA sizes of the address types. They make up most records, and only need a size check."""
_WIDEST_LIMITS = {RECORDS_PER_TYPE.name: "5000", TYPES_PER_NAME.name: "1000"}
"""The limits during the import, because a zone may exceed a limit that was lowered later."""
_MODULE = "dns_node.features.backups.untrusted_reader"


@dataclass(slots=True)
class Imported:
    """The result of an import: the store's *revision*, and each zone's latest SOA serial."""

    revision: int = 0
    serials: dict[WireName, KnownSerial] = field(default_factory=dict)


def summary_of(path: Path, where: str) -> Summary:
    """Return a summary of the store in the file *path*, including the faults that its consistency
    check found. Raises InputError if the store can't be read; *where* names the file in the error
    message."""
    with open(path, "rb") as file:
        for message in _messages(file.fileno(), where, "check"):
            if isinstance(message, Summary):
                return message
    raise _bad(where, "the process that reads it gave no result")


def import_rows(
    rng: Random, path: Path, where: str, as_of: str | None, writer: StoreWriter, now_ms: int
) -> Imported:
    """Import zones, key-value pairs and settings from the store in the file *path* into the empty
    store of *writer*. The file may be modified. Raises InputError, located at *where*, if any of
    the data is invalid."""
    imported = Imported()
    importing = _Importer(rng, where, now_ms)
    writer.tables.map.expect(path.stat().st_size)  # All rows go into one transaction.
    with open(path, "r+b") as file:
        messages = _messages(file.fileno(), where, "rows", *([as_of] if as_of else []))
        with writer.begin() as transaction:
            # The new cluster has no member of another release.
            transaction.put_schema(STORE_SCHEMA)
            for limit, widest in _WIDEST_LIMITS.items():
                transaction.put_setting(limit, widest)
            for message in messages:
                match message:
                    case Zone():
                        importing.publish(transaction)
                        importing.zone = message
                    case ZoneRows():
                        importing.stage(transaction, message)
                    case OverlayRows():
                        importing.overlays.append(message)
                    case KeyValue(key, value):
                        importing.publish(transaction)
                        value = without_author(key, upgrade_note(key, value) or value)
                        importing.put(transaction, PutKey(key, value))
                    case Setting(name, value) if name == VIEWS:
                        importing.do(transaction, PutSetting(name, value))
                    case Setting(name, value):
                        importing.settings.append(PutSetting(name, value))
                    case Serial(apex, latest, published):
                        imported.serials[apex] = KnownSerial(
                            _checked_serial(where, apex, latest),
                            _checked_serial(where, apex, published),
                        )
                    case End(revision):
                        importing.publish(transaction)
                        importing.put(transaction)
                        importing.put_settings(transaction)
                        imported.revision = revision
    return imported


class _Importer:
    """Imports zones one at a time. As for a large zone file, the rows are first written in parts to
    a staging area, and then become the zone in one step."""

    def __init__(self, rng: Random, where: str, now_ms: int):
        self._rng, self._where, self._now_ms = rng, where, now_ms
        self.zone: Zone | None = None
        self.settings: list[PutSetting] = []
        self._stage = b""
        self.overlays: list[OverlayRows] = []
        self._values: list[PutKey] = []

    def stage(self, transaction: WriteTransaction, message: ZoneRows) -> None:
        """Validate the rows in *message*, and add them to the staging area of the current zone."""
        for _, rrsets in message.rows:
            for rrset in rrsets:
                self._check(rrset)
        self._stage = self._stage or self._rng.randbytes(OPERATION_ID_OCTETS)
        self.do(transaction, StageRows.of(self._stage, message.rows))

    def publish(self, transaction: WriteTransaction) -> None:
        """Create the current zone, if there is one, from the rows collected by `stage`."""
        if (zone := self.zone) is not None:
            # Other owners would no longer update a zone that is not theirs. Files are not restored.
            owner = parse_owner(zone.origin)
            origin = compose_owner(owner) if is_foreign(owner) else ""
            mode = "copy" if isinstance(owner, Secondary) else "new"
            published = PublishRows(self._stage, zone.apex, mode, b"", source_path=origin)
            self.do(transaction, published, *self._put_overlays(zone.apex))
        self.zone, self._stage, self.overlays = None, b"", []

    def put_settings(self, transaction: WriteTransaction) -> None:
        """Write the collected settings, in place of the limits under which zones were imported."""
        for limit in _WIDEST_LIMITS:
            transaction.put_setting(limit, None)
        for setting in self.settings:
            self.do(transaction, setting)

    def _put_overlays(self, apex: WireName) -> Iterator[Operation]:
        signed = []
        for overlay in self.overlays:
            published = () if overlay.published is None else overlay.published.rows
            for _, rrsets in (*overlay.edited.rows, *published):
                for rrset in (each for each in rrsets if each.rrtype != HIDDEN):
                    self._check(rrset)
            edited = (
                (o, each.rrtype, each) for o, rrsets in overlay.edited.rows for each in rrsets
            )
            yield PutInOverlay(apex, overlay.name, tuple(edited))
            signed += [(overlay.name, *row) for row in published]
        if any(overlay.published is not None for overlay in self.overlays):
            yield PutPublished(apex, tuple(signed))

    def put(self, transaction: WriteTransaction, value: PutKey | None = None) -> None:
        """Add the key-value pair *value* to the current batch. The batch is written when it is full
        or *value* is None."""
        self._values += [value] if value is not None else []
        if self._values and (value is None or len(self._values) >= VALUES_PER_CHANGE):
            self.do(transaction, *self._values)
            self._values = []

    def do(self, transaction: WriteTransaction, *operations: Operation) -> None:
        """Validate and apply *operations* as one change. Raises InputError if they are rejected."""
        operation_id = self._rng.randbytes(OPERATION_ID_OCTETS)
        command = Command(operation_id, self._now_ms, "restore", "", operations)
        ((_, outcome),) = apply_command(transaction, command)
        if isinstance(outcome, Rejected):
            raise _bad(self._where, *outcome.reasons)

    def _check(self, rrset: RRset) -> None:
        if any(one >= other for one, other in pairwise(rrset.rdatas)):
            raise _bad(self._where, "the records of a set are not in order")
        size = _ADDRESS_OCTETS.get(rrset.rrtype)
        if size and not rrset.signatures and all(len(rdata) == size for rdata in rrset.rdatas):
            return
        try:
            is_right = all(canonical_rdata(rrset.rrtype, each) == each for each in rrset.rdatas)
            is_right = is_right and all(canonical_rdata(RRSIG, e) == e for e in rrset.signatures)
        except ParseError as error:
            raise _bad(self._where, str(error)) from None
        if not is_right or rrset.rrtype == RRSIG:
            raise _bad(self._where, "record data is not in canonical form")


def _checked_serial(where: str, apex: WireName, serial: int) -> int:
    if not 0 <= serial < 1 << 32 or not is_name(apex):
        raise _bad(where, "the serial of a zone is malformed")
    return serial


def _messages(descriptor: int, where: str, *words: str) -> Iterator[RowMessage]:
    process = start_isolated(_MODULE, descriptor, *words)
    stream = cast(BinaryIO, process.stdout)
    octets_max = ROWS_PER_FILE_MAX * os.fstat(descriptor).st_size + MESSAGE_OCTETS_MAX
    try:
        for message in parse_row_messages(stream, octets_max):
            if isinstance(message, Trouble):
                raise _bad(where, printable_start(message.text).rstrip("."))
            yield message
    except BadMessageError:
        what = f"is damaged or forged: the process that read it {_end(process)}"
        raise _bad(where, what) from None
    finally:
        process.kill()
        process.wait()
        stream.close()


def _end(process: subprocess.Popen[bytes]) -> str:
    try:
        return f"ended with {exit_reason(process.wait(EXIT_TIMEOUT_S))}"
    except subprocess.TimeoutExpired:
        return "did not end"


def _bad(where: str, *findings: str) -> InputError:
    return InputError([Problem(where, f"{finding.rstrip('.')}.") for finding in findings])
