"""``dns-node restore`` and ``dns-node recover``: start a new single-node cluster from a backup, or
from the data of one node.

Both need a data directory on which no node is running.
"""

import os
import shutil
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path
from random import Random

import lmdb

from dns_node.cluster.members.identity import (
    FILE_NAME,
    NodeIdentity,
    find_node,
    open_identity,
    replace_identity,
)
from dns_node.cluster.members.key_exchange import StoredKeys
from dns_node.cluster.members.local_keys import read_keys
from dns_node.cluster.members.new_cluster_keys import new_cluster_uuid
from dns_node.cluster.members.node_key import NodeKey, new_key, open_key, read_key, repair_key
from dns_node.cluster.replication import write_ahead
from dns_node.cluster.replication.recovery_journal import (
    JOURNAL,
    OldJournal,
    begin_journal,
    find_journal,
    replay,
    set_journal_aside,
)
from dns_node.config.cached_settings import CHANGES_NAME, compose_cached_settings
from dns_node.config.cached_settings import FILE_NAME as SETTINGS_COPY
from dns_node.config.cluster_settings import QUIET
from dns_node.config.image_clients import predates_release_2
from dns_node.config.shared_settings import LIVE
from dns_node.diagnostics.errors import DamageError, InputError, Problem, StoreError, user_name
from dns_node.diagnostics.printable import counted, to_copy
from dns_node.features.backups.as_of import fix_moment
from dns_node.features.backups.backup import authenticate_backup, describe, enclosed_keys
from dns_node.features.backups.restored_signatures import RestoredSignatures
from dns_node.features.backups.restored_store import (
    renew_keys,
    restore_authenticated,
    take_rows,
)
from dns_node.features.backups.sound_store import SoundStore, install, sound_store
from dns_node.service.requests.compose import serial_floor
from dns_node.store import damaged_files
from dns_node.store.backup_file import BackupManifest, read_tail
from dns_node.store.generation import generation_path, point_at, store_directory
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.private_files import DIRECTORY_MODE, save_file, sync_directory
from dns_node.store.reader import LmdbReader
from dns_node.store.reseed import GAP_MAX, Seed, gap_after, known_serials, reseed
from dns_node.store.rows import Keyring, Member
from dns_node.store.space import check_room
from dns_node.store.writer import StoreWriter
from dns_node.system import data_directory
from dns_node.system.privileges import acting_as, service_user
from dns_node.system.world import Clock, World

BUT_SIGNED = "but secondary zones and zones that were signed elsewhere keep theirs"
_SCHEMA_OF_RELEASE_2 = 19
NOT_CONFIRMED = "Nothing was done. Repeat the command with --yes to proceed."
ACCOUNTS_RESTORED = (
    "ACCOUNTS, passwords, tokens and TSIG keys are back as in the backup, even those that were "
    "changed or removed since: check them with ACCOUNT list"
)
OWN_KEY_USED = "opened with the cluster key that it contains, which does not prove who made it"
LINKS_ENDED = "all invitations, reset links and sessions have ended"

IGNORED_FILES = {"lock", "lost+found", damaged_files.DIRECTORY, data_directory.RESTORING}
"""Files that an "empty" data directory may contain."""


@dataclass(frozen=True, slots=True)
class FirstNode:
    """The first node of the new cluster.

    *user* is the user that it switches to when started as root. *serial_gap* is the amount added to
    all SOA serials; None derives it from the age of the data. *options* are the command-line
    options that select this node, for use in printed commands. *backups* is the directory of its
    kept backups, if that is not the default.
    """

    node: str
    data_dir: str
    raft_loc: str
    user: str | None = None
    serial_gap: int | None = None
    options: str = ""
    backups: str | None = None


