"""The leader's task that takes the steps of pending changes, and the alarms about them."""

from collections.abc import Callable
from contextlib import suppress
from math import inf
from typing import Final

from dns_node.cluster.operations.wording import shortened
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import InputError, StoreError
from dns_node.features.schedule.pending import (
    Pending,
    find_view_ids,
    list_pending,
    read_contents,
    read_pending,
)
from dns_node.features.schedule.steps import ObstacleError, Steps
from dns_node.service.alarm_groups import AlarmGroup
from dns_node.service.alarms import AlarmKind, Audience, Place, Subject, alarm_check
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Answer, Done, Refused, refusal_text
from dns_node.service.requests.request import Actor, Edits, Options, actor_of
from dns_node.service.requests.resources import Resource
from dns_node.service.scheduler import task
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.account_names import display_name

FAILED: Final = AlarmKind(
    "scheduled change",
    place=Place("history"),
    ended="the scheduled change {} was dismissed",
    group="scheduled changes",
)
HELD: Final = AlarmKind(
    "schedule",
    Audience.CLUSTER,
    Place("cluster"),
    ended="scheduled changes no longer wait for the clocks",
).about()

INTERFACE: Final = "schedule"
JUMP_MS: Final = 5000
JUMP_DOUBTED_S: Final = 3600.0
"""After the time has jumped forward, the time before the jump counts for this long."""
_PROBLEM_CHARACTERS_MAX: Final = 600


