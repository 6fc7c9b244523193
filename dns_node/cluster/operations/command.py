"""Commands, their outcomes and their encoding.

Interfaces compose commands, the log replicates them, and applying a command produces its outcome.

The payload of a log entry is ``schema octet + msgpack([Command, …])``: independent commands from
any nodes.  Each command is accepted or rejected as a whole; all are applied in one LMDB
transaction.  In a large entry, the commands are compressed.  From schema 12 on, the payload ends
with its CRC-32.  This module is the only codec of the log.  An unknown schema or operation stops
apply, while the node continues to serve DNS.  Each operation is implemented in its own class (see
`operation`).

The schema is cluster-wide (`RaiseSchema`).  A release that adds an operation, or a field whose
non-default values have an effect, raises `STORE_SCHEMA` and sets the operation's `since`: every
node then rejects the operation until all members can read it.  Alternatively, the new field is
ignored until then (`older_schema`).  The effect of an existing operation may depend on the schema
of the store, never on the release.
"""

import zlib
from collections.abc import Sequence

import msgspec

from dns_node.cluster.operations.comments import PutComments
from dns_node.cluster.operations.conditions import Precondition
from dns_node.cluster.operations.derived import Derived, MarkDerived
from dns_node.cluster.operations.expiry import DropRenewals, Expire, Redact
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.members import (
    DropMember,
    DropTokens,
    FormCluster,
    PutMember,
    PutToken,
    RaiseSchema,
    Trim,
)
from dns_node.cluster.operations.operation import UnknownSchemaError
from dns_node.cluster.operations.overlays import (
    DeriveViews,
    Hide,
    InView,
    PutInOverlay,
    PutPublished,
)
from dns_node.cluster.operations.privacy import KeepPrivate
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.secrets import (
    NoteExport,
    PutAccount,
    PutKeyring,
    PutSecret,
    Reseal,
)
from dns_node.cluster.operations.settings import PutEntries, PutSetting
from dns_node.cluster.operations.staging import PublishRows, RunStaged, StageRows, StageSlice
from dns_node.cluster.operations.tenures import PutTenure
from dns_node.cluster.operations.well_formed import (
    TEXT_OCTETS_MAX,
    U32_MAX,
    has_bad_data,
    is_bad_rrset,
    is_name,
)
from dns_node.cluster.operations.zone_files import ForgetSource, Import
from dns_node.cluster.operations.zones import DropZone, PutSigned, RestoreZone
from dns_node.dns.zone.record_template import ZoneTemplate
from dns_node.store.layout import CHECKSUMS_SINCE, OLDEST_SCHEMA, STORE_SCHEMA
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import NS, SOA

ENTRY_SIZE_OCTETS_MAX = 256 * 1024
LARGE_ENTRY_OCTETS = 16 * 1024
"""Entries of at least this size are compressed.  Zone rows shrink to about a tenth, in less than 1
ms."""
_COMPRESSED = b"\xc1"
"""Marks a compressed entry; no msgpack value begins with this octet."""
_EXPANDED_OCTETS_MAX = 256 * ENTRY_SIZE_OCTETS_MAX
"""Maximum size after decompression.  It is far above any valid entry, and bounds the memory that a
peer's data can use."""
_CHECKSUM_OCTETS = 4
OPERATION_ID_OCTETS = 16
_INDEX_OCTETS = 6


Operation = (
    Add | Remove | Replace | DropZone | RestoreZone | Import | ForgetSource
    | PutKey | DeleteKey | PutComments | Derived | MarkDerived
    | PutSetting
    | PutEntries | KeepPrivate | DeriveViews
    | FormCluster | PutMember | DropMember | PutToken | DropTokens
    | PutSecret | PutKeyring | Reseal | PutAccount | NoteExport | PutTenure
    | PutSigned | InView | Hide | PutInOverlay | PutPublished
    | StageSlice | RunStaged | StageRows | PublishRows | Trim | Expire | DropRenewals | RaiseSchema
    | Redact
)  # fmt: skip


