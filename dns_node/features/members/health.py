"""Periodically checks the state of the cluster, and raises or clears alarms."""

import logging
from contextlib import suppress
from dataclasses import replace
from typing import Any, Final

from dns_node.cluster.members.local_member import LocalMember
from dns_node.cluster.replication.status import DELAY_S_MAX, ReplicaStatus
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import StoreError
from dns_node.features.dnssec.validity_watch import ValidityCheck
from dns_node.features.members.health_rules import (
    LAG,
    LEADER,
    MAJORITY,
    MEMBER,
    Arrivals,
    ClusterState,
    HealthRules,
    describe_end,
    find_conditions,
    follow_leader,
    settle,
)
from dns_node.features.monitoring.disk_reserve import DiskReserve
from dns_node.service.alarms import (
    DISK,
    AlarmChecks,
    AlarmKind,
    Alarms,
    Audience,
    Place,
    Subject,
    Urgency,
    alarm_check,
    is_relayed,
    recognize,
)
from dns_node.service.features import Features
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.service.shell_commands import recover_command
from dns_node.service.status import describe_delay, describe_lag

REPLICATION: Final = AlarmKind(
    "replication",
    Audience.CLUSTER,  # To the others, this node seems connected.
    place=Place("cluster"),
    urgency=Urgency.NO_REPLICATION,
    ended="replication has resumed: this node takes part in the cluster again",
).about()
RAFT_PORT: Final = AlarmKind("raft port", place=Place("cluster")).about()
_OF_REPLICA: Final = (
    # A node whose disk was rolled back has resynchronized within this delay.
    AlarmKind(
        "store of",
        place=Place("cluster"),
        delay_s=30.0,
        ended="the store of node {} is the same as this one again",
    ),
    AlarmKind(
        "missing changes",
        place=Place("cluster"),
        urgency=Urgency.OUTAGE,
        delay_s=5.0,
        ended="a voter with all acknowledged changes is connected again",
    ),
    AlarmKind(
        "fork",
        place=Place("cluster"),
        urgency=Urgency.OUTAGE,
        ended="this node has the data of the cluster again",
    ),
    AlarmKind(
        "disk of",
        place=Place("cluster"),
        ended="the disk of node {}, which had been rolled back, is up to date again",
    ),
    AlarmKind(
        "changes of",
        place=Place("backups"),
        ended="the backup with lost changes on node {} is gone",
    ),
)
"""The kinds of the alarms in `ReplicaStatus`, except for `DISK`."""
_UNKNOWN: Final = (MAJORITY.kind, LEADER.kind, MEMBER, *_OF_REPLICA)
"""The kinds of the alarms that a node can neither confirm nor end while it is not replicating."""

LOOK_S: Final = 1.0

_log = logging.getLogger("dns_node.cluster")


