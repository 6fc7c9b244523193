"""Folds many alarms of one kind into a single alarm with a count and examples."""

from collections.abc import Callable, Collection, Hashable, Mapping
from itertools import islice
from math import inf
from typing import Final

from dns_node.diagnostics.alarm_text import AlarmText, summary_of
from dns_node.diagnostics.messages import Hint
from dns_node.service.alarms import AlarmKind, Alarms, Subject

OWN_MAX: Final = 5
"""Maximum number of items with an alarm of their own."""
NAMED_MAX: Final = 20
"""Maximum number of items that the alarm of a group names."""
BURST_S: Final = 60.0
"""An item that fails this soon after another has joined the group probably has the same cause."""


class AlarmGroup[Item: Hashable]:
    """Decides which failing items, such as zones, share the alarm `AlarmKind.group` of *kind*.

    An item never moves into or out of the group while it fails, because that would look like the
    end of an alarm. After a restart, it returns to the alarm that the webhook knows.

    *what* follows the count, as in ``zones don't validate``. *name* returns the detail of an item's
    own subject.
    """

    def __init__(
        self,
        alarms: Alarms,
        kind: AlarmKind,
        what: str,
        name: Callable[[Item], str] = str,
        own_max: int = OWN_MAX,
    ):
        self._kind, self._what, self._name, self._own_max = kind, what, name, own_max
        self._alarms = alarms
        self._own: set[Item] = set()
        self._grouped: set[Item] = set()
        self._joined_s = -inf

    def texts(self, items: Collection[Item], describe: Callable[[Item], str]) -> dict[Subject, str]:
        """Return the alarm texts for all *items* that fail now. Only a few of them are described,
        so there may be very many. The first ones are the examples."""
        failing = set(items)
        self._own &= failing
        self._grouped &= failing
        if new := failing - self._own - self._grouped:
            self._place(new)
        texts = {self._kind.about(self._name(item)): describe(item) for item in self._own}
        if named := list(islice(filter(self._grouped.__contains__, items), NAMED_MAX)):
            texts[self._kind.about_group()] = self._describe(describe(named[0]), named[1:])
        return texts

    def fold(self: AlarmGroup[str], found: Mapping[Subject, str]) -> dict[Subject, str]:
        """Like `texts`, for those of this kind among the alarms *found*. The rest is kept."""
        ours = {each.detail: text for each, text in found.items() if each.kind is self._kind}
        rest = {each: text for each, text in found.items() if each.kind is not self._kind}
        return rest | self.texts(ours, ours.__getitem__)

    def _place(self, new: set[Item]) -> None:
        kind, now_s, lost = self._kind, self._alarms.clock.monotonic(), self._alarms.find_lost()
        if any(group == kind.group != subject for subject, group in lost.items()):
            self._own |= {item for item in new if kind.about(self._name(item)) in lost}
            new = new - self._own
        is_joining = kind.group in lost or (self._grouped and now_s < self._joined_s + BURST_S)
        if is_joining or len(self._own) + len(new) > self._own_max:
            self._grouped |= new
            self._joined_s = now_s
        else:
            self._own |= new

    def _describe(self, example: str, others: list[Item]) -> AlarmText:
        count = len(self._grouped)
        text = AlarmText.of(example)
        if others:
            more = f" and {count - NAMED_MAX:,} more" if count > NAMED_MAX else ""
            text = AlarmText.of(
                f"{count:,} {self._what}. For example: ",
                Hint(str(example), page=summary_of(example)),
                f" (Others: {', '.join(map(self._name, others))}{more})",
            )
        text.items = count
        return text