class Command(msgspec.Struct, frozen=True, array_like=True):
    """One atomic change to any number of zones.

    Applying a command must be deterministic, so the proposing node sets all of these:

    - *operation_id* (see `new_operation_id`);
    - *proposed_at_ms*, which is for the history only: no rule depends on it;
    - *serial_floor*, a suggested minimum serial: yyyymmdd01 of the proposer's date;
    - *candidates*, which are templates for zones that may have to be created.

    *interface*, *actor*, *reason* and *node* are recorded in the history. *node* is the member that
    received the change and authenticated the actor; the leader accepts a command only from that
    member.
    """

    operation_id: bytes
    proposed_at_ms: int
    interface: str
    actor: str
    operations: tuple[Operation, ...]
    preconditions: tuple[Precondition, ...] = ()
    candidates: tuple[ZoneTemplate, ...] = ()
    serial_floor: int = 0
    reason: str = ""
    dry_run: bool = False
    node: str = ""
    is_forced: bool = False
    """Allow changes to a zone that was signed elsewhere; its signatures are removed."""


class Applied(msgspec.Struct, frozen=True, array_like=True, tag="done"):
    """The command was applied.

    *revision* is the store's revision afterwards, *zones* has (apex, serial) for each changed zone
    (serial -1: the zone was removed), and *notes* are messages for the user, such as "exists
    already".  If *changed* is false, the command had no effect and the revision did not advance.
    """

    revision: int
    changed: bool
    zones: tuple[tuple[WireName, int], ...] = ()
    notes: tuple[str, ...] = ()


class Rejected(msgspec.Struct, frozen=True, array_like=True, tag="refused"):
    """The command was evaluated and rejected; nothing changed.  *reasons* lists every problem."""

    reasons: tuple[str, ...]


class NotTaken(Rejected, frozen=True, array_like=True, tag="refused"):
    """The command was rejected before evaluation because there is no leader or no capacity, or a
    member needs an upgrade.  A retry may succeed.  This outcome is never stored."""


class Unknown(msgspec.Struct, frozen=True, array_like=True, tag="unknown"):
    """The deadline passed after the command was submitted, so it may still be applied.  Proposing
    it again with the same *operation_id* is safe and returns its outcome."""

    operation_id: bytes
    why: str


class Forgotten(Unknown, frozen=True, array_like=True, tag="unknown"):
    """An unknown outcome: the command is too old for the store to tell whether it was applied."""


Outcome = Applied | Rejected
ProposalOutcome = Applied | Rejected | Unknown


_READS = (
    f"this release reads {STORE_SCHEMA}"
    if OLDEST_SCHEMA == STORE_SCHEMA
    else f"this release reads {OLDEST_SCHEMA} to {STORE_SCHEMA}"
) + "; upgrade this node"


_encoder = msgspec.msgpack.Encoder()
_entry_decoder = msgspec.msgpack.Decoder(tuple[Command, ...])
_command_decoder = msgspec.msgpack.Decoder(Command)
_outcome_decoder = msgspec.msgpack.Decoder(Applied | Rejected)


def new_operation_id(applied_index: int, rng: bytes) -> bytes:
    """Return the id for a new operation on a node that has applied the log up to *applied_index*;
    *rng* is at least 10 random octets.

    The operation can only be applied in a later entry.  The index in the id therefore shows,
    without a clock, whether the stores would still remember the outcome.
    """
    size = OPERATION_ID_OCTETS - _INDEX_OCTETS
    assert len(rng) >= size
    return applied_index.to_bytes(_INDEX_OCTETS, "big") + rng[:size]


def made_at(operation_id: bytes) -> int:
    """Return the log index embedded in *operation_id*: the last entry that the node had applied
    when it created the id (see `new_operation_id`)."""
    return int.from_bytes(operation_id[:_INDEX_OCTETS], "big")


def derived_id(operation_id: bytes, digest: bytes) -> bytes:
    """Return an id for a sub-operation of *operation_id*, using *digest* instead of random
    octets."""
    return new_operation_id(made_at(operation_id), digest)


def needed_schema(command: Command) -> int:
    """Return the oldest schema that supports everything in *command*."""
    needed = max((each.needed_schema() for each in command.operations), default=1)
    for condition in command.preconditions:
        needed = max(needed, condition.since)
    return needed


