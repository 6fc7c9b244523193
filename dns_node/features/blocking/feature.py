"""Declares the components of the blocking feature."""

from dns_node.features.blocking import (
    controls,
    device_report,
    list_verbs,
    local_changes,
    name_verbs,
    parents,
    services,
    verbs,
    warnings,
)
from dns_node.features.blocking.actions import BlockLists
from dns_node.features.blocking.policy_feeds import PolicyFeeds
from dns_node.features.blocking.policy_wait import PolicyWait
from dns_node.features.blocking.time_zone import TimeZoneRecorder
from dns_node.service.features import Feature

FEATURE = Feature(
    "blocking",
    (
        BlockLists,
        controls,
        device_report,
        verbs,
        name_verbs,
        list_verbs,
        local_changes,
        local_changes.LocalChangeSender,
        parents,
        services,
        warnings,
        PolicyFeeds,
        PolicyWait,
        TimeZoneRecorder,
    ),
)
