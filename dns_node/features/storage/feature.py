"""Declares the storage feature and its components."""

from dns_node.features.storage.alarms import StorageAlarms
from dns_node.features.storage.audits import Audits
from dns_node.features.storage.compaction import Compaction
from dns_node.features.storage.known_voters import KnownVoters
from dns_node.features.storage.withheld_zones import WithheldZones
from dns_node.service.features import Feature

FEATURE = Feature("storage", (Audits, Compaction, KnownVoters, StorageAlarms, WithheldZones))
