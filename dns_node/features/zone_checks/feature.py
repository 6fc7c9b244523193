"""Declares the components of the zone checks feature."""

from dns_node.features.zone_checks import acknowledgements, changes, dangling, other_zones, verbs
from dns_node.features.zone_checks.checker import ZoneChecker
from dns_node.features.zone_checks.daily import DailyChecks
from dns_node.service.features import Feature

FEATURE = Feature(
    "zone checks",
    (ZoneChecker, DailyChecks, acknowledgements, dangling, verbs, other_zones, changes),
)