class ScheduleRunner:
    """Takes the steps that are due. *seconds* is a monotonic clock."""

    def __init__(self, seconds: Callable[[], float], api: NodeApi):
        self._seconds, self._api = seconds, api
        self._failures = AlarmGroup[str](api.alarms, FAILED, "scheduled changes have failed")
        self._waiting: list[Pending] = []
        self._failed: dict[str, Pending] = {}
        self._read_revision = -1
        self._ahead_ms, self._steady_s = inf, 0.0
        """How far the time was ahead of the monotonic clock when it last was steady, and when."""

    def _refresh(self) -> None:
        snapshot = self._api.store.shared_snapshot()
        if snapshot.last_change() != self._read_revision:
            found = list_pending(snapshot)
            self._waiting = [each for each in found if not each.problem]
            self._failed = {each.id: each for each in found if each.problem}
            self._read_revision = snapshot.last_change()

    def _certain_ms(self) -> int:
        """Return the latest time that has certainly come, whichever single clock is wrong."""
        now, now_s = self._api.store.signing_time(), self._seconds()
        ahead_ms = now.ms - 1000 * now_s
        if ahead_ms < self._ahead_ms + JUMP_MS or now_s > self._steady_s + JUMP_DOUBTED_S:
            self._ahead_ms, self._steady_s = ahead_ms, now_s
            return now.earliest_ms
        return min(now.earliest_ms, int(self._ahead_ms + 1000 * now_s))

    def _has_work(self) -> bool:
        if self._api.alarms.is_on(HELD):
            return True
        return bool(self._waiting) and self._waiting[0].due_ms <= self._api.store.now_ms()

    def _step_down(self) -> None:
        self._ahead_ms = inf
        self._api.alarms.note(HELD, "")

    @task(
        "making scheduled changes",
        interval_s=1.0,
        has_work=_has_work,
        is_leader_only=True,
        on_step_down=_step_down,
        place=Place("history"),
    )
    async def run(self) -> bool:
        """Take the steps that are due, and return whether there were any."""
        self._refresh()
        certain_ms, now_ms = self._certain_ms(), self._api.store.now_ms()
        is_held = any(certain_ms < each.due_ms < now_ms - JUMP_MS for each in self._waiting)
        text = (
            "Scheduled changes seem to be due, but wait, because the members' clocks disagree or "
            "the time has just jumped. Check the clocks."
        )
        self._api.alarms.note(HELD, text if is_held else "")
        due = [each for each in self._waiting if each.due_ms <= certain_ms]
        return any([await self._advance(each) for each in due])

    async def _advance(self, pending: Pending) -> bool:
        """Take the next step of *pending*, or record why that is impossible. Return whether that
        has changed anything. Raises StoreError if it may work later."""
        node = Actor.of_node(INTERFACE, self._api.node_id)
        try:
            return await self._change(pending, self._author(pending))
        except ObstacleError as error:
            problem = shortened(str(error), _PROBLEM_CHARACTERS_MAX)
        # The cluster has lowered the TTLs, so it restores them even if the author may not.
        with suppress(ObstacleError):
            return await self._change(pending, node, lambda steps: steps.give_up(problem))
        return await self._change(
            pending, node, lambda steps: steps.give_up(problem, restores_ttls=False)
        )

    def _author(self, pending: Pending) -> Actor:
        """Return the author with today's rights. Raises ObstacleError if the account is gone."""
        author = pending.author
        if author.account is None:
            return Actor(author.interface, author.name, address=author.address)
        row = self._api.store.shared_snapshot().account(author.name)
        if row is None or row.identity != author.account:
            raise ObstacleError(f"the account {display_name(author.name)} was deleted.")
        return actor_of(author.name, row, author.interface, author.address)

    async def _change(
        self, pending: Pending, actor: Actor, choose: Callable[[Steps], Edits] | None = None
    ) -> bool:
        """Make the edits that *choose* returns, by default those of the next step, unless the
        state is no longer *pending*. Raises ObstacleError if they are refused for good."""
        store, settings = self._api.store, self._api.settings

        def find_zones(snapshot: LmdbSnapshot) -> set[Resource]:
            return {
                Resource.zone(each.apex) for each in read_contents(snapshot, pending.id, {}).sets
            }

        async def plan() -> Edits | Answer:
            # Under the lock, this node has just heard a majority, and so knows their clocks.
            now_ms = self._certain_ms()

            def work(snapshot: LmdbSnapshot) -> Edits | Answer:
                if read_pending(snapshot, pending.id) != pending or now_ms < pending.due_ms:
                    return Done(snapshot.revision(), has_changed=False)
                view_ids = find_view_ids(snapshot, settings)
                contents = read_contents(snapshot, pending.id, view_ids)
                steps = Steps(snapshot, pending, contents, view_ids)
                return choose(steps) if choose else steps.advance(now_ms)

            return await store.plan(INTERFACE, work)

        options = Options(
            is_forced=pending.is_forced and choose is None,
            is_name_only=pending.is_name_only,
            reason=f"scheduled change {pending.id}"
            + (f": {pending.reason}" if pending.reason and not choose else ""),
        )
        zones = await store.plan(INTERFACE, find_zones)
        try:
            answer = await store.change_as_planned(actor, zones, plan, options)
        except InputError as error:
            raise ObstacleError(AlarmText.of(error).summary) from None
        if isinstance(answer, Done):
            return answer.has_changed
        if isinstance(answer, Refused) and not answer.is_temporary:
            raise ObstacleError(refusal_text(answer).summary)
        raise StoreError(refusal_text(answer))

    @alarm_check()
    def problems(self) -> dict[Subject, str]:
        """Return the alarms about the failed changes, which last until these are cancelled."""
        with suppress(StoreError):
            self._refresh()
        return self._failures.texts(self._failed, lambda each: _describe(self._failed[each]))


def _describe(pending: Pending) -> AlarmText:
    what = "was not ended" if pending.has_begun else "was not made"
    return AlarmText.with_hints(
        f"The change {pending.id}, which {display_name(pending.author.name) or 'the console'} has "
        f"scheduled {pending.period}, {what}: {pending.problem}",
        console=f"Check its records, and then dismiss it with: SCHEDULE cancel {pending.id}",
        page="Check its records, and then dismiss it.",
    )
