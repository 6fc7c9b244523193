"""Declares the components of the devices feature."""

from dns_node.features.devices import actions, lan, roaming_ids, verbs
from dns_node.features.devices.names import DeviceNames
from dns_node.features.devices.seen_addresses import SeenAddresses
from dns_node.service.features import Feature

FEATURE = Feature(
    "devices", (actions, verbs, roaming_ids, DeviceNames, SeenAddresses, lan, lan.LanActions)
)
