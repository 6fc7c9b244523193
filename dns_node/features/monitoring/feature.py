"""Declares the monitoring feature and its components."""

from dns_node.features.monitoring import debug, health, status
from dns_node.features.monitoring.disk_reserve import DiskReserve
from dns_node.features.monitoring.health import MetricsActions, Readiness
from dns_node.features.monitoring.reactor_delays import Pauses
from dns_node.features.monitoring.resources import Resources
from dns_node.service.features import Feature

FEATURE = Feature(
    "monitoring", (debug, health, status, DiskReserve, Pauses, MetricsActions, Readiness, Resources)
)
