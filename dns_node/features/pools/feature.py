"""Declares the components of the pools feature."""

from dns_node.features.pools import limits, verbs
from dns_node.features.pools.actions import PoolActions
from dns_node.features.pools.health_checks import PoolMonitor
from dns_node.features.pools.member_edits import MemberEdits
from dns_node.features.pools.state import PoolStates
from dns_node.service.features import Feature

FEATURE = Feature("pools", (limits, verbs, PoolMonitor, PoolStates, PoolActions, MemberEdits))
