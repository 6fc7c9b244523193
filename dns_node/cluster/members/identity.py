"""The node and the cluster that a data directory belongs to: ``node.json``.

The store has the same facts, so a damaged file is rebuilt from there.
"""

import threading
from contextlib import closing, suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Annotated

import msgspec
lazy import lmdb

from dns_node.diagnostics.decoding_errors import describe_decoding_error
from dns_node.diagnostics.errors import DnsNodeError, InputError, Problem
from dns_node.diagnostics.json_checksum import add_checksum, strip_checksum
from dns_node.store.file_repair import (
    LOST_IDENTITY_HINT,
    read_from_disk,
    replace_damaged,
)
from dns_node.store.private_files import save_file
from dns_node.store.rows import Member
from dns_node.system.data_directory import is_restore_unfinished
from dns_node.system.privileges import acting_as, service_user
lazy from dns_node.cluster.members.node_key import read_key
lazy from dns_node.store.audit_process import passes_audit
lazy from dns_node.store.generation import current_generation, generation_path
lazy from dns_node.store.reader import LmdbReader

FILE_NAME = "node.json"
FORMAT = 1

_Uuid = Annotated[str, msgspec.Meta(pattern=r"\A[A-Za-z0-9._-]{0,64}\Z")]
_writing = threading.RLock()


class _Wire(msgspec.Struct, frozen=True):
    format: int
    cluster_uuid: _Uuid = ""
    node: str = ""
    members: tuple[Member, ...] = ()
    later_members: tuple[Member, ...] = ()
    """Replaces *members* for a node that began alone: every release takes other nodes in *members*
    to mean that this node has joined them."""
    is_since_2: bool = False


@dataclass(frozen=True, slots=True)
class NodeIdentity:
    """The contents of ``node.json``.

    *node* is the id for which the data directory was created, and *cluster_uuid* its cluster (''
    until it joins one). *members* is the member list that was recorded last; it is used while
    the store has no member table. *has_begun_alone* is false if the first list had other nodes.
    *is_since_2* is false for data from a release before 2.0 (see `config.image_clients`).
    Peers authenticate a node by its key (`node_key`), not by this file.
    """

    cluster_uuid: str = ""
    node: str = ""
    members: tuple[Member, ...] = ()
    has_begun_alone: bool = field(default=True, compare=False)
    is_since_2: bool = field(default=True, compare=False)


def open_identity(data_directory: Path, node: str = "") -> NodeIdentity:
    """Return the identity of *data_directory*. For a new directory, durably create it for *node*.

    Only the holder of the directory's lock may give *node*; a damaged file is then rewritten.
    Raises InputError when ``node.json`` belongs to another node, can't be read or written, or is
    lost and can't be rebuilt.
    """
    if is_restore_unfinished(str(data_directory)):
        what = "holds an interrupted restore."
        raise InputError([Problem(str(data_directory), what, "Run dns-node restore again.")])
    path = data_directory / FILE_NAME
    octets = read_from_disk(path)
    if octets is None and not (data_directory / "journal" / "data.mdb").exists():
        identity = NodeIdentity(node=node)
        _write(path, identity)
        return identity
    stored = None
    try:
        identity = _parse(path, octets)
    except InputError:
        if _is_verified(octets) or (stored := _from_store(data_directory)) is None:
            raise
        identity = stored
    if node and not _is_verified(octets) and (stored := stored or _from_store(data_directory)):
        identity = replace(
            stored, has_begun_alone=identity.has_begun_alone, is_since_2=identity.is_since_2
        )
        with suppress(InputError):  # The running node tries again, and reports a failure.
            _rewrite(path, octets, identity)
    if node and identity.node not in ("", node):
        what = f"is the data directory of node {identity.node}, not of node {node}."
        raise InputError([Problem(str(data_directory), what, "Use one for each node.")])
    return identity


def repair_identity(data_directory: Path, identity: NodeIdentity) -> None:
    """Write *identity* to its file unless that has a valid checksum. Raises InputError."""
    path = data_directory / FILE_NAME
    with _writing:
        octets = read_from_disk(path) or b""
        if not _is_verified(octets):
            _rewrite(path, octets, identity)


def follow_store(data_directory: Path, identity: NodeIdentity, cluster_uuid: str) -> NodeIdentity:
    """Return *identity* as part of the store's cluster *cluster_uuid*, if there is one. Rewrite a
    file that names another cluster, as one from before a recovery does. Raises InputError."""
    if cluster_uuid and identity.cluster_uuid not in ("", cluster_uuid):
        identity = replace(identity, cluster_uuid=cluster_uuid, members=())
        with _writing:
            replace_damaged(data_directory / FILE_NAME, _compose(identity))
    return identity


