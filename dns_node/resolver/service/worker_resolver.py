"""The resolver of a worker and everything around it: starting, configuring, stopping."""

import contextlib
import logging
import time
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any, Final

from dns_node.config.recursion import QuestionLimitsSection as LimitsSection
from dns_node.config.recursion import RecursionSection as Section
from dns_node.config.recursion import RouteSection as RouteSection
from dns_node.config.recursion_policy import PolicySection as PolicySection
from dns_node.diagnostics.errors import StoreError
from dns_node.diagnostics.metrics import INDEX
from dns_node.dns.answer.access import Networks
from dns_node.dns.wire.rrset import WireName
from dns_node.resolver.anchor_refresh import refresh_trust_anchors
from dns_node.resolver.answer_board import AnswerBoard
from dns_node.resolver.message_cache import PREFETCH, Prefetch
from dns_node.resolver.outage import EXPLANATION
from dns_node.resolver.policy.decision import ZoneServers
from dns_node.resolver.policy.known_name_servers import find_name_servers
from dns_node.resolver.policy.policy import Policy
from dns_node.resolver.question import Outcome
from dns_node.resolver.recall import group_of
from dns_node.resolver.resolver import Resolver
from dns_node.resolver.root_probe import probe_lost_servers, probe_root_servers
from dns_node.resolver.service.admission import Admission
from dns_node.resolver.service.cache_persistence import ResolverFiles
from dns_node.resolver.service.cached_replies import Messages, PythonMessages
from dns_node.resolver.service.datagrams import Datagrams
from dns_node.resolver.service.housekeeping import Janitor
from dns_node.resolver.service.native_miss import NativeMiss
from dns_node.resolver.service.outgoing_queries import Asks
from dns_node.resolver.service.own_addresses import OwnAddresses
from dns_node.resolver.service.pipeline import FAULT, Pipeline
from dns_node.resolver.service.policy_settings import make_policy, next_end_s
from dns_node.resolver.service.policy_tables import PolicyTables, policy_directory
from dns_node.resolver.service.random_numbers import Chance
from dns_node.resolver.service.settings import resolver_settings
from dns_node.resolver.service.shared_questions import Questions, SharedQuestion
from dns_node.resolver.service.sharing import Sharing
from dns_node.resolver.service.streams import Streams
from dns_node.resolver.settings import ResolverSettings
from dns_node.transports.answering import Answering
from dns_node.transports.native import NativeMessageCache
from dns_node.transports.native_core import load_recursion
from dns_node.transports.stage_times import Stage

_QUESTIONS: Final = INDEX["recursion_questions"]
_log = logging.getLogger("dns_node.recursion")


