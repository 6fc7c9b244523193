"""Turn health check results into verdicts and the addresses to serve.  No I/O.

Each checking node forms its own `Opinion` of a member.  The leader collects their reports, and a
majority of opinions makes a `Verdict`; without a majority, the previous verdict remains.  The
leader sends the verdicts to all voters, so that the next leader can continue from them.
"""

import zlib
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from dns_node.config.address import Address
from dns_node.diagnostics.errors import WireError
from dns_node.dns.zone.pool import Pool
from dns_node.dns.zone.pool_checks import Result, State
from dns_node.features.pools.addresses import (
    Health,
    choose_addresses,
    choose_for_all_views,
    split_by_view,
)
from dns_node.features.pools.stored import StoredPool
from dns_node.wire.rrtypes import AAAA, A

FAILURES: Final = 3
"""Number of consecutive failed checks before a node considers a member down."""
SUCCESSES: Final = 3
"""Number of consecutive successful checks before a node considers a member up."""
RETRY_S: Final = 1.0
"""Interval between the checks that confirm a failure, used instead of the pool's interval."""
REASON_MAX: Final = 500


class Opinion(Struct, frozen=True, array_like=True):
    """The health of a pool member according to one node's checks, unchanged since *since_ms*.

    *reason* says why the last failed check failed. *streak* counts consecutive successes if
    positive, and consecutive failures if negative."""

    state: State = "unknown"
    reason: str = ""
    since_ms: int = 0
    streak: int = 0


class Verdict(Struct, frozen=True, array_like=True):
    """Whether a majority of the checking nodes considers a pool member up, why, and since when."""

    is_up: bool
    reason: str
    since_ms: int


class Ruling(Struct, frozen=True):
    """The state that the leader sends to the voters. *verdicts* are keyed by `key_of`. *owners*
    maps a check target (address and port) to the cluster node that listens there, or to '' if none
    does. A target appears in it only after all cluster nodes were asked about it."""

    verdicts: dict[str, Verdict] = {}
    owners: dict[str, str] = {}


class Question(Struct, frozen=True):
    """A request to another node for a `Report`. The receiver reports which of the check *targets*
    are ports on which it listens itself. A question from the leader also carries its *ruling*."""

    targets: tuple[str, ...] = ()
    ruling: Ruling | None = None


class Report(Struct, frozen=True):
    """A node's health check report, sent in reply to a `Question`.

    *own* lists the queried targets that are this node's ports. *opinions* has its check results,
    keyed by `key_of` (None if it runs no checks). Only the leader sets *verdicts*."""

    own: tuple[str, ...] = ()
    opinions: dict[str, Opinion] | None = None
    verdicts: dict[str, Verdict] | None = None


def parse_report(octets: bytes) -> Report:
    """Parse the report that another node has sent. Raises WireError if it is malformed."""
    try:
        return msgspec.msgpack.decode(octets, type=Report)
    except (msgspec.MsgspecError, UnicodeError, RecursionError) as error:
        raise WireError(f"a malformed report on pools: {error}") from None


def parse_question(octets: bytes) -> Question:
    """Parse the question that another node has sent. Raises WireError if it is malformed."""
    try:
        return msgspec.msgpack.decode(octets, type=Question)
    except (msgspec.MsgspecError, UnicodeError, RecursionError) as error:
        raise WireError(f"a malformed question on pools: {error}") from None


def key_of(name: str, pool: Pool, address: str) -> str:
    """Return the key that identifies a member of the *pool* at *name*.  It includes a checksum of
    the check, so that changing the check discards earlier results."""
    check = pool.check and pool.check.identity
    return f"{name} {address} {zlib.crc32(msgspec.json.encode(check)):x}"


def target_of(pool: Pool, address: str) -> str:
    """Return address and port to which the check of a member of *pool* connects."""
    assert pool.check is not None
    return str(Address(address, pool.check.kind.port))


def note_result(before: Opinion, result: Result, now_ms: int) -> Opinion:
    """Return a member's health state *before*, updated with the *result* of one more check."""
    state: State = "unknown" if before.state == "unable" else before.state
    if result.state == "up":
        streak = min(max(before.streak, 0) + 1, SUCCESSES)
        state = "up" if streak == SUCCESSES else state
    elif result.state == "down":
        streak = max(min(before.streak, 0) - 1, -FAILURES)
        state = "down" if streak == -FAILURES else state
    else:
        streak, state = 0, "unable"
    reason = result.reason or (before.reason if state == "down" else "")
    is_same = state == before.state and before.since_ms
    return Opinion(state, reason, before.since_ms if is_same else now_ms, streak)


def pause_after(opinion: Opinion, interval_s: float) -> float:
    """Return the time from the start of a member's last check to its next one."""
    is_confirming = opinion.streak < 0 and opinion.state != "down"
    return min(RETRY_S, interval_s) if is_confirming else interval_s


