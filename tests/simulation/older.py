"""Members that run release 1.1.0, as far as it differs on the wire: no pre-votes, no compression,
no timestamps, and no notice of frames that are still arriving."""

from msgspec import structs

from dns_node.cluster.replication.incoming import RECEIVING
from dns_node.cluster.replication.raft_messages import (
    PreVote,
    RequestPreVote,
    compose_raft_frame,
    parse_envelope,
    parse_message,
)


def find_unreadable(octets: bytes) -> str:
    """Return what release 1.1.0 can't read in the frame *octets*, or ''."""
    envelope = parse_envelope(octets)
    if envelope.is_compressed:
        return "a compressed frame"
    if envelope.kind == "raft" and isinstance(
        parse_message(envelope.body), RequestPreVote | PreVote
    ):
        return "a pre-vote"
    return ""


def without_news(octets: bytes) -> bytes | None:
    """Return the frame *octets* as release 1.1.0 reads or writes it; None if it is ignored."""
    envelope = parse_envelope(octets)
    if envelope.kind == RECEIVING:
        return None
    return compose_raft_frame(structs.replace(envelope, sent_ms=0, echo_ms=0))
