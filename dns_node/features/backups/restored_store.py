"""Builds the store of a new cluster from a backup: completely if the backup is authenticated, and
otherwise only the parts that are safe to take from an untrusted file."""

import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from random import Random

from dns_node.cluster.members.local_keys import read_keys, write_keys
from dns_node.cluster.members.new_cluster_keys import fresh_keys
from dns_node.cluster.operations.keyring import renew_keyring
from dns_node.config.cluster_settings import QUIET
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.printable import counted, first_few
from dns_node.dns.zone.owner import has_own_serials, is_secondary, owner_of
from dns_node.dns.zone.signed import is_signed
from dns_node.features.backups.as_of import wanted_revision
from dns_node.features.backups.restored_signatures import RestoredSignatures
from dns_node.features.backups.salvage import Salvage, salvage
from dns_node.features.backups.untrusted_rows import printable_start
from dns_node.features.backups.untrusted_store import import_rows, summary_of
from dns_node.store.audit_process import AuditProcess
from dns_node.store.backup_file import BackupManifest, copy_out
from dns_node.store.generation import generation_path
from dns_node.store.lmdb_snapshot import LmdbSnapshot, Tables
from dns_node.store.private_files import make_directory, new_file
from dns_node.store.reseed import KnownSerial, Seed, known_serials, reseed
from dns_node.store.rewind import describe_restore, rewind
from dns_node.store.schema import check_schema
from dns_node.store.transaction import WriteTransaction
from dns_node.store.write_buffer import WriteBuffer
from dns_node.store.writer import StoreWriter
from dns_node.system.privileges import ROOT, acting_as
from dns_node.system.world import World
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

FOREIGN = "unverified.mdb"
"""File name of the temporary copy of a backup that is unverified or damaged."""
NOT_VERIFIED = "not verified: zones, the key-value store and settings were restored, but no secrets"
NAMED_MAX = 20
"""Maximum number of zones that a note names."""


@dataclass(frozen=True, slots=True)
class Restored:
    """The result of a restore. *revision* is the restored revision of the backup, and
    *fresh_revision* the revision in the new cluster. *applied* is the store's last applied (index,
    term), *zones* and *records* are counts, and *notes* are messages for the user. *losses* name
    the data of the backup that is missing."""

    revision: int
    fresh_revision: int
    applied: tuple[int, int]
    zones: int
    records: int
    notes: tuple[str, ...]
    losses: Sequence[str] = ()


def restore_authenticated(
    world: World,
    path: Path,
    manifest: BackupManifest,
    directory: Path,
    as_of: str | None,
    seed: Seed,
    keys: Mapping[str, bytes],
) -> Restored:
    """Install the store from an authenticated backup in *directory*, including its secrets."""
    generation = generation_path(directory, 1)
    make_directory(generation)
    _copy(path, manifest, generation / "data.mdb")
    salvaged, warning = Salvage(), tuple[str, ...]()
    if findings := AuditProcess(generation / "data.mdb", world=world).wait():
        copy = (generation / "data.mdb").rename(directory / FOREIGN)
        salvaged = salvage(copy, generation, {})
        copy.unlink()
        warning = _damage_warning(salvaged.losses or [each.text for each in findings])
    tables = Tables(generation, may_write=True)
    try:
        check_schema(tables)
        with WriteTransaction(WriteBuffer(tables), lambda: None) as transaction:
            revision = wanted_revision(transaction, as_of)
            serials = known_serials(transaction)
            notes = warning + renew_keys(world.rng, transaction, directory, keys)
            signatures = RestoredSignatures(
                world.rng, transaction, seed, read_keys(directory), salvaged
            )
            rewind(transaction, revision, signatures.note_version)
            _reseed(transaction, manifest, revision, seed, serials)
            notes += tuple(signatures.sign(serials))
            done = _summarize(transaction, revision, notes)
        tables.environment.sync(True)
    finally:
        tables.close()
    return replace(done, losses=salvaged.losses)