def has_joined(data_directory: Path) -> bool:
    """Return whether *data_directory* is part of a cluster.  Creates nothing; raises InputError as
    `open_identity` does."""
    path = data_directory / FILE_NAME
    return path.exists() and bool(open_identity(data_directory).cluster_uuid)


def find_node(data_directory: Path) -> str:
    """Return the id of the node that *data_directory* belongs to, '' for a new directory.  Creates
    nothing; raises InputError as `open_identity` does."""
    path = data_directory / FILE_NAME
    return open_identity(data_directory).node if path.exists() else ""


def record_cluster(
    data_directory: Path,
    identity: NodeIdentity,
    cluster_uuid: str,
    members: tuple[Member, ...] = (),
) -> NodeIdentity:
    """Return *identity* as part of the cluster *cluster_uuid* with *members*, after recording it
    durably.  Raises InputError when the disk fails, or when it is part of another cluster."""
    if identity.cluster_uuid == cluster_uuid and identity.members == members:
        return identity
    path = data_directory / FILE_NAME
    if identity.cluster_uuid not in ("", cluster_uuid):
        what = f"belongs to cluster {identity.cluster_uuid}, not to {cluster_uuid}."
        raise InputError([Problem(str(path), what, "Use another data directory.")])
    if not identity.cluster_uuid:
        identity = replace(identity, has_begun_alone=_is_alone(identity.node, members))
    identity = replace(identity, cluster_uuid=cluster_uuid, members=members)
    _write(path, identity)
    return identity


def replace_identity(data_directory: Path, identity: NodeIdentity) -> None:
    """Durably overwrite the identity of *data_directory* with *identity*. Only restore and recover
    need this, since they start a new cluster. Raises InputError when the disk fails."""
    _write(data_directory / FILE_NAME, identity)


def _from_store(data_directory: Path) -> NodeIdentity | None:
    """Return the identity that the store has for this node's key, or None if it can't tell."""
    with (
        suppress(DnsNodeError, lmdb.Error, OSError, ValueError),
        acting_as(service_user(str(data_directory), None)),
    ):
        current = current_generation(data_directory)
        if current is None or not passes_audit(generation_path(data_directory, current)):
            return None  # Reading it might crash this process.
        with closing(LmdbReader(data_directory)) as reader:
            cluster_uuid, members = reader.cluster_uuid(), tuple(reader.members())
        fingerprint = read_key(data_directory).fingerprint
        for member in members:
            if member.fingerprint == fingerprint:
                return NodeIdentity(cluster_uuid, member.node, members)
    return None


def _is_verified(octets: bytes | None) -> bool:
    """Return whether the file has a valid checksum. Releases up to 1.2 wrote none."""
    try:
        return octets is not None and strip_checksum(octets) != octets
    except ValueError:
        return False


def _is_alone(node: str, members: tuple[Member, ...]) -> bool:
    return all(member.node == node for member in members)


def _parse(path: Path, octets: bytes | None) -> NodeIdentity:
    if octets is None:
        what = "is missing, but there is a journal beside it."
        raise InputError([Problem(str(path), what, LOST_IDENTITY_HINT)])
    try:
        wire = msgspec.json.decode(strip_checksum(octets), type=_Wire)
    except (msgspec.MsgspecError, ValueError) as error:
        what = f"is damaged: {describe_decoding_error(error, 'the file')}."
        raise InputError([Problem(str(path), what, LOST_IDENTITY_HINT)]) from error
    if wire.format != FORMAT:
        what = f"has format {wire.format}; this release reads {FORMAT}."
        raise InputError([Problem(str(path), what, "Run a newer release.")])
    members = wire.later_members or wire.members
    is_alone = _is_alone(wire.node, wire.members)
    return NodeIdentity(wire.cluster_uuid, wire.node, members, is_alone, wire.is_since_2)


def _compose(identity: NodeIdentity) -> bytes:
    wire = _Wire(
        FORMAT, identity.cluster_uuid, identity.node, identity.members, (), identity.is_since_2
    )
    if identity.has_begun_alone and not _is_alone(identity.node, identity.members):
        wire = msgspec.structs.replace(wire, members=(), later_members=identity.members)
    return add_checksum(msgspec.json.encode(wire) + b"\n")


def _write(path: Path, identity: NodeIdentity) -> None:
    with _writing:
        save_file(path, _compose(identity))


def _rewrite(path: Path, octets: bytes | None, identity: NodeIdentity) -> None:
    """Replace the file *octets*, which is damaged or from an older release, with *identity*."""
    try:
        is_sound = replace(_parse(path, octets), members=identity.members) == identity
    except InputError:
        is_sound = False
    if is_sound:
        _write(path, identity)
    else:
        replace_damaged(path, _compose(identity))
