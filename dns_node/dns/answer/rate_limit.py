"""Response rate limiting (RRL) of UDP replies, per client netblock.

A spoofed query directs our answer at a victim.  Answers are therefore counted per account, which is
a netblock, a kind of answer and a name (`Sections.subject`).  Nonexistent names, synthesized names
and names below a zone cut are counted under the zone's name, because an attacker can make up any
number of them.  Each account has a token bucket that holds one second's worth of answers (GCRA,
ITU-T I.371).  When the bucket is empty, answers are dropped, except that one in *slip* is replaced
by the short reply of `respond.respond_limited`, so that real clients can retry.

An attacker who asks for many different names stays below these limits.  Each netblock therefore has
one more account, for amplification: the octets by which replies exceed their queries.  A busy
resolver asks for many names too, so every reply over this limit is replaced rather than dropped,
unless the replacement is longer than the query.

The accounts are 64-bit cells in the memory block that all workers share, so the limits apply to the
whole node.  The bits of a cell are:

- 0-39: the time when the bucket will be full again, in microseconds, modulo 2^40.
- 40-42: the number of limited answers, modulo *slip*.
- 43: whether an answer was limited since the bucket was last full.
- 44-63: the account's tag.

An account is identified by the SipHash-2-4, under the block's key, of the address size u8, the
netblock, the kind u8 and the subject.  The low 15 bits select one of 32,768 rows of eight cells,
and the high 20 bits are the tag.  If a row is full, the account with the fullest bucket is evicted.
Python has no compare-and-swap, so it compares a cell right before it writes it.  If two workers do
that at the same instant, only the native data path counts both answers.

The resolver's limit on questions that end without an answer (`service.admission`) keeps its
accounts here too, with the kinds `FRUITLESS` and `FRUITLESS_KNOWN`.
"""

import enum
from typing import Final

import msgspec
from siphash24 import siphash24

from dns_node.config.protection import RateLimit
from dns_node.dns.answer.access import Networks
from dns_node.dns.answer.block_layout import CELLS
from dns_node.dns.answer.shared_block import Notice, SharedBlock
from dns_node.wire.netblock import netblock
from dns_node.wire.rrset import WireName

CELLS_PER_ROW: Final = 8
WINDOW_US: Final = 1_000_000
"""The capacity of a bucket, expressed as the time it takes to refill completely."""

LACK_US_MAX: Final = 2 * WINDOW_US
"""Largest plausible deficit of a token bucket, that is, the time until it is full again.  A larger
value means that the refill time has passed and wrapped around, so the bucket is full.  The limit
exceeds the capacity because a worker's clock reading may be older than that of the worker that last
updated the cell."""

OWED_US_MAX: Final = 3 * WINDOW_US // 2
"""Maximum deficit of an overdrawn bucket (see `debit`).  Must be well below `LACK_US_MAX`."""

ECHO_PORTS: Final = frozenset((7, 13, 17, 19, 37, 53))
"""Ports of services that reply to any datagram. An error reply sent there may come back as a query
and start an endless loop (CVE-2024-2169), so errors to these ports are limited to one per
second."""

_GOLDEN_RATIO: Final = 0x9E37_79B9_7F4A_7C15
"""The multiplier of Fibonacci hashing. It scrambles a view's number, so that the accounts of
different views are spread over the rows of the table."""

_TIME_BITS: Final = (1 << 40) - 1
_IS_LIMITED: Final = 1 << 43
_ROWS: Final = CELLS // CELLS_PER_ROW


class Kind(enum.IntEnum):
    """The categories of replies. Each is rate limited separately."""

    ANSWER = 0
    NODATA = 1
    NXDOMAIN = 2
    REFERRAL = 3
    ERROR = 4
    ECHO = 5
    OCTETS = 6
    """The amplification account: octets by which replies of any kind exceed their queries."""
    FRUITLESS = 7
    FRUITLESS_KNOWN = 8


class Verdict(enum.IntEnum):
    """The rate limiter's decision: SEND the answer, SLIP (send the reply of `respond_limited`
    instead), or DROP it.  NOTE means that the answer is over the limit, but is sent because limits
    are only logged."""

    SEND = 0
    SLIP = 1
    DROP = 2
    NOTE = 3


_SEND: Final = Verdict.SEND
_ERROR: Final = Kind.ERROR


class RateLimiter:
    """Applies response rate limiting to the answers of one worker."""

    def __init__(self, block: SharedBlock, limits: RateLimit):
        self._block = block
        self.use(limits)

    def use(self, limits: RateLimit) -> None:
        """Apply *limits* from now on."""
        self.limits, self._exempt = limits, Networks(limits.exempt)

    def accounts_of(self, address: str) -> Accounts:
        """Return the accounts that the UDP answers to *address* are charged to."""
        limits = self.limits
        if limits.mode == "off" or self._exempt.lists(address):
            return Accounts(self._block, limits)
        block = netblock(address, limits.ipv4_prefix, limits.ipv6_prefix)
        amplification = hash_account(self._block.hash_key, block, Kind.OCTETS, b"\0")
        return Accounts(self._block, limits, block, amplification)


