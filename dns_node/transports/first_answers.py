"""Answers queries with the native core alone while the rest of a worker is still loading.

Import only what the native core needs here: every additional module delays the first answer.
"""

import json
import select
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from dns_node.diagnostics.errors import StoreError
from dns_node.store.generation import GEO_COPY, current_generation, generation_path
from dns_node.transports.native_core import plain

if TYPE_CHECKING:
    from dns_node._native import Core, FallbackQuery

    Datagrams = dict[int, list[tuple[float, FallbackQuery]]]
    """Queries by the descriptor of their socket, each with the seconds it has waited."""

PENDING_MAX: Final = 4000
"""Maximum number of queries held until the worker has loaded; further ones are dropped, and clients
retry. Queries that the native core can answer are never held."""


class FirstAnswers:
    """Answers UDP queries through the native *core* while a worker is loading. *start* holds the
    worker's start parameters: its sockets, settings and store path. Raises StoreError if there is
    no store yet."""

    def __init__(self, start: dict[str, Any], core: "Core"):
        self._core = core
        self._pending: list[tuple[int, float, FallbackQuery]] = []
        self._poll = select.poll()
        self._watched: dict[int, Callable[[], None]] = {}
        settings = start["settings"]
        core.configure(json.dumps(settings).encode())
        # With no cache, recursive queries fall back to Python; with a relay, so do transfers.
        core.configure_recursion(plain(settings["access"]["recursion"]), 0)
        core.configure_relay(True)
        if routes := settings["recursion"]["routes"]:
            from dns_node.wire.names import parse_name  # few nodes need it

            core.configure_routes([parse_name(route["suffix"]) for route in routes])
        data_directory = Path(start["store"]).parent
        if settings.get("geo_database"):
            # Raises if the local copy of the database is missing; queries then wait for the full
            # worker.
            core.configure_geo(str(data_directory / GEO_COPY))
        generation = current_generation(data_directory)
        if generation is None:
            raise StoreError(f"there is no store in {data_directory} yet.")
        core.open(str(generation_path(data_directory, generation)))
        for item in start["udp"]:
            answer = partial(self._answer_datagrams, item["fd"], item["wildcard"])
            self.watch(item["fd"], answer)

    def watch(self, descriptor: int, answer: Callable[[], None]) -> None:
        """Call *answer* whenever *descriptor* can be read."""
        self._watched[descriptor] = answer
        self._poll.register(descriptor, select.POLLIN)

    def forget(self, descriptor: int) -> None:
        """Stop watching *descriptor*."""
        del self._watched[descriptor]
        self._poll.unregister(descriptor)

    def answer(self, wait_ms: int | None = None) -> None:
        """Answer the queries that are queued or arrive within *wait_ms*."""
        for descriptor, _ in self._poll.poll(wait_ms):
            if descriptor in self._watched:  # An earlier callback may have removed it.
                self._watched[descriptor]()

    def _answer_datagrams(self, descriptor: int, is_wildcard: bool) -> None:
        now_s, now_us = time.time(), time.monotonic_ns() // 1000
        _, (fallbacks, *_) = self._core.serve(descriptor, is_wildcard, now_s, now_us, False)
        if len(self._pending) < PENDING_MAX:
            self._pending += [(descriptor, now_s, fallback) for fallback in fallbacks or ()]

    def end(self) -> "Datagrams":
        """Close the store, and return the queries that the native core could not answer, for the
        fully loaded worker. They are grouped by socket descriptor, each with the seconds that it
        has waited."""
        self._core.close()
        now_s = time.time()
        found: Datagrams = {}
        for socket, came_s, fallback in self._pending:
            found.setdefault(socket, []).append((max(0.0, now_s - came_s), fallback))
        return found