class Resolving:
    """Resolves questions for the clients of one worker, if any may have that.

    *clock* is the reactor; *listening* are the addresses and ports at which the node answers.
    """

    def __init__(
        self,
        answering: Answering,
        clock: Any,
        data_directory: Path | None = None,
        worker: int = 0,
        listening: Iterable[tuple[str, int]] = (),
    ):
        self._answering = answering
        self._own = OwnAddresses(listening)
        self._directory = data_directory
        self._files: ResolverFiles | None = None
        if data_directory is not None:
            self._files = ResolverFiles(data_directory, worker, clock, answering.report)
        self.is_persistent = False
        self._prefetch = PREFETCH
        self._tending: SharedQuestion | None = None
        self._listener = Stage(answering.counters, "listener")
        self.waiting: Callable[[], int] = lambda: 0
        """How many datagrams of clients wait to be received."""
        self._policy_section: tuple[PolicySection, tuple[RouteSection, ...]] | None = None
        self._tables: PolicyTables | None = None
        self._policy_until: tuple[float, Section | None] = float("inf"), None
        """When the policy changes by itself, and the section of which it was made."""
        self._clock = clock
        self._clients = Networks(())
        self._settings: ResolverSettings | None = None
        self._chance = Chance()
        self.datagrams: Datagrams | None = None
        self.streams: Streams | None = None
        self.pipeline: Pipeline | None = None
        self._native_miss: NativeMiss | None = None
        self._janitor: Janitor | None = None
        self._asks: Asks | None = None
        self.sharing: Sharing | None = None

    def apply(self, clients: Networks, section: Section) -> None:
        """Resolve for *clients* by *section* from here on."""
        settings = resolver_settings(section)
        self.is_persistent = section.cache.persistent
        self._prefetch = Prefetch(section.cache.prefetch_uses, section.cache.prefetch_percent)
        self.configure(clients, settings, section.limits)
        if self.pipeline is not None and (section.policy, section.routes) != self._policy_section:
            self._policy_section = section.policy, section.routes
            self._use_policy(self.pipeline, section)
        if self.sharing is not None:
            self.sharing.apply(section.shared_cache)

    def configure(
        self, clients: Networks, settings: ResolverSettings, limits: LimitsSection
    ) -> None:
        """Resolve for *clients* by *settings* and *limits* from here on.

        Other settings of the resolver begin with empty caches.
        """
        is_new = settings != self._settings
        self._clients, self._settings = clients, settings
        if not clients.texts:
            self._answering.recursion = None
            self._use_messages(settings, is_new)
            return
        if self.pipeline is None:
            self._make(settings)
        elif is_new:
            self.pipeline.resolver = self._resolver(settings)
        assert self.pipeline is not None
        self._use_messages(settings, is_new)
        self.pipeline.admission.limits = limits
        self.pipeline.resolver.outstanding_max = max(1, limits.questions // 2)
        self._answering.recursion = self.pipeline

    def core_changed(self) -> None:
        """The native core was loaded or lost: replies are cached where they are looked for."""
        if self._settings is not None:
            self._use_messages(self._settings, True)

    def look_at_zones(self) -> None:
        """Drop cached replies when one of our zones was added or removed: their aliases may lead
        into it."""
        if self.pipeline is not None and self.pipeline.zones.have_changed():
            self._forget_messages()

    @property
    def now_s(self) -> float:
        """The time (Unix, s)."""
        now_s: float = self._clock.seconds()
        return now_s

    def call_later(self, delay_s: float, work: Callable[[], None]) -> None:
        """Call *work* after *delay_s*."""
        self._clock.callLater(delay_s, work)

    @property
    def is_idle(self) -> bool:
        """Whether nobody waits for anything."""
        return self.pipeline is None or not len(self.pipeline.admission)

    def begin_stop(self) -> None:
        """Take no new questions."""
        if self.pipeline is not None:
            self.pipeline.is_stopping = True
        if self._janitor is not None:
            self._janitor.stop()

    def give_up(self) -> None:
        """Answer SERVFAIL to all clients that wait, and save the cache for the next worker."""
        if self.pipeline is not None:
            self.pipeline.questions.stop()
            if self.is_persistent:
                self.dump()

    def dump(self) -> int:
        """Write the RRset cache into its file; return the size in octets."""
        if self.pipeline is None or self._files is None:
            return 0
        if self._native_miss is not None:
            self._native_miss.feed_all()
        resolver = self.pipeline.resolver
        return self._files.dump(resolver.cache, resolver.settings, self._clock.seconds())

    def load(self) -> None:
        """Load the file of the RRset cache, a little at a time."""
        if self.pipeline is not None and self._files is not None:
            resolver = self.pipeline.resolver
            self._files.load(resolver.cache, resolver.settings)

    def _make(self, settings: ResolverSettings) -> None:
        answering, clock = self._answering, self._clock
        self.datagrams, self.streams = Datagrams(self._chance), Streams(clock)
        self.datagrams.start(clock)
        self._asks = asks = Asks(self.datagrams, self.streams, clock)
        counters, report = answering.counters, answering.report
        self.pipeline = Pipeline(
            answering,
            Admission(answering.block),
            Questions(asks, clock, counters, report, FAULT),
            PythonMessages(0),
            self._resolver(settings),
            Policy(),
            clock,
        )
        if self._directory is not None:
            self.sharing = Sharing(self.pipeline, clock, self._directory, counters)
        self._janitor = Janitor(
            self.pipeline, asks, counters, clock, report, self._look_around, self._also
        )
        self._janitor.start()
        if self.is_persistent:
            self.load()
        with contextlib.suppress(StoreError):  # the worker's own look reports it
            # Replies that are cached from now on agree with these zones; later zones are new.
            self.look_at_zones()

    def _resolver(self, settings: ResolverSettings) -> Resolver:
        own = self._own
        resolver = Resolver(
            settings, self._chance, lambda server: (server.address, server.port) in own
        )
        block = self._answering.block
        resolver.outage.shared = block.outage
        if block.workers > 1:
            group = group_of(settings)
            resolver.board = AnswerBoard(block.board, block.hash_key, group, self.now_s)
        if resolver.validator is not None and self._files is not None:
            resolver.validator.load_anchor_rows(self._files.anchors())
        return resolver

    def _use_policy(self, pipeline: Pipeline, section: Section) -> None:
        """Answer by the policy of *section* from here on."""

        def name_servers(name: WireName) -> tuple[ZoneServers, ...]:
            return find_name_servers(pipeline.resolver, name, self._clock.seconds())

        now_s = time.time()
        policy = make_policy(section, name_servers, now_s)
        self._policy_until = next_end_s(section, now_s), section
        before = {} if self.pipeline is None else {z.apex: z for z in self.pipeline.policy.zones}
        for zone in policy.zones:
            if zone.apex in before:
                zone.hits = before[zone.apex].hits
        self._tables = None
        if policy.zones and self._directory is not None:
            directory = policy_directory(self._directory)
            self._tables = PolicyTables(directory, policy.zones, self._forget_messages)
            self._tables.check()
        self._forget_messages()
        pipeline.policy = policy

    def _forget_messages(self) -> None:
        """Drop the replies that other rules have made; the RRset cache stays."""
        if self.pipeline is not None:
            self.pipeline.policy.rules_changed()
            self.pipeline.messages.flush_all()

    def _use_messages(self, settings: ResolverSettings, is_new: bool) -> None:
        """Have replies cached where they are looked for: in the native core, if there is one."""
        core, size_octets_max = self._answering.native, settings.cache.messages_mib << 20
        if core is not None:
            stale_s = settings.cache.stale_max_s
            messages: Messages = NativeMessageCache(
                core, self._clients, size_octets_max, stale_s, self._prefetch
            )
            if is_new:
                messages.flush_all()
        elif (
            self.pipeline is None
            or is_new
            or not isinstance(self.pipeline.messages, PythonMessages)
        ):
            messages = PythonMessages(size_octets_max)
            messages.prefetch = self._prefetch
        else:
            messages = self.pipeline.messages
            messages.prefetch = self._prefetch
        if self.pipeline is not None:
            self.pipeline.messages = messages
            self._use_shortcut(self.pipeline, messages)

    def _use_shortcut(self, pipeline: Pipeline, messages: Messages) -> None:
        """Have the native core ask by itself, if there is one."""
        core = self._answering.native
        if core is None and self._native_miss is not None:
            self._native_miss.stop(self._clock)
            pipeline.shortcut = self._native_miss = None
        elif core is not None and isinstance(messages, NativeMessageCache):
            if self._native_miss is None:
                made_of = load_recursion()
                self._native_miss = NativeMiss(core, made_of, pipeline, self._answering)
                self._native_miss.start(self._clock)
            self._native_miss.messages = messages
            pipeline.shortcut = self._native_miss

    def _also(self, now_s: float) -> None:
        """Do the other regular work, with each sweep of the janitor."""
        end_s, section = self._policy_until
        if self.pipeline is not None and section is not None and time.time() >= end_s:
            self._use_policy(self.pipeline, section)
        self.look_at_zones()
        if self._native_miss is not None:
            self._native_miss.feed()
        self._listener.wait(self.waiting())
        pipeline = self.pipeline
        if pipeline is not None and self._answering.counters.numbers[_QUESTIONS]:
            # A node that nobody asks for anything asks nobody for anything.
            self._tend_anchors(pipeline, now_s)

    def _look_around(self, now_s: float) -> None:
        """Do the work of each of the janitor's ticks."""
        self._look_for_outage(now_s)
        if self._tables is not None:
            self._tables.check()
        if self.sharing is not None:
            self.sharing.look(now_s, self._native_miss)

    def _look_for_outage(self, now_s: float) -> None:
        """Ask the servers on which all else depends, if that is due, whether they can be
        reached."""
        pipeline = self.pipeline
        if pipeline is None:
            return
        resolver = pipeline.resolver
        probes = filter(None, [probe_root_servers(resolver, now_s)])
        for resolution in (*probes, *probe_lost_servers(resolver, now_s)):
            shared = pipeline.questions.open(resolution.question, False, _ignore, is_shared=False)
            pipeline.questions.begin(shared, resolution)
        is_on = resolver.outage.take_change(now_s)
        if is_on and resolver.server_sets.root is not None:
            # Another worker may have found it out.
            resolver.server_sets.root.end_look(now_s, has_reply=False)
        if is_on and self._native_miss is not None:
            self._native_miss.forget_cuts()
        elif is_on is False:
            resolver.forget_failures()
        found, resolver.outage.found = resolver.outage.found, None
        if found:
            _log.warning("%s; other names than our own get SERVFAIL until one replies", EXPLANATION)
        elif found is False:
            _log.warning("the root servers can be reached again; names are resolved as usual")

    def _tend_anchors(self, pipeline: Pipeline, now_s: float) -> None:
        """Check the trust anchors that are due, and save their state (RFC 5011)."""
        validator = pipeline.resolver.validator
        if validator is None:
            return
        if validator.has_changed_anchors and self._files is not None:
            self._files.dump_anchors(validator.anchor_rows())
        if self._tending is not None and self._tending.resolution is not None:
            return
        resolution = refresh_trust_anchors(pipeline.resolver, now_s)
        if resolution is not None:
            question = resolution.question
            self._tending = pipeline.questions.open(question, False, _ignore, is_shared=False)
            pipeline.questions.begin(self._tending, resolution)


def _ignore(_outcome: Outcome, _shared: SharedQuestion) -> None:
    """Nobody waits for it."""
