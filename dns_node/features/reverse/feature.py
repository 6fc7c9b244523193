"""Declares the components of the reverse records feature."""

from dns_node.features.reverse import actions, hooks, undoing, verbs
from dns_node.features.reverse.repair import ReverseRepair
from dns_node.service.features import Feature

FEATURE = Feature("reverse", (hooks, undoing, actions, verbs, ReverseRepair))
