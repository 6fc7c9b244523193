"""Declares the parts of the ``backups`` feature."""

from dns_node.features.backups import restored_serials
from dns_node.features.backups.actions import BackupActions
from dns_node.features.backups.kept_backups import BackupDirectory
from dns_node.features.backups.key_alarm import KeyAlarm
from dns_node.features.backups.schedule import BackupSchedule
from dns_node.features.backups.secondaries_ahead import SecondariesAhead
from dns_node.service.features import Feature

FEATURE = Feature(
    "backups",
    (BackupSchedule, BackupActions, BackupDirectory, KeyAlarm, SecondariesAhead, restored_serials),
)
