"""``dns-node backup``: writes a node's store to one file, and verifies such files. The node may be
running or stopped."""

import os
import time
from collections.abc import Mapping
from contextlib import closing, suppress
from pathlib import Path

from dns_node import __version__
from dns_node.cluster.members.identity import FILE_NAME as IDENTITY
from dns_node.cluster.members.identity import open_identity
from dns_node.cluster.members.local_keys import read_keys
from dns_node.cluster.operations.schema_steps import is_export_in_history
from dns_node.cluster.operations.sealing import authentication_key
from dns_node.diagnostics.errors import InputError, Problem, StoreError
from dns_node.diagnostics.printable import counted
from dns_node.features.backups.awaited_key import NoKeyYetError, with_key
from dns_node.features.backups.untrusted_rows import printable_start
from dns_node.features.backups.untrusted_store import summary_of
from dns_node.store.audit_process import audit_directory
from dns_node.store.backup_file import (
    BackupKey,
    BackupManifest,
    Tail,
    copy_out,
    read_tail,
    write_backup,
)
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.reader import LmdbReader
from dns_node.system.privileges import acting_as, service_user
from dns_node.system.world import World

WITHOUT_KEY = "Restore it with --unverified: zones and the key-value store only, no secrets."
HAS_KEY = (
    "CONTAINS THE CLUSTER KEY, which had never been exported: anyone with this file can read "
    "all secrets. After `dns-node key export FILE`, new backups leave the key out."
)
NEEDS_EXPORT = (
    "EXPORT THE CLUSTER KEY AGAIN with `dns-node key export FILE`. It has changed, and no earlier "
    "export can restore the secrets in this backup."
)
_KEY_TABLES = "meta", "members", "secrets"
"""The tables that show which key authenticates a backup, and which nodes have that key."""


def back_up(
    data_dir: str,
    node: str,
    file: str,
    is_unverified: bool = False,
    user: str | None = None,
    *,
    world: World,
    reserve_mib: int = 0,
    is_node: bool = False,
    is_scheduled: bool = False,
) -> list[str]:
    """Write a backup of *node*'s store to *file*, and return a report. When run as root, the store
    is accessed as the configured *user*. On the node's own disk, *reserve_mib* stays free.

    No file is left behind after an InputError or StoreError. A node without the key that
    authenticates backups refuses, unless *is_unverified*. *is_node* means that this process is the
    node's, which must not open the store again.
    """
    path, directory = Path(file).absolute(), Path(data_dir)
    owner = None if is_node else service_user(data_dir, user)
    with acting_as(owner):
        if not is_node and os.path.exists(directory / IDENTITY):
            node = open_identity(directory).node or node

    def attempt() -> BackupManifest:
        now_ms = world.clock.time_ns() // 1_000_000
        with acting_as(owner), suppress(StoreError):  # The copy reports these errors.
            # Reading a damaged table may cause a crash.
            if not is_node and not audit_directory(directory, world, _KEY_TABLES):
                with closing(LmdbReader(directory)) as snapshot:
                    voters_key(snapshot)  # Without the key, the store would be copied in vain.
        return write_backup(
            world, directory, path, node=node, release=__version__, now_ms=now_ms,
            find_key=find_key, owner=owner, reserve_mib=reserve_mib, is_scheduled=is_scheduled,
        )  # fmt: skip

    def voters_key(snapshot: LmdbSnapshot) -> bytes | None:
        if not snapshot.cluster_uuid():
            what = "this node belongs to no cluster yet: there is nothing to back up."
            raise InputError([Problem("", what)])
        with acting_as(owner):
            keys = read_keys(directory)
        keyring = snapshot.keyring()
        key = None if keyring is None else keys.get(keyring.voters)
        if key is None and not is_unverified:
            raise _without_key(snapshot, node)
        return key

    notices: list[str] = []

    def find_key(snapshot: LmdbSnapshot) -> BackupKey:
        key, keyring = voters_key(snapshot), snapshot.keyring()
        if key is None or keyring is None:
            return BackupKey()
        is_exported = keyring.is_ever_exported or is_export_in_history(snapshot)
        if not keyring.is_exported:
            notices.append(NEEDS_EXPORT if is_exported else HAS_KEY)
        return BackupKey(keyring.voters, authentication_key(key), b"" if is_exported else key)

    manifest = with_key(world.clock, attempt)
    lines = [f"{file}: {describe(manifest)}", *notices]
    return lines if manifest.key else [*lines, f"NOT AUTHENTICATED. {WITHOUT_KEY}"]


