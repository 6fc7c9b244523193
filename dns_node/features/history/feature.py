"""Declares the history feature and its components."""

from dns_node.features.history import actions, export, verbs, zone_history
from dns_node.features.history.expiry import HistoryExpirer
from dns_node.features.history.redaction import Redactor
from dns_node.features.history.trimming import HistoryTrimmer
from dns_node.features.records.zone_times import ZoneTimes
from dns_node.service.features import Feature

FEATURE = Feature(
    "history",
    (verbs, actions, export, zone_history, HistoryTrimmer, HistoryExpirer, Redactor, ZoneTimes),
)
