"""Declares the parts of the ``plans`` feature."""

from dns_node.features.plans import actions, verbs
from dns_node.service.features import Feature

FEATURE = Feature("plans", (actions, verbs))
