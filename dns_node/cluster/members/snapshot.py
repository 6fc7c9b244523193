"""Snapshots: a compacted copy of the store is sent over a side connection, checked, and installed
as a whole.

A partly received snapshot stays beside the store in ``snapshot-in/``, and the next attempt
continues it.  It is installed only when every octet has arrived, matches its checksum, and is on
disk.
"""

import hashlib
import shutil
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from itertools import cycle, islice
from pathlib import Path
from random import Random
from typing import Any

from msgspec.structs import replace
from twisted.internet.defer import Deferred, DeferredLock
from twisted.internet.task import deferLater
from twisted.logger import Logger

from dns_node.cluster.members.side_channel import ChannelClosedError, SideChannel
from dns_node.cluster.members.snapshot_messages import (
    CHUNK_OCTETS,
    ZLIB,
    Fetch,
    Installed,
    NoSnapshot,
    SnapshotManifest,
    check_chunk,
    check_manifest,
    compose_snapshot_message,
    make_chunk,
    pack_chunk,
    parse_snapshot_message,
)
from dns_node.cluster.members.snapshot_progress import SnapshotProgress, describe_size
from dns_node.diagnostics.errors import DamageError, StoreError, WireError
from dns_node.store.private_files import make_directory, write_file
from dns_node.store.space import RESERVE_MIB, NoRoomError, check_room, space_at, write_part
from dns_node.system.threads import run_in_pool

FILE_NAME = "data.mdb"
COPIES_MAX = 2
"""Maximum number of store copies kept on this node's disk for transfer."""
STRIPES = 3
"""Number of connections for one transfer, since packet loss limits the rate of each TCP connection.
This leaves one of `CHANNELS_OF_PEER_MAX` for other requests."""
KEPT_S = 120.0
AGE_S_MAX = 86_400.0
"""Maximum lifetime of a store copy, even if it is in use. Each copy prevents the log from being
compacted past its index."""
FRESH_S = 30.0
COPY_TIMEOUT_S = 900.0
INSTALL_TIMEOUT_S = 300.0
TRY_AGAIN_S = 1.0
SIZE_KNOWN_S = 600.0
"""Time for which a receiver without room for a snapshot asks for no other, which may be smaller."""

log = Logger(namespace="dns_node.members.snapshot")


class SendingRate:
    """Paces all of a node's transfers so that together they stay within one rate limit."""

    def __init__(self) -> None:
        self._free_at_s = float("-inf")

    def wait_s(self, size_octets: int, octets_per_s: int, now_s: float) -> float:
        """Return how long a transfer that sends *size_octets* at *now_s* must wait before it sends
        more.  0 octets per second means that there is no limit."""
        if octets_per_s <= 0:
            self._free_at_s = now_s
            return 0.0
        self._free_at_s = max(self._free_at_s, now_s) + size_octets / octets_per_s
        return self._free_at_s - now_s


@dataclass(slots=True)
class _Copy:
    """A copy of the store on this node's disk, kept as long as a receiver may still fetch it."""

    directory: Path
    manifest: SnapshotManifest
    made_at_s: float
    unpin: Callable[[], None]
    users: int = 0
    expiry: Any = field(default=None)


