"""Admission control: limits on concurrent resolutions per worker, per client and per name.

The limits per client and per name apply to the whole node: each worker counts its own questions in
its area of the shared block, and reads the other workers' counts (`answer.shared_block`). Two
workers that admit a question at the same moment may exceed a limit by one.

No client can exhaust a limit for the others:
- A client gets at most as many of a worker's slots as it leaves free.
- When all slots for a name are in use, a client that holds none of them still gets one.
- Clients whose address may be spoofed (UDP without a valid cookie) leave a quarter of a worker's
  slots to the others.

A separate limit applies to *fruitless* questions: those that caused upstream queries and ended
without an answer (NXDOMAIN, NODATA, failure or timeout). They are counted per client and zone cut
in token buckets, as in `answer.rate_limit`. While the bucket is empty, no new names below that cut
are resolved for the client. Clients with a verified address have separate buckets, which spoofed
queries can't drain.

Negative answers are cheap, and a mail server gets hundreds a second from a spam list, whose names
look like those of a flood. Failures take retries and hold slots, so each drains the bucket more.
"""

import enum
from typing import Final

import msgspec

from dns_node.config.recursion import QuestionLimitsSection
from dns_node.dns.answer.block_layout import CLIENTS_AT, NAMES_AT
from dns_node.dns.answer.rate_limit import Kind, debit, hash_account, is_empty
from dns_node.dns.answer.shared_block import Notice, SharedBlock
from dns_node.resolver.question import Question
from dns_node.wire.netblock import netblock
from dns_node.wire.rrset import WireName

IPV4_PREFIX: Final = 32
IPV6_PREFIX: Final = 64
"""IPv6 clients are counted per /64, since a host can use any address of its network."""

FAILURES_PER_S: Final = 100
FAILURE_COST_MAX: Final = 50
"""A client may cause `FAILURES_PER_S` failures in a zone, or more if its limit is so high that one
would count as more than `FAILURE_COST_MAX` negative answers."""

_TABLE_OCTETS: Final = NAMES_AT - CLIENTS_AT


class Excess(enum.Enum):
    """The limit that a question exceeds."""

    WORKER = "worker"
    CLIENT = "client"
    NAME = "name"
    FRUITLESS = "fruitless"


class Admitted(msgspec.Struct, frozen=True, gc=False):
    """The positions of the counters that were incremented for an admitted question, so that
    `Admission.release` can decrement them.

    *client* counts the questions of its client, *name* the questions for its name, and *own* the
    questions of that client for that name. The last two are both in the table of name counters.
    """

    client: int
    name: int
    own: int


class Admission:
    """Admits or rejects a worker's client questions according to *limits*, which may be replaced at
    any time."""

    def __init__(self, block: SharedBlock, limits: QuestionLimitsSection | None = None):
        assert block.worker is not None, "a worker has an area"
        self.limits = limits or QuestionLimitsSection()
        self._block = block
        self._questions = block.questions[block.worker]
        self._clients = block.clients[block.worker]
        self._names = block.names[block.worker]
        self._all_clients = block.clients
        self._all_names = block.names
        # Reset the counts that a previous worker with this number left behind.
        self._questions[0] = 0
        for table in (self._clients, self._names):
            table[:] = memoryview(bytes(_TABLE_OCTETS)).cast("H")

    def __len__(self) -> int:
        """Return the number of questions that this worker is resolving."""
        return self._questions[0]

    def admit(
        self,
        address: str,
        is_known: bool,
        question: Question,
        apex: WireName | None = None,
        now_us: int = 0,
    ) -> Admitted | Excess:
        """Admit and count a question from the client at *address*, or return the limit that it
        exceeds. *is_known* means that the address is verified not to be spoofed.

        *apex* is the zone in which the client's negative answers and failures are rate-limited, or
        None. *now_us* is the time on the clock that all workers share.
        """
        limits, questions = self.limits, self._questions[0]
        questions_max = limits.questions if is_known else limits.questions * 3 // 4 or 1
        if questions >= questions_max:
            return Excess.WORKER
        client = client_of(address)
        slots = self._block.question_slots(client, question.qname, question.qtype)
        admitted = Admitted(*slots)
        per_client = limits.questions_per_client
        if is_known:
            per_client = limits.questions_per_known_client
        client_total = sum([table[admitted.client] for table in self._all_clients])
        if (
            client_total >= per_client
            or self._clients[admitted.client] + questions >= questions_max
        ):
            return Excess.CLIENT
        by_name = sum([table[admitted.name] for table in self._all_names])
        if by_name >= limits.questions_per_name and any(
            table[admitted.own] for table in self._all_names
        ):
            return Excess.NAME
        if apex is not None:
            account, _ = self._account(client, is_known, apex)
            if is_empty(self._block.cells, account, now_us, limits.negative_answers_per_s):
                return Excess.FRUITLESS
        self._count(admitted, 1)
        return admitted

    def release(self, admitted: Admitted) -> None:
        """Free the slots of a question that has finished."""
        self._count(admitted, -1)

    def note_fruitless(
        self, address: str, is_known: bool, apex: WireName, now_us: int, *, is_failure: bool
    ) -> None:
        """Count a question from the client at *address* that caused upstream queries but got no
        answer, against the zone cut *apex*. *is_failure* means that the servers failed."""
        client, block = client_of(address), self._block
        account, kind = self._account(client, is_known, apex)
        rate_per_s = self.limits.negative_answers_per_s
        if is_failure:
            rate_per_s = min(rate_per_s, max(FAILURES_PER_S, rate_per_s // FAILURE_COST_MAX))
        if debit(block.cells, account, now_us, rate_per_s):
            block.put_notice(Notice(kind, False, client, apex))

    def _account(self, client: bytes, is_known: bool, apex: WireName) -> tuple[int, Kind]:
        kind = Kind.FRUITLESS_KNOWN if is_known else Kind.FRUITLESS
        return hash_account(self._block.hash_key, client, kind, apex), kind

    def _count(self, admitted: Admitted, number: int) -> None:
        # The native core updates the same counters, but never while this code runs.
        self._questions[0] += number
        self._clients[admitted.client] += number
        self._names[admitted.name] += number
        self._names[admitted.own] += number


def client_of(address: str) -> bytes:
    """Return the netblock of *address* that the limits count as one client."""
    return netblock(address, IPV4_PREFIX, IPV6_PREFIX)
