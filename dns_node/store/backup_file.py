"""A backup: one file with the LMDB environment of a store, a manifest, and a footer.

The environment is at the beginning, so the store in a backup can be opened in place. The manifest
is JSON (`BackupManifest`). The footer is the last 88 octets, the same in every format: ``dns-node
backup`` and a newline, format u32, size of the manifest u32 (both big-endian), the SHA-256 of the
manifest and the HMAC-SHA-256 of manifest, format and size with a key of the cluster (zeros: none).
The manifest contains checksums of all other octets, so the HMAC covers the whole file.

The checksums detect damage, but only the HMAC authenticates the file. LMDB does not validate its
pages, so open an unauthenticated backup only in a process that can afford to crash.
"""

import hashlib
import hmac
import os
import struct
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated, BinaryIO, NamedTuple

import msgspec

from dns_node.diagnostics.decoding_errors import describe_decoding_error
from dns_node.diagnostics.errors import DamageError, InputError, Problem, StoreError
from dns_node.store.audit_process import AuditProcess, copy_store
from dns_node.store.generation import current_generation, generation_path
from dns_node.store.lmdb_snapshot import DamageReport, Tables
from dns_node.store.private_files import atomic_write
from dns_node.store.reader import LmdbReader
from dns_node.store.schema import READABLE, check_schema, wrong_schema
from dns_node.store.space import NoRoomError, space_at, write_part
from dns_node.system.privileges import User, acting_as
from dns_node.system.world import World

FORMAT = 1
CHUNK_OCTETS = 4 << 20
MANIFEST_OCTETS_MAX = 64 << 20
MAGIC = b"dns-node backup\n"
_FOOTER = struct.Struct("!16sII32s32s")
_NUMBERS = struct.Struct("!II")

_Count = Annotated[int, msgspec.Meta(ge=0)]
_Sha256 = Annotated[str, msgspec.Meta(pattern=r"\A[0-9a-f]{64}\Z")]


class BackupManifest(msgspec.Struct, frozen=True, kw_only=True):
    """Describes a backup.

    It names the *release* that made the backup, the time (Unix time), the *node*, the cluster, and
    the state of the store. *size_octets* and *sha256* describe the LMDB environment as a whole.
    *chunks* has the SHA-256 of each piece of *chunk_octets* (the last piece may be shorter). *key*
    is the id of the key that authenticates the backup, or '' for none. *cluster_key* is that
    key itself (hexadecimal), if no key of the cluster had ever been exported. *is_scheduled* says
    that nobody asked for this backup, so that the node may delete it.
    """

    release: str
    created_at_ms: Annotated[int, msgspec.Meta(ge=0, le=1 << 53)]
    node: str
    cluster_uuid: str
    store_schema: _Count
    revision: _Count
    applied_index: _Count
    applied_term: _Count
    digest: _Sha256
    zones: _Count
    records: _Count
    size_octets: _Count
    sha256: _Sha256
    chunk_octets: Annotated[int, msgspec.Meta(ge=4096, le=64 << 20)]
    chunks: tuple[_Sha256, ...]
    key: Annotated[str, msgspec.Meta(pattern=r"\A([0-9a-f]{16})?\Z")] = ""
    cluster_key: Annotated[str, msgspec.Meta(pattern=r"\A([0-9a-f]{64})?\Z")] = ""
    is_scheduled: bool = False


@dataclass(frozen=True, slots=True)
class Tail:
    """The end of a backup file, after the LMDB environment: the parsed *manifest*, the HMAC *mac*,
    and the octets that the HMAC covers (*covered*)."""

    manifest: BackupManifest
    covered: bytes
    mac: bytes

    def is_authentic(self, key: bytes) -> bool:
        """Return whether the backup was made with the authentication key *key*."""
        return hmac.compare_digest(hmac.digest(key, self.covered, "sha256"), self.mac)


class BackupKey(NamedTuple):
    """The id of a cluster key, the HMAC key that is derived from it, and the cluster key itself if
    the backup is to contain it. All are empty for an unauthenticated backup."""

    key_id: str = ""
    mac_key: bytes = b""
    enclosed: bytes = b""


FindKey = Callable[[LmdbReader], BackupKey]
"""Returns the key for a backup of the given snapshot. May raise InputError."""


