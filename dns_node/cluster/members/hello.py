"""The hello: the first frame that each side sends on a connection between nodes."""

from dataclasses import dataclass
from typing import Annotated

import msgspec

from dns_node.cluster.members.frames import HELLO_OCTETS_MAX
from dns_node.cluster.members.location import seen_from
from dns_node.config.own_keys import OwnKeys
from dns_node.diagnostics.errors import WireError
from dns_node.store.layout import PREVIOUS_RELEASE, PREVIOUS_SCHEMA

FORMAT = 1
KINDS = (
    "raft", "snapshot", "join", "key", "statistics", "lead", "pools", "traffic", "queries",
    "policy", "refused", "dnssec", "standby",
)  # fmt: skip
TOO_OLD = "release"
"""The code of the refusal of a peer that is older than the previous release."""

_Id = Annotated[str, msgspec.Meta(pattern=r"\A[A-Za-z0-9._-]{1,64}\Z")]
_Uuid = Annotated[str, msgspec.Meta(pattern=r"\A[A-Za-z0-9._-]{0,64}\Z")]
_Proof = Annotated[bytes, msgspec.Meta(max_length=64)]
_Number = Annotated[int, msgspec.Meta(ge=0, lt=1 << 62)]
_Short = Annotated[str, msgspec.Meta(max_length=300)]
_NO_KEYS = OwnKeys()


class Hello(msgspec.Struct, frozen=True, kw_only=True):
    """A node's description of itself, sent after the TLS handshake has verified its key.

    - *node* is the configured id; *role* is ``voter``, ``learner``, ``edge``, ``joiner`` or ''.
    - *kind* is the purpose of the connection. A refused clone says ``standby`` instead of ``raft``.
    - *instance* is a random id of the process, and *linked_ms* the time for which the process has
      had at least one link without interruption (`clones`).
    - *cluster_uuid* is '' if the node belongs to no cluster yet; *virgin* means that its store and
      journal are empty.
    - *schema* is the schema of its store (0 if empty), *reads* the newest schema that its release
      can read.
    - A node whose key is not in the member table yet must prove that it may join. *founding* proves
      that it has the founding secret. *claim* proves that it has the join token with the id
      *token_id* and the nonce *token_nonce* (`join_tokens`).
    - *calm* means that the node has no alarms for the other members to display.
    - *mute* means that none of its workers answers DNS queries.
    - *compacting* means that it is compacting its store, or is about to.
    - *settings* holds checksums of the configuration keys that must be equal on all members.
    - *limits* lists the keys that keep clients out, if its own configuration sets them.
    - *own_keys* describes the cluster-wide settings that its own configuration overrides.
    """

    format: int = FORMAT
    version: _Short = ""
    kind: str = "raft"
    cluster_uuid: _Uuid = ""
    node: _Id
    role: _Short = ""
    raft_loc: _Short = ""
    term: _Number = 0
    virgin: bool = False
    schema: Annotated[int, msgspec.Meta(ge=0, le=255)] = 0
    reads: Annotated[int, msgspec.Meta(ge=1, le=255)] = PREVIOUS_SCHEMA
    founding: _Proof = b""
    token_id: _Proof = b""
    token_nonce: _Proof = b""
    claim: _Proof = b""
    calm: bool = False
    mute: bool = False
    compacting: bool = False
    settings: dict[str, int] = {}
    limits: tuple[_Short, ...] = ()
    instance: _Proof = b""
    linked_ms: _Number = 0
    own_keys: OwnKeys = _NO_KEYS


@dataclass(frozen=True, slots=True)
class Peer:
    """The other end of a connection: the fields of its hello, and the *fingerprint* of its verified
    key.

    *address* is the source address of the connection. *is_founder* means that the peer has the same
    founding secret as this node, *is_other_founder* that it has a different one.
    """

    node: str
    fingerprint: str
    role: str = ""
    cluster_uuid: str = ""
    term: int = 0
    virgin: bool = False
    raft_loc: str = ""
    version: str = ""
    address: str = ""
    reads: int = 1
    is_founder: bool = False
    is_other_founder: bool = False
    token_id: bytes = b""
    token_nonce: bytes = b""
    claim: bytes = b""
    is_calm: bool = False
    is_mute: bool = False
    is_compacting: bool = False
    settings: tuple[tuple[str, int], ...] = ()
    instance: bytes = b""
    limits: tuple[str, ...] = ()
    own_keys: OwnKeys = _NO_KEYS


@dataclass(frozen=True, slots=True)
class PeerRefusal:
    """Why a connection is refused: *code* for programs (``cluster``, ``removed`` …), *text* for
    people."""

    code: str
    text: str


_encoder = msgspec.msgpack.Encoder()
_hello_decoder = msgspec.msgpack.Decoder(Hello)


class _RefusalWire(msgspec.Struct, frozen=True):
    code: Annotated[str, msgspec.Meta(max_length=32)]
    text: Annotated[str, msgspec.Meta(max_length=1000)]


