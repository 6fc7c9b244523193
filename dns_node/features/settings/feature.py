"""Declares the components of the settings feature."""

from dns_node.features.settings import actions, topics, validation, verbs
from dns_node.features.settings.agreement import SettingsAgreement
from dns_node.features.settings.in_force import SettingsManager
from dns_node.service.features import Feature

FEATURE = Feature(
    "settings", (actions, topics, validation, verbs, SettingsManager, SettingsAgreement)
)
