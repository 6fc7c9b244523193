"""Access to a node's shared memory: rate limit reports, counters and cookie secrets."""

import struct
from collections.abc import Iterator

import msgspec
from siphash24 import siphash24

from dns_node.dns.answer.block_layout import (
    ADDRESSES_AT,
    AREA_SIZE_OCTETS,
    AREAS_AT,
    CELLS_AT,
    CLIENTS_AT,
    CONNECTIONS_AT,
    FORMAT,
    HEAD,
    NAMES_AT,
    NOTICE_SIZE_OCTETS,
    NOTICES,
    NOTICES_AT,
    OUTAGE_AT,
    QUESTIONS_AT,
    RUNNING_AT,
    SECRETS_AT,
    SECRETS_MAX,
    SLOTS,
    block_size_octets,
    compose_head,
)
from dns_node.dns.answer.cookies import NO_SECRETS, CookieSecrets
from dns_node.wire.rrset import WireName

_SECRET = struct.Struct("<QQ16s")
_NOTICE = struct.Struct("<QBBBB16s")


class TimedSecret(msgspec.Struct, frozen=True, gc=False):
    """A cookie secret and its validity, in Unix time.  It generates cookies from *used_from_s*.
    Its cookies are accepted at any time until *accepted_until_s*, even before *used_from_s*."""

    used_from_s: int
    accepted_until_s: int
    secret: bytes


class Notice(msgspec.Struct, frozen=True, gc=False):
    """A report that rate limiting has started for answers of *kind* about *name* to *netblock* (4
    or 16 octets).  With *is_only_logged*, the answers are still sent."""

    kind: int
    is_only_logged: bool
    netblock: bytes
    name: WireName