class Accounts(msgspec.Struct, frozen=True):
    """The accounts of the clients in *netblock*, which is empty if they are exempt. They are for
    queries without a valid cookie. Times come from a monotonic clock that all workers share."""

    block: SharedBlock
    limits: RateLimit
    netblock: bytes = b""
    amplification: int = 0

    def evaluate(
        self, port: int, kind: Kind, subject: WireName, now_us: int, view_number: int = 0
    ) -> Verdict:
        """Return the verdict for an answer to *port*. Each *view_number* has separate accounts.
        Errors are never slipped: they are either sent or dropped."""
        limits = self.limits
        rate_per_s, slip = limits.answers_per_s, limits.slip
        if kind is _ERROR:
            rate_per_s, slip = limits.errors_per_s, 0
            if port in ECHO_PORTS:
                kind, rate_per_s = Kind.ECHO, 1
        if not rate_per_s or not self.netblock:
            return _SEND
        account = hash_account(self.block.hash_key, self.netblock, kind, subject)
        if view_number:
            account ^= view_number * _GOLDEN_RATIO % (1 << 64)
        verdict, is_first = charge(self.block.cells, account, now_us, WINDOW_US // rate_per_s, slip)
        return verdict and self._note(verdict, is_first, kind, subject)

    def evaluate_octets(self, excess_octets: int, has_cookie: bool, now_us: int) -> Verdict:
        """Apply the amplification limit to a reply that is *excess_octets* longer than its query.

        Call this only for replies that `evaluate` has passed or that are exempt from it.  Every
        reply over the limit is slipped (replaced by a short reply that makes the client retry).
        With *has_cookie* the replacement may be longer than the query, so only one in *slip* is
        slipped and the others are dropped.
        """
        limits = self.limits
        if excess_octets <= 0 or not limits.octets_per_s or not self.netblock:
            return _SEND
        # A reply that exceeds the bucket's capacity costs one full bucket.
        cost_us = min(excess_octets * WINDOW_US // limits.octets_per_s, WINDOW_US)
        slip = limits.slip if has_cookie else min(limits.slip, 1)
        verdict, is_first = charge(self.block.cells, self.amplification, now_us, cost_us, slip)
        return verdict and self._note(verdict, is_first, Kind.OCTETS, b"\0")

    def _note(self, verdict: Verdict, is_first: bool, kind: Kind, subject: WireName) -> Verdict:
        """Report the first answer over a limit, and return the verdict that the mode allows."""
        is_only_logged = self.limits.mode == "log"
        if is_first:
            self.block.put_notice(Notice(kind, is_only_logged, self.netblock, subject))
        return Verdict.NOTE if is_only_logged else verdict


def hash_account(hash_key: bytes, block: bytes, kind: Kind, subject: WireName) -> int:
    """Return the 64-bit hash that identifies the rate limiting account for answers of *kind* about
    the name *subject* to the netblock *block*."""
    octets = b"%c%b%c%b" % (len(block), block, kind, subject)
    return int.from_bytes(siphash24(octets, key=hash_key).digest(), "little")


def charge(
    cells: memoryview[int], account: int, now_us: int, cost_us: int, slip: int
) -> tuple[Verdict, bool]:
    """Charge *cost_us* of refill time to the bucket of *account*.  Return SEND, SLIP or DROP, and
    whether this is the first limited answer since the bucket was last full."""
    while True:
        place, found, cell, missing_us = _find(cells, account, now_us)
        if missing_us + cost_us <= WINDOW_US:
            verdict, is_first = _SEND, False
            cell = cell & ~_TIME_BITS | (now_us + missing_us + cost_us) & _TIME_BITS
        else:
            is_first, number = not cell & _IS_LIMITED, cell >> 40 & 7
            is_replaced = slip == 1 or (slip > 1 and not number)
            verdict = Verdict.SLIP if is_replaced else Verdict.DROP
            if slip > 1:
                cell = cell & ~(7 << 40) | (number + 1) % slip << 40
            cell |= _IS_LIMITED
        # A worker that was preempted meanwhile would undo all that the others have counted.
        if cells[place] == found:
            cells[place] = cell
            return verdict, is_first


def is_empty(cells: memoryview[int], account: int, now_us: int, rate_per_s: int) -> bool:
    """Return whether the bucket of *account* is empty, without charging it."""
    *_, missing_us = _find(cells, account, now_us)
    return missing_us + WINDOW_US // rate_per_s > WINDOW_US


def debit(cells: memoryview[int], account: int, now_us: int, rate_per_s: int) -> bool:
    """Charge the bucket of *account* for an event that has already happened; it may be overdrawn by
    up to half its capacity.  Return whether the bucket is now empty for the first time since it was
    last full."""
    place, _, cell, missing_us = _find(cells, account, now_us)
    each_us = WINDOW_US // rate_per_s
    missing_us = min(missing_us + each_us, OWED_US_MAX)
    cell = cell & ~_TIME_BITS | (now_us + missing_us) & _TIME_BITS
    is_first = missing_us + each_us > WINDOW_US and not cell & _IS_LIMITED
    cells[place] = cell | _IS_LIMITED if is_first else cell
    return is_first


def _find(cells: memoryview[int], account: int, now_us: int) -> tuple[int, int, int, int]:
    """Return the index of the cell for *account*, the value found there, the account's value, and
    the bucket's deficit in microseconds.  An unknown account gets a full bucket and the cell to
    overwrite."""
    tag = account >> 44
    row = account % _ROWS * CELLS_PER_ROW
    now_us &= _TIME_BITS
    found = list(cells[row : row + CELLS_PER_ROW])
    for cell in found:
        if cell >> 44 == tag and 0 < (missing_us := (cell - now_us) & _TIME_BITS) <= LACK_US_MAX:
            return row + found.index(cell), cell, cell, missing_us
    oldest, least_us = 0, LACK_US_MAX + 1
    for cell in found:
        missing_us = (cell - now_us) & _TIME_BITS
        if not 0 < missing_us <= LACK_US_MAX:  # The refill time has passed: the bucket is full.
            oldest = cell
            break
        if missing_us < least_us:
            oldest, least_us = cell, missing_us
    return row + found.index(oldest), oldest, tag << 44, 0
