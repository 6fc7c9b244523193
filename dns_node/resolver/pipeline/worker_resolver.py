"""Starts, configures and stops the resolver of a worker and its supporting components."""

import contextlib
import logging
from collections.abc import Callable, Iterable
from math import inf
from pathlib import Path
from typing import Any, Final

from dns_node.config.device_rules import DeviceRules
from dns_node.config.local_names import entries_for
from dns_node.config.nested_views import outer_sections
from dns_node.config.recursion import QuestionLimitsSection as LimitsSection
from dns_node.config.recursion import RecursionSection as Section
from dns_node.config.views_section import is_resolving
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.answer.access import Networks
from dns_node.native_module import loaded_module
from dns_node.resolver.cache.invalidations import Invalidation, Invalidations, Listed
from dns_node.resolver.cache.message_cache import PREFETCH, Messages, Prefetch, TableMessages
from dns_node.resolver.cache.native_message_cache import NativeMessageCache
from dns_node.resolver.cache.rrset_cache import RRsetCache
from dns_node.resolver.feeds.policy_builder import ZonePool, make_policy
from dns_node.resolver.feeds.policy_tables import PolicyTables, policy_directory
from dns_node.resolver.from_config import bootstrap_settings, resolver_settings
from dns_node.resolver.iterator.anchor_refresh import refresh_trust_anchors
from dns_node.resolver.iterator.recall import group_of
from dns_node.resolver.iterator.resolver import Resolver
from dns_node.resolver.pipeline.admission import Admission
from dns_node.resolver.pipeline.background_questions import (
    begin_in_background,
    check_servers,
)
from dns_node.resolver.pipeline.bootstrap import Bootstrap
from dns_node.resolver.pipeline.cache_persistence import ResolverFiles
from dns_node.resolver.pipeline.device_pipelines import DevicePipelines
from dns_node.resolver.pipeline.housekeeping import Housekeeper
from dns_node.resolver.pipeline.local_zones import LocalZones, ZoneWatch
from dns_node.resolver.pipeline.native_pipeline import NativePipeline
from dns_node.resolver.pipeline.other_workers import OtherWorkers
from dns_node.resolver.pipeline.pipeline import FAULT, Pipeline
from dns_node.resolver.pipeline.shared_questions import Questions, SharedQuestion
from dns_node.resolver.pipeline.sharing import Sharing, counting_link
from dns_node.resolver.pipeline.time_servers import TimeServers
from dns_node.resolver.pipeline.view_pipelines import Pipelines
from dns_node.resolver.pipeline.view_settings import (
    DEFAULT_PARTITION,
    CachePartition,
    cache_identity,
    own_rules,
    partition_of,
    section_for,
)
from dns_node.resolver.pipeline.withdrawals import Withdrawals
from dns_node.resolver.pipeline.worker_anchors import WorkerAnchors
from dns_node.resolver.policy.decision import ZoneServers
from dns_node.resolver.policy.known_name_servers import find_name_servers
from dns_node.resolver.policy.local_names import build_local_names
from dns_node.resolver.policy.policy import Policy
from dns_node.resolver.policy.rpz_match import PolicyZone
from dns_node.resolver.question import UrlServer
from dns_node.resolver.settings import ResolverSettings
from dns_node.resolver.table_sizes import table_sizes
from dns_node.resolver.upstreams.datagrams import Datagrams
from dns_node.resolver.upstreams.outgoing_queries import OutgoingQueries
from dns_node.resolver.upstreams.own_addresses import OwnAddresses
from dns_node.resolver.upstreams.random_numbers import RandomBits
from dns_node.resolver.upstreams.streams import Streams
from dns_node.system.world import World
from dns_node.transports.answering import Answering
from dns_node.transports.stage_times import Stage
from dns_node.wire.rrset import WireName

CLOCK_STEP_S: Final = 5.0
"""The resolver starts over if the clock is set back by more than this."""

DRAIN_S: Final = 12.0
"""Grace period for pending resolutions when a worker stops; clients still waiting then get
SERVFAIL."""

_log = logging.getLogger("dns_node.recursion")


