"""Backups that a running node creates and retains in its backup directory."""

import logging
import os
import re
from collections.abc import AsyncGenerator, Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Final

from twisted.internet.defer import DeferredLock, ensureDeferred
from twisted.internet.task import deferLater

from dns_node.config.typed_values import for_node
from dns_node.diagnostics.errors import InputError, Problem, StoreError
from dns_node.features.backups.backup import back_up
from dns_node.service.jobs import ProgressCallback, ignore_progress
from dns_node.service.node import NodeApi
from dns_node.store.backup_file import is_sound, read_tail
from dns_node.store.private_files import make_directory
from dns_node.store.space import check_room, measure_octets, space_at
from dns_node.system.threads import run_in_pool, run_in_thread

POLL_S: Final = 0.2
CHUNK_OCTETS: Final = 256 * 1024
NICENESS: Final = 10
_TIME: Final = "%Y%m%dT%H%M%SZ"

_log = logging.getLogger("dns_node.backups")


@dataclass(frozen=True, slots=True)
class KeptBackup:
    """A backup file. *created_at_ms* (Unix time) and the store *revision* are None if it is
    damaged."""

    name: str
    size_octets: int
    created_at_ms: int | None = None
    revision: int | None = None
    has_cluster_key: bool = False
    is_scheduled: bool = False


def find_surplus(
    names: Iterable[str], made: str, keep: int, is_good: Callable[[str], bool] = lambda name: True
) -> list[str]:
    """Return the *names* of the backups to delete so that *keep* remain, including the one just
    *made*.

    Backups that are dated after *made* come from another clock and count as the oldest. Otherwise
    they would displace all new backups until that date. If the earlier backups that would remain
    are all damaged, the latest one that *is_good* takes the place of one of them.
    """
    others = sorted(set(names) - {made}, key=lambda name: (name < made, name), reverse=True)
    if 1 < keep <= len(others):
        good = next(filter(is_good, others), None)
        others.sort(key=lambda name: name != good)
    return others[keep - 1 :]