_refusal_decoder = msgspec.msgpack.Decoder(_RefusalWire)


def compose_hello(hello: Hello) -> bytes:
    """Return the payload of a hello frame, at most 4 KiB."""
    octets = _encoder.encode(hello)
    assert len(octets) <= HELLO_OCTETS_MAX
    return octets


def parse_hello(octets: bytes) -> Hello:
    """Return the hello; raises WireError when it is malformed.  Fields from newer releases are
    ignored."""
    try:
        hello = _hello_decoder.decode(octets)
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
        raise WireError(f"a malformed hello: {error}") from error
    if hello.kind not in KINDS:
        raise WireError(f"a hello for a connection of unknown kind {hello.kind[:32]!r}")
    return hello


def compose_refusal(refusal: PeerRefusal) -> bytes:
    """Return the payload of a refusal frame."""
    return _encoder.encode(_RefusalWire(refusal.code[:32], refusal.text[:1000]))


def parse_refusal(octets: bytes) -> PeerRefusal:
    """Return the refusal; raises WireError when it is malformed."""
    try:
        wire = _refusal_decoder.decode(octets)
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
        raise WireError(f"a malformed refusal: {error}") from error
    return PeerRefusal(wire.code, wire.text)


def evaluate_hello(ours: Hello, theirs: Hello, expected_node: str | None) -> PeerRefusal | None:
    """Check the hello *theirs* of an authenticated peer for compatibility with *ours*. Return the
    refusal, or None to accept the peer. *expected_node* is the node that we dialed (None: any)."""
    if theirs.format != FORMAT:
        return PeerRefusal(
            "format",
            f"node {theirs.node} ({theirs.version}) uses format {theirs.format} between nodes, "
            f"node {ours.node} ({ours.version}) uses {FORMAT}; upgrade one of them",
        )
    for one, other, reads in ((ours, theirs, theirs.reads), (theirs, ours, ours.reads)):
        if one.schema > reads:
            return PeerRefusal(
                "schema",
                f"the cluster of node {one.node} is at schema {one.schema}, and the release of "
                f"node {other.node} ({other.version}) reads {reads}; upgrade node {other.node}",
            )
    if theirs.reads < PREVIOUS_SCHEMA:
        return PeerRefusal(
            TOO_OLD,
            f"node {theirs.node} runs {theirs.version}, which is too old for node {ours.node}. "
            f"Stop all nodes and start them on the release of node {ours.node}, or run "
            f"{PREVIOUS_RELEASE} on all of them first.",
        )
    if theirs.node == ours.node:
        text = f"two data directories run as node {ours.node}; stop one of them"
        return PeerRefusal("same-id", text)
    if expected_node is not None and expected_node != theirs.node:
        return PeerRefusal(
            "wrong-node",
            f"node {theirs.node} answered at the address of node {expected_node}; check raft_loc",
        )
    if ours.cluster_uuid and theirs.cluster_uuid and ours.cluster_uuid != theirs.cluster_uuid:
        return PeerRefusal(
            "cluster",
            f"node {theirs.node} belongs to cluster {theirs.cluster_uuid}, "
            f"node {ours.node} to cluster {ours.cluster_uuid}; clusters can't be merged",
        )
    return None


def peer_of(
    hello: Hello, address: str, fingerprint: str, is_founder: bool, is_other_founder: bool
) -> Peer:
    """Return the `Peer` that describes the sender of *hello*. The sender connected from *address*,
    and the TLS handshake verified its key, which has *fingerprint*."""
    return Peer(
        node=hello.node,
        fingerprint=fingerprint,
        role=hello.role,
        cluster_uuid=hello.cluster_uuid,
        term=hello.term,
        virgin=hello.virgin,
        raft_loc=seen_from(hello.raft_loc, address),
        version=hello.version,
        address=address,
        reads=hello.reads,
        is_founder=is_founder,
        is_other_founder=is_other_founder,
        token_id=hello.token_id,
        token_nonce=hello.token_nonce,
        claim=hello.claim,
        is_calm=hello.calm,
        is_mute=hello.mute,
        is_compacting=hello.compacting,
        settings=tuple(hello.settings.items()),
        limits=hello.limits,
        own_keys=hello.own_keys,
        instance=hello.instance,
    )


def id_order(node: str) -> tuple[int, str]:
    """Return the sort key for node ids; of two nodes, the one with the greater id dials."""
    return len(node), node


def is_newer_kept(
    our_node: str, peer_node: str, newer: tuple[int, bool], older: tuple[int, bool]
) -> bool:
    """Return whether to keep the newer of two connections between the same two nodes.

    *newer* and *older* are pairs of (sequence number of the connection on this node, whether this
    node dialed it). If one side dialed both, keep the later one: that side dials again only after
    it has lost the first. If each side dialed one, keep the one dialed by the node with the greater
    id, so that both sides decide alike.
    """
    if newer[1] == older[1]:
        return newer[0] > older[0]
    return newer[1] == (id_order(our_node) > id_order(peer_node))