class SharedBlock:
    """Access to the shared memory block in a writable *buffer* (an mmap or a bytearray).  *worker*
    is the number of the worker whose area this process writes, or None in the node process."""

    def __init__(self, buffer: bytearray | memoryview | object, worker: int | None = None):
        octets = memoryview(buffer).cast("B")  # type: ignore[arg-type]
        found, self.hash_key = HEAD.unpack_from(octets)
        assert found == FORMAT, "unknown format of the shared memory block"
        self.workers = (len(octets) - AREAS_AT) // AREA_SIZE_OCTETS
        self.running = octets[RUNNING_AT : RUNNING_AT + 8].cast("Q")
        self.octets = octets
        self.cells = octets[CELLS_AT:AREAS_AT].cast("Q")
        self.outage = octets[OUTAGE_AT : OUTAGE_AT + 8].cast("Q")
        self._secrets_version = octets[SECRETS_AT : SECRETS_AT + 8].cast("Q")
        areas = [AREAS_AT + number * AREA_SIZE_OCTETS for number in range(self.workers)]
        self._notice_counts = [octets[at : at + 8].cast("Q") for at in areas]
        self.resolver_starts = [octets[at + 8 : at + 16].cast("Q") for at in areas]
        self._rings = [octets[at + NOTICES_AT : at + CONNECTIONS_AT] for at in areas]
        self.connections = [
            octets[at + CONNECTIONS_AT : at + CONNECTIONS_AT + 8].cast("Q") for at in areas
        ]
        self.addresses = [octets[at + ADDRESSES_AT : at + QUESTIONS_AT].cast("H") for at in areas]
        self.questions = [
            octets[at + QUESTIONS_AT : at + QUESTIONS_AT + 8].cast("Q") for at in areas
        ]
        self.clients = [octets[at + CLIENTS_AT : at + NAMES_AT].cast("H") for at in areas]
        self.names = [octets[at + NAMES_AT : at + AREA_SIZE_OCTETS].cast("H") for at in areas]
        self.worker = worker

    @classmethod
    def private(cls, hash_key: bytes = bytes(16)) -> SharedBlock:
        """Return an unshared block for a single worker."""
        buffer = bytearray(block_size_octets(1))
        head = compose_head(hash_key)
        buffer[: len(head)] = head
        return cls(buffer, 0)

    # ---- notices

    def put_notice(self, notice: Notice) -> None:
        """Write *notice* into this worker's ring buffer, overwriting the oldest entry."""
        assert self.worker is not None
        count, ring = self._notice_counts[self.worker], self._rings[self.worker]
        number = count[0] + 1
        at = number % NOTICES * NOTICE_SIZE_OCTETS
        name_at, end = at + _NOTICE.size, at + NOTICE_SIZE_OCTETS
        block, name = notice.netblock, notice.name
        _NOTICE.pack_into(
            ring, at, 0, notice.kind, notice.is_only_logged, len(block), len(name), block
        )
        ring[name_at:end] = name.ljust(end - name_at, b"\0")
        # Write the number last, so that a reader that sees it sees the complete notice.
        ring[at : at + 8] = number.to_bytes(8, "little")
        count[0] = number

    def notices(self, worker: int, since: int) -> tuple[int, list[Notice]]:
        """Return the total number of rate limit notices that *worker* has written, and the notices
        after number *since* that have not been overwritten yet."""
        last = self._notice_counts[worker][0]
        ring, found = self._rings[worker], []
        for number in range(max(since, last - NOTICES) + 1, last + 1):
            at = number % NOTICES * NOTICE_SIZE_OCTETS
            octets = bytes(ring[at : at + NOTICE_SIZE_OCTETS])
            sequence, kind, is_only_logged, size, name_size, block = _NOTICE.unpack_from(octets)
            if sequence == number == int.from_bytes(ring[at : at + 8], "little"):
                name = octets[_NOTICE.size : _NOTICE.size + name_size]
                found.append(Notice(kind, bool(is_only_logged), block[:size], name))
        return last, found

    # ---- questions

    def question_slots(self, client: bytes, qname: WireName, qtype: int) -> tuple[int, int, int]:
        """Return the indexes of three counters of pending questions.

        The first is for *client* (the 4 or 16 octets of its netblock) in the `clients` table.  The
        other two are in the `names` table: one for the question, one for client and question
        together.  Clients whose hashes collide share a limit.  The hash key is secret, so that an
        attacker can't target a particular client.
        """
        asked = qtype.to_bytes(2, "big") + qname
        octets = (b"\0" + client, b"\1" + asked, b"\2" + client + asked)
        by_client, by_name, own = (
            int.from_bytes(siphash24(each, key=self.hash_key).digest()[:2], "little") % SLOTS
            for each in octets
        )
        return by_client, by_name, own

    # ---- secrets

    @property
    def secrets_version(self) -> int:
        """A number that changes whenever the secrets do."""
        return self._secrets_version[0]

    def put_secrets(self, secrets: tuple[TimedSecret, ...]) -> None:
        """Replace the secrets; at most four."""
        assert len(secrets) <= SECRETS_MAX
        version = self._secrets_version
        version[0] |= 1
        entries = b"".join(
            _SECRET.pack(one.used_from_s, one.accepted_until_s, one.secret) for one in secrets
        )
        at = SECRETS_AT + 8
        octets = len(secrets).to_bytes(8, "little") + entries
        self.octets[at : at + len(octets)] = octets
        version[0] += 1

    def secrets(self) -> tuple[TimedSecret, ...] | None:
        """Return the cookie secrets, or None if a concurrent write is in progress."""
        version = self.secrets_version
        at = SECRETS_AT + 8
        octets = bytes(self.octets[at : at + 8 + SECRETS_MAX * _SECRET.size])
        count = int.from_bytes(octets[:8], "little")
        if version & 1 or version != self.secrets_version or count > SECRETS_MAX:
            return None
        return tuple(
            TimedSecret(*_SECRET.unpack_from(octets, 8 + number * _SECRET.size))
            for number in range(count)
        )


def secrets_at(secrets: tuple[TimedSecret, ...], now_s: int) -> CookieSecrets:
    """Return the secrets that generate and verify cookies at *now_s*.

    Among the unexpired secrets, the most recently activated one generates cookies.  If none is
    active yet, the next to become active is used.
    """
    good = [one for one in secrets if now_s < one.accepted_until_s]
    if not good:
        return NO_SECRETS
    begun = [one for one in good if one.used_from_s <= now_s]
    making = max(begun, key=_used_from_s) if begun else min(good, key=_used_from_s)
    return CookieSecrets(making.secret, tuple(one.secret for one in good if one is not making))


def changes_s(secrets: tuple[TimedSecret, ...]) -> Iterator[int]:
    """Yield the times at which the result of `secrets_at` may change."""
    for one in secrets:
        yield one.used_from_s
        yield one.accepted_until_s


def _used_from_s(secret: TimedSecret) -> int:
    return secret.used_from_s
