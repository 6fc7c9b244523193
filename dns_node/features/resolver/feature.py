"""Declares the resolver feature and its components."""

from dns_node.features.resolver import actions, learnt_keys, verbs
from dns_node.features.resolver.actions import OrderActions
from dns_node.features.resolver.alarms import ResolverWatch
from dns_node.features.resolver.learnt_keys import LearntKeys
from dns_node.features.resolver.orders import ResolverOrders
from dns_node.features.resolver.upstream_trials import UpstreamTrials
from dns_node.service.features import Feature

FEATURE = Feature(
    "resolver",
    (
        actions,
        learnt_keys,
        UpstreamTrials,
        verbs,
        ResolverWatch,
        ResolverOrders,
        OrderActions,
        LearntKeys,
    ),
)
