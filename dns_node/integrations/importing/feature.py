"""Declares the parts of the ``importing`` feature."""

from dns_node.integrations.importing.actions import ImportActions
from dns_node.service.features import Feature

FEATURE = Feature("importing", (ImportActions,))
