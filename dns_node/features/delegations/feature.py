"""Declares the parts of the ``delegations`` feature."""

from dns_node.features.delegations import actions, guards, restoring, verbs
from dns_node.features.delegations.ds_updates import DsUpdater
from dns_node.service.features import Feature

FEATURE = Feature("delegations", (actions, guards, restoring, verbs, DsUpdater))
