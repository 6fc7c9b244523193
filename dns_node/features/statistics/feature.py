"""Declares the statistics feature and its components."""

from dns_node.features.statistics import actions, queries_verb
from dns_node.features.statistics.actions import StatisticsActions
from dns_node.features.statistics.cluster_log import ClusterLog
from dns_node.features.statistics.cluster_statistics import MemberReadings
from dns_node.features.statistics.log_alarms import LogAlarms
from dns_node.features.statistics.log_redaction import LogRedaction
from dns_node.features.statistics.query_log import QueryActions
from dns_node.features.statistics.readings import OwnStatistics
from dns_node.features.statistics.traffic import TrafficStatistics
from dns_node.features.statistics.zone_traffic import ZoneTraffic
from dns_node.service.features import Feature

FEATURE = Feature(
    "statistics",
    (
        actions, TrafficStatistics, StatisticsActions, OwnStatistics, MemberReadings,
        ClusterLog, LogAlarms, LogRedaction, QueryActions, queries_verb, ZoneTraffic,
    ),
)  # fmt: skip
