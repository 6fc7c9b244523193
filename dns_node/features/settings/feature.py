"""Declares the components of the settings feature."""

from dns_node.features.settings import (
    actions,
    domain_sets,
    effectiveness,
    export,
    route_guard,
    route_verbs,
    routes,
    topics,
    validation,
    verbs,
    view_verbs,
)
from dns_node.features.settings.agreement import SettingsAgreement
from dns_node.features.settings.in_force import SettingsManager
from dns_node.features.settings.present_warnings import PresentWarnings
from dns_node.service.features import Feature

FEATURE = Feature(
    "settings",
    (
        actions,
        domain_sets,
        effectiveness,
        export,
        route_guard,
        route_verbs,
        routes,
        topics,
        validation,
        verbs,
        view_verbs,
        SettingsManager,
        SettingsAgreement,
        PresentWarnings,
    ),
)
