"""The pipelines of a worker: one for each view, one for the clients in no view, and those of
devices with rules of their own.

Views share a resolver and its caches if they use the same servers and see the same data in our own
zones. If they also have the same policy, they share cached replies: they have the same *scope*.
"""

from collections.abc import Callable, Iterator, Mapping

from msgspec.structs import replace

from dns_node.dns.answer.client import Client
from dns_node.dns.answer.decisions import Recurse
from dns_node.dns.answer.settings import AnswerSettings
from dns_node.resolver.cache.message_cache import TableMessages
from dns_node.resolver.iterator.resolver import Resolver
from dns_node.resolver.pipeline.device_pipelines import DevicePipelines
from dns_node.resolver.pipeline.pipeline import Pipeline
from dns_node.resolver.pipeline.view_settings import CachePartition
from dns_node.resolver.settings import ResolverSettings
from dns_node.resolver.upstreams.server_sets import SetReport
from dns_node.transports.answering import Local, Send
from dns_node.transports.reply_table import Entry

Basis = tuple[ResolverSettings, CachePartition]
"""The settings and the cache partition that determine a resolver's cache contents; views with an
equal basis share a resolver."""


class Pipelines:
    """A worker's pipelines by view name; implements `transports.answering.Recursion`. *first* is
    the pipeline for clients in no view, whose name is ''."""

    def __init__(self, first: Pipeline, devices: DevicePipelines):
        self.devices = devices
        self.first = first
        self.by_view = {"": first}

    def __iter__(self) -> Iterator[Pipeline]:
        return iter((*self.by_view.values(), *self.devices))

    @property
    def resolvers(self) -> list[Resolver]:
        """The distinct resolvers, starting with the one for clients in no view."""
        return list(dict.fromkeys(pipeline.resolver for pipeline in self))

    @property
    def partitions(self) -> dict[Resolver, CachePartition]:
        """For each resolver, the view-specific part of our zone data that it sees."""
        return {pipeline.resolver: pipeline.zones.partition for pipeline in self}

    def take(self, recurse: Recurse, octets: bytes, local: Local, send: Send) -> None:
        """Pass the question to the client's pipeline; see `Recursion.take`."""
        pipeline = self._of_client(recurse.client)
        if pipeline is None:  # The view has just been removed: the client will ask again.
            send(None)
        else:
            pipeline.take(recurse, octets, local, send)

    def scope_of(self, client: Client) -> int | None:
        """Return the scope of the cached replies that *client* may get, or None."""
        pipeline = self._of_client(client)
        if pipeline is None or pipeline.policy.has_client_rule(client.real_address):
            return None
        return pipeline.scope

    def renew_entry(self, key: bytes, entry: Entry, now_s: float) -> bool:
        """Bring a resolved *entry* of the reply table up to date; return False if it has ended."""
        messages = self.first.messages
        return isinstance(messages, TableMessages) and messages.renew(key, entry, now_s)

    def _of_client(self, client: Client) -> Pipeline | None:
        view = self.by_view.get(client.view_name)
        return view and self.devices.for_sender(client.sender, view)

    def of_scope(self, scope: int) -> Pipeline | None:
        """Return a pipeline that uses the message cache partition *scope*, or None."""
        return next((pipeline for pipeline in self if pipeline.scope == scope), None)

    def of_any_client(self, settings: AnswerSettings) -> Pipeline:
        """Return a pipeline whose clients are allowed recursion: that of the clients in no view if
        possible, otherwise that of the first such view."""
        views = (view.name for view in settings.views.sections if view.recursion)
        return self.first if settings.recursion.texts else self.by_view[next(views, "")]

    def report_sets(self, now_s: float) -> Iterator[SetReport]:
        """Yield a health report for each set of upstream servers: the root servers, the forwarders,
        and those of each route. Sets that a view configures are labelled with its name."""
        default, seen = self.first.resolver.settings, set()
        for name, pipeline in self.by_view.items():
            if pipeline.resolver in seen:
                continue
            seen.add(pipeline.resolver)
            own = pipeline.resolver.settings
            has_upstreams = (own.mode, own.upstreams) != (default.mode, default.upstreams)
            has_routes = own.routes != default.routes
            for found in pipeline.resolver.server_sets:
                report = found.report(now_s)
                is_own = has_routes if report.route else has_upstreams
                yield replace(report, view=name) if is_own else report

    def renew(self, make: Callable[[ResolverSettings, CachePartition], Resolver]) -> None:
        """Replace each resolver by a new one, which *make* returns."""
        made = {
            resolver: make(resolver.settings, partition)
            for resolver, partition in self.partitions.items()
        }
        for pipeline in self:
            pipeline.use_resolver(made[pipeline.resolver], pipeline.zones.partition)

    def arrange(
        self,
        bases: Mapping[str, Basis],
        make: Callable[[ResolverSettings, CachePartition], Resolver],
        *,
        renews: bool = False,
    ) -> bool:
        """Create or update the pipeline of each view; return whether anything changed.

        *bases* gives each view's resolver settings and cache partition. Existing resolvers that
        match are kept with their caches, unless *renews* is set. *make* creates the others.
        """
        known = {(each.resolver.settings, each.zones.partition): each.resolver for each in self}
        if renews:
            known.clear()
        before, self.by_view = self.by_view, {}
        is_changed = list(before) != list(bases)  # The order determines the scope numbers.
        for name, basis in bases.items():
            if basis not in known:
                known[basis] = make(*basis)
            pipeline = self.by_view[name] = before.get(name) or self.first.for_view(name)
            is_changed |= pipeline.resolver is not known[basis]
            pipeline.use_resolver(known[basis], basis[1])
        for pipeline in self.devices:  # Their pending questions must notice a new partition too.
            if view := self.by_view.get(pipeline.zones.view_name):
                pipeline.use_resolver(view.resolver, view.zones.partition)
        return is_changed

    def number_scopes(self, rules: Mapping[str, object]) -> None:
        """Assign each pipeline its scope, the number of its partition of the message cache.
        Pipelines get the same scope if they have the same resolver and equal policy *rules*, which
        are keyed by view name."""
        scopes: list[object] = []  # Hashing the rules would visit every local name.
        for name, pipeline in self.by_view.items():
            if (key := (pipeline.resolver, rules.get(name))) not in scopes:
                scopes.append(key)
            pipeline.scope = scopes.index(key)
        self.devices.first_scope = len(scopes)
