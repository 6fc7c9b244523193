"""The output of the unprivileged reader is either understood exactly or rejected."""

import io
from contextlib import suppress

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.features.backups.untrusted_rows import (
    BadMessageError,
    End,
    KeyValue,
    Serial,
    Zone,
    ZoneRows,
    compose_row_message,
    parse_row_messages,
)
from dns_node.wire.rrset import RRset

RRSETS = st.builds(RRset, st.integers(0, 65535), st.integers(0, 99), st.tuples(st.binary()))
SERIALS = st.integers(0, 2**32 - 1)
MESSAGES = st.one_of(
    st.builds(Zone, st.binary(max_size=9)),
    st.builds(ZoneRows, st.lists(st.tuples(st.binary(), st.tuples(RRSETS)), max_size=3).map(tuple)),
    st.builds(KeyValue, st.text(), st.text()),
    st.builds(Serial, st.binary(max_size=9), SERIALS, SERIALS),
)


@given(st.lists(MESSAGES, max_size=5))
def test_messages_are_read_as_they_were_written_up_to_the_end(messages):
    octets = b"".join(map(compose_row_message, [*messages, End(7)]))
    assert list(parse_row_messages(io.BytesIO(octets + b"more"), 1 << 20)) == [*messages, End(7)]
    with pytest.raises(BadMessageError):
        list(parse_row_messages(io.BytesIO(octets[:-1]), 1 << 20))
    with pytest.raises(BadMessageError):
        list(parse_row_messages(io.BytesIO(octets), len(octets) - 4 * len(messages) - 5))


@given(st.binary(max_size=200))
def test_any_octets_are_messages_or_an_error(octets):
    for stream in (octets, len(octets).to_bytes(4) + octets):
        with suppress(BadMessageError):
            list(parse_row_messages(io.BytesIO(stream), 1 << 20))
