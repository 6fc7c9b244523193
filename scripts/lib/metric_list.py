"""The list of metrics in the manual, read from the metrics page of an imaginary node.

That node has every optional part.  Its members, zones and so on exist once, so a label with
several values has the same values on every node.
"""

from collections import defaultdict
from collections.abc import Iterator
from types import SimpleNamespace
from typing import Any

from prometheus_client.metrics_core import Metric
from prometheus_client.parser import text_string_to_metric_families

from dns_node.cluster.replication.status import MemberProgress, ReplicaStatus
from dns_node.diagnostics.metric_families import PREFIX
from dns_node.dns.zone.pool import PoolMember
from dns_node.features.monitoring.metrics_page import CLASSIC, HostReadings, compose_metrics
from dns_node.features.pools.metrics import pool_families
from dns_node.features.pools.state import PoolStates
from dns_node.features.pools.votes import Verdict, key_of
from dns_node.service.status import NodeStatus, StoreStatus, WorkerStatus
from dns_node.transfers.backend_state import BackendState
from scripts.lib.reference import table

INTRODUCTION = f"""\
# Metrics

<!-- Made by scripts/generate. -->

[Prometheus](../guides/monitoring.md#prometheus) reads these metrics from each node. Every name
begins with `{PREFIX}`, and labels are in braces. Metrics of backends and pools appear only if the
node has some, and those of single zones only with `/metrics?zones=true`.
"""
LISTED_VALUES_MAX = 6
"""Longer lists of a label's values are left out."""


def metric_list() -> Iterator[str]:
    """Yield the lines of the page, with a table for each type of metric."""
    yield from INTRODUCTION.splitlines()
    families = sorted(text_string_to_metric_families(_page()), key=lambda family: family.name)
    for kind in sorted({family.type for family in families}):
        yield from ("", f"## {kind.capitalize()}s", "")
        rows = (_row(family) for family in families if family.type == kind)
        yield from table(("metric", "meaning"), rows)


def _row(family: Metric) -> tuple[str, str]:
    assert family.samples, f"give the imaginary node a series of {family.name}"
    name = family.name.removeprefix(PREFIX) + "_total" * (family.type == "counter")
    meaning = family.documentation
    labels = [label for label in family.samples[0].labels if label != "le"]
    if labels:
        name += f"{{{','.join(labels)}}}"
        values = dict.fromkeys(sample.labels[labels[0]] for sample in family.samples)
        if 1 < len(values) <= LISTED_VALUES_MAX:
            meaning += f" ({', '.join(values)})"
    return f"`{name}`", meaning


def _page() -> str:
    zeros: defaultdict[str, int] = defaultdict(int, {"": 0})
    status = NodeStatus(
        node="",
        version="",
        replica=ReplicaStatus("", "leader", members=(MemberProgress("", "", 0, 0.0, True),)),
        uptime_s=0,
        store=StoreStatus(0, 0, "", 0, 0, True),
        kept_out={"": 0},
        pauses=zeros,
        counters=zeros,
        workers=(WorkerStatus(0, 0, zeros),),
        backends=(BackendState("", "", "", zones=0, pending=0),),
        exchanged={"": 0},
        refused={"": 0},
    )
    host = HostReadings({"": 0}, 0, 0)
    pools = pool_families(_pools())
    return compose_metrics(status, [""], 0, host, [("", 0, 0)], CLASSIC, pools).decode()


def _pools() -> PoolStates:
    members = (PoolMember(""),)
    check = SimpleNamespace(identity="")
    pool: Any = SimpleNamespace(check=check, members=members, checked=members, paused=False)
    stored: Any = SimpleNamespace(name="", pool=pool, answered=())
    states = PoolStates()
    states.pools, states.is_evaluated = (stored,), True
    states.verdicts = {key_of("", pool, ""): Verdict(True, "", 0)}
    return states
