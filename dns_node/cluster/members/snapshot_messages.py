"""The messages of a snapshot transfer.

The receiver sends Fetch.  The sender answers with SnapshotManifest and then the Chunks in order, or
with NoSnapshot.  After the installation, the receiver sends Installed.

If Fetch offers ``zlib``, any chunk may be a ZlibChunk.
"""

import hashlib
import zlib
from typing import Annotated

import msgspec

from dns_node.diagnostics.errors import WireError

CHUNK_OCTETS = 1 << 20
ZLIB = "zlib"
ZLIB_LEVEL = 6
"""Shrinks a typical store to a twelfth. The fastest preset of lzma saves another quarter, but takes
twice the processor time, which slows down a join on a fast network."""

_Count = Annotated[int, msgspec.Meta(ge=0)]
_Digest = Annotated[bytes, msgspec.Meta(min_length=32, max_length=32)]
_Id = Annotated[str, msgspec.Meta(pattern=r"\A[0-9a-f]{0,32}\Z")]


class Fetch(msgspec.Struct, frozen=True, array_like=True, tag="fetch"):
    """Ask for the snapshot *snapshot_id* from *offset* on.  If the id is '' or its snapshot is
    gone, the sender starts a new one at 0.  *compressions* names the formats that the receiver can
    unpack; the sender ignores unknown names. A snapshot before entry *index_min* is useless.
    The connection carries one of every *stripes* chunks, after skipping *stripe* chunks."""

    snapshot_id: _Id
    offset: _Count
    compressions: tuple[str, ...] = ()
    index_min: _Count = 0
    stripes: Annotated[int, msgspec.Meta(ge=1)] = 1
    stripe: _Count = 0


class SnapshotManifest(msgspec.Struct, frozen=True, array_like=True, tag="manifest"):
    """Describes a snapshot. *index* and *term* identify its last applied entry, and *voters* are
    the Raft voters at that index. *size_octets* and *sha256* describe the LMDB file."""

    snapshot_id: _Id
    index: _Count
    term: _Count
    cluster_uuid: str
    voters: tuple[str, ...]
    size_octets: _Count
    sha256: _Digest


class Chunk(msgspec.Struct, frozen=True, array_like=True, tag="chunk"):
    """Octets of the file from *offset*, with their SHA-256."""

    offset: _Count
    sha256: _Digest
    octets: bytes


class ZlibChunk(msgspec.Struct, frozen=True, array_like=True, tag="zlib"):
    """A `Chunk` whose octets are one zlib stream (RFC 1950).  *offset* and *sha256* refer to the
    unpacked octets."""

    offset: _Count
    sha256: _Digest
    packed: bytes


class NoSnapshot(msgspec.Struct, frozen=True, array_like=True, tag="none"):
    """No snapshot is available; *why* is the reason."""

    why: str


class Installed(msgspec.Struct, frozen=True, array_like=True, tag="installed"):
    """The receiver's acknowledgement that it has installed the snapshot."""


SnapshotMessage = Fetch | SnapshotManifest | Chunk | ZlibChunk | NoSnapshot | Installed

_encoder = msgspec.msgpack.Encoder()
_decoder = msgspec.msgpack.Decoder(SnapshotMessage)


def compose_snapshot_message(message: SnapshotMessage) -> bytes:
    """Return the octets of *message*."""
    return _encoder.encode(message)


def parse_snapshot_message(octets: bytes) -> SnapshotMessage:
    """Return the message; raises WireError when it is malformed."""
    try:
        return _decoder.decode(octets)
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
        raise WireError(f"a malformed message in a snapshot transfer: {error}") from error


def make_chunk(offset: int, octets: bytes) -> Chunk:
    """Return the chunk of *octets* with its checksum."""
    return Chunk(offset, hashlib.sha256(octets).digest(), octets)


def pack_chunk(chunk: Chunk) -> Chunk | ZlibChunk:
    """Return *chunk* compressed, or unchanged if compression does not make it smaller."""
    packed = zlib.compress(chunk.octets, ZLIB_LEVEL)
    if len(packed) >= len(chunk.octets):
        return chunk
    return ZlibChunk(chunk.offset, chunk.sha256, packed)


def _unpack_chunk(chunk: ZlibChunk, size_octets: int) -> Chunk:
    """Return *chunk* unpacked. Raises WireError if it is malformed or expands beyond *size_octets*;
    the excess is never unpacked."""
    stream = zlib.decompressobj()
    try:
        octets = stream.decompress(chunk.packed, size_octets + 1)
    except zlib.error as error:
        raise WireError(f"a damaged chunk at octet {chunk.offset}: {error}") from error
    if len(octets) > size_octets:
        raise WireError(f"the chunk at octet {chunk.offset} expands beyond {size_octets} octets")
    if not stream.eof or stream.unused_data:
        raise WireError(f"a damaged chunk at octet {chunk.offset}")
    return Chunk(chunk.offset, chunk.sha256, octets)


def check_chunk(chunk: SnapshotMessage, offset: int, manifest: SnapshotManifest) -> Chunk:
    """Return *chunk*, unpacked, if it is complete and the next one at *offset*; raises WireError
    otherwise."""
    expected = min(CHUNK_OCTETS, manifest.size_octets - offset)
    if isinstance(chunk, ZlibChunk):
        chunk = _unpack_chunk(chunk, expected)
    if not isinstance(chunk, Chunk):
        raise WireError("unexpected message instead of the next chunk")
    if chunk.offset != offset or len(chunk.octets) != expected:
        raise WireError(f"a chunk out of order at octet {chunk.offset}")
    if hashlib.sha256(chunk.octets).digest() != chunk.sha256:
        raise WireError(f"a damaged chunk at octet {offset}")
    return chunk


def check_manifest(
    manifest: SnapshotMessage, cluster_uuid: str, applied_index: int
) -> SnapshotManifest:
    """Check that the snapshot described by *manifest* may replace the local store, and return
    *manifest*.

    The local store belongs to the cluster *cluster_uuid* ('' for none) and has applied the log up
    to *applied_index*. Raises WireError with the reason if the check fails.
    """
    if isinstance(manifest, NoSnapshot):
        raise WireError(f"no snapshot: {manifest.why}")
    if not isinstance(manifest, SnapshotManifest):
        raise WireError("unexpected message instead of a manifest")
    if cluster_uuid and manifest.cluster_uuid != cluster_uuid:
        raise WireError(f"a snapshot of cluster {manifest.cluster_uuid}, not of {cluster_uuid}")
    # An older store would lose entries that this node has acknowledged.
    if manifest.index <= applied_index:
        raise WireError(f"snapshot index {manifest.index} is not after local index {applied_index}")
    return manifest
