"""Records this node's traffic history from the worker counters, and saves it."""

from collections import Counter
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from typing import Any, Final

import msgspec

from dns_node.control.worker_requests import ListUpstreams, TakeTop, WorkerRequest
from dns_node.diagnostics.metrics import UNCOUNTED
from dns_node.features.statistics.files import TrafficFiles, compose_files
from dns_node.features.statistics.history import (
    GROWING_ENTRIES,
    KEPT,
    Report,
    SpanName,
    Top,
    add_tops,
    make_report,
)
from dns_node.features.statistics.recent_blocks import Block, merge_blocks
from dns_node.query_log.privacy import LogPrivacy

RECORD_S: Final = 10.0
SERVERS_S: Final = 60.0
SAVE_S: Final = 300.0
IDLE_SAVE_S: Final = 900.0
PAUSE_S: Final = 30.0
"""If more time than this passes between two recordings and no queries were counted, the excess
counts as downtime."""

READ: Final = (*KEPT, "upstream_queries", *UNCOUNTED.values())
"""The counters that a recorder needs."""

Replies = Mapping[int, Mapping[str, Any]]


class Recorder:
    """Accumulates the node's traffic history and saves it to *files*.

    *counters()* returns the totals of all workers, and *ask(request)* their replies to a request.
    *now_s()* is the wall clock, which may jump; *steady_s()* is monotonic. *memory_octets()*
    returns the node's memory use.
    """

    def __init__(
        self,
        files: TrafficFiles,
        counters: Callable[[], Mapping[str, int]],
        ask: Callable[[WorkerRequest], Awaitable[Replies]],
        now_s: Callable[[], float],
        steady_s: Callable[[], float],
        memory_octets: Callable[[], int] = lambda: 0,
    ):
        self._files, self._counters, self._ask = files, counters, ask
        self._now_s, self._steady_s, self._memory_octets = now_s, steady_s, memory_octets
        self._counted, self._ranked = files.read()
        self._before = counters()
        self._uncounted = Counter[str]()
        self._counted_s = self._ranked_s = self._saved_s = steady_s()
        self._servers_s = float("-inf")
        self._servers: dict[tuple[int, str], tuple[int, int]] | None = None
        self._asked_at = {"top": 0, "upstreams": 0}
        self._keeps_names, self._privacy = True, LogPrivacy()
        self.recent_blocks: list[Block] = []
        self._has_traffic = self._has_new_top = self._is_forgetting = False
        if not self._before["upstream_queries"]:
            self._servers = {}  # No upstream queries yet, so the baseline is zero.

    def keep_names(self, *, is_on: bool) -> None:
        """Enable or disable recording of clients and names. Disabling erases those already
        recorded."""
        if self._keeps_names and not is_on:
            self._ranked.forget_names()
            self.recent_blocks = []
            self._erase_saved()
        self._keeps_names = is_on

    def use_privacy(self, privacy: LogPrivacy) -> None:
        """Record only what *privacy* allows, and erase the rest of what is already recorded."""
        before, self._privacy = self._privacy, privacy
        if privacy and privacy != before:
            self._ranked.redact(privacy)
            self._add_blocks([])
            self._erase_saved()

    def _erase_saved(self) -> None:
        self._is_forgetting = self._has_new_top = True
        self._saved_s = float("-inf")

    def is_due(self) -> bool:
        """Return whether `RECORD_S` seconds have passed since the last call of `record`."""
        return self._steady_s() - self._ranked_s >= RECORD_S

    async def record(self, *, is_answering: bool = True) -> list[Mapping[str, int]]:
        """Add the workers' counts and top lists since the last call to the history. Idle workers
        are not woken. If the node is not serving (*is_answering* is false) and has counted nothing,
        the time counts as downtime. Return all sampled names with their estimated queries."""
        self._ranked_s = self._steady_s()
        self._count(is_answering=is_answering)
        tops = []
        blocks: list[str] = []
        sampled: list[Mapping[str, int]] = []
        queries = self._before["queries_udp"] + self._before["queries_tcp"]
        if self._keeps_names and self._has_changed("top", queries):
            replies = await self._ask(TakeTop())
            tops += [msgspec.convert(reply, Top) for reply in replies.values()]
            blocks = [key for reply in replies.values() for key in reply.get("blocks", ())]
            for reply in replies.values():
                sampled += (reply.get("names", {}), reply.get("other_names", {}))
        self._add_blocks(blocks if self._keeps_names else [])
        is_time = self._ranked_s - self._servers_s >= SERVERS_S
        if is_time and self._has_changed("upstreams", self._before["upstream_queries"]):
            self._servers_s = self._ranked_s
            tops.append(self._compare_servers(await self._ask(ListUpstreams())))
        top = add_tops(tops, GROWING_ENTRIES)
        # The setting may have changed while waiting for the workers.
        top = top.redact(self._privacy) if self._keeps_names else top.without_names()
        self._has_new_top |= self._ranked.add(self._now_s(), top)
        return sampled

    def add_zones(self, queries: Mapping[str, int]) -> None:
        """Add the recent *queries* for each hosted zone to the history."""
        if queries and self._keeps_names:
            self._ranked.add_zones(self._now_s(), queries)
            self._has_new_top = True

    def sum_zones(self, now_s: float) -> dict[str, int]:
        """Return the queries for each zone in the day before *now_s*."""
        return self._ranked.sum_zones(now_s)

    def _add_blocks(self, keys: list[str]) -> None:
        now_s = self._now_s()
        pairs = (key.split(" ", 1) for key in keys)
        blocks = [Block(name, client, now_s, now_s) for name, client in pairs] + self.recent_blocks
        if self._privacy.without_clients:
            blocks = [msgspec.structs.replace(block, client="") for block in blocks]
        self.recent_blocks = merge_blocks(blocks, now_s)

    def _has_changed(self, verb: str, number: int) -> bool:
        before, self._asked_at[verb] = self._asked_at[verb], number
        return number != before

    def _count(self, *, is_answering: bool = True) -> None:
        steady_s = self._steady_s()
        elapsed_s = steady_s - self._counted_s
        if elapsed_s <= 0:
            return
        now = self._counters()
        risen = self._take_increase(now)
        # Stored, because older releases have counted misses of the message cache but no RRset hits.
        if (missed := risen.get("message_cache_misses", 0) - risen.get("rrset_cache_hits", 0)) > 0:
            risen["rrset_cache_misses"] = missed
        self._before, self._counted_s = now, steady_s
        self._has_traffic |= bool(risen)
        if risen or is_answering:
            seen_s = elapsed_s if risen else min(elapsed_s, PAUSE_S)
            self._counted.add(self._now_s(), seen_s, risen, self._memory_octets())

    def _take_increase(self, now: Mapping[str, int]) -> dict[str, int]:
        """Return the increase of the counters up to *now*, without uncounted clients."""
        risen = Counter(now) - Counter(self._before)
        totals = Counter({name: risen[name] for name in KEPT})
        shares = Counter({name: risen[UNCOUNTED[name]] for name in KEPT if name in UNCOUNTED})
        shares += self._uncounted
        # A query is counted before its client is identified, so its share may come in the next
        # period. Carry over what can't be subtracted yet, or these errors would add up.
        self._uncounted = shares - totals
        return dict(totals - shares)

    def _compare_servers(self, replies: Replies) -> Top:
        """Return each upstream server's query counts and response time since the previous call."""
        asked, answered, took_us = Counter[str](), Counter[str](), Counter[str]()
        is_first, before = self._servers is None, self._servers or {}
        self._servers = {key: seen for key, seen in before.items() if key[0] not in replies}
        for worker, reply in replies.items():
            for row in reply.get("servers", ()):
                host = f"[{row['address']}]" if ":" in row["address"] else row["address"]
                server = row.get("url") or f"{host}:{row['port']}"
                now = self._servers[worker, server] = row["asked"], row["answered"]
                then = before.get((worker, server), (0, 0))
                if now[0] < then[0] or now[1] < then[1]:
                    then = 0, 0  # The worker is a new one.
                if now != then and not is_first:
                    asked[server] += now[0] - then[0]
                    answered[server] += now[1] - then[1]
                    took_us[server] += round((now[1] - then[1]) * (row["rtt_ms"] or 0) * 1000)
        return Top(asked=dict(asked), answered=dict(answered), took_us=dict(took_us))

    def report(self, span: SpanName, now_s: float, *, shows_names: bool = True) -> Report:
        """Return this node's traffic counters and top lists for the *span* ending at *now_s*."""
        has_names = shows_names and self._keeps_names
        return make_report(self._counted, self._ranked, span, now_s, has_names=has_names)

    def is_save_due(self) -> bool:
        """Return whether the traffic history is due to be saved to disk."""
        wait_s = SAVE_S if self._has_traffic or self._has_new_top else IDLE_SAVE_S
        return self._steady_s() - self._saved_s >= wait_s

    def prepare_save(self) -> Callable[[], None]:
        """Serialize the history, and return a function that writes it to disk from any thread. If
        that function raises, call `note_unsaved`."""
        contents = compose_files(self._counted, self._ranked if self._has_new_top else None)
        write = partial(self._files.write, contents, is_forgetting=self._is_forgetting)
        self._has_traffic = self._has_new_top = self._is_forgetting = False
        self._saved_s = self._steady_s()
        return write

    def note_unsaved(self) -> None:
        """Record that a save failed, so that the next save writes everything."""
        self._has_new_top = True
        self._is_forgetting = not self._keeps_names or bool(self._privacy)

    def close(self) -> None:
        """Record the latest counts and save. Raises InputError or OSError."""
        self._count()
        self.prepare_save()()
