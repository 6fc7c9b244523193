"""Declares the components of the settings feature."""

from dns_node.features.settings import (
    actions,
    route_verbs,
    routes,
    topics,
    validation,
    verbs,
    view_verbs,
)
from dns_node.features.settings.agreement import SettingsAgreement
from dns_node.features.settings.in_force import SettingsManager
from dns_node.service.features import Feature

FEATURE = Feature(
    "settings",
    (
        actions,
        route_verbs,
        routes,
        topics,
        validation,
        verbs,
        view_verbs,
        SettingsManager,
        SettingsAgreement,
    ),
)
