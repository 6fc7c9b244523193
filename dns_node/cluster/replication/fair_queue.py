"""A two-level fair queue for commands waiting to be appended to the log.

There is one queue per member and, within it, one per actor (the author of a command). Each command
has a cost, an estimate in octets of the work needed to apply it. The queue that has been served the
least total cost goes next. So a member or actor that submits too many commands, or commands that
are slow to apply, delays only itself.
"""

from collections import deque
from dataclasses import dataclass
from typing import Protocol

OCTETS_MAX = 8 << 20
"""Maximum total cost of the queued commands, as computed by `operations.cost`."""
SHARE_OCTETS = 1 << 20
"""The cost that each member may have queued even when other members have filled the queue."""
ACTORS_PART = 16
"""Each actor may queue a cost of `SHARE_OCTETS` / `ACTORS_PART`, even when other actors on the same
member have used up that member's share."""
REMEMBERED_MAX = 1000
"""Maximum number of members or actors with an empty queue whose served cost is remembered."""


class Waiting(Protocol):
    """An item of the queue."""

    node: str
    actor: str
    load_octets: int


@dataclass(slots=True)
class _Subqueue[Item: Waiting]:
    items: deque[Item] | _QueueSet[Item]
    served_octets: int
    octets: int = 0


class _QueueSet[Item: Waiting]:
    """A set of named queues; the queue that has been served the least goes next."""

    def __init__(self) -> None:
        self.queues: dict[str, _Subqueue[Item]] = {}
        self._served_octets: dict[str, int] = {}
        """The cost served so far to each name whose queue is currently empty."""
        self._level_octets = 0

    def __bool__(self) -> bool:
        return bool(self.queues)

    def octets_of(self, name: str, *names: str) -> int:
        """Return the total cost of the items in the queue *name*; *names* select a nested queue
        within it."""
        queue = self.queues.get(name)
        if queue is None:
            return 0
        if names and not isinstance(queue.items, deque):
            return queue.items.octets_of(*names)
        return queue.octets

    def put(self, item: Item, name: str, *names: str) -> None:
        """Add *item* to the queue *name*; *names* select a nested queue within it."""
        queue = self.queues.get(name)
        if queue is None:
            # A queue accumulates no credit while it is idle.
            served = max(self._served_octets.pop(name, 0), self._level_octets)
            queue = self.queues[name] = _Subqueue(_QueueSet() if names else deque(), served)
        if isinstance(queue.items, deque):
            queue.items.append(item)
        else:
            queue.items.put(item, *names)
        queue.octets += item.load_octets

    def first(self) -> Item:
        """Return the next item without removing it."""
        items = self._next()[1].items
        return items[0] if isinstance(items, deque) else items.first()

    def popleft(self) -> Item:
        """Remove and return the next item."""
        name, queue = self._next()
        item = queue.items.popleft()
        self._level_octets = queue.served_octets
        queue.served_octets += item.load_octets
        queue.octets -= item.load_octets
        if not queue.items:
            del self.queues[name]
            self._remember(name, queue.served_octets)
        return item

    def _next(self) -> tuple[str, _Subqueue[Item]]:
        if len(self.queues) == 1:
            return next(iter(self.queues.items()))
        return min(self.queues.items(), key=lambda pair: pair[1].served_octets)

    def _remember(self, name: str, served_octets: int) -> None:
        self._served_octets[name] = served_octets
        if len(self._served_octets) > REMEMBERED_MAX:
            # Forget the least served half: they gain the least from being forgotten.
            known = sorted(self._served_octets.items(), key=lambda pair: pair[1])
            self._served_octets = dict(known[len(known) // 2 :])


class FairQueue[Item: Waiting]:
    """A queue that is fair between members, and between the actors of each member. Its length is
    the number of queued items."""

    def __init__(self) -> None:
        self._members: _QueueSet[Item] = _QueueSet()
        self.octets = 0
        self.count = 0

    def __len__(self) -> int:
        return self.count

    def is_full_for(self, node: str, actor: str = "") -> bool:
        """Return whether the queue has no room for another command that *actor* submits through the
        member *node*."""
        if self.octets <= OCTETS_MAX or (octets := self._members.octets_of(node)) <= SHARE_OCTETS:
            return False
        own_octets = self._members.octets_of(node, actor)
        return own_octets > SHARE_OCTETS // ACTORS_PART or octets > 2 * OCTETS_MAX

    def put(self, item: Item) -> None:
        """Add *item* to the queue for its member and actor."""
        self._members.put(item, item.node, item.actor)
        self.octets += item.load_octets
        self.count += 1

    def first(self) -> Item:
        """Return the next item without removing it."""
        return self._members.first()

    def take(self) -> Item:
        """Remove and return the next item."""
        item = self._members.popleft()
        self.octets -= item.load_octets
        self.count -= 1
        return item
