"""``dns-node restore`` and ``dns-node recover``: start a new single-node cluster from a backup, or
from the data of one node.

Both need a data directory on which no node is running.
"""

import os
import shutil
import time
import uuid
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path

import lmdb

from dns_node.cluster.members.identity import (
    FILE_NAME,
    NodeIdentity,
    open_identity,
    replace_identity,
)
from dns_node.cluster.members.key_exchange import FILE_NAME as KEYS
from dns_node.cluster.members.key_exchange import read_keys
from dns_node.cluster.members.node_key import FILE_NAME as NODE_KEY
from dns_node.cluster.members.node_key import open_key
from dns_node.cluster.replication import write_ahead
from dns_node.cluster.replication.recovery_journal import (
    JOURNAL,
    SET_ASIDE,
    begin_journal,
    replay,
    set_journal_aside,
    unapplied,
)
from dns_node.config.cached_settings import CHANGES_NAME, compose_cached_settings
from dns_node.config.cached_settings import FILE_NAME as SETTINGS_COPY
from dns_node.config.cluster_settings import QUIET
from dns_node.config.shared_settings import LIVE
from dns_node.diagnostics.errors import InputError, Problem, StoreError, user_name
from dns_node.diagnostics.printable import counted
from dns_node.features.backups.backup import authenticate_backup, describe
from dns_node.features.backups.restored_store import (
    FOREIGN,
    renew_keys,
    restore_authenticated,
    take_rows,
)
from dns_node.service.changes.compose import serial_floor
from dns_node.store.audit import audit
from dns_node.store.backup_file import BackupManifest, read_tail
from dns_node.store.generation import generation_path, point_at, store_directory
from dns_node.store.private_files import save_file, sync_directory
from dns_node.store.reader import LmdbReader
from dns_node.store.reseed import GAP_MAX, Seed, gap_after, known_serials, reseed
from dns_node.store.rows import Keyring, Member
from dns_node.store.writer import StoreWriter
from dns_node.system import data_directory
from dns_node.system.privileges import acting_as, service_user

BUT_SIGNED = "but secondary zones and zones that were signed elsewhere keep theirs"

IGNORED_FILES = {"lock", "lost+found"}
"""Files that an "empty" data directory may contain."""


@dataclass(frozen=True, slots=True)
class FirstNode:
    """The first node of the new cluster.

    *user* is the user that it switches to when started as root. *serial_gap* is the amount added to
    all SOA serials; None derives it from the age of the data. *options* are the command-line
    options that select this node, for use in printed commands.
    """

    node: str
    data_dir: str
    raft_loc: str
    user: str | None = None
    serial_gap: int | None = None
    options: str = ""


def restore(
    file: str, place: FirstNode, as_of: str | None, keys: Mapping[str, bytes] | None
) -> list[str]:
    """Start a new cluster in the empty or missing data directory of *place*, with the contents of
    the backup *file* at the revision or time *as_of*; return a report.

    With the voters' *keys* (by id), the backup is authenticated and the secrets are restored. With
    None, the file is untrusted, so only zones, settings and the key-value store are restored. After
    an InputError or StoreError, the data directory is left empty.
    """
    _check_gap(place)
    path = Path(file).absolute()
    tail = read_tail(path)
    manifest, origin = tail.manifest, () if keys is None else authenticate_backup(file, tail, keys)
    with _locked_directory(place) as directory:
        left = sorted(set(os.listdir(directory)) - IGNORED_FILES)
        if left:
            what = f"is not empty: it holds {', '.join(left[:5])}."
            hint = ("A restore makes a new cluster in an empty data directory: name another. "
                    "On a running cluster UNDO reverses single revisions.")  # fmt: skip
            raise InputError([Problem(place.data_dir, what, hint)])
        try:
            with _as_store_error(directory):
                return [*origin, *_restore(path, manifest, directory, place, as_of, keys)]
        except BaseException:
            for name in ("store", JOURNAL, "journal.new"):
                shutil.rmtree(directory / name, ignore_errors=True)
            for name in (FILE_NAME, NODE_KEY, KEYS, FOREIGN, SETTINGS_COPY):
                (directory / name).unlink(missing_ok=True)
            raise


