"""When a change is tried, and when it is tried again.

A change of a signed zone is signed for one serial, and refused if another change takes that first.
So the changes of a busy zone stand in line.  The first one lets other nodes have their turns
(`rivals`).  Then it is signed on top of the changes that this node has under way, or waits for
them (`signing.under_way`).
"""

from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import replace
from typing import Any, Final
from weakref import WeakValueDictionary

from dns_node.control.answer import Answer, Refused
from dns_node.control.request import Actor, Edits, Options, Request
from dns_node.control.rivals import Rivals
from dns_node.control.signing.under_way import UnderWay
from dns_node.control.tries import find_next_options
from dns_node.control.turns import Turns
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.wire.rrset import WireName
from dns_node.store.reader import LmdbReader

TRIES_MAX: Final = 20
"""For a change of a signed zone, which others may change at the same time."""
SHARED_TRIES: Final = 8
"""So many tries of a change may share a round with other changes.  Later ones stay first in line
until they are made, so that newer changes can't overtake them for ever."""
TURN_WAIT_S: Final = 2.0
"""A new change waits at most this long for others of its signed zone: if they are stuck, it must
not wait for one deadline after the other."""
EDITS_LOOKED_AT: Final = 16
"""To find the zones of a new change.  It may collide once in the zones of later edits."""

Zones = tuple[WireName, ...]
Tried = tuple[Answer | Edits, Zones | None]
"""The answer, or edits that have large zones to sign first.  And the zones that the change was
signed for; None if another try would not help against a refusal."""
Proposed = Callable[[], None]
"""Called as soon as the command is on its way to the log."""


class _Place:
    """The place of a change in the *line* of a zone."""

    def __init__(self, line: Turns):
        self.line = line
        self.is_first = False

    def leave(self) -> None:
        """Let the next change go on, if this one is first."""
        if self.is_first:
            self.is_first = False
            self.line.end()


class Collisions:
    """Tries changes in an order that avoids collisions, and again after one.

    *try_change* makes one try.  *try_on_top* makes one on top of the changes that are *under_way*
    in a zone, or returns None if it can't.  *view()* returns a view for use at once; *clock* is the
    reactor.
    """

    def __init__(
        self,
        try_change: Callable[[Actor, Request, Options, Proposed | None], Awaitable[Tried]],
        try_on_top: Callable[[Actor, Edits, Options, WireName, Proposed], Awaitable[Tried | None]],
        under_way: UnderWay,
        rivals: Rivals,
        view: Callable[[], LmdbReader],
        clock: Any,
    ):
        self._try_change, self._try_on_top = try_change, try_on_top
        self._under_way, self._rivals = under_way, rivals
        self._view, self._clock = view, clock
        self._lines: WeakValueDictionary[Zones, Turns] = WeakValueDictionary()

    async def change(
        self, actor: Actor, request: Request, options: Options
    ) -> tuple[Answer | Edits, Options]:
        """Return what the last try of *request* has come to, and the options of that try."""
        is_any_busy = self._under_way.zones or self._rivals.zones
        zones = self._find_busy(request) if is_any_busy and not options.is_dry_run else ()
        place = None
        try:
            for number in range(TRIES_MAX):
                if zones or number:
                    place = place or self._find_place(zones)
                    if not place.is_first:
                        place.is_first = await place.line.take(None if number else TURN_WAIT_S)
                    may_share = number < SHARED_TRIES and _may_use_up_id(options)
                    found, signed = await self._try_in_line(
                        actor, request, options, zones, place, may_share
                    )
                else:
                    found, signed = await self._try_change(actor, request, options, None)
                if signed is None or not isinstance(found, Refused) or found.is_temporary:
                    break
                # Another change came first, and this one was signed or allowed in vain.
                found, zones = replace(found, is_temporary=True), signed
                if (later := self._find_next_options(options)) is None:
                    break
                options = later
        finally:
            if place is not None:
                place.leave()
        return found, options

    def _find_next_options(self, options: Options) -> Options | None:
        with suppress(StoreError):
            return find_next_options(self._view(), options)
        return None

    def _find_busy(self, request: Request) -> Zones:
        """Return the zones of *request* that have changes under way, or claims."""
        found: Zones = ()
        if isinstance(request, Edits):
            try:
                view, dropped = self._view(), set[WireName]()
                for each in request.operations[:EDITS_LOOKED_AT]:
                    zone = each.find_edited_zone(view, dropped)
                    if zone is None or (apex := zone[0]) in found:
                        continue
                    if apex in self._under_way.zones or apex in self._rivals.zones:
                        found += (apex,)
            except StoreError:
                return ()  # The try reports it.
        return found

    def _find_place(self, zones: Zones) -> _Place:
        """Return a place in the line of the first of *zones*.  Changes without one share a line."""
        if (line := self._lines.get(zones[:1])) is None:
            line = self._lines[zones[:1]] = Turns(self._clock)
        return _Place(line)

    async def _try_in_line(
        self, actor: Actor, request: Request, options: Options, zones: Zones, place: _Place,
        may_share: bool,
    ) -> Tried:  # fmt: skip
        """Make one try at the right moment.  If it *may_share* its round, it leaves its *place* as
        soon as it is proposed."""
        if self._rivals.zones:
            await self._rivals.let_pass(zones)
        if place.is_first and not self._under_way.zones.keys().isdisjoint(zones):
            if may_share and isinstance(request, Edits):
                tried = await self._try_on_top(actor, request, options, zones[0], place.leave)
                if tried is not None:
                    return tried
            await self._under_way.let_pass(zones, TURN_WAIT_S)
            await self._rivals.let_pass(zones)
        return await self._try_change(actor, request, options, place.leave if may_share else None)


def _may_use_up_id(options: Options) -> bool:
    """Return whether a change can be tried again after any refusal."""
    return options.operation is None or options.find_unused_id is not None
