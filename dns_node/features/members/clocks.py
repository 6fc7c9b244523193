"""Alarms about members whose clocks are wrong."""

import logging
from collections.abc import Callable, Mapping
from typing import Final

from dns_node.cluster.replication.cluster_time import DOUBTED_S, is_confirmed
from dns_node.cluster.replication.replica import Replica
from dns_node.dns.dnssec.validity import AGREED_MS, SigningTime
from dns_node.features.dnssec.validity_watch import ValidityCheck
from dns_node.service.alarms import AlarmKind, Place, Subject
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task

CLOCK: Final = AlarmKind("clock", place=Place("cluster"))
DIFFERENCE: Final = CLOCK.about("difference")
SET_BACK: Final = CLOCK.about("set back")

WRONG_MS: Final = 1000
RIGHT_MS: Final = 500
LOOKS: Final = 5
"""Number of consecutive checks, one per second, that must agree to raise or clear an alarm."""

_log = logging.getLogger("dns_node.cluster")

_UNITS: Final = ((86_400, "days"), (3600, "hours"), (60, "minutes"), (1, "seconds"))


class ClockWatch:
    """Detects members whose clocks differ from cluster time.

    Each check calls *note(subject, text, ended)* for each member. *text* is the alarm, or empty if
    the clock is correct; *ended* is the message for when the alarm clears. If no majority of the
    clocks confirms cluster time, no member is blamed, and there is one alarm about the difference.
    """

    def __init__(self, node: str, note: Callable[[Subject, str, str], None]):
        self._node, self._note = node, note
        self._streaks: dict[str, int] = {}
        self.wrong: dict[str, int] = {}
        """How far each clock that differs is ahead of cluster time, in milliseconds."""
        self._is_confirmed = True

    def look(self, shown: Mapping[str, int], now_ms: int, members: Mapping[str, str]) -> None:
        """Update the alarms by comparing each member's clock reading in *shown* with the cluster
        time *now_ms*. A member without a reading keeps its previous alarm state."""
        for node in self._streaks.keys() - members.keys():
            del self._streaks[node]
            self.wrong.pop(node, None)
            self._note(CLOCK.about(node), "", f"node {node} is no longer a member")
        for node in members.keys() & shown.keys():
            self._evaluate(node, shown[node] - now_ms)
        if len(shown) > 1 and not self.wrong.keys().isdisjoint(shown):
            # A clock that was just corrected still counts as wrong, so it must not confirm itself.
            agreeing = {node: now_ms + self.wrong.get(node, 0) for node in shown}
            self._is_confirmed = is_confirmed(now_ms, agreeing, members, 0)
        for node in members:
            is_blamed = self._is_confirmed and node in self.wrong
            ended = f"the clock of node {node} is right again"
            if node in self.wrong:
                ended = f"it is no longer clear that the clock of node {node} is the wrong one"
            text = self._text(node, self.wrong[node]) if is_blamed else ""
            self._note(CLOCK.about(node), text, ended)
        is_open = self.wrong and not self._is_confirmed
        text = self._describe_difference(shown) if is_open else ""
        ended = (
            "a majority now says which clock is right" if self.wrong else "the clocks agree again"
        )
        self._note(DIFFERENCE, text, ended)

    def _evaluate(self, node: str, ahead_ms: int) -> None:
        is_known = node in self.wrong
        is_wrong = abs(ahead_ms) > (RIGHT_MS if is_known else WRONG_MS)
        streak = self._streaks[node] = 0 if is_wrong == is_known else self._streaks.get(node, 0) + 1
        if streak >= LOOKS:
            self._streaks[node] = 0
        if is_wrong and (is_known or streak >= LOOKS):
            self.wrong[node] = ahead_ms
        elif streak >= LOOKS:
            del self.wrong[node]

    def _describe_difference(self, shown: Mapping[str, int]) -> str:
        ahead_ms = dict.fromkeys(shown, 0) | self.wrong
        order = sorted(ahead_ms, key=lambda node: ahead_ms[node])
        first, last = order[0], order[-1]
        difference_ms = ahead_ms[last] - ahead_ms[first]
        text = (
            f"the clocks of nodes {' and '.join(sorted((first, last)))} differ by "
            f"{span_text(difference_ms / 1000)}, and no majority says which is right. Check both "
            "(timedatectl, chronyc tracking)."
        )
        if difference_ms > AGREED_MS:
            text += " Meanwhile, signatures are valid by both clocks, and key rollovers wait."
        return text

    def _text(self, node: str, ahead_ms: int) -> str:
        whose = "this node" if node == self._node else "the node"
        return (
            f"the clock of node {node} is {span_text(abs(ahead_ms) / 1000)} "
            f"{'ahead of' if ahead_ms > 0 else 'behind'} the time of the cluster. Correct it, and "
            f"make sure that {whose} synchronizes it (timedatectl, chronyc tracking)."
        )


class MemberClocks:
    """Feeds the times reported by the members to a `ClockWatch`."""

    def __init__(self, api: NodeApi, replica: Replica, signatures: ValidityCheck):
        self._replica, self._watch = replica, ClockWatch(api.node_id, api.alarms.note)
        self._alarms, self._signatures = api.alarms, signatures
        self._is_set_back = False

    @task(
        "watching the clocks", interval_s=1.0, has_work=lambda self: len(self._replica.members) > 1
    )
    def look(self) -> None:
        """Raise an alarm about members whose clocks are wrong."""
        progress = self._replica.progress
        shown, now = progress.clocks.show(progress.members), progress.read_time()
        self._watch.look(shown, now.ms, progress.members)
        if self._replica.is_open:
            self._replica.reports.poll(self._watch.wrong)  # An idle edge talks only to the leader.
        text = describe_set_back(now) if self._signatures.first_expiry_ms() else ""
        if text and not self._is_set_back:
            _log.warning("%s", text)
        self._is_set_back = bool(text)
        # At first this is no alarm: nothing fails, and the clock may just have been corrected.
        is_lasting = now.ms - now.jumped_ms > DOUBTED_S * 1000
        self._alarms.note(SET_BACK, text if is_lasting else "", "the clock is right again")


def describe_set_back(now: SigningTime) -> str:
    """Return the message that cluster time has gone back, or '' if it has not."""
    if now.latest_ms == now.ms or now.is_disputed:
        return ""
    return (
        f"the time of the cluster has gone back by {span_text((now.latest_ms - now.ms) / 1000)}, "
        "so signatures are valid by both times. If the clock is wrong, correct it. If it is right, "
        "restart this node, so that new signatures get their usual lifetime."
    )


def span_text(seconds: float) -> str:
    """Format *seconds* as a duration such as ``3 days``, using the largest unit that gives a count
    of at least two."""
    size, unit = next((each for each in _UNITS if seconds >= 2 * each[0]), _UNITS[-1])
    return f"{seconds / size:.1f} {unit}" if size == 1 else f"{seconds / size:.0f} {unit}"