def write_backup(
    world: World,
    data_directory: Path,
    path: Path,
    *,
    node: str,
    release: str,
    now_ms: int,
    find_key: FindKey,
    owner: User | None = None,
    reserve_mib: int = 0,
    is_scheduled: bool = False,
) -> BackupManifest:
    """Write a consistent copy of the store of *data_directory* to *path* (mode 0600); return the
    manifest.

    *path* appears complete and durable, or not at all. A running node may write to the store
    meanwhile. The data directory is accessed only as its *owner*, and *path* never. Raises
    StoreError, and InputError when *path* exists or its disk fails or lacks room. The node's own
    disk keeps its *reserve_mib*. Damage to the store raises DamageError, and is reported to the
    node.
    """
    if os.path.lexists(path):
        raise _exists(path)
    try:
        with atomic_write(path, is_shared=True, publish=_publish) as file:
            space = space_at(path.parent)
            with acting_as(owner):
                if (generation := current_generation(data_directory)) is None:
                    raise StoreError(f"there is no store in {data_directory} yet.")
                store = generation_path(data_directory, generation)
                # Volumes that share a disk have the same size, but may differ in their device.
                is_own_disk = space.total == space_at(data_directory).total
                reserve_octets = space.reserve_octets(reserve_mib) if is_own_disk else 0
                copy_store(world, store, file, reserve_octets, DamageReport(store))
            return _append_tail(file, node, release, now_ms, find_key, is_scheduled)
    except DamageError as error:
        hint = "No backup was made. Back up another node, or see STATUS"
        raise DamageError(f"{error.what}. {hint}") from error
    except NoRoomError as error:
        raise _bad(path, f"was not made: {error}") from error
    except OSError as error:
        raise _refused(path, error) from error


def is_sound(world: World, path: Path) -> bool:
    """Return whether the backup at *path* matches its checksums, and passes the audit."""
    try:
        copy_out(path, read_tail(path).manifest, None)
        return not AuditProcess(path, world=world).wait()
    except InputError, StoreError:
        return False


def _append_tail(
    file: BinaryIO, node: str, release: str, now_ms: int, find_key: FindKey, is_scheduled: bool
) -> BackupManifest:
    with opened(Path(file.name)) as snapshot:
        meta = snapshot.meta()
        key = find_key(snapshot)
        headers = [header for _, header in snapshot.zones()]
    size_octets, sha256, chunks = _measure(file)
    manifest = BackupManifest(
        release=release,
        created_at_ms=now_ms,
        node=node,
        cluster_uuid=meta.cluster_uuid,
        store_schema=meta.schema,
        revision=meta.revision,
        applied_index=meta.applied_index,
        applied_term=meta.applied_term,
        digest=meta.digest.hex(),
        zones=len(headers),
        records=sum(header.records for header in headers),
        size_octets=size_octets,
        sha256=sha256,
        chunk_octets=CHUNK_OCTETS,
        chunks=chunks,
        key=key.key_id,
        cluster_key=key.enclosed.hex(),
        is_scheduled=is_scheduled,
    )
    file.write(compose_tail(manifest, key.mac_key))
    return manifest


def _measure(file: BinaryIO) -> tuple[int, str, tuple[str, ...]]:
    """Read *file* from start to end; return its size, its SHA-256, and the SHA-256 of each
    chunk."""
    whole, chunks = hashlib.sha256(), []
    file.seek(0)
    while chunk := file.read(CHUNK_OCTETS):
        whole.update(chunk)
        chunks.append(hashlib.sha256(chunk).hexdigest())
    return file.tell(), whole.hexdigest(), tuple(chunks)


def _publish(fresh: Path, path: Path) -> None:
    """Rename *fresh* to *path*, unless *path* exists by now."""
    try:
        os.link(fresh, path)
    except FileExistsError:
        raise _exists(path) from None
    except OSError:
        # The file system has no hard links.
        if os.path.lexists(path):
            raise _exists(path) from None
        os.rename(fresh, path)


