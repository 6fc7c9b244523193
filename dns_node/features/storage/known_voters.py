"""Keeps the list of voters in ``node.json`` current, for the day that the store can't be read."""

from dns_node.cluster.members.local_member import LocalMember
from dns_node.service.scheduler import never, task


class KnownVoters:
    """Copies the member table of *member* whenever the voters have changed."""

    def __init__(self, member: LocalMember):
        self._member = member

    @task("recording the voters", interval_s=1.0, has_work=never)
    async def record(self) -> None:
        """Write the file if it is outdated."""
        await self._member.record_members()
