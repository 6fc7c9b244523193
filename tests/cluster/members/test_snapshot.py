"""Snapshots over real side connections."""

import contextlib
import random
import shutil
import tempfile
import tracemalloc
import zlib
from pathlib import Path

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st
from twisted.internet import reactor

from dns_node.cluster.members import snapshot
from dns_node.cluster.members.side_channel import ChannelClosedError
from dns_node.cluster.members.side_connections import CHANNELS_OF_PEER_MAX
from dns_node.cluster.members.snapshot import COPIES_MAX, STRIPES, SnapshotReceiver, SnapshotSender
from dns_node.cluster.members.snapshot_messages import (
    CHUNK_OCTETS,
    ZLIB,
    Chunk,
    Fetch,
    Installed,
    NoSnapshot,
    SnapshotManifest,
    ZlibChunk,
    check_chunk,
    check_manifest,
    compose_snapshot_message,
    make_chunk,
    pack_chunk,
    parse_snapshot_message,
)
from dns_node.diagnostics.errors import StoreError, WireError
from dns_node.store.reader import LmdbReader
from dns_node.store.space import NoRoomError
from dns_node.store.writer import StoreWriter
from tests.cluster.members.links import LinkCase, coroutine, introduce, until
from tests.worlds import WORLD

digests = st.binary(min_size=32, max_size=32)
counts = st.integers(0, 2**63)
messages = st.one_of(
    st.builds(Fetch, st.text("0123456789abcdef", max_size=32), counts),
    st.builds(
        SnapshotManifest, st.just("ab"), counts, counts, st.text(), st.just(("0",)), counts, digests
    ),
    st.builds(Chunk, counts, digests, st.binary(max_size=50)),
    st.builds(Fetch, st.just(""), counts, st.just((ZLIB, "unknown"))),
    st.builds(ZlibChunk, counts, digests, st.binary(max_size=50)),
    st.builds(NoSnapshot, st.text()),
    st.just(Installed()),
)


@given(messages)
def test_parse_undoes_compose(message):
    assert parse_snapshot_message(compose_snapshot_message(message)) == message


@given(st.binary(max_size=200))
def test_any_octets_are_a_message_or_a_wire_error(octets):
    with contextlib.suppress(WireError):
        parse_snapshot_message(octets)


MANIFEST = SnapshotManifest("ab", 10, 2, "c", ("0", "1"), 2 * CHUNK_OCTETS + 5, bytes(32))


@pytest.mark.parametrize(
    ("answer", "cluster_uuid", "applied_index"),
    [
        (NoSnapshot("disk full"), "c", 0),
        (Installed(), "c", 0),
        (MANIFEST, "d", 0),
        (MANIFEST, "c", 10),
    ],
)
def test_a_snapshot_that_may_not_be_installed_is_refused(answer, cluster_uuid, applied_index):
    with pytest.raises(WireError):
        check_manifest(answer, cluster_uuid, applied_index)
    assert check_manifest(MANIFEST, "", 9) == MANIFEST


def test_chunks_have_to_be_whole_and_in_order():
    last = make_chunk(2 * CHUNK_OCTETS, b"12345")
    assert check_chunk(last, 2 * CHUNK_OCTETS, MANIFEST) == last
    for wrong in (
        make_chunk(2 * CHUNK_OCTETS, b"1234"),
        make_chunk(0, b"12345"),
        Chunk(2 * CHUNK_OCTETS, bytes(32), b"12345"),
        Installed(),
    ):
        with pytest.raises(WireError):
            check_chunk(wrong, 2 * CHUNK_OCTETS, MANIFEST)


@given(st.binary(min_size=1, max_size=50), st.integers(1, 100))
def test_a_packed_chunk_is_never_larger_and_unpacks_to_the_original(pattern, repeats):
    chunk = make_chunk(0, pattern * repeats)
    packed = pack_chunk(chunk)
    manifest = msgspec.structs.replace(MANIFEST, size_octets=len(chunk.octets))
    assert check_chunk(packed, 0, manifest) == chunk
    assert len(compose_snapshot_message(packed)) <= len(compose_snapshot_message(chunk))


@pytest.mark.parametrize(
    "packed",
    [
        b"",
        b"garbage",
        zlib.compress(b"1234"),
        zlib.compress(b"54321"),
        zlib.compress(b"123456"),
        zlib.compress(b"12345")[:-1],
        zlib.compress(b"12345") + b"more",
    ],
)
def test_a_compressed_chunk_has_to_unpack_to_exactly_its_octets(packed):
    last = make_chunk(2 * CHUNK_OCTETS, b"12345")
    with pytest.raises(WireError):
        check_chunk(ZlibChunk(last.offset, last.sha256, packed), last.offset, MANIFEST)


