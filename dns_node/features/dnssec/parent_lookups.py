"""Asks parents for the DS records of many zones, without waiting for a dead parent each time."""

from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from typing import Final

from dns_node.features.dnssec.commands import find_parent_ds
from dns_node.features.dnssec.hosted_parent import find_cut
from dns_node.service.keys.parent_ds import ParentDs, ask_parent
from dns_node.service.node import NodeApi
from dns_node.service.own_lookups import find_parent_servers, is_private
from dns_node.system.threads import run_in_pool
from dns_node.wire.names import ROOT, name_text, parent
from dns_node.wire.rrset import WireName

LOOKUPS_MAX: Final = 4
"""Maximum number of zones whose parents a task asks at once; each takes one of the reactor's
threads."""
REMEMBERED_S: Final = 60.0
"""How long the servers and the failures of parents are remembered."""


class ParentLookups:
    """Looks up DS records. A parent that has failed for `LOOKUPS_MAX` zones in a row is left alone
    for a while. *seconds* is a monotonic clock."""

    def __init__(self, seconds: Callable[[], float], api: NodeApi):
        self._seconds, self._api = seconds, api
        self._servers: dict[WireName, dict[str, list[str]]] = {}
        self._failures = Counter[WireName]()
        self._problems: dict[WireName, ParentDs] = {}
        self._until_s = 0.0

    async def ask(self, apex: WireName, *, is_sample: bool = False) -> ParentDs:
        """Return the DS records of the zone at *apex*. With *is_sample*, one server's reply is
        enough; that is much cheaper, but no step of a rollover may rely on it."""
        if self._seconds() >= self._until_s:
            self._servers, self._failures, self._problems = {}, Counter(), {}
            self._until_s = self._seconds() + REMEMBERED_S
        above = ROOT if apex == ROOT else parent(apex)
        if self._failures[above] >= LOOKUPS_MAX:
            return self._problems[above]
        try:
            found = await self._sample(apex, above) if is_sample else None
            found = found or await find_parent_ds(self._api, apex)
        except Exception as error:  # The zone's alarm reports it.
            found = ParentDs(problem=repr(error))
        self._failures[above] = self._failures[above] + 1 if found.problem else 0
        self._problems[above] = found
        return found

    async def _sample(self, apex: WireName, above: WireName) -> ParentDs | None:
        api = self._api
        cut = find_cut(api.store.shared_snapshot(), apex)
        if is_private(api, apex) or (cut and cut.is_managed):
            return None
        if above not in self._servers:
            with suppress(LookupError):
                self._servers[above] = await find_parent_servers(api, apex)
        if not (servers := self._servers.get(above)):
            return None
        one, name = dict([api.rng.choice(list(servers.items()))]), name_text(apex)
        found = await run_in_pool(api.reactor, ask_parent, api.world, name, one, api.sources)
        return None if found.problem else found