class HealthMonitor:
    """Raises the cluster alarms, and the alarms found by the alarm checks of *features*.

    `dns_node.features.members.health_rules` decides when an alarm is raised and cleared. *disk*
    reports whether replication has stopped because the disk is full.
    """

    def __init__(
        self,
        reactor: Any,
        member: LocalMember,
        alarms: Alarms,
        features: Features,
        disk: DiskReserve,
        api: NodeApi,
        signatures: ValidityCheck,
    ):
        self._reactor, self._member = reactor, member
        self._alarms, self._checks, self._disk = alarms, AlarmChecks(features), disk
        self._api, self._signatures = api, signatures
        self._rules = HealthRules()
        self._arrivals = Arrivals()
        self._is_voter = False
        self._contacts: object = None
        """The leader and the missing members at the previous check."""
        self._due_index = 0
        """The cluster's last log index at the previous check."""
        # Defer the check: replication is still being stopped.
        member.replica.failure_changed.add_listener(lambda why: reactor.callLater(0, self.look))

    def has_work(self) -> bool:
        """Return whether checks must keep running even while the replica is idle."""
        rules, replica = self._rules, self._member.replica
        if rules.conditions or rules.leader is None or replica.is_forked:
            return True
        if replica.progress.own_applied < self._due_index:
            return True
        # Only voters are woken when the leader falls silent; other nodes must poll.
        return not self._is_voter or bool(self._disk.alarm) or self._checks.may_begin()

    @task(
        "watching the cluster",
        interval_s=LOOK_S,
        has_work=has_work,
        follows_log=True,
        retry_s_max=0,
    )
    def look(self) -> None:
        """Evaluate the current conditions, and raise or clear alarms accordingly."""
        if self._member.members.is_removed:
            return
        now_s, replica = self._reactor.seconds(), self._member.replica
        is_waiting_for_space = self._is_waiting_for_space()
        status = replica.status()
        self._is_voter = status.role in ("leader", "follower")
        state = self._cluster_state(status)
        expected = self._arrivals.observe(state, now_s)
        kinds = *_OF_REPLICA, DISK.kind
        found = {recognize(subject, kinds): text for subject, text in status.alarms.items()}
        before = self._rules.conditions
        told = {subject: each.text for subject, each in before.items() if each.is_told}
        if (contacts := (state.leader, set(state.missing))) != self._contacts:
            self._contacts = contacts
            self._alarms.doubt(is_relayed)
        if state.leader is None:  # Neither has ended, even if the majority is lost too.
            found |= {subject: text for subject, text in told.items() if subject in (LEADER, LAG)}
        if status.role in ("stopped", "waiting"):
            found |= {subject: text for subject, text in told.items() if subject.kind in _UNKNOWN}
        elif self._member.links.clones.is_on_standby:
            pass  # The other members are not lost, and a clone must not be told to recover.
        elif state.members or not expected:  # Voters can't be counted while they found a cluster.
            found |= find_conditions(state)
            self._follow_leader(state)
        # A busy follower always lacks some entries, but none that is a second old.
        if status.lag and status.applied_index < self._due_index:
            found[LAG] = describe_lag(status.lag)
        if status.leader_delay_s > DELAY_S_MAX:
            found[LAG] = describe_delay(status.leader_delay_s)
        self._due_index = status.cluster_index
        if replica.progress.disk_alarm:  # A replica that has stopped reports no alarms.
            found[DISK] = replica.progress.disk_alarm
        if status.why and not is_waiting_for_space:
            found[REPLICATION] = AlarmText.labelled(
                "REPLICATION STOPPED",
                f"{status.why} This node accepts no changes and answers DNS from its store. It "
                "retries automatically; correct the cause if the failure persists.",
            )
        found |= self._checks.run()
        after = settle(before, found, now_s)
        self._rules = HealthRules(after, self._rules.leader, self._rules.leaderless_s)
        for subject in before.keys() | after.keys():
            condition = after.get(subject)
            text = condition.text if condition is not None and condition.is_told else ""
            is_quiet = subject in expected or subject not in found
            self._alarms.note(subject, text, describe_end(subject, state), is_quiet=is_quiet)

    @on(NodeEvent.CAUGHT_UP)
    def announce_leader(self) -> None:
        """Log the leader now, so that this line does not follow the last line of the start."""
        state = self._cluster_state(self._member.replica.status())
        self._arrivals.observe(state, self._reactor.seconds())
        self._follow_leader(state)

    def _follow_leader(self, state: ClusterState) -> None:
        self._rules, news = follow_leader(self._rules, state, self._reactor.seconds())
        if news:
            _log.info("%s", news)

    def _cluster_state(self, status: ReplicaStatus) -> ClusterState:
        replica, missing = self._member.replica, self._member.missing()
        state = ClusterState(
            replica.node,
            status.voters,
            status.reachable,
            status.leader,
            {node: role for node, (_, role) in replica.members.items()},
            missing,
            frozenset(filter(replica.permissions.last_seen, replica.members)),
            too_old={n: text for n, text in self._member.links.too_old.items() if n in missing},
        )
        if state.has_majority:
            return state
        expiry_ms, recover = self._signatures.first_expiry_ms(), recover_command(self._api.launch)
        return replace(
            state, expiry_ms=expiry_ms, now_ms=replica.progress.now_ms(), recover=recover
        )

    @alarm_check()
    def problems(self) -> dict[Subject, str]:
        """Return ``{subject: text}`` for the alarm about a Raft port that can't be opened. The text
        is empty if there is no such problem."""
        return {RAFT_PORT: self._member.members.port_problem}

    def _is_waiting_for_space(self) -> bool:
        """Return whether replication has stopped because the disk is full, as of now."""
        if not self._member.replica.failure:
            return False
        with suppress(StoreError):  # The disk monitoring task reports this error.
            self._disk.check()
        return self._disk.has_stopped_replication
