"""Tells the retry of an UPDATE message from a new update with the same octets.

An UPDATE has no operation id, and its message id has only 16 bits. So the ids are derived from the
octets and numbered, and every node can look up the earlier attempts.
"""

from bisect import bisect_left
from collections.abc import Iterator
from hashlib import sha256
from typing import Final

from dns_node.cluster.operations.command import Applied, new_operation_id, parse_outcome
from dns_node.service.changes.update_message import is_in_effect
from dns_node.service.requests.request import Actor, Update
from dns_node.store.rows import StoreSnapshot

UPDATE_PERIOD_MS: Final = 300_000
"""Length of the periods in which attempts are numbered."""
UPDATE_PERIODS: Final = 3
"""Number of periods in which a retry is recognized. The clock of the client may be ahead by as long
as a signature is valid."""
_ATTEMPTS_MAX: Final = 1 << 24
_LAST_INDEX: Final = (1 << 48) - 1


def resolve_update_id(
    snapshot: StoreSnapshot, actor: Actor, update: Update, node: str
) -> bytes | Applied:
    """Return the outcome of *update* if it repeats an update that was applied, or else the
    operation id under which to propose it. *node* is the member that has received it."""
    attempts = _Attempts(snapshot, actor, update)
    for applied in attempts.applied():
        if applied.revision <= update.arrival_revision:
            break
        # The node has not reported this outcome yet, so either it or its client is asking again.
        row = snapshot.history(applied.revision)
        if applied.changed and (row is None or row.node == node):
            return applied
    last, apex = next(attempts.applied(), None), update.apex
    if last is not None and (
        actor.grantors  # Kerberos never signs two messages alike, so this is no new update.
        or (update.may_be_retry and is_in_effect(snapshot, update, dict(last.zones).get(apex)))
    ):
        return Applied(snapshot.revision(), changed=False)
    return attempts.next_id()


class _Attempts:
    """The recent commands for the octets of *update* from *actor*."""

    def __init__(self, snapshot: StoreSnapshot, actor: Actor, update: Update):
        self._snapshot, self._actor, self._update = snapshot, actor, update
        periods = range(update.period, update.period - UPDATE_PERIODS, -1)
        self._counts = {period: self._count(period) for period in periods}

    def applied(self) -> Iterator[Applied]:
        """Yield the outcomes of the commands that were applied, newest first."""
        for period, count in self._counts.items():
            for attempt in reversed(range(count)):
                row = self._snapshot.operation(self._id(period, attempt))
                if row is not None and isinstance(outcome := parse_outcome(row), Applied):
                    yield outcome

    def next_id(self) -> bytes:
        """Return the first id that has no outcome."""
        return self._id(self._update.period, self._counts[self._update.period])

    def _count(self, period: int) -> int:
        def is_unused(attempt: int) -> bool:
            return self._snapshot.operation(self._id(period, attempt)) is None

        return 0 if is_unused(0) else bisect_left(range(_ATTEMPTS_MAX), True, key=is_unused)

    def _id(self, period: int, attempt: int) -> bytes:
        head = f"{self._actor.name}\0{period}\0{attempt}\0".encode()
        # The period determines when this id expires, not the log index as for other ids.
        return new_operation_id(_LAST_INDEX, sha256(head + self._update.octets).digest())
