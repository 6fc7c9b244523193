"""Declares the components of the setup feature."""

from dns_node.features.setup import verbs
from dns_node.features.setup.actions import SetupActions
from dns_node.features.setup.networks import NetworkReader
from dns_node.features.setup.refusals import RefusalWatch
from dns_node.service.features import Feature

FEATURE = Feature("setup", (NetworkReader, RefusalWatch, SetupActions, verbs))