class SnapshotSender:
    """Serves snapshots to channels of kind ``snapshot``.

    *copy* writes an audited copy of the store into an empty directory and returns its (index, term,
    cluster uuid); it runs in a thread. *voters_at(index)* returns the voters at that index.
    *may_have(channel)* returns whether the peer is currently a member, since only members may
    receive the store. *pin()* prevents log compaction past the current applied index, and returns a
    function that releases the pin. Copies are written to *directory*, which the constructor
    empties. *rate_octets_s()* limits the octets that all transfers together send, after
    compression (0: no limit).
    """

    def __init__(
        self,
        reactor: Any,
        rng: Random,
        directory: Path,
        copy: Callable[[Path], tuple[int, int, str]],
        voters_at: Callable[[int], frozenset[str]],
        may_have: Callable[[SideChannel], bool],
        pin: Callable[[], Callable[[], None]] = lambda: lambda: None,
        rate_octets_s: Callable[[], int] = lambda: 0,
    ) -> None:
        self._reactor = reactor
        self._in_thread: Callable[..., Deferred[Any]] = partial(run_in_pool, reactor)
        self._directory = directory
        self._copy = copy
        self._voters_at = voters_at
        self._may_have = may_have
        self._pin = pin
        self._rate_octets_s, self._sending_rate = rate_octets_s, SendingRate()
        self._rng = rng
        self._copies: dict[str, _Copy] = {}
        self._making = DeferredLock()
        self._is_stopped = False
        shutil.rmtree(directory, ignore_errors=True)

    async def serve(self, channel: SideChannel) -> None:
        """Send a snapshot to the peer on *channel*. Raises ChannelClosedError if the peer
        disconnects; the snapshot is then kept for two minutes, so that the transfer can resume."""
        try:
            fetch = parse_snapshot_message(await channel.receive())
            if not isinstance(fetch, Fetch):
                raise WireError("an unexpected message instead of a snapshot request")
        except WireError as error:
            log.warn("node {node} sent {error}", node=channel.peer.node, error=error)
            channel.abort()
            return
        try:
            copy = await self._find(fetch, channel)
        except (StoreError, OSError) as error:
            log.error("no snapshot for node {node}: {error}", node=channel.peer.node, error=error)
            why = "its store is damaged" if isinstance(error, DamageError) else str(error)
            await channel.send(compose_snapshot_message(NoSnapshot(why)))
            channel.close()
            return
        began_s = self._reactor.seconds()
        copy.users += 1
        try:
            await self._send(channel, copy, fetch)
            await channel.receive(INSTALL_TIMEOUT_S)
        finally:
            copy.users -= 1
            self._expire_later(copy)
        channel.close()
        if fetch.stripe == 0:
            log.info(
                "node {node} has installed the snapshot after {duration_s:.0f} s",
                node=channel.peer.node, duration_s=self._reactor.seconds() - began_s,
            )  # fmt: skip

    def stop(self) -> None:
        """Delete the temporary snapshot files, which ends their transfers."""
        self._is_stopped = True
        for copy in list(self._copies.values()):
            self._remove(copy)
        for each in self._directory.glob("*"):
            shutil.rmtree(each, ignore_errors=True)  # This also ends a copy that is being made.

    async def _send(self, channel: SideChannel, copy: _Copy, fetch: Fetch) -> None:
        """Send the chunks that *fetch* asks for. The first stripe begins with the manifest."""
        manifest, path = copy.manifest, copy.directory / FILE_NAME
        may_pack = ZLIB in fetch.compressions
        if fetch.stripe == 0:
            log.info(
                "sending a snapshot to node {node}: entry {index}, {size}",
                node=channel.peer.node, index=manifest.index,
                size=describe_size(manifest.size_octets),
            )  # fmt: skip
            await channel.send(compose_snapshot_message(manifest))
        # Continue at the start of a chunk, whatever offset the receiver named.
        skipped = fetch.offset // CHUNK_OCTETS if fetch.snapshot_id == manifest.snapshot_id else 0
        offset = (skipped + fetch.stripe) * CHUNK_OCTETS
        while offset < manifest.size_octets:
            try:
                octets = await self._in_thread(_read_chunk, path, offset, may_pack)
            except OSError as error:
                # The receiver asks again, at the latest after this node has restarted.
                raise ChannelClosedError(f"the copy can't be read: {error}") from error
            await channel.send(octets)
            now_s = self._reactor.seconds()
            wait_s = self._sending_rate.wait_s(len(octets), self._rate_octets_s(), now_s)
            offset += fetch.stripes * CHUNK_OCTETS
            if wait_s and offset < manifest.size_octets:
                await deferLater(self._reactor, wait_s)

    async def _find(self, fetch: Fetch, channel: SideChannel) -> _Copy:
        await self._making.acquire()
        try:
            self._check_right(channel)
            if len(self._copies) >= COPIES_MAX:
                self._remove_unused(fetch.index_min)
            usable = {
                key: each
                for key, each in self._copies.items()
                if each.manifest.index >= fetch.index_min
            }
            copy = usable.get(fetch.snapshot_id)
            newest = next(reversed(self._copies.values()), None)
            if copy is None and newest is not None:
                # At the limit of copies, reuse an old one: the log entries after it are retained.
                is_fresh = bool(usable) and self._reactor.seconds() - newest.made_at_s < FRESH_S
                copy = newest if is_fresh or len(self._copies) >= COPIES_MAX else None
            try:
                copy = copy or await self._make(self._rng.randbytes(8).hex())
            except NoRoomError:
                self._remove_unused(fetch.index_min)  # The next attempt may then have room.
                if newest is None or not usable.keys() & self._copies.keys():
                    raise
                copy = newest
            self._check_right(channel)
        finally:
            self._making.release()
        return copy

    def _remove_unused(self, index_min: int) -> None:
        """Delete the oldest copy that is unused and ends before *index_min*."""
        for copy in self._copies.values():
            if not copy.users and copy.manifest.index < index_min:
                self._remove(copy)
                return

    def _check_right(self, channel: SideChannel) -> None:
        if not self._may_have(channel):
            channel.abort()
            raise ChannelClosedError("the peer is not a member")

    async def _make(self, snapshot_id: str) -> _Copy:
        directory = self._directory / snapshot_id
        unpin = self._pin()
        try:
            facts = await self._in_thread(self._copy_and_measure, directory)
            index, term, cluster_uuid, size_octets, sha256 = facts
            voters = tuple(sorted(self._voters_at(index)))
            if self._is_stopped:
                raise StoreError("this node is stopping")
        except BaseException:
            unpin()
            await self._in_thread(shutil.rmtree, directory, True)
            raise
        manifest = SnapshotManifest(
            snapshot_id, index, term, cluster_uuid, voters, size_octets, sha256
        )
        copy = _Copy(directory, manifest, self._reactor.seconds(), unpin)
        self._copies[snapshot_id] = copy
        self._expire_later(copy)
        return copy

    def _copy_and_measure(self, directory: Path) -> tuple[int, int, str, int, bytes]:
        make_directory(directory)
        index, term, cluster_uuid = self._copy(directory)
        path = directory / FILE_NAME
        return index, term, cluster_uuid, path.stat().st_size, _file_sha256(path)

    def _expire_later(self, copy: _Copy) -> None:
        if copy.expiry is not None and copy.expiry.active():
            copy.expiry.cancel()
        if not self._is_stopped:
            left_s = max(0.0, copy.made_at_s + AGE_S_MAX - self._reactor.seconds())
            copy.expiry = self._reactor.callLater(min(KEPT_S, left_s), self._expire, copy)

    def _expire(self, copy: _Copy) -> None:
        if copy.users and self._reactor.seconds() < copy.made_at_s + AGE_S_MAX:
            self._expire_later(copy)
        else:
            self._remove(copy)

    def _remove(self, copy: _Copy) -> None:
        if self._copies.pop(copy.manifest.snapshot_id, None) is not None:
            if copy.expiry is not None and copy.expiry.active():
                copy.expiry.cancel()
            copy.unpin()
            if not self._is_stopped:  # Deleting a large file takes a while.
                self._in_thread(shutil.rmtree, copy.directory, True)