def restore(
    file: str,
    place: FirstNode,
    as_of: str | None,
    keys: Mapping[str, bytes] | None,
    *,
    world: World,
    is_unverified: bool = False,
    is_forced: bool = False,
) -> list[str]:
    """Start a new cluster in the empty or missing data directory of *place*, with the contents of
    the backup *file* at the revision or time *as_of*; return a report.

    With the voters' *keys* (by id), the backup is authenticated and the secrets are restored. With
    None, the backup must contain its key, unless *is_unverified*: then the file is untrusted, so
    only zones, settings and the key-value store are restored. A restore that would lose accounts,
    DNSSEC keys or damaged data is refused unless *is_forced*. After an InputError, a StoreError or
    an interruption, it can be repeated.
    """
    _check_gap(place)
    as_of = None if as_of is None else fix_moment(as_of, world.clock.time())
    path = Path(file).absolute()
    tail = read_tail(path)
    manifest, origin = tail.manifest, () if keys is None else authenticate_backup(file, tail, keys)
    if keys is None and not is_unverified:
        keys, origin = enclosed_keys(file, tail), (OWN_KEY_USED,)
    with _locked_directory(place, world.clock) as directory:
        left = sorted(set(os.listdir(directory)) - IGNORED_FILES)
        if left and not data_directory.is_restore_unfinished(place.data_dir):
            what = f"is not empty: it holds {', '.join(left[:5])}."
            hint = ("A restore makes a new cluster in an empty data directory: name another. "
                    "On a running cluster UNDO reverses single revisions.")  # fmt: skip
            raise InputError([Problem(place.data_dir, what, hint)])
        scratch = directory / data_directory.RESTORING
        with _as_store_error(directory):
            for name in left:
                damaged_files.move_aside(directory, directory / name)
            shutil.rmtree(scratch, ignore_errors=True)
            try:
                scratch.mkdir(DIRECTORY_MODE)
                report = _restore(world, path, manifest, scratch, place, as_of, keys, is_forced)
            except BaseException:
                shutil.rmtree(scratch, ignore_errors=True)
                raise
            _move_up(scratch)
        return [*origin, *report]


def _move_up(scratch: Path) -> None:
    """Durably move the contents of *scratch* into its parent. A node starts only once the journal
    is there."""
    for name in sorted(os.listdir(scratch), key=lambda name: (name == JOURNAL, name)):
        os.rename(scratch / name, scratch.parent / name)
        sync_directory(scratch.parent)
    scratch.rmdir()
    with suppress(PermissionError):
        sync_directory(scratch.parent.parent)


def _restore(
    world: World,
    path: Path,
    manifest: BackupManifest,
    directory: Path,
    place: FirstNode,
    as_of: str | None,
    keys: Mapping[str, bytes] | None,
    is_forced: bool,
) -> list[str]:
    now_ms = world.clock.time_ns() // 1_000_000
    fingerprint = open_key(directory, world.rng).fingerprint
    seed = _new_seed(
        world.rng, place, fingerprint, "restore", now_ms, now_ms - manifest.created_at_ms
    )
    if keys is None:
        done = take_rows(world.rng, path, manifest, directory, as_of, seed)
    else:
        done = restore_authenticated(world, path, manifest, directory, as_of, seed, keys)
    if done.losses and not is_forced:
        whole = "Leave out --unverified" if manifest.cluster_key else "Use --key FILE"
        hint = f"{'Use another backup' if keys else whole}, or add --force to accept the loss."
        raise InputError([Problem(str(path), f"was not restored: {'; '.join(done.losses)}.", hint)])
    is_since_2 = manifest.store_schema >= _SCHEMA_OF_RELEASE_2
    replace_identity(directory, NodeIdentity(seed.cluster_uuid, place.node, is_since_2=is_since_2))
    sync_directory(generation_path(directory, 1))
    point_at(directory, 1)
    _copy_settings(directory)
    index, term = done.applied
    begin_journal(directory, place.node, index, term, world.rng)
    return [
        f"backup: {describe(manifest)}",
        f"restored revision {done.revision} into {place.data_dir}: {counted(done.zones, 'zone')}, "
        f"{counted(done.records, 'record')}, as revision {done.fresh_revision} of the new cluster "
        f"{seed.cluster_uuid}, whose only member is {place.node}",
        *done.notes,
        *([ACCOUNTS_RESTORED, LINKS_ENDED, _export_hint(place)] if keys else []),
        f"every serial was raised by at least {seed.serial_gap}, {BUT_SIGNED}",
        _join_hint(place),
        "QUIET: the new cluster sends nothing to other servers, since the old one may still run. "
        "When it replaces the old one, run while the node runs: "
        + to_copy(f"dns-node ctl{place.options} SETTINGS {QUIET.name} false"),
    ]


def _copy_settings(directory: Path) -> None:
    """Write the cluster's settings to the file that is read at startup, because a node starts
    answering from its store before it has joined the cluster."""
    with closing(LmdbReader(directory)) as reader:
        shared = {name: value for name, value in reader.settings() if name in LIVE}
    if shared:
        (directory / CHANGES_NAME).unlink(missing_ok=True)
        save_file(directory / SETTINGS_COPY, compose_cached_settings(shared))


