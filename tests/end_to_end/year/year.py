"""Lets the days pass in strides, and has every resolver ask its questions before and after each.

The zone changes in every stride, and its parent follows the CDS records after a delay.
"""

import re
import time
from contextlib import suppress

import dns.flags

from dns_node.features.dnssec.rollovers import ROLLOVER_S
from tests.end_to_end.dns_client import values
from tests.end_to_end.waiting import eventually
from tests.end_to_end.year.ledger import Episode, Ledger
from tests.end_to_end.year.servers import APEX, QUESTIONS, ask_server
from tests.end_to_end.year.world import DAY_S, EXPIRE_S, World

STRIDE_S = 3 * DAY_S
"""The longest stride. It is shorter than the week after which signatures are renewed."""
WAITING_STRIDE_S = 2 * DAY_S
"""The stride while a rollover waits for a server or the parent zone."""
PARENT_DELAY_S = 3 * DAY_S
ROLLOVER_S_MAX = 14 * DAY_S
"""The longest time for the rollovers that are due, if nothing holds them up."""

# The following times are real.
STEP_S = 6.0
"""Time for the leader to take a step that is due. It looks for one every five seconds."""
ALARM_S = 15.0
"""Time for a node to notice a failure."""
RECOVERY_S = 60.0
"""Time for the zone to validate again after the remedy."""

EXPLAINS_FAILURE = re.compile(r"signatures|validat", re.IGNORECASE)
"""Alarms about other things, such as a dead node, don't announce a failed answer."""
KEY_NAMES = {"256": "ZSK", "257": "KSK"}


