"""Prometheus metrics for pools and their health checks."""

from collections.abc import Iterator

from prometheus_client.metrics_core import Metric

from dns_node.diagnostics.metric_families import by_label, family
from dns_node.features.pools.state import PoolStates
from dns_node.features.pools.votes import verdicts_on

_LABELS = ("pool", "address")


def pool_families(states: PoolStates) -> Iterator[Metric]:
    """Yield the metrics for the members of health-checked pools (up, served, paused), and the
    number of checks that this node has run."""
    pools = [(each, each.answered) for each in states.pools if each.pool.check]
    if not pools:
        return
    up = [
        ((each.name, address), verdict.is_up)
        for each, _ in pools
        for address, verdict in verdicts_on(each.name, each.pool, states.verdicts).items()
        if states.is_evaluated
    ]
    yield family("pool_member_up", "Whether a majority says that a member is up", up, _LABELS)
    members = [(each, answered, one) for each, answered in pools for one in each.pool.members]
    series = [((p.name, one.address), one.address in answered) for p, answered, one in members]
    yield family("pool_member_answered", "Whether a member is being served", series, _LABELS)
    series = [((p.name, one.address), one.paused or p.pool.paused) for p, _, one in members]
    yield family("pool_member_paused", "Whether a member or its pool is paused", series, _LABELS)
    counts = {result: states.checks.get(result, 0) for result in ("up", "down", "unable")}
    yield by_label("pool_checks_total", "Checks that this node has made", "result", counts)
