"""The operator runs a cluster in several Kubernetes clusters."""

import contextlib
import itertools
import signal
import threading

import dns.exception
import pytest

from tests.deploy.api_server import start_server
from tests.end_to_end import dns_client
from tests.end_to_end.waiting import eventually

pytestmark = pytest.mark.soak

SITES = ("paris", "rome", "oslo")


@pytest.fixture(scope="module")
def operator(operated):
    """A running operator."""
    return operated.start_operator(resync_s=10)


@pytest.fixture(scope="module")
def others(operated, start, tmp_path_factory):
    """Two more API servers; they are registered as paris and rome, and the first one as oslo."""
    found = {site: start_server(start, tmp_path_factory.mktemp(site)) for site in SITES[:2]}
    for site in SITES:
        config = found.get(site, operated.server).config.read_text()
        operated.make_secret(site, "default", {"kubeconfig": config})
        spec = {"kubeconfigSecret": {"name": site, "namespace": "default"}}
        operated.apply("ClusterRegistration", site, None, spec=spec)
    return found


def give_addresses(operated, name):
    """Do what a load balancer does, for the voter of the cluster *name*."""
    from lightkube import ApiError
    from lightkube.resources.core_v1 import Service

    # An EndpointSlice can't have the address of localhost.  Nothing connects to this one.
    status = {"status": {"loadBalancer": {"ingress": [{"ip": "203.0.113.1"}]}}}
    eventually(
        lambda: operated.client.patch(Service.Status, f"{name}-voter-0", status, namespace=name),
        60, "the Service of the voter", 0.5, ignore=(ApiError,),
    )  # fmt: skip


def wait_for_workers(operated, name, is_right):
    """Return the number of workers in each cluster once *is_right* is true of them; each look
    changes the DNSCluster a little, so that the operator looks too."""
    from lightkube.types import PatchType

    numbers = itertools.count(1)

    def look():
        spec = {"workers": {"minReplicas": next(numbers)}}
        kind = operated.kinds["DNSCluster"]
        operated.client.patch(
            kind, name, {"spec": spec}, namespace=name, patch_type=PatchType.MERGE
        )
        states = operated.status("DNSCluster", name, name).get("clusterStatuses", ())
        placed = {each["cluster"]: each["workers"] for each in states}
        return placed if placed and is_right(placed) else None

    return eventually(look, 120, "the workers", 3)


def test_others_take_over_the_workers_of_a_lost_cluster(operated, operator, others):
    from lightkube import ApiError, Client, KubeConfig
    from lightkube.resources.apps_v1 import Deployment

    operated.make_cluster_secrets("weighted", "weighted")
    placements = [{"clusterRef": site, "weight": weight}
                  for site, weight in zip(SITES, (50, 30, 20), strict=True)]  # fmt: skip
    policy = {"enabled": True, "failoverThreshold": "5s"}
    operated.apply("DNSCluster", "weighted", "weighted", spec={
        "workers": {"replicas": 10},
        "multiCluster": {
            "enabled": True, "workerPlacements": placements,
            "globalDistribution": {"strategy": "Weighted", "failoverPolicy": policy},
        },
    })  # fmt: skip
    give_addresses(operated, "weighted")
    whole = {"paris": 5, "rome": 3, "oslo": 2}
    wait_for_workers(operated, "weighted", lambda placed: placed == whole)

    def count(config):
        client = Client(config=KubeConfig.from_file(config))
        try:
            return client.get(Deployment, "weighted-workers", namespace="weighted").spec.replicas
        except ApiError:
            return None  # The status has the plan before the operator can carry it out.

    configs = [others["paris"].config, others["rome"].config, operated.server.config]
    wait_for_workers(operated, "weighted", lambda _: list(map(count, configs)) == [5, 3, 2])
    others["paris"].process.signal(signal.SIGSTOP)
    try:
        wait_for_workers(
            operated, "weighted", lambda placed: placed == {"paris": 0, "rome": 6, "oslo": 4}
        )
    finally:
        others["paris"].process.signal(signal.SIGCONT)
    wait_for_workers(operated, "weighted", lambda placed: placed == whole)

    operated.client.delete(operated.kinds["DNSCluster"], "weighted", namespace="weighted")
    there = Client(config=KubeConfig.from_file(others["rome"].config))
    eventually(lambda: not list(there.list(Deployment, namespace="weighted")), 60, "the end", 0.5)


def test_workers_follow_the_load(operated, operator, others):
    made = operated.api.ask("POST", "/v1/join-tokens", {"reusable": True, "role": "edge"})
    operated.make_cluster_secrets("follow", "follow")
    operated.apply("DNSCluster", "follow", "follow", spec={
        "workers": {"replicas": 10},
        "multiCluster": {
            "enabled": True, "workerPlacements": [{"clusterRef": site} for site in SITES],
            "globalDistribution": {"strategy": "FollowLoad"},
        },
    })  # fmt: skip
    give_addresses(operated, "follow")
    wait_for_workers(operated, "follow", lambda placed: sorted(placed.values()) == [3, 3, 4])
    remarks = operated.status("DNSCluster", "follow", "follow")["remarks"]
    assert any("no cluster have figures yet" in each for each in remarks)

    operated.api.ask("POST", "/v1/zones", {"name": "example.com"})
    join = f"127.0.0.1:{operated.raft}/{made['token']}"
    ports = {site: operated.start_edge(join, site) for site in SITES}
    has_ended = threading.Event()

    def flood():
        while not has_ended.is_set():
            # A late reply to an earlier query may arrive too.
            with contextlib.suppress(*dns_client.NOT_YET, dns.exception.DNSException):
                dns_client.ask(ports["rome"], "www.example.com")

    asking = threading.Thread(target=flood)
    asking.start()
    try:
        placed = wait_for_workers(operated, "follow", lambda placed: placed["rome"] > 5)
    finally:
        has_ended.set()
        asking.join()
    assert sum(placed.values()) == 10
    assert min(placed.values()) >= 1
