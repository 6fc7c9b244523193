"""Declares the parts of the ``zone_files`` feature."""

from dns_node.features.zone_files import decisions, merging, verbs, withdrawal, zone_verbs
from dns_node.features.zone_files.actions import ZoneUploads
from dns_node.features.zone_files.file_alarms import FileAlarms
from dns_node.features.zone_files.verbs import FileVerbs
from dns_node.features.zone_files.zone_verbs import ZoneTable
from dns_node.service.features import Feature

FEATURE = Feature(
    "zone_files",
    (
        ZoneUploads,
        ZoneTable,
        FileVerbs,
        FileAlarms,
        merging,
        withdrawal,
        decisions,
        verbs,
        zone_verbs,
    ),
)