def _without_key(snapshot: LmdbSnapshot, node: str) -> InputError:
    member = snapshot.member(node)
    if snapshot.keyring() is None or (member is not None and member.role == "voter"):
        what = "does not have the cluster key yet."
        return NoKeyYetError([Problem(f"node {node}", what, "Try again while the node runs.")])
    voters = ", ".join(each.node for each in snapshot.members() if each.role == "voter")
    what = "is not a voter, so it can't make a backup from which secrets can be restored."
    hint = f"Back up a voter ({voters}), or add --unverified if the zones are enough."
    return InputError([Problem(f"node {node}", what, hint)])


def verify(file: str, keys: Mapping[str, bytes] | None) -> list[str]:
    """Verify a backup's checksums, recompute the digest of its store, and return a report.

    The report also says whether one of the voters' *keys* authenticates the backup; pass None if no
    keys are available. Raises InputError with every problem found.
    """
    path = Path(file)
    tail = read_tail(path)
    manifest = tail.manifest
    copy_out(path, manifest, None)
    origin = _unchecked_origin(manifest) if keys is None else authenticate_backup(file, tail, keys)
    if manifest.cluster_key:
        origin = HAS_KEY, *origin
    found = summary_of(path, file)
    stated = (manifest.cluster_uuid, manifest.revision, manifest.applied_index, manifest.digest)
    if (found.cluster_uuid, found.revision, found.applied_index, found.digest) != stated:
        raise _bad(file, ["the manifest does not match the store in it"])
    if found.findings:
        raise _bad(file, [printable_start(finding) for finding in found.findings])
    return [
        f"{file}: {describe(manifest)}",
        f"digest {manifest.digest}",
        f"restore --as-of reaches back to revision {found.earliest}",
        *origin,
        "good",
    ]


def _unchecked_origin(manifest: BackupManifest) -> tuple[str, ...]:
    if not manifest.key:
        return (f"NOT AUTHENTICATED: anybody may have made it. {WITHOUT_KEY}",)
    return ("authentication not checked: add --key FILE, or run this on a voter of its cluster",)


def authenticate_backup(file: str, tail: Tail, keys: Mapping[str, bytes]) -> tuple[str, ...]:
    """Check that the backup *file* was made by a voter, and return a line for the report. *keys*
    are the keys that the voters share, by id, with the current one last. Raises InputError if none
    of them authenticates the backup."""
    key_id = tail.manifest.key
    if not key_id:
        what = "is not authenticated: anybody may have made it."
        raise InputError([Problem(file, what, WITHOUT_KEY)])
    if key_id not in keys:
        what = f"was made with key {key_id}, which is not among the keys given."
        hint = "Use a later export, or the export of that cluster."
        raise InputError([Problem(file, what, hint)])
    if not tail.is_authentic(authentication_key(keys[key_id])):
        what = "is FORGED or damaged: it was not made with the key that it names."
        raise InputError([Problem(file, what, "Use another backup.")])
    if key_id != list(keys)[-1]:
        return (
            f"authentic, but by an earlier key, {key_id}, which former members may have, or which "
            "may have leaked: make sure that you know where the file comes from",
        )
    return (f"authentic: made by a voter with key {key_id}",)


def enclosed_keys(file: str, tail: Tail) -> dict[str, bytes]:
    """Return the cluster key that the backup *file* contains, by its id. Raises InputError if it
    contains none, or if the key does not fit the backup."""
    if not tail.manifest.cluster_key:
        what = "does not contain the cluster key."
        hint = "Add --key FILE (from `dns-node key export`), or --unverified to do without secrets."
        raise InputError([Problem(file, what, hint if tail.manifest.key else WITHOUT_KEY)])
    keys = {tail.manifest.key: bytes.fromhex(tail.manifest.cluster_key)}
    authenticate_backup(file, tail, keys)
    return keys


def describe(manifest: BackupManifest) -> str:
    """Return a description of a backup, safe to print on a terminal."""
    at = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(manifest.created_at_ms / 1000))
    return printable_start(
        f"revision {manifest.revision} (entry {manifest.applied_index}) of cluster "
        f"{manifest.cluster_uuid}, {counted(manifest.zones, 'zone')}, "
        f"{counted(manifest.records, 'record')}, {manifest.size_octets} octets, "
        f"made {at} UTC on node {manifest.node}"
    )


def _bad(file: str, findings: list[str]) -> InputError:
    return InputError([Problem(file, f"{finding}.") for finding in findings])