class BackupDirectory:
    """Creates, lists, reads and deletes the files in this node's backup directory."""

    def __init__(self, api: NodeApi):
        self._api = api
        self._lock = DeferredLock()
        """Held while this node makes a backup."""
        node = re.escape(api.node_id)
        self._name = re.compile(rf"{node}-(\d{{8}}T\d{{6}}Z)\.backup", re.ASCII)

    @property
    def directory(self) -> Path:
        """The directory that holds the backups."""
        named = self._api.settings.backups.directory
        if named is None:
            return Path(self._api.launch.node.data_dir) / "backups"
        return Path(for_node(named, self._api.node_id))

    async def make(
        self, note: ProgressCallback = ignore_progress, *, is_scheduled: bool = False
    ) -> KeptBackup:
        """Create a backup, after waiting for any backup in progress. If it *is_scheduled*, delete
        the oldest scheduled ones. *note* receives the progress in octets. Raises InputError if this
        node can't make backups, and StoreError if writing fails or space is short."""
        made: KeptBackup = await self._lock.run(
            lambda: ensureDeferred(self._make(note, is_scheduled))
        )
        return made

    async def write(self, path: Path) -> None:
        """Write a one-off backup to the new file *path*, outside the retained backups. On a node
        without the cluster key, the backup is not authenticated. Raises StoreError if the backup
        fails."""
        await self._lock.run(
            lambda: ensureDeferred(self._copy(path, lambda octets: None, is_unverified=True))
        )

    async def listed(self) -> list[KeptBackup]:
        """Return all backups, the newest first. Raises StoreError if the directory can't be
        read."""

        def describe_all() -> list[KeptBackup]:
            found = []
            for name in self._names():
                with suppress(FileNotFoundError):  # Somebody has just deleted it.
                    found.append(self._describe(name))
            return found

        found: list[KeptBackup] = await self._in_thread(describe_all)
        return found

    async def newest_s(self, now_s: float) -> float | None:
        """Return the Unix time of the latest backup, or None if there is none. Backups dated after
        *now_s* come from a wrong clock and are ignored."""
        times_s = (self._time_s(name) for name in await self._in_thread(self._names))
        return next((time_s for time_s in times_s if time_s <= now_s), None)

    async def read(self, name: str) -> tuple[int, AsyncGenerator[bytes]] | None:
        """Return the size of the backup *name* and its contents; None when there is none."""
        if not self._name.fullmatch(name):
            return None
        path = self.directory / name
        size_octets = await self._in_thread(lambda: path.stat().st_size if path.exists() else None)
        return None if size_octets is None else (size_octets, self._parts(path))

    async def _parts(self, path: Path) -> AsyncGenerator[bytes]:
        file = await self._in_thread(lambda: open(path, "rb"))  # noqa: SIM115
        with file:
            while part := await self._in_thread(lambda: file.read(CHUNK_OCTETS)):
                yield part

    async def delete(self, name: str) -> bool:
        """Delete the backup *name*, and return whether it existed. Raises StoreError on a file
        system error."""
        path = self.directory / name
        if not self._name.fullmatch(name) or not await self._in_thread(path.exists):
            return False
        await self._in_thread(path.unlink)
        return True

    # Creating a backup

    async def _make(self, note: ProgressCallback, is_scheduled: bool) -> KeptBackup:
        self._check_role()
        total, _ = measure_octets(self._api.store.open_machine().writer.tables)
        path = await self._in_thread(lambda: self._prepare(total))
        await self._copy(
            path, lambda done: note(min(done, total), total), is_scheduled=is_scheduled
        )
        if is_scheduled:
            await self._in_thread(lambda: self._delete_surplus(path))
        return await self._in_thread(lambda: self._describe(path.name))

    def _check_role(self) -> None:
        with self._api.store.snapshot() as snapshot:
            roles = {member.node: member.role for member in snapshot.members()}
        role = roles.get(self._api.node_id)
        if role != "voter":
            voters = ", ".join(node for node, role in roles.items() if role == "voter")
            what = f"is not a voter, and only voters have the key for backups (its role is {role})."
            hint = f"Ask a voter: {voters}."
            raise InputError([Problem(f"node {self._api.node_id}", what, hint)])

    def _prepare(self, size_octets: int) -> Path:
        """Check the free space, and return the path of the new backup."""
        directory = self.directory
        make_directory(directory)
        for left in self._unfinished():
            left.unlink(missing_ok=True)  # Left over from an interrupted backup.
        reserve_mib = self._api.settings.limits.disk_reserve_mib
        check_room(directory, size_octets, space_at(directory).reserve_octets(reserve_mib))
        at_s = self._api.clock.time()
        while (path := directory / self._name_at(at_s)).exists():
            at_s += 1
        return path

    async def _copy(
        self,
        path: Path,
        note: Callable[[int], None],
        *,
        is_unverified: bool = False,
        is_scheduled: bool = False,
    ) -> None:
        """Write a backup to *path* in a thread. Raises StoreError."""
        api, reserve_mib = self._api, self._api.settings.limits.disk_reserve_mib
        arguments = api.launch.node.data_dir, api.node_id, str(path), is_unverified

        def write() -> list[str]:
            os.nice(NICENESS)  # This affects only this thread, and the processes that it starts.
            return back_up(
                *arguments, world=api.world, reserve_mib=reserve_mib, is_node=True,
                is_scheduled=is_scheduled,
            )  # fmt: skip

        writing = run_in_thread(api.world, api.reactor, write)
        while not writing.called:
            await deferLater(api.reactor, POLL_S)
            note(await self._in_thread(self._written_octets))
        try:
            _log.info("backup %s", ". ".join(await writing))
        except InputError as error:
            raise StoreError(str(error)) from error

    def _delete_surplus(self, path: Path) -> None:
        """Delete the oldest scheduled backups beyond `backups.keep`; *path* is the new one. Those
        of another cluster stay: after a restore or a new installation, nodes have the same ids."""
        directory, keep = self.directory, self._api.settings.backups.keep
        cluster, names = read_tail(path).manifest.cluster_uuid, []
        for name in self._names():
            with suppress(InputError):
                manifest = read_tail(directory / name).manifest
                if manifest.is_scheduled and manifest.cluster_uuid == cluster:
                    names.append(name)
        surplus = find_surplus(
            names, path.name, keep, lambda each: is_sound(self._api.world, directory / each)
        )
        for name in surplus:
            (directory / name).unlink(missing_ok=True)

    # The directory

    def _name_at(self, at_s: float) -> str:
        return f"{self._api.node_id}-{datetime.fromtimestamp(at_s, UTC):{_TIME}}.backup"

    def _time_s(self, name: str) -> float:
        found = self._name.fullmatch(name)
        assert found is not None
        try:
            return datetime.strptime(found[1], _TIME).replace(tzinfo=UTC).timestamp()
        except ValueError:
            return float("inf")  # There is no such date.

    def _names(self) -> list[str]:
        try:
            found = os.listdir(self.directory)
        except FileNotFoundError:
            return []
        return sorted(filter(self._name.fullmatch, found), reverse=True)

    def _unfinished(self) -> Iterator[Path]:
        """Yield the temporary files of unfinished `write_backup` calls."""
        for path in self.directory.glob(f".{self._api.node_id}-*.backup.*"):
            if self._name.match(path.name[1:]):
                yield path

    def _written_octets(self) -> int:
        size = 0
        for path in self._unfinished():
            with suppress(FileNotFoundError):
                size += path.stat().st_size
        return size

    def _describe(self, name: str) -> KeptBackup:
        path = self.directory / name
        size_octets = path.stat().st_size
        try:
            manifest = read_tail(path).manifest
        except InputError:
            return KeptBackup(name, size_octets)
        made = manifest.created_at_ms, manifest.revision
        return KeptBackup(
            name, size_octets, *made, bool(manifest.cluster_key), manifest.is_scheduled
        )

    async def _in_thread(self, step: Callable[[], Any]) -> Any:
        """Run *step* in a thread, because the directory may be on a slow disk or a network mount.
        Converts OSError to StoreError."""
        try:
            return await run_in_pool(self._api.reactor, step)
        except OSError as error:
            why = (error.strerror or str(error)).lower()
            raise StoreError(f"the backups in {self.directory} can't be used: {why}.") from error
