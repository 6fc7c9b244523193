"""Declares the components of the devices feature."""

from dns_node.features.devices import actions, lan, verbs
from dns_node.features.devices.names import DeviceNames
from dns_node.service.features import Feature

FEATURE = Feature("devices", (actions, verbs, DeviceNames, lan, lan.LanActions))
