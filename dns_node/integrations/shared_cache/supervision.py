"""Supervises the helper process through which this node's workers use the shared cache."""

from typing import Any, Final

import msgspec

from dns_node.cluster.members.local_member import LocalMember
from dns_node.cluster.operations.sealing import shared_cache_key
from dns_node.control.channel_processes import ChannelProcesses, ProcessStart
from dns_node.features.resolver.orders import ResolverOrders
from dns_node.integrations.shared_cache.control import CacheReport, ClusterState
from dns_node.service.alarms import AlarmKind, Place, Subject, Urgency, alarm_check
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.system.typed_messages import parse_message

SUBJECT: Final = "shared cache"
UNUSED: Final = AlarmKind(
    SUBJECT, place=Place("setting", "recursion.shared_cache"), urgency=Urgency.MINOR
).about()
CLOCK_STEP_MS: Final = 50
"""Minimum change in the offset between cluster time and local time that is sent to the process."""

_MODULE: Final = "dns_node.integrations.shared_cache.process"


class SharedCacheSupervisor:
    """Runs the process that talks to the shared cache, and notifies it of key changes and
    flushes."""

    def __init__(self, reactor: Any, api: NodeApi, member: LocalMember, orders: ResolverOrders):
        self._api, self._member, self._orders = api, member, orders
        self._processes = ChannelProcesses(
            reactor, _MODULE, "asks the", self._take, world=api.world
        )
        self._problem = ""
        self._pid: int | None = None
        self._key: bytes | None = None
        self._sent: ClusterState | None = None
        orders.flushing.add_listener(self.tell)

    def has_work(self) -> bool:
        """Return whether any Redis servers are configured."""
        return bool(self._api.settings.recursion.shared_cache.servers)

    @task("looking after the shared cache", interval_s=1.0, has_work=has_work)
    def look(self) -> None:
        """Start or stop the process as the settings require. Raises StoreError while the store is
        closed."""
        settings, node = self._api.settings, self._api.launch.node
        section = settings.recursion.shared_cache
        is_wanted = section.servers and settings.is_resolving and not self._api.quiet_reason()
        wanted = {}
        if is_wanted and not self._member.members.is_removed:
            description = {
                "data_dir": node.data_dir,
                "node": node.id,
                "section": msgspec.to_builtins(section),
                "log_level": settings.logging.level,
                "log_format": settings.logging.format,
                "log_time_zone": settings.logging.time_zone,
            }
            wanted[SUBJECT] = ProcessStart(description, {})
        self._processes.look(wanted)
        if self._pid != (pid := self._processes.pids.get(SUBJECT)):
            self._pid, self._sent = pid, None
        if not (section.servers and settings.is_resolving):
            self._problem = ""
        with self._api.store.snapshot() as snapshot:
            keyring = snapshot.keyring()
        self._key = None if keyring is None else self._member.keys.keys.get(keyring.members)
        self.tell()

    def tell(self) -> None:
        """Send the key, the clock offset and the time of the last flush to the process, if any of
        them has changed."""
        ahead_ms = self._api.store.now_ms() - self._api.clock.time_ns() // 1_000_000
        sent_ms = 0 if self._sent is None else self._sent.ahead_ms
        if abs(ahead_ms - sent_ms) < CLOCK_STEP_MS:
            ahead_ms = sent_ms
        key = "" if self._key is None else shared_cache_key(self._key).hex()
        message = ClusterState(key, ahead_ms, self._orders.flushed_ms)
        if self._pid is not None and message != self._sent:
            self._sent = message
            self._processes.tell(SUBJECT, msgspec.to_builtins(message))

    def _take(self, _name: str, message: dict[str, Any]) -> None:
        if isinstance(report := parse_message(message, CacheReport), CacheReport):
            self._problem = report.problem

    @alarm_check(may_begin=has_work)
    def problems(self) -> dict[Subject, str]:
        """Return {alarm subject: message} if the shared cache can't be used."""
        why = self._problem
        if self._processes.failing():
            why = "its process keeps exiting; the log says why"
        if not why:
            return {}
        text = f"the shared cache is not used: {why}. Names are resolved without it."
        return {UNUSED: text}

    @on(NodeEvent.STOP)
    def stop(self) -> None:
        """Stop the helper process."""
        self._processes.look({})
