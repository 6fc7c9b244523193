"""The rows of the tables that only Python reads, and the snapshot interface for evaluating
commands.

Values are these structs in msgpack (`history` has its own module). The keys are:

- `operations`: the 16-octet id
- `recorded`: the log index u64
- `members`: ``m`` + node id
- `tokens`: ``t`` + public key
- `dead`: the zone id u32
- `retired`: as in `zones`
- `kv`: ``k`` + key (UTF-8), ``s`` + name for a cluster setting, ``e`` + name for an entry of a
  list setting, ``z`` + name for an access list
- `notes`: as in `kv`, for the keys that begin with `NOTE_PREFIX`
- `secrets`: ``s`` + name for a sealed text, ``k`` for the keyring, ``a`` + name for an account
- `stages`: length u8 + stage name; for a slice, followed by its number u32
"""

import struct
from collections.abc import Iterable, Iterator
from functools import lru_cache
from typing import Final, Protocol

import msgspec

from dns_node.config.private_zones import PRIVACY, Privacy
from dns_node.dns.zone.snapshot import Tally, ZoneHeader, ZoneSnapshot
from dns_node.store.domain_sets import SET_ROW_PREFIX
from dns_node.store.entry_lists import MARK, EntryList, is_row
from dns_node.store.history import HistoryRow
from dns_node.store.item_edits import ID_PREFIX
from dns_node.store.setting_entries import ACCESS_PREFIX
from dns_node.wire.rrset import WireName

KEY_OCTETS_MAX = 500
VALUE_OCTETS_MAX = 65_536
STAGE_OCTETS_MAX = 64

NOTE_PREFIX: Final = "powerdns "
"""Prefix of the keys of notes: comments, disabled records, and attributes for the PowerDNS API."""
NOTES_TABLE_SINCE: Final = 5
"""The first schema that keeps notes in the table `notes`. Older schemas keep them in `kv`."""


class Member(msgspec.Struct, frozen=True, array_like=True):
    """One member: its configured id, the fingerprint of its key ('' until it first connects), its
    role (``voter``, ``learner``, ``edge`` or ``leaving``), the address of its raft port
    ('host:port'), and the public key of its join token (b'' for a founder or a reusable token)."""

    node: str
    fingerprint: str
    role: str
    raft_loc: str
    token: bytes = b""


class TokenRow(msgspec.Struct, frozen=True, array_like=True):
    """A join token, which expires at *expires_at_ms* (cluster time; 0: never).

    It admits one node, or any number if *is_reusable*. If set, *role* restricts it to nodes of that
    role, and *networks* to nodes that connect from those networks.
    """

    expires_at_ms: int
    is_reusable: bool = False
    role: str = ""
    networks: tuple[str, ...] = ()


class Keyring(msgspec.Struct, frozen=True, array_like=True):
    """Describes the cluster's secret keys. *voters* is the id of the current key that only voters
    hold, and *members* the id of the current key that other members hold too.

    *sealed* contains the members' key and the earlier voters' keys, encrypted with the current
    voters' key. *stale* lists the members (id, role) that were removed after they had received
    keys; if there are any, the keys have to be renewed. *is_exported* says whether the voters' key
    was exported, and *was_exported* whether an earlier one was.
    """

    voters: str
    members: str
    sealed: str
    stale: tuple[tuple[str, str], ...] = ()
    is_exported: bool = False
    was_exported: bool = False

    @property
    def is_ever_exported(self) -> bool:
        """Whether any voters' key was exported. Until then, backups contain the current one."""
        return self.is_exported or self.was_exported


SESSION_DETAILS_SINCE: Final = 21
"""The first schema whose sessions have more than two fields."""


class LoginSession(msgspec.Struct, frozen=True, array_like=True):
    """A browser session: the SHA-256 of its cookie (hexadecimal), and the Unix times of its expiry,
    its start and its last recorded use (0 if unknown). *address* is the client's at that use."""

    cookie_hash: str
    until_ms: int
    began_ms: int = 0
    used_ms: int = 0
    address: str = ""
    browser: str = ""


