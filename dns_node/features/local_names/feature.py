"""Declares the components of the local names feature."""

from dns_node.features.local_names import actions, unused, verbs
from dns_node.service.features import Feature

FEATURE = Feature("local_names", (actions, verbs, unused))
