"""Notices that the resolver of this node reaches no server, so that clients' questions fail."""

from collections.abc import Iterable, Mapping
from typing import Any, Final

import msgspec
from twisted.internet.defer import ensureDeferred

from dns_node.control.api import NodeApi
from dns_node.control.workers import Workers
from dns_node.resolver.server_sets import LostServers

UNANSWERED_MIN: Final = 3
"""A machine without the Internet that serves its own zones may be asked for another name now and
then: that is no fault."""

_FAILURES: Final = "upstream_timeouts", "upstream_failures"


def merge(found: Iterable[LostServers]) -> list[LostServers]:
    """Return what the workers have *found* together, each set of servers once."""
    sets: dict[tuple[str, bool, str], LostServers] = {}
    for one in found:
        known = sets.setdefault((one.route, one.are_forwarders, one.view), one)
        if known is not one:
            sets[one.route, one.are_forwarders, one.view] = msgspec.structs.replace(
                known,
                since_s=min(known.since_s, one.since_s),
                unanswered=known.unanswered + one.unanswered,
            )
    return list(sets.values())


def find_problems(found: Iterable[LostServers]) -> dict[str, str]:
    """Return the alarms that follow from what the workers have *found*, by subject."""
    return {
        _subject(lost): (
            f"NOT RESOLVED: {lost}. Clients' questions go unanswered, or are "
            "answered late. Repair the network or the firewall, or correct "
            f"`{'views' if lost.view else 'recursion'}`."
        )
        for lost in merge(found)
        if lost.unanswered >= UNANSWERED_MIN
    }


def _subject(lost: LostServers) -> str:
    servers = lost.route or ("forwarders" if lost.are_forwarders else "root")
    return f"resolver {servers} {lost.view}".rstrip()


class ResolverWatch:
    """Call `look` every few seconds."""

    def __init__(self, api: NodeApi, workers: Workers):
        self._api, self._workers = api, workers
        self._failures = 0
        self._found: list[LostServers] = []
        self._is_busy = False

    @property
    def has_news(self) -> bool:
        """Whether there may be `problems`."""
        return bool(self._found)

    def look(self) -> None:
        """Ask the workers, if queries to servers have failed since the last look."""
        failures = sum(self._workers.totals(_FAILURES).values())
        if not self._api.settings.is_resolving:
            self._found = []
        elif not self._is_busy and (self._found or failures != self._failures):
            self._failures, self._is_busy = failures, True
            ensureDeferred(self._ask()).addBoth(self._asked)

    async def _ask(self) -> None:
        replies: Mapping[int, Any] = await self._api.ask_workers({"verb": "lost servers"})
        if replies:
            rows = [row for reply in replies.values() for row in reply.get("lost", ())]
            self._found = msgspec.convert(rows, list[LostServers])

    def _asked(self, result: Any) -> None:
        self._is_busy = False
        self._api.alarms.note_duty("asking the resolver", getattr(result, "value", None))

    def problems(self) -> dict[str, str]:
        """Return which servers don't answer, by the subject of the alarm."""
        return find_problems(self._found)