def evaluate(before: Verdict | None, opinions: Sequence[Opinion], now_ms: int) -> Verdict | None:
    """Return the verdict on a member, given one opinion from each checking node that has reported
    recently.

    Nodes in the state ``unable`` don't count toward the total; nodes in the state ``unknown`` do.
    Return None if there is no verdict yet, or if no node can check the member.
    """
    voting = [each for each in opinions if each.state != "unable"]
    if not voting:
        return None
    for state in ("up", "down"):
        agreeing = [each for each in voting if each.state == state]
        if 2 * len(agreeing) > len(voting):
            is_up, reasons = state == "up", [each.reason for each in agreeing]
            why = "up" if is_up else max(reasons, key=reasons.count)
            nodes = f"{len(agreeing)} of {len(voting)} node{'s' * (len(voting) > 1)}"
            since_ms = before.since_ms if before and before.is_up == is_up else now_ms
            return Verdict(is_up, f"{why}, from {nodes}", since_ms)
    return before


def evaluate_all(
    keys: Sequence[str], before: Mapping[str, Verdict], reports: Sequence[Report], voters: int,
    now_ms: int,
) -> dict[str, Verdict]:  # fmt: skip
    """Decide by majority whether each pool member in *keys* is up, from the nodes' *reports*. The
    verdicts *before* are kept unless a majority of the *voters* has reported: a leader that has
    just lost contact with the others must not decide alone."""
    if 2 * len(reports) <= voters:
        return {key: before[key] for key in keys if key in before}
    checking = [each.opinions for each in reports if each.opinions is not None]
    found = {
        key: evaluate(before.get(key), [each.get(key, Opinion()) for each in checking], now_ms)
        for key in keys
    }
    return {key: verdict for key, verdict in found.items() if verdict is not None}


def verdicts_on(name: str, pool: Pool, verdicts: Mapping[str, Verdict]) -> dict[str, Verdict]:
    """Return the up/down verdict for each checked member of the *pool* at *name*, by address."""
    keys = {each.address: key_of(name, pool, each.address) for each in pool.checked}
    return {address: verdicts[key] for address, key in keys.items() if key in verdicts}


def health_of(verdicts: Mapping[str, Verdict]) -> Health:
    """Reduce *verdicts* to a mapping from member address to whether that member is up."""
    return {address: verdict.is_up for address, verdict in verdicts.items()}


def find_wanted(stored: StoredPool, verdicts: Mapping[str, Verdict]) -> tuple[str, ...]:
    """Return the addresses that the leader publishes for a pool, given the *verdicts* by
    address."""
    answered, health = stored.answered, health_of(verdicts)

    def choose(part: Pool, rrtype: int) -> Sequence[str]:
        members = [each.address for each in part.checked if each.rrtype == rrtype]
        # After a restart of all nodes, all members may be served because all are down.
        if members and all(each in answered and not health.get(each) for each in members):
            return members
        return choose_addresses(part, rrtype, health, answered)

    return choose_for_all_views(stored.pool, choose)


def find_dead_families(pool: Pool, verdicts: Mapping[str, Verdict]) -> Iterator[str]:
    """Yield each address family (``IPv4``, ``IPv6``) whose members are all down, for the public or
    for any view."""
    health = health_of(verdicts)
    for family, rrtype in (("IPv4", A), ("IPv6", AAAA)):
        for _, part in split_by_view(pool):
            states = [health.get(each.address) for each in part.checked if each.rrtype == rrtype]
            if states and all(state is False for state in states):
                yield family
                break


def explain(stored: StoredPool, wanted: Sequence[str], verdicts: Mapping[str, Verdict]) -> str:
    """Return the reason to record in the history when a pool's addresses change to *wanted*."""
    answered, reasons = stored.answered, []
    dead = list(find_dead_families(stored.pool, verdicts))
    for address in dict.fromkeys((*answered, *wanted)):
        verdict, is_wanted = verdicts.get(address), address in wanted
        family = "IPv6" if ":" in address else "IPv4"
        is_moved = (address in answered) != is_wanted
        if stored.pool.member(address) is None:
            reasons.append(f"{address}: not a member of the pool")
        elif verdict and (family in dead or (is_moved and verdict.is_up == is_wanted)):
            reasons.append(f"{address}: {verdict.reason}")
    reasons[:0] = (f"all {family} members are down, so all are answered" for family in dead)
    return ("; ".join(reasons) or "the pool decides on these records")[:REASON_MAX]


def expire(opinion: Opinion, age_s: float, interval_s: float, now_ms: int) -> Opinion:
    """Return a pool member's health state *opinion*, changed to ``unable`` (this node does not
    vote) if the last check, *age_s* ago, is too old."""
    if age_s <= 3 * interval_s + 15 or opinion.state == "unable":
        return opinion
    return replace(opinion, state="unable", reason="its checks are overdue", since_ms=now_ms)
