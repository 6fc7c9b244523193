"""Declares the aliases feature and its components."""

from dns_node.features.aliases import hooks, routes, undo
from dns_node.features.aliases.refresh import AliasRefresher
from dns_node.service.features import Feature

FEATURE = Feature("aliases", (undo, hooks, routes, AliasRefresher))
