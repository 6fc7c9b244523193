"""The node and the cluster that a data directory belongs to: ``node.json``."""

from dataclasses import dataclass, replace
from pathlib import Path
from typing import Annotated

import msgspec

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.store.private_files import save_file
from dns_node.store.rows import Member

FILE_NAME = "node.json"
FORMAT = 1

_Uuid = Annotated[str, msgspec.Meta(pattern=r"\A[A-Za-z0-9._-]{0,64}\Z")]


class _Wire(msgspec.Struct, frozen=True):
    format: int
    cluster_uuid: _Uuid = ""
    node: str = ""
    members: tuple[Member, ...] = ()


@dataclass(frozen=True, slots=True)
class NodeIdentity:
    """The contents of ``node.json``.

    *node* is the id for which the data directory was created, and *cluster_uuid* its cluster (''
    until it joins one). *members* is the member list that the node received when it joined; it is
    used until the store has the member table. Peers authenticate a node by its key (`node_key`),
    not by this file.
    """

    cluster_uuid: str = ""
    node: str = ""
    members: tuple[Member, ...] = ()


def open_identity(data_directory: Path, node: str = "") -> NodeIdentity:
    """Return the identity of *data_directory*. For a new directory, durably create it for *node*.

    Raises InputError when ``node.json`` can't be read or written, is missing although a journal
    exists, or belongs to another node.
    """
    path = data_directory / FILE_NAME
    try:
        identity = _parse(path, path.read_bytes())
        if node and identity.node not in ("", node):
            what = f"is the data directory of node {identity.node}, not of node {node}."
            raise InputError([Problem(str(data_directory), what, "Use one for each node.")])
        return identity
    except FileNotFoundError:
        pass
    except OSError as error:
        raise InputError([Problem(str(path), f"cannot be read: {error.strerror}.")]) from error
    if (data_directory / "journal" / "data.mdb").exists():
        what = "is missing, but there is a journal beside it."
        hint = "Restore it; or move the whole directory away, and the node joins as a new one."
        raise InputError([Problem(str(path), what, hint)])
    identity = NodeIdentity(node=node)
    _write(path, identity)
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
    identity = replace(identity, cluster_uuid=cluster_uuid, members=members)
    _write(path, identity)
    return identity


def replace_identity(data_directory: Path, identity: NodeIdentity) -> None:
    """Durably overwrite the identity of *data_directory* with *identity*. Only restore and recover
    need this, since they start a new cluster. Raises InputError when the disk fails."""
    _write(data_directory / FILE_NAME, identity)


def _parse(path: Path, octets: bytes) -> NodeIdentity:
    try:
        wire = msgspec.json.decode(octets, type=_Wire)
    except (msgspec.MsgspecError, UnicodeDecodeError) as error:
        what, hint = f"is damaged: {error}.", "Restore it from a backup of the same directory."
        raise InputError([Problem(str(path), what, hint)]) from error
    if wire.format != FORMAT:
        what = f"has format {wire.format}; this release reads {FORMAT}."
        raise InputError([Problem(str(path), what, "Run a newer release.")])
    return NodeIdentity(wire.cluster_uuid, wire.node, wire.members)


def _write(path: Path, identity: NodeIdentity) -> None:
    wire = _Wire(FORMAT, identity.cluster_uuid, identity.node, identity.members)
    save_file(path, msgspec.json.encode(wire) + b"\n")
