"""Loads a worker's resolver lazily, after the worker has started answering.

The resolver's modules take as long to import as the rest of a worker, and authoritative answers
don't need them.
"""

from collections.abc import Callable, Iterable
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from dns_node.config.recursion import RecursionSection
from dns_node.config.views_section import is_resolving
from dns_node.dns.answer.access import Networks
from dns_node.dns.answer.respond import Recurse
from dns_node.transports.answering import Answering, Local, Send
from dns_node.transports.native_core import plain
from dns_node.wire.rrset import WireName

if TYPE_CHECKING:
    from dns_node.resolver.pipeline.worker_resolver import Resolving

DRAIN_S: Final = 12.0
"""Grace period for pending resolutions when a worker stops; clients still waiting then get
SERVFAIL."""


class LazyResolver:
    """Stands in for a worker's resolver until `load` creates it, and queues the questions that
    arrive meanwhile."""

    def __init__(
        self,
        answering: Answering,
        clock: Any,
        data_directory: Path,
        worker: int,
        listening: Iterable[tuple[str, int]],
        count_waiting: Callable[[], int] = lambda: 0,
        memory_file: int | None = None,
    ):
        self._memory_file = memory_file
        self._answering = answering
        self._arguments = clock, data_directory, worker, listening, count_waiting
        self._settings = Networks(()), RecursionSection()
        self._questions: list[tuple[Recurse, bytes, Local, Send]] = []
        self.loaded: Resolving | None = None

    def apply(self, clients: Networks, section: RecursionSection) -> None:
        """Apply new settings: the *clients* that may use recursion, and the `recursion`
        *section*."""
        self._settings = clients, section
        if self.loaded is not None:
            self.loaded.apply(clients, section)
            return
        views = self._answering.settings.views.sections
        self._answering.recursion = self if is_resolving(clients.texts, views) else None
        if self._answering.native is not None:
            # The native core must pass these clients' queries to Python, not refuse them.
            self._answering.native.configure_recursion(plain(clients.texts), 0, 0)

    def forget(self, name: WireName) -> None:
        """Forget the cached replies about *name*."""
        if self.loaded is not None and self.loaded.pipeline is not None:
            self.loaded.pipeline.messages.flush_name(name)

    def take(self, recurse: Recurse, octets: bytes, local: Local, send: Send) -> None:
        """Queue a client's question until `load` creates the resolver."""
        self._questions.append((recurse, octets, local, send))

    def load(self) -> "Resolving":
        """Return the resolver; the first call creates it and passes it the queued questions."""
        if self.loaded is None:
            from dns_node.resolver.pipeline.worker_resolver import Resolving

            self.loaded = Resolving(
                self._answering, *self._arguments, memory_file=self._memory_file
            )
            try:
                self.apply(*self._settings)
            finally:
                if self._answering.recursion is self:  # The settings can't be applied.
                    self._answering.recursion = None
                self._drain_queue()
        return self.loaded

    def _drain_queue(self) -> None:
        questions, self._questions = self._questions, []
        for recurse, octets, local, send in questions:
            if self._answering.recursion is None:  # switched off meanwhile
                send(None)
            else:
                self._answering.recursion.take(recurse, octets, local, send)