class StoredLink(msgspec.Struct, frozen=True, array_like=True):
    """An unused invitation or reset link: the SHA-256 of its code (hexadecimal), its expiry (Unix
    time), and the credentials that it resets."""

    code_hash: str
    until_ms: int
    resets_password: bool = False
    resets_totp: bool = False


OF_PROVIDER: Final = "openid "
"""The prefix of `AccountRow.identity` if the owner logs in through the identity provider."""


class AccountRow(msgspec.Struct, frozen=True, array_like=True):
    """A program or a person that may use the node's interfaces.

    *token_hash* is the SHA-256 of its token (hexadecimal; '' for none), *rules* are its rights
    (`access.rules`), and *made_by* is its creator. *password* is the argon2id hash, '' for none.
    With *has_totp*, a login also needs a one-time password, whose secret is named by `totp_secret`.
    *totp_step* is the time step of the last accepted one-time password, which can't be reused (RFC
    6238 section 5.2). *identity* is random, and distinguishes the account from a later one with the
    same name.
    """

    token_hash: str
    rules: tuple[str, ...]
    made_by: str = ""
    password: str = ""
    has_totp: bool = False
    totp_step: int = 0
    sessions: tuple[LoginSession, ...] = ()
    identity: str = ""
    links: tuple[StoredLink, ...] = ()


def totp_secret(account: str) -> str:
    """Return the name of the secret with which *account* makes one-time passwords."""
    return f"totp {account}"


class OperationRow(msgspec.Struct, frozen=True, array_like=True):
    """The recorded outcome of one operation id (encoded), and the log entry that it came from."""

    index: int
    outcome: bytes


class TaggedOperationRow(OperationRow, frozen=True):
    """An `OperationRow` as it is read. From schema 13 on, a DNS UPDATE writes the extra field."""

    is_update: bool = False


class Recorded(msgspec.Struct, frozen=True, array_like=True):
    """The ids of the operations whose outcomes were recorded by one log entry. *total* is the
    number of outcomes recorded by that entry and all earlier ones."""

    total: int
    operation_ids: tuple[bytes, ...]


class DeadZone(msgspec.Struct, frozen=True, array_like=True):
    """Describes the contents of a deleted or replaced zone, which are still stored under their old
    zone id but are no longer served.

    *header*, if set, is the last header with which they were served at *apex*; UNDO can then
    restore them until the history row of *revision* is trimmed. Without a header, they are garbage.
    """

    revision: int
    apex: WireName = b""
    header: ZoneHeader | None = None


class StageHeader(msgspec.Struct, frozen=True, array_like=True):
    """The header of a stage: a large command or a set of zone rows that is uploaded over several
    log entries.

    *slices* is the number of pieces uploaded. Zone rows are stored under *zone_id*, which is not
    served yet. *shadow_zone_id* (0: none) holds a second copy, which becomes the record of a zone
    file's last import. *tally* has the counts and digest of either copy. *first* and *last* are the
    owner keys of the first and the last row.
    """

    slices: int = 0
    zone_id: int = 0
    shadow_zone_id: int = 0
    tally: Tally = Tally()
    first: bytes = b""
    last: bytes = b""


class Meta(msgspec.Struct, frozen=True):
    """The global state of the store: its *schema*, the *revision* of its last change, the last
    applied log entry, the 32-octet set *digest*, and the cluster's uuid ('' before it is formed).

    *history_horizon* is the first revision that is kept. *operations_horizon* is the last log entry
    whose outcomes may be forgotten.
    """

    schema: int
    revision: int
    applied_index: int
    applied_term: int
    next_zone_id: int
    history_horizon: int
    operations_horizon: int
    digest: bytes
    cluster_uuid: str


