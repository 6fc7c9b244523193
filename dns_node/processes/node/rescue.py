"""Runs in place of the node if damage to the store keeps it from running.

The workers go on answering as well as they can. Once the store is sound, the process starts again.
"""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from twisted.internet.task import deferLater

from dns_node.cluster.members.local_member import LocalMember
from dns_node.cluster.members.store_rescue import StoreRescue
from dns_node.diagnostics import sd_notify
from dns_node.diagnostics.errors import StoreError
from dns_node.features.storage.alarms import UNFIT, describe_unrepaired, summarize
from dns_node.features.storage.audits import AGAIN_S_FIRST, AGAIN_S_MAX
from dns_node.service.node import NodeApi
from dns_node.store.audit_process import audit_directory
from dns_node.system.threads import run_in_pool
from dns_node.system.world import World

RETRY_S_FIRST, RETRY_S_MAX = 1.0, 15.0


async def find_damage(data_directory: Path, world: World, reactor: Any) -> str:
    """Audit the store without opening it in this process; return the damage, or ''. Raises
    StoreError if the audit can't be done."""
    return summarize(await run_in_pool(reactor, audit_directory, data_directory, world))


class Rescue:
    """Reports the *damage* to the store of *member*, and gets a sound store from another voter."""

    def __init__(self, reactor: Any, api: NodeApi, member: LocalMember, damage: str):
        self._reactor, self._api, self._damage = reactor, api, damage
        node = api.launch.node
        self._directory = Path(node.data_dir)
        configured = {name: str(entry.raft_loc) for name, entry in api.settings.nodes.items()}
        identity = replace(member.identity, node=node.id)
        self._store = StoreRescue(
            api.world,
            reactor,
            self._directory,
            identity,
            member.key,
            str(node.raft_loc),
            configured,
            lambda: api.settings.limits.disk_reserve_mib,
        )
        self.is_alone = not self._store.voters

    def alarm(self) -> str:
        """Return the text that names the damage and the remedy."""
        effect = "The node accepts no changes, and some queries may fail."
        if failure := self._store.receiver.failure:
            effect += f" The last attempt to repair it failed: {failure.removesuffix('.')}."
        return describe_unrepaired(self._damage, effect, self._api.launch, is_alone=self.is_alone)

    async def run(self, open_store: Callable[[], str]) -> None:
        """Return when neither an audit nor *open_store()* finds damage any more. Both are tried
        when the store has been replaced, and from time to time, because a read error may pass."""
        pause_s, audited_s = RETRY_S_FIRST, self._reactor.seconds()
        audit_pause_s = AGAIN_S_FIRST
        sd_notify.notify(f"READY=1\nSTATUS={self.alarm().splitlines()[0]}")
        while True:
            self._api.alarms.note(UNFIT, self.alarm())
            if await self._store.attempt() or self._reactor.seconds() - audited_s >= audit_pause_s:
                audit_pause_s = min(2 * audit_pause_s, AGAIN_S_MAX)
                audited_s = self._reactor.seconds()
                with suppress(StoreError):
                    world, reactor = self._api.world, self._reactor
                    self._damage = await find_damage(self._directory, world, reactor)
                self._damage = self._damage or open_store()
                if not self._damage:
                    break
            await deferLater(self._reactor, pause_s)
            pause_s = min(2 * pause_s, RETRY_S_MAX)
        self._api.alarms.note(UNFIT, "")
        await self._store.links.stop()
