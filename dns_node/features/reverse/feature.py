"""Declares the components of the reverse records feature."""

from dns_node.features.reverse import actions, hooks, verbs
from dns_node.features.reverse.repair import ReverseRepair
from dns_node.service.features import Feature

FEATURE = Feature("reverse", (hooks, actions, verbs, ReverseRepair))
