"""Declares the components of the setup feature."""

from dns_node.features.setup import proxied_networks, verbs
from dns_node.features.setup.actions import SetupActions
from dns_node.features.setup.refusals import RefusalWatch
from dns_node.features.setup.sample_zones import SampleZones
from dns_node.service.features import Feature
from dns_node.service.local_networks import NetworkReader

FEATURE = Feature(
    "setup", (NetworkReader, RefusalWatch, SetupActions, SampleZones, verbs, proxied_networks)
)
