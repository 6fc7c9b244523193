"""A sandboxed program that reads an untrusted store.

LMDB maps a file and trusts its pages, so a forged file may crash or take over the process that
reads it. This process opens the one file that it is given. It then drops root, all ways to regain
privileges, and the ability to open files or sockets or to start processes. Only then does it read
the store, writing rows to standard output (`untrusted_rows`).

    python -m dns_node.features.backups.untrusted_reader DESCRIPTOR check
    python -m dns_node.features.backups.untrusted_reader DESCRIPTOR rows [REVISION|TIME]
"""

import os
import resource
import sys
from collections.abc import Iterator
from pathlib import Path

import lmdb

from dns_node.cluster.operations.needs import SIGNING
from dns_node.cluster.operations.note_keys import TENURES
from dns_node.cluster.operations.schema_steps import migrate_settings
from dns_node.config.cluster_settings import VIEWS
from dns_node.diagnostics.errors import DnsNodeError
from dns_node.dns.zone.signed import is_signed
from dns_node.features.backups.as_of import wanted_revision
from dns_node.features.backups.untrusted_rows import (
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
    compose_row_message,
)
from dns_node.store.audit import audit
from dns_node.store.entry_lists import ROWS_SINCE
from dns_node.store.layout import STORE_SCHEMA
from dns_node.store.lifted_blocks import drop_lifted_blocks
from dns_node.store.lmdb_snapshot import LmdbSnapshot, Tables
from dns_node.store.reader import LmdbReader
from dns_node.store.reseed import known_serials
from dns_node.store.rewind import earliest_revision, rewind
from dns_node.store.schema import check_schema
from dns_node.store.transaction import WriteTransaction
from dns_node.store.write_buffer import WriteBuffer
from dns_node.system.privileges import confine, give_up_root
from dns_node.system.process import die_with
from dns_node.wire.rrset import RRset, WireName

NOBODY = 65534
MEMORY_OCTETS_MAX = 4 << 30
SLICE_RDATAS = 2000


def main() -> int:
    """Read the store, and write the result to standard output. The exit status is always 0, because
    a failure is reported in the output as a `Trouble` message."""
    descriptor, job, *as_of = sys.argv[1:]
    for message in _messages(int(descriptor), job, as_of[0] if as_of else None):
        sys.stdout.buffer.write(compose_row_message(message))
    sys.stdout.buffer.flush()
    return 0


def _messages(descriptor: int, job: str, as_of: str | None) -> Iterator[RowMessage]:
    size_octets = os.fstat(descriptor).st_size
    # Use exactly the descriptor's file, whatever its name refers to by now.
    path = Path(f"/proc/self/fd/{descriptor}")
    try:
        tables = Tables(path, may_write=job == "rows", is_file=True)
        give_up_rights(size_octets)
        check_schema(tables)
        if job == "check":
            yield from _summary(LmdbReader.over(lambda: tables))
        else:
            transaction = WriteTransaction(WriteBuffer(tables), lambda: None)
            try:
                yield from _rows(transaction, as_of)
            finally:
                transaction.abort()
    except (DnsNodeError, lmdb.Error) as error:
        yield Trouble(str(error).replace(str(path), "the store in it"))
    except Exception as error:
        # A forged row may cause any exception.
        yield Trouble(f"a row can't be read: {error!r}")


def give_up_rights(size_octets: int) -> None:
    """Drop all privileges and set resource limits, keeping only the open files. *size_octets* is
    the size of the store, which scales the limits. Raises OSError if a restriction can't be
    applied."""
    die_with(os.getppid())
    seconds = 60 + size_octets // (1 << 20)
    for limit, value in (
        (resource.RLIMIT_CORE, 0),
        (resource.RLIMIT_CPU, seconds),
        (resource.RLIMIT_DATA, MEMORY_OCTETS_MAX),
        (resource.RLIMIT_FSIZE, 2 * size_octets + (1 << 30)),
        (resource.RLIMIT_NPROC, 0),
        (resource.RLIMIT_NOFILE, 0),
    ):
        resource.setrlimit(limit, (value, value))
    if 0 in os.getresuid():  # root may be acting as another user
        os.seteuid(0)
        give_up_root(NOBODY, NOBODY, [])
    confine()


def _summary(snapshot: LmdbSnapshot) -> Iterator[RowMessage]:
    meta = snapshot.meta()
    findings = tuple(audit(snapshot))
    earliest = meta.revision if findings else earliest_revision(snapshot)
    state = meta.cluster_uuid, meta.revision, meta.applied_index, meta.digest.hex()
    secrets = (0, 0) if findings else (len(snapshot.accounts()), len(snapshot.secrets(SIGNING)))
    yield Summary(*state, earliest, findings, *secrets)
    yield End(meta.revision)


def _rows(transaction: WriteTransaction, as_of: str | None) -> Iterator[RowMessage]:
    revision = wanted_revision(transaction, as_of)
    for apex, known in known_serials(transaction).items():
        yield Serial(apex, known.latest, known.published)
    rewind(transaction, revision)
    if transaction.meta().schema < ROWS_SINCE:
        drop_lifted_blocks(transaction)
    migrate_settings(transaction, STORE_SCHEMA)
    if views := transaction.setting(VIEWS):
        yield Setting(VIEWS, views)  # The zones' overlays depend on the nesting of the views.
    # Children come first, because a new zone is refused inside a signed zone that does not
    # delegate it, as is the case for a private zone.
    for apex, header in sorted(transaction.zones(), key=lambda zone: -len(zone[0])):
        yield Zone(apex, header.origin)
        rows: list[tuple[WireName, tuple[RRset, ...]]] = []
        count = 0
        for owner, node in transaction.walk(header.zone_id):
            rows.append((owner, tuple(node.values())))
            count += sum(len(rrset.rdatas) for rrset in node.values())
            if count >= SLICE_RDATAS:
                yield ZoneRows(tuple(rows))
                rows, count = [], 0
        if rows:
            yield ZoneRows(tuple(rows))
        has_signatures = is_signed(transaction.node(header.zone_id, apex))
        for overlay in header.overlays:
            published = _all_rows(transaction, overlay.published_id) if has_signatures else None
            yield OverlayRows(overlay.name, _all_rows(transaction, overlay.zone_id), published)
    for key, value in transaction.values():
        if not key.startswith(TENURES):  # They refer to the history, which is not restored.
            yield KeyValue(key, value)
    for name, value in (
        *transaction.settings(),
        *transaction.access_lists(),
        *transaction.private_rows(),
        *transaction.set_rows(),
    ):
        yield Setting(name, value)
    yield End(revision)


def _all_rows(snapshot: LmdbSnapshot, zone_id: int) -> ZoneRows:
    return ZoneRows(tuple((owner, tuple(node.values())) for owner, node in snapshot.walk(zone_id)))


if __name__ == "__main__":
    sys.exit(main())