class Resolving:
    """Sets up and runs recursive resolution in one worker, once a client is allowed recursion or
    the node needs it for a lookup of its own.

    *clock* is the reactor; *listening* are the node's own DNS addresses and ports. *count_waiting*
    returns the number of client datagrams queued in the sockets. *memory_file* is the descriptor
    of the memory that the workers of the node share. *read_path* is for `Streams`.
    """

    def __init__(
        self,
        answering: Answering,
        clock: Any,
        data_directory: Path | None = None,
        worker: int = 0,
        listening: Iterable[tuple[str, int]] = (),
        count_waiting: Callable[[], int] = lambda: 0,
        native: Any = None,
        memory_file: int | None = None,
        *,
        world: World,
        read_path: Callable[[UrlServer], str | None] = lambda _: None,
    ):
        self.world, self._read_path = world, read_path
        self.others = OtherWorkers(
            memory_file,
            answering.block,
            clock,
            answering.report,
            lambda: self._withdrawals.follow(),
        )
        self._withdrawals: Withdrawals = Withdrawals(
            memory_file, worker, self.others.wake, self._on_withdrawn
        )
        self._invalidations = self._withdrawals.invalidations
        self.answering = answering
        self._table_messages = TableMessages(answering.replies, self._invalidations)
        self._own = OwnAddresses(listening, world.clock)
        self._module = native
        """The native module for the resolvers of a process that answers without the core."""
        self._directory = data_directory
        self._files: ResolverFiles | None = None
        if data_directory is not None:
            self._files = ResolverFiles(data_directory, clock, answering.report, world=world)
        self.is_persistent = False
        self._prefetch = PREFETCH
        self._anchors = WorkerAnchors(data_directory, answering.report)
        self._anchor_refresh: SharedQuestion | None = None
        self._listener = Stage(answering.counters, "listener")
        self._count_waiting = count_waiting
        self._rules: dict[str, object] = {}
        """The rules from which the policy of each view was built."""
        self._device_rules: tuple[DeviceRules, ...] = ()
        self._pool = ZonePool(Section())
        self._watch = ZoneWatch(answering)
        self._with_records: set[str] = set()
        self._private = answering.settings.views.private
        self._tables: PolicyTables | None = None
        self._policy_section: Section | None = None
        """The settings from which the policies were built."""
        self._policy_span_s = -inf, inf
        """The Unix times between which the policies are valid. They depend on the time if there are
        pauses, schedules or temporary names."""
        self._clock = clock
        self._clients = Networks(())
        self._section = Section()
        self._has_own_lookups = False
        self.has_had_clients = False
        """Whether any client has been allowed recursion since the worker started."""
        self._settings: dict[str, ResolverSettings] = {}
        """The resolver settings by view name, starting with '' (no view)."""
        self._rng = RandomBits(world.rng)
        self._last_tick_s = 0.0
        """The time of the last periodic check, used to detect that the clock was set back."""
        self.datagrams: Datagrams | None = None
        self.streams: Streams | None = None
        self.pipelines: Pipelines | None = None
        self._native_pipeline: NativePipeline | None = None
        self._housekeeper: Housekeeper | None = None
        self._asks: OutgoingQueries | None = None
        self._bootstrap: Bootstrap | None = None
        self._time_servers: TimeServers | None = None
        self.sharing: Sharing | None = None

    @property
    def pipeline(self) -> Pipeline | None:
        """The pipeline for clients in no view; None until the resolver is first needed."""
        return None if self.pipelines is None else self.pipelines.first

    @property
    def policy_zones(self) -> dict[WireName, PolicyZone]:
        """The policy zones of all clients, each once."""
        return self._pool.zones

    def apply(self, clients: Networks, section: Section) -> None:
        """Apply new settings: the *clients* that may use recursion, and the `recursion` *section*
        with the overrides of the worker's current views."""
        self._section = section
        self.is_persistent = section.cache.persistent
        self._prefetch = Prefetch(section.cache.prefetch_uses, section.cache.prefetch_percent)
        views = self.answering.settings.views.sections
        sections = {"": section} | {view.name: section_for(section, view) for view in views}
        sets = self.answering.settings.domain_sets
        settings = {name: resolver_settings(each, sets) for name, each in sections.items()}
        own = {"": own_rules(None)} | {view.name: own_rules(view) for view in views}
        local_names = self.answering.settings.config.local_names
        local = {name: entries_for(local_names, views, name) for name in sections}
        rules: dict[str, object] = {
            name: (each.policy, settings[name].routes, own[name], local[name])
            for name, each in sections.items()
        }
        try:
            self._configure(clients, settings, section.limits)
            if self._bootstrap is not None:
                self._bootstrap.configure(bootstrap_settings(section))
            if self._time_servers is not None:
                self._time_servers.configure(section.time_servers)
            device_rules = self.answering.settings.config.device_rules
            is_same = rules == self._rules and device_rules == self._device_rules
            if self.pipelines is not None and not is_same:
                self._use_policy(self.pipelines, section)
                self._rules = rules
                self._device_rules = device_rules
        finally:  # Even after a failure, no view may get the replies of another.
            self._assign_scopes()
        if self.sharing is not None:
            self.sharing.apply(section.shared_cache)

    def start_for_own_lookups(self) -> Pipelines:
        """Return the pipelines. If no client has needed them yet, they are built now."""
        if self.pipelines is None:
            self._has_own_lookups = True
            self.apply(self._clients, self._section)
        assert self.pipelines is not None
        return self.pipelines

    def configure(
        self, clients: Networks, settings: ResolverSettings, limits: LimitsSection
    ) -> None:
        """Apply *clients*, *settings* and *limits* directly, without views."""
        self._configure(clients, {"": settings}, limits)
        self._configure_core()

    def _configure(
        self, clients: Networks, settings: dict[str, ResolverSettings], limits: LimitsSection
    ) -> None:
        old, new = self._settings.get(""), settings[""]
        is_new = old is None or cache_identity(old, old) != cache_identity(new, new)
        self._clients, self._settings = clients, settings
        views = self.answering.settings.views
        is_on, is_first = is_resolving(clients.texts, views.sections), self.pipelines is None
        self.has_had_clients |= is_on
        if is_new and not is_first:
            self.others.clear()  # Otherwise the entries would come back with the old settings.
        if is_first and (is_on or self._has_own_lookups):
            self._build_pipelines(settings[""])
        if self.pipelines is not None:
            self.pipelines.first.admission.limits = limits
            self._assign_resolvers(self.pipelines, old)
            self.check_trust()
        self._use_messages(new, is_new or is_first)
        if is_first and self.pipelines is not None:
            has_newer_cache = self.others.note_start()
            if self.is_persistent and not has_newer_cache:
                self.load()
        self.answering.recursion = self.pipelines if is_on else None

    def _assign_resolvers(self, pipelines: Pipelines, old: ResolverSettings | None = None) -> None:
        """Give each view a resolver that matches its settings and its cache partition. If the
        default settings were *old* until now, new resolvers inherit the caches that still fit."""
        new, caches = self._settings[""], {}
        if old is not None and (old.routes, old.negative_anchors) != (
            new.routes,
            new.negative_anchors,
        ):
            for resolver, partition in pipelines.partitions.items():
                caches[cache_identity(resolver.settings, old, partition)] = resolver.cache

        def make(settings: ResolverSettings, partition: CachePartition) -> Resolver:
            cache = caches.get(cache_identity(settings, new, partition))
            return self._resolver(settings, partition, cache)

        views = self.answering.settings.views
        self._with_records = self._watch.with_records()
        bases = {
            name: (settings, partition_of(views, name, self._with_records))
            for name, settings in self._settings.items()
        }
        if pipelines.arrange(bases, make, renews=bool(caches)):
            self._flush_messages()
        for resolver in pipelines.resolvers:
            resolver.outstanding_max = max(1, pipelines.first.admission.limits.questions // 2)
            resolver.cache.set_prefetch_percent(self._prefetch.percent)

    def _assign_scopes(self) -> None:
        """Decide which views share a partition of the message cache, and tell the native core."""
        pipelines, core = self.pipelines, self.answering.native
        if pipelines is None:
            return
        pipelines.devices.clear()
        pipelines.number_scopes(self._rules)
        self.answering.doubt_replies()
        if core is not None:
            names = (*(view.name for view in self.answering.settings.views.sections), "")
            core.configure_scopes([pipelines.by_view[name].scope for name in names])
        self._configure_core()

    def _configure_core(self) -> None:
        """Let the native core resolve with the current resolvers and policies, or stop it after it
        has failed."""
        if self.answering.native is None or self.pipelines is None or self._asks is None:
            self._stop_core()
            return
        if self._native_pipeline is None:
            self._native_pipeline = NativePipeline(
                loaded_module(), self.answering, self.pipelines, self._asks
            )
            self._native_pipeline.start(self._clock)
        self._native_pipeline.configure()

    def _stop_core(self) -> None:
        if self._native_pipeline is not None:
            self._native_pipeline.stop(self._clock)
            self._native_pipeline = None

    def core_changed(self) -> None:
        """Move the caches into the native core after it was loaded, or out of it after it has
        failed."""
        self._rebuild_resolvers()

    def _rebuild_resolvers(self) -> None:
        if self.pipelines is not None:
            before = self.pipelines.resolvers
            self.pipelines.renew(self._resolver)
            for old, new in zip(before, self.pipelines.resolvers, strict=True):
                if old.shared is None or new.shared is None:
                    new.cache.load(old.dump(self.now_s), self.now_s)
            if self.others.workers == 1 and self.others.is_first:
                self.others.clear()  # A single worker does not need the shared entries.
            self._assign_resolvers(self.pipelines)
        if self._settings:
            self._use_messages(self._settings[""], True)
            self._assign_scopes()

    def check_zone_changes(self) -> None:
        """React to changes in our own zones. Flush cached replies if a zone was added or removed,
        since their aliases may lead into it. Withdraw what was learnt about the names of a zone
        whose delegations have changed. Give a separate resolver to each view that has gained
        overlay records."""
        if self.pipelines is None:
            return
        changes = self._watch.take_changes()
        private, self._private = self._private, self.answering.settings.views.private
        if changes.has_other_zones or private != self._private:
            self._on_rules_changed()
        if changes.delegating:
            self.check_trust(*changes.delegating)
        if self._watch.with_records() != self._with_records or private != self._private:
            self._assign_resolvers(self.pipelines)
            self._assign_scopes()

    def flush(self, flush: Invalidation, at_ms: int | None) -> bool:
        """Carry out the *flush* that was requested at the cluster time *at_ms*, for all workers.
        Return False if that had been done already."""
        if self._files is not None:
            self._files.note_flush(flush)
        return self._withdrawals.flush(flush, at_ms)

    def check_trust(self, *more: WireName) -> None:
        """Withdraw the data whose route, anchor or reserve upstreams are no longer in force, and
        the subtrees at the names *more*."""
        assert self.pipeline is not None, "the resolver has been started"
        self._withdrawals.follow()
        self._withdrawals.check_trust(self.pipeline.resolver, self.now_s, *more)
        self._note_reserve(False)

    def _note_reserve(self, has_begun: bool) -> None:
        is_used = has_begun or any(each.resolver.uses_reserve for each in self.pipelines or ())
        self._withdrawals.note_reserve(is_used, self.others.workers)

    def _on_withdrawn(self, news: list[Listed]) -> None:
        if self.pipelines is None or self._housekeeper is None:
            return
        self.answering.doubt_replies()
        if self.sharing is not None:
            link = self.sharing.link
            link.flushed_ms = max([link.flushed_ms, *(item.at_ms or 0 for item in news)])
        # The answers that are on their way go only to the clients that already wait for them.
        self.pipelines.first.questions.stop_sharing()
        for pipeline in self.pipelines:
            pipeline.policy.rules_changed()
        for resolver, partition in self.pipelines.partitions.items():
            resolver.group = group_of(resolver.settings, _tag(resolver, partition))
            if any(item.invalidation.what == "all" for item in news):
                resolver.forget_servers()
        self._housekeeper.reclaim()

    @property
    def now_s(self) -> float:
        """The current Unix time in seconds."""
        now_s: float = self._clock.seconds()
        return now_s

    def call_later(self, delay_s: float, work: Callable[[], None]) -> None:
        """Call *work* after *delay_s*."""
        self._clock.callLater(delay_s, work)

    @property
    def is_idle(self) -> bool:
        """Whether no client question is pending."""
        return self.pipeline is None or not len(self.pipeline.admission)

    def begin_stop(self) -> None:
        """Begin shutting down: stop prefetching and cache maintenance."""
        for pipeline in self.pipelines or ():
            pipeline.is_stopping = True
        if self._housekeeper is not None:
            self._housekeeper.stop()
        self.others.stop_sweep()

    def give_up(self) -> None:
        """Send SERVFAIL to all waiting clients because the worker is stopping. If the cache is
        persistent, save it for the next worker."""
        if self.pipeline is not None:
            self._stop_core()
            self._stop_questions(self.pipeline)
            self._anchors.sync()
            if self.is_persistent:
                self.dump()

    def _stop_questions(self, pipeline: Pipeline) -> None:
        pipeline.questions.stop()
        if self._time_servers is not None:
            self._time_servers.questions.stop()

    def dump(self) -> int:
        """Write the RRset caches into their files; return the size in octets."""
        if self._files is None or self.pipelines is None:
            return 0
        if not self.others.is_first:
            return 0
        now_s, octets = self.now_s, 0
        self.check_trust()
        self._files.remove_cache_files()
        with self._invalidations.without_provisional():
            for number, (resolver, partition) in enumerate(self.pipelines.partitions.items()):
                entries, tag = resolver.dump_lasting(now_s), _tag(resolver, partition)
                octets += self._files.dump(entries, resolver.settings, tag, number)
        return octets

    def load(self, *, restores_flushed: bool = False) -> None:
        """Load the saved RRset caches in the background."""
        if self.pipelines is not None and self._files is not None and self.others.is_first:
            flushes = Invalidations() if restores_flushed else self._files.read_flushes()
            for resolver, partition in self.pipelines.partitions.items():
                self._files.load(resolver, _tag(resolver, partition), flushes)

    def _build_pipelines(self, settings: ResolverSettings) -> None:
        self._withdrawals.follow()
        answering, clock, monotonic = self.answering, self._clock, self.world.clock.monotonic
        self.datagrams = Datagrams(self._rng)
        self.streams = Streams(clock, monotonic, read_path=self._read_path)
        self.datagrams.start(clock)
        counters, report = answering.counters, answering.report
        links = self.datagrams, self.streams, clock
        self._bootstrap = Bootstrap(*links, self.world.rng, self._own, counters, report)
        self._asks = asks = OutgoingQueries(
            *links, self._bootstrap.named_servers, lambda: self.others.queries
        )
        link = None if self._directory is None else counting_link(clock, self._directory, counters)
        streams = Streams(clock, monotonic, ignores_dates=True, read_path=self._read_path)
        lenient = OutgoingQueries(self.datagrams, streams, clock, self._bootstrap.named_servers)
        self._time_servers = TimeServers(Questions(lenient, clock, counters, report, FAULT, None))
        first = Pipeline(
            answering,
            Admission(answering.block),
            Questions(asks, clock, counters, report, FAULT, link),
            self._table_messages,
            self._resolver(settings, DEFAULT_PARTITION),
            Policy(),
            clock,
            self.check_zone_changes,
            self._time_servers,
        )
        self.pipelines = Pipelines(
            first, DevicePipelines(answering, self._equip, self._assign_scopes)
        )
        if link is not None:
            self.sharing = Sharing(link, counters)
        self._housekeeper = Housekeeper(
            self.pipelines,
            asks,
            counters,
            clock,
            monotonic,
            report,
            self._on_tick,
            self._on_sweep,
            self._has_work,
            lambda: self._native_pipeline,
            self.others,
        )
        self._housekeeper.start()
        with contextlib.suppress(StoreError):  # The worker's periodic check reports this.
            # Record the current zones as the baseline for detecting changes.
            self._watch.take_changes()

    def _resolver(
        self, settings: ResolverSettings, partition: CachePartition, cache: RRsetCache | None = None
    ) -> Resolver:
        own, native = self._own, self._module if self.answering.native is None else loaded_module()
        identity = cache_identity(settings, self._settings[""], partition)
        resolver = Resolver(
            settings,
            self._rng,
            lambda server: (server.address, server.port) in own,
            native=native,
            shared=self.others.state_for(settings, identity, native),
            invalidations=self._invalidations,
            cache=cache,
            on_reserve=self._note_reserve,
            sets=self.answering.settings.domain_sets,
            own_zones=LocalZones(self.answering, "", partition).look_up,
        )
        resolver.outage.shared = self.answering.block.outage
        if resolver.validator is not None:
            self._anchors.add(resolver.validator)
        before = None if self.pipeline is None else self.pipeline.resolver.validator
        if resolver.validator is not None and before is not None:
            resolver.validator.negative_anchors.add_temporary(before.negative_anchors, self.now_s)
        resolver.group = group_of(settings, _tag(resolver, partition))
        return resolver

    def _use_policy(self, pipelines: Pipelines, section: Section) -> None:
        """Rebuild the policy of every pipeline from *section* and the views' overrides."""
        began_s, config = self.world.clock.time(), self.answering.settings.config
        self._pool = ZonePool(section)
        policies = {}
        for name, pipeline in pipelines.by_view.items():
            policy = policies[pipeline] = self._make_policy(pipeline)
            entries = entries_for(config.local_names, config.views, name)
            policy.local_names = build_local_names(
                entries, policy.settings.routes, policy.settings.sets
            )
        self._pool.reserve(config.groups)
        ends_s = (policy.expiry.at_s for policy in policies.values() if policy.expiry)
        self._policy_section = section
        self._policy_span_s = began_s - CLOCK_STEP_S, min(ends_s, default=inf)
        zones, self._tables = self._pool.zones, None
        if zones and self._directory is not None:
            directory = policy_directory(self._directory)
            self._tables = PolicyTables(directory, tuple(zones.values()), self._on_rules_changed)
            self._tables.check()
        self._flush_messages()
        for pipeline, policy in policies.items():
            pipeline.policy = policy

    def _make_policy(self, pipeline: Pipeline, device: DeviceRules | None = None) -> Policy:
        def name_servers(name: WireName) -> tuple[ZoneServers, ...]:
            return find_name_servers(pipeline.resolver, name, self._clock.seconds())

        view = self.answering.settings.views.section(pipeline.zones.view_name)
        section = self._section if view is None else section_for(self._section, view)
        sets, seconds = self.answering.settings.domain_sets, self.world.clock.time
        outer = outer_sections(self.answering.settings.views.sections, view)
        return make_policy(section, name_servers, seconds, view, self._pool, device, sets, outer)

    def _equip(self, pipeline: Pipeline, view: Pipeline, device: DeviceRules) -> None:
        """Give the new *pipeline* of a *device* in *view* its policy, and tell the native core."""
        policy = pipeline.policy = self._make_policy(pipeline, device)
        policy.local_names = view.policy.local_names
        end_s = min(self._policy_span_s[1], policy.expiry.at_s if policy.expiry else inf)
        start_s = max(self._policy_span_s[0], self.world.clock.time() - CLOCK_STEP_S)
        self._policy_span_s = start_s, end_s
        if self._native_pipeline is not None:
            self._native_pipeline.add_device(pipeline, view)

    def _on_rules_changed(self) -> None:
        self._flush_messages()
        self._assign_scopes()

    def _flush_messages(self) -> None:
        """Flush the message cache after a change of rules or zones; the RRset caches are kept."""
        if self.pipelines is not None:
            for pipeline in self.pipelines:
                pipeline.policy.rules_changed()
            self.pipelines.first.messages.flush_all()
            self.answering.doubt_replies()  # A new rule may be about a client.

    def _use_messages(self, settings: ResolverSettings, is_new: bool) -> None:
        """Select the message cache: the native core's, or else the reply table. Empty it
        if *is_new*."""
        core, workers = self.answering.native, self.others.workers
        size_octets_max = table_sizes(settings.cache, is_native=True, workers=workers).messages
        if core is not None:
            stale_s = settings.cache.stale_max_s
            messages: Messages = NativeMessageCache(
                core, self._clients, size_octets_max, stale_s, self._prefetch, self._invalidations
            )
            self.answering.replies.clear()
        else:
            messages = self._table_messages
            messages.prefetch = self._prefetch
            self.answering.replies.size_octets_max = size_octets_max
        if is_new:
            messages.flush_all()
        for pipeline in self.pipelines or ():
            pipeline.messages = messages

    def _has_work(self) -> object:
        """Return a true value if periodic checks must go on even without queries, so that the next
        query does not meet outdated policy, views or server health."""
        sets = () if self.pipeline is None else self.pipeline.resolver.server_sets
        return (
            self._tables is not None
            or self._withdrawals.is_behind
            or self._policy_span_s[1] != inf
            or self.answering.settings.views.sections
            or (self.sharing is not None and self.sharing.is_wanted)
            or self.answering.block.outage[0]
            or any(each.unanswered or each.is_lost for each in sets)
        )

    def _on_sweep(self, now_s: float) -> None:
        self.check_zone_changes()
        self._listener.wait(self._count_waiting())
        if self.pipelines is not None:
            self._anchors.sync()
            self.check_trust()
            # A resolver that has had no client queries sends no queries of its own.
            asked = {each.resolver: each for each in self.pipelines if each.is_asked}
            for pipeline in asked.values():
                self._refresh_anchors(pipeline, now_s)

    def _on_tick(self, now_s: float) -> None:
        """Check for clock steps, outages, expired policies and new policy tables, and update the
        shared cache."""
        assert self.pipelines is not None, "the housekeeper is created with the pipelines"
        if now_s < self._last_tick_s - CLOCK_STEP_S:
            self._reset(self.pipelines)
        self._last_tick_s = now_s
        if self.others.recount():
            self._rebuild_resolvers()
        self.check_trust()
        start_s, end_s = self._policy_span_s
        if self._policy_section is not None and not start_s <= self.world.clock.time() < end_s:
            self._use_policy(self.pipelines, self._policy_section)
            self._assign_scopes()
        resolvers = self.pipelines.resolvers
        for resolver in resolvers:
            check_servers(self.pipelines.first.questions, resolver, now_s)
        if self._tables is not None:
            self._tables.check()
        if self.sharing is not None:
            self.sharing.look(now_s, resolvers)
        for pipeline in self.pipelines.by_view.values():
            pipeline.is_asked |= pipeline.resolver.sync_core(now_s)
            for resolution in pipeline.resolver.look_up_more_servers(now_s):
                begin_in_background(pipeline.questions, resolution)

    def _reset(self, pipelines: Pipelines) -> None:
        """Forget everything after the clock was set back.  Cached failures, pauses and deadlines
        would otherwise last until the clock has reached its old time again."""
        _log.info("the clock was set back; the resolver starts over with empty caches")
        self._stop_questions(pipelines.first)
        self.answering.block.outage[0] = 0
        self.others.clear()
        pipelines.renew(self._resolver)
        self._assign_resolvers(pipelines)
        self._assign_scopes()
        self._flush_messages()

    def _refresh_anchors(self, pipeline: Pipeline, now_s: float) -> None:
        """Refresh the trust anchors that are due (RFC 5011)."""
        if self._anchor_refresh is not None and self._anchor_refresh.resolution is not None:
            return
        resolution = refresh_trust_anchors(pipeline.resolver, now_s)
        if resolution is not None:
            self._anchor_refresh = begin_in_background(pipeline.questions, resolution)


def _tag(resolver: Resolver, partition: CachePartition) -> bytes:
    """Return the tag of the cache of *resolver* in files and in Redis, besides its settings."""
    return partition.octets + resolver.revoked_keys
