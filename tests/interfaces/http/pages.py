"""Metrics pages, and what the library's own parser reads in them."""

from collections import Counter
from dataclasses import replace

from prometheus_client import Metric
from prometheus_client.openmetrics.parser import text_string_to_metric_families

from dns_node.features.monitoring.metrics_page import HostReadings, compose_metrics
from dns_node.service.status import NodeStatus
from dns_node.transfers.backend_state import BackendState
from tests.worlds import WORLD

PAUSES = {"recent pause ms": 30, "recent own ms": 20, "over 50 ms": 2, "own over 50 ms": 1}
BACKEND = BackendState("ns1", "bind", "0", zones=5, pending=2, behind_since_ms=1)
HOST = HostReadings({"127.0.0.1:53": 3}, 1000, 250)


def families(page: bytes) -> dict[str, Metric]:
    """Return the families of *page* by name; raises ValueError if it breaks the format."""
    found = list(text_string_to_metric_families(page.decode()))
    assert not [name for name, n in Counter(each.name for each in found).items() if n > 1]
    return {each.name: each for each in found}


def series(page: bytes) -> dict[tuple[str, ...], float]:
    """Return the value of each series of *page*, by its name and the values of its labels."""
    return {
        (sample.name, *sample.labels.values()): sample.value
        for family in families(page).values()
        for sample in family.samples
    }


def full_page(status: NodeStatus) -> bytes:
    """Return a page with every family that there is."""
    full = replace(status, pauses=PAUSES, kept_out={"tls_failed": 4}, refused={"http": 1},
                   backends=(BACKEND,))  # fmt: skip
    now_ms = WORLD.clock.time_ns() // 1_000_000
    return compose_metrics(
        full, {"disk": "DISK LOW: …"}, now_ms, HOST, [("example.com.", 5, 2026122101)]
    )
