"""Declares the alarms feature and its components."""

from dns_node.features.alarms import approval, trial
from dns_node.features.alarms.delivery import Delivery
from dns_node.features.alarms.quiet import QuietAlarm
from dns_node.features.alarms.refused_changes import RefusedChanges
from dns_node.features.alarms.shared_alarms import SharedAlarms
from dns_node.features.alarms.webhook import AlarmWebhook
from dns_node.service.features import Feature

FEATURE = Feature(
    "alarms",
    (
        SharedAlarms,
        Delivery,
        AlarmWebhook,
        QuietAlarm,
        RefusedChanges,
        trial.WebhookTrial,
        trial,
        approval,
    ),
)
