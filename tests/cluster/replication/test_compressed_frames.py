"""The compressed bodies of frames."""

import zlib

import pytest

from dns_node.cluster.operations.codec import CodecError
from dns_node.cluster.replication.raft_messages import (
    EXPANDED_OCTETS_MAX,
    compress_body,
    decompress_body,
)


@pytest.mark.parametrize("size", [200_000, EXPANDED_OCTETS_MAX - 1])
def test_a_large_body_shrinks_and_comes_back(size):
    compressed = compress_body(bytes(size))
    assert len(compressed) < size // 10 and decompress_body(compressed) == bytes(size)


def test_a_body_that_the_peer_would_refuse_to_expand_is_not_compressed():
    assert compress_body(bytes(EXPANDED_OCTETS_MAX + 1)) is None


@pytest.mark.parametrize(
    "octets",
    [zlib.compress(bytes(EXPANDED_OCTETS_MAX + 1)), zlib.compress(bytes(9000))[:-5], b"text", b""],
    ids=["too large", "cut off", "not compressed", "empty"],
)
def test_a_bad_body_is_refused(octets):
    with pytest.raises(CodecError):
        decompress_body(octets)
