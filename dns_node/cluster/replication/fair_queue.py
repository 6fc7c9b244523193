"""The commands that wait for the log, in one line per member, served in turn, and within it in one
line per actor.  Pure.

A member that hands on more than the log takes, or commands that are slow to apply, delays itself,
and so does an actor: each is served in proportion to what its commands cost.
"""

from collections import deque
from dataclasses import dataclass
from typing import Generic, Protocol, TypeVar

OCTETS_MAX = 8 << 20
"""How much may wait, as `operations.cost` counts it."""
SHARE_OCTETS = 1 << 20
"""How much each member may have waiting even when the others fill the queue."""
ACTORS_PART = 16
"""An actor may have this part of it waiting even when others fill the share of the member."""
REMEMBERED_MAX = 1000
"""So many of those that have nothing waiting are remembered."""


class Waiting(Protocol):
    """An item of the queue."""

    node: str
    actor: str
    load_octets: int


_Item = TypeVar("_Item", bound=Waiting)


@dataclass(slots=True)
class _Line(Generic[_Item]):
    items: "deque[_Item] | _Turns[_Item]"
    served_octets: int
    octets: int = 0


class _Turns(Generic[_Item]):
    """Lines by name; the one that was served least is next."""

    def __init__(self) -> None:
        self.lines: dict[str, _Line[_Item]] = {}
        self._served_octets: dict[str, int] = {}
        """Of those that have nothing waiting."""
        self._level_octets = 0

    def __bool__(self) -> bool:
        return bool(self.lines)

    def octets_of(self, name: str, *names: str) -> int:
        """Return how much waits in the line with this name, or in one within it."""
        line = self.lines.get(name)
        if line is None:
            return 0
        if names and not isinstance(line.items, deque):
            return line.items.octets_of(*names)
        return line.octets

    def put(self, item: _Item, name: str, *names: str) -> None:
        """Add *item* to the line with this name; *names* are those of the lines within it."""
        line = self.lines.get(name)
        if line is None:
            # Nobody saves up turns while it asks for nothing.
            served = max(self._served_octets.pop(name, 0), self._level_octets)
            line = self.lines[name] = _Line(_Turns() if names else deque(), served)
        if isinstance(line.items, deque):
            line.items.append(item)
        else:
            line.items.put(item, *names)
        line.octets += item.load_octets

    def first(self) -> _Item:
        """Return what `popleft` returns next."""
        items = self._next()[1].items
        return items[0] if isinstance(items, deque) else items.first()

    def popleft(self) -> _Item:
        """Remove and return the next item."""
        name, line = self._next()
        item = line.items.popleft()
        self._level_octets = line.served_octets
        line.served_octets += item.load_octets
        line.octets -= item.load_octets
        if not line.items:
            del self.lines[name]
            self._remember(name, line.served_octets)
        return item

    def _next(self) -> tuple[str, _Line[_Item]]:
        if len(self.lines) == 1:
            return next(iter(self.lines.items()))
        return min(self.lines.items(), key=lambda pair: pair[1].served_octets)

    def _remember(self, name: str, served_octets: int) -> None:
        self._served_octets[name] = served_octets
        if len(self._served_octets) > REMEMBERED_MAX:
            # Those that were served least gain least by being forgotten.
            known = sorted(self._served_octets.items(), key=lambda pair: pair[1])
            self._served_octets = dict(known[len(known) // 2 :])


class FairQueue(Generic[_Item]):
    """Its length is the number of items that wait."""

    def __init__(self) -> None:
        self._members: _Turns[_Item] = _Turns()
        self.octets = 0
        self.count = 0

    def __len__(self) -> int:
        return self.count

    def is_full_for(self, node: str, actor: str = "") -> bool:
        """Return whether *actor* at *node* has to wait before it adds anything."""
        if self.octets <= OCTETS_MAX or (octets := self._members.octets_of(node)) <= SHARE_OCTETS:
            return False
        own_octets = self._members.octets_of(node, actor)
        return own_octets > SHARE_OCTETS // ACTORS_PART or octets > 2 * OCTETS_MAX

    def put(self, item: _Item) -> None:
        """Add *item* to the line of its actor at its member."""
        self._members.put(item, item.node, item.actor)
        self.octets += item.load_octets
        self.count += 1

    def first(self) -> _Item:
        """Return what `take` returns next."""
        return self._members.first()

    def take(self) -> _Item:
        """Remove and return the next item."""
        item = self._members.popleft()
        self.octets -= item.load_octets
        self.count -= 1
        return item
