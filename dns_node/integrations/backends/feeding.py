"""Decides which backends this node feeds (writes zones to): the backends assigned to it and, while
it is the leader, the backends without an assigned node.

A new leader resumes where the old one stopped, because each backend records which zone versions it
has.
"""

from collections.abc import Collection, Iterable, Mapping
from pathlib import Path
from typing import Any, Final

import msgspec

from dns_node.cluster.members.local_member import LocalMember
from dns_node.config.backends_section import BackendSection
from dns_node.config.internal_zones import list_internal_zones
from dns_node.config.schema import Settings
from dns_node.config.typed_values import duration_s, for_node
from dns_node.control.channel_processes import ChannelProcesses, ProcessStart
from dns_node.features.statistics.readings import Readings
from dns_node.features.transfers.processes.current_views import FixedViews
from dns_node.integrations.backends.control import Feed, FeedReport
from dns_node.service.alarms import AlarmKind, Audience, Place, Subject, alarm_check
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.node import NodeApi
from dns_node.service.requests.sealed_settings import find_password
from dns_node.service.scheduler import task
from dns_node.service.status import NodeStatus, reports
from dns_node.system.typed_messages import parse_message
from dns_node.system.world import World
from dns_node.transfers.backend_state import BackendState, describe_delay

NOT_FED: Final = AlarmKind("backend", Audience.CLUSTER, Place("cluster"))

_MODULE: Final = "dns_node.integrations.backends.feed_process"


def feeds(backend: BackendSection, node: str, *, is_leading: bool) -> bool:
    """Return whether *node* is responsible for writing zones to *backend*."""
    return is_leading if backend.node is None else backend.node == node


def find_unowned(backends: Iterable[BackendSection], nodes: Collection[str]) -> dict[Subject, str]:
    """Return an alarm, as {subject: message}, for each of *backends* whose assigned node is not
    among the cluster's *nodes*."""
    return {
        NOT_FED.about(backend.name): (
            f"the backend {backend.name} is not fed: the cluster has no node {backend.node}. "
            "Correct it in backends.servers."
        )
        for backend in backends
        if backend.node is not None and backend.node not in nodes
    }


class FeedProcesses:
    """The feeder processes, by backend name. Call `look` once a second."""

    def __init__(self, world: World, reactor: Any):
        self._processes = ChannelProcesses(reactor, _MODULE, "feeds", self._take, world=world)
        self._states: dict[str, BackendState] = {}

    def look(self, wanted: Mapping[str, ProcessStart]) -> None:
        """Start and stop processes so that exactly those in *wanted* run."""
        self._processes.look(wanted)
        self._states = {name: state for name, state in self._states.items() if name in wanted}

    def _take(self, name: str, message: dict[str, Any]) -> None:
        if isinstance(report := parse_message(message, FeedReport), FeedReport):
            self._states[name] = report.state

    @property
    def pids(self) -> dict[str, int]:
        """The ids of the running processes, by the names of the backends."""
        return self._processes.pids

    def states(self) -> dict[str, BackendState]:
        """Return the state that each process last reported, by backend name."""
        return dict(self._states)

    def failing(self) -> list[str]:
        """Return the names of the backends whose processes keep exiting."""
        return self._processes.failing()

    def stop(self) -> None:
        """Stop all feeder processes."""
        self.look({})


class BackendFeeds:
    """Runs one helper process for each backend that this node keeps in sync."""

    def __init__(self, reactor: Any, api: NodeApi, member: LocalMember):
        self._api, self._member = api, member
        self._processes = FeedProcesses(api.world, reactor)
        self._views = FixedViews(Path(api.launch.node.data_dir), api.world)
        self._settings: Settings | None = None
        self._internal_zones: tuple[str, ...] = ()
        self._locked: set[str] = set()
        self._unowned: dict[Subject, str] = {}

    def has_work(self) -> bool:
        """Return whether any backends are configured."""
        return bool(self._api.settings.backends.servers)

    @task("feeding backends", interval_s=1.0, has_work=has_work, follows_settings=True)
    def look(self) -> None:
        """Start and stop feeder processes as the settings and leadership require. Raises StoreError
        while the store is closed."""
        if self._api.waiting():
            return  # The store of this node may be old, or still empty.
        if self._api.quiet_reason():
            self._unowned, self._locked = {}, set()
            self._processes.look({})
            return
        settings = self._api.settings
        is_leading = self._member.log.is_formed() and self._member.log.is_leading()
        self._unowned = {}
        if is_leading:
            nodes = {member.node for member in self._api.members()}
            self._unowned = find_unowned(settings.backends.servers, nodes)
        mine = [
            backend
            for backend in settings.backends.servers
            if feeds(backend, self._api.node_id, is_leading=is_leading)
            and not self._member.members.is_removed
        ]
        wanted = {}
        if mine:
            if settings is not self._settings:
                self._settings, self._internal_zones = settings, list_internal_zones(settings)
            self._views.keep(settings)
            with self._api.store.snapshot() as snapshot:
                for backend in mine:
                    password = find_password(snapshot, backend, self._member.keys.keys)
                    if password is not None:
                        wanted[backend.name] = self._start(settings, backend, password)
        self._locked = {backend.name for backend in mine if backend.name not in wanted}
        pids = self._processes.pids
        self._processes.look(wanted)
        # A new process does not know for how long its backend has been behind.
        started = {name for name, _ in self._processes.pids.items() - pids.items()}
        self._api.alarms.doubt(lambda each: each.kind == NOT_FED and each.detail in started)

    def _start(self, settings: Settings, backend: BackendSection, password: str) -> ProcessStart:
        section, node = settings.backends, self._api.launch.node
        directory = section.directory or f"{node.data_dir}/backends"
        command = section.rndc if backend.type == "bind" else section.nsd_control
        return ProcessStart(
            {
                "data_dir": node.data_dir,
                "node": node.id,
                "directory": for_node(directory, node.id),
                "command": list(command),
                "sources": self._api.sources.addresses,
                "check_s": duration_s(section.check_every),
                "log_level": settings.logging.level,
                "log_format": settings.logging.format,
                "log_time_zone": settings.logging.time_zone,
            },
            msgspec.to_builtins(Feed(backend, password, self._internal_zones)),
        )

    @reports(NodeStatus, "backends")
    @reports(Readings, "backends")
    def states(self) -> tuple[BackendState, ...]:
        """Return the progress of the backends that this node feeds, in the order of their names."""
        return tuple(state for _, state in sorted(self._processes.states().items()))

    @alarm_check(may_begin=has_work)
    def problems(self) -> dict[Subject, str]:
        """Return {alarm subject: message} for the problems with backends."""
        now_ms = self._api.clock.time_ns() // 1_000_000
        found = dict(self._unowned)
        found |= {NOT_FED.about(one.name): describe_delay(one, now_ms) for one in self.states()}
        for name in self._processes.failing():
            found[NOT_FED.about(name)] = (
                f"the backend {name} is not fed: its process keeps exiting. The log says why."
            )
        for name in self._locked:
            found[NOT_FED.about(name)] = (
                f"the backend {name} is not fed: this node can't read its password. Only voters "
                "can; set the password again if this persists."
            )
        return found

    @on(NodeEvent.STOP)
    def stop(self) -> None:
        """Stop the helper processes of all backends."""
        self._processes.stop()