def recover(place: FirstNode, is_agreed: bool, *, world: World) -> tuple[list[str], bool]:
    """Turn the store of the stopped node *place* into the store of a new cluster with this node as
    its only member. Return a report, and whether the store was changed. Unless *is_agreed* is true,
    nothing is changed and the report only warns of the consequences. Of damaged files, all that is
    sound is saved.

    Raises InputError if the options or the data directory are unsuitable, and StoreError on a disk
    or LMDB error. After an interrupted attempt the node does not start until the command is
    repeated.
    """
    _check_gap(place)
    backups = Path(place.backups or Path(place.data_dir, "backups"))
    kept = sorted(backups.glob(f"{place.node}-*.backup"), reverse=True)
    if not os.path.isdir(store_directory(Path(place.data_dir))):
        hint = f"Check the options -n and -c. If the store is lost: {_restore_hint(place, kept)}"
        raise InputError([Problem(place.data_dir, "holds no store.", hint)])
    with _locked_directory(place, world.clock) as directory, _as_store_error(directory):
        if _has_identity(directory) or data_directory.is_restore_unfinished(place.data_dir):
            open_identity(directory, place.node)
        try:
            with sound_store(directory, kept, world.rng) as store:
                with closing(LmdbReader(store.directory)) as snapshot:
                    if (keyring := snapshot.keyring()) and keyring.voters:
                        StoredKeys(directory).search(keyring.voters)  # It corrects a flipped bit.
                    journal = find_journal(directory, snapshot.applied(), world.rng)
                    warning = _warning(snapshot, place, journal)
                    warning += _damage_warning(snapshot, store, journal)
                _check_replay(store, journal)
                check_room(directory, write_ahead.FILE_OCTETS)  # For the new journal.
                if not is_agreed:
                    return [*warning, NOT_CONFIRMED], False
                return [*warning, *_recover(world, directory, place, store, journal)], True
        except DamageError as error:
            what = f"holds a store from which nothing can be saved: {error.what}."
            raise InputError([Problem(place.data_dir, what, _restore_hint(place, kept))]) from None


def _check_replay(store: SoundStore, journal: OldJournal) -> None:
    """Raise StoreError unless *store* and *journal* add up to a cluster. Change nothing."""
    with closing(StoreWriter(store.directory)) as writer:
        transaction = writer.begin()
        try:
            replay(journal, transaction)
            if not transaction.meta().cluster_uuid:
                raise DamageError("it belongs to no cluster")
        finally:
            transaction.abort()


def _restore_hint(place: FirstNode, kept: list[Path]) -> str:
    newest = f" The newest kept backup is {kept[0]}." if kept else ""
    command = f"dns-node restore BACKUP{place.options}"
    return f"Move the directory away, and run: {command} (with --key FILE, if exported).{newest}"


def _has_identity(directory: Path) -> bool:
    try:
        return bool(find_node(directory))
    except InputError:
        return False


def _find_key(directory: Path, rng: Random) -> NodeKey:
    """Return the node's key, or a new one if that is lost."""
    try:
        return read_key(directory)
    except InputError:
        return new_key(rng)


def _recover(
    world: World, directory: Path, place: FirstNode, store: SoundStore, journal: OldJournal
) -> list[str]:
    now_ms = world.clock.time_ns() // 1_000_000
    key, elapsed_ms = _find_key(directory, world.rng), now_ms - _last_written_ms(directory)
    seed = _new_seed(world.rng, place, key.fingerprint, "recover", now_ms, elapsed_ms)
    is_identity_damaged = (directory / FILE_NAME).exists() and not _has_identity(directory)
    with closing(StoreWriter(store.directory)) as writer:
        with writer.begin() as transaction:
            replay(journal, transaction)
            was = transaction.meta().cluster_uuid
            text = f"cluster of node {place.node} alone, by force, from cluster {was}"
            notes = renew_keys(world.rng, transaction, directory, read_keys(directory))
            serials = known_serials(transaction)
            reseed(transaction, replace(seed, text=text), serials)
            if store.salvaged:
                signer = RestoredSignatures(
                    world.rng, transaction, seed, read_keys(directory), store.salvaged
                )
                notes += tuple(signer.sign_damaged(serials))
            index, term = transaction.applied()
            transaction.put_applied(index, term := max(term, journal.term))
            revision = transaction.revision()
            # Nothing is left to refuse. Without a journal, no node starts on a half-made cluster.
            aside = set_journal_aside(directory, journal)
        writer.sync()
    repair_key(directory, key)
    if is_identity_damaged:
        damaged_files.set_aside(directory, directory / FILE_NAME)
    if store.salvaged:
        notes += (f"the damaged store is kept in {install(store, directory)}",)
        _copy_settings(directory)
    is_since_2 = not predates_release_2(place.data_dir)
    replace_identity(directory, NodeIdentity(seed.cluster_uuid, place.node, is_since_2=is_since_2))
    begin_journal(directory, place.node, index, term, world.rng)
    return [
        f"node {place.node} is the only member of the new cluster {seed.cluster_uuid}, at revision "
        f"{revision}; every serial was raised by at least {seed.serial_gap}, {BUT_SIGNED}",
        *notes,
        *([f"the old journal is kept in {aside}; remove it when all is well"] if aside else []),
        LINKS_ENDED,
        _export_hint(place),
        _join_hint(place),
    ]