def _restore(
    path: Path,
    manifest: BackupManifest,
    directory: Path,
    place: FirstNode,
    as_of: str | None,
    keys: Mapping[str, bytes] | None,
) -> list[str]:
    now_ms = time.time_ns() // 1_000_000
    fingerprint = open_key(directory).fingerprint
    seed = _new_seed(place, fingerprint, "restore", now_ms, now_ms - manifest.created_at_ms)
    if keys is None:
        done = take_rows(path, manifest, directory, as_of, seed)
    else:
        done = restore_authenticated(path, manifest, directory, as_of, seed, keys)
    replace_identity(directory, NodeIdentity(seed.cluster_uuid, place.node))
    sync_directory(generation_path(directory, 1))
    point_at(directory, 1)
    _copy_settings(directory)
    index, term = done.applied
    begin_journal(directory, place.node, index, max(term, 1))
    with suppress(PermissionError):
        sync_directory(directory.parent)
    return [
        f"backup: {describe(manifest)}",
        f"restored revision {done.revision} into {place.data_dir}: {counted(done.zones, 'zone')}, "
        f"{counted(done.records, 'record')}, as revision {done.fresh_revision} of the new cluster "
        f"{seed.cluster_uuid}, whose only member is {place.node}",
        *done.notes,
        *([f"export the new cluster key: dns-node key export FILE{place.options}"] if keys else []),
        f"every serial was raised by at least {seed.serial_gap}, {BUT_SIGNED}",
        _join_hint(place),
        "QUIET: the new cluster sends nothing to other servers, since the old one may still run. "
        "When it replaces the old one, run while the node runs: "
        f"dns-node ctl{place.options} SETTINGS {QUIET.name} false",
    ]


def _copy_settings(directory: Path) -> None:
    """Write the cluster's settings to the file that is read at startup, because a node starts
    answering from its store before it has joined the cluster."""
    with closing(LmdbReader(directory)) as reader:
        shared = {name: value for name, value in reader.settings() if name in LIVE}
    if shared:
        (directory / CHANGES_NAME).unlink(missing_ok=True)
        save_file(directory / SETTINGS_COPY, compose_cached_settings(shared))


def recover(place: FirstNode, is_agreed: bool) -> tuple[list[str], bool]:
    """Turn the store of the stopped node *place* into the store of a new cluster with this node as
    its only member. Return a report, and whether the store was changed. Unless *is_agreed* is true,
    nothing is changed and the report only warns of the consequences.

    Raises InputError if the options or the data directory are unsuitable, and StoreError on a disk
    or LMDB error. After an interrupted attempt the node does not start until the command is
    repeated.
    """
    _check_gap(place)
    if not data_directory.has_store(place.data_dir):
        raise InputError([Problem(place.data_dir, "holds no store; there is nothing to recover.")])
    with _locked_directory(place) as directory, _as_store_error(directory):
        open_identity(directory, place.node)
        warning = _warning(directory, place)
        if not is_agreed:
            return [*warning, "Nothing was done. Repeat the command with --yes to proceed."], False
        return [*warning, *_recover(directory, place)], True


def _recover(directory: Path, place: FirstNode) -> list[str]:
    now_ms = time.time_ns() // 1_000_000
    written_ms = _last_written_ms(directory)
    writer = StoreWriter(directory)
    try:
        aside = set_journal_aside(directory)
        journal_term = replay(aside, writer)
        fingerprint = open_key(directory).fingerprint
        seed = _new_seed(place, fingerprint, "recover", now_ms, now_ms - written_ms)
        with writer.begin() as transaction:
            was = transaction.meta().cluster_uuid
            if not was:
                raise StoreError(f"the store in {directory} belongs to no cluster yet.")
            text = f"cluster of node {place.node} alone, by force, from cluster {was}"
            notes = renew_keys(transaction, directory, read_keys(directory))
            reseed(transaction, replace(seed, text=text), known_serials(transaction))
            index, term = transaction.applied()
            revision = transaction.revision()
        writer.sync()
    finally:
        writer.close()
    replace_identity(directory, NodeIdentity(seed.cluster_uuid, place.node))
    begin_journal(directory, place.node, index, max(term, journal_term, 1))
    return [
        f"node {place.node} is the only member of the new cluster {seed.cluster_uuid}, at revision "
        f"{revision}; every serial was raised by at least {seed.serial_gap}, {BUT_SIGNED}",
        *notes,
        f"the old journal is kept in {aside}; remove it when all is well",
        _join_hint(place),
    ]