def find_malformed_value(command: Command) -> str:
    """Describe the first malformed value in *command*, or return '' if there is none."""
    if len(command.operation_id) != OPERATION_ID_OCTETS:
        return f"an operation id has {OPERATION_ID_OCTETS} octets"
    if not 0 <= command.proposed_at_ms < 1 << 63 or not 0 <= command.serial_floor <= U32_MAX:
        return "the time or the serial floor is out of range"
    if len(command.interface.encode()) > TEXT_OCTETS_MAX:
        return "the door's name is too long"
    for template in command.candidates:
        if not is_name(template.apex) or is_bad_rrset(template.soa) or is_bad_rrset(template.ns):
            return "a suggested zone is malformed"
        if (template.soa.rrtype, len(template.soa.rdatas), template.ns.rrtype) != (SOA, 1, NS):
            return "a suggested zone needs one SOA and its NS"
        if has_bad_data(template.apex, template.soa) or has_bad_data(template.apex, template.ns):
            return "the SOA or NS of a suggested zone is malformed"
    for condition in command.preconditions:
        if condition.is_malformed():
            return f"{type(condition).__name__}: malformed"
    for operation in command.operations:
        if fault := operation.validation_error():
            return f"{type(operation).__name__}: {fault}"
    return ""


def compose_entry(commands: Sequence[Command | msgspec.Raw], schema: int = STORE_SCHEMA) -> bytes:
    """Return the payload of one log entry for a cluster at *schema*; a command may be encoded
    already (`compose_command`)."""
    encoded = _encoder.encode(commands)
    if len(encoded) >= LARGE_ENTRY_OCTETS:
        encoded = _COMPRESSED + zlib.compress(encoded, 1)
    payload = bytes((schema,)) + encoded
    return payload + _checksum(payload) if schema >= CHECKSUMS_SINCE else payload


def _checksum(octets: bytes) -> bytes:
    return zlib.crc32(octets).to_bytes(_CHECKSUM_OCTETS)


def is_intact(payload: bytes) -> bool:
    """Return False if the payload of a log entry has a checksum that it does not match."""
    if not payload or not CHECKSUMS_SINCE <= payload[0] <= STORE_SCHEMA:
        return True
    return _checksum(payload[:-_CHECKSUM_OCTETS]) == payload[-_CHECKSUM_OCTETS:]


def parse_entry(payload: bytes) -> tuple[Command, ...]:
    """Return the commands of a log entry.  Raises UnknownSchemaError for anything that this release
    does not know, so that apply stops instead of skipping it."""
    if not payload or not OLDEST_SCHEMA <= payload[0] <= STORE_SCHEMA:
        found = payload[0] if payload else "none"
        raise UnknownSchemaError(f"a log entry of schema {found}: {_READS}")
    encoded = payload[1:-_CHECKSUM_OCTETS] if payload[0] >= CHECKSUMS_SINCE else payload[1:]
    try:
        if encoded.startswith(_COMPRESSED):
            encoded = zlib.decompressobj().decompress(encoded[1:], _EXPANDED_OCTETS_MAX)
        return _entry_decoder.decode(encoded)
    except (msgspec.DecodeError, zlib.error) as error:
        raise UnknownSchemaError(f"a log entry with an unknown operation: {error}") from error


def compose_command(command: Command) -> bytes:
    """Encode *command* as msgpack."""
    return _encoder.encode(command)


def parse_command(octets: bytes) -> Command:
    """Return the command; raises UnknownSchemaError for anything that this release does not
    know."""
    try:
        return _command_decoder.decode(octets)
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
        raise UnknownSchemaError(f"not a command of this release: {error}") from error


def compose_outcome(outcome: Outcome) -> bytes:
    """Encode the *outcome* of a command for storage."""
    return _encoder.encode(outcome)


def parse_outcome(octets: bytes) -> Outcome:
    """Decode the stored outcome of a command."""
    outcome: Outcome = _outcome_decoder.decode(octets)
    return outcome
