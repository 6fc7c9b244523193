"""Rescues changes that this node still has but the cluster lost because a disk was rolled back.

The changes are saved in a backup of this node's store, and all nodes raise an alarm while that file
exists. If nothing else has changed in the meantime, the node proposes the changes again and deletes
the file.
"""

import logging
import re
from pathlib import Path
from typing import Any, Final

from twisted.internet.task import deferLater

from dns_node.cluster.members.local_member import LocalMember
from dns_node.cluster.operations.command import Applied, Command, NotTaken, Unknown
from dns_node.cluster.replication.lost_commands import find_repeatable
from dns_node.cluster.replication.memory import LostRevisions
from dns_node.diagnostics.errors import DamageError, StoreError
from dns_node.features.backups.kept_backups import BackupDirectory
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.store import damaged_files
from dns_node.store.generation import store_directory
from dns_node.store.private_files import make_directory, sync_directory
from dns_node.system.threads import run_in_pool

DIRECTORY: Final = "lost-changes"
COMMANDS_MAX: Final = 1000
RETRY_S: Final = 30.0
_NAME: Final = re.compile(r"revisions-(\d{1,18})-to-(\d{1,18})(?:-\d+)?\.backup", re.ASCII)

_log = logging.getLogger("dns_node.cluster")


class LostChanges:
    """Saves this node's store before a Raft snapshot overwrites changes that the rest of the
    cluster has lost, and replays those changes if possible."""

    def __init__(self, reactor: Any, api: NodeApi, member: LocalMember, backups: BackupDirectory):
        self._reactor = reactor
        self._backups, self._member = backups, member
        self._directory = Path(api.launch.node.data_dir).absolute() / DIRECTORY
        self._to_replay: list[Command] = []
        self._file = self._directory
        member.add_loss_listener(self.set_aside)

    async def set_aside(self, first: int, last: int) -> None:
        """Back up this node's store, because the rest of the cluster has lost its revisions *first*
        to *last*. Raises StoreError if the backup fails."""
        name, number = f"revisions-{first}-to-{last}", 1
        path = self._directory / f"{name}.backup"
        try:
            make_directory(self._directory)
            while path.exists():
                number += 1
                path = self._directory / f"{name}-{number}.backup"
        except OSError as error:
            raise StoreError(f"{self._directory} can't be used: {error.strerror}.") from error
        try:
            await self._backups.write(path)
        except DamageError:
            await run_in_pool(self._reactor, self._keep_damaged_store, path)
            self.look()
            return
        except StoreError:
            # Installing the Raft snapshot is retried at once, so wait: each backup is heavy on the
            # disk.
            await deferLater(self._reactor, RETRY_S)
            raise
        self._to_replay, self._file = self._find_commands(first, last), path
        self.look()

    def _keep_damaged_store(self, path: Path) -> None:
        """Make *path* a data directory with this node's store, which `recover` can read."""
        data_directory = self._directory.parent
        try:
            kept = damaged_files.set_aside(data_directory, store_directory(data_directory))
            make_directory(path)
            kept.rename(store_directory(path))
            sync_directory(path)
            sync_directory(self._directory)
        except OSError as error:
            raise StoreError(f"the damaged store can't be kept in {path}: {error}.") from error
        _log.error("the store is damaged, so %s is a data directory instead of a backup", path)

    def has_work(self) -> bool:
        """Return whether there are lost changes to replay or report."""
        return bool(self._to_replay or self._member.replica.losses)

    @task("looking for lost changes", interval_s=1.0, has_work=has_work)
    def look(self) -> None:
        """Tell the replica which backups of lost changes exist on this node, so that all nodes
        raise an alarm."""
        try:
            names = sorted(path.name for path in self._directory.iterdir())
        except FileNotFoundError:
            names = []
        self._member.replica.set_losses(
            tuple(
                LostRevisions(int(found[1]), int(found[2]), str(self._directory / name))
                for name in names
                if (found := _NAME.fullmatch(name))
                and name != (self._to_replay and self._file.name)
            )
        )

    @task("replaying lost changes", interval_s=1.0, has_work=lambda self: self._to_replay)
    async def replay(self) -> None:
        """Once there is a leader, propose the lost changes again if that is possible."""
        replica = self._member.replica
        if not self._to_replay or replica.is_forked or replica.status().leader is None:
            return
        try:
            await self._replay()
        except Exception:
            self._to_replay.clear()  # The backup stays, and raises the alarm.
            raise
        finally:
            self.look()

    def _find_commands(self, first: int, last: int) -> list[Command]:
        machine, journal = self._member.machine, self._member.replica.journal
        if machine is None or last - first >= COMMANDS_MAX:
            return []
        entries = journal[0 : machine.applied()[0] - journal.first_index + 1]
        return list(find_repeatable(entries, machine.find_outcome, first, last))

    async def _replay(self) -> None:
        count = len(self._to_replay)
        while self._to_replay:
            answer = await self._member.replica.propose(self._to_replay[0])
            if isinstance(answer, NotTaken | Unknown):
                return  # Retried at the next check; operations are deduplicated.
            if not isinstance(answer, Applied):
                self._to_replay.clear()
                return
            del self._to_replay[0]
        _log.info("changes that the cluster had lost were replayed: %d", count)
        self._file.unlink(missing_ok=True)
