"""API actions for the backups stored on this node. A backup contains all of the cluster's data, and
may contain the cluster key. So only administrators may download one; they could also get the key by
adding a voter."""

from dataclasses import asdict

from msgspec import Struct

from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.backups.kept_backups import BackupDirectory, KeptBackup
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call, Stream
from dns_node.service.actions.errors import ActionError
from dns_node.service.shell_commands import Restoring, export_command, restore_commands

CONTENT_TYPE = "application/octet-stream"
ADMINISTRATOR = Need("all")


class Backup(Struct):
    """A backup file. *created_at_ms* is its creation time (Unix time in milliseconds) and
    *revision* the store revision in it; both are null if the file is damaged. Administrators also
    get the shell *commands* that restore it on this node. Anyone with a backup that
    *has_cluster_key* can read all secrets. `backups.keep` applies only if it *is_scheduled*."""

    name: str
    size_octets: int
    created_at_ms: int | None
    revision: int | None
    has_cluster_key: bool
    is_scheduled: bool
    commands: Restoring | None = None


class BackupList(Struct):
    """The backups of one node, newest first. *key_exported* says whether the current cluster key
    has been exported. *export_command* exports it, and is shown only to administrators on a node
    that has the key."""

    backups: list[Backup]
    key_exported: bool = True
    export_command: str | None = None


class Deleted(Struct):
    """The name of the deleted backup."""

    name: str


class BackupActions:
    """Makes, lists, sends and deletes the backups of this node."""

    def __init__(self, backups: BackupDirectory):
        self._backups = backups

    def _shown(self, call: Call, backup: KeptBackup) -> Backup:
        shown = Backup(**asdict(backup))
        if backup.revision is not None and call.may(ADMINISTRATOR):
            path = self._backups.directory / backup.name
            shown.commands = restore_commands(call.api.launch, path, has_key=backup.has_cluster_key)
        return shown

    @action("POST /v1/backups", Backup, right=ADMINISTRATOR, is_long=True)
    async def make_backup(self, call: Call) -> Backup:
        """Make a backup of this node, which must be a voter.  It stays until it is deleted."""
        try:
            return self._shown(call, await self._backups.make(call.progress))
        except InputError as error:
            raise ActionError(Code.CONFLICT, *error.problems) from None

    @action("GET /v1/backups", BackupList, right=Need("read"))
    async def list_backups(self, call: Call) -> BackupList:
        """List the backups that this node keeps."""
        backups = [self._shown(call, each) for each in await self._backups.listed()]
        with call.api.store.snapshot() as snapshot:
            keyring, own = snapshot.keyring(), snapshot.member(call.api.node_id)
        may_export = call.may(ADMINISTRATOR) and own is not None and own.role == "voter"
        command = export_command(call.api.launch) if may_export else None
        return BackupList(backups, keyring is not None and keyring.is_exported, command)

    @action("GET /v1/backups/{name}", Stream, right=ADMINISTRATOR, content=CONTENT_TYPE)
    async def download_backup(self, call: Call) -> Stream:
        """Return a backup as a file, for `dns-node restore`."""
        found = await self._backups.read(call.path["name"])
        if found is None:
            raise _unknown(call)
        size_octets, parts = found
        return Stream(parts, CONTENT_TYPE, size_octets)

    @action("DELETE /v1/backups/{name}", Deleted, right=ADMINISTRATOR)
    async def delete_backup(self, call: Call) -> Deleted:
        """Delete a backup."""
        if not await self._backups.delete(call.path["name"]):
            raise _unknown(call)
        return Deleted(call.path["name"])


def _unknown(call: Call) -> ActionError:
    return ActionError.of(Code.NOT_FOUND, f"This node has no backup {call.path['name'][:80]}.")
