"""Registers ZONE hand-over, and the task that compares zones with DirectAdmin's domain lists."""

from dns_node.integrations.directadmin import renaming
from dns_node.integrations.directadmin.comparison import PanelComparison
from dns_node.service.features import Feature

FEATURE = Feature("directadmin", (PanelComparison, renaming))
