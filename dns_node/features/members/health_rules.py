"""Derives alarms and log messages for the operator from the state of the cluster. No I/O.

Conditions are debounced: an alarm is raised only after its condition has persisted, and cleared
only after it has been absent briefly. Restarting a member therefore raises no alarm.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final

from dns_node.cluster.members.membership import FOLLOWING
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.messages import Hint
from dns_node.service.alarms import QUICK_RECHECK_S, AlarmKind, Place, Subject, Urgency
from dns_node.service.keys.zone_keys import time_text

MAJORITY: Final = AlarmKind(
    "majority",
    place=Place("cluster"),
    urgency=Urgency.NO_CHANGES,
    delay_s=2.0,
    recheck_s=QUICK_RECHECK_S,
).about()
LEADER: Final = AlarmKind(
    "leader",
    place=Place("cluster"),
    urgency=Urgency.NO_CHANGES,
    delay_s=5.0,
    ended="there is a leader again: changes are accepted",
    recheck_s=QUICK_RECHECK_S,
).about()
MEMBER: Final = AlarmKind("member", place=Place("cluster"), delay_s=5.0, recheck_s=QUICK_RECHECK_S)
LAG: Final = AlarmKind(
    "lag", place=Place("cluster"), delay_s=5.0, ended="this node has caught up"
).about()

STARTING_S: Final = 60.0
"""Time allowed for workers to start, which can be slow on a busy machine."""
BACK_S: Final = 1.0
"""Time for which a condition must be absent before its alarm is cleared."""
ARRIVAL_S: Final = 120.0
"""Time allowed for starting the next node, when nodes are started one after the other."""

ANSWERS: Final = "DNS is answered from this node's store."


@dataclass(frozen=True, slots=True)
class ClusterState:
    """The state of the cluster as one node sees it at one moment.

    *voters* is the number of voters and *reachable* the number that are connected. *leader* is None
    if no leader has a majority. *members* maps node ids to roles, and *missing* maps each
    disconnected member to the addresses being tried. *seen* has the members that have been
    connected since this node started, however briefly. *expiry_ms* is when the first signature in
    the store expires, *now_ms* is cluster time, and *recover* is the shell command that makes a new
    cluster from this node. *too_old* has the refusal of each missing member whose release is too
    old.
    """

    node: str
    voters: int
    reachable: int
    leader: str | None
    members: Mapping[str, str] = field(default_factory=dict)
    missing: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    seen: frozenset[str] = frozenset()
    expiry_ms: int | None = None
    now_ms: int = 0
    recover: str = "dns-node recover --force-new-cluster"
    too_old: Mapping[str, str] = field(default_factory=dict)

    @property
    def has_majority(self) -> bool:
        """Whether a majority of the voters is connected."""
        return self.reachable * 2 > self.voters

    @property
    def count(self) -> str:
        """The number of connected voters, as a phrase for messages."""
        verb = "is" if self.reachable == 1 else "are"
        return f"{self.reachable} of {self.voters} voters {verb} connected"


@dataclass(frozen=True, slots=True)
class Condition:
    """The debounce state of one condition. *text* is its latest description, and *is_told* whether
    its alarm is raised. *since_s* is when the observed state began to differ from *is_told*, or
    None if they agree."""

    text: str
    is_told: bool = False
    since_s: float | None = None


@dataclass(frozen=True, slots=True)
class HealthRules:
    """The cluster's health as last reported to the operator: the alarm *conditions* by subject, and
    the *leader*. *leaderless_s* is the time at which the leader was lost."""

    conditions: Mapping[Subject, Condition] = field(default_factory=dict)
    leader: str | None = None
    leaderless_s: float | None = None


class Arrivals:
    """Tells a cluster that is still being started from one that has lost nodes."""

    def __init__(self) -> None:
        self._awaited: set[str] | None = None
        """The members that have not been connected since this node started."""
        self._has_had_leader = False
        self._deadline_s = 0.0

    def observe(self, state: ClusterState, now_s: float) -> set[Subject]:
        """Record *state*, and return the conditions that are normal at this stage of the start.
        There are none once `ARRIVAL_S` has passed without a further member arriving."""
        awaited = set(state.missing) - state.seen - state.too_old.keys()
        if self._awaited is not None:
            awaited &= self._awaited
        if awaited != self._awaited:
            self._awaited = awaited
            self._deadline_s = now_s + ARRIVAL_S
        if state.leader is not None:
            self._has_had_leader = True
        if now_s >= self._deadline_s:
            return set()
        expected = {MEMBER.about(node) for node in awaited}
        if not (self._has_had_leader or state.too_old):
            expected |= {MAJORITY, LEADER}
        return expected


def find_conditions(state: ClusterState) -> dict[Subject, str]:
    """Return the current problems by subject, each with its effect and a hint; empty if healthy."""
    found: dict[Subject, str] = {}
    if not state.has_majority:
        found[MAJORITY] = _describe_minority(state)
    elif state.leader is None:
        advice = "See the logs of the other nodes."
        if state.too_old:
            advice = next(iter(state.too_old.values()))
        elif state.missing:
            advice = (
                "If the other nodes have a leader, repair the network between it and this node."
            )
        found[LEADER] = AlarmText.of(
            Hint("NO LEADER", page="No leader"),
            f", although {state.count}. This node accepts no changes; {ANSWERS} {advice}",
        )
    for node, locations in state.missing.items():
        where = " or ".join(locations)
        text = f"node {node} is not reachable at {where}. "
        if node in state.too_old:
            text = state.too_old[node]
        elif state.reachable == state.voters and state.members.get(node) == "voter":
            # The count includes voters that only the leader can reach.
            text = (
                f"this node can't reach node {node} at {where}, but the leader can. Changes go on; "
                f"repair the network between nodes {state.node} and {node}."
            )
        elif state.has_majority and state.leader is None:
            text += "Start it, or repair the network."
        elif state.has_majority:
            text += f"Changes go on: {state.count}. Start it or repair the network; if it is gone"
            text = AlarmText.with_hints(
                text, console=f"for good: MEMBER remove {node}", page="for good, remove it."
            )
        else:
            text += f"No lasting changes are accepted: {state.count}."
        found[MEMBER.about(node)] = text
    return found


def _describe_minority(state: ClusterState) -> AlarmText:
    voters = [node for node in state.missing if state.members.get(node) not in FOLLOWING]
    cause: str | Hint = f"Start node {' and node '.join(voters)}, or repair the network."
    if not voters:  # Their connections have not ended yet.
        silent = "The other voters or the network are not responding"
        cause = Hint(f"{silent}: see MEMBER list.", page=f"{silent}.")
    facts = f"{state.count}. No lasting changes are accepted; {ANSWERS} "
    label = Hint("NO MAJORITY", page="No majority")
    if state.too_old:  # The other voters are running, so a recovery would split the cluster.
        advice = next(iter(state.too_old.values()))
        return AlarmText.of(label, ": ", facts, advice, _describe_expiry(state))
    text = AlarmText.of(
        label, ": ", facts, cause, _describe_expiry(state), " If the majority is lost for good, "
    )
    if state.members.get(state.node) in FOLLOWING:  # It lacks the keys of the voters.
        return AlarmText.of(text, "run dns-node recover on a voter.")
    return AlarmText.of(text, "stop this node and run:").with_command(state.recover)


def _describe_expiry(state: ClusterState) -> str:
    if state.expiry_ms is None:
        return ""
    when = time_text(state.expiry_ms)
    if state.expiry_ms <= state.now_ms:
        return (
            f" No signatures are renewed. The first ones expired at {when}, so at least one signed "
            "zone no longer validates."
        )
    return (
        " No signatures are renewed, and signed zones stop validating when theirs expire: the "
        f"first at {when}."
    )


def describe_absent(
    absent: Sequence[int], starting: Sequence[int], workers: int, serving_s: float
) -> str:
    """Return the alarm text for the workers numbered *absent*, out of *workers* in total, or ''.

    Workers that are still *starting* are ignored until the node's uptime *serving_s* reaches
    `STARTING_S`.
    """
    if serving_s < STARTING_S:
        absent = [number for number in absent if number not in starting]
    if not absent:
        return ""
    if set(absent) <= set(starting):
        why = f"Still starting after {serving_s:.0f} s: the machine may be too busy; see the log."
    else:
        why = "The workers keep being restarted; the log says why they exit."
    if len(absent) == workers:
        return AlarmText.labelled("NO ANSWERS", f"no worker runs, so DNS is not answered. {why}")
    numbers = ", ".join(map(str, absent))
    return f"not all workers run ({numbers} missing); the others answer their queries. {why}"


def describe_hanging(hanging: Sequence[int], *, is_any_answering: bool) -> str:
    """Return the alarm text for the unresponsive workers numbered *hanging*; '' if there are
    none."""
    if not hanging:
        return ""
    hint = "A worker that stays silent is replaced. Check whether the machine is overloaded."
    if not is_any_answering:
        return AlarmText.labelled(
            "NO ANSWERS", f"no worker responds, so DNS may not be answered. {hint}"
        )
    silent = ", ".join(f"worker {number}" for number in hanging)
    return f"not all workers respond (silent: {silent}), so some queries may be lost. {hint}"


def describe_end(subject: Subject, state: ClusterState) -> str:
    """Return the recovery message for *subject* if it depends on *state*, otherwise ''."""
    if subject == MAJORITY:
        then = "changes are accepted again" if state.leader else "a leader is being elected"
        return f"the majority is back: {state.count}; {then}"
    if subject.kind == MEMBER:
        how = "connected again" if subject.detail in state.members else "not a member any more"
        return f"node {subject.detail} is {how}: {state.count}"
    return ""


def settle(
    before: Mapping[Subject, Condition], found: Mapping[Subject, str], now_s: float
) -> dict[Subject, Condition]:
    """Debounce alarms: return the conditions *before*, updated with the problems *found* at
    *now_s*. An alarm is raised or cleared only after the new state has lasted long enough."""
    after = {}
    for subject in (*before, *(new for new in found if new not in before)):
        known = before.get(subject, Condition(""))
        text = found.get(subject, known.text)
        is_here = subject in found
        if is_here == known.is_told:
            after[subject] = Condition(text, is_here)
            continue
        since_s = now_s if known.since_s is None else known.since_s
        if now_s - since_s >= (subject.kind.delay_s if is_here else BACK_S):
            after[subject] = Condition(text, is_here)
        else:
            after[subject] = Condition(text, known.is_told, since_s)
    return {subject: each for subject, each in after.items() if each.is_told or subject in found}


def follow_leader(
    before: HealthRules, state: ClusterState, now_s: float
) -> tuple[HealthRules, str]:
    """Return *before* updated with the current leader, and a message to log ('' for none). An
    election that completes within two seconds is reported only as a change of leader."""
    if state.leader == before.leader:
        return replace(before, leaderless_s=None), ""
    if state.leader is None:
        since_s = now_s if before.leaderless_s is None else before.leaderless_s
        if now_s - since_s < MAJORITY.kind.delay_s:
            return replace(before, leaderless_s=since_s), ""
        text = (
            f"node {before.leader} is no longer the leader, or can't be reached: this node accepts "
            "no changes until it has a leader"
        )
    else:
        who = "this node" if state.leader == state.node else f"node {state.leader}"
        text = f"{who} leads the cluster: changes are accepted"
        if before.leader is not None:
            text += f" (node {before.leader} led before)"
    return replace(before, leader=state.leader, leaderless_s=None), text
