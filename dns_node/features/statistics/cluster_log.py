"""The cluster's query log: enforces its limits on this node, and searches it on all nodes."""

from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any, Final

import msgspec
from twisted.internet.defer import DeferredLock, ensureDeferred

from dns_node.cluster.members.local_member import LocalMember
from dns_node.config.typed_values import for_node
from dns_node.diagnostics.errors import WireError
from dns_node.features.statistics.actions import NOT_CONNECTED
from dns_node.features.statistics.cluster_statistics import MemberStatistics
from dns_node.features.statistics.log_pages import Cursor, Page, merge_results, parse_cursor
from dns_node.features.statistics.messages import parse_message
from dns_node.query_log.ignored_queries import Ignored
from dns_node.query_log.kept_queries import DIRECTORY, delete_log, enforce_limits, list_files
from dns_node.query_log.lines import rotated_files
from dns_node.query_log.query_search import Found, NoFile, Search, search_log
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import never, task
from dns_node.system.threads import run_in_pool

NO_LOG: Final = "it keeps no query log"
NOT_FOR_EDGES: Final = "an edge can't read the queries of other nodes"


class _Answer(msgspec.Struct):
    """A member's reply to a `Search`: the results, or an error message."""

    found: Found | str


class ClusterLog:
    """Each node stores only the queries that it has answered, so a search asks them all."""

    def __init__(self, reactor: Any, api: NodeApi, member: LocalMember):
        self._reactor, self._api = reactor, api
        self._directory = Path(api.launch.node.data_dir) / DIRECTORY
        self._exchange = member.serve_questions("queries", self._answer)
        self._continuing = DeferredLock()

    @task("deleting old queries", interval_s=10.0, has_work=never, follows_settings=True)
    async def limit(self) -> None:
        """Delete the queries that are beyond the limits, or all of them if the log is off."""
        if not self._directory.exists():
            return
        settings = self._api.settings
        delete: Callable[[], None] = partial(delete_log, self._directory)
        if settings.logging.keep_queries:
            delete = partial(
                enforce_limits, self._directory, self._api.store.now_ms() / 1000,
                settings.logging.query_log_days * 86_400, settings.logging.query_log_mib << 20,
                # The log must not be the reason why the node refuses changes.
                2 * settings.limits.disk_reserve_mib << 20,
            )  # fmt: skip
        await run_in_pool(self._reactor, delete)

    async def search(self, search: Search, cursor: Cursor) -> Page:
        """Run *search* on the nodes of *cursor* at the same time, and return the next page."""
        own = self._api.node_id
        searches = {
            node: msgspec.structs.replace(search, node=node, after=position)
            for node, position in cursor.items()
        }
        connected = {member.node for member in self._api.members() if member.is_connected}
        asking = MemberStatistics(
            self._reactor,
            lambda node: self._exchange.ask(node, msgspec.json.encode(searches[node])),
            _parse_answer,
        )
        others = ensureDeferred(asking.gather((connected - {own}) & cursor.keys()))
        answers: dict[str, Found | str] = dict.fromkeys(sorted(cursor), NOT_CONNECTED)
        if own in cursor:
            answers[own] = await self._search_here(searches[own])
        return merge_results(answers | await others, cursor, search.limit)

    async def continue_search(self, search: Search, after: str) -> Page:
        """Return the page at the cursor *after*. Long searches take turns page by page, so that
        together they occupy only one thread of each node."""
        async with self._continuing:
            return await self.search(search, parse_cursor(after, self._api.node_id))

    async def _search_here(self, search: Search) -> Found | str:
        settings = self._api.settings.logging
        ignored = Ignored(settings, self._api.settings.devices)
        try:
            paths: list[Path] | list[str]
            if settings.keep_queries:
                paths = list_files(self._directory)
            elif settings.query_log:
                paths = rotated_files(for_node(settings.query_log, self._api.node_id))
            else:
                return NO_LOG
            return await run_in_pool(
                self._reactor, search_log, paths, search, ignored, clock=self._api.clock
            )
        except (NoFile, OSError) as error:
            return f"it can't read its query log: {error}"

    async def _answer(self, node: str, octets: bytes) -> bytes:
        search = parse_message(Search, octets)
        # An edge may run at an untrusted site.
        is_trusted = any(one.node == node and one.role != "edge" for one in self._api.members())
        found = await self._search_here(search) if is_trusted else NOT_FOR_EDGES
        return msgspec.json.encode(_Answer(found))


def _parse_answer(octets: bytes) -> Found | str:
    found = parse_message(_Answer, octets).found
    if isinstance(found, Found) and len(found.positions) != len(found.queries):
        raise WireError("malformed search result")
    return found