class SnapshotReceiver:
    """Fetches a snapshot from a peer and has it installed as a whole.

    *open_channel(node)* opens a side connection of kind ``snapshot``.  *applied_index* and
    *cluster_uuid* describe the store here; an older snapshot, or one from another cluster, is
    refused.  *install(directory, manifest)* gets the directory that contains ``data.mdb`` (which it
    may move away) and returns when the node continues from it. *on_failure(node, error)* is called
    when a transfer has failed. *name* stands for this node in messages, and *reserve_mib()* returns
    the reserve of its disk.
    """

    def __init__(
        self,
        reactor: Any,
        directory: Path,
        open_channel: Callable[[str], Awaitable[SideChannel]],
        applied_index: Callable[[], int],
        cluster_uuid: Callable[[], str],
        install: Callable[[Path, SnapshotManifest], Awaitable[None]],
        on_failure: Callable[[str, Exception], None] = lambda node, error: None,
        name: str = "this node",
        reserve_mib: Callable[[], int] = lambda: RESERVE_MIB,
    ) -> None:
        self._on_failure, self._name, self._reserve_mib = on_failure, name, reserve_mib
        self._failures: dict[str, str] = {}
        self._reactor = reactor
        self._in_thread: Callable[..., Deferred[Any]] = partial(run_in_pool, reactor)
        self._directory, self._partial = directory, directory / "partial"
        self._open_channel = open_channel
        self._applied_index = applied_index
        self._cluster_uuid = cluster_uuid
        self._install = install
        self._tried_at_s = self._offered_at_s = float("-inf")
        self.progress: SnapshotProgress | None = None
        """The progress of the running transfer; None if there is none."""

    @property
    def failure(self) -> str:
        """Why the last transfer from each node failed; '' after a success."""
        return "; ".join(dict.fromkeys(self._failures.values()))

    def want(self, node: str) -> None:
        """Start fetching a snapshot from *node*, unless a transfer is running or has ended within
        the last second. Failures are only logged, because the leader repeats its notice for as long
        as this node is behind."""
        if self.progress is not None or self._reactor.seconds() - self._tried_at_s < TRY_AGAIN_S:
            return
        taking = Deferred.fromCoroutine(self.take(node))
        taking.addErrback(lambda failure: log.failure("snapshot transfer failed", failure))

    async def take(self, node: str) -> bool:
        """Fetch a snapshot from *node*, check it and install it.  Return whether that succeeded;
        otherwise the reason was logged, and the next attempt continues where this one stopped."""
        assert self.progress is None, "one snapshot at a time"
        progress = self.progress = SnapshotProgress(self._reactor, node)
        try:
            known, size_octets = await self._in_thread(_read_partial, self._directory)
            if known and self._reactor.seconds() - self._offered_at_s < SIZE_KNOWN_S:
                # Otherwise the sender would copy its store in vain.
                await self._in_thread(self._check_room, known.size_octets - size_octets)
            channels = [await self._open_channel(node)]
            try:
                manifest = await self._pull(channels, progress)
                await self._install(self._partial, manifest)
                await self._in_thread(shutil.rmtree, self._directory, True)
                for channel in channels:
                    with suppress(ChannelClosedError):
                        await channel.send(compose_snapshot_message(Installed()))
                    channel.close()
            except BaseException:
                for channel in channels:
                    channel.abort()
                raise
        except (ChannelClosedError, WireError, StoreError, OSError) as error:
            log.warn("snapshot transfer from node {node} failed: {why}", node=node, why=error)
            is_remote = isinstance(error, ChannelClosedError | WireError)
            where = f"node {node}" if is_remote else self._name
            self._failures[node] = f"{where}: {error}".removesuffix(".")
            self._on_failure(node, error)
            return False
        finally:
            progress.stop()
            self.progress = None
            self._tried_at_s = self._reactor.seconds()
        self._failures.clear()
        log.info(
            "installed a snapshot of node {node}: entry {index}, {size} octets, {wire} transferred",
            node=node, index=manifest.index, size=manifest.size_octets,
            wire=describe_size(progress.wire_octets),
        )  # fmt: skip
        return True

    async def _pull(
        self, channels: list[SideChannel], progress: SnapshotProgress
    ) -> SnapshotManifest:
        """Receive a snapshot on the first of *channels*, and on further ones that are added."""
        known, size_octets = await self._in_thread(_read_partial, self._directory)
        offset = size_octets - size_octets % CHUNK_OCTETS if known is not None else 0
        snapshot_id = known.snapshot_id if known else ""
        # After a failure, the sender may be out of connections, or the link too slow for several.
        stripes = 1 if progress.node in self._failures else STRIPES
        fetch = Fetch(snapshot_id, offset, (ZLIB,), self._applied_index() + 1, stripes)
        await channels[0].send(compose_snapshot_message(fetch))
        answer = parse_snapshot_message(await channels[0].receive(COPY_TIMEOUT_S))
        manifest = check_manifest(answer, self._cluster_uuid(), self._applied_index())
        self._offered_at_s = self._reactor.seconds()
        if manifest != known:
            offset = 0
            await self._in_thread(_begin_partial, self._directory, manifest)
        elif offset:
            log.info(
                "resuming the snapshot transfer at octet {offset} of {size}",
                offset=offset, size=manifest.size_octets,
            )  # fmt: skip
        path = self._partial / FILE_NAME
        progress.size_octets, progress.done_octets = manifest.size_octets, offset
        reserve_octets = await self._in_thread(self._check_room, manifest.size_octets - offset)
        chunks = len(range(offset, manifest.size_octets, CHUNK_OCTETS))
        for stripe in range(1, min(stripes, chunks)):
            channels.append(await self._open_channel(progress.node))
            fetch = replace(fetch, snapshot_id=manifest.snapshot_id, offset=offset, stripe=stripe)
            await channels[stripe].send(compose_snapshot_message(fetch))
        for channel in islice(cycle(channels), chunks):
            frame = await channel.receive()
            offset += await self._in_thread(
                _store_chunk, path, offset, frame, manifest, reserve_octets
            )
            progress.done_octets = offset
            progress.wire_octets += len(frame)
        if await self._in_thread(_file_sha256, path) != manifest.sha256:
            # Every chunk was right but the whole is not, so no part can be trusted.
            await self._in_thread(shutil.rmtree, self._directory, True)
            raise WireError("snapshot checksum mismatch")
        return manifest

    def _check_room(self, size_octets: int) -> int:
        """Return the disk's reserve in octets. Raises NoRoomError unless *size_octets* fit too."""
        reserve_octets = space_at(self._directory.parent).reserve_octets(self._reserve_mib())
        check_room(self._directory.parent, size_octets, reserve_octets)
        return reserve_octets


