"""The operator runs clusters, in one Kubernetes cluster and in several."""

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
    operator = operated.start_operator()
    yield operator
    operator.end()


def test_a_configuration_reaches_a_cluster_that_is_made_after_it(operated, operator):
    operated.make_cluster_secrets("first", "late")
    operated.make_cluster_secrets("second", "late")
    spec = {
        "server": {"listenAddress": "0.0.0.0:53"},
        "resolver": {"upstreams": ["192.0.2.53:53"]},
    }
    operated.apply("DNSConfig", "all", "late", spec=spec)
    operated.wait_for_reason("DNSConfig", "all", "late", "Waiting")
    operated.apply("DNSCluster", "first", "late", spec={})
    operated.wait_for_reason("DNSConfig", "all", "late", "Applied")

    # One node stands for both clusters, so the second one has another value than the first.
    node = operated.log_in()
    change = {"do": "set-setting", "name": "recursion.upstreams", "value": ["192.0.2.1:53"]}
    node.ask("POST", "/v1/changes", {"changes": [change]})
    operated.apply("DNSCluster", "second", "late", spec={})
    eventually(
        lambda: len(operated.status("DNSConfig", "all", "late")["clusters"]) == 2
        and operated.condition("DNSConfig", "all", "late")["reason"] == "Applied",
        120, "the second cluster", 0.5,
    )  # fmt: skip
    found = {each["name"]: each["value"] for each in node.ask("GET", "/v1/settings")["settings"]}
    assert found["recursion.upstreams"] == ["192.0.2.53:53"]


def test_a_zone_stays_while_another_resource_names_it(operated, operator):
    operated.make_cluster_secrets("zones", "zones")
    operated.apply("DNSCluster", "zones", "zones", spec={})
    spec = {"name": "shared.example", "deletionPolicy": "Delete"}
    for name in ("a", "b"):
        operated.apply("DNSZone", name, "zones", spec=spec)
    for name in ("a", "b"):
        operated.wait_for_reason("DNSZone", name, "zones", "Served")
    kind = operated.kinds["DNSZone"]

    def find_names():
        return {each.metadata.name for each in operated.client.list(kind, namespace="zones")}

    def delete(name):
        operated.client.delete(kind, name, namespace="zones")
        eventually(lambda: name not in find_names(), 60, f"the end of {name}", 0.2)

    def is_served():
        return dns_client.is_authoritative(dns_client.ask(operated.dns, "shared.example", "SOA"))

    delete("a")
    assert is_served()
    delete("b")
    eventually(lambda: not is_served(), 30, "the end of the zone", ignore=dns_client.NOT_YET)


def test_an_autoscaler_that_was_switched_off_goes(operated, operator):
    from lightkube.resources.autoscaling_v2 import HorizontalPodAutoscaler

    def find_scalers():
        found = operated.client.list(HorizontalPodAutoscaler, namespace="scaled")
        return [each.metadata.name for each in found]

    operated.make_cluster_secrets("scaled", "scaled")
    operated.apply("DNSCluster", "scaled", "scaled", spec={"workers": {"maxReplicas": 5}})
    eventually(lambda: find_scalers() == ["scaled-workers"], 60, "the autoscaler", 0.5)
    spec = {"workers": {"maxReplicas": 5, "autoscaling": {"enabled": False}}}
    operated.apply("DNSCluster", "scaled", "scaled", spec=spec)
    eventually(lambda: not find_scalers(), 60, "the end of the autoscaler", 0.5)


def test_objects_of_others_stay_as_they_are(operated, operator):
    from lightkube.resources.apps_v1 import StatefulSet
    from lightkube.resources.core_v1 import Service

    operated.make_cluster_secrets("taken", "taken")
    spec = {"ports": [{"port": 80}], "selector": {"app": "shop"}}
    operated.apply("Service", "taken", "taken", spec=spec)
    operated.apply("DNSCluster", "taken", "taken", spec={})
    status = operated.wait_for_reason("DNSCluster", "taken", "taken", "Conflict")
    assert "the Service taken/taken is there already" in status["conditions"][0]["message"]
    assert operated.client.get(Service, "taken", namespace="taken").spec.selector == {"app": "shop"}
    assert not list(operated.client.list(StatefulSet, namespace="taken"))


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
    """Do what a load balancer does that has only a name, for the voter of the cluster *name*."""
    from lightkube import ApiError
    from lightkube.resources.core_v1 import Service

    status = {"status": {"loadBalancer": {"ingress": [{"hostname": "localhost"}]}}}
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
    made = operated.log_in().ask("POST", "/v1/join-tokens", {"reusable": True, "role": "edge"})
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