class StoreSnapshot(ZoneSnapshot, Protocol):
    """Extends `ZoneSnapshot` with the other store reads that are needed to evaluate a command."""

    def node_row_octets(self, zone_id: int, owner: WireName) -> int:
        """Return the size of the row at *owner*, 0 when there is none."""
        ...

    def values(self, beginning: str = "") -> Iterator[tuple[str, str]]:
        """Yield (key, value) from the key-value store, for the keys with the prefix *beginning*."""
        ...

    def meta(self) -> Meta:
        """Return the store's global state: its schema, revision, applied index and digest, and how
        far back history and operation outcomes are kept."""
        ...

    def operation(self, operation_id: bytes) -> bytes | None:
        """Return the encoded outcome that was recorded for *operation_id* (parse it with
        `dns_node.cluster.operations.command.parse_outcome`)."""
        ...

    def history(self, revision: int) -> HistoryRow | None:
        """Return the history row of *revision*, None when it is trimmed or in the future."""
        ...

    def retired_serial(self, apex: WireName) -> int | None:
        """Return the last serial of the zone that used to be at *apex*."""
        ...

    def dead_zone(self, zone_id: int) -> DeadZone | None:
        """Return the row that describes the deleted or replaced zone contents under *zone_id*, or
        None if they can no longer be restored."""
        ...

    def stage(self, stage: bytes) -> StageHeader | None:
        """Return the header of the upload named *stage*, or None if there is none. A stage holds a
        command or a set of rows that is too large for one log entry."""
        ...

    def stage_slice(self, stage: bytes, number: int) -> bytes | None:
        """Return piece *number* of the large command that is uploaded under the name *stage*, or
        None if it is missing."""
        ...

    def members(self) -> Iterable[Member]:
        """Return the members, ordered by id."""
        ...

    def member(self, node: str) -> Member | None:
        """Return the member with this id."""
        ...

    def keyring(self) -> Keyring | None:
        """Return the cluster's keyring, None before there is one."""
        ...

    def secret(self, name: str) -> str | None:
        """Return the secret *name* in encrypted (sealed) form, or None if there is no such
        secret."""
        ...

    def secrets(self, prefix: str = "", skipped: str = "") -> Iterable[tuple[str, str]]:
        """Return (name, sealed text) of all secrets, ordered by name."""
        ...

    def account(self, name: str) -> AccountRow | None:
        """Return the account *name*, None when there is no such account."""
        ...

    def setting(self, name: str) -> str | None:
        """Return the value of a cluster setting as JSON, None when it has its default."""
        ...

    def entry_list(self, name: str) -> EntryList:
        """Return the list setting *name*, whose entries must be rows in this store."""
        ...

    def privacy(self) -> Privacy:
        """Return the names that are recorded as private."""
        ...

    def settings(self) -> Iterable[tuple[str, str]]:
        """Return (name, JSON) of the cluster settings that don't have their defaults."""
        ...

    def token(self, token: bytes) -> TokenRow | None:
        """Return the row of the join token whose public key is *token*, None when it is unknown."""
        ...

    def tokens(self) -> Iterable[tuple[bytes, TokenRow]]:
        """Return (public key, row) for all join tokens, ordered by public key."""
        ...


def compose_row(row: msgspec.Struct) -> bytes:
    """Encode *row* as msgpack for storage."""
    if isinstance(row, AccountRow) and not row.links:  # Older members must store the same octets.
        return _encoder.encode(msgspec.structs.astuple(row)[:-1])
    if isinstance(row, Keyring) and not row.was_exported:
        return _encoder.encode(msgspec.structs.astuple(row)[:-1])
    return _encoder.encode(row)


def parse_operation(value: bytes) -> TaggedOperationRow:
    """Decode the stored outcome of a command."""
    return _operation.decode(value)


def parse_recorded(value: bytes) -> Recorded:
    """Decode the list of operation ids whose outcomes one log entry has stored."""
    return _recorded.decode(value)


