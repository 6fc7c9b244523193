"""Progress requests between members: "notify me when you have applied this entry".

The periodic progress reports are frequent enough for log compaction, but would add noticeable
latency for a client that waits until all nodes serve its change.

A member that asks repeatedly is told of every entry for a while, so that it need not ask each time.
"""

from collections.abc import Callable

import msgspec

from dns_node.cluster.operations.codec import NOT_MSGPACK, CodecError
from dns_node.cluster.replication.raft_messages import Number

QUESTION = "applied?"
"""The kind of the frame; its body is the index of the entry.  Any ``status`` frame answers it."""

REPEAT_S = 0.5
"""A question without an answer is asked again after this time."""
SUBSCRIPTION_S = 2 * REPEAT_S
"""The length of a subscription. A member gets one by asking twice within this time."""


class ProgressQuestions:
    """Sends progress requests to other members and answers theirs.

    *ask(node, body)* sends a request, and *answer(node)* sends this node's progress. Both return
    whether the connection accepted the frame.
    """

    def __init__(
        self,
        ask: Callable[[str, bytes], bool],
        answer: Callable[[str], bool],
        seconds: Callable[[], float],
    ):
        self._ask, self._answer, self._seconds = ask, answer, seconds
        self._open: dict[str, float] = {}
        """The time of the outstanding request to each member that has not answered yet."""
        self._askers: dict[str, int] = {}
        self._asked_s: dict[str, float] = {}
        """The time of each member's last question, if it is recent."""
        self._subscribers: set[str] = set()
        self._awaited_until_s = float("-inf")

    def ask(self, index: int, members: list[str]) -> None:
        """Ask *members* to report when they have applied entry *index*. Members with an outstanding
        request are skipped, because concurrent callers usually wait for nearly the same entry."""
        now_s = self._seconds()
        for node in members:
            if now_s - self._open.get(node, -REPEAT_S) >= REPEAT_S:
                self._open[node] = now_s
                self._ask(node, msgspec.msgpack.encode(index))

    def answered(self, node: str, *, is_subscribed: bool = False) -> None:
        """Record that *node* has reported its progress, and whether it will go on doing so."""
        if not is_subscribed:
            self._open.pop(node, None)

    def has_subscriber(self, node: str) -> bool:
        """Return whether *node* is told of every entry."""
        return node in self._subscribers

    def is_entry_awaited(self) -> bool:
        """Return whether a member has recently asked for an entry, and not just for a report."""
        return self._seconds() < self._awaited_until_s

    def take(self, node: str, body: bytes, applied_index: int) -> None:
        """Handle a request from *node*; raises CodecError when it is malformed."""
        try:
            self._askers[node] = msgspec.msgpack.decode(body, type=Number)
        except NOT_MSGPACK as error:
            raise CodecError(f"a malformed question: {error}") from error
        self._expire()
        if node in self._asked_s:
            self._subscribers.add(node)
        self._asked_s[node] = self._seconds()
        if self._askers[node]:
            self._awaited_until_s = self._seconds() + SUBSCRIPTION_S
        if self._askers[node] <= applied_index:
            del self._askers[node]
            self._answer(node)

    def applied(self, applied_index: int) -> None:
        """Answer the subscribers, and all requests for entries up to *applied_index*."""
        self._expire()
        due = [node for node, index in self._askers.items() if index <= applied_index]
        for node in due:
            del self._askers[node]
        for node in sorted(self._subscribers.union(due)):
            self._answer(node)

    def _expire(self) -> None:
        since_s = self._seconds() - SUBSCRIPTION_S
        for node in [node for node in self._asked_s if self._asked_s[node] <= since_s]:
            del self._asked_s[node]
            self._subscribers.discard(node)
