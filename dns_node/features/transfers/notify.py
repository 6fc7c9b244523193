"""Selects the secondary servers that receive NOTIFY, and tracks how up to date they are."""

from typing import Final

from dns_node.cluster.members.local_member import LocalMember
from dns_node.config.secondary_servers import SERVERS_MAX
from dns_node.features.statistics.readings import Readings
from dns_node.features.transfers.processes.exchange_control import (
    NotifyOrders,
    SecondaryReport,
)
from dns_node.service.access.rules import known_rules
from dns_node.service.alarm_groups import AlarmGroup
from dns_node.service.alarms import AlarmKind, Audience, Place, Subject
from dns_node.service.node import NodeApi
from dns_node.service.status import NodeStatus, reports
from dns_node.transfers.secondary_state import SERVERS_SHOWN, SecondaryState, describe_delay

BEHIND: Final = AlarmKind(
    "secondary", Audience.CLUSTER, Place("cluster"), group="secondary servers"
)


class NotifiedServers:
    """Tells the helper process which secondary servers to NOTIFY, and stores their states."""

    def __init__(self, api: NodeApi, member: LocalMember):
        self._api, self._member = api, member
        self._states: list[SecondaryState] = []
        self._coming: list[SecondaryState] = []
        self._group = AlarmGroup[str](api.alarms, BEHIND, "secondary servers are behind")
        self._unix_offset_s = 0.0
        """Unix time minus monotonic time when the states arrived."""

    @reports(NodeStatus, "secondaries")
    @reports(Readings, "secondaries")
    def states(self) -> tuple[SecondaryState, ...]:
        """Return the progress of the secondary servers that this node notifies."""
        return tuple(self._states)

    def orders(self, *, may_transfer: bool, has_access_lists: bool) -> NotifyOrders:
        """Return the NOTIFY configuration for the exchange process. *may_transfer* says whether
        any rule allows zone transfers, and *has_access_lists* whether any zone has such a list."""
        settings = self._api.settings
        log = self._member.log
        is_leading = log.is_formed() and log.is_leading() and not self._api.waiting()
        is_leading = is_leading and not self._api.quiet_reason()
        if not is_leading:
            self._states = []
        own = {
            address.host
            for entry in settings.nodes.values()
            for address in (entry.raft_loc, *entry.query_loc)
        }
        return NotifyOrders(
            is_leading=is_leading,
            servers=tuple(settings.transfers.notify[:SERVERS_MAX]),
            has_ns=settings.transfers.notify_ns and may_transfer,
            own=tuple(sorted(own)[:SERVERS_MAX]),
            sources=self._api.sources.addresses,
            has_access_lists=has_access_lists,
            has_ns_by_list=settings.transfers.notify_ns and has_access_lists,
        )

    def forget(self) -> None:
        """Drop the states, because the process that reported them has ended."""
        self._api.alarms.doubt(lambda subject: subject.kind == BEHIND)
        self._states = []

    def take(self, report: SecondaryReport) -> None:
        """Receive the state of one secondary server from the exchange process. The states arrive as
        a series of messages, and replace the result of `states` when the last one has arrived."""
        if report.is_first:
            self._coming = []
        if report.state is not None:
            self._coming.append(report.state)
        if report.is_last:
            self._states = self._coming[:SERVERS_SHOWN]
            self._unix_offset_s = self._api.clock.time() - self._api.clock.monotonic()

    def problems(self) -> dict[Subject, str]:
        """Return alarms, by subject, for lagging servers listed in `transfers.notify`. Servers
        known only from NS records raise no alarm, because they may be run by third parties."""
        # A jump of the clock since the states arrived must not count as a delay.
        now_ms = int((self._api.clock.monotonic() + self._unix_offset_s) * 1000)
        listed = (state for state in self._states if state.is_listed)
        texts = {each.server: text for each in listed if (text := describe_delay(each, now_ms))}
        return self._group.texts(texts, texts.__getitem__)


def allows_transfers(rules: tuple[str, ...]) -> bool:
    """Return whether one of *rules* allows somebody to transfer zones."""
    return any(
        {"transfer", "all"} & rule.verbs for rule in known_rules(rules) if not rule.is_denial
    )
