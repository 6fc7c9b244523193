"""The Kubernetes operator with many DNSRecordSets: creating them, idling, a restart, and deleting
them.  It starts one node, and the etcd and kube-apiserver on the PATH."""

import argparse
import contextlib
import importlib.util
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any

from scripts.benchmarks import machine
from tests import needs
from tests.deploy.operated import Operated
from tests.end_to_end.cluster import environment
from tests.end_to_end.processes import NodeProcess

KIND = "DNSRecordSet"
ZONE = "bench.example"
RESYNC_S = 60
CLIENTS = 4


class Scenario:
    """An operator that is ready for *count* record sets."""

    def __init__(self, operated: Operated, count: int):
        self._operated, self._kind = operated, operated.kinds[KIND]
        self._names = [f"host-{number}" for number in range(count)]
        operated.make_cluster("dns", "default")
        self._operator = operated.start_operator(resync_s=RESYNC_S)
        operated.apply("DNSZone", "zone", spec={"name": ZONE})
        operated.wait_for_reason("DNSZone", "zone", "default", "Served")

    def run(self) -> None:
        """Print a line for each phase."""
        print(f"{'':10}{'elapsed':>11}{'operator':>11}{'node':>11}{'API server':>11}", end="")
        print(f"{'requests':>10}{'memory':>11}")
        with self._measure("create"):
            self._for_all(self._create, lambda _, body: _is_ready(body))
        with self._measure("idle"):
            time.sleep(RESYNC_S)
        with contextlib.redirect_stdout(None):
            self._operated.stop_operator()
        self._create("last")  # It is listed after all others.
        with self._measure("restart"):
            self._operator = self._operated.start_operator(resync_s=RESYNC_S)
            self._operated.wait_for_reason(KIND, "last", "default", "Served", 600)
        with self._measure("delete"):
            delete = partial(self._operated.client.delete, self._kind)
            self._for_all(delete, lambda event, _: event == "DELETED")

    def _create(self, name: str) -> None:
        from lightkube.models.meta_v1 import ObjectMeta

        spec = {"name": f"{name}.{ZONE}", "type": "A", "records": ["198.51.100.1"]}
        self._operated.client.create(self._kind(metadata=ObjectMeta(name=name), spec=spec))

    def _for_all(self, request: Any, is_done: Any) -> None:
        """Make a *request* for each name, and wait for an event of each that *is_done*."""
        client, waiting = self._operated.client, set(self._names)
        listing = client.list(self._kind, fields={"metadata.name": "last"})
        list(listing)
        with ThreadPoolExecutor(CLIENTS) as threads:
            list(threads.map(request, self._names[:1]))  # This raises if requests are refused.
            threads.map(request, self._names[1:])
            for event, body in client.watch(self._kind, resource_version=listing.resourceVersion):
                if is_done(event, body):
                    waiting.discard(body["metadata"]["name"])
                if not waiting:
                    return

    @contextlib.contextmanager
    def _measure(self, phase: str) -> Iterator[None]:
        server = self._operated.server
        requests, before_s = len(server.requests()), self._read_clocks_s()
        yield
        spans = zip(before_s, self._read_clocks_s(), strict=True)
        times = "".join(f"{end_s - start_s:9.1f} s" for start_s, end_s in spans)
        requests = len(server.requests()) - requests
        memory_mib = machine.memory([self._operator.pid]).own_mib
        print(f"{phase:10}{times}{requests:10,}{memory_mib:7.0f} MiB", flush=True)

    def _read_clocks_s(self) -> list[float]:
        processes = self._operator, self._operated.node, self._operated.server.process
        spent_s = (machine.spent_s([each.pid]) if each.is_running() else 0 for each in processes)
        return [time.monotonic(), *spent_s]


def _is_ready(body: dict[str, Any]) -> bool:
    return any(each["status"] == "True" for each in body.get("status", {}).get("conditions", ()))


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    parser.add_argument("--record-sets", type=int, default=3000, help="how many to create")
    options = parser.parse_args(arguments)
    if missing := needs.missing("etcd", "kube-apiserver"):
        raise SystemExit(needs.how_to_get(*missing))
    if not importlib.util.find_spec("kopf"):
        raise SystemExit("Install the operator's libraries: DNS_NODE_PREPARE=ci ./dns-node")
    with machine.workplace() as directory, contextlib.ExitStack() as running:

        def start(*words: object, **variables: str) -> NodeProcess:
            process = NodeProcess(list(map(str, words)), directory, environment(**variables))
            running.callback(process.end)
            machine.prefer(process.pid)
            return process

        print(f"{options.record_sets:,} record sets; processor time of each program")
        Scenario(Operated(start, directory), options.record_sets).run()