def test_a_chunk_that_expands_beyond_its_size_is_refused_without_unpacking_it():
    oversized = pack_chunk(make_chunk(0, bytes(32 * CHUNK_OCTETS)))
    tracemalloc.start()
    try:
        with pytest.raises(WireError):
            check_chunk(oversized, 0, MANIFEST)
        assert tracemalloc.get_traced_memory()[1] < 8 * CHUNK_OCTETS
    finally:
        tracemalloc.stop()


def compressible(chunks):
    """Return as many chunks as *chunks*, each with different contents."""
    return b"".join(bytes([number]) * CHUNK_OCTETS for number in range(chunks))


class RecordingChannel:
    """A side channel that adds each message that is sent on it to *messages*."""

    def __init__(self, channel, messages):
        self._channel, self._messages = channel, messages

    async def send(self, octets):
        """Record and send one frame."""
        self._messages.append(parse_snapshot_message(octets))
        await self._channel.send(octets)

    def __getattr__(self, name):
        return getattr(self._channel, name)


class TestTransfer(LinkCase):
    """Node 0 sends, node 1 receives."""

    async def pair(self, octets, applied_index=0, copy=None, rate_octets_s=0):
        """Prepare a sender of *octets* at entry 7 and a receiver."""
        self.place = Path(tempfile.mkdtemp(prefix="dns-node-snapshot-"))
        self.addCleanup(shutil.rmtree, self.place, True)
        low, high = await self.link("0"), await self.link("1")
        introduce(low, high)
        await until(lambda: low.connected and high.connected)
        self.installed, self.pins, self.copies = [], [], []

        def copy_octets(directory):
            self.copies.append(directory)
            (directory / "data.mdb").write_bytes(octets)
            return 7, 3, "c"

        def pin():
            self.pins.append(1)
            return self.pins.pop

        async def install(directory, manifest):
            self.installed.append(((directory / "data.mdb").read_bytes(), manifest))
            self.progress = self.receiver.progress

        self.may_have = True
        self.sender = SnapshotSender(
            reactor,
            WORLD.rng,
            self.place / "out",
            copy or copy_octets,
            lambda index: {"0", "1"},
            lambda channel: self.may_have,
            pin,
            lambda: rate_octets_s,
        )
        self.addCleanup(self.sender.stop)
        low.on_request = lambda kind, channel: self.sender.serve(channel)
        self.high, self.low = high, low
        self.receiver = SnapshotReceiver(
            reactor,
            self.place / "in",
            self.open_channel,
            lambda: applied_index,
            lambda: "c",
            install,
        )

    async def open_channel(self, node):
        """Open a side connection from the receiver."""
        return await self.high.transport.request("snapshot", self.low.transport.location, node)

    @coroutine
    async def test_snapshot_arrives_octet_for_octet(self):
        octets = random.Random(1).randbytes(3 * CHUNK_OCTETS + 77)
        await self.pair(octets)
        assert await self.receiver.take("0")
        [(received, manifest)] = self.installed
        assert received == octets
        assert (manifest.index, manifest.term, manifest.voters) == (7, 3, ("0", "1"))
        assert not (self.place / "in").exists()

    @coroutine
    async def test_each_connection_carries_its_share_of_the_chunks(self):
        octets = random.Random(1).randbytes(2 * STRIPES * CHUNK_OCTETS)
        await self.pair(octets)
        sent = []

        def serve(kind, channel):
            sent.append(frames := [])
            return self.sender.serve(RecordingChannel(channel, frames))

        self.low.on_request = serve
        assert await self.receiver.take("0")
        assert self.installed[0][0] == octets
        assert [sum(isinstance(each, Chunk) for each in frames) for frames in sent] == [2, 2, 2]
        assert len(self.copies) == 1

    @coroutine
    async def test_a_snapshot_of_one_chunk_takes_one_connection(self):
        await self.pair(bytes(CHUNK_OCTETS))
        served = []
        self.low.on_request = lambda kind, channel: (
            served.append(kind) or self.sender.serve(channel)
        )
        assert await self.receiver.take("0")
        assert served == ["snapshot"]

    @coroutine
    async def test_with_only_one_free_connection_the_second_attempt_succeeds(self):
        octets = compressible(5)
        await self.pair(octets)
        for _ in range(CHANNELS_OF_PEER_MAX - 1):
            await self.open_channel("0")
        assert not await self.receiver.take("0")
        await until(lambda: len(self.low.transport.channels()) < CHANNELS_OF_PEER_MAX)
        assert await self.receiver.take("0")
        assert self.installed[0][0] == octets

    @coroutine
    async def test_snapshot_is_compressed_on_the_wire(self):
        octets = compressible(3) + b"tail"
        await self.pair(octets)
        assert await self.receiver.take("0")
        assert self.installed[0][0] == octets
        assert self.progress.done_octets == self.progress.size_octets == len(octets)
        assert 0 < self.progress.wire_octets < len(octets) // 100
        assert self.receiver.progress is None

    @coroutine
    async def test_receiver_that_offers_no_known_compression_gets_plain_chunks(self):
        await self.pair(bytes(1000))
        for request in (Fetch("", 0), Fetch("", 0, ("unknown",))):
            channel = await self.open_channel("0")
            await channel.send(msgspec.msgpack.encode(request))
            await channel.receive()
            assert parse_snapshot_message(await channel.receive()) == make_chunk(0, bytes(1000))

    @coroutine
    async def test_rate_limit_counts_the_compressed_octets(self):
        # If the unpacked size counted, the receiver would time out before the second chunk.
        await self.pair(compressible(2), rate_octets_s=10_000)
        assert await self.receiver.take("0")

    @coroutine
    async def test_compressed_transfer_resumes_after_the_last_whole_chunk(self):
        octets = compressible(4)
        await self.pair(octets)
        manifest = SnapshotManifest(
            "ab", 7, 3, "c", ("0", "1"), len(octets), make_chunk(0, octets).sha256
        )
        offsets = []

        async def serve_two_chunks(kind, channel):
            fetch = parse_snapshot_message(await channel.receive())
            if fetch.stripe == 0:
                offsets.append(fetch.offset)
                await channel.send(compose_snapshot_message(manifest))
            for at in (fetch.offset, fetch.offset + CHUNK_OCTETS)[fetch.stripe :: fetch.stripes]:
                chunk = make_chunk(at, octets[at : at + CHUNK_OCTETS])
                await channel.send(compose_snapshot_message(pack_chunk(chunk)))
            await channel.send(b"garbage")

        self.low.on_request = serve_two_chunks
        assert not await self.receiver.take("0")
        assert await self.receiver.take("0")
        assert offsets == [0, 2 * CHUNK_OCTETS]
        assert self.installed[0][0] == octets
        assert self.progress.done_octets == len(octets)

    @coroutine
    async def test_log_is_pinned_while_a_copy_exists(self):
        await self.pair(b"x")
        assert await self.receiver.take("0")
        assert self.pins == [1]
        self.sender.stop()
        assert self.pins == []
        assert list((self.place / "out").iterdir()) == []

    @coroutine
    async def test_broken_transfer_goes_on_where_it_stopped(self):
        octets = random.Random(2).randbytes(6 * CHUNK_OCTETS)
        await self.pair(octets)
        received = []
        whole = self.open_channel

        async def fragile(node):
            channel = await whole(node)
            receive = channel.receive

            async def receive_some(timeout_s=30.0):
                frame = await receive(timeout_s)
                received.append(parse_snapshot_message(frame))
                if len(received) == 4:
                    channel.abort()
                    raise ChannelClosedError("cut")
                return frame

            channel.receive = receive_some
            return channel

        self.receiver._open_channel = fragile
        assert not await self.receiver.take("0")
        assert not self.installed
        assert await self.receiver.take("0")
        assert self.installed[0][0] == octets
        assert [m.offset // CHUNK_OCTETS for m in received if isinstance(m, Chunk)] == [
            *(0, 1, 2),
            *(2, 3, 4, 5),
        ]
        assert len(self.copies) == 1

    @coroutine
    async def test_snapshot_that_is_not_newer_is_not_even_fetched(self):
        await self.pair(bytes(CHUNK_OCTETS), applied_index=7)
        assert not await self.receiver.take("0")
        assert not self.installed

    @coroutine
    async def test_damaged_file_is_never_installed_and_begun_anew(self):
        octets = random.Random(3).randbytes(2 * CHUNK_OCTETS)
        await self.pair(octets)
        finish = self.sender._copy_and_measure
        self.sender._copy_and_measure = lambda path: (*finish(path)[:4], bytes(32))
        assert not await self.receiver.take("0")
        assert not self.installed
        assert not (self.place / "in").exists()

    @coroutine
    async def test_failing_copy_is_told_and_nothing_stays(self):
        def copy(directory):
            raise StoreError("no space left")

        await self.pair(b"", copy=copy)
        assert not await self.receiver.take("0")
        assert self.pins == []
        assert not any((self.place / "out").iterdir())

    @coroutine
    async def test_without_room_for_a_second_copy_the_first_is_sent_or_makes_way(self):
        indexes = iter((7, 9))

        def copy(directory):
            if any(directory.parent.glob("*/data.mdb")):
                raise NoRoomError("full")
            (directory / "data.mdb").write_bytes(b"x")
            return next(indexes), 3, "c"

        async def fetch(index_min):
            channel = await self.open_channel("0")
            await channel.send(compose_snapshot_message(Fetch("", 0, (), index_min)))
            answer = parse_snapshot_message(await channel.receive())
            if isinstance(answer, SnapshotManifest):
                await channel.receive()
                await channel.send(compose_snapshot_message(Installed()))
            with pytest.raises(ChannelClosedError):
                await channel.receive()
            return answer

        await self.pair(b"", copy=copy)
        self.patch(snapshot, "FRESH_S", 0.0)
        assert await fetch(1) == await fetch(7)
        assert isinstance(await fetch(8), NoSnapshot)
        await until(lambda: not any((self.place / "out").iterdir()))
        assert (await fetch(8)).index == 9

    @coroutine
    async def test_nobody_to_ask_is_a_failed_attempt(self):
        await self.pair(b"x")
        await self.low.transport.stop()
        assert not await self.receiver.take("0")

    @coroutine
    async def test_garbage_instead_of_a_fetch_ends_the_channel(self):
        await self.pair(b"x")
        channel = await self.open_channel("0")
        await channel.send(b"garbage")
        with pytest.raises(ChannelClosedError):
            await channel.receive()

    @coroutine
    async def test_a_peer_that_is_removed_while_a_copy_is_made_gets_nothing(self):
        def copy(directory):
            self.may_have = False
            (directory / "data.mdb").write_bytes(b"secret")
            return 7, 3, "c"

        await self.pair(b"", copy=copy)
        assert not await self.receiver.take("0")
        assert not (self.place / "in" / "partial").exists()

    @coroutine
    async def test_readers_that_do_not_end_make_a_bounded_number_of_copies(self):
        await self.pair(b"x")
        self.patch(snapshot, "FRESH_S", 0.0)
        manifests = []
        for _ in range(CHANNELS_OF_PEER_MAX):
            channel = await self.open_channel("0")
            await channel.send(compose_snapshot_message(Fetch("", 0)))
            manifests.append(parse_snapshot_message(await channel.receive()))
        assert len(self.copies) == COPIES_MAX
        assert {each.snapshot_id for each in manifests[COPIES_MAX:]} == {
            manifests[COPIES_MAX - 1].snapshot_id
        }

    @coroutine
    async def test_a_reader_that_does_not_end_keeps_the_log_for_a_limited_time(self):
        await self.pair(b"x")
        self.patch(snapshot, "AGE_S_MAX", 0.5)
        channel = await self.open_channel("0")
        await channel.send(compose_snapshot_message(Fetch("", 0)))
        await channel.receive()
        await until(lambda: self.copies and not self.pins, "the log is still kept")

    @coroutine
    async def test_wanting_twice_fetches_once(self):
        await self.pair(b"x")
        self.receiver.want("0")
        self.receiver.want("0")
        await until(lambda: self.installed and self.receiver.progress is None)
        self.receiver.want("0")
        assert len(self.installed) == 1

    @coroutine
    async def test_a_real_store_is_the_same_store_afterwards(self):
        await self.pair(b"")
        writer = StoreWriter(self.place / "leader")
        with writer.begin() as transaction:
            transaction.put_value("key", "value")
            transaction.put_applied(9, 2)

        def copy(directory):
            writer.copy(WORLD, directory)
            return 9, 2, "c"

        target = StoreWriter(self.place / "follower")

        async def install(directory, manifest):
            target.install(directory)

        self.sender._copy = copy
        self.receiver._install = install
        assert await self.receiver.take("0")
        reader = target.reader()
        reader.renew()
        assert reader.value("key") == "value"
        assert reader.applied() == (9, 2)
        origin: LmdbReader = writer.reader()
        origin.renew()
        assert reader.digest() == origin.digest()
        for each in (reader, origin, writer, target):
            each.close()