def _warning(directory: Path, place: FirstNode) -> list[str]:
    reader = LmdbReader(directory)
    try:
        meta, members, keyring = reader.meta(), reader.members(), reader.keyring()
        damages = [f"  The store is DAMAGED: {finding}." for finding in audit(reader)[:5]]
    finally:
        reader.close()
    at = next((directory / name for name in (JOURNAL, SET_ASIDE)
               if (directory / name / "data.mdb").exists()), None)  # fmt: skip
    tail = 0 if at is None else unapplied(at, meta.applied_index)
    others = ", ".join(member.node for member in members if member.node != place.node) or "none"
    return [
        "WARNING: the last resort, for when a majority of the voters is lost for good.",
        f"  Node {place.node} is at revision {meta.revision} (entry {meta.applied_index}) of "
        f"cluster {meta.cluster_uuid}; its journal has {tail} further entries, which will be "
        "applied.",
        "  Changes that others acknowledged and this node never received are LOST.",
        f"  The other members ({others}) must never run again on their data directories: they "
        "would keep the old cluster running alongside the new one.",
        "  The new cluster replaces the old one at once, including for secondary servers "
        "and backends. To practise, restore a backup instead.",
        *_key_warning(directory, keyring),
        *damages,
    ]


def _key_warning(directory: Path, keyring: Keyring | None) -> list[str]:
    if keyring is None or keyring.voters in read_keys(directory):
        return []
    return [
        "  The cluster key is missing here: secrets that only voters can open will be LOST. If it "
        "was exported, run `dns-node key import FILE` first.",
    ]


def _join_hint(place: FirstNode) -> str:
    return (
        f"start node {place.node} now; the others join it with EMPTY data directories: those on "
        "this machine by themselves, others with --join and a token (MEMBER add)"
    )


def _new_seed(
    place: FirstNode, fingerprint: str, interface: str, now_ms: int, elapsed_ms: int
) -> Seed:
    gap = gap_after(elapsed_ms) if place.serial_gap is None else place.serial_gap
    floor = serial_floor(now_ms) if place.serial_gap is None else 0
    member = Member(place.node, fingerprint, "voter", place.raft_loc)
    # The user who gave the command, even if this process acts as another user.
    actor = user_name(os.getuid())
    return Seed(str(uuid.uuid4()), member, now_ms, interface, actor, "", gap, floor)


def _check_gap(place: FirstNode) -> None:
    if place.serial_gap is not None and not 1 <= place.serial_gap <= GAP_MAX:
        raise InputError([Problem("--serial-gap", f"must be a number from 1 to {GAP_MAX}.")])


def _last_written_ms(directory: Path) -> int:
    """Return when this node last wrote to its journal or store. Other nodes may have accepted
    changes since then."""
    files = [*directory.glob("journal*/data.mdb"), *store_directory(directory).glob("*/data.mdb")]
    files += directory.glob(f"journal*/{write_ahead.FILE_NAME}")
    return max((path.stat().st_mtime_ns // 1_000_000 for path in files), default=0)


@contextmanager
def _as_store_error(directory: Path) -> Iterator[None]:
    """Turn errors of the disk or LMDB into a StoreError."""
    try:
        yield
    except (OSError, lmdb.Error) as error:
        raise StoreError(f"storage error in {directory}: {error}.") from error


@contextmanager
def _locked_directory(place: FirstNode) -> Iterator[Path]:
    """Hold the lock of the data directory, with the rights of the node's user; create the directory
    if necessary.  Raises InputError when a node is running on it."""
    user = service_user(place.data_dir, place.user)
    data_directory.make(place.data_dir, user)
    with acting_as(user):
        lock = data_directory.lock(place.data_dir)
        try:
            yield Path(place.data_dir)
        finally:
            os.close(lock)