def _read_chunk(path: Path, offset: int, may_pack: bool) -> bytes:
    with open(path, "rb") as file:
        file.seek(offset)
        chunk = make_chunk(offset, file.read(CHUNK_OCTETS))
    return compose_snapshot_message(pack_chunk(chunk) if may_pack else chunk)


def _file_sha256(path: Path) -> bytes:
    with open(path, "rb") as file:
        return hashlib.file_digest(file, "sha256").digest()


def _read_partial(directory: Path) -> tuple[SnapshotManifest | None, int]:
    try:
        manifest = parse_snapshot_message((directory / "manifest").read_bytes())
        size_octets = (directory / "partial" / FILE_NAME).stat().st_size
    except OSError, WireError:
        return None, 0
    return (manifest, size_octets) if isinstance(manifest, SnapshotManifest) else (None, 0)


def _begin_partial(directory: Path, manifest: SnapshotManifest) -> None:
    shutil.rmtree(directory, ignore_errors=True)
    make_directory(directory / "partial")
    write_file(directory / "partial" / FILE_NAME, b"")
    write_file(directory / "manifest", compose_snapshot_message(manifest))


def _store_chunk(
    path: Path, offset: int, frame: bytes, manifest: SnapshotManifest, reserve_octets: int
) -> int:
    """Unpack, check and write the chunk in *frame*; return its unpacked size. Raises WireError."""
    chunk = check_chunk(parse_snapshot_message(frame), offset, manifest)
    with open(path, "r+b") as file:
        file.seek(offset)
        write_part(file, chunk.octets, manifest.size_octets, reserve_octets)
    return len(chunk.octets)