@lru_cache(maxsize=64)
def parse_member(value: bytes) -> Member:
    """Decode a row of the member table."""
    return _member.decode(value)


def compose_token(row: TokenRow) -> bytes:
    """Return the value of a row of table `tokens`: the expiry as u64, followed by the whole row in
    msgpack only if any other field differs from its default."""
    expires_at_ms = compose_u64(row.expires_at_ms)
    is_plain = row == TokenRow(row.expires_at_ms)
    return expires_at_ms if is_plain else expires_at_ms + compose_row(row)


def parse_token(value: bytes) -> TokenRow:
    """Decode the stored expiry and restrictions of a join token."""
    end = _U64.size
    return _token.decode(value[end:]) if len(value) > end else TokenRow(parse_u64(value))


def parse_keyring(value: bytes) -> Keyring:
    """Decode the row that describes the cluster's encryption keys."""
    return _keyring.decode(value)


def parse_account(value: bytes) -> AccountRow:
    """Decode a stored account."""
    return _account.decode(value)


def parse_dead(value: bytes) -> DeadZone:
    """Decode a row of the table `dead`, which describes the contents of a deleted or replaced
    zone."""
    return _dead.decode(value)


def parse_stage(value: bytes) -> StageHeader:
    """Decode the header of a stage, an upload that spans several log entries."""
    return _stage.decode(value)


def notes_table(schema: int) -> str:
    """Return the name of the table that holds the notes in a store of *schema*."""
    return "notes" if schema >= NOTES_TABLE_SINCE else "kv"


def compose_key(key: str) -> bytes:
    """Return the key of table `kv` or `notes`; *key* has at most 500 octets in UTF-8."""
    octets = b"k" + key.encode()
    assert len(octets) <= KEY_OCTETS_MAX + 1
    return octets


def compose_setting_key(name: str) -> bytes:
    """Return the LMDB key for the cluster setting *name*."""
    if is_row(name):
        setting, _, path = name.partition(MARK)
        return b"e" + name.encode() if path else b"s" + setting.encode()
    if name.startswith(SET_ROW_PREFIX):
        return b"d" + name.encode()
    if name.partition(" ")[0] == PRIVACY:
        return b"p" + name.encode()
    if name.startswith(ID_PREFIX):
        return b"i" + name.encode()
    return (b"z" if name.startswith(ACCESS_PREFIX) else b"s") + name.encode()


def compose_stage_key(stage: bytes, number: int | None = None) -> bytes:
    """Return the LMDB key for the header of the multi-part upload *stage*, or for its part
    *number*."""
    assert 0 < len(stage) <= STAGE_OCTETS_MAX
    key = bytes((len(stage),)) + stage
    return key if number is None else key + compose_u32(number)


def compose_u32(number: int) -> bytes:
    """Return *number* as 4 octets that sort like numbers."""
    return _U32.pack(number)


def compose_u64(number: int) -> bytes:
    """Return *number* as 8 octets that sort like numbers."""
    return _U64.pack(number)


def parse_u64(octets: bytes) -> int:
    """Decode a big-endian, unsigned 64-bit integer."""
    return int(_U64.unpack(octets)[0])


_U32 = struct.Struct("!I")
_U64 = struct.Struct("!Q")
_encoder = msgspec.msgpack.Encoder()
_operation = msgspec.msgpack.Decoder(TaggedOperationRow)
_recorded = msgspec.msgpack.Decoder(Recorded)
_member = msgspec.msgpack.Decoder(Member)
_token = msgspec.msgpack.Decoder(TokenRow)
_keyring = msgspec.msgpack.Decoder(Keyring)
_account = msgspec.msgpack.Decoder(AccountRow)
_dead = msgspec.msgpack.Decoder(DeadZone)
_stage = msgspec.msgpack.Decoder(StageHeader)
