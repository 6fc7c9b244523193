"""Declares the parts of the ``references`` feature."""

from dns_node.features.references import check, former_owners
from dns_node.service.features import Feature

FEATURE = Feature("references", (check, former_owners))
