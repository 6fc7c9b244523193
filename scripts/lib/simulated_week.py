"""A week of invented traffic, written to data directories by the code that nodes record with.

Call `write_week` before the nodes start.
"""

import asyncio
import math
import random
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from dns_node.control.worker_requests import TakeTop, WorkerRequest
from dns_node.diagnostics.metrics import NAMES
from dns_node.features.statistics.files import TrafficFiles
from dns_node.features.statistics.recorder import Recorder

DAY_S = 86_400
AWAY_S = (3 * DAY_S, 2 * DAY_S)
"""The last node was away from so long ago until so long ago."""

_CLIENTS = ("192.0.2.14", "192.0.2.31", "2001:db8:4:1::53", "198.51.100.7", "192.0.2.102",
            "203.0.113.25", "192.0.2.8", "2001:db8:4:2:5054:ff:fe12:3456", "198.51.100.80",
            "192.0.2.66")  # fmt: skip
_NAMES = ("www.news.example.org.", "mail.bakery-north.example.", "cdn.shop.example.org.",
          "hotel-lake.example.", "api.weather.example.org.", "time.example.org.",
          "www.garage-hill.example.", "updates.eu-west.downloads.vendor.example.org.",
          "login.example.org.", "school-river.example.")  # fmt: skip
_BLOCKED = ("ads.shop.example.org.", "tracker.news.example.org.", "metrics.tv.example.org.",
            "pixel.example.org.", "telemetry.vendor.example.org.")  # fmt: skip
_SERVERS_MS = {"192.0.2.53": 11.0, "198.51.100.53": 24.0, "2001:db8::53": 87.0}


class _Node:
    """Stands for the workers and the clocks of one node."""

    def __init__(self, directory: Path, now_s: float):
        self.now_s, self._queries, self._memory_octets = now_s, 0, 0
        self._counters = dict.fromkeys(NAMES, 0)
        self.recorder = Recorder(
            TrafficFiles(directory), self._counters.copy, self._ask, self._clock, self._clock,
            lambda: self._memory_octets,
        )  # fmt: skip

    def _clock(self) -> float:
        return self.now_s

    def answer(self, queries: int, failing: float, busy: float) -> None:
        self._queries, self._memory_octets = queries, round(110 + 25 * busy) << 20
        shares = {
            "queries_udp": 1, "noerror": 0.84 - failing, "nxdomain": 0.15, "refused": 0.01,
            "servfail": failing, "recursion_blocked": 0.12 - 0.02 * busy,
            "message_cache_hits": 0.45 + 0.06 * busy - failing,
            "message_cache_misses": 0.22 - 0.06 * busy + failing,
            "rrset_cache_hits": 0.05 - 0.005 * busy, "upstream_queries": 0.12,
            "shared_cache_hits": 0.04 + 0.01 * busy, "shared_cache_misses": 0.06,
            "latency_48us": 0.88 - failing, "latency_16384us": 0.12, "latency_262144us": failing,
        }  # fmt: skip
        for name, share in shares.items():
            self._counters[name] += round(queries * share)

    async def _ask(self, request: WorkerRequest) -> dict[int, dict[str, Any]]:
        if isinstance(request, TakeTop):
            lists = {
                "clients": (_CLIENTS, 0.2),
                "names": (_NAMES, 0.1),
                "blocked": (_BLOCKED, 0.03),
            }
            return {0: {
                name: {key: round(self._queries * share / rank) for rank, key in enumerate(keys, 1)}
                for name, (keys, share) in lists.items()
            }}  # fmt: skip
        asked = self._counters["upstream_queries"] // len(_SERVERS_MS)
        return {0: {"servers": [
            {"address": address, "port": 53, "asked": asked, "rtt_ms": rtt_ms,
             "answered": round(asked * (1 - rtt_ms / 5000))}
            for address, rtt_ms in _SERVERS_MS.items()
        ]}}  # fmt: skip


def write_week(directories: Sequence[Path], now_s: float | None = None) -> None:
    """Write the history of the week up to now into each data directory.  The last node was away
    for a day, and last night an upstream server failed for an hour."""
    asyncio.run(_write(directories, now_s or time.time()))


async def _write(directories: Sequence[Path], end_s: float) -> None:
    rng, ago_s = random.Random(7), 7 * DAY_S
    nodes = {directory: _Node(directory, end_s - ago_s) for directory in directories}
    while ago_s:
        ago_s -= (step_s := 3600 if ago_s > DAY_S else 900 if ago_s > 3600 else 60)
        if ago_s + step_s == AWAY_S[0]:
            nodes.pop(directories[-1]).recorder.close()
        if ago_s + step_s == AWAY_S[1]:
            nodes[directories[-1]] = _Node(directories[-1], end_s - AWAY_S[1])
        daylight = 1 - math.cos((end_s - ago_s - 7200) % DAY_S / DAY_S * math.tau)
        per_s = (60 + 140 * daylight) * rng.uniform(0.88, 1.12)
        for node in nodes.values():
            node.now_s = end_s - ago_s
            failing = 0.2 if 19 * 3600 <= ago_s < 20 * 3600 else 0.002
            node.answer(round(per_s * step_s / len(nodes)), failing, per_s / 170)
            await node.recorder.record()
    for node in nodes.values():
        node.recorder.close()
