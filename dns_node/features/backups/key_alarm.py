"""The alarm that the exported cluster key can't restore new backups."""

from typing import Final

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.service.alarms import AlarmKind, Place, Subject, alarm_check
from dns_node.service.node import NodeApi
from dns_node.service.shell_commands import export_command

OUTDATED_EXPORT: Final = AlarmKind(
    "key export", place=Place("backups"), ended="the new cluster key has been exported"
).about()
_TEXT: Final = (
    "the cluster key has changed since its export, so new backups can't restore accounts or DNSSEC "
    "keys. Export the new key:"
)


class KeyAlarm:
    """Raises the alarm on the voters, which have the key."""

    def __init__(self, api: NodeApi):
        self._api = api

    @alarm_check()
    def problems(self) -> dict[Subject, str]:
        """Return the text of the alarm, if an earlier key was exported but not the current one."""
        with self._api.store.snapshot() as snapshot:
            keyring, own = snapshot.keyring(), snapshot.member(self._api.node_id)
        is_voter = own is not None and own.role == "voter"
        if not is_voter or keyring is None or keyring.is_exported or not keyring.was_exported:
            return {}
        command = export_command(self._api.launch, f"cluster-key-{keyring.voters}.json")
        return {OUTDATED_EXPORT: AlarmText(_TEXT).with_command(command)}