class Year:
    """Drives a *world* that has been started, and keeps the `ledger`."""

    def __init__(self, world: World):
        self.world = world
        self.ledger = Ledger()
        self.chapter = ""
        self.is_unknowable = False
        """Whether failures are due to clocks that are, or just were, ahead together."""
        self.keys: set[str] = set()
        """The data of the DNSKEY records after the last stride."""
        self._ds = [world.signing()["ds"].partition(" DS ")[2]]
        self._cds_differs_since_s: int | None = None
        self._began_s = time.monotonic()

    @property
    def day(self) -> float:
        """The number of simulated days since the start."""
        return self.world.passed_s / DAY_S

    def tell(self, event: str) -> None:
        """Print a line of the diary."""
        print(f"{time.monotonic() - self._began_s:4.0f} s  day {self.day:5.1f}  {event}")

    # ---- asking

    def look(self) -> bool:
        """Have all resolvers ask their questions; return whether every answer was validated."""
        self.ledger.events["rounds of questions"] += 1
        # A repair may end the alarm right after the answer has failed.
        earlier = {n: self._find_alarm([n]) for n in self.world.running if self.ledger.open_episode}
        is_valid = True
        for name, nodes in self.world.askable(self.ledger.events["rounds of questions"]).items():
            failures = self.world.find_failures(name)
            self.ledger.validated[name] += len(QUESTIONS) - len(failures)
            if failures:
                is_valid = False
                alarm = next(filter(None, map(earlier.get, nodes)), "")
                self._note_failures(name, failures, alarm or self._await_alarm(nodes))
        if is_valid and (episode := self.ledger.open_episode):
            episode.last_day = self.day
            self.tell("all answers are validated again")
        return is_valid

    def _find_alarm(self, nodes: list[int]) -> str:
        alarms = (alarm for n in nodes for alarm in self.world.status(n)["alarms"])
        return next(filter(EXPLAINS_FAILURE.search, alarms), "")

    def _await_alarm(self, nodes: list[int]) -> str:
        with suppress(AssertionError):
            return eventually(lambda: self._find_alarm(nodes), 0 if self.is_unknowable else ALARM_S)
        return ""

    def _note_failures(self, resolver: str, failures: list[str], alarm: str) -> None:
        episode = self.ledger.open_episode
        if episode is None:
            example = f"{resolver}: {failures[0]}"
            episode = Episode(self.chapter, self.day, example, self.is_unknowable)
            self.ledger.episodes.append(episode)
            self.tell(f"answers fail: {example}")
        episode.failed[resolver] += len(failures)
        episode.alarm = episode.alarm or alarm
        if not alarm:
            episode.unannounced += len(failures)
            if not episode.is_unknowable:
                self.tell(f"no alarm for {resolver}: {failures[0]}")

    def await_recovery(self, remedy: str, since_s: float) -> None:
        """Wait until all answers are validated after a *remedy*, which was applied at the monotonic
        time *since_s*. No simulated time passes meanwhile."""
        episode = self.ledger.open_episode
        if episode is not None:
            episode.remedy = remedy
        left_s = since_s + RECOVERY_S - time.monotonic()
        eventually(self.look, left_s, f"the zone to validate {remedy}", 1.0)
        if episode is not None:
            episode.recovery_s = time.monotonic() - since_s

    # ---- letting time pass

    def live(self, days: float) -> None:
        """Let *days* pass for a cluster that has a majority."""
        end_s = self.world.passed_s + round(days * DAY_S)
        while self.world.passed_s < end_s:
            self.stride(end_s - self.world.passed_s)

    def finish_rollovers(self) -> None:
        """Let time pass until no rollover is under way or due."""
        end_s = self.world.passed_s + ROLLOVER_S_MAX
        while self.world.signing()["step"] or self.next_rollover_s() <= 0:
            assert self.world.passed_s < end_s, f"the rollover is stuck: {self.world.signing()}"
            self.stride()

    def next_rollover_s(self, key: str = "") -> float:
        """Return the time until the next scheduled rollover of *key*, or of any key."""
        schedule = self.world.signing()["schedule"]
        first_ms = min(each["next_ms"] for each in schedule if key in ("", each["key"]))
        return first_ms / 1000 - self.world.now_s()

    def stride(self, longest_s: int = STRIDE_S) -> None:
        """Let time pass until the next step of a rollover, but for no more than *longest_s*."""
        before = self.world.signing()
        due_s = self._next_step_s(before["step"])
        stride_s = min(due_s or WAITING_STRIDE_S, longest_s, STRIDE_S)
        self.leap(stride_s)
        self._change_zone()
        if stride_s >= due_s and not self._await_step(before["since_ms"]):
            self._reach_next_check()
            if self._await_step(before["since_ms"]):
                self.ledger.events["steps at the second check"] += 1
        self.settle()
        if step := self.world.signing()["step"]:
            self.tell(step)

    def _change_zone(self) -> None:
        self.world.order("REPLACE:", f"day.{APEX}", "300", "TXT", f'"{self.world.passed_s}"')

    def _await_step(self, since_ms: int | None) -> bool:
        """Return whether a step follows the one at *since_ms*. It may have to wait for a server."""
        with suppress(AssertionError):
            return eventually(lambda: self.world.signing()["since_ms"] != since_ms, STEP_S)
        return False

    def _reach_next_check(self) -> None:
        """Let time pass until the leader checks the zone again. Right after a leap, it takes no
        step, because the other nodes seem to have been silent. These leaps are too short for that.
        """
        for _ in range(2):
            self.world.let_pass(int(ROLLOVER_S / 2))
            self._change_zone()
            eventually(self.world.is_in_sync, RECOVERY_S, "all servers to have the same serial")

    def _next_step_s(self, step: str | None) -> int:
        """Return the time until the cluster says that it takes the next step, or 0 if the step is
        held up. If the cluster waits too little, caches still have the records of the last step."""
        secondary = self.world.secondary
        if step and secondary.is_cut_off and secondary.address in step:
            return 0
        if step:
            minutes = re.search(r"(\d+) min", step)
            left_s = 60 * int(minutes[1]) if minutes else 0
        else:
            left_s = int(self.next_rollover_s()) + 60
        return left_s if left_s > 60 else 0

    def leap(self, seconds: int) -> None:
        """Let *seconds* pass, and ask at once, so that caches fill before the cluster reacts."""
        self.world.let_pass(seconds)
        self.ledger.events["strides"] += 1
        self.look()

    def settle(self) -> None:
        """Wait until the cluster has done the work that is due, and ask again."""
        world = self.world
        eventually(
            lambda: world.first_expiry_s() > world.now_s() + EXPIRE_S,
            RECOVERY_S, "signatures that outlast the EXPIRE time",
        )  # fmt: skip
        eventually(world.is_in_sync, RECOVERY_S, "all servers to have the same serial")
        self.look()
        self._count_rollovers()
        self._follow_cds()

    def _count_rollovers(self) -> None:
        reply = ask_server(self.world.addresses[self.world.running[0]], APEX, "DNSKEY")
        keys = set(values(reply, "DNSKEY"))
        for key in self.keys - keys:
            name = KEY_NAMES[key.split()[0]]
            self.ledger.events[f"{name}s withdrawn"] += 1
            self.tell(f"a {name} was withdrawn")
        self.keys = keys

    def _follow_cds(self) -> None:
        """Act as a registry that polls the CDS records through a validator (RFC 7344)."""
        reply = self.world.resolvers[f"node {self.world.running[0]}"].resolve(APEX, "CDS")
        wanted = values(reply, "CDS")
        if not reply.flags & dns.flags.AD or wanted in ([], self._ds):
            self._cds_differs_since_s = None
        elif self._cds_differs_since_s is None:
            self._cds_differs_since_s = self.world.passed_s
        elif self.world.passed_s - self._cds_differs_since_s >= PARENT_DELAY_S:
            self.world.parents.replace_ds("\n".join(f"{APEX}. DS {each}" for each in wanted))
            self._ds = wanted
            self.tell("the parent zone has followed the CDS records")