def take_rows(
    rng: Random,
    path: Path,
    manifest: BackupManifest,
    directory: Path,
    as_of: str | None,
    seed: Seed,
) -> Restored:
    """Build a new store from the zones and the key-value store of a backup of unknown origin."""
    copy = directory / FOREIGN
    _copy(path, manifest, copy)
    try:
        summary = summary_of(copy, str(path))
        faults = list(map(printable_start, summary.findings))
        secrets = {"account": summary.accounts, "signed zone": summary.zones_with_keys}
    except InputError:
        faults, secrets = ["some of its pages can't be read"], {}  # The import may not need them.
    warning = _damage_warning(faults) if faults else ()
    lost = " and ".join(counted(count, kind) for kind, count in secrets.items() if count)
    writer = StoreWriter(directory)
    try:
        imported = import_rows(rng, copy, str(path), as_of, writer, seed.at_ms)
        copy.unlink()
        with writer.begin() as transaction:
            transaction.put_applied(1, 1)
            _reseed(transaction, manifest, imported.revision, seed, imported.serials)
            notes = (*warning, NOT_VERIFIED, *_describe_missing_keys(transaction))
            done = _summarize(transaction, imported.revision, notes)
        writer.sync()
    finally:
        writer.close()
    losses = [f"the secrets of {lost} would be lost"] if lost else []
    return replace(done, losses=losses + faults)


def _damage_warning(faults: Sequence[str]) -> tuple[str, ...]:
    what = "WARNING: the backup was made from a DAMAGED store. Check these:"
    return what, *(f"  {fault}" for fault in faults)


def _describe_missing_keys(snapshot: LmdbSnapshot) -> tuple[str, ...]:
    """Return a warning about the signed zones of a store without secrets, if it has any. The
    signatures of most secondary zones come from their primaries, and need no keys."""
    names = [
        name_text(apex)
        for apex, header in snapshot.zones()
        if is_signed(snapshot.node(header.zone_id, apex))
        and (not is_secondary(header) or has_own_serials(owner_of(header)))
    ]
    if not names:
        return ()
    shown = first_few(names, NAMED_MAX)
    return (
        f"NO DNSSEC KEYS were restored for the signed zones {shown}: they refuse changes, keep "
        "their serials, and stop validating when their signatures expire",
        "  To keep their keys, restore again with --key FILE. Otherwise remove each zone's DS "
        "record from its parent, run DNSSEC ZONE on force, and publish the new DS record. For a "
        "zone that is signed elsewhere, load its latest file.",
    )


def _copy(path: Path, manifest: BackupManifest, target: Path) -> None:
    """Extract the store from the backup at *path*, which may be readable only by root, to the file
    *target*, owned by this process's effective user."""
    with new_file(target) as file, acting_as(ROOT if os.getuid() == 0 else None):
        copy_out(path, manifest, file)


def _reseed(
    transaction: WriteTransaction,
    manifest: BackupManifest,
    revision: int,
    seed: Seed,
    serials: Mapping[WireName, KnownSerial],
) -> None:
    text = describe_restore(revision, manifest.revision, printable_start(manifest.cluster_uuid))
    reseed(transaction, replace(seed, text=text), serials)
    # The old cluster may still be running, for example if this restore is only a drill.
    transaction.put_setting(QUIET.name, "true")


def _summarize(transaction: WriteTransaction, revision: int, notes: tuple[str, ...]) -> Restored:
    zones = [header for _, header in transaction.zones()]
    return Restored(
        revision,
        transaction.revision(),
        transaction.applied(),
        len(zones),
        sum(header.records for header in zones),
        notes,
    )


def renew_keys(
    rng: Random, transaction: WriteTransaction, directory: Path, keys: Mapping[str, bytes]
) -> tuple[str, ...]:
    """Re-encrypt all secrets with new keys that no member of the old cluster knows. Return a note
    about any secrets that were lost because their old key is missing."""
    keyring = transaction.keyring()
    if keyring is None:
        return ()
    secrets = dict(transaction.secrets())
    fresh = fresh_keys(rng, has_new_voters_key=True)
    change = renew_keyring(keyring, secrets, keys, fresh)
    assert fresh.voters is not None
    made = {change.after.members: fresh.members, change.after.voters: fresh.voters}
    # Keep the old keys too; they are needed until the store refers to the new ones.
    write_keys(directory, read_keys(directory) | made)
    transaction.put_keyring(change.after)
    for name, sealed in change.secrets:
        transaction.put_secret(name, sealed)
    lost = [name for name, sealed in change.secrets if sealed is None]
    notes = [f"secrets LOST, because their key is missing: {', '.join(lost)}"] if lost else []
    return tuple(notes)