def compose_tail(manifest: BackupManifest, key: bytes = b"", format_number: int = FORMAT) -> bytes:
    """Return the manifest and the footer, authenticated with *key* unless that is empty."""
    octets = msgspec.json.encode(manifest)
    digest = hashlib.sha256(octets).digest()
    covered = octets + _NUMBERS.pack(format_number, len(octets))
    mac = hmac.digest(key, covered, "sha256") if key else bytes(32)
    return octets + _FOOTER.pack(MAGIC, format_number, len(octets), digest, mac)


def read_tail(path: Path) -> Tail:
    """Read the manifest and footer of the backup at *path*, without reading the environment. Raises
    InputError when the file is not a backup, is incomplete, has a damaged manifest or footer, or
    has a newer format."""
    try:
        with open(path, "rb") as file:
            size_octets = file.seek(0, os.SEEK_END)
            file.seek(max(0, size_octets - _FOOTER.size))
            footer = file.read(_FOOTER.size)
            if len(footer) < _FOOTER.size or not footer.startswith(MAGIC):
                raise _bad(path, "is not a backup of dns-node, or is incomplete.")
            _, number, manifest_octets, digest, mac = _FOOTER.unpack(footer)
            if number != FORMAT:
                what = f"is a backup of format {number}, and this release reads {FORMAT}."
                raise _bad(path, what, "Use the release that made it, or a newer one.")
            start = size_octets - _FOOTER.size - manifest_octets
            if manifest_octets > MANIFEST_OCTETS_MAX or start < 0:
                raise _bad(path, "has a damaged footer.")
            file.seek(start)
            octets = file.read(manifest_octets)
    except OSError as error:
        raise _refused(path, error, "read") from error
    if hashlib.sha256(octets).digest() != digest:
        raise _bad(path, "has a damaged manifest.")
    try:
        manifest = msgspec.json.decode(octets, type=BackupManifest)
    except (msgspec.MsgspecError, UnicodeDecodeError) as error:
        why = describe_decoding_error(error, "it")
        raise _bad(path, f"has a manifest that can't be read: {why}.") from error
    if manifest.size_octets != start:
        raise _bad(path, f"has {start} octets of data instead of {manifest.size_octets}.")
    if manifest.store_schema not in READABLE:
        raise _bad(path, f"holds a store of {wrong_schema(manifest.store_schema)}")
    return Tail(manifest, octets + _NUMBERS.pack(number, len(octets)), mac)


def copy_out(path: Path, manifest: BackupManifest, target: BinaryIO | None) -> None:
    """Verify the LMDB environment in the backup at *path* against the checksums in *manifest*. If
    *target* is given, also write the environment to it durably.

    Raises InputError if the disk fails or the backup is damaged; the message gives the range of the
    first damaged chunk. Raises NoRoomError if *target* would not fit.
    """
    whole, left = hashlib.sha256(), manifest.size_octets
    try:
        with open(path, "rb") as file:
            for expected in manifest.chunks:
                chunk = file.read(min(manifest.chunk_octets, left))
                if hashlib.sha256(chunk).hexdigest() != expected:
                    first = manifest.size_octets - left
                    last = first + max(len(chunk), 1) - 1
                    raise _bad(path, f"is damaged: octets {first} to {last} differ from those that "
                                     "were backed up.")  # fmt: skip
                whole.update(chunk)
                left -= len(chunk)
                if target is not None:
                    write_part(target, chunk, manifest.size_octets)
            if left or whole.hexdigest() != manifest.sha256:
                raise _bad(path, "is damaged: its checksums are inconsistent.")
    except OSError as error:
        where = path if target is None else Path(target.name)
        raise _refused(where, error, "copied") from error


@contextmanager
def opened(path: Path) -> Iterator[LmdbReader]:
    """Yield a snapshot of the store in a backup that this process has made or authenticated. Raises
    StoreError."""
    tables = Tables(path, may_write=False, is_file=True)
    check_schema(tables)
    reader = LmdbReader.over(lambda: tables)
    try:
        yield reader
    finally:
        reader.close()
        tables.close()


def _exists(path: Path) -> InputError:
    return _bad(path, "exists already, and is not overwritten.", "Name another file.")


def _refused(path: Path, error: OSError, what: str = "written") -> InputError:
    return _bad(path, f"cannot be {what}: {(error.strerror or str(error)).lower()}.")


def _bad(path: Path, what: str, hint: str = "") -> InputError:
    return InputError([Problem(str(path), what, hint)])