def _warning(snapshot: LmdbSnapshot, place: FirstNode, journal: OldJournal) -> list[str]:
    meta, members, tail = snapshot.meta(), snapshot.members(), len(journal.entries)
    others = ", ".join(member.node for member in members if member.node != place.node)
    about_others = (
        "  Changes that others acknowledged and this node never received are LOST.",
        f"  The other members ({others}) must never run again on their data directories: they "
        "would keep the old cluster running alongside the new one.",
    )
    return [
        "WARNING: the last resort, for when a majority of the voters is lost for good, or no "
        "member has sound data.",
        f"  Node {place.node} is at revision {meta.revision} (entry {meta.applied_index}) of "
        f"cluster {meta.cluster_uuid}; its journal has {tail} further entries, which will be "
        "applied.",
        *(about_others if others else ()),
        "  The new cluster replaces the old one at once, including for secondary servers "
        "and backends. To practise, restore a backup instead.",
        *_key_warning(Path(place.data_dir), snapshot.keyring()),
    ]


def _damage_warning(snapshot: LmdbSnapshot, store: SoundStore, journal: OldJournal) -> list[str]:
    lines, last = [], snapshot.applied()[0] + len(journal.entries)
    if store.salvaged:
        losses = list(store.salvaged.losses)
        if last < store.salvaged.latest_index:
            losses.append(f"the changes after entry {last} are LOST")
        losses = losses or ["all its rows can be saved"]
        lines = [f"  The store is DAMAGED: {loss}." for loss in losses]
    if not journal.is_whole:
        lines.append(f"  The journal can't be verified: any changes after entry {last} are LOST.")
    if not journal.is_whole or (store.salvaged and store.salvaged.is_severe):
        lines.append("  If you have a recent backup, dns-node restore may lose less.")
    return lines


def _key_warning(directory: Path, keyring: Keyring | None) -> list[str]:
    if keyring is None or not keyring.voters or keyring.voters in read_keys(directory):
        return []
    return [
        "  The cluster key is missing here: secrets that only voters can open will be LOST. If an "
        f"export or a backup has it, run `{to_copy('dns-node key import FILE')}` first.",
    ]


def _export_hint(place: FirstNode) -> str:
    return "export the new cluster key: " + to_copy(f"dns-node key export FILE{place.options}")


def _join_hint(place: FirstNode) -> str:
    return (
        f"start node {place.node} now; the others join it with EMPTY data directories: those on "
        "this machine by themselves, others with --join and a token (MEMBER add)"
    )


def _new_seed(
    rng: Random, place: FirstNode, fingerprint: str, interface: str, now_ms: int, elapsed_ms: int
) -> Seed:
    gap = gap_after(elapsed_ms) if place.serial_gap is None else place.serial_gap
    floor = serial_floor(now_ms) if place.serial_gap is None else 0
    member = Member(place.node, fingerprint, "voter", place.raft_loc)
    # The user who gave the command, even if this process acts as another user.
    actor = user_name(os.getuid())
    return Seed(new_cluster_uuid(rng), member, now_ms, interface, actor, "", gap, floor)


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
def _locked_directory(place: FirstNode, clock: Clock) -> Iterator[Path]:
    """Hold the lock of the data directory, with the rights of the node's user; create the directory
    if necessary.  Raises InputError when a node is running on it."""
    user = service_user(place.data_dir, place.user)
    data_directory.make(place.data_dir, user)
    with acting_as(user):
        lock = data_directory.lock(place.data_dir, clock=clock)
        try:
            yield Path(place.data_dir)
        finally:
            os.close(lock)
