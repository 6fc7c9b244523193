"""A follower that learns of its leader's changes only when it talks to the leader."""

from pathlib import Path

from dns_node.cluster.replication.leader_calls import NotServedError
from dns_node.service.changes.leader_messages import CHANGE, Delegated, encode
from tests.interfaces.fake_node import FakeNode

CATCH_UP, PROPOSE = "catch up", "propose"


class Follower(FakeNode):
    """A member of the cluster of *leader*. *rounds* lists what it has asked the leader for.

    If *is_unparsed*, the leader hands back all changes, as it does for those of a newer release.
    *losses* is the number of replies to changes that are yet to be lost.
    """

    def __init__(self, folder: Path, leader: FakeNode):
        folder.mkdir()
        super().__init__(folder, data_dir=str(folder))
        self.leader, self.is_unparsed, self.losses = leader, False, 0
        self.rounds: list[str] = []
        replica, access = self.replica, self.replica.access
        self._apply, replica.propose = replica.propose, self._propose
        access.call, access.catch_up = self._call, self._catch_up
        access.notify = leader.replica.access.notify

    async def follow(self) -> None:
        """Apply the leader's log."""
        for command in self.leader.replica.commands[len(self.replica.commands) :]:
            await self._apply(command)

    async def _catch_up(self, timeout_s):
        self.rounds.append(CATCH_UP)
        await self.leader.replica.access.catch_up(timeout_s)
        await self.follow()

    async def _propose(self, command, *arguments, **options):
        self.rounds.append(PROPOSE)
        outcome = await self.leader.replica.propose(command)
        await self.follow()
        return outcome

    async def _call(self, method, arguments, timeout_s, on_result=lambda result: None, **options):
        self.rounds.append(method)
        if method == CHANGE and self.is_unparsed:
            on_result(result := encode(Delegated()))
            return result
        result = await self.leader.replica.access.call(method, arguments, timeout_s, **options)
        if method == CHANGE and self.losses:
            self.losses -= 1
            raise NotServedError("The leader has changed.", may_have_effect=True)
        on_result(result)
        await self.follow()
        return result
